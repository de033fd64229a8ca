using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Shared;

namespace BleepStore.Tests.Metadata;

/// <summary>A jump of a single server's clock ends no retention or expiration period until the jump has held.</summary>
public sealed class SteadyClockTests
{
    private readonly Host _host = new();
    private readonly ClockGuard _guard;

    public SteadyClockTests() => _guard = ClockGuard.ForSingleServer(_host, () => _host.Awake + _host.Suspended);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_large_jump_is_believed_only_after_it_has_held_for_a_day()
    {
        var start = await FindDeletionTimeAsync();
        _host.Error = TimeSpan.FromDays(365);
        (await FindDeletionTimeAsync()).ShouldBe(start);
        (await WaitAsync(TimeSpan.FromHours(1))).ShouldBe(start.AddHours(1));
        (await WaitAsync(TimeSpan.FromHours(23))).ShouldBe(start.AddHours(24));

        (await WaitAsync(TimeSpan.FromHours(1))).ShouldBe(_host.GetUtcNow());
    }

    [Fact]
    public async Task A_jump_that_ends_starts_its_day_again()
    {
        var start = await FindDeletionTimeAsync();
        foreach (var days in new[] { 365, 365, 0, 365, 365 })
        {
            _host.Error = TimeSpan.FromDays(days);
            (await WaitAsync(TimeSpan.FromHours(20))).ShouldBe(start + _host.Awake);
        }
    }

    [Fact]
    public async Task A_suspend_is_no_jump()
    {
        await FindDeletionTimeAsync();
        _host.Suspended = TimeSpan.FromDays(30);

        (await WaitAsync(TimeSpan.FromSeconds(5))).ShouldBe(_host.GetUtcNow());
    }

    [Fact]
    public async Task An_original_time_in_the_past_is_kept()
    {
        var command = Delete(versionId: null) with { Time = _host.GetUtcNow().AddDays(-3) };

        (await _guard.CorrectAsync(command, Token)).ShouldBeSameAs(command);
    }

    private DeleteObjects Delete(string? versionId) =>
        new()
        {
            Time = _host.GetUtcNow(),
            Bucket = "bucket",
            BucketId = 1,
            Keys = [new ObjectToDelete("key", VersionId: versionId)],
        };

    private async Task<DateTimeOffset> FindDeletionTimeAsync() =>
        (await _guard.CorrectAsync(Delete("version"), Token)).Time;

    private Task<DateTimeOffset> WaitAsync(TimeSpan duration)
    {
        _host.Awake += duration;
        return FindDeletionTimeAsync();
    }

    private sealed class Host : TimeProvider
    {
        public TimeSpan Awake { get; set; }

        public TimeSpan Suspended { get; set; }

        public TimeSpan Error { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Awake.Ticks;

        public override DateTimeOffset GetUtcNow() => DateTimeOffset.UnixEpoch + Awake + Suspended + Error;
    }
}
