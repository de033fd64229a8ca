using System.Net;
using Amazon.S3;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Testing;
using BleepStore.Aspire.Client;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.AppHost;

/// <summary>Runs the hosting package's bucket settings, seed folders and limited keys under Aspire.</summary>
[Part(Parts.Processes)]
public sealed class BucketGraphTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task Buckets_get_their_settings_seed_data_and_limited_keys()
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(Token);
        limit.CancelAfter(3 * TestTimeout.Limit);
        using TemporaryDirectory data = new(),
            seed = new();
        Directory.CreateDirectory(seed.Join("a b"));
        foreach (var name in (string[])["a b/ü+%.txt", "edited.txt", "overwritten.txt", "same.txt", ".hidden"])
            await File.WriteAllTextAsync(seed.Join(name), "first", Token);
        Directory.CreateSymbolicLink(seed.Join("cycle"), seed.Path);

        // The example supplies the paths of the server and the orchestrator. Its own resources are not needed.
        string[] secrets =
        [
            "s3-secret-key",
            "photos-write-key-secret",
            "store-secret-key",
            "files-read-key-secret",
            "files-write-key-secret",
        ];
        var builder = await DistributedApplicationTestingBuilder.CreateAsync<Projects.Photos_AppHost>(
            [.. secrets.Select(name => $"--Parameters:{name}={name}")],
            limit.Token
        );
        builder.Resources.Clear();
        var store = builder
            .AddBleepStore("store", builder.AddParameter("root", ServerProcess.AccessKey))
            .WithDataBindMount(data.Path)
            .WithEnvironment("DOTNET_TC_CallCounting", "0");
        var broken = store.AddBucket("broken").WithSeedFolder(seed.Join("absent"));
        var files = store
            .AddBucket("files")
            .WithVersioning()
            .WithSeedFolder(seed.Path, "seed/")
            .WithCors("http://localhost:*")
            .WithExpiration(1, "tmp/")
            .WithExpiration(30, "logs/")
            .WithEncryption()
            .WithTags(new Dictionary<string, string> { ["Team"] = "media" });
        store
            .AddBucket("locked")
            .WithObjectLock()
            .WithDefaultRetention(BleepStoreRetentionMode.Governance, days: 2)
            .WithPublicRead();
        store.AddBucket("alias", "locked").WithQuota(maxObjects: 1);
        builder
            .AddExecutable("user", "dotnet", data.Path)
            .WithExplicitStart()
            .WithReference(files, BleepStoreAccess.Read)
            .WithReference(files, BleepStoreAccess.Write, "output");
        using var log = new GraphLog(builder.Services);
        await using var graph = await builder.BuildAsync(limit.Token);
        await graph.StartAsync(limit.Token);
        await graph.ResourceNotifications.WaitForResourceAsync("files", KnownResourceStates.Running, limit.Token);
        await graph.ResourceNotifications.WaitForResourceAsync(
            broken.Resource.Name,
            KnownResourceStates.FailedToStart,
            limit.Token
        );

        using var root = graph.CreateS3Client("store", "store-secret-key");
        await ShouldHaveSettingsAsync(root);
        using AmazonS3Client reader = Connect("files-read-key"),
            writer = Connect("files-write-key");
        (await reader.ListObjectsV2Async(new() { BucketName = "files" }, Token))
            .S3Objects.Select(item => item.Key)
            .ShouldBe(["seed/a b/ü+%.txt", "seed/edited.txt", "seed/overwritten.txt", "seed/same.txt"]);
        var written = await writer.PutObjectAsync(
            new()
            {
                BucketName = "files",
                Key = "seed/overwritten.txt",
                ContentBody = "mine",
            },
            Token
        );
        await ShouldBeDeniedAsync(
            reader.PutObjectAsync(
                new()
                {
                    BucketName = "files",
                    Key = "a",
                    ContentBody = "a",
                },
                Token
            )
        );
        await ShouldBeDeniedAsync(writer.ListObjectsV2Async(new() { BucketName = "broken" }, Token));
        await ShouldBeDeniedAsync(writer.DeleteObjectAsync("files", "seed/overwritten.txt", written.VersionId, Token));
        await ShouldBeDeniedAsync(writer.DeleteLifecycleConfigurationAsync("files", Token));

        await File.WriteAllTextAsync(seed.Join("edited.txt"), "second", Token);
        await File.WriteAllTextAsync(seed.Join("overwritten.txt"), "second", Token);
        await graph.RunCommandAsync("store", KnownResourceCommands.StopCommand, limit.Token);
        await graph.ResourceNotifications.WaitForResourceAsync(
            "files",
            KnownResourceStates.TerminalStates,
            limit.Token
        );
        await graph.RunCommandAsync("store", KnownResourceCommands.StartCommand, limit.Token);
        await graph.ResourceNotifications.WaitForResourceAsync("files", KnownResourceStates.Running, limit.Token);

        (await ReadAsync(reader, "seed/edited.txt"), await ReadAsync(reader, "seed/overwritten.txt")).ShouldBe(
            ("second", "mine")
        );
        (await reader.ListVersionsAsync("files", "seed/same.txt", Token)).Versions.ShouldHaveSingleItem();

        EndpointS3Client Connect(string key) =>
            new(key, key + "-secret", new EndpointS3Config(new Uri(root.Config.ServiceURL), ServerProcess.Region));
    }

    private static async Task ShouldHaveSettingsAsync(AmazonS3Client s3)
    {
        (await s3.GetBucketVersioningAsync("files", Token)).VersioningConfig.Status.ShouldBe(VersionStatus.Enabled);
        (await s3.GetCORSConfigurationAsync("files", Token))
            .Configuration.Rules.ShouldHaveSingleItem()
            .AllowedOrigins.ShouldBe(["http://localhost:*"]);
        (await s3.GetLifecycleConfigurationAsync("files", Token))
            .Configuration.Rules.Select(rule => rule.Expiration.Days)
            .ShouldBe([1, 30]);
        (await s3.GetBucketTaggingAsync(new() { BucketName = "files" }, Token))
            .TagSet.Select(tag => $"{tag.Key}={tag.Value}")
            .ShouldBe(["Team=media"]);
        var seeded = await s3.GetObjectMetadataAsync("files", "seed/same.txt", Token);
        seeded.ServerSideEncryptionMethod.ShouldBe(ServerSideEncryptionMethod.AES256);
        seeded.Headers.ContentType.ShouldBe("text/plain");

        await s3.PutObjectAsync(
            new()
            {
                BucketName = "locked",
                Key = "a",
                ContentBody = "public",
            },
            Token
        );
        (await s3.GetObjectMetadataAsync("locked", "a", Token)).ObjectLockMode.ShouldBe(ObjectLockMode.Governance);
        using var anonymous = new HttpClient { BaseAddress = new Uri(s3.Config.ServiceURL) };
        (await anonymous.GetStringAsync("/locked/a", Token)).ShouldBe("public");
        (
            await Should.ThrowAsync<AmazonS3Exception>(() =>
                s3.PutObjectAsync(
                    new()
                    {
                        BucketName = "locked",
                        Key = "b",
                        ContentBody = "b",
                    },
                    Token
                )
            )
        ).ErrorCode.ShouldContain("Quota");
    }

    private static async Task ShouldBeDeniedAsync(Task request) =>
        (await Should.ThrowAsync<AmazonS3Exception>(request)).StatusCode.ShouldBe(HttpStatusCode.Forbidden);

    private static async Task<string> ReadAsync(AmazonS3Client s3, string key)
    {
        using var response = await s3.GetObjectAsync("files", key, Token);
        using var reader = new StreamReader(response.ResponseStream);
        return await reader.ReadToEndAsync(Token);
    }
}
