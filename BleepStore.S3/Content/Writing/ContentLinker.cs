using System.Collections.Immutable;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Content.Reading;

namespace BleepStore.S3.Content.Writing;

/// <summary>
/// Copies unencrypted data by linking its blobs instead of writing them (ADR 54). The copy gets a segment for each whole blob that can be
/// linked, and one for each range in between, which is written. All data is verified.
/// </summary>
internal sealed class ContentLinker(IMetadataStore metadata, ObjectReader reader, ContentWriter blobs)
{
    /// <summary>Returns true if <see cref="TryLinkAsync"/> may be called, and is likely to link some of the slices.</summary>
    /// <param name="storageClass">The class of the copy. Data is linked only within primary storage.</param>
    public bool CanLink(IReadOnlyList<SegmentSlice> slices, string storageClass) =>
        blobs.IsPrimary(storageClass) && slices.Count <= metadata.MaxSegments && slices.Any(CanLink);

    /// <summary>Returns the copy, or null if no blob could be linked. Then nothing is stored, and the caller writes the data as one blob.</summary>
    public async ValueTask<WrittenContent?> TryLinkAsync(
        string bucket,
        string key,
        IReadOnlyList<SegmentSlice> slices,
        CancellationToken cancellationToken
    )
    {
        var segments = ImmutableArray.CreateBuilder<Segment>();
        var unlinked = new List<SegmentSlice>();
        var isComplete = false;
        try
        {
            foreach (var slice in slices)
            {
                var isLinkable = CanLink(slice);
                if (isLinkable && await blobs.TryLinkAsync(slice.Segment, cancellationToken) is { } link)
                {
                    segments.Add(link);
                    await WriteUnlinkedAsync(position: segments.Count - 1);
                }
                else if (isLinkable && segments.Count == 0)
                {
                    // The file system probably has no hard links.
                    return null;
                }
                else
                {
                    unlinked.Add(slice);
                }
            }

            if (segments.Count == 0)
            {
                return null;
            }

            await WriteUnlinkedAsync(position: segments.Count);
            isComplete = true;
            return new WrittenContent(segments.ToImmutable(), default);
        }
        finally
        {
            if (!isComplete)
            {
                await blobs.DiscardAsync(new WrittenContent(segments.ToImmutable(), default));
            }
        }

        async Task WriteUnlinkedAsync(int position)
        {
            if (unlinked.Count > 0)
            {
                await using var content = await reader.OpenAsync([.. unlinked], dataKey: null, cancellationToken);
                segments.Insert(
                    position,
                    await blobs.WriteSegmentAsync(
                        bucket,
                        key,
                        content,
                        unlinked.Sum(slice => slice.Length),
                        cancellationToken
                    )
                );
                unlinked.Clear();
            }
        }
    }

    private bool CanLink(SegmentSlice slice) =>
        slice.Segment.IsVerbatim && slice.Length == slice.Segment.Length && blobs.CanLink(slice.Segment);
}
