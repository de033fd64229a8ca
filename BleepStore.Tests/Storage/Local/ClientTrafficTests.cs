using BleepStore.Storage.Local;

namespace BleepStore.Tests.Storage.Local;

/// <summary>Background work pauses while clients are active, but keeps a share of the time.</summary>
public sealed class ClientTrafficTests
{
    private readonly FakeTimeProvider _time = new();
    private readonly ClientTraffic _traffic;

    public ClientTrafficTests() => _traffic = new ClientTraffic(_time);

    [Fact]
    public void Nothing_pauses_without_clients_or_after_they_have_left()
    {
        ClientTraffic.Current = _traffic;
        YieldAsync().IsCompletedSuccessfully.ShouldBeTrue();

        _traffic.OnRequest();
        _time.Advance(ClientTraffic.PauseTime);

        YieldAsync().IsCompletedSuccessfully.ShouldBeTrue();
    }

    [Fact]
    public void A_flow_that_serves_a_client_never_pauses()
    {
        _traffic.OnRequest();

        YieldAsync().IsCompletedSuccessfully.ShouldBeTrue();
    }

    [Fact]
    public async Task All_workers_pause_together_and_then_work_although_the_clients_stay()
    {
        ClientTraffic.Current = _traffic;
        _traffic.HasTransfers = static () => true;
        var first = YieldAsync();
        _time.Advance(ClientTraffic.PauseTime / 2);
        var second = YieldAsync();
        (first.IsCompleted, second.IsCompleted).ShouldBe((false, false));

        _time.Advance(ClientTraffic.PauseTime / 2);
        await Task.WhenAll(first, second);

        _time.Advance(ClientTraffic.WorkTime / 2);
        YieldAsync().IsCompletedSuccessfully.ShouldBeTrue();
        _time.Advance(ClientTraffic.WorkTime / 2);
        YieldAsync().IsCompleted.ShouldBeFalse();
    }

    private static Task YieldAsync() => ClientTraffic.YieldAsync(TestContext.Current.CancellationToken).AsTask();
}
