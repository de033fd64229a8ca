using System.Text;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Operations.Replicas;
using BleepStore.S3.Rules.Replication;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Tests.Faults.Replication;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Support.Servers;
using BleepStore.Tests.Transfer.Network;
using BleepStore.Transfer.Replication.Destinations;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Transfer.Replication.Destinations;

/// <summary>A copy counts as complete, and a destination as verified, only with proof.</summary>
public sealed class UnconfirmedCopyTests(SitesFixture sites) : IClassFixture<SitesFixture>, IAsyncDisposable
{
    private readonly FaultyLink _proxy = new(sites.Away.Endpoint.Port, seed: 1, new RunTrace());

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _proxy.DisposeAsync();

    [Fact]
    public async Task A_locked_version_is_not_sent_to_a_plain_bucket_without_Object_Lock()
    {
        var link = await sites.LinkAsync(change: AsPlain) with
        {
            Source = await sites.CreateBucketAsync(sites.Home.Client, isLocked: true),
        };
        var id = await link.PutAsync("k", "data", put => put.ObjectLockLegalHoldStatus = ObjectLockLegalHoldStatus.On);

        var result = await link.SendAsync("k", id, DeliveryOutcome.Rejected);

        result.Reason.ShouldBe(BleepStoreBucket.NeedsObjectLock);
        (await link.ListAsync()).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_replica_that_is_deleted_during_its_delivery_is_sent_again()
    {
        await using var proxy = await ThrottlingProxy.StartAsync(sites.Away.Endpoint);
        var link = await sites.LinkAsync(url: proxy.Url);
        var id = await link.PutAsync("k", "data");
        await link.SendAsync("k", id);
        proxy.Receiving = request =>
            request.Query[ReplicaProtocol.Parameter] == ReplicaProtocol.Update
                ? link.Remote.DeleteObjectAsync(link.Copy, "k", id, CancellationToken.None)
                : Task.CompletedTask;

        await link.SendAsync("k", id, DeliveryOutcome.Outage, job => job with { MayExist = false });

        proxy.Receiving = null;
        await link.SendAsync("k", id);
        (await link.ReadAsync("k")).ShouldBe("data");
    }

    [Fact]
    public async Task An_upload_whose_completion_fails_after_the_status_200_is_not_delivered()
    {
        var link = await sites.LinkAsync(change: AsPlain, url: _proxy.Endpoint);
        var id = await link.PutPartsAsync("k", sizes: [100]);
        _proxy.Answer = request =>
            request.Has($"POST /{link.Copy}/k?uploadId=") ? LinkAnswer.Error(200, "InternalError") : null;

        var result = await link.SendAsync("k", id, DeliveryOutcome.Outage);

        result.RecheckAfter.ShouldNotBeNull();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Data_that_is_altered_on_its_way_to_a_plain_server_is_not_stored(bool isMultipart)
    {
        await using var proxy = await ThrottlingProxy.StartAsync(sites.Away.Endpoint);
        await using var altered = new MemoryStream("dada"u8.ToArray());
        var link = await sites.LinkAsync(change: AsPlain, url: proxy.Url);
        var id = isMultipart ? await link.PutPartsAsync("k", sizes: [4]) : await link.PutAsync("k", "data");
        proxy.Receiving = async request =>
        {
            if (request.Method == "PUT" && altered.Position == 0)
            {
                await request.Body.CopyToAsync(Stream.Null, CancellationToken.None);
                request.Body = altered;
            }
        };

        await (await link.OpenAsync()).SendAsync(await link.JobAsync("k", id), Token);

        altered.Position.ShouldBe(altered.Length);
        (await link.ReadAsync("k")).ShouldNotBe("dada", StringComparer.Ordinal);
    }

    [Fact]
    public async Task The_copy_of_a_null_version_does_not_count_for_its_successor()
    {
        var link = await sites.LinkAsync(change: AsPlain);
        await MinioServer.SetVersioningAsync(sites.Home.Client, link.Source, VersionStatus.Suspended);
        await link.PutAsync("k", "first");
        await link.SendAsync("k", ObjectRecord.NullVersion);
        await link.PutAsync("k", "later");

        await link.SendAsync("k", ObjectRecord.NullVersion);

        (await link.ReadAsync("k")).ShouldBe("later");
    }

    [Fact]
    public async Task A_server_that_ignores_the_version_ID_does_not_prove_that_it_has_the_original_of_a_replica()
    {
        var link = await sites.LinkAsync(change: AsPlain, url: _proxy.Endpoint);
        var origin = await sites.ReverseAsync(link);
        var id = await origin.PutAsync("k", "data");
        await origin.SendAsync("k", id);
        await link.Remote.DeleteObjectAsync(link.Copy, "k", id, Token);
        _proxy.Answer = request => request.Has($"HEAD /{link.Copy}/k?versionId=") ? new LinkAnswer(200, "") : null;

        await link.SendAsync("k", id, change: job => job with { IsAddOnly = true });

        (await link.ReadAsync("k")).ShouldBe("data");
    }

    [Theory]
    [InlineData(RemoteTarget.AutoProtocol, "{}", "does not accept version")]
    [InlineData(RemoteTarget.AutoProtocol, "<html/>", "not an S3 listing")]
    [InlineData(RemoteTarget.BleepStoreProtocol, "<ListBucketResult/>", "does not support")]
    public async Task Nothing_is_sent_to_a_server_that_does_not_confirm_its_protocol(
        string protocol,
        string response,
        string reason
    )
    {
        var link = await sites.LinkAsync(change: target => target with { Protocol = protocol }, url: _proxy.Endpoint);
        var job = await link.JobAsync("k", await link.PutAsync("k", "data"));
        _proxy.Answer = request =>
            request.Has($"{ReplicaProtocol.Parameter}={ReplicaProtocol.Describe}")
                ? new LinkAnswer(200, response)
                : null;

        var result = await (await link.OpenAsync()).SendAsync(job, Token);

        (await link.ListAsync()).ShouldBeEmpty();
        result.Reason.ShouldNotBeNull().ShouldContain(reason);
    }

    [Fact]
    public async Task Verify_finds_other_data_behind_the_same_headers()
    {
        var link = await sites.LinkAsync(change: AsPlain);
        var id = await link.PutPartsAsync("k", sizes: [100]);
        await link.SendAsync("k", id);
        var version = (await link.JobAsync("k", id)).Version;
        (await link.VerifyAsync()).ShouldBeEmpty();
        var other = new PutObjectRequest
        {
            BucketName = link.Copy,
            Key = "k",
            ContentBody = new string('x', 100),
            ContentType = version.Headers.ContentType,
        };
        other.Metadata[PlainS3Copy.SourceName] = PlainS3Copy.FormatSource(version);
        await link.Remote.PutObjectAsync(other, Token);

        (await link.VerifyAsync()).ShouldBe(["content k"]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Verify_finds_a_copy_that_lacks_only_its_legal_hold_or_its_retention(bool isLegalHold)
    {
        var link = await sites.LinkAsync(isLocked: true);
        await link.SendAsync("k", await link.PutAsync("k", "data"));
        (await link.VerifyAsync()).ShouldBeEmpty();

        if (isLegalHold)
        {
            var hold = new ObjectLockLegalHold { Status = ObjectLockLegalHoldStatus.On };
            await sites.Home.Client.PutObjectLegalHoldAsync(
                new()
                {
                    BucketName = link.Source,
                    Key = "k",
                    LegalHold = hold,
                },
                Token
            );
        }
        else
        {
            var retention = new ObjectLockRetention
            {
                Mode = ObjectLockRetentionMode.Governance,
                RetainUntilDate = TimeProvider.System.GetUtcNow().UtcDateTime.Date.AddDays(2),
            };
            await sites.Home.Client.PutObjectRetentionAsync(
                new()
                {
                    BucketName = link.Source,
                    Key = "k",
                    Retention = retention,
                },
                Token
            );
        }

        (await link.VerifyAsync()).ShouldBe(["attributes k"]);
    }

    [Fact]
    public async Task Verify_finds_a_copy_that_is_not_encrypted()
    {
        var link = await sites.LinkAsync(change: AsPlain);
        var id = await link.PutAsync("k", "data", put =>
            put.ServerSideEncryptionMethod = ServerSideEncryptionMethod.AES256
        );
        await link.SendAsync("k", id);
        var version = (await link.JobAsync("k", id)).Version;
        (await link.VerifyAsync()).ShouldBeEmpty();
        var unencrypted = new PutObjectRequest
        {
            BucketName = link.Copy,
            Key = "k",
            ContentBody = "data",
            ContentType = version.Headers.ContentType,
        };
        unencrypted.Metadata[PlainS3Copy.SourceName] = PlainS3Copy.FormatSource(version);
        await link.Remote.PutObjectAsync(unencrypted, Token);

        (await link.VerifyAsync()).ShouldBe(["content k"]);
    }

    [Fact]
    public async Task Verify_finds_a_copy_that_is_still_public()
    {
        var link = await sites.LinkAsync();
        await link.SendAsync("k", await link.PutAsync("k", "data"));
        (await link.VerifyAsync()).ShouldBeEmpty();

        await link.Remote.PutObjectAclAsync(
            new()
            {
                BucketName = link.Copy,
                Key = "k",
                ACL = S3CannedACL.PublicRead,
            },
            Token
        );

        (await link.VerifyAsync()).ShouldBe(["attributes k"]);
    }

    [Fact]
    public async Task A_null_version_that_was_replaced_is_not_sent_with_its_successors_data()
    {
        var link = await sites.LinkAsync(change: AsPlain);
        await MinioServer.SetVersioningAsync(sites.Home.Client, link.Source, VersionStatus.Suspended);
        await link.PutPartsAsync("k", sizes: [4]);
        var job = await link.JobAsync("k", ObjectRecord.NullVersion);
        await link.PutAsync("k", "next");

        var result = await (await link.OpenAsync()).SendAsync(job, Token);

        (await link.ListAsync()).ShouldBeEmpty();
        result.Outcome.ShouldBe(DeliveryOutcome.Vanished, result.Reason);
    }

    [Fact]
    public async Task A_version_that_has_lost_its_last_part_is_not_sent_as_a_shorter_copy()
    {
        var link = await sites.LinkAsync(change: AsPlain);
        var job = await link.JobAsync("k", await link.PutPartsAsync("k"));
        var loss = new CollectGarbage { Time = TimeProvider.System.GetUtcNow(), Parts = [(job.Version.UploadId!, 3)] };
        await sites.Home.Services.GetRequiredService<IMetadataStore>().ExecuteAsync(loss, Token);

        var result = await (await link.OpenAsync()).SendAsync(job, Token);

        (await link.ListAsync()).ShouldBeEmpty();
        result.Outcome.ShouldBe(DeliveryOutcome.Rejected, result.Reason);
    }

    [Theory]
    [InlineData("dada", "data")]
    [InlineData("da", "da")]
    public async Task A_replica_whose_part_is_altered_or_too_short_is_not_stored(string received, string sent)
    {
        var link = await sites.LinkAsync();
        var job = await link.JobAsync("k", await link.PutAsync("k", "data"));
        var channel = sites.Away.Services.GetRequiredService<LocalReplicas>().ChannelTo(link.Copy);
        var message = new ReplicaMessage
        {
            Version = ReplicaVersion.Of(job.Source, job.Version) with { Checksum = null },
        };
        var upload = (await SendAsync(ReplicaProtocol.StartUpload, message, ReplicaBody.Empty)).UploadId;
        var part = new ReplicaMessage
        {
            UploadId = upload,
            PartNumber = 1,
            Md5 = TestBucket.Md5(Encoding.ASCII.GetBytes(sent)),
        };
        var data = new ReplicaBody(received.Length, () => new(new MemoryStream(Encoding.ASCII.GetBytes(received))));

        var error = await Record.ExceptionAsync(async () =>
        {
            await SendAsync(ReplicaProtocol.AddPart, part, data);
            await SendAsync(ReplicaProtocol.Put, message with { UploadId = upload, PartCount = 1 }, ReplicaBody.Empty);
        });

        (await link.ListAsync()).ShouldBeEmpty();
        error.ShouldBeOfType<S3Exception>().Error.Code.ShouldBe("BadDigest");

        Task<ReplicaReply> SendAsync(string action, ReplicaMessage request, ReplicaBody body) =>
            channel.SendAsync(job.Author, action, "k", request, body, Token);
    }

    [Fact]
    public async Task A_verification_that_fails_confirms_nothing()
    {
        var link = await LinkAsync(progress => progress);
        _proxy.Rejected = "versions=";

        await link.RunAsync(1, "verify");
        (await link.StatusAsync()).Unverified.ShouldNotBeNull();

        _proxy.Rejected = null;
        await link.RunAsync(0, "verify");
        (await link.StatusAsync()).Unverified.ShouldBeNull();
    }

    [Fact]
    public async Task A_verification_of_a_prefix_does_not_confirm_the_bucket()
    {
        var link = await LinkAsync(progress => progress);

        await new ReplicationSource(sites.Home).RunAsync(0, "verify", $"{link.Source}/a");

        (await link.StatusAsync()).Unverified.ShouldNotBeNull();
    }

    [Fact]
    public async Task A_resync_after_a_claim_does_not_confirm_a_destination_that_still_differs()
    {
        var link = await LinkAsync(progress => progress with { VerificationResult = "It found differences." });
        await link.Remote.PutObjectAsync(
            new()
            {
                BucketName = link.Copy,
                Key = "a",
                ContentBody = "theirs",
            },
            Token
        );

        await link.RunAsync(1, "resync");

        (await link.StatusAsync()).Unverified.ShouldNotBeNull();
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_failed_verification_after_a_claim_is_reported_with_its_cause()
    {
        var link = await LinkAsync(progress =>
        {
            _proxy.Rejected = "versions=";
            return progress with { IsVerificationDue = true };
        });

        sites.Home.Services.GetRequiredService<ReplicationChanges>().Notify();

        await sites.Home.Log.WaitForAsync($"of bucket {link.Source} at ");
        (await link.StatusAsync())
            .Unverified.ShouldNotBeNull()
            .ShouldMatch("failed, and will be repeated.*AccessDenied");
    }

    private static RemoteTarget AsPlain(RemoteTarget target) => target with { Protocol = RemoteTarget.S3Protocol };

    /// <summary>Replicates the key "a", and then marks the destination as unverified, as a restore does.</summary>
    private async Task<ReplicaLink> LinkAsync(Func<ReplicationProgress, ReplicationProgress> change)
    {
        var link = await sites.LinkAsync(change: AsPlain, url: _proxy.Endpoint);
        await link.PutRuleAsync();
        await link.PutAsync("a", "data");
        await link.WaitAsync();
        var metadata = sites.Home.Services.GetRequiredService<IMetadataStore>();
        var bucket = (await metadata.FindBucketAsync(link.Source, Token))!;
        var queue = new ReplicationQueue(bucket.BucketId, ReplicationPlan.Of(bucket)!.Destinations[0].Id);
        var update = new UpdateReplicationProgress(link.Source, queue, progress =>
            change(progress! with { NeedsVerification = true })
        )
        {
            Time = TimeProvider.System.GetUtcNow(),
        };
        await metadata.ExecuteAsync(update, Token);
        return link;
    }
}
