using BleepStore.Cluster.Disks;

namespace BleepStore.Tests.Cluster;

/// <summary>Repairs keep a link's queue short, and still use most of the link.</summary>
public sealed class RepairWindowTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly RepairWindow _window;

    public RepairWindowTests() => _window = new RepairWindow(_time, () => [_window!]);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(750_000, 1)]
    [InlineData(750_000, 200)]
    [InlineData(5_000_000, 1)]
    [InlineData(5_000_000, 30)]
    public async Task A_piece_takes_about_the_target_time_and_at_least_half_of_the_link(int rate, int latencyMs)
    {
        var latency = TimeSpan.FromMilliseconds(latencyMs);

        var bytes = await TransferAsync(rate, latency, pieces: 30);

        var linkTime = TimeSpan.FromSeconds((double)bytes / rate);
        linkTime.ShouldBeInRange(latency, latency + (1.1 * RepairWindow.Target));
    }

    [Fact]
    public async Task The_window_follows_the_link_and_forgets_it_when_idle()
    {
        (await TransferAsync(1e9, TimeSpan.Zero, pieces: 6)).ShouldBe(RepairWindow.MaxPieceBytes);
        (await TransferAsync(750_000, TimeSpan.Zero, pieces: 3)).ShouldBeLessThan(40_000);
        (await TransferAsync(1e9, TimeSpan.Zero, pieces: 6)).ShouldBe(RepairWindow.MaxPieceBytes);

        _time.Advance(RepairWindow.Retention);

        (await TransferAsync(1e9, TimeSpan.Zero, pieces: 1)).ShouldBe(RepairWindow.MinBytes);
    }

    [Theory]
    [InlineData(200, true)]
    [InlineData(0, false)]
    public async Task Waits_for_the_peers_disk_let_more_small_shards_run_at_once(int diskMs, bool grows)
    {
        const int bytes = RepairWindow.MinBytes / 2;
        using var first = await _window.BeginAsync(bytes, Token);
        using var second = await _window.BeginAsync(bytes, Token);
        using var third = new CancellationTokenSource();
        var waiting = _window.BeginAsync(bytes, third.Token);
        _time.Advance(TimeSpan.FromMilliseconds(200));

        second.OnResponse(TimeSpan.FromMilliseconds(diskMs));
        second.OnReceived();
        await third.CancelAsync();
        await Should.ThrowAsync<OperationCanceledException>(waiting);

        _window.BeginAsync(bytes, Token).IsCompleted.ShouldBe(grows);
    }

    [Fact]
    public async Task A_hung_piece_blocks_the_others_only_briefly()
    {
        using var hung = await _window.BeginAsync(long.MaxValue, Token);
        var next = _window.BeginAsync(long.MaxValue, Token);
        next.IsCompleted.ShouldBeFalse();

        _time.Advance(RepairWindow.StallTime);

        (await next.WaitAsync(TestTimeout.Limit, Token)).Dispose();
    }

    /// <summary>Returns the size of the last piece.</summary>
    private async Task<int> TransferAsync(double rate, TimeSpan latency, int pieces)
    {
        var bytes = 0;
        for (var count = 0; count < pieces; count++)
        {
            using var piece = await _window.BeginAsync(long.MaxValue, Token);
            _time.Advance(latency);
            piece.OnResponse(TimeSpan.Zero);
            _time.Advance(TimeSpan.FromSeconds(piece.Bytes / rate));
            piece.OnReceived();
            bytes = piece.Bytes;
        }

        return bytes;
    }
}
