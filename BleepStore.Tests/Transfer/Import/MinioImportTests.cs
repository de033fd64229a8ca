using System.Net;
using Amazon.Runtime;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Pipeline;
using BleepStore.Tests.Events.Brokers;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;
using BleepStore.Transfer.Remote;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Transfer.Import;

/// <summary>Imports a real MinIO server.</summary>
[Part(Parts.Services)]
public sealed class MinioImportTests
{
    private const int Kill = 9;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Encoded_user_metadata_is_kept_as_it_was_sent_in_the_MinIO_mode()
    {
        const string Encoded = "=?UTF-8?B?w6k=?=";
        await using var minio = await MinioServer.StartAsync();
        using var source = minio.Connect();
        await source.PutBucketAsync("names", Token);
        await source.PutObjectAsync(
            new Amazon.S3.Model.PutObjectRequest
            {
                BucketName = "names",
                Key = "k",
                ContentBody = "x",
                Metadata = { ["name"] = Encoded },
            },
            Token
        );
        await using var target = await TestServer.StartAsync(options => options.Set("server.compatibility", "minio"));
        var environment = ImportFixture.CreateEnvironment(MinioServer.AccessKey, MinioServer.SecretKey, target);

        await ImportFixture.RunAsync(0, environment, minio.Endpoint, target.Endpoint, "s3://names");

        (await target.Client.GetObjectMetadataAsync("names", "k", Token)).Metadata["name"].ShouldBe(Encoded);
        (
            await ImportFixture.RunAsync(0, environment, minio.Endpoint, target.Endpoint, "s3://names", "--verify")
        ).ShouldContain(" 0 differences");
    }

    [Fact]
    public async Task Hidden_keys_are_announced_and_kept_and_a_copied_multipart_object_verifies()
    {
        const string Bucket = MinioServer.VersionedBucket;
        await using var minio = await MinioServer.StartAsync();
        using var source = minio.Connect();
        await ImportFixture.PutPartsAsync(
            source,
            new()
            {
                BucketName = Bucket,
                Key = "parts",
                ChecksumAlgorithm = "CRC32",
            }
        );
        await source.CopyObjectAsync(Bucket, "parts", Bucket, "copy", Token);
        var hidden = await ImportFixture.PutAsync(source, Bucket, "a/b", "deleted");
        var marker = (await source.DeleteObjectAsync(Bucket, "a/b", Token)).VersionId;
        await using var target = await TestServer.StartAsync();
        var environment = ImportFixture.CreateEnvironment(MinioServer.AccessKey, MinioServer.SecretKey, target);
        await ImportFixture.RunAsync(0, environment, minio.Endpoint, target.Endpoint, "--all");
        await ImportFixture.PutAsync(source, Bucket, "a", "hides the delete marker of a/b");

        foreach (var option in new[] { "--dry-run", "--delete", "--verify" })
        {
            var output = await ImportFixture.RunAsync(0, environment, minio.Endpoint, target.Endpoint, "--all", option);
            output.ShouldContain("not checked: hidden keys");
            output.ShouldContain("docs/move-in/minio-online.md");
        }

        (await ImportFixture.ListAsync(target.Client, Bucket)).ShouldBe(["a", "copy", "parts"]);
        var kept = await target.Client.ListVersionsAsync(Bucket, "a/b", Token);
        (kept.Versions ?? []).Select(version => version.VersionId).ShouldBe([marker, hidden]);
        await target.Client.DeleteObjectAsync(Bucket, "a/b", marker, Token);
        (await ImportFixture.ReadAsync(target.Client, Bucket, "a/b")).ShouldBe("deleted");
    }

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task An_import_that_is_killed_repeatedly_ends_with_an_exact_copy()
    {
        await using var minio = await MinioServer.StartAsync();
        using var source = minio.Connect();
        await SampleBuckets.FillAsync(source, MinioServer.KmsKey);
        using var handler = new SocketsHttpHandler();
        using var admin = new S3Endpoint(
            "MinIO",
            _ => minio.Endpoint,
            "us-east-1",
            new BasicAWSCredentials(MinioServer.AccessKey, MinioServer.SecretKey),
            handler,
            TimeProvider.System
        );
        var quota = """{"quota":1000000000,"quotatype":"hard"}"""u8.ToArray();
        await admin.ReadAsync(
            new S3Call(HttpMethod.Put, null, null, ("bucket", "plain"))
            {
                Path = "/minio/admin/v3/set-bucket-quota",
                Document = quota,
            },
            Token
        );
        var trigger = new Trigger();
        await using var target = await TestServer.StartAsync(options =>
            ImportFixture.WithKmsKey(options, MinioServer.KmsKey).ConfigureServices = services =>
                services.AddSingleton<IRequestObserver>(trigger)
        );
        var environment = ImportFixture.CreateEnvironment(MinioServer.AccessKey, MinioServer.SecretKey, target);
        environment["DOTNET_ROOT"] = Environment.GetEnvironmentVariable("DOTNET_ROOT") ?? "";
        string[] options =
        [
            "--parallel",
            "2",
            "--endpoint-url",
            minio.Endpoint.ToString(),
            "--url",
            target.Endpoint.ToString(),
        ];

        // The import is killed while it creates buckets, between the versions of a key, and between the parts of an object.
        (string Source, Func<RequestSummary, bool> Moment)[] runs =
        [
            ("--all", request => request.BytesReceived > 200),
            ("s3://history", request => request.BytesReceived == 9),
            ("s3://plain", request => request.BytesReceived > 5 << 20),
        ];
        foreach (var (buckets, moment) in runs)
        {
            await trigger.RunUntilAsync(
                new ToolCommand(RepositoryPaths.ServerExecutable, ["import", buckets, .. options])
                {
                    Environment = environment,
                },
                moment
            );
        }

        (await ImportFixture.RunAsync(0, environment, minio.Endpoint, target.Endpoint, "--all")).ShouldNotContain(
            "import: 0 versions copied"
        );

        foreach (var bucket in SampleBuckets.Names.Append(MinioServer.VersionedBucket))
            (await BucketDump.ReadAsync(target.Client, bucket)).ShouldBe(await BucketDump.ReadAsync(source, bucket));
        BucketQuota
            .Of((await target.Services.GetRequiredService<IMetadataStore>().FindBucketAsync("plain", Token))!)
            .MaxBytes.ShouldBe(1_000_000_000);
        var anonymous = target.CreateHttpClient();
        (await anonymous.GetStringAsync("plain/public/page", Token)).ShouldBe("public/page");
        (await anonymous.GetAsync("plain/headers", Token)).StatusCode.ShouldBe(HttpStatusCode.Forbidden);
        (await ImportFixture.RunAsync(0, environment, minio.Endpoint, target.Endpoint, "--all")).ShouldContain(
            "import: 0 versions copied"
        );
        (
            await ImportFixture.RunAsync(0, environment, minio.Endpoint, target.Endpoint, "--all", "--verify")
        ).ShouldContain(" 0 differences");

        // Clients that empty a bucket continue their listing from a version that they have just deleted.
        var first = (await target.Client.ListVersionsAsync("history", Token)).Versions[0];
        await target.Client.DeleteObjectAsync("history", first.Key, first.VersionId, Token);
        var rest = await target.Client.ListVersionsAsync(
            new Amazon.S3.Model.ListVersionsRequest
            {
                BucketName = "history",
                KeyMarker = first.Key,
                VersionIdMarker = first.VersionId,
            },
            Token
        );
        rest.Versions[0].Key.ShouldBe(first.Key);
    }

    /// <summary>Kills a process when the target completes a matching request.</summary>
    private sealed class Trigger : IRequestObserver
    {
        private readonly Lock _lock = new();
        private Action<RequestSummary>? _check;

        public async Task RunUntilAsync(ToolCommand command, Func<RequestSummary, bool> matches)
        {
            var killed = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            DaemonProcess process;
            lock (_lock)
            {
                process = new DaemonProcess(command);
                _check = request =>
                {
                    if (request.UserAgent != "bleepstore-import" || !matches(request))
                        return;

                    _check = null;
                    process.Send(Kill);
                    killed.SetResult();
                };
            }

            await using (process)
                await killed.Task.WaitAsync(TestTimeout.Limit, Token);
        }

        public void Completed(in RequestSummary summary)
        {
            lock (_lock)
                _check?.Invoke(summary);
        }
    }
}
