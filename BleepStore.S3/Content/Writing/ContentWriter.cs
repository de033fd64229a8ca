using BleepStore.Common;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Content.Reading;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Rules.Tiering;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Storage;

namespace BleepStore.S3.Content.Writing;

/// <summary>Writes object data before its metadata is committed, and deletes the data if the commit is known to have failed.</summary>
internal sealed partial class ContentWriter(
    IObjectStorage storage,
    BlobIdSource ids,
    FreeSpaceGuard freeSpace,
    InlineLimit inline,
    PendingBlobs pending,
    ILogger<ContentWriter> logger,
    StorageClassRules? classes = null
)
{
    /// <summary>
    /// Consumes <paramref name="content"/>. A small body is buffered so that it can be stored inline, that is, in the metadata store. A
    /// larger body is written durably to primary storage as a blob.
    /// </summary>
    /// <param name="length">The plaintext length in bytes, or null if unknown.</param>
    /// <param name="dataKey">The encryption key, or null to store plaintext.</param>
    /// <exception cref="StorageFullException">There is not enough free space. No partial data remains.</exception>
    public ValueTask<WrittenContent> WriteAsync(
        string bucket,
        string key,
        Stream content,
        long? length,
        bool isPart,
        DataKey? dataKey,
        CancellationToken cancellationToken
    ) => WriteAsync(new BlobAddress(bucket, key, default, isPart), content, length, dataKey, cancellationToken);

    /// <summary>Like the overload without a class, but writes a blob to the tier that serves <paramref name="storageClass"/>, if there is one.</summary>
    /// <exception cref="StorageUnavailableException">The tier is unreachable.</exception>
    public async ValueTask<WrittenContent> WriteAsync(
        string bucket,
        string key,
        string storageClass,
        Stream content,
        long? length,
        bool isPart,
        DataKey? dataKey,
        CancellationToken cancellationToken
    )
    {
        var tier = FindWritableTier(storageClass);
        return await WriteAsync(
            new BlobAddress(bucket, key, default, isPart) { Tier = tier },
            content,
            length,
            dataKey,
            cancellationToken
        );
    }

    /// <summary>
    /// Writes the stored bytes of a compressed segment to a new blob, in the storage that serves a class. Commit the result with
    /// <see cref="WriteIfCompressing"/>.
    /// </summary>
    public async ValueTask<Segment> WriteCompressedAsync(
        string bucket,
        string key,
        string storageClass,
        Segment source,
        Stream stored,
        CancellationToken cancellationToken
    )
    {
        // A gateway must not name the blob after its key, because its bytes are not the object's.
        var tier = FindWritableTier(storageClass);
        var address = new BlobAddress(bucket, key, ids.Next(), IsPart: true)
        {
            Tier = tier,
            ExpandedLength = source.Length,
        };
        await using var space = freeSpace.Reserve(source.CompressedLength, tier, stored);
        var blob = await pending.WriteAsync(
            storage,
            address,
            space.Content,
            source.CompressedLength,
            cancellationToken
        );
        return ToCopyOf(source, blob);
    }

    private static Segment ToCopyOf(Segment source, StoredBlob blob) =>
        ToSegment(blob) with
        {
            Length = source.Length,
            Compression = source.Compression,
        };

    // While a rolling restart adds a tier, some server could not read a blob there.
    private string? FindWritableTier(string storageClass) =>
        classes?.FindTier(storageClass) is { IsMissingOnPeer: false } tier ? tier.Name : null;

    private async ValueTask<WrittenContent> WriteAsync(
        BlobAddress place,
        Stream content,
        long? length,
        DataKey? dataKey,
        CancellationToken cancellationToken
    )
    {
        // Check the free space even if the object is empty or stored inline, because its metadata needs space.
        await using var space = freeSpace.Reserve(length, place.Tier, content);
        return length is null
            ? await WriteUnknownLengthAsync(place, space.Content, dataKey, cancellationToken)
            : await WriteInlineOrBlobAsync(place, space.Content, length, dataKey, cancellationToken);
    }

    // Read one byte past the inline limit to determine whether the body fits inline.
    private async ValueTask<WrittenContent> WriteUnknownLengthAsync(
        BlobAddress place,
        Stream content,
        DataKey? dataKey,
        CancellationToken cancellationToken
    )
    {
        var start = await ReadPrefixAsync(content, inline.Bytes + 1, cancellationToken);
        await using var prefixed = new ReadAheadReplayStream(start, content);
        return await WriteInlineOrBlobAsync(
            place,
            prefixed,
            start.Length <= inline.Bytes ? start.Length : null,
            dataKey,
            cancellationToken
        );
    }

    /// <summary>Stores a body inline or as a blob, depending on its length. A body of unknown length is stored as a blob.</summary>
    /// <param name="place">The blob's address, still without an ID.</param>
    private async ValueTask<WrittenContent> WriteInlineOrBlobAsync(
        BlobAddress place,
        Stream content,
        long? length,
        DataKey? dataKey,
        CancellationToken cancellationToken
    )
    {
        if (length <= inline.Bytes)
        {
            return await ReadInlineAsync(content, (int)length, dataKey, cancellationToken);
        }

        var address = place with { Id = ids.Next() };
        if (dataKey is not null)
        {
            return await WriteEncryptedAsync(address, content, length, dataKey, cancellationToken);
        }

        var blob = await pending.WriteAsync(storage, address, content, length, cancellationToken);
        return new WrittenContent([ToSegment(blob)], default);
    }

    private async ValueTask<WrittenContent> WriteEncryptedAsync(
        BlobAddress address,
        Stream content,
        long? length,
        DataKey dataKey,
        CancellationToken cancellationToken
    )
    {
        using var cipher = dataKey.CreateSegment(address.Id, out var keySalt);
        await using var encrypting = new EncryptingStream(content, cipher);
        var blob = await pending.WriteAsync(
            storage,
            address with
            {
                IsEncrypted = true,
            },
            encrypting,
            length is { } known ? EncryptedLayout.StoredLength(known) : null,
            cancellationToken
        );
        return new WrittenContent(
            [ToSegment(blob) with { Length = EncryptedLayout.PlainLength(blob.Length), KeySalt = keySalt }],
            default
        );
    }

    /// <summary>
    /// Checks whether the storage backend can copy the data directly, with <see cref="CopyAsync"/>. The source must be a verbatim blob,
    /// and the copy must be too large to store inline (in the metadata store). The copy's class must select the storage that holds the source.
    /// </summary>
    public bool CanCopy(Segment source, long length, string storageClass) =>
        source is { Kind: SegmentKind.Blob, IsVerbatim: true }
        && length > inline.Bytes
        && source.Tier == classes?.FindTier(storageClass)?.Name;

    /// <summary>Verifies a range of a blob and copies it to a new blob in the same storage.</summary>
    public async ValueTask<WrittenContent> CopyAsync(
        string bucket,
        string key,
        Segment source,
        long offset,
        long length,
        bool isPart,
        CancellationToken cancellationToken
    )
    {
        Invariant.Check(source.IsVerbatim, "Encrypted or compressed data must not be copied as if it were plaintext.");
        await using var space = freeSpace.Reserve(length, source.Tier);
        try
        {
            var address = new BlobAddress(bucket, key, ids.Next(), isPart) { Tier = source.Tier };
            pending.Add();
            return new WrittenContent(
                [ToSegment(await storage.CopyAsync(ToBlob(source), offset, length, address, cancellationToken))],
                default
            );
        }
        catch (FileNotFoundException)
        {
            throw new BlobCorruptException(new BlobId(source.BlobId), "data is missing", isAbsent: true);
        }
    }

    /// <summary>Returns true if no tier serves a storage class.</summary>
    public bool IsPrimary(string storageClass) => classes?.FindTier(storageClass) is null;

    /// <summary>Returns true if <see cref="TryLinkAsync"/> is worth trying for an unencrypted segment.</summary>
    public bool CanLink(Segment source) =>
        source is { Kind: SegmentKind.Blob, KeySalt.IsEmpty: true }
        && source.Length > inline.Bytes
        && storage.CanLink(ToBlob(source));

    /// <summary>Verifies a blob in primary storage, and links it to a new blob there. Returns null if it has to be copied instead.</summary>
    public async ValueTask<Segment?> TryLinkAsync(Segment source, CancellationToken cancellationToken)
    {
        Invariant.Check(source.KeySalt.IsEmpty, "Encrypted data must not be linked as if it were plaintext.");
        await using var space = freeSpace.Reserve(0, tier: null);
        var blob = ToBlob(source);
        if (await storage.TryLinkAsync(blob, ids.NextLink(blob.Id), cancellationToken) is not { } link)
        {
            return null;
        }

        Invariant.Check(link.Id != blob.Id, "A link must have its own blob ID, so that it outlives its source.");
        pending.Add();
        return ToCopyOf(source, link);
    }

    /// <summary>Writes one of several unencrypted segments to primary storage. Only the sole segment of a record can be inline.</summary>
    public async ValueTask<Segment> WriteSegmentAsync(
        string bucket,
        string key,
        Stream content,
        long length,
        CancellationToken cancellationToken
    )
    {
        await using var space = freeSpace.Reserve(length, tier: null, content);
        return ToSegment(
            await pending.WriteAsync(
                storage,
                new BlobAddress(bucket, key, ids.Next(), IsPart: true),
                space.Content,
                length,
                cancellationToken
            )
        );
    }

    /// <summary>
    /// Runs the metadata command that references <paramref name="content"/>. If the command was definitely not applied, deletes the
    /// content's blobs.
    /// </summary>
    public async ValueTask<WriteOutcome> CommitAsync(
        IMetadataStore metadata,
        MetadataCommand<WriteOutcome> command,
        WrittenContent content,
        CancellationToken cancellationToken
    )
    {
        try
        {
            var outcome = await metadata.ExecuteAsync(command, cancellationToken);
            await SettleAsync(content, outcome);
            return outcome;
        }
        catch (Exception e) when (IsDefiniteFailure(e))
        {
            await DiscardAsync(content);
            throw;
        }
    }

    /// <summary>
    /// Finishes a write whose metadata command has run. Keeps the blobs if the command succeeded, and deletes them otherwise.
    /// </summary>
    public ValueTask SettleAsync(WrittenContent content, WriteOutcome outcome)
    {
        if (!outcome.IsDone)
        {
            return DiscardAsync(content);
        }

        foreach (var segment in content.Segments)
        {
            if (segment.Kind == SegmentKind.Blob)
            {
                pending.Remove();
            }
        }

        return ValueTask.CompletedTask;
    }

    /// <summary>Checks whether an exception from a metadata command guarantees that the command was not applied.</summary>
    public static bool IsDefiniteFailure(Exception e) =>
        e
            is OperationCanceledException
                or MetadataBusyException
                or MetadataFullException
                or MetadataUnavailableException { OutcomeUnknown: false }
                or S3Exception; // The request failed its recheck before the command was sent.

    /// <summary>
    /// Deletes blobs that will never be referenced. If deletion fails, the orphan sweep (the background cleanup of unreferenced blobs)
    /// handles them. Inline data needs no cleanup.
    /// </summary>
    public async ValueTask DiscardAsync(WrittenContent content)
    {
        foreach (var segment in content.Segments.Where(segment => segment.Kind == SegmentKind.Blob))
        {
            try
            {
                await storage.DeleteAsync(ToBlob(segment), CancellationToken.None);
                pending.Remove();
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                Log.DiscardFailed(logger, ToBlob(segment).Id, e);
            }
        }
    }

    /// <summary>
    /// Converts a segment (a contiguous piece of object data, as recorded in metadata) to the storage backend's blob reference. For
    /// encrypted or compressed segments, the length is that of the stored bytes.
    /// </summary>
    public static StoredBlob ToBlob(Segment segment) =>
        new(
            new BlobId(segment.BlobId),
            segment.Backend,
            segment.Locator,
            segment.KeySalt.IsEmpty ? segment.CompressedLength : EncryptedLayout.StoredLength(segment.Length),
            segment.StoredLength
        );

    private static async ValueTask<ReadOnlyMemory<byte>> ReadPrefixAsync(
        Stream content,
        int maxBytes,
        CancellationToken cancellationToken
    )
    {
        var bytes = new byte[maxBytes];
        return bytes.AsMemory(
            0,
            await content.ReadAtLeastAsync(bytes, maxBytes, throwOnEndOfStream: false, cancellationToken)
        );
    }

    private async ValueTask<WrittenContent> ReadInlineAsync(
        Stream content,
        int length,
        DataKey? dataKey,
        CancellationToken cancellationToken
    )
    {
        // The source stream validates the body only when it is read to the end, so the loop reads until it gets 0 bytes. That last read
        // still needs a nonempty buffer. The space reserved for the checksum at the end of this array provides it.
        var bytes = new byte[length + (dataKey is null ? 0 : EncryptedLayout.TagBytes) + InlineBody.ChecksumBytes];
        var filled = 0;
        while (await content.ReadAsync(bytes.AsMemory(filled), cancellationToken) is var count and > 0)
        {
            filled += count;
            if (filled > length)
            {
                throw new InvalidDataException("The body is longer than its declared length.");
            }
        }

        if (filled < length)
        {
            throw new EndOfStreamException("The body is shorter than its declared length.");
        }

        if (length == 0)
        {
            return WrittenContent.Empty;
        }

        var id = ids.Next();
        var keySalt = dataKey is null
            ? default
            : Encrypt(id, bytes.AsSpan(0, length + EncryptedLayout.TagBytes), dataKey);
        InlineBody.WriteChecksum(id, bytes);
        var segment = new Segment(SegmentKind.Inline, id.Value, Backend: "", Locator: "", length, bytes.Length)
        {
            KeySalt = keySalt,
        };
        return new WrittenContent([segment], bytes);
    }

    // Encrypts in place. The buffer has space for the authentication tag after the plaintext.
    private static ReadOnlyMemory<byte> Encrypt(BlobId id, Span<byte> bytes, DataKey dataKey)
    {
        using var cipher = dataKey.CreateSegment(id, out var keySalt);
        cipher.Encrypt(0, isLast: true, bytes[..^EncryptedLayout.TagBytes], bytes);
        return keySalt;
    }

    /// <summary>Returns the segment of a blob whose bytes are the content.</summary>
    public static Segment ToSegment(StoredBlob blob) =>
        new(SegmentKind.Blob, blob.Id.Value, blob.Backend, blob.Locator, blob.Length, blob.StoredLength);

    private static partial class Log
    {
        [LoggerMessage(
            1101,
            LogLevel.Warning,
            "Failed to delete blob {Blob}, which a rejected write left behind; a later storage scan will clean it up"
        )]
        public static partial void DiscardFailed(ILogger logger, BlobId blob, Exception exception);
    }
}
