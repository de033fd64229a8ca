namespace BleepStore.Maintenance.Ownership;

/// <summary>Copies of the metadata that the storage holds, which may be newer than the database in use.</summary>
internal interface IMetadataHistory
{
    /// <summary>True if the copies prove that the database is outdated, even if its ownership token is still valid.</summary>
    bool IsNewer { get; }

    /// <summary>Tells the operator about copies that may be newer and how to use them. Null if there are none.</summary>
    string? Advice { get; }

    /// <summary>Protects the copies from being replaced. Called before the database claims the storage.</summary>
    ValueTask KeepAsync(CancellationToken cancellationToken);
}
