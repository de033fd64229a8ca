using Amazon.S3;
using BleepStore.Api.CommandLine;
using BleepStore.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using static BleepStore.Tests.Testing.ServerShortcuts;

namespace BleepStore.Tests.EndToEnd.AwsSettings;

/// <summary>Uses each client that BleepStore creates for its own server. It needs a new process, because the AWS SDK reads its settings once.</summary>
internal static class OwnClientWorker
{
    public const string Word = "own-clients";

    /// <summary>Fails if a request fails. Prints the retry and checksum settings of each client that is handed to users.</summary>
    public static async Task<int> RunAsync(TextWriter output)
    {
        await using var s3 = await BleepStoreServer.StartAsync(cancellationToken: Token);
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Configuration["ConnectionStrings:store"] = s3.GetConnectionString();
        builder.AddBleepStoreClient("store");
        using var application = builder.Build();

        foreach (var client in new[] { s3.Client, application.Services.GetRequiredService<IAmazonS3>() })
        {
            await UseAsync(s3, client);
            var config = client.Config;
            await output.WriteLineAsync(
                $"{config.RetryMode} {config.MaxErrorRetry} {config.RequestChecksumCalculation} {config.ResponseChecksumValidation}",
                CancellationToken.None
            );
        }

        string[][] commands =
        [
            ["bucket", "create", "photos"],
            ["bucket", "list"],
            ["bucket", "delete", "photos"],
        ];
        foreach (var command in commands)
        {
            var exitCode = await CommandLineApp.RunAsync(
                [.. command, "--url", s3.Endpoint.AbsoluteUri],
                new Dictionary<string, string>(),
                TextWriter.Null,
                output
            );
            exitCode.ShouldBe(ExitCodes.Success);
        }

        // After a request for the wrong region, the SDK can retry with the right one.
        s3.Requests.Where(request => request.Bucket == "photos")
            .ShouldAllBe(request => request.Status < 300 && request.AccessKey == s3.AccessKey);
        return 0;
    }

    private static async Task UseAsync(BleepStoreServer s3, IAmazonS3 client)
    {
        await client.PutBucketAsync("photos", Token);
        await client.PutObjectAsync(
            new()
            {
                BucketName = "photos",
                Key = "a",
                ContentBody = "hello",
            },
            Token
        );
        using var stored = await client.GetObjectAsync("photos", "a", Token);
        using var reader = new StreamReader(stored.ResponseStream);
        (await reader.ReadToEndAsync(Token)).ShouldBe("hello");

        using var http = s3.CreateHttpClient();
        var url = await client.GetPreSignedURLAsync(Presign("a"));
        url.ShouldStartWith($"{s3.Endpoint}photos/a?");
        (await http.GetStringAsync(url, Token)).ShouldBe("hello");

        await client.DeleteObjectsAsync(new() { BucketName = "photos", Objects = [new() { Key = "a" }] }, Token);
        await client.DeleteBucketAsync("photos", Token);
    }
}
