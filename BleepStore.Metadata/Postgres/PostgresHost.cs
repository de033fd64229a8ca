using System.Diagnostics;
using Npgsql;

namespace BleepStore.Metadata.Postgres;

/// <summary>
/// The connection pool for one host. Statements are prepared only on direct connections, because a pooler such as PgBouncer may run each transaction
/// in a different session.
/// </summary>
internal sealed class PostgresHost : IAsyncDisposable
{
    // Makes PostgreSQL end the session of a server that has vanished, after about 20 seconds instead of two hours. Such a session occupies a
    // connection slot, and its open snapshot blocks VACUUM. Settings that the operator has made are kept.
    private const string EnableKeepalives = """
        SELECT count(set_config(name, value, false)) FROM pg_settings
        JOIN (VALUES ('tcp_keepalives_idle', '10'), ('tcp_keepalives_interval', '3'), ('tcp_keepalives_count', '4')) AS wanted (name, value) USING (name)
        WHERE source = 'default'
        """;

    private static readonly TimeSpan MaxCommandTimeout = TimeSpan.FromDays(1);

    private readonly RotatingClient<Pools> _pools;
    private volatile bool _isPooler;

    /// <summary>Prepares the pool without connecting.</summary>
    /// <param name="endpointOf">Returns this host's part of a connection string.</param>
    public PostgresHost(
        RotatingSecret connectionString,
        Func<string, PostgresEndpoint> endpointOf,
        Func<CancellationToken, ValueTask<string>>? passwordProvider
    )
    {
        // Npgsql can replace the password of a pool, but not the user.
        _pools = new RotatingClient<Pools>(connectionString, text => CreatePools(endpointOf(text), passwordProvider));
        var limit = TimeSpan.FromSeconds(endpointOf(connectionString.Value).Settings.CommandTimeout);
        Watchdog = new PostgresWatchdog(
            limit > TimeSpan.Zero && limit < MaxCommandTimeout ? limit : MaxCommandTimeout,
            () => OpenAsync(CancellationToken.None)
        );
    }

    /// <summary>Every request to this host must run under the watchdog, because the connections have no timeout of their own.</summary>
    public PostgresWatchdog Watchdog { get; }

    public ValueTask<NpgsqlConnection> OpenAsync(CancellationToken cancellationToken) =>
        _pools.LogInAsync(pools => OpenAsync(pools, cancellationToken), MayBeWrongCredentials);

    /// <summary>
    /// Discards the pooled connections. If the host's DNS name or proxy now points to another server, the next request reaches that server.
    /// </summary>
    public void Reconnect() => Array.ForEach(_pools.List(), pools => SourceOf(pools).Clear());

    public ValueTask DisposeAsync() => _pools.DisposeAsync();

    // The server or a pooler has refused the session, or Npgsql has no password to send. Network errors have an inner exception.
    // Class 57 means that the session was terminated or that the server is restarting, which says nothing about the credentials.
    private static bool MayBeWrongCredentials(Exception e) =>
        e is PostgresException error
            ? !error.SqlState.StartsWith("57", StringComparison.Ordinal)
            : e is NpgsqlException { InnerException: null };

    private async ValueTask<NpgsqlConnection> OpenAsync(Pools pools, CancellationToken cancellationToken)
    {
        var source = SourceOf(pools);
        var connection = await source.OpenConnectionAsync(cancellationToken);
        if (source == SourceOf(pools))
        {
            return connection;
        }

        await connection.DisposeAsync();
        source.Clear();
        return await SourceOf(pools).OpenConnectionAsync(cancellationToken);
    }

    private NpgsqlDataSource SourceOf(Pools pools) => _isPooler ? pools.Unprepared : pools.Prepared;

    private Pools CreatePools(PostgresEndpoint endpoint, Func<CancellationToken, ValueTask<string>>? passwordProvider)
    {
        var prepared = Configure(endpoint, passwordProvider)
            .UsePhysicalConnectionInitializer(static _ => throw SynchronousOpen(), DetectPoolerAsync);
        var unprepared = Configure(endpoint, passwordProvider);
        unprepared.ConnectionStringBuilder.MaxAutoPrepare = 0;
        return new Pools(prepared.Build(), unprepared.Build());
    }

    private static NpgsqlSlimDataSourceBuilder Configure(
        PostgresEndpoint endpoint,
        Func<CancellationToken, ValueTask<string>>? passwordProvider
    )
    {
        var builder = new NpgsqlSlimDataSourceBuilder(endpoint.Settings.ConnectionString);
        builder.ConnectionStringBuilder.CommandTimeout = 0;

        var connectSeconds = builder.ConnectionStringBuilder.Timeout * Deadlines.GetFactor();
        builder.ConnectionStringBuilder.Timeout = Math.Min(connectSeconds, LibpqParameters.MaxTimeoutSeconds);
        builder.EnableArrays();
        builder.EnableTransportSecurity();
        builder.UseSslClientAuthenticationOptionsCallback(tls =>
        {
            tls.TargetHost = endpoint.CertificateName ?? tls.TargetHost;
            tls.EnabledSslProtocols = endpoint.Protocols;
        });
        builder.ConfigureTracing(static tracing =>
            tracing
                .ConfigureCommandFilter(static _ => Activity.Current is not null)
                .ConfigureBatchFilter(static _ => Activity.Current is not null)
                .EnablePhysicalOpenTracing(false)
        );
        return passwordProvider is null
            ? builder
            : builder.UsePasswordProvider(static _ => throw SynchronousOpen(), (_, token) => passwordProvider(token));
    }

    private static NotSupportedException SynchronousOpen() => new("Connections must be opened asynchronously.");

    // At login, a pooler reports a process ID that differs from that of the real PostgreSQL backend.
    private async Task DetectPoolerAsync(NpgsqlConnection connection)
    {
        if (
            await PostgresWatchdog.QueryAsync(connection, "SELECT pg_backend_pid()::bigint") as long?
            != connection.ProcessID
        )
        {
            _isPooler = true;
        }
        else
        {
            await PostgresWatchdog.QueryAsync(connection, EnableKeepalives);
        }
    }

    /// <summary>The connections that use one set of credentials. Those that are busy at disposal are closed when they are returned.</summary>
    private sealed record Pools(NpgsqlDataSource Prepared, NpgsqlDataSource Unprepared) : IAsyncDisposable
    {
        public async ValueTask DisposeAsync()
        {
            await Prepared.DisposeAsync();
            await Unprepared.DisposeAsync();
        }
    }
}
