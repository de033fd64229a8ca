using System.Collections.Immutable;
using BleepStore.Api.Maintenance.Background;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Storage.FileSystem;

namespace BleepStore.Api.Maintenance.Presence;

/// <summary>
/// Exchanges heartbeats and active reader information between servers that share a store, and tracks which server is the maintenance leader. A server
/// that sends no heartbeat for <see cref="DeadAfter"/> is evicted and its writes are fenced; its leadership lease expires before that. A standalone
/// server is always the leader and sends no heartbeats.
/// </summary>
internal sealed partial class ServerPresence(IMetadataStore metadata, ReaderRegistry readers, NodeBoot boot, TimeProvider time, ILogger<ServerPresence> logger) : BackgroundService
{
    /// <summary>The time without a heartbeat after which a server is evicted.</summary>
    public static readonly TimeSpan DeadAfter = TimeSpan.FromSeconds(30);

    private static readonly TimeSpan LeadsFor = TimeSpan.FromSeconds(20);
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan GoodbyeLimit = TimeSpan.FromSeconds(2);

    private readonly Dictionary<uint, (long Beat, long SeenAt)> _others = [];
    private readonly DateTimeOffset _startedAt = time.GetUtcNow();
    private long _beat = 1;
    private long _reportedAt;
    private volatile bool _leads;

    /// <summary>True while this server holds the exclusive maintenance lease.</summary>
    public bool IsLeader => !metadata.IsShared || (_leads && time.GetElapsedTime(Interlocked.Read(ref _reportedAt)) < LeadsFor);

    /// <summary>Starts the work each time this server becomes the leader, and cancels it when leadership is lost.</summary>
    public async Task WhileLeadingAsync(Func<CancellationToken, Task> work, CancellationToken cancellationToken)
    {
        while (!cancellationToken.IsCancellationRequested)
        {
            if (!IsLeader)
            {
                await Task.Delay(Interval, time, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                continue;
            }

            using var lead = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            var working = work(lead.Token);
            while (IsLeader && !working.IsCompleted && !cancellationToken.IsCancellationRequested)
            {
                await Task.WhenAny(working, Task.Delay(metadata.IsShared ? Interval : Timeout.InfiniteTimeSpan, time, lead.Token));
            }

            await lead.CancelAsync();
            await working;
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
            await ReportAsync(cancellationToken);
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
            limit.CancelAfter(GoodbyeLimit);
            try
            {
                await metadata.ExecuteAsync(new RemoveServer { Time = time.GetUtcNow(), Boot = boot.Boot }, limit.Token);
            }
            catch (Exception e) when (e is IOException or OperationCanceledException)
            {
                Log.NotTakenOut(logger, e.Message);
            }
        }
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        while (metadata.IsShared && !stoppingToken.IsCancellationRequested)
        {
            await Task.Delay(Interval, time, stoppingToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            try
            {
                await ReportAsync(stoppingToken);
            }
            catch (Exception e) when (e is IOException or OperationCanceledException)
            {
                if (!stoppingToken.IsCancellationRequested)
                {
                    Log.NotReported(logger, e.Message);
                }
            }
        }
    }

    private async Task ReportAsync(CancellationToken cancellationToken)
    {
        var begun = time.GetTimestamp();
        // Read the oldest sequence before the pinned blobs, in the same order as the garbage collector.
        var oldest = readers.OldestHere(metadata.PublishedSequence);
        var (blobs, uploads) = readers.NamedHere(ref oldest);
        var standing = await metadata.ExecuteAsync(
            new ReportServer
            {
                Time = time.GetUtcNow(),
                Server = new ServerRecord
                {
                    Boot = boot.Boot,
                    Name = Environment.MachineName,
                    StartedAt = _startedAt,
                    Beat = ++_beat,
                    OldestSequence = oldest,
                    HeldBlobs = blobs,
                    HeldUploads = uploads,
                },
            },
            cancellationToken);
        if (standing == ServerStanding.Removed)
        {
            ProcessFatalErrors.Instance.End("This server was evicted after missing heartbeats and must be restarted");
            return;
        }

        var others = await FindOthersAsync(cancellationToken);
        Interlocked.Exchange(ref _reportedAt, begun);
        var leads = standing == ServerStanding.Leader;
        if (leads != _leads)
        {
            _leads = leads;
            Log.Leads(logger, leads ? "Acquired" : "Lost");
        }

        foreach (var server in others)
        {
            await WatchAsync(server, cancellationToken);
        }
    }

    /// <summary>Loads the other servers' latest heartbeats and makes their active readers visible to the garbage collector.</summary>
    public async ValueTask<ImmutableArray<ServerRecord>> FindOthersAsync(CancellationToken cancellationToken)
    {
        if (!metadata.IsShared)
        {
            return [];
        }

        var (asOf, servers) = await metadata.ListServersAsync(cancellationToken);
        var others = servers.RemoveAll(server => server.Boot == boot.Boot);
        readers.Elsewhere = new ReadersElsewhere(asOf, others);
        return others;
    }

    private async ValueTask WatchAsync(ServerRecord server, CancellationToken cancellationToken)
    {
        if (!_others.TryGetValue(server.Boot, out var seen) || seen.Beat != server.Beat)
        {
            _others[server.Boot] = (server.Beat, time.GetTimestamp());
        }
        else if (time.GetElapsedTime(seen.SeenAt) >= DeadAfter
            && await metadata.ExecuteAsync(new RemoveServer { Time = time.GetUtcNow(), Boot = server.Boot, Beat = server.Beat }, cancellationToken))
        {
            _others.Remove(server.Boot);
            Log.TakenOut(logger, server.Name, server.Boot, DeadAfter.TotalSeconds);
        }
    }

    private static partial class Log
    {
        [LoggerMessage(1251, LogLevel.Information, "{Leads} maintenance leadership")]
        public static partial void Leads(ILogger logger, string leads);

        [LoggerMessage(1252, LogLevel.Warning, "Evicted server {Name} (boot {Boot}) after {Seconds} s without a heartbeat")]
        public static partial void TakenOut(ILogger logger, string name, uint boot, double seconds);

        [LoggerMessage(1253, LogLevel.Warning, "Failed to send heartbeat: {Reason}")]
        public static partial void NotReported(ILogger logger, string reason);

        [LoggerMessage(1254, LogLevel.Information, "Failed to deregister this server; it will be evicted when its heartbeat expires: {Reason}")]
        public static partial void NotTakenOut(ILogger logger, string reason);
    }
}
