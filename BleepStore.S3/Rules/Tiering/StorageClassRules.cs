using System.Collections.Immutable;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Storage.Tiers;

namespace BleepStore.S3.Rules.Tiering;

/// <summary>Decides which storage classes clients can use, and which tier stores each of them.</summary>
internal sealed class StorageClassRules(StorageTiers tiers, IMetadataStore metadata)
{
    /// <summary>The classes that are accepted without a tier. The class is then only a label.</summary>
    public static readonly ImmutableArray<string> Labels =
    [
        "STANDARD",
        "REDUCED_REDUNDANCY",
        "STANDARD_IA",
        "ONEZONE_IA",
        "INTELLIGENT_TIERING",
        "GLACIER_IR",
    ];

    /// <summary>The classes for which AWS requires RestoreObject before an object can be read.</summary>
    public static readonly ImmutableArray<string> Archives = ["GLACIER", "DEEP_ARCHIVE"];

    public static bool IsArchive(string storageClass) => Archives.Contains(storageClass);

    /// <summary>Returns the name by which MinIO's clients know a tier. They also use it as a storage class.</summary>
    public static string MinioNameOf(StorageTier tier) => tier.Name.ToUpperInvariant();

    /// <summary>Finds the tier that serves an AWS class, or that has the class as its <see cref="MinioNameOf"/>.</summary>
    public StorageTier? FindTier(string storageClass) =>
        tiers.IsEmpty
            ? null
            : tiers.ForClass(storageClass)
                ?? (
                    Labels.Contains(storageClass)
                        ? null
                        : tiers.All.FirstOrDefault(tier => MinioNameOf(tier) == storageClass)
                );

    /// <summary>Returns whether a tier serves the class of a request that uploads or copies data. A part has the class of its upload.</summary>
    public async ValueTask<bool> SelectsTierAsync(
        IncomingRequest request,
        BucketRecord? bucket,
        CancellationToken cancellationToken
    )
    {
        var storageClass =
            request.Query["uploadId"] is { } uploadId && bucket is not null
                ? (
                    await metadata.FindUploadAsync(bucket.BucketId, request.Key ?? "", uploadId, cancellationToken)
                )?.StorageClass
                : request.Header("x-amz-storage-class");
        return storageClass is not null && FindTier(storageClass) is not null;
    }

    /// <summary>Lists the classes that a client can use to select a tier.</summary>
    public IEnumerable<string> ListTierClasses(bool isMinio) =>
        tiers
            .All.SelectMany(tier => isMinio ? tier.Classes.Add(MinioNameOf(tier)) : tier.Classes)
            .Distinct(StringComparer.Ordinal);

    /// <summary>
    /// Maps each tier's <see cref="MinioNameOf"/> to the class for the objects that MinIO reports under that name. They need no restore in
    /// MinIO, so it is never an archive class.
    /// </summary>
    public Dictionary<string, string> MapMinioNames(bool isMinio) =>
        tiers
            .All.Where(tier => !IsArchive(MinioNameOf(tier)) && !Labels.Contains(MinioNameOf(tier)))
            .ToDictionary(
                MinioNameOf,
                tier => (isMinio ? null : Labels.FirstOrDefault(tier.Classes.Contains)) ?? MinioNameOf(tier),
                StringComparer.Ordinal
            );

    /// <summary>Returns whether a client can store an object with this class.</summary>
    public bool IsAccepted(string storageClass, bool isMinio) =>
        Labels.Contains(storageClass)
        || (FindTier(storageClass) is { } tier && (isMinio || tier.Classes.Contains(storageClass)));

    /// <summary>Returns the class for a copy of an earlier version: its own, or STANDARD if that class has lost its tier.</summary>
    public string KeepOrStandard(string storageClass) =>
        IsAccepted(storageClass, isMinio: true) ? storageClass : "STANDARD";

    /// <summary>Returns whether the class is an archive class that a tier serves.</summary>
    public bool HasArchive(string storageClass) => IsArchive(storageClass) && tiers.ForClass(storageClass) is not null;
}
