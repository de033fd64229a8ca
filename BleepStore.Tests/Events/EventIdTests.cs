using BleepStore.Events;

namespace BleepStore.Tests.Events;

public sealed class EventIdTests
{
    [Fact]
    public void Concurrent_events_of_one_millisecond_get_different_IDs_that_start_with_its_time()
    {
        var time = DateTimeOffset.FromUnixTimeMilliseconds(33);
        var ids = new string[10_000];

        Parallel.For(0, ids.Length, i => ids[i] = EventIds.New(time));

        ids.ToHashSet().Count.ShouldBe(ids.Length);
        ids.ShouldAllBe(id => id.Length == 30 && id.StartsWith("evt_0000000011", StringComparison.Ordinal));
    }
}
