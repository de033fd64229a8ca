using System.Globalization;
using BleepStore.Common;
using BleepStore.Maintenance.Ownership;
using BleepStore.Metadata;
using BleepStore.Transfer.Replication;

namespace BleepStore.Transfer.Moves;

/// <summary>
/// The one message about a store that holds work back because it may be a clone (ADR 24). Unauthenticated clients can read it, so it names
/// neither paths nor buckets.
/// </summary>
internal static class HoldNotice
{
    private static readonly Part Storage = new("delete from its storage", "serve it read-only");
    private static readonly Part Replication = new("replicate", "pause its replication");
    private static readonly Part Tiers = new("change tiered data", "recall and remove its tiers");
    private static readonly Part Expiration = new(
        "delete the restored objects that are due to expire",
        "run 'bleepstore storage resume-expiration'"
    );

    private static readonly Part Events = new(
        "deliver events",
        "give it its own event targets, and run 'bleepstore events release TARGET' for each"
    );

    /// <summary>Describes a running store. Returns null if nothing is held back.</summary>
    public static StatusFinding? ForServer(
        CopyCause cause,
        bool holdsStorage,
        int destinations,
        string[] tiers,
        IReadOnlyList<string> eventTargets,
        bool holdsExpiration
    )
    {
        List<Part> parts = holdsStorage ? [Storage] : [];
        parts.AddRange(ListParts(destinations, tiers, eventTargets, holdsExpiration));
        return parts.Count == 0 ? null : CreateFinding(Explain(cause), parts);
    }

    /// <summary>Describes the store that a command has just restored. It names the claim even if nothing waits for it.</summary>
    /// <param name="tiers">The tiers that wait for the claim.</param>
    public static async Task<string> ForRestoreAsync(
        CopyCause cause,
        IMetadataStore metadata,
        string[] tiers,
        IReadOnlyList<string> eventTargets,
        bool holdsExpiration,
        CancellationToken cancellationToken
    )
    {
        var destinations = await metadata
            .EnumerateProgressAsync(cancellationToken)
            .CountAsync(entry => entry.Progress is { IsRemoved: false, IsPaused: false }, cancellationToken);
        var parts = ListParts(destinations, tiers, eventTargets, holdsExpiration);
        var held = parts.Count == 0 ? "" : $" {DescribeHold(parts)}";
        var release = eventTargets.Count == 0 ? "" : $" To deliver a clone's events, {Events.CloneStep}.";
        return $"{Explain(cause)}{held} If it replaces the original, stop the original, start this server, and run 'bleepstore storage claim --all'. "
            + $"For a test restore or a clone, do not run that command.{release} See docs/operate/move.md.";
    }

    /// <summary>Describes an imported database, which shares the original's storage.</summary>
    public static string ForImport() => Describe(Explain(CopyCause.Imported), [Storage, Replication, Tiers]);

    /// <summary>Describes a cluster that has become a single server. It keeps its tiers.</summary>
    public static string ForStandaloneConversion() => Describe(Explain(CopyCause.Moved), [Replication]);

    /// <summary>Describes a Raft cluster that has moved to a database. It keeps replicating.</summary>
    public static string ForDatabaseConversion() => Describe(Explain(CopyCause.Moved), [Tiers]);

    /// <summary>Describes a node after <c>cluster recover</c>. Only its next start compares its place with the recorded one.</summary>
    public static string ForRecovery() =>
        Describe(
            "If this node has both a new address and a new cluster.data_dir, the store counts as a copy, and the following applies.",
            [Replication, Tiers]
        );

    private static List<Part> ListParts(
        int destinations,
        string[] tiers,
        IReadOnlyList<string> eventTargets,
        bool holdsExpiration
    )
    {
        List<Part> parts = [];
        if (destinations > 0)
        {
            var noun = Plural.Noun(destinations, "destination");
            var held = string.Create(CultureInfo.InvariantCulture, $"replicate to {destinations} {noun}");
            parts.Add(Replication with { Held = held });
        }

        if (tiers.Length > 0)
        {
            var noun = Plural.Noun(tiers.Length, "tier");
            parts.Add(Tiers with { Held = $"write to {noun} {string.Join(", ", tiers)}" });
        }

        if (eventTargets.Count > 0)
        {
            parts.Add(Events with { Held = $"deliver events to {string.Join(", ", eventTargets)}" });
        }

        if (holdsExpiration)
        {
            parts.Add(Expiration);
        }

        return parts;
    }

    private static string Describe(string change, IReadOnlyList<Part> parts) => CreateFinding(change, parts).ToString();

    private static string DescribeHold(IReadOnlyList<Part> parts) =>
        $"Until it is claimed, it will not {Join([.. parts.Select(part => part.Held)])}.";

    private static StatusFinding CreateFinding(string change, IReadOnlyList<Part> parts)
    {
        var finding = StatusKinds.StoreHeldBack.Create($"{change} {DescribeHold(parts)}");

        // A read-only server holds nothing else back.
        var steps = parts.Contains(Storage) ? [Storage.CloneStep] : parts.Select(part => part.CloneStep);
        var canRelease = parts.Contains(Storage) && parts.Any(part => part.CloneStep == Events.CloneStep);
        var release = canRelease ? $" To deliver a writable clone's events, {Events.CloneStep}." : "";
        var advice =
            $"If it is a deliberate clone, claim nothing: {string.Join(", and ", steps)}.{release} See docs/operate/move.md.";
        return finding with { Action = finding.Action with { Text = $"{finding.Action.Text} {advice}" } };
    }

    private static string Join(string[] items) =>
        items.Length > 2 ? $"{string.Join(", ", items[..^1])}, or {items[^1]}" : string.Join(" or ", items);

    private static string Explain(CopyCause cause) =>
        cause switch
        {
            CopyCause.Moved => "This store was moved or copied: its metadata is in a new place.",
            CopyCause.Restored => "This store was restored from a backup.",
            CopyCause.Imported => "This store was imported into a new database.",
            CopyCause.Rebuilt => "This store was rebuilt from its disks in a new data directory.",
            _ => "This store was restored, copied or moved, or another copy has used its storage.",
        };

    /// <summary>Work that is held back, worded to follow "will not", and how a clone does without it.</summary>
    private sealed record Part(string Held, string CloneStep);
}
