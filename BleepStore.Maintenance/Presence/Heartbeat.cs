using System.Collections.Immutable;
using BleepStore.Events.Delivery;
using BleepStore.Maintenance.Background;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.ServiceDefaults;
using BleepStore.Storage.FileSystem;

namespace BleepStore.Maintenance.Presence;

/// <summary>
/// Exchanges heartbeats between servers that share a store. A heartbeat also lists the data that its sender is reading, so that garbage
/// collection does not delete that data. This class also tracks whether this server is the maintenance leader. The leader holds a lease
/// that allows it to run background work. A server that sends no heartbeat for <see cref="FailureTimeout"/> is evicted and can no longer
/// commit writes. The lease is shorter than that timeout, so a leader loses its lease before it is evicted. A standalone server is always
/// the leader and sends no heartbeats.
/// </summary>
internal sealed partial class Heartbeat(IMetadataStore metadata, ReaderRegistry readers, NodeBoot boot, TimeProvider time, ILogger<Heartbeat> logger)
    : BackgroundService, IHealthCondition, IServerPresence
{
    /// <summary>The time without a heartbeat after which a server is evicted.</summary>
    public static readonly TimeSpan FailureTimeout = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan LeaseDuration = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan DeregistrationTimeout = TimeSpan.FromSeconds(2);

    private readonly Dictionary<uint, (long Beat, long SeenAt)> _peers = [];
    private readonly DateTimeOffset _startedAt = time.GetUtcNow();
    private long _beat = 1;
    private long _reportedAt;
    private volatile bool _isLeader;
    private volatile TaskCompletionSource _sendNow = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Supplies the event delivery state that each heartbeat carries.</summary>
    public Func<ServerEventStatus?>? GetEventStatus { get; set; }

    /// <summary>Supplies <see cref="ServerRecord.ReplicationChanges"/>.</summary>
    public Func<long>? GetReplicationChanges { get; set; }

    /// <summary>Receives the other servers' records after each heartbeat.</summary>
    public Action<ImmutableArray<ServerRecord>>? OnPeersRead { get; set; }

    /// <summary>True while this server holds the exclusive maintenance lease.</summary>
    public bool IsLeader => !metadata.IsShared || (_isLeader && time.GetElapsedTime(Interlocked.Read(ref _reportedAt)) < LeaseDuration);

    // Send half as many heartbeats to databases that charge per request. The leader's lease is still long enough to survive two missed
    // heartbeats.
    private TimeSpan Interval => TimeSpan.FromSeconds(metadata.Engine is "dynamodb" or "firestore" or "cosmos" ? 6 : 3);

    public uint Boot => boot.Boot;

    public string Name => "metadata_writes";

    /// <summary>
    /// Reports a problem if recent heartbeats have failed. Each heartbeat writes to the database, so this check also detects a database
    /// that serves reads but rejects writes.
    /// </summary>
    public string? FindProblem() => Interlocked.Read(ref _reportedAt) is not 0 and var committedAt && time.GetElapsedTime(committedAt) > 3 * Interval
        ? "The server cannot commit to the metadata database. Check that the database is reachable, is the primary, and is not read-only."
        : null;

    /// <summary>Sends the next heartbeat without waiting for the interval.</summary>
    public void SendNow() => _sendNow.TrySetResult();

    /// <summary>Starts the work each time this server becomes the leader, and cancels it when leadership is lost.</summary>
    public async Task RunWhileLeaderAsync(Func<CancellationToken, Task> work, CancellationToken cancellationToken)
    {
        while (!cancellationToken.IsCancellationRequested)
        {
            if (!IsLeader)
            {
                await Task.Delay(Interval, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                continue;
            }

            using var lead = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            var workTask = work(lead.Token);
            while (IsLeader && !workTask.IsCompleted && !cancellationToken.IsCancellationRequested)
            {
                await Task.WhenAny(workTask, Task.Delay(metadata.IsShared ? Interval : Timeout.InfiniteTimeSpan, time, lead.Token));
            }

            await lead.CancelAsync();
            await workTask;
            if (!metadata.IsShared)
            {
                return;
            }
        }
    }

    public override async Task StartAsync(CancellationToken cancellationToken)
    {
        if (metadata.IsShared)
        {
            await SendHeartbeatAsync(cancellationToken);
        }

        await base.StartAsync(cancellationToken);
    }

    public override async Task StopAsync(CancellationToken cancellationToken)
    {
        await base.StopAsync(cancellationToken);
        if (metadata.IsShared)
        {
            // Use a timeout, because the last nodes of a stopping cluster have no quorum.
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            limit.CancelAfter(DeregistrationTimeout);
            try
            {
                await metadata.ExecuteAsync(new RemoveServer { Time = time.GetUtcNow(), Boot = boot.Boot }, limit.Token);
            }
            catch (Exception e) when (e is IOException or OperationCanceledException)
            {
                Log.DeregistrationFailed(logger, e.Message);
            }
        }
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (metadata.IsShared && !stoppingToken.IsCancellationRequested)
        {
            await Task.WhenAny(Task.Delay(Interval, time, stoppingToken), _sendNow.Task);
            _sendNow = new(TaskCreationOptions.RunContinuationsAsynchronously);
            try
            {
                await SendHeartbeatAsync(stoppingToken);
            }
            catch (Exception e) when (e is IOException or OperationCanceledException)
            {
                if (!stoppingToken.IsCancellationRequested)
                {
                    Log.HeartbeatFailed(logger, e.Message);
                }
            }
        }
    }

    private async Task SendHeartbeatAsync(CancellationToken cancellationToken)
    {
        var started = time.GetTimestamp();
        // A request that reads object data is protected from garbage collection in two stages. First, it pins the current commit sequence
        // number, which protects all data that is deleted after that commit. Later, it pins only the blobs that it needs and releases the
        // sequence number. Collect the pinned sequence numbers before the pinned blobs. In the opposite order, a request that enters the
        // second stage between the two calls would appear in neither result.
        var oldest = readers.OldestHere(metadata.PublishedSequence);
        var (blobs, uploads) = readers.NamedHere(ref oldest);
        var (role, asOf, servers) = await metadata.ExecuteAsync(
            new ExchangeHeartbeat
            {
                Time = time.GetUtcNow(),
                Server = new ServerRecord
                {
                    Boot = boot.Boot,
                    Name = Environment.MachineName,
                    ProcessId = Environment.ProcessId,
                    StartedAt = _startedAt,
                    Beat = ++_beat,
                    OldestSequence = oldest,
                    HeldBlobs = blobs,
                    HeldUploads = uploads,
                    Events = GetEventStatus?.Invoke(),
                    FeatureLevel = ServerFeatures.Current,
                    ReplicationChanges = GetReplicationChanges?.Invoke() ?? 0,
                },
            },
            cancellationToken);
        if (role == ServerStanding.Removed)
        {
            ProcessFatalErrors.Instance.End("This server was evicted after missing heartbeats and must be restarted");
            return;
        }

        var peers = PublishPeers(asOf, servers);
        Interlocked.Exchange(ref _reportedAt, started);
        var leads = role == ServerStanding.Leader;
        if (leads != _isLeader)
        {
            _isLeader = leads;
            Log.LeadershipChanged(logger, leads ? "Acquired" : "Lost");
        }

        OnPeersRead?.Invoke(peers);
        foreach (var server in peers)
        {
            await CheckPeerAsync(server, cancellationToken);
        }
    }

    /// <summary>Loads the other servers' latest heartbeats and tells the garbage collector which data those servers are reading.</summary>
    public async ValueTask RefreshPeersAsync(CancellationToken cancellationToken)
    {
        if (metadata.IsShared)
        {
            var (asOf, servers) = await metadata.ListServersAsync(cancellationToken);
            PublishPeers(asOf, servers);
        }
    }

    private ImmutableArray<ServerRecord> PublishPeers(long asOf, ImmutableArray<ServerRecord> servers)
    {
        var peers = servers.RemoveAll(server => server.Boot == boot.Boot);
        readers.Elsewhere = new ReadersElsewhere(asOf, peers);
        return peers;
    }

    private async ValueTask CheckPeerAsync(ServerRecord server, CancellationToken cancellationToken)
    {
        if (!_peers.TryGetValue(server.Boot, out var seen) || seen.Beat != server.Beat)
        {
            _peers[server.Boot] = (server.Beat, time.GetTimestamp());
        }
        else if (time.GetElapsedTime(seen.SeenAt) >= FailureTimeout
            && await metadata.ExecuteAsync(new RemoveServer { Time = time.GetUtcNow(), Boot = server.Boot, Beat = server.Beat }, cancellationToken))
        {
            _peers.Remove(server.Boot);
            Log.PeerEvicted(logger, server.Name, server.ProcessId, server.StartedAt, server.Boot, FailureTimeout.TotalSeconds);
        }
    }

    private static partial class Log
    {
        [LoggerMessage(1251, LogLevel.Information, "{Leads} maintenance leadership (the leader runs background tasks for the whole store)")]
        public static partial void LeadershipChanged(ILogger logger, string leads);

        [LoggerMessage(1252, LogLevel.Warning,
            "Evicted server {Name} (process {ProcessId}, started at {StartedAt:u}, boot {Boot}) because it sent no heartbeat for {Seconds} s. "
                + "Check whether it is still running")]
        public static partial void PeerEvicted(ILogger logger, string name, int processId, DateTimeOffset startedAt, uint boot, double seconds);

        [LoggerMessage(1253, LogLevel.Warning, "Failed to send heartbeat to the metadata database: {Reason}")]
        public static partial void HeartbeatFailed(ILogger logger, string reason);

        [LoggerMessage(
            1254,
            LogLevel.Information,
            "Failed to remove this server from the list of running servers; it will be evicted when its heartbeat expires: {Reason}")]
        public static partial void DeregistrationFailed(ILogger logger, string reason);
    }
}
