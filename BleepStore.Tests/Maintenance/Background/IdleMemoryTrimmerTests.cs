using BleepStore.Maintenance.Background;

namespace BleepStore.Tests.Maintenance.Background;

/// <summary>Memory is given back after a load, never during one and never without one.</summary>
public sealed class IdleMemoryTrimmerTests : IDisposable
{
    private readonly IdleMemoryTrimmer _memory;
    private long _allocated;
    private int _released;

    public IdleMemoryTrimmerTests()
        => _memory = new IdleMemoryTrimmer(() => _allocated, () => _released++, TimeProvider.System);

    public void Dispose() => _memory.Dispose();

    [Fact]
    public void What_a_load_needed_is_given_back_once_when_it_has_ended()
    {
        Allocate(IdleMemoryTrimmer.LoadBytes);
        Allocate(IdleMemoryTrimmer.LoadBytes);
        _released.ShouldBe(0, "the load goes on");
        Allocate(IdleMemoryTrimmer.IdleBytes - 1);
        _released.ShouldBe(1);
        Allocate(0);
        Allocate(IdleMemoryTrimmer.IdleBytes - 1);
        _released.ShouldBe(1, "there was no other load");
        Allocate(IdleMemoryTrimmer.LoadBytes);
        Allocate(0);
        _released.ShouldBe(2);
    }

    [Fact]
    public void A_few_requests_are_no_load()
    {
        for (var look = 0; look < 5; look++)
        {
            Allocate(IdleMemoryTrimmer.IdleBytes);
            Allocate(0);
        }

        _released.ShouldBe(0);
    }

    private void Allocate(long bytes)
    {
        _allocated += bytes;
        _memory.Sample();
    }
}
