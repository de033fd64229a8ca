using System.Net;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.Transfer.Replication.Destinations;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Transfer.Replication.Destinations;

/// <summary>A destination's Deny of a client action also stops the replicated change that amounts to it.</summary>
public sealed class ReplicaDenialTests(SitesFixture sites) : IClassFixture<SitesFixture>
{
    private const string Key = "k";
    private const string Always = "{}";
    private const string CannedPublic = """{"StringEquals":{"s3:x-amz-acl":"public-read"}}""";
    private const string GrantedPublic = """{"StringLike":{"s3:x-amz-grant-read":"*AllUsers*"}}""";
    private const string Unencrypted = """{"Null":{"s3:x-amz-server-side-encryption":"true"}}""";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("s3:PutObject", CannedPublic, "acl")]
    [InlineData("s3:PutObject", GrantedPublic, "acl")]
    [InlineData("s3:PutObjectAcl", Always, "acl")]
    [InlineData("s3:PutObjectTagging", Always, "tag")]
    [InlineData("s3:PutObjectLegalHold", Always, "hold")]
    [InlineData(
        "s3:PutObjectRetention",
        """{"NumericGreaterThan":{"s3:object-lock-remaining-retention-days":"30"}}""",
        "retention"
    )]
    public async Task A_new_replica_needs_each_of_its_attributes_but_not_its_defaults(
        string action,
        string condition,
        string change
    )
    {
        var link = await sites.LinkAsync(isLocked: true);
        await DenyAsync(link, action, condition);
        var denied = await link.PutAsync(Key, "data");
        await ChangeAsync(link.Server.Client, link.Source, denied, change);

        var result = await link.SendAsync(Key, denied, DeliveryOutcome.Rejected);

        result.Reason.ShouldNotBeNull().ShouldContain($"A policy denies {action}.");
        (await link.ListAsync()).ShouldBeEmpty();
        await link.SendAsync("plain", await link.PutAsync("plain", "data"));
    }

    [Theory]
    [InlineData("s3:PutObjectVersionAcl", CannedPublic, "acl")]
    [InlineData("s3:PutObjectVersionAcl", GrantedPublic, "acl")]
    [InlineData("s3:PutObjectAcl", Always, "acl")]
    [InlineData("s3:PutObjectTagging", Always, "retag")]
    [InlineData("s3:PutObjectVersionTagging", """{"StringEquals":{"s3:RequestObjectTag/t":"retag"}}""", "retag")]
    [InlineData("s3:DeleteObjectVersionTagging", Always, "untag")]
    [InlineData("s3:PutObjectLegalHold", """{"StringEquals":{"s3:object-lock-legal-hold":"OFF"}}""", "release")]
    [InlineData("s3:PutObjectRetention", Always, "retention")]
    public async Task A_denied_change_reaches_neither_a_replica_nor_its_original(
        string action,
        string condition,
        string change
    )
    {
        var link = await sites.LinkAsync(isLocked: true);
        var back = await sites.ReverseAsync(link);
        var id = await link.PutAsync(Key, "data");
        await ChangeAsync(link.Server.Client, link.Source, id, "tag");
        await ChangeAsync(link.Server.Client, link.Source, id, "hold");
        await link.SendAsync(Key, id);
        var original = await GetAsync(back, id);
        await DenyAsync(back, action, condition);
        await ChangeAsync(link.Remote, link.Copy, id, change);

        var result = await back.SendAsync(Key, id, DeliveryOutcome.Rejected, Listing(change));

        result.Reason.ShouldNotBeNull().ShouldContain($"A policy denies {action}.");
        AttributeChanges.Between(original, await GetAsync(back, id)).ShouldBe(VersionAttributes.None);

        await back.Remote.DeleteBucketPolicyAsync(back.Copy, Token);
        var other = await link.PutAsync(Key, "other");
        await ChangeAsync(link.Server.Client, link.Source, other, "tag");
        await ChangeAsync(link.Server.Client, link.Source, other, "hold");
        await link.SendAsync(Key, other);
        var replica = await GetAsync(link, other);
        await DenyAsync(link, action, condition);
        await ChangeAsync(link.Server.Client, link.Source, other, change);

        await link.SendAsync(Key, other, DeliveryOutcome.Rejected, Listing(change));

        AttributeChanges.Between(replica, await GetAsync(link, other)).ShouldBe(VersionAttributes.None);
    }

    [Fact]
    public async Task A_policy_that_requires_a_canned_ACL_admits_a_replica_with_that_ACL()
    {
        var link = await sites.LinkAsync();
        await DenyAsync(link, "s3:PutObject", """{"StringNotEquals":{"s3:x-amz-acl":"public-read"}}""");

        await link.SendAsync(Key, await link.PutAsync(Key, "data", put => put.CannedACL = S3CannedACL.PublicRead));
        await link.SendAsync("private", await link.PutAsync("private", "data"), DeliveryOutcome.Rejected);
    }

    [Fact]
    public async Task A_retention_that_is_the_default_of_both_buckets_needs_only_the_write()
    {
        var link = await sites.LinkAsync(isLocked: true);
        await RetainByDefaultAsync(link.Server.Client, link.Source);
        await RetainByDefaultAsync(link.Remote, link.Copy);
        await DenyAsync(link, "s3:PutObjectRetention", Always);
        var id = await link.PutAsync(Key, "data");

        await link.SendAsync(Key, id);

        (await GetAsync(link, id)).Lock.Mode.ShouldBe(RetentionMode.Governance);
    }

    [Fact]
    public async Task A_deny_that_is_stored_during_a_transfer_stops_it()
    {
        var copy = await sites.CreateBucketAsync(sites.Home.Client);
        var source = await sites.CreateBucketAsync(sites.Home.Client);
        var link = new ReplicaLink(sites.Home, source, $"arn:aws:s3:::{copy}", sites.Home.Client, copy);
        var id = await link.PutAsync(Key, "data", put => put.CannedACL = S3CannedACL.PublicRead);

        await link.SendAsync(Key, id, DeliveryOutcome.Rejected, job =>
            job with
            {
                Throttle = (_, _) => DenyNowAsync(),
            }
        );

        (await link.ListAsync()).ShouldBeEmpty();

        async ValueTask DenyNowAsync() => await DenyAsync(link, "s3:PutObject", CannedPublic);
    }

    [Fact]
    public async Task Required_encryption_admits_markers_deletions_and_a_verification()
    {
        var link = await sites.LinkAsync();
        await DenyAsync(link, "s3:ReplicateObject", Unencrypted);
        var id = await link.PutAsync(Key, "data", put =>
            put.ServerSideEncryptionMethod = ServerSideEncryptionMethod.AES256
        );
        await link.SendAsync(Key, id);

        await link.SendAsync(Key, await link.MarkAsync(Key));

        (await link.VerifyAsync()).ShouldBeEmpty();
        (await link.DeleteAsync(Key, id)).Outcome.ShouldBe(DeliveryOutcome.Done);
        await link.SendAsync("plain", await link.PutAsync("plain", "data"), DeliveryOutcome.Rejected);
    }

    [Fact]
    public async Task A_destination_that_denies_unsigned_payloads_receives_signed_ones()
    {
        var link = await sites.LinkAsync();
        await DenyAsync(link, "s3:*", """{"StringEquals":{"s3:x-amz-content-sha256":"UNSIGNED-PAYLOAD"}}""");

        await link.SendAsync(Key, await link.PutAsync(Key, "data"));
        await link.SendAsync("parts", await link.PutPartsAsync("parts", sizes: [100]));

        (await link.ReadAsync(Key)).ShouldBe("data");
    }

    [Fact]
    public async Task A_whole_state_lifts_only_the_hold_that_its_sender_placed()
    {
        var link = await sites.LinkAsync(isLocked: true);
        var id = await link.PutAsync(Key, "data");
        await ChangeAsync(link.Server.Client, link.Source, id, "hold");
        await link.SendAsync(Key, id);
        await ChangeAsync(link.Server.Client, link.Source, id, "release");
        await link.SendAsync(Key, id);
        (await GetAsync(link, id)).Lock.LegalHold.ShouldBe(LegalHold.Off);
        await ChangeAsync(link.Remote, link.Copy, id, "hold");

        var result = await link.SendAsync(Key, id);

        result.Reason.ShouldNotBeNull().ShouldContain("keeps a legal hold");
        (await GetAsync(link, id)).Lock.LegalHold.ShouldBe(LegalHold.On);
    }

    [Fact]
    public async Task A_late_version_stays_deleted_although_its_marker_has_expired_at_the_destination()
    {
        var link = await sites.LinkAsync();
        var id = await link.PutAsync(Key, "data");
        var marker = await link.MarkAsync(Key);
        await link.SendAsync(Key, marker);
        await link.Remote.DeleteObjectAsync(link.Copy, Key, marker, Token);

        await link.SendAsync(Key, id, change: job => job with { MayExist = true });

        (await link.ReadAsync(Key), await link.ReadAsync(Key, id)).ShouldBe((null, "data"));
    }

    [Theory]
    [InlineData("s3:GetObjectVersionForReplication", "tag")]
    [InlineData("s3:GetObjectVersionTagging", "tag")]
    [InlineData("s3:GetObjectVersionAcl", "acl")]
    [InlineData("s3:GetObjectLegalHold", "hold")]
    [InlineData("s3:GetObjectRetention", "retention")]
    public async Task A_version_stays_at_its_source_if_reading_a_part_of_it_is_denied(string action, string change)
    {
        var link = await sites.LinkAsync(isLocked: true);
        await ChangeAsync(link.Server.Client, link.Source, await link.PutAsync(Key, "data"), change);
        await link.Server.Client.PutBucketPolicyAsync(
            link.Source,
            Policy(action, $"{link.Source}/{Key}", Always),
            Token
        );
        await link.PutRuleAsync("<ExistingObjectReplication><Status>Enabled</Status></ExistingObjectReplication>");

        await TestTimeout.UntilAsync(
            async () => (await link.RunAsync(null, "failures")).Contains(action, StringComparison.Ordinal),
            "the failure"
        );

        (await link.ListAsync()).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_deny_outside_a_network_is_named_as_the_cause()
    {
        var link = await sites.LinkAsync();
        await link.PutRuleAsync();
        var outside = """{"NotIpAddress":{"aws:SourceIp":["127.0.0.0/8","::1/128"]}}""";
        await link.Server.Client.PutBucketPolicyAsync(
            link.Source,
            Policy("s3:GetObjectVersion", $"{link.Source}/*", outside),
            Token
        );

        await link.PutAsync(Key, "data");

        await TestTimeout.UntilAsync(
            async () =>
                (await link.RunAsync(null, "failures")).Contains("has no aws:SourceIp", StringComparison.Ordinal),
            "the failure"
        );
    }

    [Fact]
    public async Task A_new_rule_copies_SSE_KMS_objects_and_verify_reports_those_that_another_rule_skips()
    {
        var copy = await sites.CreateBucketAsync(sites.Home.Client);
        var source = await sites.CreateBucketAsync(sites.Home.Client);
        var link = new ReplicaLink(sites.Home, source, $"arn:aws:s3:::{copy}", sites.Home.Client, copy);
        await link.PutRuleAsync();
        await link.PutAsync(Key, "data", put => put.ServerSideEncryptionMethod = ServerSideEncryptionMethod.AWSKMS);

        var report = await link.RunAsync(1, "verify");

        report.ShouldContain("skips SSE-KMS versions");
        report.ShouldContain("1 left out by the rules");
        await sites.Home.Client.DeleteBucketReplicationAsync(new() { BucketName = source }, Token);
        await new ReplicationSource(sites.Home).RunAsync(0, "rule", "add", source, copy);
        await link.WaitAsync();
        var replica = await link.Remote.GetObjectMetadataAsync(copy, Key, Token);
        (replica.HttpStatusCode, replica.ServerSideEncryptionMethod).ShouldBe(
            (HttpStatusCode.OK, ServerSideEncryptionMethod.AWSKMS)
        );
        await link.RunAsync(0, "verify");
    }

    private static Func<ReplicaJob, ReplicaJob> Listing(string change)
    {
        var attribute = change switch
        {
            "acl" => VersionAttributes.Acl,
            "release" => VersionAttributes.Hold,
            "retention" => VersionAttributes.Retention,
            _ => VersionAttributes.Tags,
        };
        return job => job with { MayExist = true, Changes = attribute };
    }

    private static string Policy(string action, string resource, string condition)
    {
        var conditions = condition == Always ? "" : $""","Condition":{condition}""";
        return $$"""{"Statement":[{"Effect":"Deny","Principal":"*","Action":"{{action}}","Resource":"arn:aws:s3:::{{resource}}"{{conditions}} }]}""";
    }

    private static Task<PutBucketPolicyResponse> DenyAsync(ReplicaLink link, string action, string condition) =>
        link.Remote.PutBucketPolicyAsync(link.Copy, Policy(action, $"{link.Copy}/*", condition), Token);

    private static Task<PutObjectLockConfigurationResponse> RetainByDefaultAsync(IAmazonS3 client, string bucket)
    {
        var rule = new ObjectLockRule
        {
            DefaultRetention = new() { Mode = ObjectLockRetentionMode.Governance, Days = 1 },
        };
        var configuration = new ObjectLockConfiguration { ObjectLockEnabled = ObjectLockEnabled.Enabled, Rule = rule };
        return client.PutObjectLockConfigurationAsync(
            new() { BucketName = bucket, ObjectLockConfiguration = configuration },
            Token
        );
    }

    private static Task ChangeAsync(IAmazonS3 client, string bucket, string id, string change)
    {
        var tags = new Tagging { TagSet = [new Tag { Key = "t", Value = change }] };
        var hold = new ObjectLockLegalHold
        {
            Status = change == "hold" ? ObjectLockLegalHoldStatus.On : ObjectLockLegalHoldStatus.Off,
        };
        var retention = new ObjectLockRetention
        {
            Mode = ObjectLockRetentionMode.Governance,
            RetainUntilDate = TimeProvider.System.GetUtcNow().AddDays(60).UtcDateTime,
        };
        return change switch
        {
            "acl" => client.PutObjectAclAsync(
                new()
                {
                    BucketName = bucket,
                    Key = Key,
                    VersionId = id,
                    ACL = S3CannedACL.PublicRead,
                },
                Token
            ),
            "tag" or "retag" => client.PutObjectTaggingAsync(
                new()
                {
                    BucketName = bucket,
                    Key = Key,
                    VersionId = id,
                    Tagging = tags,
                },
                Token
            ),
            "untag" => client.DeleteObjectTaggingAsync(
                new()
                {
                    BucketName = bucket,
                    Key = Key,
                    VersionId = id,
                },
                Token
            ),
            "hold" or "release" => client.PutObjectLegalHoldAsync(
                new()
                {
                    BucketName = bucket,
                    Key = Key,
                    VersionId = id,
                    LegalHold = hold,
                },
                Token
            ),
            _ => client.PutObjectRetentionAsync(
                new()
                {
                    BucketName = bucket,
                    Key = Key,
                    VersionId = id,
                    Retention = retention,
                },
                Token
            ),
        };
    }

    private async Task<ObjectRecord> GetAsync(ReplicaLink link, string id)
    {
        var destination = link.Remote == sites.Home.Client ? sites.Home : sites.Away;
        var metadata = destination.Services.GetRequiredService<IMetadataStore>();
        var bucket = (await metadata.FindBucketAsync(link.Copy, Token)).ShouldNotBeNull();
        return (await metadata.FindVersionAsync(bucket.BucketId, Key, id, Token)).ShouldNotBeNull();
    }
}
