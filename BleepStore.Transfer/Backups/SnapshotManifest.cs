using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace BleepStore.Transfer.Backups;

/// <summary>Describes one snapshot. The manifest is written last, after all other files of the snapshot.</summary>
internal sealed record SnapshotManifest
{
    /// <summary>Format 1 indexes object data by blob ID, and format 2 by <see cref="BackupBlob.Key"/>. Both can be read.</summary>
    public const int PlainFormat = 2;

    /// <summary>
    /// The format of a snapshot that has moved or tiered data. An older release would compute other keys for that data, and prune it.
    /// </summary>
    public const int TieredFormat = 3;

    /// <summary>Stores the manifest and each chunk twice. An older release would prune a snapshot that has lost its first manifest.</summary>
    public const int CurrentFormat = 4;

    /// <summary>The format of a snapshot of a store that uses compression. It is the highest that can be read.</summary>
    public const int CompressedFormat = 5;

    public int Format { get; init; } = PlainFormat;

    /// <summary>The start time of the backup, as a sortable file name.</summary>
    public required string Name { get; init; }

    /// <summary>The point in time that the snapshot captures.</summary>
    public required DateTimeOffset TakenAt { get; init; }

    /// <summary>The ID of the store. Clones and restored stores keep it.</summary>
    public required string StoreId { get; init; }

    /// <summary>The BleepStore version that wrote the snapshot.</summary>
    public required string Release { get; init; }

    public required uint HighestBoot { get; init; }

    /// <summary>The ID of the root key that encrypts the snapshot's secrets, if known. A restore needs this key.</summary>
    public string? RootKeyId { get; init; }

    /// <summary>The root key in hex, if the operator chose to include it.</summary>
    public string? RootKey { get; init; }

    public long Buckets { get; init; }

    /// <summary>The number of current objects.</summary>
    public long Objects { get; init; }

    /// <summary>The plaintext size of all versions.</summary>
    public long Bytes { get; init; }

    /// <summary>By how much compression reduces <see cref="Bytes"/>, or null if no data is compressed.</summary>
    public long? SavedBytes { get; init; }

    /// <summary>The bytes in each storage tier after compression, or null if no tier held data.</summary>
    public Dictionary<string, long>? TierBytes { get; init; }

    /// <summary>The files that hold the snapshot's metadata rows, in order.</summary>
    public ImmutableArray<MetadataChunk> Metadata { get; init; } = [];

    /// <summary>The number of blobs and inline bodies (object data stored in the metadata) that could not be read from the store.</summary>
    public long Damaged { get; init; }

    /// <summary>The copy of the store that wrote the snapshot. Null in format 1.</summary>
    public SnapshotSource? Source { get; init; }

    /// <summary>Null unless the target is encrypted.</summary>
    public SavedConfiguration? Configuration { get; init; }

    /// <summary>The SHA-256 of all other fields. Null in format 1.</summary>
    public string? Checksum { get; init; }

    [JsonIgnore]
    public string Timeline => Source?.Timeline ?? Timelines.First;

    [JsonIgnore]
    public bool IsMirrored => Format > TieredFormat;

    [JsonIgnore]
    public long StoredBytes => Bytes - (SavedBytes ?? 0);

    public string ComputeChecksum() =>
        Convert.ToHexStringLower(
            SHA256.HashData(
                JsonSerializer.SerializeToUtf8Bytes(this with { Checksum = null }, BackupJson.Default.SnapshotManifest)
            )
        );
}

/// <summary>Distinguishes copies of a store that have the same store ID. See <see cref="Timelines"/>.</summary>
/// <param name="Location">Where the metadata and object data were stored.</param>
/// <param name="Sequence">The metadata commit sequence when the backup started.</param>
/// <param name="BootBase">
/// Each boot (one run of a server) numbers its blobs from a random starting value. This is the starting value of the latest boot,
/// <see cref="SnapshotManifest.HighestBoot"/>. It is 0 if that boot did not use a random value.
/// </param>
/// <param name="Receipt">
/// The name of the metadata property that holds the <see cref="BackupReceipt"/>, or null if the store was opened read-only.
/// </param>
internal sealed record SnapshotSource(
    string Timeline,
    string Host,
    string Location,
    long Sequence,
    ulong BootBase,
    string? Receipt = null
);

/// <summary>A compressed file of metadata rows. Later snapshots reuse the file if its rows have not changed.</summary>
/// <param name="Hash">The SHA-256 of the uncompressed rows, in hex.</param>
/// <param name="Length">The uncompressed size in bytes.</param>
internal sealed record MetadataChunk(string File, string Hash, int Length)
{
    /// <summary>True if the format of its snapshot stores the file twice.</summary>
    [JsonIgnore]
    public bool IsMirrored { get; init; }

    [JsonIgnore]
    public IEnumerable<string> Files => IsMirrored ? [File, BackupLayout.CopyOf(File)] : [File];
}

/// <summary>Records which store a backup target belongs to.</summary>
internal sealed record BackupIdentity(int Format, string StoreId)
{
    // Earlier releases ignore this file's format, but reject another store ID and print it.
    private const string NewerFormatSuffix = " in a newer format (upgrade BleepStore)";

    [JsonIgnore]
    public string Owner => StoreId.Replace(NewerFormatSuffix, "", StringComparison.Ordinal);

    public static BackupIdentity Of(string storeId) => new(SnapshotManifest.CurrentFormat, storeId + NewerFormatSuffix);
}

/// <summary>
/// JSON serialization for backup files. Lines end in LF on every platform, because line endings affect the manifest checksum.
/// </summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    WriteIndented = true,
    NewLine = "\n",
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull
)]
[JsonSerializable(typeof(SnapshotManifest))]
[JsonSerializable(typeof(BackupIdentity))]
[JsonSerializable(typeof(BackupReceipt))]
[JsonSerializable(typeof(TimelineLink))]
internal sealed partial class BackupJson : JsonSerializerContext;
