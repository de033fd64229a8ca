using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using BleepStore.Metadata.Snapshots;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Transfer.Backups;

/// <summary>Reads and writes the files of <see cref="BackupLayout"/>, and verifies everything it reads.</summary>
internal sealed class BackupRepository(IBackupTarget target)
{
    private const int MaxDocumentBytes = 256 << 20;
    private const int SmallFileBytes = 64 * 1024;

    private volatile bool _hadSnapshots;
    private MirroredFiles? _mirrors;

    public IBackupTarget Target => target;

    public MirroredFiles Mirrors => LazyInitializer.EnsureInitialized(ref _mirrors, () => new MirroredFiles(this));

    public PackReader Packs => new(this);

    /// <summary>The snapshots that the caller is reading. If one is pruned meanwhile, a missing file is reported as that, and not as damage.</summary>
    public ImmutableArray<string> Reading { get; set; } = [];

    public SnapshotMarks Marks => new(this);

    /// <summary>Lists the backup files in a folder, skipping all other files.</summary>
    public IAsyncEnumerable<BackupFile> ListAsync(string folder, CancellationToken cancellationToken) =>
        target.ListAsync(folder, cancellationToken).Where(file => BackupLayout.IsBackupFile(file.Name));

    /// <summary>
    /// Checks that the backup target belongs to the given store, whose ID must match the target's identity file. An unused target is
    /// assigned to the store. If the identity file is lost or corrupt, it is rebuilt from the snapshot manifests.
    /// </summary>
    /// <exception cref="BackupTargetException">The target belongs to another store or program.</exception>
    public async Task ClaimAsync(string storeId, CancellationToken cancellationToken)
    {
        var bytes = await ReadAllAsync(BackupLayout.IdentityFile, cancellationToken);
        var identity = bytes is null ? null : TryParse(bytes, BackupJson.Default.BackupIdentity);
        var latest = await ReadManifestsAsync(cancellationToken).FirstOrDefaultAsync(cancellationToken);

        // The identity file has no checksum, so a manifest outweighs an ID that differs.
        var owner = latest?.StoreId == storeId ? storeId : identity?.Owner ?? latest?.StoreId;
        if (owner is null && bytes is not null)
        {
            throw new BackupTargetException(
                $"{target.Name} contains a {BackupLayout.IdentityFile} that BleepStore did not write. Use another folder or prefix."
            );
        }

        if (owner is not null && owner != storeId)
        {
            throw new BackupTargetException(
                $"{target.Name} contains backups of store {owner}, but this is store {storeId}. Use another folder or prefix."
            );
        }

        var current = BackupIdentity.Of(storeId);
        if (identity != current)
        {
            var json = JsonSerializer.SerializeToUtf8Bytes(current, BackupJson.Default.BackupIdentity);
            await target.WriteAsync(BackupLayout.IdentityFile, json, cancellationToken);
        }
    }

    /// <summary>Lists snapshot names, oldest first.</summary>
    public async ValueTask<ImmutableArray<string>> ListSnapshotsAsync(CancellationToken cancellationToken)
    {
        var copies = await ListRunsAsync(BackupLayout.CopyOf(BackupLayout.Snapshots), ".json", cancellationToken);
        var files = await ListAsync(BackupLayout.Snapshots, cancellationToken).ToListAsync(cancellationToken);
        var runs = files.ToLookup(file => Path.GetExtension(file.Name), file => BackupLayout.RunOf(file.Name));

        // A copy without its manifest is a snapshot, unless a backup or prune stopped between the two.
        ImmutableArray<string> names =
        [
            .. copies.Except(runs[BackupLayout.PendingSuffix]).Union(runs[".json"]).Order(StringComparer.Ordinal),
        ];
        _hadSnapshots |= !names.IsEmpty;
        return names;
    }

    /// <summary>Lists the runs that have a file with a suffix in a folder.</summary>
    public ValueTask<List<string>> ListRunsAsync(string folder, string suffix, CancellationToken cancellationToken) =>
        ListAsync(folder, cancellationToken)
            .Where(file => file.Name.EndsWith(suffix, StringComparison.Ordinal))
            .Select(file => BackupLayout.RunOf(file.Name))
            .ToListAsync(cancellationToken);

    /// <summary>Lists a folder of <see cref="MirroredFiles"/>, and then their copies.</summary>
    public IAsyncEnumerable<BackupFile> ListMirroredAsync(string folder, CancellationToken cancellationToken) =>
        ListAsync(folder, cancellationToken).Concat(ListAsync(BackupLayout.CopyOf(folder), cancellationToken));

    /// <summary>Call this before counting a missing file as damage.</summary>
    /// <exception cref="BackupTargetException">The whole target has disappeared, or a snapshot in <see cref="Reading"/> has.</exception>
    public async Task RequirePresentAsync(CancellationToken cancellationToken)
    {
        if (!_hadSnapshots)
        {
            return;
        }

        var names = await ListSnapshotsAsync(cancellationToken);
        if (names.IsEmpty)
        {
            throw new BackupTargetException(
                $"All snapshots disappeared from {target.Name} while it was being read. Check that it is mounted, and run the command again."
            );
        }

        if (Reading.Except(names).FirstOrDefault() is { } pruned)
        {
            throw new BackupTargetException(
                $"Snapshot {pruned} was pruned from {target.Name} while it was being read. Run the command again for the remaining snapshots. "
                    + "A command can delay pruning only if it may write to the target."
            )
            {
                IsPruned = true,
            };
        }
    }

    /// <summary>Returns the name of the snapshot that a <see cref="SnapshotSelector"/> chooses, and makes it the one in <see cref="Reading"/>.</summary>
    /// <exception cref="BackupTargetException">No snapshot matches.</exception>
    public async Task<string> SelectSnapshotAsync(string? selector, CancellationToken cancellationToken)
    {
        var names = await ListSnapshotsAsync(cancellationToken);
        if (names.IsEmpty)
        {
            throw new BackupTargetException($"No snapshots found in {target.Name}.");
        }

        var name = await SnapshotSelector.FindAsync(this, names, selector, cancellationToken)
            ?? throw new BackupTargetException(
                $"There is no snapshot {selector} in {target.Name}. Snapshots range from {names[0]} to {names[^1]}."
            );
        Reading = [name];
        return name;
    }

    /// <summary>Reads the intact manifests, newest first.</summary>
    public async IAsyncEnumerable<SnapshotManifest> ReadManifestsAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        foreach (var name in (await ListSnapshotsAsync(cancellationToken)).Reverse())
        {
            if (await FindManifestAsync(name, cancellationToken) is { } manifest)
            {
                yield return manifest;
            }
        }
    }

    /// <summary>Reads a manifest that must exist, for example for a restore.</summary>
    /// <exception cref="BackupCorruptException">The manifest is missing or corrupt.</exception>
    public async ValueTask<SnapshotManifest> ReadManifestAsync(string name, CancellationToken cancellationToken) =>
        await FindManifestAsync(name, cancellationToken)
        ?? throw new BackupCorruptException(BackupLayout.ManifestOf(name));

    /// <summary>Reads a manifest. Returns null if it is missing or corrupt.</summary>
    /// <exception cref="BackupTargetException">The target cannot be read, or a newer release wrote the manifest.</exception>
    public async ValueTask<SnapshotManifest?> FindManifestAsync(string name, CancellationToken cancellationToken)
    {
        var file = BackupLayout.ManifestOf(name);
        var format = 0;
        if (
            await Mirrors.FindAsync<SnapshotManifest>(
                file,
                SmallFileBytes,
                Parse,
                found => found.IsMirrored,
                cancellationToken
            ) is
            { } manifest
        )
        {
            return manifest with
            {
                Name = name,
                Metadata = [.. manifest.Metadata.Select(chunk => chunk with { IsMirrored = manifest.IsMirrored })],
            };
        }

        return format <= SnapshotManifest.CompressedFormat
            ? null
            : throw new BackupTargetException(
                $"{file} in {target.Name} has format {format}, which is newer than this release supports. Upgrade BleepStore."
            );

        SnapshotManifest? Parse(byte[] bytes)
        {
            var parsed = TryParse(bytes, BackupJson.Default.SnapshotManifest);
            if (parsed is { Format: <= SnapshotManifest.CompressedFormat } && IsIntact(parsed))
            {
                return parsed;
            }

            // If the checksum fits another format number, only that number is corrupt.
            var known = Enumerable.Range(1, SnapshotManifest.CompressedFormat);
            if (parsed is null || !known.Any(number => IsIntact(parsed with { Format = number })))
            {
                // Manifests of every format have the fields of the identity file.
                format = Math.Max(format, TryParse(bytes, BackupJson.Default.BackupIdentity)?.Format ?? 0);
            }

            return null;
        }
    }

    /// <summary>Writes the manifest, which completes a snapshot. All other files of the snapshot must already be durable.</summary>
    public async ValueTask WriteManifestAsync(SnapshotManifest manifest, CancellationToken cancellationToken)
    {
        var file = BackupLayout.ManifestOf(manifest.Name);
        var complete = manifest with { Checksum = manifest.ComputeChecksum() };
        var json = JsonSerializer.SerializeToUtf8Bytes(complete, BackupJson.Default.SnapshotManifest);
        if (!manifest.IsMirrored)
        {
            await target.WriteAsync(file, json, cancellationToken);
            return;
        }

        await target.WriteAsync(PendingOf(manifest.Name), ReadOnlyMemory<byte>.Empty, cancellationToken);
        await target.WriteAsync(BackupLayout.CopyOf(file), json, cancellationToken);
        await target.WriteAsync(file, json, cancellationToken);
        try
        {
            await target.DeleteAsync(PendingOf(manifest.Name), CancellationToken.None);
        }
        catch (IOException)
        {
            // The snapshot exists, so the caller must record it. The next run calls SettleManifestsAsync.
        }
    }

    /// <summary>Deletes both copies of a manifest. An interruption leaves either a whole snapshot or none.</summary>
    public async Task DeleteManifestAsync(string name, BackupLock targetLock, CancellationToken cancellationToken)
    {
        await target.WriteAsync(PendingOf(name), ReadOnlyMemory<byte>.Empty, cancellationToken);
        await targetLock.PruneFileAsync(BackupLayout.ManifestOf(name), cancellationToken);
        await target.DeleteAsync(BackupLayout.CopyOf(BackupLayout.ManifestOf(name)), cancellationToken);
        await target.DeleteAsync(PendingOf(name), cancellationToken);
    }

    /// <summary>Cleans up after interrupted writes and deletions of manifests. Requires the target's lock.</summary>
    public async Task SettleManifestsAsync(CancellationToken cancellationToken)
    {
        foreach (var name in await ListRunsAsync(BackupLayout.Snapshots, BackupLayout.PendingSuffix, cancellationToken))
        {
            if (!(await ListSnapshotsAsync(cancellationToken)).Contains(name))
            {
                await target.DeleteAsync(BackupLayout.CopyOf(BackupLayout.ManifestOf(name)), cancellationToken);
            }

            await target.DeleteAsync(PendingOf(name), cancellationToken);
        }
    }

    /// <summary>Reads the links between timelines. Without a corrupt link, its snapshots are only kept longer.</summary>
    public async Task<TimelineLinks> ReadLinksAsync(CancellationToken cancellationToken)
    {
        var links = new List<TimelineLink>();
        foreach (var file in await ListAsync(BackupLayout.Links, cancellationToken).ToListAsync(cancellationToken))
        {
            if (await FindLinkAsync(file.Name, cancellationToken) is { } link)
            {
                links.Add(link);
            }
        }

        return new TimelineLinks(links);
    }

    /// <summary>Reads one link. Returns null if its file is missing or corrupt.</summary>
    public async Task<TimelineLink?> FindLinkAsync(string file, CancellationToken cancellationToken)
    {
        if (await ReadAllAsync(file, cancellationToken) is not { } bytes)
        {
            return null;
        }

        var link = TryParse(bytes, BackupJson.Default.TimelineLink);
        return link is not null && link.Timeline == BackupLayout.RunOf(file) ? link : null;
    }

    public ValueTask WriteLinkAsync(string folder, TimelineLink link, CancellationToken cancellationToken) =>
        target.WriteAsync(
            $"{folder}/{link.Timeline}.json",
            JsonSerializer.SerializeToUtf8Bytes(link, BackupJson.Default.TimelineLink),
            cancellationToken
        );

    public async ValueTask WriteChunkAsync(
        MetadataChunk chunk,
        ReadOnlyMemory<byte> rows,
        CancellationToken cancellationToken
    )
    {
        var packed = ChunkCompression.Pack(rows.Span);
        foreach (var file in chunk.Files)
        {
            await target.WriteAsync(file, packed, cancellationToken);
        }
    }

    /// <summary>
    /// Reads the rows of a chunk, which is one of a snapshot's metadata files. Returns null if the file is missing or corrupt.
    /// </summary>
    public async ValueTask<List<SnapshotRow>?> FindChunkAsync(
        MetadataChunk chunk,
        CancellationToken cancellationToken
    ) => await FindEncodedRowsAsync(chunk, cancellationToken) is { } rows ? RowStream.Read(rows) : null;

    /// <summary>Verifies a chunk like <see cref="FindChunkAsync"/>, but does not decode it.</summary>
    public ValueTask<byte[]?> FindEncodedRowsAsync(MetadataChunk chunk, CancellationToken cancellationToken) =>
        Mirrors.FindAsync<byte[]>(
            chunk.File,
            chunk.Length,
            packed => ChunkCompression.Unpack(chunk, packed),
            _ => chunk.IsMirrored,
            cancellationToken
        );

    /// <summary>Streams the rows of the given chunks.</summary>
    /// <exception cref="BackupCorruptException">A chunk is missing or corrupt.</exception>
    public async IAsyncEnumerable<SnapshotRow> ReadRowsAsync(
        IEnumerable<MetadataChunk> chunks,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        foreach (var chunk in chunks)
        {
            foreach (
                var row in await FindChunkAsync(chunk, cancellationToken)
                    ?? throw new BackupCorruptException(chunk.File)
            )
            {
                yield return row;
            }
        }
    }

    /// <summary>Reads a file without verifying it. Returns null if it is missing or has a media error.</summary>
    public async ValueTask<byte[]?> ReadAllAsync(
        string file,
        CancellationToken cancellationToken,
        int expectedBytes = SmallFileBytes
    )
    {
        var bytes = new byte[expectedBytes];
        var length = 0;
        try
        {
            while (await target.ReadAsync(file, length, bytes.AsMemory(length), cancellationToken) is { } read)
            {
                length += read;
                if (length < bytes.Length || length >= MaxDocumentBytes)
                {
                    return bytes[..length];
                }

                Array.Resize(ref bytes, Math.Min(4 * bytes.Length, MaxDocumentBytes));
            }

            return null;
        }
        catch (MediaErrorException)
        {
            return null;
        }
    }

    private static string PendingOf(string name) => $"{BackupLayout.Snapshots}/{name}{BackupLayout.PendingSuffix}";

    private static bool IsIntact(SnapshotManifest manifest) =>
        !manifest.Metadata.IsDefaultOrEmpty
        && manifest.Metadata.All(chunk =>
            chunk is { Length: > 0 and <= MaxDocumentBytes } && BackupLayout.IsBackupFile(chunk.File)
        )
        && (manifest is { Format: 1, Checksum: null } || manifest.Checksum == manifest.ComputeChecksum());

    private static T? TryParse<T>(byte[] bytes, JsonTypeInfo<T> type)
        where T : class
    {
        try
        {
            return JsonSerializer.Deserialize(bytes, type);
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
