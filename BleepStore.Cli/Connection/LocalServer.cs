using System.Net.Sockets;
using BleepStore.Admin.Local;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Metadata.Files;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Cli.Connection;

/// <summary>A running server on this host that has proved that it wrote its runtime file.</summary>
internal sealed class LocalServer
{
    private static readonly TimeSpan ProofTimeout = TimeSpan.FromSeconds(10);

    private readonly ServerSelector _selector;
    private readonly Dictionary<string, SourcedValue> _credentials;
    private readonly bool _hasOwnToken;
    private readonly bool _hasOwnKeys;

    private LocalServer(RuntimeRecord record, ServerSelector selector, IReadOnlyDictionary<string, string> environment)
    {
        Record = record;
        _selector = selector;
        _credentials = RuntimeRecord.ReadCredentials(environment);
        var own = _credentials
            .Where(setting => !record.Fingerprints.Contains(record.Fingerprint(setting), StringComparer.Ordinal))
            .Select(setting => setting.Key.Split(':')[0])
            .ToList();
        _hasOwnToken = own.Contains("server");
        _hasOwnKeys = own.Contains("auth");
    }

    public RuntimeRecord Record { get; }

    /// <summary>True if the command selects no store, and this is the host's only server.</summary>
    public bool IsDefault => _selector.UsesDefault;

    public Uri S3Url => ServerConnection.GetLocalUrl(Record.Host, Record.Port, Record.IsTls);

    /// <summary>Null if the admin API is off.</summary>
    public Uri? AdminUrl => Record.AdminPort is null ? null : UrlOf(Record);

    /// <summary>Returns the best match that is running, or null if there is none.</summary>
    /// <exception cref="CommandException">No match is running, and something else holds the port of one.</exception>
    /// <exception cref="ConfigurationException">Several running servers match equally well.</exception>
    public static async Task<LocalServer?> FindAsync(
        ServerSelector selector,
        IReadOnlyDictionary<string, string> environment,
        CancellationToken cancellationToken
    )
    {
        CommandException? failure = null;
        foreach (var group in selector.Select())
        {
            var running = new List<RuntimeRecord>();
            foreach (var file in group)
            {
                try
                {
                    if (await IsRunningAsync(file, cancellationToken))
                    {
                        running.Add(file.Record);
                    }
                }
                catch (CommandException e)
                {
                    failure ??= e;
                }
            }

            if (running.Count > 1)
            {
                throw new ConfigurationException(
                    $"Several running servers match: {string.Join(", ", running.Select(UrlOf))}. Select one with --config, --data or --url."
                );
            }

            if (running is [var record])
            {
                return new LocalServer(record, selector, environment);
            }
        }

        return failure is null ? null : throw failure;
    }

    /// <summary>Returns the settings that requests need, with the values that the server uses.</summary>
    /// <param name="configured">The configuration, or null if it cannot be loaded.</param>
    /// <exception cref="ConfigurationException">The command's own credentials are invalid.</exception>
    public BleepStoreOptions Describe(BleepStoreOptions? configured)
    {
        var options = configured ?? LoadOwnCredentials();
        var token = _hasOwnToken ? options.Server.AdminToken : null;
        var local = options.Auth with { AccessKey = Record.AccessKey, SecretKey = LocalCommandFeature.SigningSecret };
        return options with
        {
            Server = options.Server with { Region = Record.Region, AdminToken = token },
            Auth = _hasOwnKeys ? options.Auth : local,
            Console = options.Console with { S3Url = Record.PublicUrl },
            Backup = configured?.Backup
                ?? options.Backup with
                {
                    Target = Record.BackupTarget,
                    UseManagedIdentity = Record.BackupUsesManagedIdentity,
                },

            // The store has already been compared with --data.
            Effective = [],
        };
    }

    public HttpMessageHandler CreateAdminHandler() =>
        LocalConnection.CreateHandler(ReadAgain, signsIn: !_hasOwnToken && !_hasOwnKeys);

    public HttpMessageHandler CreateS3Handler() => LocalConnection.CreateHandler(ReadAgain, signsIn: !_hasOwnKeys);

    // The admin port has connections in reserve when S3 clients have taken all others.
    private static Uri UrlOf(RuntimeRecord record) =>
        record.AdminPort is { } port
            ? ServerConnection.GetLocalUrl(record.AdminHost, port, record.IsTls)
            : ServerConnection.GetLocalUrl(record.Host, record.Port, record.IsTls);

    private static async Task<bool> IsRunningAsync(RuntimeFile file, CancellationToken cancellationToken)
    {
        var url = UrlOf(file.Record);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(ProofTimeout);
        try
        {
            await using var connection = await LocalConnection.OpenAsync(file.Record, url, signsIn: false, limit.Token);
            return true;
        }
        catch (SocketException)
        {
            return false;
        }
        catch (IOException)
            when (file.Record.StorePath is { } store && MetadataFiles.IsLockedByAnother(store, own: null))
        {
            // A server without a runtime file, such as an earlier release, has taken over the store.
            return false;
        }
        catch (IOException e)
        {
            throw new CommandException(
                ExitCodes.Failure,
                $"The process at {url} did not prove that it is the server that wrote {file.Path}, so no credential was sent. "
                    + "Check that the server is running. To use that process anyway, pass --url.",
                e
            );
        }
        catch (OperationCanceledException e) when (!cancellationToken.IsCancellationRequested)
        {
            throw new CommandException(
                ExitCodes.Failure,
                $"The process at {url} did not respond within {ProofTimeout.TotalSeconds:0} seconds.",
                e
            );
        }
    }

    private BleepStoreOptions LoadOwnCredentials()
    {
        var values = _credentials
            .Where(setting => setting.Key.StartsWith("auth:", StringComparison.Ordinal) ? _hasOwnKeys : _hasOwnToken)
            .ToDictionary(StringComparer.Ordinal);
        if (_hasOwnKeys && !values.ContainsKey("auth:access_key_file"))
        {
            values.TryAdd("auth:access_key", new SourcedValue(Record.AccessKey, "the running server"));
        }

        return ConfigurationLoader.Load(values);
    }

    // A restarted server has a new file with a new secret.
    private RuntimeRecord ReadAgain()
    {
        var records = _selector.Select().SelectMany(group => group).Select(file => file.Record).ToList();
        return records.Find(record => record.Secret == Record.Secret)
            ?? records.Find(record => UrlOf(record) == UrlOf(Record) && record.StoreIdentity == Record.StoreIdentity)
            ?? Record;
    }
}
