using BleepStore.Storage.Gateways;

namespace BleepStore.Tests.Storage.Gateways;

/// <summary>A gateway accepts only the parts that it can forward within a client's timeout.</summary>
public sealed class UplinkQueueTests
{
    private const int PartSize = BlobUpload.DefaultPartSize;

    private readonly FakeTimeProvider _time = new();
    private readonly UplinkQueue _queue;
    private readonly UplinkQueue.Place[] _parts;

    public UplinkQueueTests()
    {
        _queue = new UplinkQueue(_time);
        _parts = [.. Enumerable.Range(0, 10).Select(_ => _queue.Enter(PartSize))];
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private int Admitted => _parts.Count(part => part.Turn.Task.IsCompleted);

    [Theory]
    [InlineData(1, true, 10)]
    [InlineData(17, true, 3)]
    [InlineData(40, true, 2)]
    [InlineData(1, false, 3)]
    [InlineData(60, false, 2)]
    public async Task The_time_to_send_a_part_decides_how_many_follow(int seconds, bool isStored, int expected)
    {
        await SendTwoAsync();
        _time.Advance(TimeSpan.FromSeconds(seconds));

        _queue.Leave(_parts[0], isStored);

        Admitted.ShouldBe(expected);
    }

    [Fact]
    public async Task A_waiting_part_is_read_slowly_until_an_outage_ends_the_wait()
    {
        await SendTwoAsync();

        await ReadAfterPauseAsync();
        Admitted.ShouldBe(2);

        _queue.AdmitAll();
        Admitted.ShouldBe(10);
    }

    [Fact]
    public async Task Stalled_clients_lose_their_turns()
    {
        await ReadAfterPauseAsync();

        Admitted.ShouldBe(4);
        var send = _queue.WaitToSendAsync(_parts[0], PartSize, Token).AsTask();
        send.IsCompleted.ShouldBeFalse();
        _queue.Leave(_parts[2], isStored: false);
        await send.WaitAsync(TestTimeout.Limit, Token);
    }

    private async Task ReadAfterPauseAsync()
    {
        var read = _queue.WaitToReadAsync(_parts[2], receivedBytes: 1, Token).AsTask();
        read.IsCompleted.ShouldBeFalse();
        _time.Advance(UplinkQueue.TrickleInterval);
        await read.WaitAsync(TestTimeout.Limit, Token);
    }

    private async Task SendTwoAsync()
    {
        Admitted.ShouldBe(2);
        await _queue.WaitToSendAsync(_parts[0], PartSize, Token);
        await _queue.WaitToSendAsync(_parts[1], PartSize, Token);
    }
}
