using System.Security.Cryptography;

namespace BleepStore.Metadata.Shared;

/// <summary>
/// Creates the head row, or migrates it from format 1. The head row holds a store's ID and format. The migration is a single conditional
/// write, so a crash cannot leave it half done. The write also locks out servers of earlier releases: their commits are conditional on the
/// old head, and they cannot open the new one.
/// </summary>
internal static class HeadMigration
{
    // A running server of an earlier release commits a heartbeat at least every 6 seconds.
    private static readonly TimeSpan SilenceBeforeMigrating = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan ClockTolerance = TimeSpan.FromMinutes(15);
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MessageInterval = TimeSpan.FromSeconds(30);

    /// <summary>Returns once the store has the current format. A read-only process accepts either format and does not migrate.</summary>
    public static async ValueTask RunAsync(IRowStore store, RowStoreRetryPolicy retries, SharedStoreOptions options, CancellationToken cancellationToken)
    {
        var silence = new StallTimer(options.Timers);
        long? reportedAt = null;
        while (true)
        {
            var row = await retries.ReadAsync(store.ReadHeadAsync, cancellationToken);
            if (row is null && options.IsReadOnly)
            {
                throw new MetadataFormatException($"The {store.Name} database does not contain a store.") { IsEmptyDatabase = true };
            }

            var head = row is null ? new SharedHead { StoreId = options.NewStoreId ?? Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(16)) } : SharedHead.Decode(row.Value.Span);
            if (row is not null && (options.IsReadOnly || head.Format == SharedHead.CurrentFormat))
            {
                return;
            }

            var running = store.IsExclusive ? [] : head.LegacyServers.RemoveAll(server => options.Time.GetUtcNow() - server.SeenAt > ClockTolerance);
            if (running.IsEmpty || silence.Observe(slot: 0, running.Sum(server => server.Batch)) >= SilenceBeforeMigrating)
            {
                // If another process writes the head first, the next iteration reads that head.
                var next = (head with { Format = SharedHead.CurrentFormat }).Encode();
                if (await retries.ReadAsync(token => store.TryReplaceHeadAsync(row?.Version ?? 0, next, token), cancellationToken))
                {
                    if (row is not null)
                    {
                        options.OnMigrated?.Invoke(
                            $"Migrated the {store.Name} metadata from format {head.Format} to format {SharedHead.CurrentFormat}. Servers of earlier releases can no longer use it.");
                    }

                    return;
                }

                continue;
            }

            if (reportedAt is not { } last || options.Timers.GetElapsedTime(last) >= MessageInterval)
            {
                reportedAt = options.Timers.GetTimestamp();
                options.OnWaiting?.Invoke(
                    $"Waiting for servers of an earlier release to stop ({running.Length} registered). This release changes the metadata format, so it cannot run "
                    + $"alongside them. Stop or upgrade all of them. A server that was killed counts as stopped after {SilenceBeforeMigrating.TotalSeconds} s.");
            }

            await Task.Delay(PollInterval, options.Timers, cancellationToken);
        }
    }
}
