using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using BleepStore.Emulators;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Support.Servers;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>The services outside the store: an S3 provider for gateways and tiers, and a webhook. Each starts only if the run needs it.</summary>
internal sealed class Surroundings : IAsyncDisposable
{
    public const string ProviderBucket = "provider";

    private readonly ConcurrentDictionary<string, bool> _notified = new(StringComparer.Ordinal);
    private WebApplication? _sink;
    private volatile bool _isSinkDown;

    public TestServer? Provider { get; private set; }

    /// <summary>The way to the provider's tiers. Gateways connect directly, so that an outage affects only the tier.</summary>
    public FaultProxy? TierLink { get; private set; }

    public QuotaProxy? TierQuota { get; private set; }

    public string? SinkUrl => _sink?.Urls.First();

    public bool IsSinkDown
    {
        get => _isSinkDown;
        set => _isSinkDown = value;
    }

    public async Task StartProviderAsync()
    {
        // The AWS SDK signs with the real time, so the provider keeps it too.
        Provider = await TestServer.StartAsync(options =>
        {
            options.Set("server.buckets.0", ProviderBucket);
            Site.MakeQuiet(options);
        });
        TierQuota = await QuotaProxy.StartAsync(Provider.Endpoint);
        TierLink = new FaultProxy(TierQuota.Endpoint);
    }

    public Task StartSinkAsync()
    {
        _sink = LoopbackServer.Create(0, ReceiveAsync);
        return _sink.StartAsync(TestContext.Current.CancellationToken);
    }

    public bool HasEventOf(string requestId) => _notified.ContainsKey(requestId);

    public async ValueTask DisposeAsync()
    {
        foreach (
            var service in new IAsyncDisposable?[] { TierLink, TierQuota, Provider, _sink }.OfType<IAsyncDisposable>()
        )
        {
            await service.DisposeAsync();
        }
    }

    private async Task ReceiveAsync(HttpContext context)
    {
        if (IsSinkDown)
        {
            context.Response.StatusCode = StatusCodes.Status503ServiceUnavailable;
            return;
        }

        var message = await JsonNode.ParseAsync(context.Request.Body, cancellationToken: context.RequestAborted);
        if ((string?)message?["Records"]?[0]?["responseElements"]?["x-amz-request-id"] is { } requestId)
        {
            _notified[requestId] = true;
        }
    }
}
