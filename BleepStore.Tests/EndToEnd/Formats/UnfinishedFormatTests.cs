using System.Net;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Metadata.Records;
using BleepStore.S3.Operations.Import;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.EndToEnd.Formats;

/// <summary>Verifies that the uploads, attribute changes and restores that an earlier release began keep their protections.</summary>
public sealed class UnfinishedFormatTests : IDisposable
{
    private readonly FormatFixture _fixture = new("unfinished-1/stopped");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _fixture.Dispose();

    [Fact]
    public async Task The_records_keep_the_unsent_and_relayed_changes_and_the_mark_of_the_restored_block()
    {
        await using var metadata = _fixture.OpenSqlite();

        var unsent = await GetCopyAsync("origin", "unsent");
        var relayed = await GetCopyAsync("middle", "relayed");
        var restored = (await metadata.FindBucketAsync("restored", Token))!;

        (unsent.Changes, unsent.Relayed).ShouldBe((VersionAttributes.Tags, VersionAttributes.None));
        (relayed.Changes, relayed.Relayed).ShouldBe((VersionAttributes.Tags, VersionAttributes.Tags));
        RestoredBlock.IsOn(restored).ShouldBeTrue();

        async Task<ReplicaCopy> GetCopyAsync(string name, string key)
        {
            var bucket = (await metadata.FindBucketAsync(name, Token))!;
            var version = (await metadata.FindObjectAsync(bucket.BucketId, key, Token))!;
            return version.Replication.ShouldNotBeNull().Copies.ShouldHaveSingleItem();
        }
    }

    [Fact]
    public async Task Open_uploads_keep_their_preconditions_and_their_inherited_encryption()
    {
        await using var server = await FormatFixture.StartAsync(_fixture.GetSettings());

        foreach (var key in (string[])["if-match", "if-none-match"])
        {
            var error = await Should.ThrowAsync<AmazonS3Exception>(() => CompleteAsync(server, key));
            error.StatusCode.ShouldBe(HttpStatusCode.PreconditionFailed, key);
        }

        await CompleteAsync(server, "secret-copy");

        await _fixture.VerifyResponsesAsync(server.Endpoint);
        var (secret, _) = await ReadAsync(server, "secret");
        var (copy, encryption) = await ReadAsync(server, "secret-copy");
        encryption.ShouldBe(ServerSideEncryptionMethod.AES256);
        copy.SequenceEqual([.. new byte[5 << 20], .. secret]).ShouldBeTrue();
    }

    [Fact]
    public async Task An_unsent_tag_arrives_without_lifting_the_hold_of_the_replica()
    {
        await using var server = await FormatFixture.StartAsync(_fixture.GetSettings());
        var replica = new GetObjectTaggingRequest { BucketName = "middle", Key = "unsent" };
        ((await server.Client.GetObjectTaggingAsync(replica, Token)).Tagging ?? []).ShouldBeEmpty();

        await FormatFixture.RunAsync([], "replication", "resume", "origin", "--url", $"{server.AdminEndpoint}");

        await TestTimeout.UntilAsync(async () =>
            (await server.Client.GetObjectTaggingAsync(replica, Token)).Tagging is [{ Value: "late" }]
        );
        await _fixture.VerifyResponsesAsync(server.Endpoint);
    }

    private static async Task CompleteAsync(TestServer server, string key)
    {
        var uploads = await server.Client.ListMultipartUploadsAsync("plain", key, Token);
        var id = uploads.MultipartUploads.ShouldHaveSingleItem().UploadId;
        var parts = (await server.Client.ListPartsAsync("plain", key, id, Token)).Parts;
        var request = new CompleteMultipartUploadRequest
        {
            BucketName = "plain",
            Key = key,
            UploadId = id,
            PartETags = [.. parts.Select(part => new PartETag(part.PartNumber!.Value, part.ETag))],
        };
        await server.Client.CompleteMultipartUploadAsync(request, Token);
    }

    private static async Task<(byte[] Body, ServerSideEncryptionMethod Encryption)> ReadAsync(
        TestServer server,
        string key
    )
    {
        using var response = await server.Client.GetObjectAsync("plain", key, Token);
        using var body = new MemoryStream();
        await response.ResponseStream.CopyToAsync(body, Token);
        return (body.ToArray(), response.ServerSideEncryptionMethod);
    }
}
