using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;

namespace BleepStore.S3.Requests;

/// <summary>Resolves an object key as MinIO does: <c>/a/b</c> names the object <c>a/b</c>.</summary>
internal static class LeadingSlash
{
    /// <summary>Returns true if the key starts with a slash and has other characters too.</summary>
    public static bool IsPresent(string key) => key.StartsWith('/') && key.AsSpan().ContainsAnyExcept('/');

    /// <summary>
    /// Removes the leading slashes, unless the bucket has a version or delete marker under the exact key. Such a key could otherwise never
    /// be read or deleted. A key that <see cref="KeepDistinctAsync"/> has recorded keeps its slashes too.
    /// </summary>
    public static async ValueTask<string> ResolveAsync(
        IMetadataStore metadata,
        BucketRecord bucket,
        string key,
        CancellationToken cancellationToken
    )
    {
        if (!IsPresent(key) || await ExistsAsync(metadata, bucket, key, cancellationToken))
        {
            return key;
        }

        var isDistinct = await metadata.FindPropertyAsync(PropertyOf(bucket, key), cancellationToken) is not null;
        return isDistinct ? key : key.TrimStart('/');
    }

    /// <summary>
    /// Call it before deleting a resolved key. If the bucket has both <c>/a</c> and <c>a</c>, records that they differ, so that a repeated
    /// delete of <c>/a</c> does not remove <c>a</c>.
    /// </summary>
    public static async ValueTask KeepDistinctAsync(
        IMetadataStore metadata,
        BucketRecord bucket,
        string key,
        DateTimeOffset now,
        CancellationToken cancellationToken
    )
    {
        if (IsPresent(key) && await ExistsAsync(metadata, bucket, key.TrimStart('/'), cancellationToken))
        {
            var command = new UpdateProperty
            {
                Time = now,
                Name = PropertyOf(bucket, key),
                Expected = null,
                Value = "distinct",
            };
            await metadata.ExecuteAsync(command, cancellationToken);
        }
    }

    private static async ValueTask<bool> ExistsAsync(
        IMetadataStore metadata,
        BucketRecord bucket,
        string key,
        CancellationToken cancellationToken
    ) => await metadata.FindLatestVersionAsync(bucket.BucketId, key, cancellationToken) is not null;

    private static string PropertyOf(BucketRecord bucket, string key)
    {
        var hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(key)), 0, 16);
        return string.Create(CultureInfo.InvariantCulture, $"leading-slash/{bucket.BucketId}/{hash}");
    }
}
