using BleepStore.Metadata.Records;
using BleepStore.S3.Content.Reading;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Wire.Checksums;

namespace BleepStore.S3.Content.Writing;

/// <summary>Copied object data with its ETag and checksum.</summary>
internal sealed record CopiedContent(WrittenContent Content, string ETag, ChecksumRecord Checksum);

/// <summary>The encryption keys for a copy.</summary>
/// <param name="Source">The key that decrypts the source, or null if the source is unencrypted.</param>
/// <param name="Target">The key that encrypts the copy, or null to store plaintext.</param>
internal readonly record struct CopyKeys(DataKey? Source, DataKey? Target);

/// <summary>
/// Copies a range of an object. The source data is always verified against its stored checksums. Otherwise, a copy of corrupt data would
/// get a new checksum and appear intact.
/// </summary>
internal sealed class ObjectCopier(ObjectReader reader, ContentWriter blobs, ContentLinker linker)
{
    /// <summary>Copies <paramref name="length"/> bytes from <paramref name="offset"/>.</summary>
    /// <param name="algorithm">The checksum algorithm for the copy.</param>
    public async ValueTask<CopiedContent> CopyAsync(
        ObjectRecord source,
        long offset,
        long length,
        string bucket,
        string key,
        string storageClass,
        ChecksumAlgorithm algorithm,
        bool isPart,
        CopyKeys keys,
        CancellationToken cancellationToken
    )
    {
        var slices = await reader
            .SegmentsAsync(source, offset, length, cancellationToken)
            .ToListAsync(cancellationToken);
        var canLink =
            keys is { Source: null, Target: null }
            && slices.Sum(slice => slice.Length) == length
            && linker.CanLink(slices, storageClass);
        if (canLink && await TryLinkAsync(source, slices, bucket, key, algorithm, cancellationToken) is { } linked)
        {
            return linked;
        }

        if (
            !isPart
            && keys.Target is null
            && length == source.Size
            && !source.HasForeignETag
            && FindReusableChecksum(source, algorithm) is { } known
            && blobs.CanCopy(source.Segments[0], length, storageClass)
        )
        {
            // The source is a single blob, and the copy can reuse its ETag and checksum. The storage backend can therefore verify and copy
            // the blob directly.
            var copied = await blobs.CopyAsync(bucket, key, source.Segments[0], 0, length, isPart, cancellationToken);
            return new CopiedContent(copied, source.ETag, known);
        }

        await using var content = new DigestingStream(
            await reader.OpenAsync(slices, keys.Source, cancellationToken),
            algorithm
        );
        var written = await blobs.WriteAsync(
            bucket,
            key,
            storageClass,
            content,
            length,
            isPart,
            keys.Target,
            cancellationToken
        );
        var checksum = new ChecksumRecord((int)algorithm, (int)ChecksumType.FullObject, content.FinishChecksum());
        var md5 = await content.FinishMd5Async();
        return new CopiedContent(written, keys.Target?.ComputeETag(md5) ?? Convert.ToHexStringLower(md5), checksum);
    }

    private async ValueTask<CopiedContent?> TryLinkAsync(
        ObjectRecord source,
        List<SegmentSlice> slices,
        string bucket,
        string key,
        ChecksumAlgorithm algorithm,
        CancellationToken cancellationToken
    )
    {
        // Hashing takes longer than linking, so it starts at once. It gets its own thread, because local reads complete synchronously.
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var known = CopyDigests.Find(source, slices, algorithm);
        var hashing = Task.Run(() => known.CompleteAsync(reader, slices, algorithm, stop.Token), stop.Token);
        var content = WrittenContent.Empty;
        try
        {
            if (await linker.TryLinkAsync(bucket, key, slices, cancellationToken) is not { } linked)
            {
                return null;
            }

            content = linked;
            var (eTag, checksum) = await hashing;
            return new CopiedContent(content, eTag, checksum);
        }
        catch
        {
            await blobs.DiscardAsync(content);
            throw;
        }
        finally
        {
            await stop.CancelAsync();
            await ((Task)hashing).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static ChecksumRecord? FindReusableChecksum(ObjectRecord source, ChecksumAlgorithm algorithm) =>
        source is { UploadId: null, Segments: [_], Checksum: { } checksum }
        && checksum.Algorithm == (int)algorithm
        && checksum.Type == (int)ChecksumType.FullObject
            ? checksum
            : null;
}
