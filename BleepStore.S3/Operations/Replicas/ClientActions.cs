using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Acl;

namespace BleepStore.S3.Operations.Replicas;

/// <summary>An action that a client would need, and the version whose settings policy conditions see.</summary>
internal readonly record struct ClientAction(string Name, ObjectRecord Values)
{
    /// <summary>True if a change to a version that is not a replica needs an Allow of this action, as a client's request does.</summary>
    public bool NeedsAllow { get; init; }

    public bool SetsAcl => Name is "s3:PutObjectAcl" or "s3:PutObjectVersionAcl";
}

/// <summary>Describes a replicated change as the client requests that would have the same effect.</summary>
internal static class ClientActions
{
    // The sender applied its own default retention shortly before it chose the version's time.
    private static readonly TimeSpan DefaultTolerance = TimeSpan.FromSeconds(1);

    /// <summary>Lists the actions that a new version needs in addition to its write. It needs none for its defaults.</summary>
    public static IEnumerable<ClientAction> OfAttributes(BucketRecord bucket, ObjectRecord version)
    {
        if (!CannedAcl.IsPrivate(version.Acl))
        {
            yield return new("s3:PutObjectAcl", version);
        }

        if (!version.Tags.IsEmpty)
        {
            yield return new(ReplicaProtocol.ReplicateTags, version);
            yield return new("s3:PutObjectTagging", version);
        }

        if (version.Lock.LegalHold == LegalHold.On)
        {
            yield return new("s3:PutObjectLegalHold", version);
        }

        if (!HasDefaultRetention(bucket, version))
        {
            yield return new("s3:PutObjectRetention", version);
        }
    }

    /// <summary>
    /// Lists the actions that change a stored version, each with only its own values. A client can name a version by its key or by its ID,
    /// which are different actions, so both are listed.
    /// </summary>
    public static IEnumerable<ClientAction> OfChange(ObjectRecord stored, ObjectRecord changed)
    {
        var changes = AttributeChanges.Between(stored, changed);
        var bare = WithoutSettings(changed);
        if (changes.HasFlag(VersionAttributes.Acl))
        {
            yield return new("s3:PutObjectVersionAcl", bare) { NeedsAllow = true };
            yield return new("s3:PutObjectAcl", bare);
        }

        if (changes.HasFlag(VersionAttributes.Tags))
        {
            var tagged = bare with { Tags = changed.Tags };
            yield return new("s3:PutObjectVersionTagging", tagged) { NeedsAllow = true };
            yield return new("s3:PutObjectTagging", tagged);
        }

        if (changes.HasFlag(VersionAttributes.Tags) && changed.Tags.IsEmpty)
        {
            yield return new("s3:DeleteObjectVersionTagging", bare);
            yield return new("s3:DeleteObjectTagging", bare);
        }

        if (changes.HasFlag(VersionAttributes.Hold))
        {
            // Unsetting a hold lifts it, which a client can do only with OFF.
            var status = changed.Lock.LegalHold == LegalHold.On ? LegalHold.On : LegalHold.Off;
            var held = bare with { Lock = ObjectLock.None with { LegalHold = status } };
            yield return new("s3:PutObjectLegalHold", held) { NeedsAllow = true };
        }

        if (changes.HasFlag(VersionAttributes.Retention))
        {
            yield return new("s3:PutObjectRetention", OnlyRetentionOf(changed)) { NeedsAllow = true };
        }
    }

    public static ObjectRecord OnlyRetentionOf(ObjectRecord version) =>
        WithoutSettings(version) with
        {
            Lock = version.Lock with { LegalHold = LegalHold.Unset },
        };

    private static ObjectRecord WithoutSettings(ObjectRecord version) =>
        version with
        {
            Tags = [],
            Lock = ObjectLock.None,
            Encryption = null,
            WebsiteRedirect = null,
            StorageClass = "STANDARD",
        };

    private static bool HasDefaultRetention(BucketRecord bucket, ObjectRecord version)
    {
        var byDefault = bucket.DefaultRetention?.ApplyTo(ObjectLock.None, version.LastModified) ?? ObjectLock.None;
        var difference = (version.Lock.RetainUntil - byDefault.RetainUntil).Duration();
        return version.Lock.Mode == RetentionMode.None
            || (version.Lock.Mode == byDefault.Mode && difference <= DefaultTolerance);
    }
}
