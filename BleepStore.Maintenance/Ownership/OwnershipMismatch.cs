namespace BleepStore.Maintenance.Ownership;

/// <summary>What an owner file proves about metadata that does not own the storage.</summary>
internal enum MismatchKind
{
    /// <summary>The storage names another database, but nothing shows that this one lacks changes.</summary>
    Unclaimed,

    /// <summary>The storage has been used since this metadata last did.</summary>
    OutdatedMetadata,

    /// <summary>The owner file is missing, corrupt or older than the metadata.</summary>
    SuspectStorage,

    /// <summary>The disk is out of place, so its owner is unknown. The storage's health check reports that.</summary>
    Unmounted,
}

/// <summary>Why the metadata does not own its storage.</summary>
/// <param name="Cause">A sentence for the operator, which can contain paths.</param>
internal sealed record OwnershipMismatch(MismatchKind Kind, string Cause);
