using System.Globalization;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>
/// Records which imported versions a lifecycle rule has removed, so that a later import can tell them from those that a client deleted. Each
/// record is a store property whose value is the time of the removal.
/// </summary>
internal static class ImportedExpiries
{
    public const string Root = "import-expiries/";

    /// <summary>Returns the name of a version's record. Successive null versions differ in their times.</summary>
    public static string NameOf(long bucketId, ObjectRecord version) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{Root}{bucketId:x}/{ReplicationQueue.Hash($"{version.LastModified.ToUnixTimeMilliseconds()} {version.VersionId} {version.Key}")}"
        );

    public static DateTimeOffset TimeOf(string value) =>
        DateTimeOffset.FromUnixTimeSeconds(long.Parse(value, CultureInfo.InvariantCulture));

    /// <summary>Records the removal of an imported version, unless a client's write or deletion has made it noncurrent.</summary>
    /// <param name="newest">The key's newest version before the removal.</param>
    public static void LogExpiry(
        this IMetadataTransaction transaction,
        long bucketId,
        ObjectRecord version,
        ObjectRecord newest,
        DateTimeOffset time
    )
    {
        if (
            version.ImportMark is not null
            && (newest.ImportMark is not null || transaction.IsExpiryMarker(bucketId, newest))
        )
        {
            transaction.Log(bucketId, version, time);
        }
    }

    /// <summary>Records a null marker that hides an imported version, and the null version that it has replaced. Such a marker has no rank.</summary>
    public static void LogNullMarker(
        this IMetadataTransaction transaction,
        long bucketId,
        ObjectRecord marker,
        ObjectRecord? replaced,
        DateTimeOffset time
    )
    {
        transaction.Log(bucketId, marker, time);
        if (replaced is { ImportMark: not null })
        {
            transaction.Log(bucketId, replaced, time);
        }
    }

    /// <summary>Deletes the record of a version that has returned, because a client may delete it next.</summary>
    public static void ForgetExpiry(this IMetadataTransaction transaction, long bucketId, ObjectRecord version)
    {
        if (version.ImportMark is not null)
        {
            transaction.DiscardProperty(NameOf(bucketId, version));
        }
    }

    /// <summary>Returns whether a version is a delete marker that a lifecycle rule of this store added.</summary>
    public static async ValueTask<bool> IsExpiryMarkerAsync(
        IMetadataStore metadata,
        long bucketId,
        ObjectRecord version,
        CancellationToken cancellationToken
    ) =>
        NeedsRecord(version)
            ? await metadata.FindPropertyAsync(NameOf(bucketId, version), cancellationToken) is not null
            : HasExpiryRank(version);

    private static bool IsExpiryMarker(this IMetadataTransaction transaction, long bucketId, ObjectRecord version) =>
        NeedsRecord(version) ? transaction.FindProperty(NameOf(bucketId, version)) is not null : HasExpiryRank(version);

    private static bool NeedsRecord(ObjectRecord version) =>
        version is { IsDeleteMarker: true, IsNull: true, ImportMark: null };

    private static bool HasExpiryRank(ObjectRecord version) =>
        version.ImportMark is null && PromoteReplica.IsExpiration(version);

    private static void Log(
        this IMetadataTransaction transaction,
        long bucketId,
        ObjectRecord version,
        DateTimeOffset time
    ) =>
        transaction.AddProperty(
            NameOf(bucketId, version),
            time.ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture)
        );
}
