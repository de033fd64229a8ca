using System.Collections.Immutable;
using BleepStore.Storage.Local;
using BleepStore.Storage.Pool.Repair;

namespace BleepStore.Storage.Pool.Disks;

/// <summary>The result of reading a whole shard.</summary>
internal enum ShardState
{
    Intact,
    Corrupt,
    Missing,
}

/// <summary>The parts of a disk's free space that new data cannot use.</summary>
/// <param name="LinkBytes">The space that the linked copies on the device would need as separate files. It can exceed the free space.</param>
/// <param name="RebuildBytes">How far the rebuild of a lost shard may exceed the available space.</param>
/// <param name="RewriteBytes">How far the replacement of a corrupt file may exceed the available space, at most.</param>
internal readonly record struct DiskReserves(long LinkBytes, long RebuildBytes, long RewriteBytes);

/// <summary>The latest known state of a disk.</summary>
/// <param name="Node">The ID of the cluster node, or empty outside a cluster.</param>
/// <param name="Path">The disk's directory on its node.</param>
internal sealed record DiskStatus(string Node, string Path)
{
    private const long FullBelowBytes = 64 << 20;

    /// <summary>The node's zone, or null.</summary>
    public string? Zone { get; init; }

    /// <summary>Identifies the device within its node. Directories on one device have the same value.</summary>
    public string Device { get; init; } = "";

    /// <summary>The mount that contains the directory, or null if it is unknown.</summary>
    public MountPoint? Mount { get; init; }

    /// <summary>The reason why the disk is offline, or null if it is online.</summary>
    public string? Problem { get; init; }

    /// <summary>The reason why an online disk is read-only, or null. A read-only disk has no <see cref="AvailableBytes"/>.</summary>
    public string? WriteProblem { get; init; }

    /// <summary>True while an online disk has not been checked for lost shards (see <see cref="ILocalDisk.IsChecked"/>).</summary>
    public bool IsUnchecked { get; init; }

    public DiskErrorCounts Errors { get; init; }

    public long TotalBytes { get; init; }

    /// <summary>The space that shards may still use, excluding the <see cref="Reserves"/>.</summary>
    public long AvailableBytes { get; init; }

    /// <summary>The free space beyond <see cref="AvailableBytes"/>.</summary>
    public DiskReserves Reserves { get; init; }

    /// <summary>
    /// True if the node used this directory with the single-directory backend (<c>local</c>) before it switched to a pool of disks. The
    /// directory may still hold blobs that were written by that backend.
    /// </summary>
    public bool HasLegacyBlobs { get; init; }

    /// <summary>
    /// The old disk that this disk replaced in the same directory, if known. The pool rebuilds the old disk's shards without waiting for
    /// that disk to return.
    /// </summary>
    public DiskId Replaces { get; init; }

    /// <summary>
    /// The disk's generation: a counter that reveals whether the disk was restored from a snapshot (see <see cref="DiskGeneration"/>).
    /// </summary>
    public long Generation { get; init; }

    public bool IsOnline => Problem is null;

    public bool IsWritable => Problem is null && WriteProblem is null;

    /// <summary>
    /// True if the disk has too little space for the shard of an ordinary upload. The available space rarely reaches zero, because a write
    /// that does not fit is rejected as a whole.
    /// </summary>
    public bool IsFull => IsWritable && AvailableBytes <= Math.Min(FullBelowBytes, TotalBytes / 10);
}

/// <summary>
/// Stores shards on one disk of this node or of a peer. All members are thread-safe. An offline, hung or unreachable disk throws
/// <see cref="StorageUnavailableException"/> within a bounded time, and never reports a shard as missing.
/// </summary>
internal interface IDisk
{
    DiskId Id { get; }

    /// <summary>Returns at once, without I/O.</summary>
    DiskStatus Status { get; }

    /// <summary>How the disk's node keeps up with the other peers. Null for a disk of this node.</summary>
    NodePace? Pace => null;

    /// <summary>
    /// Durably stores a shard and returns its <see cref="Shard.Locator"/>. If reading the content fails, nothing is stored.
    /// </summary>
    /// <param name="length">The shard's length, or null if unknown.</param>
    /// <param name="isRepair">
    /// True if the shard may already exist. An existing file is then replaced after the new one is synced.
    /// A repair may also use the <see cref="DiskStatus.Reserves"/>.
    /// </param>
    /// <exception cref="StorageFullException">The shard would use the reserved space.</exception>
    ValueTask<string> WriteAsync(
        BlobId shard,
        Stream content,
        long? length,
        bool isRepair,
        CancellationToken cancellationToken
    );

    /// <summary>Opens a range of a shard, or returns null if the disk does not hold it. The stream returns only verified data.</summary>
    /// <exception cref="BlobCorruptException">A frame is corrupt or unreadable. The stream throws this after returning all earlier frames.</exception>
    ValueTask<Stream?> OpenAsync(Shard shard, long offset, long length, CancellationToken cancellationToken);

    /// <summary>Reads a whole shard and verifies its checksums. The check runs on the node that has the disk.</summary>
    ValueTask<ShardState> VerifyAsync(Shard shard, CancellationToken cancellationToken);

    /// <summary>
    /// Verifies a shard and durably stores it under a second ID, without copying it. The link takes up as much of
    /// <see cref="DiskStatus.AvailableBytes"/> as a copy. Returns false if the shard is packed, missing or corrupt, or if the disk cannot link it.
    /// Unless the result is true, the caller must delete the link, which may exist.
    /// </summary>
    /// <exception cref="StorageFullException">A copy of the shard would use the reserved space.</exception>
    ValueTask<bool> TryLinkAsync(Shard source, BlobId link, CancellationToken cancellationToken) =>
        ValueTask.FromResult(false);

    /// <summary>Durably deletes a shard. Succeeds if the disk does not hold it.</summary>
    ValueTask DeleteAsync(Shard shard, CancellationToken cancellationToken);

    IAsyncEnumerable<Shard> ListAsync(CancellationToken cancellationToken);

    /// <summary>Like <see cref="ListAsync"/>, but a shard has the length <see cref="Shard.UnknownLength"/> if finding that would cost a seek.</summary>
    IAsyncEnumerable<Shard> ListNamesAsync(CancellationToken cancellationToken) => ListAsync(cancellationToken);

    /// <summary>Lists the shards of the blobs that some boots wrote.</summary>
    IAsyncEnumerable<Shard> ListBootsAsync(IReadOnlySet<uint> boots, CancellationToken cancellationToken) =>
        ListAsync(cancellationToken)
            .Where(shard =>
            {
                JobState.Current?.ReportProgress();
                return boots.Contains(shard.Blob.Boot);
            });
}

/// <summary>A disk of this node.</summary>
internal interface ILocalDisk : IDisk
{
    /// <summary>True if the disk has been checked for lost shards since it last came online.</summary>
    bool IsChecked { get; }

    /// <inheritdoc cref="DiskHealth.IsIdle"/>
    bool IsIdle => false;

    /// <inheritdoc cref="DiskHealth.IsWaking"/>
    bool IsWaking => false;

    /// <summary>Sets <see cref="IsChecked"/>, unless the disk's generation has changed since the check began.</summary>
    /// <param name="generation">The <see cref="DiskStatus.Generation"/> when the check began.</param>
    /// <param name="recorded">The generation that the metadata records for the disk. The disk's counter continues above this value.</param>
    void MarkChecked(long generation, long recorded);

    /// <summary>
    /// Locks a shard until the result is disposed. The lock blocks <see cref="IDisk.VerifyAsync"/> and writes by a repair, but not
    /// deletion. The lock's holder can therefore check that the shard is no longer needed and then delete it. No repair can start to rely
    /// on the shard between these two steps.
    /// </summary>
    ValueTask<IDisposable> LockAsync(BlobId shard, CancellationToken cancellationToken);

    /// <summary>Lists the other shards that share a shard's file, and therefore any corruption in it.</summary>
    ValueTask<IReadOnlyList<Shard>> ListLinksAsync(Shard shard, CancellationToken cancellationToken) =>
        ValueTask.FromResult<IReadOnlyList<Shard>>([]);

    /// <summary>Returns the shards that share their file with a shard that a read or verification has found corrupt since the last call.</summary>
    IReadOnlyList<Shard> TakeDamagedLinks() => [];
}

/// <summary>The disks that this process can reach now or has reached before. The set owns and disposes them.</summary>
internal interface IDiskSet : IAsyncDisposable
{
    /// <summary>A snapshot that includes offline disks whose IDs are known. The same array is returned until a disk is added or removed.</summary>
    ImmutableArray<IDisk> Disks { get; }

    /// <summary>The IDs of all cluster members, including this node. A single empty ID outside a cluster.</summary>
    ImmutableArray<string> Nodes { get; }

    /// <summary>True if a node has been added to the cluster but has not started. Such a node has no ID yet.</summary>
    bool IsExpectingNode => false;

    /// <summary>The latest report of each other node that responds.</summary>
    IEnumerable<(string Node, WriteReport Writes)> PeerWrites => [];

    /// <summary>True while a peer is slow, or transfers have to wait for the link to one.</summary>
    bool IsCongested => false;

    /// <summary>
    /// Reads from and writes to the online drives of all nodes, which wakes them, and updates the status of their disks. Returns the
    /// paths of the drives that did not respond in time.
    /// </summary>
    /// <exception cref="IOException">A node did not report its result.</exception>
    Task<string[]> TestDrivesAsync(CancellationToken cancellationToken) => Task.FromResult<string[]>([]);

    /// <summary>Counts the shards that other nodes write here for their clients as this node's client traffic.</summary>
    void ReportClientsTo(ClientTraffic clients) { }

    /// <summary>Sets the source of the report that the other nodes see in <see cref="PeerWrites"/>.</summary>
    void PublishWrites(Func<WriteReport> report) { }

    /// <summary>Returns true if a node responds, so that no network partition can explain why one of its disks is offline.</summary>
    bool IsReachable(string node) =>
        Nodes.Length == 1 || Disks.Any(disk => disk.Status is { IsOnline: true } status && status.Node == node);

    /// <summary>Sets the handler for the jobs that other nodes send with <see cref="IRemoteDisk.RunAsync"/>. Null stops accepting them.</summary>
    void AcceptRepairs(Func<RepairJob, CancellationToken, ValueTask<bool>>? run) { }

    /// <summary>Sets the handler for <see cref="IRemoteDisk.SearchAsync"/>. Null stops accepting searches.</summary>
    void AcceptSearches(Func<IReadOnlyList<DiskId>, CancellationToken, Task>? run) { }
}
