using System.Text.Json.Serialization;
using BleepStore.Transfer.Backups;

namespace BleepStore.Transfer.Moves;

/// <summary>What a <see cref="StoreClaim"/> has changed, or would change in a dry run.</summary>
/// <param name="PrimaryStorage">True if the primary storage needed a claim.</param>
/// <param name="Tiers">The tiers that needed a claim.</param>
/// <param name="Backups">The first configured target. Null if there is none, or if the store has never been a copy.</param>
/// <param name="AdoptsBackups">True if the store adopts its earlier snapshots in any target, at its next backup there.</param>
internal sealed record ClaimReport(
    bool DryRun,
    bool PrimaryStorage,
    string[] Tiers,
    ClaimedDestination[] Destinations,
    bool AdoptsBackups,
    AdoptionPreview? Backups
)
{
    /// <summary>The further targets of <c>backup.targets</c>, if any.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public AdoptionPreview[]? OtherBackups { get; init; }

    /// <summary>True if a destination needs a verification after this claim or an earlier one.</summary>
    public bool HasUnverifiedReplicas { get; init; }

    /// <summary>True if restored objects were due to expire, and waited for the claim.</summary>
    public bool ResumesExpiration { get; init; }

    /// <summary>The event targets that were held, or null if there were none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public string[]? EventTargets { get; init; }

    /// <summary>True if a tier stays with the original, because the restore was partial.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool LeavesTiers { get; init; }

    /// <summary>True if the earlier backups stay with the original, because the restore was partial.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool LeavesBackups { get; init; }

    /// <summary>Null unless this claim lets a partially restored store adopt them.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public PartialAdoption? PartialAdoption { get; init; }
}

/// <summary>A replication destination that waited for the claim.</summary>
/// <param name="Resumed">False if an operator has paused it, too.</param>
internal sealed record ClaimedDestination(string Bucket, string Destination, bool Resumed);

/// <summary>A claim is unsafe or has failed. The message is written for the operator.</summary>
internal sealed class ClaimException(string message, Exception? innerException = null)
    : Exception(message, innerException);
