using System.Text;
using System.Text.Json;
using Amazon.S3.Model;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.Replicas;
using BleepStore.S3.Requests;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;
using BleepStore.Transfer.Replication.Destinations;
using Microsoft.Extensions.DependencyInjection;
using UpdateProperty = BleepStore.Metadata.Commands.UpdateProperty;

namespace BleepStore.Tests.Transfer.Replication.Destinations;

/// <summary>A conditional Deny that stops one step of replication also stops the other steps that have the same effect.</summary>
public sealed class ReplicaStepDenialTests(SitesFixture sites) : IClassFixture<SitesFixture>
{
    private const string Key = "k";
    private const string WithoutKms = """ "StringNotEquals":{"s3:x-amz-server-side-encryption":"aws:kms"} """;
    private const string WithSecretTag = """ "StringEquals":{"s3:RequestObjectTag/t":"secret"} """;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private TestServer Server => sites.Home;

    private IMetadataStore Store => Server.Services.GetRequiredService<IMetadataStore>();

    [Fact]
    public async Task A_deny_that_stops_a_new_marker_also_stops_promoting_an_old_one()
    {
        var bucket = await CreateBucketAsync();
        await PutAsync(bucket);
        var marker = await MarkAsync(bucket);
        var current = await PutAsync(bucket);
        var message = new ReplicaMessage { Version = marker, Supersedes = [current.VersionId] };
        var denied = await CreateUserDeniedAsync("s3:DeleteObject", """ "Bool":{"aws:SecureTransport":"true"} """);
        var spared = await CreateUserDeniedAsync("s3:ReplicateObject", WithoutKms);

        var error = await Should.ThrowAsync<S3Exception>(() =>
            SendAsync(denied, bucket, ReplicaProtocol.Promote, message)
        );

        error.Error.Code.ShouldBe("AccessDenied");
        (await GetLatestAsync(bucket)).VersionId.ShouldBe(current.VersionId);
        await SendAsync(spared, bucket, ReplicaProtocol.Promote, message);
        (await GetLatestAsync(bucket)).VersionId.ShouldBe(marker.VersionId);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_promotion_keeps_a_marker_whose_deletion_is_denied(bool isGuarded)
    {
        var bucket = await CreateBucketAsync();
        var version = await PutAsync(bucket);
        var lower = await MarkAsync(bucket);
        var upper = await MarkAsync(bucket);
        var guarded = isGuarded ? lower.VersionId : version.VersionId;
        var condition = $$""" "StringEquals":{"s3:versionid":"{{guarded}}"} """;
        var user = await CreateUserDeniedAsync("s3:DeleteObjectVersion", condition);
        var message = new ReplicaMessage
        {
            Version = version,
            Supersedes = [lower.VersionId, upper.VersionId],
            LatestAt = upper.LastModified,
        };

        await SendAsync(user, bucket, ReplicaProtocol.Promote, message);

        (await GetLatestAsync(bucket)).VersionId.ShouldBe(version.VersionId);
        var kept = await Store.FindVersionAsync(bucket.BucketId, Key, lower.VersionId, Token);
        (kept is not null).ShouldBe(isGuarded);
    }

    [Fact]
    public async Task A_completion_is_decided_by_the_encryption_of_its_parts()
    {
        var version = await PutAsync(await CreateBucketAsync()) with { Checksum = null };
        var bucket = await CreateBucketAsync();
        var user = await CreateUserDeniedAsync("s3:ReplicateObject", $"{WithSecretTag},{WithoutKms}");
        var start = new ReplicaMessage { Version = version };
        var uploadId = (await SendAsync(user, bucket, ReplicaProtocol.StartUpload, start)).UploadId;
        var data = "data"u8.ToArray();
        var part = new ReplicaMessage
        {
            UploadId = uploadId,
            PartNumber = 1,
            Md5 = TestBucket.Md5(data),
        };
        var body = new ReplicaBody(data.Length, () => new(new MemoryStream(data)));
        await SendAsync(user, bucket, ReplicaProtocol.AddPart, part, body);

        var error = await Should.ThrowAsync<S3Exception>(() => CompleteAsync("secret"));

        error.Error.Code.ShouldBe("AccessDenied");
        (await Store.FindLatestVersionAsync(bucket.BucketId, Key, Token)).ShouldBeNull();
        await CompleteAsync("open");
        (await GetLatestAsync(bucket)).VersionId.ShouldBe(version.VersionId);

        Task<ReplicaReply> CompleteAsync(string tag)
        {
            var claimed = version with { Tags = [new ReplicaPair("t", tag)], Encryption = EncryptionMode.SseKms };
            var message = start with { Version = claimed, UploadId = uploadId, PartCount = 1 };
            return SendAsync(user, bucket, ReplicaProtocol.Put, message);
        }
    }

    [Fact]
    public async Task A_request_commits_nothing_until_its_deferred_check_is_complete()
    {
        var bucket = await CreateBucketAsync();
        var services = Server.Services;
        var credential = await services.GetRequiredService<ICredentialLookup>().FindAsync(Server.AccessKey, Token);
        var verified = services
            .GetRequiredService<RuleAuthors>()
            .CreateRequest(credential!.Caller, bucket.Name, S3Query.Empty, Stream.Null, length: 0);
        var definition = ReplicaProtocol.Definitions[ReplicaProtocol.Put];
        var (records, _) = await services.GetRequiredService<Authorizer>().AuthorizeAsync(verified, definition, Token);
        var request = new S3Request(verified, definition, records);
        var command = new UpdateProperty
        {
            Time = TimeProvider.System.GetUtcNow(),
            Name = sites.NewName(),
            Expected = null,
            Value = "written",
        };
        using var guard = services.GetRequiredService<Reauthorizer>().Guard(request);

        await Should.ThrowAsync<InvalidOperationException>(() => Store.ExecuteAsync(command, Token).AsTask());

        (await Store.FindPropertyAsync(command.Name, Token)).ShouldBeNull();
        request.CompleteDeferred([]);
        await Store.ExecuteAsync(command, Token);
        (await Store.FindPropertyAsync(command.Name, Token)).ShouldBe("written");
    }

    [Fact]
    public async Task A_signed_payload_must_match_the_message_and_the_data()
    {
        var version = await PutAsync(await CreateBucketAsync()) with { Checksum = null };
        var bucket = await CreateBucketAsync();
        var message = new ReplicaMessage { Version = version, Md5 = version.ETag };
        var json = JsonSerializer.Serialize(message, ReplicaJson.Default.ReplicaMessage);
        var target = $"/{bucket.Name}?{ReplicaProtocol.Parameter}={ReplicaProtocol.Put}&key={Key}";
        var header = (ReplicaProtocol.Header, ReplicaProtocol.FormatHeader(Encoding.UTF8.GetBytes(json)));
        var client = new QueryClient(Server);

        var forged = await client.S3Async(
            "POST",
            target,
            json + "data",
            header,
            ("x-amz-content-sha256", new string('0', 64))
        );

        forged.Code.ShouldBe("XAmzContentSHA256Mismatch");
        (await Store.FindLatestVersionAsync(bucket.BucketId, Key, Token)).ShouldBeNull();
        (await client.S3Async("POST", target, json + "data", header)).Status.ShouldBe(200);
    }

    private async Task<BucketRecord> CreateBucketAsync()
    {
        var name = await sites.CreateBucketAsync(Server.Client);
        return (await Store.FindBucketAsync(name, Token)).ShouldNotBeNull();
    }

    private async Task<string> CreateUserDeniedAsync(string action, string conditions)
    {
        var iam = new QueryClient(Server);
        var user = sites.NewName();
        var (accessKey, _) = await iam.CreateUserWithKeyAsync(user);
        var policy = $$"""
            {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"s3:*","Resource":"*"},
            {"Effect":"Deny","Action":"{{action}}","Resource":"*","Condition":{ {{conditions}} } }]}
            """;
        (await iam.IamAsync("PutUserPolicy", ("UserName", user), ("PolicyName", "p"), ("PolicyDocument", policy))).Ok();
        return accessKey;
    }

    private async Task<ReplicaVersion> PutAsync(BucketRecord bucket)
    {
        var request = new PutObjectRequest
        {
            BucketName = bucket.Name,
            Key = Key,
            ContentBody = "data",
        };
        await Server.Client.PutObjectAsync(request, Token);
        return ReplicaVersion.Of(bucket, await GetLatestAsync(bucket));
    }

    private async Task<ReplicaVersion> MarkAsync(BucketRecord bucket)
    {
        await Server.Client.DeleteObjectAsync(bucket.Name, Key, Token);
        return ReplicaVersion.Of(bucket, await GetLatestAsync(bucket));
    }

    private async Task<ObjectRecord> GetLatestAsync(BucketRecord bucket) =>
        (await Store.FindLatestVersionAsync(bucket.BucketId, Key, Token)).ShouldNotBeNull();

    private async Task<ReplicaReply> SendAsync(
        string accessKey,
        BucketRecord bucket,
        string action,
        ReplicaMessage message,
        ReplicaBody? body = null
    )
    {
        var credential = await Server.Services.GetRequiredService<ICredentialLookup>().FindAsync(accessKey, Token);
        var channel = Server.Services.GetRequiredService<LocalReplicas>().ChannelTo(bucket.Name);
        return await channel.SendAsync(credential!.Caller, action, Key, message, body ?? ReplicaBody.Empty, Token);
    }
}
