namespace BleepStore.Tests.Faults.Crash.Recording;

/// <summary>A file or directory of the model: what is durable of it, and what a loss of power may still take.</summary>
internal sealed class ModelFile(bool isDirectory, string path)
{
    private const long PageSize = 4096;

    public bool IsDirectory => isDirectory;

    /// <summary>The path it was made under.</summary>
    public string Path => path;

    /// <summary>Durable content of a file.</summary>
    public SparseBytes Bytes { get; } = new();

    /// <summary>Changes of the content that no finished sync covers, in order.</summary>
    public List<PendingChange> Pending { get; } = [];

    /// <summary>Durable names in a directory.</summary>
    public Dictionary<string, ModelFile> Names { get; } = new(StringComparer.Ordinal);

    /// <summary>Names in a directory as the process sees them.</summary>
    public Dictionary<string, ModelFile> LiveNames { get; } = new(StringComparer.Ordinal);

    // Pages whose first write failed.
    private readonly HashSet<long> _lostPages = [];

    /// <summary>Takes a change of the content. Of a write over lost pages the size alone remains.</summary>
    public void Change(long sequence, TraceRecord change)
    {
        if (change.Operation == TraceOperation.Truncate)
        {
            _lostPages.RemoveWhere(page => page * PageSize >= change.Length);
        }

        if (change.Operation != TraceOperation.Write || _lostPages.Count == 0)
        {
            Pending.Add(new PendingChange(sequence, change));
            return;
        }

        for (var at = 0; at < change.Data.Length;)
        {
            var offset = change.Offset + at;
            var some = (int)Math.Min(change.Data.Length - at, PageSize - (offset % PageSize));
            var piece = change with { Offset = offset, Length = some, Data = change.Data.Slice(at, some) };
            var isLost = _lostPages.Contains(offset / PageSize);
            Pending.Add(new PendingChange(sequence, isLost ? piece with { Operation = TraceOperation.Allocate, Data = default } : piece));
            at += some;
        }
    }

    /// <summary>Loses what was changed before <paramref name="sequence"/>: a sync of it failed.</summary>
    public void LoseContent(long sequence)
    {
        var covered = Pending.TakeWhile(change => change.Sequence < sequence).Count();
        foreach (var (_, change) in Pending.Take(covered).Where(change => change.Change.Operation == TraceOperation.Write))
        {
            var firstNew = (Bytes.Length + PageSize - 1) / PageSize;
            for (var page = Math.Max(firstNew, change.Offset / PageSize); page * PageSize < change.Offset + change.Data.Length; page++)
            {
                _lostPages.Add(page);
            }
        }

        Pending.RemoveRange(0, covered);
    }

    /// <summary>The page cache shows what the disk holds again.</summary>
    public void Forget() => _lostPages.Clear();

    /// <summary>Makes what was changed before <paramref name="sequence"/> durable.</summary>
    public void SyncContent(long sequence)
    {
        var covered = Pending.TakeWhile(change => change.Sequence < sequence).Count();
        foreach (var (_, change) in Pending.Take(covered))
        {
            switch (change.Operation)
            {
                case TraceOperation.Write:
                    Bytes.Write(change.Offset, change.Data.Span);
                    break;
                case TraceOperation.Truncate:
                    Bytes.SetLength(change.Length);
                    break;
                case TraceOperation.Allocate:
                    Bytes.SetLength(Math.Max(Bytes.Length, change.Offset + change.Length));
                    break;
                default:
                    Bytes.Clear(change.Offset, change.Length);
                    break;
            }
        }

        Pending.RemoveRange(0, covered);
    }
}

/// <summary>A change of a file's content that is not durable yet.</summary>
/// <param name="Sequence">Place of the record in the trace.</param>
/// <param name="Change">The record.</param>
internal readonly record struct PendingChange(long Sequence, TraceRecord Change);

/// <summary>What a change of names does to one of them.</summary>
/// <param name="Directory">The directory.</param>
/// <param name="Name">The name.</param>
/// <param name="File">What it names from now on; null for nothing.</param>
internal readonly record struct NameEffect(ModelFile Directory, string Name, ModelFile? File);

/// <summary>A change of names, atomic as on every journalling file system, that is not durable yet.</summary>
/// <param name="Sequence">Place of the record in the trace.</param>
/// <param name="Effects">One, or two of a rename.</param>
internal sealed record PendingNames(long Sequence, List<NameEffect> Effects);
