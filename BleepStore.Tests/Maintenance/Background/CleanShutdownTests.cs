using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Metadata.Sqlite;
using BleepStore.S3.Content.Writing;
using BleepStore.Tests.Hosting;
using BleepStore.Tests.Ownership;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Background;

/// <summary>A gateway scans its container after a restart only if the previous run may have left an unreferenced blob.</summary>
public sealed class CleanShutdownTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Only_an_uncommitted_blob_requires_a_scan(bool leavesOrphan)
    {
        using var directory = new TemporaryDirectory();
        await using var provider = await TestServer.StartAsync(_ => { });
        await using var store = new Deployment(directory.Path);
        await store.UseProviderAsync(provider);
        await store.StartAsync();
        await store.PutAsync("key", new byte[50_000]);
        await store.Server.Client.CopyObjectAsync(Deployment.Bucket, "key", Deployment.Bucket, "copy", Token);
        var corrupt = new PutObjectRequest { BucketName = Deployment.Bucket, Key = "bad", ContentBody = new string('x', 50_000), MD5Digest = Convert.ToBase64String(new byte[16]) };
        await Should.ThrowAsync<AmazonS3Exception>(() => store.Server.Client.PutObjectAsync(corrupt, Token));
        if (leavesOrphan)
        {
            using var content = new MemoryStream(new byte[50_000]);
            await store.Server.Services.GetRequiredService<ContentWriter>().WriteAsync(Deployment.Bucket, "lost", content, content.Length, isPart: false, dataKey: null, Token);
        }

        await store.StopAsync();

        await using var metadata = new SqliteMetadataStore(new SqliteMetadataOptions { Path = store.Home, ReserveBytes = 0 });
        (await metadata.ListBootsAsync(node: 0, Token)).ShouldHaveSingleItem().Swept.ShouldBe(!leavesOrphan);
    }
}
