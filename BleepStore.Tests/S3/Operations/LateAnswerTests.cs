using BleepStore.Metadata;
using BleepStore.Metadata.Memory;
using BleepStore.S3.Content.Reading;
using BleepStore.S3.Content.Writing;
using BleepStore.S3.Operations;
using BleepStore.S3.Pipeline;
using BleepStore.S3.Pipeline.Admission;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Storage;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Tests.S3.Operations;

/// <summary>Slow copies and completions: white space keeps the connection alive, and an error is returned in the body of a 200 response.</summary>
public sealed class LateAnswerTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_slow_copy_is_kept_alive_with_white_space_and_succeeds()
    {
        var (host, storage) = await StartAsync();
        await using var _ = host;
        var bucket = await TestBucket.CreateAsync(host);
        await bucket.PutAsync("source", "Hello");
        var gate = new TaskCompletionSource();
        storage.Gate = gate.Task;
        using var connection = await SendCopyAsync(bucket);
        var head = await connection.ReadUntilAsync(" \r\n"u8.ToArray(), Token);
        gate.SetResult();
        var response = RawResponse.Parse([.. head, .. await connection.ReadToEndAsync(Token)], "PUT");
        response.Status.ShouldBe(200);
        response.IsWhole.ShouldBeTrue();
        response.Header("Content-Type").ShouldBe("application/xml");
        response.Text.ShouldStartWith("<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n ");
        response.Element("ETag").ShouldBe("\"8b1a9953c4611296a827abf8c47804d7\"");
        (await bucket.GetAsync("copy")).Text.ShouldBe("Hello");
    }

    [Fact]
    public async Task A_late_error_is_returned_in_the_body()
    {
        var (host, storage) = await StartAsync();
        await using var _ = host;
        var bucket = await TestBucket.CreateAsync(host);
        await bucket.PutAsync("source", "Hello");
        var gate = new TaskCompletionSource();
        storage.Gate = gate.Task;
        using var connection = await SendCopyAsync(bucket);
        var head = await connection.ReadUntilAsync(" \r\n"u8.ToArray(), Token);
        storage.Failure = new StorageFullException("It is full.");
        gate.SetResult();
        var response = RawResponse.Parse([.. head, .. await connection.ReadToEndAsync(Token)], "PUT");
        response.Status.ShouldBe(200);
        response.ErrorCode.ShouldBe("InsufficientStorage");
        storage.Failure = null;
        (await bucket.HeadAsync("copy")).Status.ShouldBe(404);
    }

    [Fact]
    public async Task An_early_error_has_its_own_status_code()
    {
        var (host, storage) = await StartAsync(TimeSpan.FromMinutes(1));
        await using var _ = host;
        var bucket = await TestBucket.CreateAsync(host);
        await bucket.PutAsync("source", "Hello");
        storage.Failure = new StorageFullException("It is full.");
        var response = await bucket.CopyAsync("source", "copy");
        response.Status.ShouldBe(507);
        response.ErrorCode.ShouldBe("InsufficientStorage");
        (await bucket.PutAsync("other", "Hello")).Status.ShouldBe(507);
    }

    [Fact]
    public async Task A_client_that_disconnects_during_a_copy_leaves_nothing_behind()
    {
        var (host, storage) = await StartAsync();
        var bucket = await TestBucket.CreateAsync(host);
        await bucket.PutAsync("source", "Hello");
        storage.Gate = new TaskCompletionSource().Task;
        using (var connection = await SendCopyAsync(bucket))
        {
            await connection.ReadUntilAsync(" \r\n"u8.ToArray(), Token);
        }

        // Shutdown waits for requests in flight, so it completes only if the abandoned copy was canceled.
        await host.DisposeAsync();
        var blobs = 0;
        await foreach (var _ in storage.ListAsync(Token))
        {
            blobs++;
        }

        blobs.ShouldBe(1);
    }

    [Fact]
    public async Task Synchronous_work_does_not_block_the_deferred_response()
    {
        using var answered = new ManualResetEventSlim();
        await using var metadata = new MemoryMetadataStore();
        var damage = new CorruptionReporter(
            metadata,
            new CorruptionCounters(),
            NullLogger<CorruptionReporter>.Instance
        );
        var response = new DeferredResponses(damage, NullLogger<DeferredResponses>.Instance).Start(
            "id",
            "bucket",
            "key",
            HeldContent.None,
            () => Task.FromResult(answered.Wait(TestTimeout.Limit, Token) ? S3Response.Ok() : S3Response.NoContent())
        );
        answered.Set();
        (await response.Deferred!).Status.ShouldBe(200);
    }

    private static async Task<RawConnection> SendCopyAsync(TestBucket bucket)
    {
        var request = bucket.Request("PUT", "copy").With("x-amz-copy-source", $"{bucket.Name}/source");
        TestBucket.Signer().SignHeader(request, TimeProvider.System.GetUtcNow());
        var connection = await RawConnection.OpenAsync(bucket.Host.Endpoint, Token);
        await connection.WriteAsync(request.ToBytes(), Token);
        return connection;
    }

    private static async Task<(S3TestHost Host, GatedStorage Storage)> StartAsync(TimeSpan? interval = null)
    {
        GatedStorage? storage = null;
        var host = await S3TestHost.StartAsync(TestEngines.Memory, services =>
        {
            var inner = (IObjectStorage)
                services.Last(service => service.ServiceType == typeof(IObjectStorage)).ImplementationInstance!;
            services.AddSingleton<IObjectStorage>(storage = new GatedStorage(inner));
            services.AddSingleton(new InlineLimit(0));
            services.AddSingleton(provider => new S3ResponseWriter(
                provider.GetRequiredService<RequestAdmission>(),
                TimeProvider.System,
                provider.GetRequiredService<CorruptionReporter>(),
                NullLogger<S3ResponseWriter>.Instance
            )
            {
                KeepAliveInterval = interval ?? TimeSpan.FromMilliseconds(5),
            });
        });
        return (host, storage!);
    }
}
