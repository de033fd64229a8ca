using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Transfer.Backups;

/// <summary>Reads the indexes and data of a target's packs, and reads around bad blocks.</summary>
internal sealed class PackReader(BackupRepository repository)
{
    private const int IndexReadAheadBytes = 4096;

    // A drive can take seconds for each failed read. Isolating one bad block of a pack takes 13.
    private const int MaxFailedReads = 128;

    /// <summary>Reads the index of a pack (a file of object data). Returns null if the pack is truncated or its index is corrupt.</summary>
    public async ValueTask<BackupPackEntry[]?> FindIndexAsync(BackupFile pack, CancellationToken cancellationToken)
    {
        if (pack.Length is < BackupPack.TrailerSize or > BackupPack.MaxSize)
        {
            return null;
        }

        var tail = new byte[Math.Min(pack.Length, IndexReadAheadBytes)];
        await ReadAsync(pack.Name, pack.Length - tail.Length, tail, cancellationToken);
        if (BackupPack.IndexLength(tail.AsSpan(^BackupPack.TrailerSize..)) is not { } length || length > pack.Length)
        {
            return null;
        }

        if (length > tail.Length)
        {
            tail = new byte[length];
            await ReadAsync(pack.Name, pack.Length - length, tail, cancellationToken);
        }

        return
            BackupPack.ReadIndex(tail.AsSpan(^length..)) is { } entries
            && entries.Sum(entry => (long)entry.Length) + length == pack.Length
            ? entries
            : null;
    }

    /// <summary>Fills a buffer from a pack that an earlier listing returned. Unreadable blocks become zeros, so verify the checksums.</summary>
    /// <exception cref="BackupTargetException">The pack changed after it was listed. This is not evidence of corruption.</exception>
    public async ValueTask ReadAsync(string pack, long offset, Memory<byte> buffer, CancellationToken cancellationToken)
    {
        var failures = 0;
        var ranges = new Queue<(long Start, long End)>([(offset, offset + buffer.Length)]);
        while (ranges.TryDequeue(out var range))
        {
            var part = buffer[(int)(range.Start - offset)..(int)(range.End - offset)];
            try
            {
                if (await repository.Target.ReadAsync(pack, range.Start, part, cancellationToken) != part.Length)
                {
                    await repository.RequirePresentAsync(cancellationToken);
                    throw new BackupTargetException(
                        $"{pack} in {repository.Target.Name} was removed or changed while it was being read, possibly by a prune. Run the command again."
                    );
                }
            }
            catch (MediaErrorException)
            {
                part.Span.Clear();
                var blockBytes = repository.Target.BlockBytes;
                var firstBlock = range.Start / blockBytes;
                var lastBlock = (range.End - 1) / blockBytes;
                failures++;
                if (failures <= MaxFailedReads && firstBlock < lastBlock)
                {
                    var middle = (firstBlock + lastBlock + 1) / 2 * blockBytes;
                    ranges.Enqueue((range.Start, middle));
                    ranges.Enqueue((middle, range.End));
                }
            }
        }
    }
}
