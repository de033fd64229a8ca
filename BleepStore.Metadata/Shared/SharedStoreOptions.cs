using BleepStore.Metadata.Shared.Commits;

namespace BleepStore.Metadata.Shared;

/// <summary>Timeouts and limits for the shared metadata engine.</summary>
internal sealed record SharedStoreOptions
{
    /// <summary>The id to assign to a new store, or null for a random id.</summary>
    public string? NewStoreId { get; init; }

    /// <summary>A positive ID for this process that no other process uses, or null for a random one.</summary>
    public long? WriterId { get; init; }

    /// <summary>False to commit on the thread pool, so that a simulation can run the whole store on one thread.</summary>
    public bool HasCommitterThread { get; init; } = true;

    /// <summary>True to reject all commands. Opening an empty database then fails instead of creating a store.</summary>
    public bool IsReadOnly { get; init; }

    /// <summary>True if the store must have the <see cref="Lanes.SharedHead.ClusterFormat"/>; false if it must not. Ignored if read-only.</summary>
    public bool IsCluster { get; init; }

    /// <summary>Called when the database has lost commits, just before the process is told to exit.</summary>
    public Action? OnRollback { get; init; }

    /// <summary>Woken by each commit of this process that is more than a heartbeat.</summary>
    public RestState? Rest { get; init; }

    /// <summary>How long to retry a database request before failing.</summary>
    public TimeSpan RetryTimeout { get; init; } = TimeSpan.FromSeconds(8);

    /// <summary>Overrides <see cref="RetryTimeout"/> while the store is opening, when the database may still be starting.</summary>
    public TimeSpan? OpenTimeout { get; init; }

    /// <summary>The cache TTL for buckets, accounts, credentials and identities. It must be the same on all servers; see <see cref="CacheBarrier"/>.</summary>
    public TimeSpan CacheTtl { get; init; } = TimeSpan.FromSeconds(1);

    public int QueueLimit { get; init; } = 10_000;

    public long QueueBytesLimit { get; init; } = 256L << 20;

    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>
    /// The clock for the pauses and timeouts that writers use to coordinate with each other. It is separate from <see cref="Time"/> because
    /// it must keep running while a test has frozen that clock.
    /// </summary>
    public TimeProvider Timers { get; init; } = TimeProvider.System;

    /// <summary>Receives progress messages while the store waits for servers of an earlier release to stop.</summary>
    public Action<string>? OnWaiting { get; init; }

    /// <summary>Receives a message if this process has migrated the store from an earlier format.</summary>
    public Action<string>? OnMigrated { get; init; }

    /// <summary>True to check this server's time against the row store's <see cref="IReferenceClock"/>, or else a <see cref="SteadyClock"/>.</summary>
    public bool ChecksClock { get; init; }
}
