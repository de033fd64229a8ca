using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>Opens a multipart upload.</summary>
internal sealed record CreateUpload : MetadataCommand<WriteOutcome>
{
    public required string Bucket { get; init; }

    public required UploadRecord Upload { get; init; }

    public EventIntent? Event { get; init; }

    /// <inheritdoc/>
    internal override void AddPrefetchHints(IPrefetchHints rows)
    {
        rows.Bucket(Bucket);
        rows.Upload(Upload.BucketId, Upload.Key, Upload.UploadId);
    }

    /// <inheritdoc/>
    public override WriteOutcome Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindBucket(Bucket, Upload.BucketId) is not { } bucket)
        {
            return new WriteOutcome(WriteStatus.BucketMissing);
        }

        var added = transaction.FindUpload(Upload.BucketId, Upload.Key, Upload.UploadId) is null ? 1 : 0;
        if (transaction.GetRemainingQuota(bucket).Decide(added, bytes: 0) is not WriteStatus.Done and var rejection)
        {
            return new WriteOutcome(rejection);
        }

        var order = transaction.NextOrder(Time);
        transaction.PutUpload(Upload with { InitiatedAt = Time });
        transaction.CountUpload(Upload, added, bytes: 0);
        transaction.EnqueueEvent(Event, bucket, order, Upload.Key);
        return new WriteOutcome(WriteStatus.Done, order, LastModified: Time);
    }
}

/// <summary>Stores a part whose data is already durable, replacing any part with the same number.</summary>
internal sealed record PutPart : MetadataCommand<WriteOutcome>
{
    public required string Bucket { get; init; }

    public required long BucketId { get; init; }

    public required string Key { get; init; }

    /// <summary>The part. The store assigns its modification time.</summary>
    public required PartRecord Part { get; init; }

    /// <summary>The part's data if it is stored in the metadata (<see cref="SegmentKind.Inline"/>); otherwise empty.</summary>
    public ReadOnlyMemory<byte> InlineBody { get; init; }

    /// <summary>If set, the part is stored only in place of this one, so that a rewrite cannot undo a client's later upload of the part.</summary>
    internal PartRecord? Replaces { get; init; }

    public EventIntent? Event { get; init; }

    /// <inheritdoc/>
    internal override bool IsUpload => true;

    /// <inheritdoc/>
    public override int SizeBytes => 512 + InlineBody.Length;

    /// <inheritdoc/>
    internal override void AddPrefetchHints(IPrefetchHints rows)
    {
        rows.Bucket(Bucket);
        rows.Upload(BucketId, Key, Part.UploadId);
        rows.Part(Part.UploadId, Part.PartNumber);
        rows.BlobOwners(Part.Segments);
    }

    /// <inheritdoc/>
    public override WriteOutcome Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindBucket(Bucket, BucketId) is not { } bucket)
        {
            return new WriteOutcome(WriteStatus.BucketMissing);
        }

        if (transaction.FindUpload(BucketId, Key, Part.UploadId) is not { } upload)
        {
            return new WriteOutcome(WriteStatus.UploadMissing);
        }

        var before = transaction.FindPart(Part.UploadId, Part.PartNumber);
        if (Replaces is not null && (before is null || !IsSame(before, Replaces)))
        {
            return new WriteOutcome(WriteStatus.PartChanged);
        }

        var addedBytes = Part.Size - (before?.Size ?? 0);
        if (
            transaction.GetRemainingQuota(bucket).Decide(objects: 0, addedBytes)
            is not WriteStatus.Done
                and var rejection
        )
        {
            return new WriteOutcome(rejection);
        }

        foreach (var segment in before?.Segments ?? [])
        {
            transaction.AddGarbage(GarbageKind.Segment, segment);
        }

        var order = transaction.NextOrder(Time);
        transaction.PutPart(BucketId, Key, Part with { LastModified = Time });
        transaction.CountUpload(upload, uploads: 0, addedBytes);
        transaction.AttachData(
            Part.Segments,
            InlineBody,
            new BlobOwner(BlobId: 0, BucketId: 0, Key: null, Order: 0, Part.UploadId, Part.PartNumber)
        );
        transaction.EnqueueEvent(Event, bucket, order, Key, Part.Size, Part.ETag);
        return new WriteOutcome(WriteStatus.Done, order, LastModified: Time);
    }

    private static bool IsSame(PartRecord left, PartRecord right) =>
        CompleteUpload.DigestParts([left]).AsSpan().SequenceEqual(CompleteUpload.DigestParts([right]));
}

/// <summary>Completes a multipart upload without copying data. The object references the upload, and a manifest lists its parts.</summary>
internal sealed record CompleteUpload : MetadataCommand<WriteOutcome>
{
    /// <summary>How long the result is kept for retries. Its age is measured against the timestamps of later commands.</summary>
    public static readonly TimeSpan Memory = TimeSpan.FromHours(24);

    public required string Bucket { get; init; }

    public required long BucketId { get; init; }

    public required string UploadId { get; init; }

    /// <summary>The object to create. The store assigns its upload id, <see cref="ObjectRecord.Order"/> and modification time.</summary>
    public required ObjectRecord Object { get; init; }

    /// <summary>The parts that the client listed, in ascending order.</summary>
    public required ImmutableArray<ManifestPart> Parts { get; init; }

    /// <summary>
    /// The <see cref="DigestParts"/> hash of the parts at the time that the request handler validated them. The command fails if any of
    /// those parts has changed.
    /// </summary>
    public required ReadOnlyMemory<byte> PartsDigest { get; init; }

    /// <summary>The SHA-256 of the client's part list. A retry with the same list returns the same result.</summary>
    public required ReadOnlyMemory<byte> PartListDigest { get; init; }

    /// <summary>A random value used to generate the version id in a versioned bucket.</summary>
    public long VersionSalt { get; init; }

    public WriteCondition Condition { get; init; } = WriteCondition.None;

    public EventIntent? Event { get; init; }

    /// <inheritdoc/>
    internal override bool IsUpload => true;

    /// <inheritdoc/>
    public override int SizeBytes => 1024 + (16 * Parts.Length);

    /// <inheritdoc/>
    public override bool IsLarge => Parts.Length >= ManyRows;

    /// <summary>Hashes the number, size, ETag and blob ids of each part.</summary>
    public static byte[] DigestParts(IEnumerable<PartRecord> parts)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (var part in parts)
        {
            hash.AppendData(
                Encoding.UTF8.GetBytes(
                    string.Create(CultureInfo.InvariantCulture, $"{part.PartNumber} {part.Size} {part.ETag}")
                )
            );
            foreach (var segment in part.Segments)
            {
                hash.AppendData(
                    Encoding.UTF8.GetBytes(string.Create(CultureInfo.InvariantCulture, $" {segment.BlobId:x32}"))
                );
            }

            hash.AppendData("\n"u8);
        }

        return hash.GetHashAndReset();
    }

    /// <inheritdoc/>
    internal override void AddPrefetchHints(IPrefetchHints rows)
    {
        rows.Bucket(Bucket);
        rows.Upload(BucketId, Object.Key, UploadId);
        rows.Object(BucketId, Object.Key);
    }

    /// <inheritdoc/>
    public override WriteOutcome Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindBucket(Bucket, BucketId) is not { } bucket)
        {
            return new WriteOutcome(WriteStatus.BucketMissing);
        }

        if (transaction.FindUpload(BucketId, Object.Key, UploadId) is not { } upload)
        {
            return
                transaction.FindCompletedUpload(UploadId) is { } completed
                && completed.BucketId == BucketId
                && completed.Key == Object.Key
                && completed.PartListDigest.Span.SequenceEqual(PartListDigest.Span)
                ? completed.Outcome
                : new WriteOutcome(WriteStatus.UploadMissing);
        }

        var listed = Parts.Select(part => part.PartNumber).ToHashSet();
        var uploaded = transaction.ListParts(UploadId, after: 0).ToList();
        if (
            !DigestParts(uploaded.Where(part => listed.Contains(part.PartNumber)))
                .AsSpan()
                .SequenceEqual(PartsDigest.Span)
        )
        {
            return new WriteOutcome(WriteStatus.PartChanged);
        }

        var before = transaction.FindObject(BucketId, Object.Key);
        foreach (var condition in (ReadOnlySpan<WriteCondition>)[Condition, upload.Condition])
        {
            if (condition.Decide(before) is not WriteStatus.Done and var rejection)
            {
                return new WriteOutcome(rejection);
            }
        }

        if (Condition.IfMatch is not null && before!.LastModified > upload.InitiatedAt)
        {
            return new WriteOutcome(WriteStatus.ChangedDuringUpload);
        }

        // No quota check is needed, because the upload and its parts already count toward the quota, and the object replaces them.
        var record = Object with { UploadId = UploadId, PartCount = Parts.Length, Segments = [] };
        var stored = transaction.PutCurrent(bucket, record, inlineBody: default, before, VersionSalt, Time, Event);
        WriteManifest(transaction, UploadId, Parts);
        if (uploaded.Count > Parts.Length)
        {
            transaction.AddGarbage(GarbageKind.UnlistedParts, uploadId: UploadId);
        }

        transaction.CloseUpload(upload, uploaded.Sum(part => part.Size));
        var outcome = WriteOutcome.Of(bucket, stored);
        transaction.ForgetCompletedUploads(Time - Memory, limit: 2);
        transaction.PutCompletedUpload(
            new CompletedUploadRecord(
                UploadId,
                BucketId,
                Object.Key,
                PartListDigest,
                Time,
                outcome,
                stored.ETag,
                stored.Checksum
            )
        );
        return outcome;
    }

    internal static void WriteManifest(
        IMetadataTransaction transaction,
        string uploadId,
        ImmutableArray<ManifestPart> listed
    )
    {
        var offset = 0L;
        for (var start = 0; start < listed.Length; start += ManifestChunk.PartsPerChunk)
        {
            var parts = listed
                .AsSpan(start, Math.Min(ManifestChunk.PartsPerChunk, listed.Length - start))
                .ToImmutableArray();
            transaction.PutManifestChunk(
                new ManifestChunk(uploadId, start / ManifestChunk.PartsPerChunk, offset, parts)
            );
            offset += parts.Sum(part => part.Size);
        }
    }
}

/// <summary>Aborts a multipart upload and queues its parts for garbage collection.</summary>
internal sealed record AbortUpload : MetadataCommand<WriteOutcome>
{
    public required string Bucket { get; init; }

    public required long BucketId { get; init; }

    public required string Key { get; init; }

    public required string UploadId { get; init; }

    /// <summary>If set, the upload is aborted only if it has received no part after this time. Used to clean up idle uploads.</summary>
    public DateTimeOffset? OnlyIfIdleSince { get; init; }

    public EventIntent? Event { get; init; }

    /// <inheritdoc/>
    public override bool FreesSpace => true;

    /// <inheritdoc/>
    internal override void AddPrefetchHints(IPrefetchHints rows)
    {
        rows.Bucket(Bucket);
        rows.Upload(BucketId, Key, UploadId);
    }

    /// <inheritdoc/>
    public override WriteOutcome Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindBucket(Bucket, BucketId) is not { } bucket)
        {
            return new WriteOutcome(WriteStatus.BucketMissing);
        }

        if (transaction.FindUpload(BucketId, Key, UploadId) is not { } upload)
        {
            return new WriteOutcome(WriteStatus.UploadMissing);
        }

        if (
            OnlyIfIdleSince is { } limit
            && transaction.ListParts(UploadId, after: 0).Any(part => part.LastModified > limit)
        )
        {
            return new WriteOutcome(WriteStatus.PreconditionFailed);
        }

        var order = transaction.NextOrder(Time);
        transaction.CloseUpload(upload, transaction.SumParts(UploadId));
        transaction.AddGarbage(GarbageKind.Upload, uploadId: UploadId);
        transaction.EnqueueEvent(Event, bucket, order, Key);
        return new WriteOutcome(WriteStatus.Done, order);
    }
}
