using System.IO.Compression;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Tests.Support.Servers;
using Microsoft.AspNetCore.Http;

namespace BleepStore.Tests.Transfer.Network;

/// <summary>What every kind of transfer does on a slow or unreliable line to another S3 server, and if that server throttles.</summary>
public abstract class TransferContract
{
    private protected const string FarBucket = "far";

    private const int MiB = 1 << 20;
    private const int SmallBytes = 300_000;

    // Fewer than the attempts of any request.
    private const int ErrorsPerTransfer = 3;

    private readonly Stack<IAsyncDisposable> _owned = [];

    public static TheoryData<int> ErrorGroups =>
        [.. Enumerable.Range(0, RetryableErrorsTests.Retryable.Chunk(ErrorsPerTransfer).Count())];

    /// <summary>True if the data comes from the far server, so that a failure repeats almost none of it.</summary>
    protected virtual bool IsDownload => false;

    /// <summary>The headers of the object to transfer.</summary>
    private protected (string Name, string Value)[] ObjectHeaders { get; private set; } = [];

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

    [Fact]
    [Part(Parts.Slow)]
    public Task It_repeats_a_request_after_a_retryable_error() => RunWithErrorsAsync([new(409, "OperationAborted")]);

    [Theory]
    [Part(Parts.Matrix)]
    [MemberData(nameof(ErrorGroups))]
    public Task It_repeats_a_request_after_each_retryable_error(int group) =>
        RunWithErrorsAsync(RetryableErrorsTests.Retryable.Chunk(ErrorsPerTransfer).ElementAt(group));

    [Fact]
    [Part(Parts.Slow)]
    public async Task It_keeps_the_stored_bytes_with_a_provider_that_decompresses_gzip()
    {
        using var zipped = new MemoryStream();
        await using (var gzip = new GZipStream(zipped, CompressionLevel.Fastest, leaveOpen: true))
            await gzip.WriteAsync(SeededBytes.Create(SmallBytes, seed: 101), Token);
        ObjectHeaders = [("content-encoding", "gzip")];
        await using var far = await TestServer.StartAsync(options => options.Set("server.buckets.0", FarBucket));
        await using var provider = await DecompressingProxy.StartAsync(far.Endpoint);
        try
        {
            var transfer = await PrepareAsync(FarServer.Of(far), provider.Url, zipped.ToArray());
            await transfer().WaitAsync(TestTimeout.Limit, Token);
        }
        finally
        {
            await DisposeOwnedAsync();
        }
    }

    [Fact]
    [Part(Parts.Matrix)]
    public async Task It_finishes_with_a_MinIO_at_its_request_limit()
    {
        await using var minio = await TroubledMinio.StartWithRequestLimitAsync();
        await RunWithMinioAsync(minio, 9 * MiB, mustBeRejected: true);
    }

    [Fact]
    [Part(Parts.Matrix)]
    public async Task It_finishes_with_a_MinIO_that_has_lost_write_quorum_for_a_while()
    {
        await using var minio = await TroubledMinio.StartWithFailingDrivesAsync();

        // MinIO closes the connection of a large upload that it cannot store, which would hide its response.
        await RunWithMinioAsync(minio, SmallBytes, mustBeRejected: !IsDownload);
    }

    /// <summary>Sets up while the line is healthy. Returns the transfer, which also verifies the data.</summary>
    private protected abstract Task<Func<Task>> PrepareAsync(FarServer far, Uri line, byte[] data);

    /// <summary>Stores the object to transfer under the key <c>k</c>.</summary>
    private protected async Task<PutObjectResponse> PutAsync(IAmazonS3 client, string bucket, byte[] data)
    {
        using var content = new MemoryStream(data);
        var request = new PutObjectRequest
        {
            BucketName = bucket,
            Key = "k",
            InputStream = content,
            UseChunkEncoding = false,
        };
        foreach (var (name, value) in ObjectHeaders)
            request.Headers[name] = value;
        return await client.PutObjectAsync(request, Token);
    }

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
            var transfer = await PrepareAsync(FarServer.Of(far), line.Url, SeededBytes.Create(bytes, seed: 83));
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

    private async Task RunWithErrorsAsync(Refusal[] errors)
    {
        var left = new Queue<Refusal>(errors);
        await RunThrottledAsync(
            provider => provider.Rule = request => MovesData(request) && left.TryDequeue(out var error) ? error : null,
            SmallBytes
        );
        left.ShouldBeEmpty();

        bool MovesData(HttpRequest request) =>
            IsDownload
                ? HttpMethods.IsGet(request.Method)
                    && request.Query.Keys.All(name => name == "x-id")
                    && request.Path.Value!.Split('/') is [.., "k"] or [_, _, _, "packs", ..]
                : request.ContentLength >= SmallBytes;
    }

    private async Task RunWithMinioAsync(TroubledMinio minio, int bytes, bool mustBeRejected)
    {
        await minio.Far.Client.PutBucketAsync(FarBucket, Token);
        await using var observer = await ThrottlingProxy.StartAsync(minio.Far.Endpoint);
        try
        {
            var transfer = await PrepareAsync(minio.Far, observer.Url, SeededBytes.Create(bytes, seed: 101));
            await minio.BeginTroubleAsync();
            var running = transfer();
            await TestTimeout.UntilAsync(() => running.IsCompleted || observer.RejectedUpstream >= 2);
            await minio.EndTroubleAsync();
            await running.WaitAsync(TestTimeout.Limit, Token);
            observer.RejectedUpstream.ShouldBeGreaterThanOrEqualTo(mustBeRejected ? 2 : 0);
        }
        finally
        {
            await DisposeOwnedAsync();
        }
    }

    private async Task RunThrottledAsync(Action<ThrottlingProxy> limit, int bytes = 9 * MiB)
    {
        await using var far = await TestServer.StartAsync(options => options.Set("server.buckets.0", FarBucket));
        await using var provider = await ThrottlingProxy.StartAsync(far.Endpoint);
        try
        {
            var transfer = await PrepareAsync(FarServer.Of(far), provider.Url, SeededBytes.Create(bytes, seed: 96));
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
