using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Api.CommandLine;
using BleepStore.Storage;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Storage.Gateways;

/// <summary>Tests crashes, integrity checks and startup failures of a server process on the S3 storage backend.</summary>
[Part(Parts.Processes)]
public sealed class AwsServerTests(TestServerFixture upstream) : IClassFixture<TestServerFixture>
{
    private const string Blobs = "blobs";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task A_server_killed_in_uploads_keeps_what_it_acknowledged_and_its_next_start_sweeps_the_rest()
    {
        const string prefix = "killed/";
        await upstream.Server.Client.PutBucketAsync(Blobs, Token);
        await using var server = await ServerProcess.StartAsync(OptionsFor(prefix), Token);
        using (var client = ProcessClient.Connect(server))
        {
            await client.PutBucketAsync(ProcessClient.Bucket, Token);
            await Task.WhenAll(
                Enumerable
                    .Range(0, 8)
                    .Select(number => ProcessClient.PutAsync(client, $"kept-{number}", (number * 1_000_000) + 5000))
            );

            // These bodies never end, so each has uploaded parts to the provider when the server is killed.
            using var stop = new CancellationTokenSource();
            var uploads = Enumerable
                .Range(0, 3)
                .Select(number => PutEndlessAsync(server, number, stop.Token))
                .ToArray();
            while ((await OpenUploadsAsync(prefix)).Count < uploads.Length)
            {
                await Task.Delay(20, Token);
            }

            await server.KillAsync(Token);
            await stop.CancelAsync();
            await Task.WhenAll(uploads)
                .ConfigureAwait(
                    ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext
                );
        }

        // A crash between the blob write and the commit leaves an unreferenced copy.
        var some = (await BlobsAsync(prefix))[0];
        await upstream.Server.Client.CopyObjectAsync(
            Blobs,
            some,
            Blobs,
            $"{prefix}{UnusedIdNear(some[prefix.Length..])}",
            Token
        );
        await server.RestartAsync(Token);
        using var again = ProcessClient.Connect(server);
        for (var number = 0; number < 8; number++)
        {
            await ProcessClient.ShouldHaveAsync(again, $"kept-{number}", (number * 1_000_000) + 5000);
        }

        while ((await OpenUploadsAsync(prefix)).Count > 0 || (await BlobsAsync(prefix)).Count > 8)
        {
            await Task.Delay(100, Token);
        }

        (await BlobsAsync(prefix)).Count.ShouldBe(8);
    }

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task Key_named_objects_are_readable_at_the_provider_and_crash_orphans_are_swept()
    {
        const string bucket = "named";
        var provider = upstream.Server.Client;
        await provider.PutBucketAsync(bucket, Token);
        await provider.PutBucketVersioningAsync(
            new PutBucketVersioningRequest
            {
                BucketName = bucket,
                VersioningConfig = new S3BucketVersioningConfig { Status = VersionStatus.Enabled },
            },
            Token
        );
        var environment = EnvironmentFor(prefix: null);
        (environment["BLEEPSTORE__STORAGE__AWS__BUCKET"], environment["BLEEPSTORE__STORAGE__AWS__NAMING"]) = (
            bucket,
            "key"
        );
        await using var server = await ServerProcess.StartAsync(
            new ServerProcessOptions { Environment = environment },
            Token
        );
        using (var client = ProcessClient.Connect(server))
        {
            await client.PutBucketAsync(ProcessClient.Bucket, Token);
            await ProcessClient.PutAsync(client, "small.txt", 10);
            await ProcessClient.PutAsync(client, "large.bin", 9_000_000);
        }

        foreach (var (key, length) in new[] { ("small.txt", 10), ("large.bin", 9_000_000) })
        {
            using var got = await provider.GetObjectAsync(bucket, $"{ProcessClient.Bucket}/{key}", Token);
            using var bytes = new MemoryStream();
            await got.ResponseStream.CopyToAsync(bytes, Token);
            bytes.ToArray().AsSpan().SequenceEqual(TestBytes.Make(length)).ShouldBeTrue();
        }

        // A crash between the blob write and the commit leaves an unreferenced version, which other programs would read.
        await server.KillAsync(Token);
        var orphan = new PutObjectRequest
        {
            BucketName = bucket,
            Key = $"{ProcessClient.Bucket}/small.txt",
            ContentBody = "lost",
        };
        orphan.Metadata["bleepstore_blob"] = UnusedIdNear(
            (await provider.GetObjectMetadataAsync(bucket, orphan.Key, Token)).Metadata["bleepstore_blob"]
        );
        var lost = (await provider.PutObjectAsync(orphan, Token)).VersionId;
        await server.RestartAsync(Token);
        while (
            (await provider.ListVersionsAsync(new ListVersionsRequest { BucketName = bucket }, Token)).Versions.Any(
                version => version.VersionId == lost
            )
        )
        {
            await Task.Delay(100, Token);
        }

        using var again = ProcessClient.Connect(server);
        await ProcessClient.ShouldHaveAsync(again, "small.txt", 10);
        await ProcessClient.ShouldHaveAsync(again, "large.bin", 9_000_000);
        (
            await provider.GetObjectMetadataAsync(bucket, $"{ProcessClient.Bucket}/small.txt", Token)
        ).ContentLength.ShouldBe(10);
    }

    [Fact]
    public async Task Checks_detect_missing_and_corrupt_blobs_at_the_provider()
    {
        const string prefix = "checked/";
        await upstream.Server.Client.PutBucketAsync(Blobs, Token);
        await using var server = await ServerProcess.StartAsync(OptionsFor(prefix), Token);
        using (var client = ProcessClient.Connect(server))
        {
            await client.PutBucketAsync(ProcessClient.Bucket, Token);
            await ProcessClient.PutAsync(client, "a", 100_000);
            await ProcessClient.PutAsync(client, "b", 100_000);
        }

        await server.StopAsync(Token);
        (await CheckAsync(server, prefix, "check")).ExitCode.ShouldBe(ExitCodes.Success);
        (await CheckAsync(server, prefix, "check", "--deep")).ExitCode.ShouldBe(ExitCodes.Success);

        var blobs = await BlobsAsync(prefix);
        await upstream.Server.Client.DeleteObjectAsync(Blobs, blobs[0], Token);
        await upstream.Server.Client.PutObjectAsync(
            new PutObjectRequest
            {
                BucketName = Blobs,
                Key = blobs[1],
                ContentBody = new string('x', 100_008),
            },
            Token
        );
        var (exitCode, output) = await CheckAsync(server, prefix, "check", "--deep");
        exitCode.ShouldBe(ExitCodes.DamageFound);
        output.ShouldContain("blob-missing");
        output.ShouldContain("blob-damaged");
    }

    [Theory]
    [InlineData("none-such", null, "NoSuchBucket")]
    [InlineData(Blobs, "wrong-secret", "SignatureDoesNotMatch")]
    public async Task An_unusable_storage_location_fails_startup_with_a_one_line_error(
        string bucket,
        string? secret,
        string reason
    )
    {
        await upstream.Server.Client.PutBucketAsync(Blobs, Token);
        var options = OptionsFor("refused/");
        await using var server = ServerProcess.Launch(
            options with
            {
                Environment = new Dictionary<string, string?>(options.Environment)
                {
                    ["BLEEPSTORE__STORAGE__AWS__BUCKET"] = bucket,
                    ["BLEEPSTORE__STORAGE__AWS__SECRET_ACCESS_KEY"] = secret ?? upstream.Server.SecretKey,
                },
            }
        );
        (await server.WaitForExitAsync(TestTimeout.Limit, Token)).ShouldBe(ExitCodes.StoreUnavailable);
        server.Log.Tail(10).ShouldContain(reason);
    }

    private static async Task PutEndlessAsync(ServerProcess server, int number, CancellationToken cancellationToken)
    {
        using var client = ProcessClient.Connect(server);
        var url = await client.GetPreSignedURLAsync(
            new GetPreSignedUrlRequest
            {
                BucketName = ProcessClient.Bucket,
                Key = $"endless-{number}",
                Verb = HttpVerb.PUT,
                Protocol = Protocol.HTTP,
                Expires = TimeProvider.System.GetUtcNow().UtcDateTime.AddHours(1),
            }
        );
        using var http = new HttpClient();
        var source = new TestSource(1L << 30, 1 << 20)
        {
            BeforeRead = async (position, token) =>
                await Task.Delay(position < 20 << 20 ? TimeSpan.Zero : Timeout.InfiniteTimeSpan, token),
        };
        using var content = new StreamContent(source);
        content.Headers.ContentLength = 1L << 30;
        using var answer = await http.PutAsync(new Uri(url), content, cancellationToken);
    }

    private static string UnusedIdNear(string written)
    {
        BlobId.TryParse(written, out var id).ShouldBeTrue(written);
        return new BlobId(id.Value + 999_999).ToString();
    }

    private ServerProcessOptions OptionsFor(string prefix) => new() { Environment = EnvironmentFor(prefix) };

    private Dictionary<string, string?> EnvironmentFor(string? prefix) =>
        new()
        {
            ["BLEEPSTORE__STORAGE__BACKEND"] = "aws",
            ["BLEEPSTORE__STORAGE__ORPHAN_QUARANTINE"] = "0",
            ["BLEEPSTORE__STORAGE__AWS__BUCKET"] = Blobs,
            ["BLEEPSTORE__STORAGE__AWS__PREFIX"] = prefix,
            ["BLEEPSTORE__STORAGE__AWS__ENDPOINT_URL"] = upstream.Server.Endpoint.ToString(),
            ["BLEEPSTORE__STORAGE__AWS__ACCESS_KEY_ID"] = upstream.Server.AccessKey,
            ["BLEEPSTORE__STORAGE__AWS__SECRET_ACCESS_KEY"] = upstream.Server.SecretKey,
        };

    private async Task<List<MultipartUpload>> OpenUploadsAsync(string prefix) =>
        (
            await upstream.Server.Client.ListMultipartUploadsAsync(
                new ListMultipartUploadsRequest { BucketName = Blobs, Prefix = prefix },
                Token
            )
        ).MultipartUploads
        ?? [];

    private async Task<List<string>> BlobsAsync(string prefix) =>
        [
            .. (
                await upstream.Server.Client.ListObjectsV2Async(
                    new ListObjectsV2Request { BucketName = Blobs, Prefix = prefix },
                    Token
                )
            )
                .S3Objects.Select(item => item.Key)
                .Where(key => !key.EndsWith(".json", StringComparison.Ordinal)),
        ];

    private async Task<(int ExitCode, string Output)> CheckAsync(
        ServerProcess server,
        string prefix,
        params string[] command
    )
    {
        var environment = EnvironmentFor(prefix).ToDictionary(pair => pair.Key, pair => pair.Value!);
        environment["BLEEPSTORE__METADATA__SQLITE__PATH"] = Path.Combine(server.DataDirectory, "metadata.db");
        await using var output = new StringWriter();
        await using var errors = new StringWriter();
        var exitCode = await CommandLineApp.RunAsync(command, environment, output, errors);
        return (exitCode, output.ToString() + errors);
    }
}
