using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using static BleepStore.Tests.Testing.ServerShortcuts;

namespace BleepStore.Tests.Testing;

/// <summary>Code that was written for AWS works with the clients of the test server and of the Aspire package.</summary>
public sealed class ProductionClientTests
{
    [Theory]
    [InlineData("us-east-1", false, false)]
    [InlineData("eu-west-1", false, true)]
    [InlineData("eu-central-1", true, false)]
    [InlineData("basement", true, true)]
    public async Task A_bucket_is_created_and_presigned_URLs_work(string region, bool isHttps, bool isAspire)
    {
        await using var s3 = await BleepStoreServer.StartAsync(new() { Region = region, Https = isHttps }, Token);
        using var host = CreateHost(s3.GetConnectionString("photos"));
        using var http = s3.CreateHttpClient();
        var client = (AmazonS3Client)(isAspire ? host.Services.GetRequiredService<IAmazonS3>() : s3.Client);

        await client.PutBucketAsync("photos", Token);
        await ((IAmazonS3)client).EnsureBucketExistsAsync("films");
        await s3.PutAsync("a");

        s3.Endpoint.Scheme.ShouldBe(isHttps ? "https" : "http");
        foreach (var url in PresignSynchronously(client).Append(await client.GetPreSignedURLAsync(Presign("a"))))
            (await http.GetStringAsync(url, Token)).ShouldBe("hello");
        var form = await client.CreatePresignedPostAsync(
            new()
            {
                BucketName = "photos",
                Key = "b",
                Expires = Presign("b").Expires,
            }
        );
        form.Url.ShouldStartWith(s3.Endpoint.AbsoluteUri);
    }

    [Fact]
    public async Task A_region_that_the_request_names_is_sent_unchanged()
    {
        await using var s3 = await StartAsync(("server.region", "eu-central-1"));
        var request = new PutBucketRequest { BucketName = "films", BucketRegion = S3Region.USWest2 };

        var error = await Should.ThrowAsync<AmazonS3Exception>(() => s3.Client.PutBucketAsync(request, Token));

        error.ErrorCode.ShouldBe("IllegalLocationConstraintException");
    }

    [Fact]
    public async Task A_client_rejects_any_certificate_but_the_pinned_one()
    {
        await using var s3 = await BleepStoreServer.StartAsync(new() { Https = true }, Token);
        using var host = CreateHost(s3.GetConnectionString()[..^64] + new string('0', 64));

        var error = await Should.ThrowAsync<HttpRequestException>(() =>
            host.Services.GetRequiredService<IAmazonS3>().ListBucketsAsync(Token)
        );

        error.HttpRequestError.ShouldBe(HttpRequestError.SecureConnectionError);
    }

    private static string[] PresignSynchronously(AmazonS3Client client) =>
        [
            client.GetPreSignedURL(Presign("a")),
            ((IAmazonS3)client).GeneratePreSignedURL("photos", "a", Presign("a").Expires!.Value, null),
        ];

    private static IHost CreateHost(string connection)
    {
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Configuration["ConnectionStrings:photos"] = connection;
        builder.AddBleepStoreClient("photos", configureClient: config => config.MaxErrorRetry = 0);
        return builder.Build();
    }
}
