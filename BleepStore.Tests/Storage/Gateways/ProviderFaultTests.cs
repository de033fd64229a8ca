using BleepStore.Storage;
using BleepStore.Storage.Gateways;

namespace BleepStore.Tests.Storage.Gateways;

/// <summary>When a provider is slow, busy, interrupted or unavailable, every call ends, no partial blob remains, and no restart is needed.</summary>
public abstract class ProviderFaultTests : IAsyncLifetime
{
    private const int Large = (2 * BlobUpload.DefaultPartSize) + 12_345;

    private static readonly Backoff Quick = new(TimeSpan.FromMilliseconds(5), TimeSpan.FromMilliseconds(40));
    private static readonly ProviderTimeouts Short = new()
    {
        Requests = TransferLimits.Request with { Attempts = 4, Delays = Quick },
        InFlightGrace = TimeSpan.Zero,
    };

    private readonly BlobIdSource _ids = new(node: 0, boot: 1);
    private FaultProxy _proxy = null!;
    private IBlobProvider _provider = null!;
    private GatewayObjectStorage _storage = null!;

    private protected static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _proxy = new FaultProxy(await StartAsync());
        _provider = Connect(_proxy.Endpoint, ProviderContract.NewPrefix());
        _storage = await GatewayObjectStorage.OpenAsync(_provider, Token, Short);
        await _storage.ClaimAsync(new string('a', 32), 1, Token);
    }

    public async ValueTask DisposeAsync()
    {
        await _storage.DisposeAsync();
        await _proxy.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    [Theory]
    [InlineData(1000)]
    [InlineData(Large)]
    public async Task A_request_to_a_briefly_busy_provider_is_retried(int length)
    {
        _proxy.BeBusy(2);
        var blob = await WriteAsync(length);
        _proxy.BeBusy(2);
        await ShouldReadAsync(blob);
    }

    [Theory]
    [InlineData(1000)]
    [InlineData(Large)]
    public async Task An_interrupted_upload_is_retried_from_the_failed_part(int length)
    {
        foreach (var after in new[] { 1, length / 2, length })
        {
            _proxy.CutRequestAfter(after);
            await ShouldReadAsync(await WriteAsync(length));
        }

        _proxy.Cuts.ShouldBe(3);
        (await CountAsync()).ShouldBe(3);
    }

    [Theory]
    [InlineData(1000)]
    [InlineData(Large)]
    public async Task A_write_whose_response_was_lost_is_applied_once(int length)
    {
        // Lose each response in turn, from the start of the multipart upload to its completion.
        for (var after = 1; _proxy.Cuts < (length == Large ? 3 : 1); after += 150)
        {
            _proxy.CutResponseAfter(after);
            await ShouldReadAsync(await WriteAsync(length));
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_deletion_is_repeated_only_if_no_other_store_has_claimed_the_location(bool isOwned)
    {
        var blob = await WriteAsync(1000);
        _storage.OwnerFile.GuardRetries(_ => ValueTask.FromResult(isOwned));
        _proxy.BeBusy(1);

        var deletion = _storage.DeleteAsync(blob, Token).AsTask();

        await (isOwned ? deletion : Should.ThrowAsync<StorageUnavailableException>(deletion));
        (await CountAsync()).ShouldBe(isOwned ? 0 : 1);
    }

    [Fact]
    public async Task An_interrupted_download_resumes_at_its_offset()
    {
        var blob = await WriteAsync(Large);
        foreach (var after in new[] { 1, 70_000, Large / 2, Large - 10 })
        {
            _proxy.CutResponseAfter(after);
            await ShouldReadAsync(blob);
        }

        _proxy.Cuts.ShouldBe(4);
    }

    [Theory]
    [InlineData(nameof(ProviderFaultMode.Busy), true)]
    [InlineData(nameof(ProviderFaultMode.Away), false)]
    public async Task Every_call_fails_during_a_provider_outage_and_succeeds_afterward(string mode, bool isThrottled)
    {
        _storage = await GatewayObjectStorage.OpenAsync(
            _provider,
            Token,
            Short with
            {
                Requests = Short.Requests with { Throttling = TimeSpan.FromMilliseconds(40) },
            }
        );
        var blob = await WriteAsync(100_000);
        _proxy.Mode = Enum.Parse<ProviderFaultMode>(mode);
        Func<Task>[] calls =
        [
            () => WriteAsync(1000),
            () => WriteAsync(Large),
            () => ShouldReadAsync(blob),
            async () => await _storage.DeleteAsync(blob, Token),
            async () => await _storage.CopyAsync(blob, 0, blob.Length, new BlobAddress("b", "k", _ids.Next()), Token),
            CountAsync,
        ];
        foreach (var call in calls)
        {
            var refusal = await Should.ThrowAsync<StorageUnavailableException>(call);
            refusal.IsThrottled.ShouldBe(isThrottled, refusal.ToString());
        }

        var check = _storage.CheckHealthAsync(Token).AsTask();
        await (isThrottled ? check : Should.ThrowAsync<StorageUnavailableException>(check));

        // The next turn can be further away than the short limit above.
        _proxy.Mode = ProviderFaultMode.None;
        _storage = await GatewayObjectStorage.OpenAsync(_provider, Token, Short);
        await ShouldReadAsync(blob);
        await ShouldReadAsync(await WriteAsync(Large));
        (await CountAsync()).ShouldBe(2);
    }

    [Fact]
    public async Task A_provider_outage_during_an_upload_leaves_no_blob()
    {
        var source = new TestSource(Large, 100_000)
        {
            BeforeRead = (position, _) =>
            {
                _proxy.Mode = position > Large * 3 / 4 ? ProviderFaultMode.Away : ProviderFaultMode.None;
                return ValueTask.CompletedTask;
            },
        };
        await Should.ThrowAsync<StorageUnavailableException>(async () =>
            await _storage.WriteAsync(new BlobAddress("b", "k", _ids.Next()), source, Large, Token)
        );

        _proxy.Mode = ProviderFaultMode.None;
        (await CountAsync()).ShouldBe(0);

        // The next write has the failed upload aborted.
        await WriteAsync(1000);
        await TestTimeout.UntilAsync(async () => await CountUploadsAsync() == 0);
    }

    [Fact]
    public async Task Requests_to_an_unresponsive_provider_time_out()
    {
        var blob = await WriteAsync(100_000);
        var calls = new ProviderCalls(
            _provider,
            Short with
            {
                Requests = Short.Requests with { Attempts = 2, Stall = TimeSpan.FromMilliseconds(200) },
            },
            TimeProvider.System
        );
        _proxy.Mode = ProviderFaultMode.Silent;
        await Should.ThrowAsync<StorageUnavailableException>(async () =>
            await ProviderReadStream.OpenAsync(_provider, calls, blob, ObjectLocator.Of(blob), 0, 1, Token)
        );
        var id = _ids.Next();
        await Should.ThrowAsync<StorageUnavailableException>(async () =>
            await new BlobUpload(_provider, calls, new NewObject(id.ToString()), new FramedEncoder(id), Large)
            {
                Abandoned = new(calls),
            }.RunAsync(new TestSource(Large), Token)
        );

        _proxy.Mode = ProviderFaultMode.None;
        await ShouldReadAsync(blob);
        (await CountAsync()).ShouldBe(1);
    }

    [Fact]
    public async Task A_silent_provider_fails_requests_without_waiting_for_their_timeouts()
    {
        var blob = await WriteAsync(100_000);

        // On this clock, the timeouts never fire.
        var time = new FastForwardTimeProvider();
        var calls = new ProviderCalls(_provider, new ProviderTimeouts(), time);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Token);
        stop.CancelAfter(TestTimeout.Limit);
        _proxy.Mode = ProviderFaultMode.Silent;

        await Should.ThrowAsync<StorageUnavailableException>(async () =>
            await ProviderReadStream.OpenAsync(_provider, calls, blob, ObjectLocator.Of(blob), 0, 1, stop.Token)
        );

        time.Elapsed.ShouldBe(TimeSpan.FromSeconds(10));
    }

    [Fact]
    public async Task Requests_whose_response_stalls_after_the_headers_time_out()
    {
        await using var proxy = new SilentProxy(_proxy.Endpoint.Port);
        var prefix = ProviderContract.NewPrefix();
        await using var storage = await GatewayObjectStorage.OpenAsync(Connect(_proxy.Endpoint, prefix), Token, Short);
        await storage.ClaimAsync(new string('a', 32), 1, Token);
        var blob = await storage.WriteAsync(
            new BlobAddress("b", "k", _ids.Next()),
            new TestSource(100_000),
            100_000,
            Token
        );
        await using var provider = Connect(proxy.Endpoint, prefix);
        var calls = new ProviderCalls(
            provider,
            Short with
            {
                Requests = Short.Requests with { Attempts = 1, Stall = TimeSpan.FromMilliseconds(500) },
            },
            TimeProvider.System
        );

        proxy.StallBodies();
        Task[] requests =
        [
            ProviderReadStream.OpenAsync(provider, calls, blob, ObjectLocator.Of(blob), 0, 1, Token).AsTask(),
            calls.ReadSmallObjectAsync("missing", 100, Token),
            calls.RunAsync(token => provider.ListAsync(null, token), Token),
        ];

        foreach (var request in requests)
            await Should.ThrowAsync<IOException>(request.WaitAsync(TestTimeout.Limit, Token));
    }

    [Fact]
    public async Task A_canceled_call_returns_immediately()
    {
        _proxy.Mode = ProviderFaultMode.Silent;
        using var cancellation = new CancellationTokenSource(TimeSpan.FromMilliseconds(50));
        await Should.ThrowAsync<OperationCanceledException>(async () =>
            await _storage.DeleteAsync(new StoredBlob(_ids.Next(), _storage.Name, "", 1, 5), cancellation.Token)
        );
    }

    /// <summary>Ensures that the provider is running and returns its address.</summary>
    private protected abstract ValueTask<Uri> StartAsync();

    private protected abstract IBlobProvider Connect(Uri endpoint, string prefix);

    private async Task<StoredBlob> WriteAsync(int length) =>
        await _storage.WriteAsync(
            new BlobAddress("b", "k", _ids.Next()),
            new TestSource(length, 100_000),
            length,
            Token
        );

    private async Task ShouldReadAsync(StoredBlob blob)
    {
        await using var stream = await _storage.OpenAsync(blob, 0, blob.Length, Token);
        var bytes = new byte[blob.Length];
        await stream!.ReadExactlyAsync(bytes, Token);
        bytes.AsSpan().SequenceEqual(TestBytes.Make(blob.Length)).ShouldBeTrue();
    }

    private async Task<int> CountUploadsAsync()
    {
        var count = 0;
        await _provider.AbortUploadsAsync(CountAndKeep, next: null, Token);
        return count;

        bool CountAndKeep(string name, DateTimeOffset? initiated)
        {
            count++;
            return false;
        }
    }

    private async Task<int> CountAsync()
    {
        var count = 0;
        await foreach (var _ in _storage.ListAsync(Token))
        {
            count++;
        }

        return count;
    }
}
