using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata;

/// <summary>
/// The data that a reader has pinned. Garbage collection must not delete pinned data. A reader can pin individual blobs (including small
/// ones stored in the metadata), completed uploads with their part lists, or all blobs that match a predicate.
/// </summary>
internal sealed record HeldContent
{
    /// <summary>Pins nothing.</summary>
    public static readonly HeldContent None = new();

    /// <summary>The pinned blobs. Pinning the blob of a multipart upload part also keeps that part's metadata row.</summary>
    public ImmutableArray<UInt128> Blobs { get; init; } = [];

    /// <summary>The completed uploads whose parts are pinned.</summary>
    public ImmutableArray<string> Uploads { get; init; } = [];

    /// <summary>
    /// An optional predicate that pins additional blobs. It is called only for blobs that were deleted after the reader registered, and it
    /// may be called on any thread. Once it returns false for a blob, it must never return true for that blob.
    /// </summary>
    public Func<UInt128, bool>? Others { get; init; }

    /// <summary>Pins the data of an object version.</summary>
    public static HeldContent Of(ObjectRecord record) =>
        record.UploadId is { } uploadId ? new HeldContent { Uploads = [uploadId] } : Of(record.Segments);

    /// <summary>Pins the data of several object versions.</summary>
    public static HeldContent Of(IReadOnlyCollection<ObjectRecord> records) =>
        new()
        {
            Blobs = [.. records.SelectMany(record => record.Segments).Select(segment => segment.BlobId)],
            Uploads = [.. records.Select(record => record.UploadId).OfType<string>()],
        };

    /// <summary>Pins the data of the given segments.</summary>
    public static HeldContent Of(ImmutableArray<Segment> segments) =>
        segments is [var only]
            ? new HeldContent { Blobs = [only.BlobId] }
            : new HeldContent { Blobs = [.. segments.Select(segment => segment.BlobId)] };
}

/// <summary>A snapshot of the data that all readers have pinned. See <see cref="ReaderRegistry.Held"/>.</summary>
internal sealed class HeldContents
{
    internal static readonly HeldContents None = new();

    private readonly HashSet<UInt128> _blobs = [];
    private readonly HashSet<string> _uploads = new(StringComparer.Ordinal);
    private readonly List<(Func<UInt128, bool> Others, long Since)> _conditions = [];

    /// <summary>
    /// Returns whether a reader has pinned this entry's data explicitly, by blob id or upload id. Such a pin lasts until the reader's
    /// response is sent. This method ignores pins made with a predicate.
    /// </summary>
    public bool Names(GarbageEntry entry) =>
        entry.Kind switch
        {
            // The reader of a multipart object may have loaded a part's record before that part moved to another tier.
            GarbageKind.Segment => _blobs.Contains(entry.Segment!.BlobId)
                || (entry.UploadId is { } moved && _uploads.Contains(moved)),
            // An UnlistedParts entry covers the parts that CompleteMultipartUpload left out of the object. No reader pins those parts.
            GarbageKind.Upload => _uploads.Contains(entry.UploadId!),
            _ => false,
        };

    /// <summary>Returns whether a blob is pinned, either explicitly or by a predicate.</summary>
    /// <param name="blobId">The blob.</param>
    /// <param name="droppedAt">The sequence number of the command that queued the blob for garbage collection.</param>
    public bool Holds(UInt128 blobId, long droppedAt)
    {
        if (_blobs.Contains(blobId))
        {
            return true;
        }

        foreach (var (others, since) in _conditions)
        {
            if (droppedAt > since && others(blobId))
            {
                return true;
            }
        }

        return false;
    }

    internal void Add(HeldContent content, long since)
    {
        _blobs.UnionWith(content.Blobs);
        _uploads.UnionWith(content.Uploads);
        if (content.Others is { } others)
        {
            _conditions.Add((others, since));
        }
    }
}
