namespace BleepStore.Metadata.Shared;

/// <summary>Bounds of a shared store.</summary>
internal sealed record SharedStoreOptions
{
    /// <summary>The id that a new store gets; null for one made by chance.</summary>
    public string? NewStoreId { get; init; }

    /// <summary>True to reject commands and to fail, rather than create a store, if the database is empty.</summary>
    public bool IsReadOnly { get; init; }

    /// <summary>How long a request to the database is repeated before its caller is told.</summary>
    public TimeSpan Patience { get; init; } = TimeSpan.FromSeconds(8);

    /// <summary>The same while the store is opened, where it may be that much has to start; null for no difference.</summary>
    public TimeSpan? OpeningPatience { get; init; }

    /// <summary>How old buckets, accounts, keys and identities may be that another server changed.</summary>
    public TimeSpan KnownRowsAge { get; init; } = TimeSpan.FromSeconds(1);

    public int QueueLimit { get; init; } = 10_000;

    public long QueueBytesLimit { get; init; } = 256L << 20;

    public TimeProvider Time { get; init; } = TimeProvider.System;
}
