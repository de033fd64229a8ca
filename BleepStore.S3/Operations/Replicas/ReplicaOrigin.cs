using System.Security.Cryptography;
using System.Text;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Replication;

namespace BleepStore.S3.Operations.Replicas;

/// <summary>
/// Identifies the bucket that a replica comes from, so that no server of its store accepts the replica into that same bucket. The store ID
/// is not enough, because a second site may have been restored or copied from the first. A restored store lacks the random site ID, since
/// backups omit it, and a copied store has another <see cref="ReplicationHome"/>. Thread-safe.
/// </summary>
internal sealed class ReplicaOrigin(
    IMetadataStore metadata,
    ReplicationHome home,
    ReadOnlyMode readOnly,
    TimeProvider time
)
{
    public const string Property = "site-id";
    public const string SameBucket = "Destination bucket cannot be the same as the source bucket.";
    public const string LeadsBack =
        SameBucket
        + " The target's URL leads back to the source's store. Replace the target with the other site's URL.";

    private const int HashLength = 24;
    private const int StoredLength = 8;

    private volatile string? _siteId;

    /// <summary>Returns the <see cref="ReplicationState.Origin"/> for the value that a request carries.</summary>
    public static string Abbreviate(string? origin) =>
        origin?.Length == 2 * HashLength && origin.All(char.IsAsciiHexDigit)
            ? string.Concat(origin.AsSpan(0, StoredLength), origin.AsSpan(HashLength, StoredLength))
            : ReplicationState.ForeignOrigin;

    /// <summary>Returns how the abbreviated origin of a bucket's replicas starts.</summary>
    public string PrefixOf(string bucket) => HashBucket(bucket)[..StoredLength];

    /// <summary>Returns the value to send with a request. Stores the site ID on first use.</summary>
    public async ValueTask<string> IdentifyAsync(string bucket, CancellationToken cancellationToken)
    {
        if (await FindSiteIdAsync(cancellationToken) is null && !readOnly.IsEnabled)
        {
            var create = new UpdateProperty
            {
                Time = time.GetUtcNow(),
                Name = Property,
                Expected = null,
                Value = RandomNumberGenerator.GetHexString(32),
            };
            await metadata.ExecuteAsync(create, cancellationToken);
        }

        return HashBucket(bucket) + await HashSiteAsync(cancellationToken);
    }

    /// <summary>Returns whether a request came from this bucket. Reads the metadata only if the sender has the same store ID.</summary>
    public async ValueTask<bool> IsOwnAsync(string? origin, string bucket, CancellationToken cancellationToken)
    {
        var prefix = HashBucket(bucket);
        if (origin?.StartsWith(prefix, StringComparison.Ordinal) != true)
        {
            return false;
        }

        return origin == prefix + await HashSiteAsync(cancellationToken);
    }

    // The value also goes to other providers, so it must not reveal paths or database names.
    private static string Hash(string text) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, HashLength / 2);

    private string HashBucket(string bucket) => Hash($"{metadata.StoreId} {bucket}");

    private async ValueTask<string> HashSiteAsync(CancellationToken cancellationToken) =>
        Hash($"{await FindSiteIdAsync(cancellationToken)} {home.Value}");

    private async ValueTask<string?> FindSiteIdAsync(CancellationToken cancellationToken)
    {
        if (_siteId is null)
        {
            // Another node may have stored the ID just now.
            using var consistency = ReadConsistency.RequireLatest();
            _siteId = await metadata.FindPropertyAsync(Property, cancellationToken) ?? _siteId;
        }

        return _siteId;
    }
}
