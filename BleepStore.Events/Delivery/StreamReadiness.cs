using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;

namespace BleepStore.Events.Delivery;

/// <summary>Tells a new subscriber when every later commit will reach it, so that it can list a bucket and miss nothing. Thread-safe.</summary>
internal sealed class StreamReadiness(LiveEvents live, IMetadataStore metadata, TimeProvider time)
{
    // One heartbeat reads the announcement. The next one commits after the writes that the peer applied without knowing it.
    private const int Heartbeats = 2;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    // A peer that has been silent for this long is about to be evicted.
    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(15);

    private volatile string? _knownTarget;

    /// <summary>Call it after <see cref="LiveEvents.Subscribe"/>.</summary>
    public async Task WaitAsync(CancellationToken cancellationToken)
    {
        if (live.OwnTarget is not { } target || target == _knownTarget)
        {
            return;
        }

        try
        {
            await metadata.ExecuteAsync(new AwaitCommits { Time = time.GetUtcNow() }, cancellationToken);
            await (metadata.IsShared ? WaitForPeersAsync(target, cancellationToken) : Task.CompletedTask);
            _knownTarget = target;
        }
        catch (IOException)
        {
            // While the metadata is unavailable, nothing commits, and the stream may as well be open.
        }
    }

    private async Task WaitForPeersAsync(string target, CancellationToken cancellationToken)
    {
        var started = time.GetTimestamp();
        Dictionary<uint, long>? beats = null;
        while (time.GetElapsedTime(started) < MaxWait)
        {
            var (_, servers) = await metadata.ListServersAsync(cancellationToken);
            if (beats is null && servers.Any(IsAnnouncer))
            {
                beats = servers
                    .Where(server => !IsAnnouncer(server))
                    .ToDictionary(peer => peer.Boot, peer => peer.Beat);
            }

            if (servers.Length <= 1 || (beats is not null && servers.All(HasLearned)))
            {
                return;
            }

            await Task.Delay(PollInterval, time, cancellationToken);
        }

        bool IsAnnouncer(ServerRecord server) => server.Events?.LiveTarget == target;

        bool HasLearned(ServerRecord server) =>
            !beats!.TryGetValue(server.Boot, out var beat) || server.Beat >= beat + Heartbeats;
    }
}
