using BleepStore.Metadata.Shared;

namespace BleepStore.Cluster.Log;

/// <summary>Reads the local replica, overlaying buffered commits on the file. A read that needs a later commit waits briefly for it.</summary>
/// <param name="onSilence">Called when a read times out and no commit arrived during the wait.</param>
internal sealed class RowView(TimeProvider time, Action onSilence)
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly PositionWaits _arrived = new();
    private readonly PositionWaits _written = new();
    private volatile RowFile? _file;
    private volatile GatheredCommits? _commits;
    private long _position;
    private long _heardAt;

    /// <summary>The error that is blocking replication, or an empty string.</summary>
    public string Trouble { get; set; } = "";

    /// <summary>The replica file, or null until it has been verified against the log.</summary>
    public RowFile? File => _file;

    /// <summary>The position of the last commit received.</summary>
    public long Arrived => _commits?.Position ?? 0;

    /// <summary>Reads rows as of a log position or later.</summary>
    /// <exception cref="RowStoreException">The replica did not reach the position in time.</exception>
    public async ValueTask<IReadOnlyList<FoundRow>> ReadAsync(IReadOnlyList<RowKey> keys, long position, CancellationToken cancellationToken)
    {
        if (TryView(position) is not { } view)
        {
            await WaitAsync(_arrived, position, () => TryView(position) is not null, cancellationToken);
            view = TryView(position) ?? throw Behind();
        }

        var (commits, file) = view;
        var found = new FoundRow[keys.Count];
        List<int>? others = null;
        for (var i = 0; i < found.Length; i++)
        {
            if (commits is null || !commits.TryFind(keys[i], out found[i]))
            {
                (others ??= []).Add(i);
            }
        }

        if (others is not null)
        {
            // Any change missing from the buffer had already been written to the file.
            var rows = await file.ReadAsync(others.Count == keys.Count ? keys : [.. others.Select(i => keys[i])], withCompanions: false, cancellationToken);
            for (var i = 0; i < rows.Count; i++)
            {
                found[others[i]] = rows[i];
            }
        }

        return found;
    }

    /// <summary>Waits for the file to reach a position.</summary>
    /// <exception cref="RowStoreException">The file did not reach the position in time.</exception>
    public async ValueTask<RowFile> ReachAsync(long position, CancellationToken cancellationToken)
    {
        if (TryReach(position) is { } file)
        {
            return file;
        }

        await WaitAsync(_written, position, IsThere, cancellationToken);
        return TryReach(position) ?? throw Behind();

        bool IsThere()
        {
            _commits?.Want(position);
            return TryReach(position) is not null;
        }
    }

    /// <summary>Waits for a head after a position. Returns null on timeout.</summary>
    public async ValueTask<HeadRow?> WaitForHeadAsync(long position, TimeSpan patience, CancellationToken cancellationToken)
    {
        var arrived = _arrived.WaitForAsync(position + 1);
        if (FindHead() is { } there)
        {
            return there;
        }

        await arrived.WaitAsync(patience, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!arrived.IsCompleted)
        {
            _arrived.Leave(arrived);
        }

        return FindHead();

        HeadRow? FindHead() => _commits?.Place is { } place && place.Position > position ? new HeadRow(place.Position, place.Head) : null;
    }

    /// <summary>Returns the file if it is past a position, otherwise null.</summary>
    public RowFile? FindPast(long position) => TryReach(position + 1);

    /// <summary>Sets or clears the commit buffer to overlay on the file.</summary>
    public void Use(GatheredCommits? commits)
    {
        lock (_gate)
        {
            (_commits, _heardAt) = (commits, time.GetTimestamp());
        }

        commits?.Want(_written.Farthest);
    }

    /// <summary>Signals that commits up to a position have been buffered.</summary>
    public void Arrive(long position)
    {
        Volatile.Write(ref _heardAt, time.GetTimestamp());
        _arrived.Reach(position);
    }

    /// <summary>Starts reading from an empty file, unless a file is already set.</summary>
    public void Begin(RowFile file)
    {
        lock (_gate)
        {
            _file ??= file;
        }
    }

    /// <summary>Publishes the file and its position. A null file makes the replica unavailable.</summary>
    public void Use(RowFile? file, long position)
    {
        lock (_gate)
        {
            (_position, _file) = (position, file);
        }

        if (file is not null)
        {
            Trouble = "";
            _written.Reach(position);
            _arrived.Reach(position);
        }
    }

    private RowFile? TryReach(long position)
    {
        lock (_gate)
        {
            return _position >= position ? _file : null;
        }
    }

    private (GatheredCommits? Commits, RowFile File)? TryView(long position)
    {
        lock (_gate)
        {
            return _file is { } file && (_position >= position || _commits?.Position >= position) ? (_commits, file) : null;
        }
    }

    private async ValueTask WaitAsync(PositionWaits waits, long position, Func<bool> isThere, CancellationToken cancellationToken)
    {
        var reached = waits.WaitForAsync(position);
        if (isThere())
        {
            return;
        }

        try
        {
            await reached.WaitAsync(Patience, time, cancellationToken);
        }
        catch (TimeoutException)
        {
            // A partitioned etcd member keeps its connection open but sends nothing. Reconnect to try another member.
            if (time.GetElapsedTime(Volatile.Read(ref _heardAt)) > Patience)
            {
                onSilence();
            }
        }
        finally
        {
            if (!reached.IsCompleted)
            {
                waits.Leave(reached);
            }
        }
    }

    private RowStoreException Behind() => new(RowStoreFault.Unavailable, Trouble is { Length: > 0 } trouble ? trouble : "This node does not have the latest metadata yet.");
}
