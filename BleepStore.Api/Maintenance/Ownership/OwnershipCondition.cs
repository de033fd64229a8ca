namespace BleepStore.Api.Maintenance.Ownership;

/// <summary>
/// Reports in <c>/health</c> when the metadata and the storage do not belong together. The cause can contain paths, so only the log and the
/// admin API show it.
/// </summary>
internal sealed class OwnershipCondition(StorageOwnership ownership) : IHealthCondition
{
    public string Name => "storage_ownership";

    public string? FindProblem() => ownership.Mismatch is null
        ? null
        : "The metadata does not match the storage, so nothing is deleted from storage. "
            + "Run 'bleepstore storage status' for the cause. Run 'bleepstore storage claim' only if this metadata is the one to keep.";
}
