using BleepStore.Common;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;

namespace BleepStore.Maintenance.Integrity;

/// <summary>
/// Remembers the tiers that this store has taken over from another copy, until a check has found all their data. The other copy may have
/// deleted blobs that this metadata still references, and nothing else would notice that before a read fails.
/// </summary>
internal static class ClaimedTiers
{
    private const string Area = "tier-check/";
    private const string Claimed = "claimed";

    /// <summary>Records a claim. Call it before the takeover, so that a crash cannot lose it.</summary>
    public static async Task RecordAsync(
        IMetadataStore metadata,
        string tier,
        DateTimeOffset now,
        CancellationToken cancellationToken
    )
    {
        if (await metadata.FindPropertyAsync(Area + tier, cancellationToken) is null)
        {
            await metadata.ExecuteAsync(Update(tier, expected: null, Claimed, now), cancellationToken);
        }
    }

    /// <summary>Records that a complete check has read the tier and found no errors.</summary>
    public static async Task ConfirmAsync(
        IMetadataStore metadata,
        string tier,
        DateTimeOffset now,
        CancellationToken cancellationToken
    )
    {
        if (await metadata.FindPropertyAsync(Area + tier, cancellationToken) is { } stored)
        {
            await metadata.ExecuteAsync(Update(tier, stored, value: null, now), cancellationToken);
        }
    }

    public static async Task<List<StatusFinding>> ListFindingsAsync(
        IMetadataStore metadata,
        IEnumerable<string> tiers,
        CancellationToken cancellationToken
    )
    {
        var findings = new List<StatusFinding>();
        foreach (var tier in tiers)
        {
            if (await metadata.FindPropertyAsync(Area + tier, cancellationToken) is not null)
            {
                var message =
                    $"If the original ran after this store was copied, it may have deleted data in tier {tier}.";
                findings.Add(StatusKinds.TierUnchecked.Create(message));
            }
        }

        return findings;
    }

    private static UpdateProperty Update(string tier, string? expected, string? value, DateTimeOffset now) =>
        new UpdateProperty
        {
            Time = now,
            Name = Area + tier,
            Expected = expected,
            Value = value,
        };
}
