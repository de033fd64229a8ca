using BleepStore.Metadata.Records;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Rules.Locks;

namespace BleepStore.S3.Operations.Replicas;

/// <summary>Applies the attributes that a replicated update lists, and no others.</summary>
internal static class ReplicaUpdate
{
    public const string KeepsHold = "The destination keeps a legal hold that did not come from this source.";

    private const string KeepsCompliance = "The destination keeps its compliance-mode retention.";
    private const string KeepsGovernance =
        $"The destination keeps a longer retention, because shortening it requires {GovernanceBypass.Action}.";

    /// <summary>Drops the tags and the ACL unless they are listed, so that they need no permission and cause no note.</summary>
    public static ObjectRecord Narrow(ObjectRecord sent, VersionAttributes? changes) =>
        sent with
        {
            Tags = Omits(changes, VersionAttributes.Tags) ? [] : sent.Tags,
            Acl = Omits(changes, VersionAttributes.Acl) ? ImportedAcl.Private : sent.Acl,
        };

    /// <summary>Returns the changed version, and a note if it keeps its own retention.</summary>
    public static (ObjectRecord Changed, string? Note) Apply(
        ObjectRecord stored,
        ObjectRecord sent,
        VersionAttributes changes,
        DateTimeOffset now,
        bool bypassesGovernance
    )
    {
        var changed = stored with
        {
            Tags = Omits(changes, VersionAttributes.Tags) ? stored.Tags : sent.Tags,
            Acl = Omits(changes, VersionAttributes.Acl) ? stored.Acl : sent.Acl,
            Lock = LockMerge.Apply(stored.Lock, sent.Lock, changes, now, bypassesGovernance),
        };
        if (Omits(changes, VersionAttributes.Retention) || LockMerge.HasSameRetention(changed.Lock, sent.Lock))
        {
            return (changed, null);
        }

        return (changed, stored.Lock.Mode == RetentionMode.Governance ? KeepsGovernance : KeepsCompliance);
    }

    /// <summary>
    /// Returns whether a sender's whole state would lift a hold that the sender did not place. Such a message does not say that the hold
    /// was released: MinIO sends it for every new tag.
    /// </summary>
    public static bool WouldLiftOtherHold(ObjectRecord stored, ObjectRecord sent, string origin)
    {
        if (stored.Lock.LegalHold != LegalHold.On || sent.Lock.LegalHold == LegalHold.On)
        {
            return false;
        }

        // The origin of a BleepStore site changes when it is restored, so only the kinds of sender are compared.
        var isForeign = origin == ReplicationState.ForeignOrigin;
        if (stored.Replication is { IsReplica: true } replica)
        {
            return replica.HoldOrigin is not { } placer || (placer == ReplicationState.ForeignOrigin) != isForeign;
        }

        return isForeign && ImportMark.Parse(stored.ImportMark) is not { HasHold: true };
    }

    /// <summary>Records in an imported version's mark that its source has placed or released the hold.</summary>
    public static ObjectRecord WithImportedHold(ObjectRecord stored, ObjectRecord changed)
    {
        if (changed.Lock.LegalHold == stored.Lock.LegalHold || ImportMark.Parse(stored.ImportMark) is not { } mark)
        {
            return changed;
        }

        return changed with
        {
            ImportMark = mark.WithHold(changed.Lock.LegalHold).ToString(),
        };
    }

    private static bool Omits(VersionAttributes? changes, VersionAttributes attribute) =>
        (changes & attribute) == VersionAttributes.None;
}
