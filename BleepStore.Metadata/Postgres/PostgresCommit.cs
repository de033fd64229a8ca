using System.Data.Common;
using BleepStore.Metadata.Shared;
using Npgsql;

namespace BleepStore.Metadata.Postgres;

/// <summary>Runs a write transaction in one round trip. It succeeds only after the required synchronous standbys have confirmed the commit.</summary>
internal static class PostgresCommit
{
    // These settings override those of the database role. They last for only one transaction, so they also work behind a connection pooler.
    // The lock timeout keeps other commits from piling up behind a commit that is waiting for a standby.
    private const string Settings = $"""
        SELECT set_config('client_min_messages', 'warning', true), set_config('lock_timeout', '3s', true), {PostgresStatements.PlanForLookups},
            CASE WHEN current_setting('synchronous_commit') IN ('off', 'local') THEN set_config('synchronous_commit', 'on', true) END
        """;

    private static TimeSpan Timeout => Deadlines.Scale(TimeSpan.FromSeconds(5));

    /// <summary>Returns the rows of the first statement. Takes ownership of the connection.</summary>
    public static async ValueTask<List<T>> RunAsync<T>(
        PostgresSession session,
        IEnumerable<NpgsqlBatchCommand> statements,
        Func<DbDataReader, T> decode,
        CancellationToken cancellationToken
    )
    {
        // Canceling a commit that is waiting for a standby does not roll it back. Instead, readers see the commit before it is replicated.
        // If the caller cancels, therefore, stop waiting but leave the commit running.
        var commit = ExecuteAndCloseAsync(session, statements, decode);
        try
        {
            return await commit.WaitAsync(Timeout, cancellationToken);
        }
        catch (TimeoutException e)
        {
            _ = commit.ContinueWith(
                static abandoned => abandoned.Exception,
                CancellationToken.None,
                TaskContinuationOptions.OnlyOnFaulted,
                TaskScheduler.Default
            );
            throw new TimeoutException($"A commit was not confirmed in time. {PostgresFaults.CheckStandby}", e);
        }
    }

    private static async Task<List<T>> ExecuteAndCloseAsync<T>(
        PostgresSession session,
        IEnumerable<NpgsqlBatchCommand> statements,
        Func<DbDataReader, T> decode
    )
    {
        await using var connection = session.Connection;
        return await session.Watchdog.LimitAsync(connection, ExecuteAsync(connection, statements, decode));
    }

    private static async Task<List<T>> ExecuteAsync<T>(
        NpgsqlConnection connection,
        IEnumerable<NpgsqlBatchCommand> statements,
        Func<DbDataReader, T> decode
    )
    {
        // If an administrator cancels the wait for the standbys, PostgreSQL reports success with a warning. The warning has no specific
        // SQLSTATE and its text is localized, so recognize the warning by the PostgreSQL routine that raised it.
        var isOnlyLocal = false;
        connection.Notice += (_, e) => isOnlyLocal |= e.Notice.Routine == "SyncRepWaitForLSN";
        await using var batch = new NpgsqlBatch(connection) { BatchCommands = { new NpgsqlBatchCommand(Settings) } };
        foreach (var statement in statements)
        {
            batch.BatchCommands.Add(statement);
        }

        await using var reader = await batch.ExecuteReaderAsync(CancellationToken.None);
        var rows = await PostgresStatements.ReadNextResultAsync(reader, decode, CancellationToken.None);
        while (await reader.NextResultAsync(CancellationToken.None))
        {
            // The transaction commits after its last result.
        }

        return isOnlyLocal
            ? throw new RowStoreException(
                RowStoreFault.Unknown,
                $"PostgreSQL committed a transaction without replicating it. {PostgresFaults.CheckStandby}"
            )
            : rows;
    }
}
