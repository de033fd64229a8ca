using System.Collections.Concurrent;
using System.Net;
using Amazon.Runtime;
using Amazon.S3;
using BleepStore.Storage;
using BleepStore.Storage.Aws;
using BleepStore.Storage.CloudCredentials;
using BleepStore.Storage.Gateways;
using BleepStore.Tests.Events.Brokers;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Tests.Storage.Gateways;

/// <summary>How long provider requests are retried with the default settings.</summary>
public sealed class ProviderRetryPolicyTests
{
    private readonly FastForwardTimeProvider _time = new();

    [Fact]
    public async Task Throttling_is_retried_with_backoff_for_a_minute()
    {
        (await FailAsync(HttpStatusCode.ServiceUnavailable, "SlowDown")).IsThrottled.ShouldBeTrue();
        _time.Elapsed.TotalSeconds.ShouldBeInRange(60, 65);
        _time.Delays.Count.ShouldBeInRange(15, 30);
    }

    [Theory]
    [InlineData(HttpStatusCode.InternalServerError, "InternalError", null, 4)]
    [InlineData(HttpStatusCode.Forbidden, "AccessDenied", null, 0)]
    [InlineData(HttpStatusCode.ServiceUnavailable, "SlowDown", 1, 0)]
    public async Task Other_errors_and_single_attempt_requests_fail_sooner(
        HttpStatusCode status,
        string code,
        int? attempts,
        int retries
    )
    {
        await FailAsync(status, code, attempts);
        _time.Delays.Count.ShouldBe(retries);
    }

    [Theory]
    [InlineData(500, 60)]
    [InlineData(503, 60)]
    [InlineData(404, 10)]
    public async Task A_background_copy_is_retried_without_limit_only_while_the_whole_provider_fails(
        int probeStatus,
        int expectedAttempts
    )
    {
        await using var receiver = await HttpReceiver.StartAsync(context =>
        {
            context.Response.StatusCode = probeStatus;
            return Task.CompletedTask;
        });
        var access = new S3Access(receiver.Urls.First(), "us-east-1", new BasicAWSCredentials("key", "secret"));
        await using var provider = new S3BlobProvider(
            access.Connect(TestTimeout.Limit, retries: 0, usePathStyle: true),
            "bucket",
            ""
        );
        var copy = BackgroundCopy.Begin(BackgroundCopy.Move, new LineRate(bytesPerSecond: 0, _time));
        var calls = new ProviderCalls(provider, new ProviderTimeouts(), _time).ForData;
        var attempts = 0;

        await calls
            .RunAsync(
                _ => ++attempts < 60 ? Task.FromException(new HttpRequestException()) : Task.CompletedTask,
                TestContext.Current.CancellationToken
            )
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

        attempts.ShouldBe(expectedAttempts);
        copy.Interruptions.ShouldBePositive();
    }

    [Fact]
    public async Task A_reload_just_before_the_SDK_signs_a_request_does_not_change_its_key()
    {
        var keys = new ConcurrentQueue<string>();
        await using var receiver = await HttpReceiver.StartAsync(context =>
        {
            var key = context.Request.Headers.Authorization.ToString().Split('=', '/')[1];
            keys.Enqueue(key);
            context.Response.StatusCode = key == "old" ? 204 : 403;
            return Task.CompletedTask;
        });
        var secret = new RotatingSecret(RotatingSecret.Join(["old", "secret"]), () =>
            (RotatingSecret.Join(["new", "secret"]), null)
        );
        var access = new S3Access(receiver.Urls.First(), "us-east-1", new RotatingAwsKeys(secret));
        await using var provider = new S3BlobProvider(
            access.Connect(TestTimeout.Limit, retries: 0, usePathStyle: true),
            "bucket",
            ""
        )
        {
            Secret = secret,
        };
        var policy = new ProviderCalls(provider, new ProviderTimeouts(), new FakeTimeProvider());

        await policy.RunAsync(
            token =>
            {
                secret.Reload();
                return provider.DeleteAsync("blob", token);
            },
            TestContext.Current.CancellationToken
        );
        await policy.RunAsync(token => provider.DeleteAsync("blob", token), TestContext.Current.CancellationToken);

        keys.ShouldBe(["old", "new", "old"]);
    }

    private Task<StorageUnavailableException> FailAsync(HttpStatusCode status, string code, int? attempts = null)
    {
        // The provider only classifies errors here, so it needs no client.
        var policy = new ProviderCalls(new S3BlobProvider(client: null!, "bucket", ""), new ProviderTimeouts(), _time);
        return Should.ThrowAsync<StorageUnavailableException>(() =>
            policy.RunAsync(
                _ => Task.FromException(new AmazonS3Exception(code) { StatusCode = status, ErrorCode = code }),
                TestContext.Current.CancellationToken,
                attempts: attempts
            )
        );
    }
}
