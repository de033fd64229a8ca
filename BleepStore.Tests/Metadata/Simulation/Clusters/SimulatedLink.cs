using System.Diagnostics.CodeAnalysis;
using BleepStore.Storage;
using BleepStore.Storage.Pool.Disks;

namespace BleepStore.Tests.Metadata.Simulation.Clusters;

/// <summary>
/// One process's link to another host, in place of the peer port. Like the real link, it polls the peer's disks, gives up on a silent peer
/// after about two seconds, and then fails the requests in flight. The peer may still run those requests.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The token source has no timer.")]
internal sealed class SimulatedLink(ClusterSimulation run, SimulatedNode owner, SimulatedHost host)
{
    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(750);

    private const int SilentPolls = 3;

    private static readonly TimeSpan Retransmission = TimeSpan.FromMilliseconds(300);

    private SimulatedNode? _peer;
    private CancellationTokenSource _closed = new();
    private int _silence;

    public List<SimulatedRemoteDisk> Disks { get; private set; } = [];

    public string Node => host.Id;

    public bool IsOnline => _peer is not null;

    public WriteReport Writes { get; private set; } = new(0, []);

    public bool RunsRepairs { get; private set; }

    private bool IsCut => run.Cuts.Exists(cut => cut(owner.Host, host));

    public void Poll()
    {
        var peer = host.Process is { Disks.IsShared: true } running ? running : null;
        if (IsCut || peer?.Clock.IsPaused == true)
        {
            if (++_silence >= SilentPolls)
            {
                Close();
            }

            return;
        }

        if (peer != _peer)
        {
            Close();
        }

        (_peer, _silence) = (peer, 0);
        if (peer is { Rest.IsCalm: false })
        {
            owner.Rest.WakeForPeer();
        }

        if (peer is not null)
        {
            (RunsRepairs, Writes) = (peer.Disks.RunRepair is not null, peer.Disks.ReportWrites());
            Disks =
            [
                .. peer.Disks.Local.Select(disk =>
                    Disks.Find(known => known.Id == disk.Id) ?? new SimulatedRemoteDisk(disk.Id, this)
                ),
            ];
            Disks.ForEach(disk => disk.Status = peer.Disks.Find(disk.Id).Status);
        }
    }

    /// <summary>Opens a request, which fails if the peer goes offline before it has responded.</summary>
    /// <param name="prepare">Runs on this node, and returns the part that runs on the peer.</param>
    public async Task<T> CallAsync<T>(
        Func<CancellationToken, Task<Func<SimulatedNode, Task<T>>>> prepare,
        CancellationToken cancellationToken
    )
    {
        owner.Rest.WakeForWork();
        var (peer, closed) = (_peer ?? throw Unavailable(), _closed.Token);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(closed, cancellationToken);
        try
        {
            var (handle, response) = (await prepare(limit.Token), new TaskCompletionSource<T>());
            Send(peer, () => run.Dice.Start(RespondAsync), closed);
            return await response.Task.WaitAsync(limit.Token);

            async Task RespondAsync()
            {
                try
                {
                    var result = await handle(peer);
                    Send(owner, () => response.SetResult(result), closed);
                }
                catch (IOException e)
                {
                    Send(
                        owner,
                        () =>
                            response.SetException(
                                e is BlobCorruptException or StorageFullException ? e : Unavailable(e)
                            ),
                        closed
                    );
                }
            }
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            throw Unavailable();
        }
    }

    private StorageUnavailableException Unavailable(Exception? cause = null) =>
        new($"Node {host.Id} is unavailable.", innerException: cause);

    private void Send(SimulatedNode receiver, Action receive, CancellationToken closed) =>
        run.Dice.Schedule(run.Dice.UpTo(TimeSpan.FromMilliseconds(run.Dice.Chance(0.01) ? 200 : 2)), () =>
        {
            if (!IsCut)
            {
                receiver.Clock.Wake(TimeSpan.Zero, receive);
            }
            else if (!closed.IsCancellationRequested)
            {
                run.Dice.Schedule(Retransmission, () => Send(receiver, receive, closed));
            }
        });

    private void Close()
    {
        if (_peer is not null)
        {
            Disks.ForEach(disk => disk.Status = disk.Status with { Problem = $"Node {host.Id} is not responding." });
            (var closed, _closed, _peer) = (_closed, new CancellationTokenSource(), null);
            closed.Cancel();
        }
    }
}
