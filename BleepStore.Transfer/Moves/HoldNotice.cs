using System.Globalization;
using BleepStore.Common;
using BleepStore.Maintenance.Ownership;

namespace BleepStore.Transfer.Moves;

/// <summary>
/// The one message about a store that holds work back because it may be a clone (ADR 66). Unauthenticated clients can read it, so it names
/// neither paths nor buckets.
/// </summary>
internal static class HoldNotice
{
    private static readonly Part Storage = new("deletions from its storage", "serve it read-only");
    private static readonly Part Replication = new("any replication", "pause its replication");
    private static readonly Part Tiers = new("writes to any tier of the original", "recall and remove its tiers");
    private static readonly Part Expiration = new(
        "lifecycle expiration, which will delete the restored objects that are due",
        "run 'bleepstore storage resume-expiration'"
    );

    /// <summary>Describes a running store. Returns null if nothing is held back.</summary>
    public static StatusFinding? ForServer(
        CopyCause cause,
        bool holdsStorage,
        int destinations,
        string[] tiers,
        bool holdsExpiration
    )
    {
        List<Part> parts = holdsStorage ? [Storage] : [];
        if (destinations > 0)
        {
            var noun = Plural.Noun(destinations, "destination");
            var held = string.Create(CultureInfo.InvariantCulture, $"replication to {destinations} {noun}");
            parts.Add(Replication with { Held = held });
        }

        if (tiers.Length > 0)
        {
            var noun = Plural.Noun(tiers.Length, "tier");
            parts.Add(Tiers with { Held = $"writes to {noun} {string.Join(", ", tiers)}" });
        }

        if (holdsExpiration)
        {
            parts.Add(Expiration);
        }

        return parts.Count == 0 ? null : CreateFinding(Explain(cause), "It holds back", parts);
    }

    /// <summary>Describes the copy that a command has just made.</summary>
    public static string ForCommand(CopyCause cause)
    {
        // An imported database shares the original's storage, and a rebuilt one keeps its tiers.
        Part[] parts = cause switch
        {
            CopyCause.Imported => [Storage, Replication, Tiers],
            CopyCause.Rebuilt => [Replication],
            _ => [Replication, Tiers],
        };
        return Describe(Explain(cause), "Once started, it holds back", parts);
    }

    /// <summary>Describes a cluster that has become a single server. It keeps its tiers.</summary>
    public static string ForStandaloneConversion() =>
        Describe(Explain(CopyCause.Moved), "Once started, it holds back", [Replication]);

    /// <summary>Describes a Raft cluster that has moved to a database. It keeps replicating.</summary>
    public static string ForDatabaseConversion() => Describe(Explain(CopyCause.Moved), "It holds back", [Tiers]);

    /// <summary>Describes a node after <c>cluster recover</c>. Only its next start compares its place with the recorded one.</summary>
    public static string ForRecovery() =>
        Describe(
            "If this node has both a new address and a new cluster.data_dir, the store counts as a copy.",
            "It then holds back",
            [Replication, Tiers]
        );

    private static string Describe(string change, string lead, IReadOnlyList<Part> parts) =>
        CreateFinding(change, lead, parts).ToString();

    private static StatusFinding CreateFinding(string change, string lead, IReadOnlyList<Part> parts)
    {
        var finding = StatusKinds.StoreHeldBack.Create(
            $"{change} {lead} {Join([.. parts.Select(part => part.Held)])}."
        );

        // A read-only server holds nothing else back.
        var steps = parts.Contains(Storage) ? [Storage.CloneStep] : parts.Select(part => part.CloneStep);
        var advice =
            $"If it is a deliberate clone, claim nothing: {string.Join(", and ", steps)}. See docs/operate/move.md.";
        return finding with { Action = finding.Action with { Text = $"{finding.Action.Text} {advice}" } };
    }

    private static string Join(string[] items) =>
        items.Length > 2 ? $"{string.Join(", ", items[..^1])}, and {items[^1]}" : string.Join(" and ", items);

    private static string Explain(CopyCause cause) =>
        cause switch
        {
            CopyCause.Moved => "This store was moved or copied: its metadata is in a new place.",
            CopyCause.Restored => "This store was restored from a backup.",
            CopyCause.Imported => "This store was imported into a new database.",
            CopyCause.Rebuilt => "This store was rebuilt from its disks in a new data directory.",
            _ => "This store was restored, copied or moved, or another copy has used its storage.",
        };

    /// <summary>Work that is held back, and how a clone does without it.</summary>
    private sealed record Part(string Held, string CloneStep);
}
