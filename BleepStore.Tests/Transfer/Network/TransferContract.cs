using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Transfer.Network;

/// <summary>What every kind of transfer does on a slow or unreliable line to another S3 server, and if that server throttles.</summary>
public abstract class TransferContract
{
    private protected const string FarBucket = "far";

    private const int MiB = 1 << 20;

    private readonly Stack<IAsyncDisposable> _owned = [];

    /// <summary>True if the data comes from the far server, so that a failure repeats almost none of it.</summary>
    protected virtual bool IsDownload => false;

    private protected static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_slow_line_carries_the_data_once()
    {
        var (share, _) = await RunAsync(MiB, line => line.Speed = new BandwidthLimiter(2 * MiB, TimeProvider.System));

        share.ShouldBeInRange(1, 1.1);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task It_finishes_with_a_reset_every_12_MiB()
    {
        var (share, resets) = await RunAsync(26 * MiB, line => line.ResetEvery(12 * MiB));

        resets.ShouldBeGreaterThanOrEqualTo(2);
        share.ShouldBeInRange(1, IsDownload ? 1.2 : 4);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task It_finishes_after_an_outage()
    {
        var outage = TimeSpan.FromSeconds(0.5);
        var (_, resets) = await RunAsync(2 * MiB, line =>
            line.After(MiB, () => line.CutFor(outage, TimeProvider.System))
        );

        resets.ShouldBe(1);
    }

    [Fact]
    [Part(Parts.Slow)]
    public Task It_finishes_with_a_provider_that_limits_requests() =>
        RunThrottledAsync(provider => provider.LimitRequests(perSecond: 20, burst: 2));

    [Fact]
    [Part(Parts.Slow)]
    public Task It_finishes_with_a_provider_that_limits_connections() =>
        RunThrottledAsync(provider => provider.LimitConnections());

    /// <summary>Sets up while the line is healthy. Returns the transfer, which also verifies the data.</summary>
    protected abstract Task<Func<Task>> PrepareAsync(TestServer far, Uri line, byte[] data);

    /// <summary>Disposes a resource at the end of the test, before the line and the far server.</summary>
    private protected T Own<T>(T resource)
        where T : IAsyncDisposable
    {
        _owned.Push(resource);
        return resource;
    }

    private async Task<(double Share, int Resets)> RunAsync(int bytes, Action<UnreliableLine> spoil)
    {
        await using var far = await TestServer.StartAsync(options => options.Set("server.buckets.0", FarBucket));
        await using var line = new UnreliableLine(far.Endpoint);
        try
        {
            var transfer = await PrepareAsync(far, line.Url, SeededBytes.Create(bytes, seed: 83));
            var before = CountBytes();
            spoil(line);
            await transfer().WaitAsync(TestTimeout.Limit, Token);
            return ((double)(CountBytes() - before) / bytes, line.Resets);
        }
        finally
        {
            await DisposeOwnedAsync();
        }

        long CountBytes() => IsDownload ? line.Down : line.Up;
    }

    private async Task RunThrottledAsync(Action<ThrottlingProxy> limit)
    {
        await using var far = await TestServer.StartAsync(options => options.Set("server.buckets.0", FarBucket));
        await using var provider = await ThrottlingProxy.StartAsync(far.Endpoint);
        try
        {
            var transfer = await PrepareAsync(far, provider.Url, SeededBytes.Create(9 * MiB, seed: 96));
            limit(provider);
            await transfer().WaitAsync(TestTimeout.Limit, Token);
            provider.Rejected.ShouldBePositive();
        }
        finally
        {
            await DisposeOwnedAsync();
        }
    }

    private async Task DisposeOwnedAsync()
    {
        while (_owned.TryPop(out var resource))
            await resource.DisposeAsync();
    }
}
