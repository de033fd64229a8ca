using BleepStore.Metadata.Shared;

namespace BleepStore.Tests.Metadata;

/// <summary>Servers that write at once name each other in turn.</summary>
public sealed class RoundRobinCommitSchedulerTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly RoundRobinCommitScheduler _ring;

    public RoundRobinCommitSchedulerTests() => _ring = new RoundRobinCommitScheduler(_time);

    [Fact]
    public void Each_is_followed_by_the_next_one_that_writes()
    {
        _ring.Observe(Head((10, 1), (20, 1), (30, 1)), TimeSpan.Zero);
        _ring.ChooseNextWriter(Head((10, 1), (20, 1), (30, 1)), 10).ShouldBe(0, "nobody was seen to write");

        var head = Head((10, 2), (20, 2), (30, 2));
        _ring.Observe(head, TimeSpan.Zero);
        _ring.ChooseNextWriter(head, 10).ShouldBe(20);
        _ring.ChooseNextWriter(head, 20).ShouldBe(30);
        _ring.ChooseNextWriter(head, 30).ShouldBe(10);
    }

    [Fact]
    public void Who_is_silent_is_left_out_until_it_writes_again()
    {
        _ring.Observe(Head((10, 1), (20, 1)), TimeSpan.Zero);
        _ring.Observe(Head((10, 2), (20, 2)), TimeSpan.Zero);
        _ring.OnReservationExpired(20);
        _ring.ChooseNextWriter(Head((10, 3), (20, 2)), 10).ShouldBe(0);

        _ring.Observe(Head((10, 3), (20, 3)), TimeSpan.Zero);
        _ring.ChooseNextWriter(Head((10, 3), (20, 3)), 10).ShouldBe(20);
        _time.Advance(TimeSpan.FromSeconds(1));
        _ring.ChooseNextWriter(Head((10, 3), (20, 3)), 10).ShouldBe(0);
    }

    private static SharedHead Head(params (long Id, long Batch)[] writers)
        => new() { StoreId = "", Writers = [.. writers.Select(writer => new Writer(writer.Id, writer.Batch, Boot: 1, default))] };
}
