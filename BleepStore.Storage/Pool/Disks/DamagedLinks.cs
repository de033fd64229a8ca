using System.Collections.Concurrent;
using BleepStore.Storage.Local;
using BleepStore.Storage.Pool.Repair;

namespace BleepStore.Storage.Pool.Disks;

/// <summary>
/// Collects the shards of one disk that share a corrupt file. A repair replaces only its own shard, so the others need repairs of their own.
/// Thread-safe.
/// </summary>
internal sealed class DamagedLinks
{
    // Each of those repairs finds the corruption again. For a file with more links than this, only the first one lists them.
    private const int ManyLinks = 16;

    private readonly ConcurrentQueue<Shard> _shards = new();
    private readonly ConcurrentDictionary<(ushort Tag, ulong Inode), bool> _listed = new();

    /// <summary>Adds the links to a corrupt shard.</summary>
    public ValueTask AddAsync(DiskSession session, Shard corrupt, CancellationToken cancellationToken)
        => corrupt.Locator.Length > 0 ? ValueTask.CompletedTask : session.RunAsync(() => Add(session.Storage.Shared, corrupt), cancellationToken);

    /// <summary>Removes and returns the collected shards.</summary>
    public List<Shard> Take()
    {
        var taken = new List<Shard>();
        while (_shards.TryDequeue(out var shard))
        {
            taken.Add(shard);
        }

        return taken;
    }

    private void Add(SharedFiles files, Shard corrupt)
    {
        if (_listed.Count >= DamageReports.MaxPending)
        {
            _listed.Clear();
        }

        if (files.Identify(corrupt.Id) is { Links: > ManyLinks } file && !_listed.TryAdd((corrupt.Id.LinkTag, file.Inode), value: true))
        {
            return;
        }

        foreach (var id in files.ListLinks(corrupt.Id).Take(DamageReports.MaxPending - _shards.Count))
        {
            _shards.Enqueue(corrupt with { Id = id });
        }
    }
}
