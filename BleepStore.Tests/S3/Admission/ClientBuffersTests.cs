using BleepStore.S3.Pipeline.Admission;
using BleepStore.S3.Requests;

namespace BleepStore.Tests.S3.Admission;

public sealed class ClientBuffersTests
{
    private readonly ClientBuffers _buffers = new(capacityBytes: 100);
    private readonly List<string> _evicted = [];

    [Fact]
    public void The_largest_tenant_pays_even_if_it_spreads_its_buffers_over_many_users()
    {
        using var quiet = Hold("quiet", "alice", "root", 40);
        using var first = Hold("first", "bob", "one", 20);
        using var second = Hold("second", "bob", "two", 30);
        using var third = Hold("third", "bob", "three", 20);

        _evicted.ShouldBe(["second"]);
        _buffers.TotalBytes.ShouldBe(80);
    }

    [Fact]
    public void A_client_loses_its_oldest_unfinished_buffer()
    {
        using var root = Hold("root", "alice", "root", 20);
        using var complete = Hold("complete", "alice", "ann", 30);
        complete.IsComplete = true;
        using var older = Hold("older", "alice", "ann", 30);
        using var newer = Hold("newer", "alice", "ann", 30);
        older.Grow(50);

        _evicted.ShouldBe(["older"]);
        _buffers.TotalBytes.ShouldBe(80);
    }

    [Fact]
    public void A_buffer_that_exceeds_the_capacity_can_still_be_held()
    {
        Hold("huge", "alice", "root", 1000).Dispose();

        _evicted.ShouldBeEmpty();
        _buffers.TotalBytes.ShouldBe(0);
    }

    private ClientBuffers.Hold Hold(string name, string account, string user, long bytes)
    {
        var hold = _buffers.Open(new Client(new Tenant(account), user), () => _evicted.Add(name));
        hold.Grow(bytes);
        return hold;
    }
}
