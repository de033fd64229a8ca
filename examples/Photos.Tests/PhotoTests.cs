using System.Net;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Testing;
using Microsoft.AspNetCore.Mvc.Testing;
using Xunit;

namespace Photos.Tests;

/// <summary>Tests the unchanged photo application. Each test gets its own S3 server.</summary>
public sealed class PhotoTests(WebApplicationFactory<Program> factory)
    : IClassFixture<WebApplicationFactory<Program>>,
        IAsyncLifetime
{
    private BleepStoreServer _s3 = null!;
    private HttpClient _web = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _s3 = await BleepStoreServer.StartAsync(new() { Buckets = ["photos"], Https = true }, Token);
        await _s3.SeedAsync("photos", Path.Join(AppContext.BaseDirectory, "seed"), Token);
        _web = factory
            .WithWebHostBuilder(web =>
            {
                web.UseSetting("ConnectionStrings:photos", _s3.GetConnectionString("photos"));
                web.UseSetting("Logging:LogLevel:Default", "None");
            })
            .CreateClient();
    }

    public ValueTask DisposeAsync() => _s3.DisposeAsync();

    [Fact]
    public async Task Serves_a_seeded_photo()
    {
        using var response = await _web.GetAsync("/sun.svg", Token);

        Assert.Equal("image/svg+xml", response.Content.Headers.ContentType?.MediaType);
    }

    [Fact]
    public async Task An_upload_publishes_an_event()
    {
        await UploadAsync("cat.jpg");

        var created = await _s3.WaitForEventAsync(e => e.Key == "cat.jpg", cancellationToken: Token);
        Assert.Equal("s3:ObjectCreated:Put", created.Name);
    }

    [Fact]
    public async Task Retries_a_throttled_upload()
    {
        _s3.Inject(S3Fault.SlowDown, "PutObject", times: 2);

        Assert.Equal(HttpStatusCode.Created, await UploadAsync("cat.jpg"));
        Assert.Equal([503, 503, 200], _s3.Requests.Select(r => r.Status));
    }

    [Fact]
    public async Task Repeats_an_upload_whose_response_was_lost()
    {
        _s3.Inject(S3Fault.LostResponse, "PutObject", key: "cat.jpg");

        Assert.Equal(HttpStatusCode.Created, await UploadAsync("cat.jpg"));
        Assert.Equal([200, 200], _s3.Requests.Select(r => r.Status));
    }

    [Fact]
    public async Task Does_not_pass_off_half_a_photo_as_complete()
    {
        _s3.Inject(S3Fault.TruncatedBody, "GetObject");

        await Assert.ThrowsAsync<HttpRequestException>(() => _web.GetAsync("/sun.svg", Token));
    }

    [Fact]
    public async Task A_slow_download_does_not_block_an_upload()
    {
        _s3.Inject(S3Fault.Delay(TimeSpan.FromHours(1)), "GetObject");
        var download = _web.GetAsync("/sun.svg", Token);

        Assert.Equal(HttpStatusCode.Created, await UploadAsync("cat.jpg"));
        Assert.False(download.IsCompleted);
        _web.CancelPendingRequests();
    }

    [Fact]
    public async Task A_bucket_policy_can_stop_uploads()
    {
        const string Policy = """
            { "Version": "2012-10-17", "Statement": [{ "Sid": "NoUploads", "Effect": "Deny", "Principal": "*",
              "Action": "s3:PutObject", "Resource": "arn:aws:s3:::photos/*" }] }
            """;
        await _s3.Client.PutBucketPolicyAsync("photos", Policy, Token);

        Assert.Equal(HttpStatusCode.InternalServerError, await UploadAsync("cat.jpg"));
        Assert.Contains("NoUploads", _s3.Requests.Single(r => r.Status == 403).Cause, StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_expired_photo_is_not_found()
    {
        var rule = new LifecycleRule
        {
            Status = LifecycleRuleStatus.Enabled,
            Filter = new(),
            Expiration = new() { Days = 30 },
        };
        await _s3.Client.PutLifecycleConfigurationAsync("photos", new() { Rules = [rule] }, Token);

        await _s3.AdvanceAsync(TimeSpan.FromDays(31), Token);

        using var response = await _web.GetAsync("/sun.svg", Token);
        Assert.Equal(HttpStatusCode.NotFound, response.StatusCode);
    }

    private async Task<HttpStatusCode> UploadAsync(string name)
    {
        using var photo = new StringContent("meow");
        using var response = await _web.PutAsync("/" + name, photo, Token);
        return response.StatusCode;
    }
}
