using System.Globalization;
using System.Security.Cryptography;

namespace BleepStore.Cluster.Coordination;

/// <summary>Identifies an etcd data directory, and records how recent its contents are.</summary>
/// <param name="DirectoryId">A random ID that changes whenever the directory is recreated.</param>
/// <param name="Counter">Increases every few seconds while this node's etcd member sees a Raft leader, and at each tick of a rest.</param>
internal sealed record Generation(ulong DirectoryId, ulong Counter, ulong MemberId, ulong ClusterId)
{
    public static Generation? Parse(string text) =>
        text.Split('-')
            .Select(static part =>
                ulong.TryParse(part, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var number)
                    ? number
                    : 0
            )
            .ToArray()
            is [> 0 and var directory, > 0 and var counter, var member, var cluster]
            ? new Generation(directory, counter, member, cluster)
            : null;

    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{DirectoryId:x}-{Counter:x}-{MemberId:x}-{ClusterId:x}");
}

/// <summary>
/// Keeps this node's <see cref="Generation"/> in etcd's data directory. Peers remember the highest generation that they have seen from this
/// node. If the generation on disk is lower, the directory was rolled back, for example by restoring a VM snapshot. The etcd member must
/// then not vote, because it has forgotten its earlier votes and the commits that it acknowledged.
/// </summary>
internal sealed class EtcdGeneration
{
    public const string FileName = "generation";

    private readonly string _path;
    private volatile Generation? _current;
    private ulong _rolledBackDirectory;

    public EtcdGeneration(ClusterSettings settings)
    {
        _path = Path.Join(settings.Directory, "etcd", FileName);
        _current = settings.Etcd is null && File.Exists(_path) ? Generation.Parse(DurableFile.ReadText(_path)) : null;
    }

    /// <summary>
    /// The generation that is saved on disk. Null until this node's etcd member has seen a Raft leader, and always null with an external
    /// etcd.
    /// </summary>
    public Generation? Current => _current;

    public bool IsRolledBack => _current?.DirectoryId == Volatile.Read(ref _rolledBackDirectory);

    /// <summary>Called when a rollback is detected.</summary>
    public Action? OnRollback { get; set; }

    /// <summary>Returns the ID of the etcd cluster that this node belongs to, or 0 if it is unknown.</summary>
    public ulong GetClusterId() => _current?.ClusterId ?? 0;

    /// <summary>Reports a rollback if a peer has seen a later generation of this data directory than the one on disk.</summary>
    public void Compare(Generation? remembered)
    {
        if (
            _current is { } current
            && remembered?.DirectoryId == current.DirectoryId
            && remembered.Counter > current.Counter
        )
        {
            Volatile.Write(ref _rolledBackDirectory, current.DirectoryId);
            OnRollback?.Invoke();
        }
    }

    public void Advance(ulong memberId, ulong clusterId)
    {
        var directoryId = _current?.DirectoryId
            ?? (BitConverter.ToUInt64(RandomNumberGenerator.GetBytes(sizeof(ulong))) | 1);
        var next = new Generation(directoryId, (_current?.Counter ?? 0) + 1, memberId, clusterId);
        try
        {
            DurableFile.Write(_path, next.ToString(), isPrivate: true);
            _current = next;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // Keep the previous generation. If peers saw a generation that is not saved on disk, they would report a rollback after this
            // node's next crash.
            JobState.Current?.ReportFailure($"Failed to save the counter that reveals a rolled-back disk: {e.Message}");
        }
    }

    /// <summary>
    /// Discards the generation. The next generation gets a new directory ID, so peers do not mistake its low counter for a rollback.
    /// </summary>
    public void Reset()
    {
        _current = null;
        if (File.Exists(_path))
        {
            File.Delete(_path);
        }
    }
}
