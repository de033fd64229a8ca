using System.Collections.Immutable;
using System.Security.Cryptography;
using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Encryption;
using BleepStore.Storage;
using BleepStore.Storage.Checksums;
using BleepStore.Transfer.Backups.Targets;
using BleepStore.Transfer.MetadataExportImport;

namespace BleepStore.Transfer.Backups;

/// <summary>
/// Writes a snapshot's metadata rows to files called chunks. The content of the rows determines where each chunk ends. A changed row
/// therefore affects only its own chunk, and the other chunks are reused from the previous snapshot. This class also lists the blobs that
/// are not yet in the backup target.
/// </summary>
/// <param name="rootKey">
/// The store's root key, or null if it is unknown. Unless a key service protects the root key, the backup fails if a secret is encrypted
/// with any other key.
/// </param>
internal sealed class SnapshotWriter(PackCatalog catalog, string run, ParentSnapshot parent, RootKey? rootKey)
{
    private const int MinChunkBytes = 128 * 1024;
    private const int MaxChunkBytes = 4 << 20;

    // After a chunk reaches its minimum size, it grows by this many bytes on average before it ends.
    private const long AverageExtraBytes = 256 * 1024;
    private const int ConcurrentWrites = 4;

    private readonly ImmutableArray<MetadataChunk>.Builder _chunks = ImmutableArray.CreateBuilder<MetadataChunk>();
    private readonly Queue<Task> _writes = [];
    private readonly RowStream _rows = new();
    private bool _chunkHasMissingBlobs;

    public ImmutableArray<MetadataChunk> Chunks => _chunks.ToImmutable();

    /// <summary>The chunks that reference blobs in <see cref="Missing"/>.</summary>
    public List<MetadataChunk> Incomplete { get; } = [];

    /// <summary>The blobs that still have to be copied.</summary>
    public BlobIdSet Missing { get; } = new();

    public long MissingBytes { get; private set; }

    /// <summary>The current format, or the compressed one if a row needs it.</summary>
    public int Format { get; private set; } = SnapshotManifest.CurrentFormat;

    /// <summary>The pack entries that the rows use. <see cref="BlobCopier"/> adds those that it writes.</summary>
    public PackUsage Usage { get; } = new(catalog);

    /// <inheritdoc cref="SnapshotManifest.TierBytes"/>
    public Dictionary<string, long>? TierBytes { get; private set; }

    /// <inheritdoc cref="SnapshotManifest.SavedBytes"/>
    public long? SavedBytes { get; private set; }

    /// <summary>The wrapped keys in the snapshot. They are its first row.</summary>
    public ProtectedKeys Keys { get; private set; } = ProtectedKeys.None;

    public KeyNeeds Needs { get; } = new();

    /// <summary>The root credentials in the snapshot, if it has any.</summary>
    public CredentialRecord? Root { get; private set; }

    /// <summary>Bucket names by ID.</summary>
    public Dictionary<long, string> Buckets { get; } = [];

    /// <summary>Writes all rows. They are durable on return.</summary>
    public async Task WriteAsync(IMetadataStore snapshot, CheckRun progress, CancellationToken cancellationToken)
    {
        var properties = SnapshotRow.NoProperties.AddRange(
            await CarriedProperties.ReadAsync(snapshot, StoreMoves.Backup, cancellationToken)
        );
        try
        {
            await foreach (var row in SnapshotRows.ReadAsync(snapshot, cancellationToken))
            {
                Inspect(row, progress);
                var bytes = _rows.Add(row.Kind == SnapshotRowKind.Numbers ? row with { Properties = properties } : row);
                var isEnd =
                    _rows.Length >= MinChunkBytes
                    && Crc32C.Append(0, bytes)
                        < uint.MaxValue / AverageExtraBytes * Math.Min(bytes.Length, AverageExtraBytes);
                if (isEnd || _rows.Length >= MaxChunkBytes)
                {
                    await FlushChunkAsync(cancellationToken);
                }
            }

            await FlushChunkAsync(cancellationToken);
        }
        finally
        {
            // Wait for all pending writes, even after an error, so that none continues after the backup ends.
            await Task.WhenAll(_writes).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await Task.WhenAll(_writes);
    }

    private void Inspect(SnapshotRow row, CheckRun progress)
    {
        Needs.Observe(row);
        switch (row.Record)
        {
            case BucketRecord bucket:
                Buckets[bucket.BucketId] = bucket.Name;
                break;
            case ObjectRecord or PartRecord:
                progress.CountRecord();
                break;
            case CredentialRecord credential:
                RequireKey(credential.WrappedSecret);
                Root = credential.IsStoreRoot ? credential : Root;
                break;
            case StoreKeyRecord { Id: ProtectedKeys.RowId } keys:
                Keys = ProtectedKeys.Of(keys);
                break;
            case StoreKeyRecord key:
                RequireKey(key.WrappedKey);
                break;
        }

        foreach (
            var segment in row.Segments.Where(segment =>
                segment.Kind == SegmentKind.Inline && !SnapshotCheck.IsInlineIntact(row, segment)
            )
        )
        {
            progress.Report(
                new Finding(
                    FindingKind.BlobDamaged,
                    SnapshotCheck.GetLocation(row, Buckets),
                    "the inline data is missing or corrupt",
                    new BlobId(segment.BlobId)
                )
            );
        }

        foreach (var segment in row.Segments)
        {
            if (segment.Tier is { } tier)
            {
                TierBytes ??= [];
                TierBytes[tier] = TierBytes.GetValueOrDefault(tier) + segment.CompressedLength;
            }
        }

        if (row.Segments is [{ Compression: not null } compressed])
        {
            SavedBytes = (SavedBytes ?? 0) + compressed.Length - compressed.CompressedLength;
        }

        if (SavedBytes is not null || BucketCompression.Of(row.Record as BucketRecord) is not null)
        {
            Format = SnapshotManifest.CompressedFormat;
        }

        foreach (var blob in BackupBlob.AllOf(row, SnapshotManifest.CurrentFormat).Where(blob => !Usage.Add(blob)))
        {
            Missing.Add(blob.Id);
            MissingBytes += blob.Length;
            _chunkHasMissingBlobs = true;
        }
    }

    private void RequireKey(ReadOnlyMemory<byte> wrapped)
    {
        // A snapshot carries all protected root keys, so it is complete even during a rotation.
        if (
            Keys.Root is null
                ? rootKey?.IsWrappedByCurrentKey(wrapped.Span) == false
                : !Keys.Roots.Any(key => key.Id == RootKey.IdOf(wrapped.Span))
        )
        {
            throw new BackupTargetException(
                "Some secrets are not wrapped with the current root key. Wait for the key rotation to finish, then run the backup again."
            );
        }
    }

    private async ValueTask FlushChunkAsync(CancellationToken cancellationToken)
    {
        if (_rows.Length == 0)
        {
            return;
        }

        var hash = Convert.ToHexStringLower(SHA256.HashData(_rows.Written.Span));
        var (chunk, isIntact) = parent.Chunks.GetValueOrDefault(
            hash,
            (new MetadataChunk($"{BackupLayout.Metadata}/{run}/{_chunks.Count:x8}", hash, _rows.Length), false)
        );
        if (!isIntact || !chunk.IsMirrored)
        {
            chunk = chunk with { IsMirrored = true };
            _writes.Enqueue(WriteChunkAsync(chunk, _rows.Written.ToArray(), cancellationToken));
        }

        _chunks.Add(chunk);
        if (_chunkHasMissingBlobs)
        {
            Incomplete.Add(chunk);
        }

        _chunkHasMissingBlobs = false;
        _rows.Clear();
        while (_writes.Count >= ConcurrentWrites)
        {
            await _writes.Dequeue();
        }
    }

    private Task WriteChunkAsync(MetadataChunk chunk, byte[] rows, CancellationToken cancellationToken) =>
        Task.Run(
            async () => await catalog.Repository.WriteChunkAsync(chunk, rows, cancellationToken),
            cancellationToken
        );
}
