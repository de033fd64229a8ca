using BleepStore.Storage.Tiers;

namespace BleepStore.Maintenance.Tiering;

/// <summary>What a recall moves, and where to.</summary>
/// <param name="Target">The destination tier, or null for primary storage.</param>
/// <param name="StorageClass">The class that the versions get.</param>
internal sealed record RecallSettings(StorageTier Source, StorageTier? Target, string StorageClass)
{
    /// <summary>The bucket, or null for all buckets.</summary>
    public string? Bucket { get; init; }

    public string Prefix { get; init; } = "";

    /// <summary>The rate limit, or 0 for none.</summary>
    public long BytesPerSecond { get; init; }

    /// <summary>True to abort the unfinished multipart uploads that store their parts in the tier.</summary>
    public bool AbortsUploads { get; init; }

    public bool IsDryRun { get; init; }
}

/// <summary>One line of a recall's output. Exactly one property is set, and the summary comes last.</summary>
internal sealed record RecallLine(RecallProgress? Progress = null, RecallSummary? Summary = null);

/// <summary>The state of a running recall.</summary>
/// <param name="Phase"><c>counting</c>, <c>moving</c>, <c>verifying</c>, or <c>waiting for storage</c> with the reason.</param>
/// <param name="Versions">The versions that have moved.</param>
/// <param name="Bytes">The bytes that have been copied.</param>
internal sealed record RecallProgress(string Phase, long Versions, long TotalVersions, long Bytes, long TotalBytes);

/// <summary>The result of a recall.</summary>
/// <param name="Complete">True if a last scan found nothing selected in the tier. For a dry run, true if the recall would start.</param>
/// <param name="RemainingVersions">The selected versions that the last scan found in the tier, less those that have moved since.</param>
/// <param name="Removable">True if the server starts without the tier, because the metadata has no blob there that it must read or delete.</param>
/// <param name="Problems">Why the recall did not start or is incomplete.</param>
internal sealed record RecallSummary(
    bool Complete,
    string StorageClass,
    long MovedVersions,
    long MovedBytes,
    long RemainingVersions,
    long RemainingBytes,
    long AbortedUploads,
    bool Removable,
    string[] Problems
)
{
    /// <summary>Why this store cannot delete the old copies from the tier now, or null.</summary>
    public string? DeletionProblem { get; init; }
}
