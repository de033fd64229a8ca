using System.Text.Json;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Operations.Replicas;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Support.Servers;
using BleepStore.Transfer.Replication.Destinations;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Transfer.Replication.Destinations;

/// <summary>Replication leaves the destination's own versions and policies in force.</summary>
public sealed class ReplicaAccessTests(SitesFixture sites) : IClassFixture<SitesFixture>
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private TestServer Server => sites.Home;

    [Theory]
    [InlineData("s3:PutObject")]
    [InlineData("s3:DeleteObject")]
    public async Task A_denied_write_is_also_denied_as_a_replica(string action)
    {
        var link = await LinkAsync(
            await CreateUserAsync(QueryClient.Allow("s3:*"), QueryClient.Policy("Deny", action))
        );
        var id = action == "s3:PutObject" ? await link.PutAsync("k", "data") : await link.MarkAsync("k");

        (await link.SendAsync("k", id, DeliveryOutcome.Rejected))
            .Reason.ShouldNotBeNull()
            .ShouldContain($"A policy denies {action}.");
        (await link.ListAsync()).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_denied_KMS_key_is_also_denied_for_a_replica()
    {
        var link = await LinkAsync(
            await CreateUserAsync(QueryClient.Allow("s3:*"), QueryClient.Policy("Deny", "kms:GenerateDataKey"))
        );
        var id = await link.PutAsync("k", "data", put =>
            put.ServerSideEncryptionMethod = ServerSideEncryptionMethod.AWSKMS
        );

        (await link.SendAsync("k", id, DeliveryOutcome.Rejected))
            .Reason.ShouldNotBeNull()
            .ShouldContain("kms:GenerateDataKey");
        (await link.ListAsync()).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_replica_is_not_stored_if_its_author_loses_access_during_the_transfer()
    {
        var link = await LinkAsync(await CreateUserAsync(QueryClient.Allow("s3:*")));
        var id = await link.PutAsync("k", "data");
        var policy = $$"""
            {"Statement":[{"Effect":"Deny","Principal":"*","Action":"s3:ReplicateObject","Resource":"arn:aws:s3:::{{link.Copy}}/*"}]}
            """;

        await link.SendAsync("k", id, DeliveryOutcome.Rejected, job =>
            job with
            {
                Throttle = (_, token) => RevokeAsync(token),
            }
        );

        (await link.ListAsync()).ShouldBeEmpty();

        async ValueTask RevokeAsync(CancellationToken token) =>
            await Server.Client.PutBucketPolicyAsync(link.Copy, policy, token);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_key_or_session_policy_needs_to_allow_only_the_replication_permission(bool isKey)
    {
        var link = await LinkAsync(await CreateUserAsync(QueryClient.Allow("s3:*")));
        var id = await link.PutAsync("k", "data", put => put.TagSet = [new Tag { Key = "a", Value = "b" }]);
        var policy = QueryClient.Allow("s3:ReplicateObject");
        var session = new CallerSession(SessionKind.Own, "", TimeProvider.System.GetUtcNow(), DateTimeOffset.MaxValue)
        {
            Policies = [policy],
        };

        await link.SendAsync("k", id, change: job =>
            job with
            {
                Author = isKey ? job.Author with { KeyPolicy = policy } : job.Author with { Session = session },
            }
        );

        (await Server.Client.GetObjectMetadataAsync(link.Copy, "k", Token)).TagsCount.ShouldBe(1);
    }

    [Theory]
    [InlineData("s3:PutObjectVersionAcl")]
    [InlineData("s3:PutObjectVersionTagging")]
    [InlineData("s3:PutObjectLegalHold")]
    [InlineData("s3:PutObjectRetention")]
    public async Task Changing_a_version_that_is_no_replica_needs_the_ordinary_permission(string action)
    {
        var bucket = await sites.CreateBucketAsync(Server.Client, isLocked: true);
        var version = await PutAsync(bucket);
        var message = new ReplicaMessage
        {
            Version = action switch
            {
                "s3:PutObjectVersionAcl" => version with { Acl = "\n1 1 tenant" },
                "s3:PutObjectVersionTagging" => version with { Tags = [new ReplicaPair("a", "b")] },
                "s3:PutObjectLegalHold" => version with { LegalHold = LegalHold.On },
                _ => version with
                {
                    RetentionMode = RetentionMode.Governance,
                    RetainUntil = TimeProvider.System.GetUtcNow().AddDays(1),
                },
            },
        };
        var replicator = await CreateUserAsync(QueryClient.Allow("s3:ReplicateObject"));

        await SendAsync(replicator, bucket, ReplicaProtocol.Update, new ReplicaMessage { Version = version });
        (
            await Should.ThrowAsync<S3Exception>(() => SendAsync(replicator, bucket, ReplicaProtocol.Update, message))
        ).Error.Message.ShouldContain(action);
        (
            await SendAsync(
                await CreateUserAsync(QueryClient.Allow("s3:ReplicateObject", action)),
                bucket,
                ReplicaProtocol.Update,
                message
            )
        ).IsMissing.ShouldBeFalse();
    }

    [Theory]
    [InlineData("s3:PutObjectVersionTagging", """{"StringEquals":{"s3:RequestObjectTag/class":"secret"}}""")]
    [InlineData("s3:PutObjectLegalHold", """{"StringEquals":{"s3:object-lock-legal-hold":"OFF"}}""")]
    [InlineData("s3:PutObjectRetention", """{"NumericGreaterThan":{"s3:object-lock-remaining-retention-days":"30"}}""")]
    public async Task Conditions_on_a_denied_change_see_the_new_values(string action, string condition)
    {
        var bucket = await sites.CreateBucketAsync(Server.Client, isLocked: true);
        var user = await CreateUserAsync(QueryClient.Allow("s3:*"), Statement("Deny", action, condition));
        var spared = await PutAsync(bucket) with
        {
            Tags = [new ReplicaPair("class", "open")],
            LegalHold = LegalHold.On,
            RetentionMode = RetentionMode.Governance,
            RetainUntil = TimeProvider.System.GetUtcNow().AddDays(1),
        };
        var denied = spared with
        {
            Tags = [new ReplicaPair("class", "secret")],
            LegalHold = LegalHold.Unset,
            RetainUntil = spared.RetainUntil.AddDays(60),
        };

        (await UpdateAsync(spared)).IsMissing.ShouldBeFalse();
        (await Should.ThrowAsync<S3Exception>(() => UpdateAsync(denied))).Error.Message.ShouldContain(action);

        Task<ReplicaReply> UpdateAsync(ReplicaVersion version)
        {
            var changes = VersionAttributes.Tags | VersionAttributes.Hold | VersionAttributes.Retention;
            var message = new ReplicaMessage { Version = version, Changes = changes };
            return SendAsync(user, bucket, ReplicaProtocol.Update, message);
        }
    }

    [Fact]
    public async Task A_denied_bypass_of_one_version_stops_the_shortening_of_its_retention()
    {
        var bucket = await sites.CreateBucketAsync(Server.Client, isLocked: true);
        var guarded = await PutAsync(bucket);
        var other = await PutAsync(bucket);
        var user = await CreateUserDeniedOnAsync("s3:BypassGovernanceRetention", guarded);

        (await ShortenAsync(other)).Note.ShouldBeNull();
        var denial = await Should.ThrowAsync<S3Exception>(() => ShortenAsync(guarded));
        denial.Error.Message.ShouldContain("A policy denies s3:BypassGovernanceRetention.");

        // Without an Allow or a Deny, the replica keeps its retention, and the change does not fail.
        user = await CreateUserAsync(QueryClient.Allow("s3:ReplicateObject", "s3:PutObjectRetention"));
        (await ShortenAsync(guarded)).Note.ShouldNotBeNull().ShouldContain("keeps a longer retention");

        async Task<ReplicaReply> ShortenAsync(ReplicaVersion version)
        {
            var until = TimeProvider.System.GetUtcNow().AddDays(2);
            var locked = version with { RetentionMode = RetentionMode.Governance, RetainUntil = until };
            var message = new ReplicaMessage { Version = locked, Changes = VersionAttributes.Retention };
            await SendAsync(user, bucket, ReplicaProtocol.Update, message);
            var shorter = locked with { RetainUntil = until.AddDays(-1) };
            return await SendAsync(user, bucket, ReplicaProtocol.Update, message with { Version = shorter });
        }
    }

    [Fact]
    public async Task A_denied_delete_of_one_version_stops_its_removal()
    {
        var bucket = await sites.CreateBucketAsync(Server.Client);
        var guarded = await PutAsync(bucket);
        var other = await PutAsync(bucket);
        var user = await CreateUserDeniedOnAsync("s3:DeleteObjectVersion", guarded);

        await RemoveAsync(other);
        (await Should.ThrowAsync<S3Exception>(() => RemoveAsync(guarded))).Error.Code.ShouldBe("AccessDenied");

        var left = await Server.Client.ListVersionsAsync(bucket, Token);
        left.Versions.ShouldHaveSingleItem().VersionId.ShouldBe(guarded.VersionId);

        Task<ReplicaReply> RemoveAsync(ReplicaVersion version) =>
            SendAsync(user, bucket, ReplicaProtocol.Remove, new ReplicaMessage { VersionId = version.VersionId });
    }

    [Theory]
    [InlineData("s3:ReplicateObject")]
    [InlineData("s3:ReplicateTags")]
    public async Task Conditions_on_a_replication_action_see_the_tags_of_the_replica(string action)
    {
        var deny = Statement("Deny", action, """{"StringEquals":{"s3:RequestObjectTag/t":"secret"}}""");
        var link = await LinkAsync(await CreateUserAsync(QueryClient.Allow("s3:*"), deny));
        var open = await link.PutAsync("open", "data");
        var secret = await link.PutAsync("secret", "data");
        await link.TagAsync("open", open, "open");
        await link.TagAsync("secret", secret, "secret");

        await link.SendAsync("open", open);
        await link.SendAsync("secret", secret, DeliveryOutcome.Rejected);
        await link.TagAsync("open", open, "secret");
        await link.SendAsync("open", open, DeliveryOutcome.Rejected);

        (await link.ListAsync()).ShouldHaveSingleItem().Key.ShouldBe("open");
    }

    [Fact]
    public async Task A_deny_of_unencrypted_replicas_spares_encrypted_ones()
    {
        const string Condition = """{"StringNotEquals":{"s3:x-amz-server-side-encryption":"aws:kms"}}""";
        var deny = Statement("Deny", "s3:ReplicateObject", Condition);
        var link = await LinkAsync(await CreateUserAsync(QueryClient.Allow("s3:*"), deny));
        var kms = ServerSideEncryptionMethod.AWSKMS;

        await link.SendAsync("plain", await link.PutAsync("plain", "data"), DeliveryOutcome.Rejected);
        await link.SendAsync("parts", await link.PutPartsAsync("parts", sizes: [100]), DeliveryOutcome.Rejected);
        await link.SendAsync("kms", await link.PutAsync("kms", "data", put => put.ServerSideEncryptionMethod = kms));
        await link.SendAsync("kms-parts", await link.PutPartsAsync("kms-parts", kms, [100]));
    }

    [Fact]
    public async Task A_version_is_hashed_only_for_a_caller_that_may_read_it()
    {
        const string Deny = """
            {"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":"s3:GetObjectVersion","Resource":"*",
            "Condition":{"StringEquals":{"s3:ExistingObjectTag/t":"secret"}}}]}
            """;
        var (link, reader) = (
            await LinkAsync(Server.AccessKey),
            await CreateUserAsync(QueryClient.Allow("s3:*"), Deny)
        );
        var message = new ReplicaMessage { VersionId = await link.PutAsync("k", "data"), Length = 1 };

        (await SendAsync(reader, link.Source, ReplicaProtocol.Hash, message)).Sha256.ShouldNotBeNull();
        await link.TagAsync("k", message.VersionId, "secret");

        (
            await Should.ThrowAsync<S3Exception>(() => SendAsync(reader, link.Source, ReplicaProtocol.Hash, message))
        ).Error.Code.ShouldBe("AccessDenied");
    }

    [Fact]
    public async Task A_listing_obeys_conditions_on_its_prefix()
    {
        var bucket = await sites.CreateBucketAsync(Server.Client);
        var (iam, user) = (new QueryClient(Server), sites.NewName());
        var (accessKey, secret) = await iam.CreateUserWithKeyAsync(user);
        var policy = Statement("Allow", "s3:ListBucketVersions", """{"StringLike":{"s3:prefix":"open/*"}}""");
        (
            await iam.IamAsync("PutUserPolicy", ("UserName", user), ("PolicyName", "list"), ("PolicyDocument", policy))
        ).Ok();
        (
            await iam.IamAsync(
                "PutUserPolicy",
                ("UserName", user),
                ("PolicyName", "add"),
                ("PolicyDocument", QueryClient.Allow("s3:ReplicateObject"))
            )
        ).Ok();

        (
            await ListAsync("key=open%2F"),
            await ListAsync("key=closed%2F&prefix=open%2F"),
            await ListAsync("delimiter=%2F&key=open%2F")
        ).ShouldBe((200, 403, 400));

        async Task<int> ListAsync(string query) =>
            (
                await new QueryClient(Server, accessKey, secret).S3Async(
                    "POST",
                    $"/{bucket}?{ReplicaProtocol.Parameter}=list&{query}",
                    "{}",
                    (ReplicaProtocol.Header, ReplicaProtocol.FormatHeader("{}"u8))
                )
            ).Status;
    }

    [Theory]
    [InlineData("s3:ReplicateObject")]
    [InlineData("s3:GetObjectVersion")]
    [InlineData("s3:GetObjectVersionTagging")]
    public async Task A_listing_withholds_the_attributes_of_a_key_that_a_policy_denies(string action)
    {
        var deny =
            $$"""{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":"{{action}}","Resource":"arn:aws:s3:::*/k/secret"}]}""";
        var (link, lister) = (
            await LinkAsync(Server.AccessKey),
            await CreateUserAsync(QueryClient.Allow("s3:*"), deny)
        );
        await link.SendAsync("k/open", await link.PutAsync("k/open", "data", put => put.Metadata["m"] = "v"));
        await link.SendAsync("k/secret", await link.PutAsync("k/secret", "data", put => put.Metadata["m"] = "v"));

        var listing = (await SendAsync(lister, link.Copy, ReplicaProtocol.List, new ReplicaMessage())).Listing!;

        listing.Select(version => (version.Metadata?.Length, version.IsWithheld)).ShouldBe([(1, false), (null, true)]);
        if (action != ReplicaProtocol.ReplicateObject)
        {
            (await (link with { Author = lister }).VerifyAsync()).ShouldBe(["unreadable k/secret"]);
        }
    }

    [Fact]
    public async Task Listing_the_attributes_of_a_version_that_is_no_replica_needs_permission_to_read_it()
    {
        var (link, lister) = (
            await LinkAsync(Server.AccessKey),
            await CreateUserAsync(QueryClient.Allow("s3:ReplicateObject", "s3:ListBucketVersions"))
        );
        await PutAsync(link.Copy);
        await link.SendAsync("k", await link.PutAsync("k", "data"));

        var listing = (await SendAsync(lister, link.Copy, ReplicaProtocol.List, new ReplicaMessage())).Listing!;

        listing.Length.ShouldBe(2, "The listing must have the replica and the local version.");
        listing[0].IsWithheld.ShouldBeFalse("s3:ReplicateObject must show the attributes of a replica.");
        listing[1].IsWithheld.ShouldBeTrue("The attributes of a local version need s3:GetObjectVersion.");
    }

    [Fact]
    public async Task Conditions_on_a_denied_write_see_the_settings_of_the_replica()
    {
        var deny = Statement(
            "Deny",
            "s3:PutObject",
            """{"StringNotEquals":{"s3:x-amz-server-side-encryption":"aws:kms"}}"""
        );
        var link = await LinkAsync(await CreateUserAsync(QueryClient.Allow("s3:*"), deny));

        await link.SendAsync("plain", await link.PutAsync("plain", "data"), DeliveryOutcome.Rejected);
        await link.SendAsync(
            "kms",
            await link.PutAsync("kms", "data", put =>
                put.ServerSideEncryptionMethod = ServerSideEncryptionMethod.AWSKMS
            )
        );
    }

    [Theory]
    [InlineData(1500, false)]
    [InlineData(3_600_000, false)]
    [InlineData(3_600_000, true)]
    public async Task A_replica_from_the_future_does_not_move_the_orders_of_other_buckets(
        int leadMilliseconds,
        bool isOnlyInId
    )
    {
        var (bucket, other, now) = (
            await sites.CreateBucketAsync(Server.Client),
            await sites.CreateBucketAsync(Server.Client),
            TimeProvider.System.GetUtcNow()
        );
        var order = now.AddMilliseconds(leadMilliseconds).UtcTicks;
        var marker = new ReplicaVersion("k", VersionIds.Of(order, 1), isOnlyInId ? now.UtcTicks : order, now)
        {
            IsDeleteMarker = true,
        };

        await SendAsync(Server.AccessKey, bucket, ReplicaProtocol.Marker, new ReplicaMessage { Version = marker });

        (await PutAsync(other)).Order.ShouldBeLessThan(TimeProvider.System.GetUtcNow().AddSeconds(1.1).UtcTicks);
    }

    [Fact]
    public async Task Deleting_a_null_version_removes_its_replica_but_not_the_null_version_of_the_destination()
    {
        var (source, copy) = (
            await sites.CreateBucketAsync(Server.Client, isVersioned: false),
            await sites.CreateBucketAsync(Server.Client, isVersioned: false)
        );
        var link = new ReplicaLink(Server, source, $"arn:aws:s3:::{copy}", Server.Client, copy);
        await link.PutAsync("k", "source");
        await link.PutAsync("replicated", "source");
        await PutAsync(copy);
        await MinioServer.SetVersioningAsync(Server.Client, source, VersionStatus.Enabled);
        await MinioServer.SetVersioningAsync(Server.Client, copy, VersionStatus.Enabled);
        await link.SendAsync("k", ObjectRecord.NullVersion);
        (await link.ListAsync()).Count.ShouldBe(2);
        await link.SendAsync("replicated", ObjectRecord.NullVersion);

        (await link.DeleteAsync("k", ObjectRecord.NullVersion)).Difference.ShouldBe(BleepStoreBucket.StillServed);
        (await link.DeleteAsync("replicated", ObjectRecord.NullVersion)).ShouldBe(DeliveryResult.Done);

        (await link.ReadAsync("k"), await link.ReadAsync("replicated")).ShouldBe(("own", null));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task An_imported_null_version_is_deleted_at_its_first_destination_and_at_a_refilled_one(
        bool isRefilled
    )
    {
        var source = await sites.CreateBucketAsync(Server.Client, isVersioned: false);
        var copy = await sites.CreateBucketAsync(Server.Client);
        var link = new ReplicaLink(Server, source, $"arn:aws:s3:::{copy}", Server.Client, copy);
        await link.PutAsync("k", "source");
        await MinioServer.SetVersioningAsync(Server.Client, source, VersionStatus.Enabled);
        await link.SendAsync("k", ObjectRecord.NullVersion);
        var sent = await link.JobAsync("k", ObjectRecord.NullVersion);
        var formerOrder = sent.Version.Order - (isRefilled ? 1 : 0);
        var imported = sent with
        {
            Version = sent.Version with { Order = formerOrder + 1 },
            Receipt = VersionIds.Of(formerOrder, salt: 0),
        };
        var destination = await link.OpenAsync();

        var result = await destination.DeleteAsync(imported, Token);

        result.ShouldBe(DeliveryResult.Done);
        (await link.ReadAsync("k")).ShouldBeNull();
    }

    [Fact]
    public async Task A_replica_does_not_confirm_an_import_into_the_bucket_of_another_account()
    {
        var (bucket, tenant) = (sites.NewName(), new QueryClient(Server, "tenant", "secret-of-the-tenant"));
        (await tenant.S3Async("PUT", "/" + bucket, "", ("x-amz-bucket-object-lock-enabled", "true"))).Status.ShouldBe(
            200
        );
        var now = TimeProvider.System.GetUtcNow();
        await SendAsync(
            "tenant",
            bucket,
            ReplicaProtocol.Marker,
            new ReplicaMessage { Version = new("k", "foreign", now.UtcTicks, now) { IsDeleteMarker = true } }
        );

        (await ImportAsync(isTargetNamed: false)).ShouldBe((400, "InvalidRequest"));
        (await ImportAsync(isTargetNamed: true)).Status.ShouldBe(200);

        Task<(int Status, string? Code)> ImportAsync(bool isTargetNamed) =>
            new QueryClient(Server).S3Async(
                "POST",
                $"/{bucket}?{ImportProtocol.Parameter}={ImportProtocol.Settings}",
                JsonSerializer.Serialize(
                    new SettingsRequest(
                        "source",
                        new(StringComparer.Ordinal),
                        IsRestricted: false,
                        IsDryRun: true,
                        "scope",
                        Checkpoint: null,
                        isTargetNamed
                    ),
                    ImportJson.Default.SettingsRequest
                )
            );
    }

    private static string Statement(string effect, string action, string condition) =>
        $$"""{"Version":"2012-10-17","Statement":[{"Effect":"{{effect}}","Action":"{{action}}","Resource":"*","Condition":{{condition}} }]}""";

    private async Task<ReplicaLink> LinkAsync(string author)
    {
        var copy = await sites.CreateBucketAsync(Server.Client);
        return new ReplicaLink(
            Server,
            await sites.CreateBucketAsync(Server.Client),
            $"arn:aws:s3:::{copy}",
            Server.Client,
            copy
        )
        {
            Author = author,
        };
    }

    private async Task<string> CreateUserAsync(params string[] policies)
    {
        var (iam, user) = (new QueryClient(Server), sites.NewName());
        var (accessKey, _) = await iam.CreateUserWithKeyAsync(user);
        foreach (var policy in policies)
        {
            (
                await iam.IamAsync(
                    "PutUserPolicy",
                    ("UserName", user),
                    ("PolicyName", sites.NewName()),
                    ("PolicyDocument", policy)
                )
            ).Ok();
        }

        return accessKey;
    }

    private Task<string> CreateUserDeniedOnAsync(string action, ReplicaVersion version)
    {
        var condition = $$"""{"StringEquals":{"s3:versionid":"{{version.VersionId}}"} }""";
        return CreateUserAsync(QueryClient.Allow("s3:*"), Statement("Deny", action, condition));
    }

    private async Task<ReplicaVersion> PutAsync(string name)
    {
        await Server.Client.PutObjectAsync(
            new PutObjectRequest
            {
                BucketName = name,
                Key = "k",
                ContentBody = "own",
            },
            Token
        );
        var metadata = Server.Services.GetRequiredService<IMetadataStore>();
        var bucket = (await metadata.FindBucketAsync(name, Token))!;
        return ReplicaVersion.Of(bucket, (await metadata.FindObjectAsync(bucket.BucketId, "k", Token))!);
    }

    private async Task<ReplicaReply> SendAsync(string accessKey, string bucket, string action, ReplicaMessage message)
    {
        var author = (
            await Server.Services.GetRequiredService<ICredentialLookup>().FindAsync(accessKey, Token)
        )!.Caller;
        return await Server
            .Services.GetRequiredService<LocalReplicas>()
            .ChannelTo(bucket)
            .SendAsync(author, action, "k", message, ReplicaBody.Empty, Token);
    }
}
