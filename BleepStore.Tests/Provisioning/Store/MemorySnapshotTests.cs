using System.Net;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Provisioning.Store;

/// <summary>With <c>persistence: snapshot</c>, the memory backend keeps its objects and its size limit across restarts.</summary>
public sealed class MemorySnapshotTests
{
    private static readonly string Body = new('x', 60_000);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [Part(Parts.Slow)]
    [InlineData("memory")]
    [InlineData("sqlite")]
    public async Task Objects_survive_a_restart_and_still_count_against_the_limit(string engine)
    {
        using var directory = new TemporaryDirectory();
        Task<TestServer> StartAsync() =>
            TestServer.StartAsync(options =>
                options
                    .Set("data", directory.Join("data"))
                    .Set("metadata.engine", engine)
                    .Set("storage.memory.persistence", "snapshot")
                    .Set("storage.memory.snapshot_path", directory.Join("memory.snap"))
                    .Set("storage.memory.max_size_bytes", "100000")
            );
        await using (var first = await StartAsync())
        {
            await first.Client.PutBucketAsync("photos", Token);
            (await TryPutAsync(first, "a")).ShouldBeTrue();
        }

        File.Exists(directory.Join("memory.snap")).ShouldBeTrue();
        await using var server = await StartAsync();
        using (var response = await server.Client.GetObjectAsync("photos", "a", Token))
        {
            using var reader = new StreamReader(response.ResponseStream);
            (await reader.ReadToEndAsync(Token)).ShouldBe(Body);
        }

        (await TryPutAsync(server, "b")).ShouldBeFalse();
        await server.Client.DeleteObjectAsync("photos", "a", Token);
        await TestTimeout.UntilAsync(() => TryPutAsync(server, "b"));
    }

    private static async Task<bool> TryPutAsync(TestServer server, string key)
    {
        try
        {
            await server.Client.PutObjectAsync(
                new PutObjectRequest
                {
                    BucketName = "photos",
                    Key = key,
                    ContentBody = Body,
                },
                Token
            );
            return true;
        }
        catch (AmazonS3Exception e) when (e.StatusCode == HttpStatusCode.InsufficientStorage)
        {
            return false;
        }
    }
}
