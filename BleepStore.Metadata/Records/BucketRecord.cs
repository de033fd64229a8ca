using System.Collections.Immutable;

namespace BleepStore.Metadata.Records;

/// <summary>A bucket's versioning state. The numeric values are persisted.</summary>
internal enum VersioningState
{
    Unversioned = 0,
    Enabled = 1,
    Suspended = 2,
}

/// <summary>A bucket and its configuration.</summary>
internal sealed record BucketRecord
{
    /// <summary>A store-assigned id that prefixes the database keys of the bucket's rows. Never reused.</summary>
    public long BucketId { get; init; }

    public required string Name { get; init; }

    public required string Region { get; init; }

    /// <summary>Canonical id of the owning account.</summary>
    public required string OwnerId { get; init; }

    public DateTimeOffset CreatedAt { get; init; }

    public required AccessControlList Acl { get; init; }

    public VersioningState Versioning { get; init; }

    public bool ObjectLockEnabled { get; init; }

    /// <summary>The retention applied to new versions that do not specify their own, if any.</summary>
    public DefaultRetention? DefaultRetention { get; init; }

    /// <summary>Configuration documents by subresource name. Only the S3 layer interprets their content.</summary>
    public ImmutableSortedDictionary<string, string> Configurations { get; init; } =
        ImmutableSortedDictionary.Create<string, string>(StringComparer.Ordinal);
}

/// <summary>A bucket's usage counters.</summary>
/// <param name="Objects">The number of current objects, excluding noncurrent versions and delete markers.</param>
/// <param name="Bytes">The logical size of all versions, including noncurrent ones.</param>
internal readonly record struct BucketCounters(long Objects, long Bytes);
