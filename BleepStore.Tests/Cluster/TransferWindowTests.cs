using BleepStore.Cluster.Disks;
using BleepStore.Cluster.Peers;

namespace BleepStore.Tests.Cluster;

/// <summary>A peer gets as many transfers at once as it can serve promptly, and none of them can block the others.</summary>
public sealed class TransferWindowTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly TransferWindow _window;

    public TransferWindowTests() => _window = new TransferWindow(_time);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(0, 0, 0, 2)]
    [InlineData(3, 0, 0, 3)]
    [InlineData(100, 0, 0, 100)]
    [InlineData(100, 0, 10, 2)]
    [InlineData(3, 2, 0, 5)]
    public async Task The_window_follows_recent_deliveries_and_covers_disk_time(
        int mebibytes,
        int diskSeconds,
        int idleSeconds,
        int expected
    )
    {
        using (var earlier = _window.Open(length: null))
        {
            await earlier.BeginStepAsync(Token);
            earlier.OnResponse(mebibytes << 20, TimeSpan.FromSeconds(diskSeconds));
        }

        _time.Advance(TimeSpan.FromSeconds(idleSeconds));

        Fill().Count.ShouldBe(expected);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_transfer_that_waits_for_its_client_or_a_hung_peer_loses_its_turn(bool waitsForClient)
    {
        var running = Fill();
        if (waitsForClient)
        {
            running[0].EndStep(1);
        }

        using var next = _window.Open(length: null);
        var turn = next.BeginStepAsync(Token);
        turn.IsCompleted.ShouldBeFalse();
        _time.Advance(waitsForClient ? TransferWindow.IdleTime : TransferWindow.StallTime);

        await turn.WaitAsync(TestTimeout.Limit, Token);
    }

    [Fact]
    public async Task A_long_transfer_lets_a_waiting_one_go_first()
    {
        using var other = _window.Open(length: null);
        using var first = _window.Open(length: null);
        await Task.WhenAll(other.BeginStepAsync(Token), first.BeginStepAsync(Token));
        _time.Advance(TransferWindow.TurnTime);
        using var next = _window.Open(length: null);
        var turn = next.BeginStepAsync(Token);

        first.EndStep(DiskProtocol.ChunkSize);
        var resumed = first.BeginStepAsync(Token);

        await turn.WaitAsync(TestTimeout.Limit, Token);
        resumed.IsCompleted.ShouldBeFalse();
    }

    // Starts large transfers until one has to wait, and abandons that one.
    private List<TransferWindow.Transfer> Fill()
    {
        List<TransferWindow.Transfer> started = [_window.Open(length: null)];
        while (started[^1].BeginStepAsync(Token).IsCompleted)
        {
            started.Add(_window.Open(length: null));
        }

        started[^1].Dispose();
        return started[..^1];
    }
}
