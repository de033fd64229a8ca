using System.Collections.Concurrent;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Transfer.Backups;

/// <summary>What a read does about the two copies of a file.</summary>
internal enum MirrorMode
{
    /// <summary>Reads the second copy only if the first fails.</summary>
    Read,

    /// <summary>Verifies both.</summary>
    Verify,

    /// <summary>Verifies both, and replaces a damaged one. Requires the target's lock.</summary>
    Repair,
}

/// <summary>Reads the files that a target stores twice: manifests and chunks. Thread-safe.</summary>
internal sealed class MirroredFiles(BackupRepository repository)
{
    private readonly ConcurrentDictionary<string, bool> _verified = [];
    private readonly ConcurrentDictionary<string, bool> _damaged = [];

    public MirrorMode Mode { get; set; }

    /// <summary>The files that were found damaged while their other copy was intact.</summary>
    public IReadOnlyList<string> Damaged => [.. _damaged.Keys.Order(StringComparer.Ordinal)];

    public bool HasDamagedCopy(string file) =>
        _damaged.ContainsKey(file) || _damaged.ContainsKey(BackupLayout.CopyOf(file));

    /// <summary>Returns the content of an intact copy, or null if both are damaged.</summary>
    /// <param name="parse">Returns null for corrupt content.</param>
    /// <param name="isMirrored">Tells whether the file should have a second copy.</param>
    public async ValueTask<T?> FindAsync<T>(
        string file,
        int expectedBytes,
        Func<byte[], T?> parse,
        Func<T, bool> isMirrored,
        CancellationToken cancellationToken
    )
        where T : class
    {
        var copy = BackupLayout.CopyOf(file);
        byte[]? first;
        try
        {
            first = await ReadAsync(file);
        }
        catch (BackupTargetException) when (Mode == MirrorMode.Read)
        {
            // This error says nothing about the file, but need not stop a restore.
            if (await ReadAsync(copy) is { } bytes && parse(bytes) is { } substitute)
            {
                return substitute;
            }

            throw;
        }

        if (first is not null && parse(first) is { } value)
        {
            var verifiesCopy = Mode != MirrorMode.Read && isMirrored(value) && _verified.TryAdd(file, true);
            if (verifiesCopy && !IsIntact(await ReadAsync(copy), first))
            {
                await RecordDamageAsync(copy, first, cancellationToken);
            }

            return value;
        }

        if (await ReadAsync(copy) is { } second && parse(second) is { } spare)
        {
            await RecordDamageAsync(file, second, cancellationToken);
            return spare;
        }

        await repository.RequirePresentAsync(cancellationToken);
        return null;

        ValueTask<byte[]?> ReadAsync(string name) => repository.ReadAllAsync(name, cancellationToken, expectedBytes);

        bool IsIntact(byte[]? content, byte[] intact) =>
            content is not null && (content.AsSpan().SequenceEqual(intact) || parse(content) is not null);
    }

    private async Task RecordDamageAsync(string file, byte[] intact, CancellationToken cancellationToken)
    {
        await repository.RequirePresentAsync(cancellationToken);
        if (Mode == MirrorMode.Repair)
        {
            await repository.Target.WriteAsync(file, intact, cancellationToken);
        }

        _damaged[file] = true;
    }
}
