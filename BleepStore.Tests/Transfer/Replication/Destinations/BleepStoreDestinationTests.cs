using System.Text;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Maintenance.Settings;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.Replicas;
using BleepStore.S3.Rules.Acl;
using BleepStore.S3.Rules.Quotas;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Tests.Minio;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Transfer.Replication.Destinations;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Transfer.Replication.Destinations;

/// <summary>Replicas on this and on another BleepStore server.</summary>
public sealed class BleepStoreDestinationTests(SitesFixture sites) : IClassFixture<SitesFixture>
{
    private static readonly DateTime Tomorrow = TimeProvider.System.GetUtcNow().UtcDateTime.Date.AddDays(2);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(null)]
    [InlineData(RemoteTarget.AutoProtocol)]
    [InlineData(RemoteTarget.S3Protocol)]
    public async Task A_rule_with_a_missing_destination_is_rejected_with_its_name(string? protocol)
    {
        var source = await sites.CreateBucketAsync(sites.Home.Client);
        var keys = (sites.Away.AccessKey, sites.Away.SecretKey);
        var arn = protocol is null
            ? "arn:aws:s3:::cpoy"
            : await sites.AddTargetAsync(sites.Home, sites.Away.Endpoint, keys, "cpoy", target =>
                target with
                {
                    Protocol = protocol,
                }
            );
        var rule = $"<Rule><Status>Enabled</Status><Prefix/><Destination><Bucket>{arn}</Bucket></Destination></Rule>";

        var response = await sites.Home.SendAsync(
            "PUT",
            $"/{source}?replication",
            $"<ReplicationConfiguration><Role>any</Role>{rule}</ReplicationConfiguration>"
        );

        response.Outcome.ShouldBe("400 InvalidRequest");
        response.Element("Message").ShouldStartWith("The destination bucket cpoy ");
    }

    [Theory]
    [Part(Parts.Slow)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Replicas_keep_their_identity_in_any_order_of_arrival(bool isLocal)
    {
        var link = await sites.LinkAsync();
        if (isLocal)
        {
            var copy = await sites.CreateBucketAsync(sites.Home.Client);
            link = link with { Arn = $"arn:aws:s3:::{copy}", Remote = sites.Home.Client, Copy = copy };
        }

        const string Key = "a/b +é%";
        string[] ids =
        [
            await link.PutAsync(Key, "first", put =>
                (put.Metadata["m"], put.Headers.CacheControl, put.CannedACL) = ("v", "no-cache", S3CannedACL.PublicRead)
            ),
            await link.PutPartsAsync(Key, isLocal ? ServerSideEncryptionMethod.AWSKMS : null),
            await link.MarkAsync(Key),
            await link.PutAsync(Key, "", put => put.ServerSideEncryptionMethod = ServerSideEncryptionMethod.AWSKMS),
            await link.PutAsync(Key, new string('x', 300_000), put =>
                put.ServerSideEncryptionMethod = ServerSideEncryptionMethod.AES256
            ),
        ];
        (await link.VerifyAsync()).Count.ShouldBe(ids.Length);
        foreach (var id in ids.Reverse().Concat(ids))
        {
            await link.SendAsync(Key, id, change: job => job with { MayExist = job.Version.PartCount > 0 });
        }

        var originals = (await sites.Home.Client.ListVersionsAsync(link.Source, Token)).Versions;
        (await link.ListAsync()).Select(Describe).ShouldBe(originals.Select(Describe));
        (await link.VerifyAsync()).ShouldBeEmpty();
        var part = await link.Remote.GetObjectMetadataAsync(
            new GetObjectMetadataRequest
            {
                BucketName = link.Copy,
                Key = Key,
                VersionId = ids[1],
                PartNumber = 2,
            },
            Token
        );
        (part.PartsCount, part.ContentLength).ShouldBe((2, 100L));
        (
            await link.Remote.GetObjectAclAsync(
                new GetObjectAclRequest
                {
                    BucketName = link.Copy,
                    Key = Key,
                    VersionId = ids[0],
                },
                Token
            )
        ).Grants.Count.ShouldBe(2);
        var metadata = (isLocal ? sites.Home : sites.Away).Services.GetRequiredService<IMetadataStore>();
        (
            await metadata.FindObjectAsync((await metadata.FindBucketAsync(link.Copy, Token))!.BucketId, Key, Token)
        )!.Replication!.IsReplica.ShouldBeTrue();

        await link.TagAsync(Key, ids[0], "new");
        (await link.VerifyAsync()).ShouldBe([$"attributes {Key}"]);
        await link.SendAsync(Key, ids[0]);
        (await link.DeleteAsync(Key, ids[4])).ShouldBe(DeliveryResult.Done);
        (await link.VerifyAsync()).ShouldBeEmpty();
        await link.Remote.PutObjectAsync(
            new PutObjectRequest
            {
                BucketName = link.Copy,
                Key = Key,
                ContentBody = "other",
            },
            Token
        );
        (await link.VerifyAsync()).ShouldBe([$"current {Key}"]);

        static string Describe(S3ObjectVersion version) =>
            $"{version.VersionId} {version.LastModified:O} {version.ETag} {version.Size} {version.IsLatest}";
    }

    [Fact]
    public async Task Two_sites_agree_on_the_current_version_even_if_their_orders_collide()
    {
        var random = new Random(43);
        var metadata = sites.Home.Services.GetRequiredService<IMetadataStore>();
        var start = TimeProvider.System.GetUtcNow().UtcTicks;
        var versions = Enumerable
            .Range(0, 40)
            .Select(index => new ObjectRecord
            {
                Key = $"key-{index % 4}",
                Order = start + (index / 12),
                VersionId = VersionIds.Of(start + (index / 12), random.NextInt64()),
                IsNull = false,
                IsDeleteMarker = random.Next(3) == 0,
                Acl = CannedAcl.Private("owner"),
            })
            .ToArray();
        var current = new List<string>();
        for (var site = 0; site < 4; site++)
        {
            var bucket = (await metadata.FindBucketAsync(await sites.CreateBucketAsync(sites.Home.Client), Token))!;
            random.Shuffle(versions);
            foreach (var version in versions)
            {
                var command = new BleepStore.Metadata.Commands.AddReplica
                {
                    Time = TimeProvider.System.GetUtcNow(),
                    Bucket = bucket.Name,
                    BucketId = bucket.BucketId,
                    Version = version,
                };
                (await metadata.ExecuteAsync(command, Token)).IsDone.ShouldBeTrue();
            }

            var listed = (await sites.Home.Client.ListVersionsAsync(bucket.Name, Token)).Versions;
            listed.Count.ShouldBe(versions.Length);
            current.Add(
                string.Join(' ', listed.Where(version => version.IsLatest == true).Select(version => version.VersionId))
            );
        }

        current.Distinct(StringComparer.Ordinal).Count().ShouldBe(1);
    }

    [Fact]
    public async Task A_replica_needs_only_the_replication_permissions_and_each_of_them()
    {
        var (iam, user) = (new QueryClient(sites.Away), sites.NewName());
        var keys = await iam.CreateUserWithKeyAsync(user);
        var link = await sites.LinkAsync(isLocked: true);
        link = link with { Arn = await sites.AddTargetAsync(sites.Home, sites.Away.Endpoint, keys, link.Copy) };
        var id = await link.PutAsync("k", "data", put => put.TagSet = [new Tag { Key = "a", Value = "b" }]);
        var marker = await link.MarkAsync("k");

        await GrantAsync("allow", QueryClient.Allow("s3:PutObject", "s3:DeleteObject", "s3:ReplicateDelete"));
        (await link.SendAsync("k", id, DeliveryOutcome.Rejected))
            .Reason.ShouldNotBeNull()
            .ShouldContain("AccessDenied");
        await GrantAsync("allow", QueryClient.Allow("s3:ReplicateObject"));
        await link.SendAsync("k", id);
        await link.SendAsync("k", marker, DeliveryOutcome.Rejected);
        await GrantAsync("allow", QueryClient.Allow("s3:ReplicateObject", "s3:ReplicateDelete"));
        await link.SendAsync("k", marker);
        await GrantAsync("deny", QueryClient.Policy("Deny", "s3:ReplicateTags"));
        var tagged = await link.PutAsync("tagged", "data", put => put.TagSet = [new Tag { Key = "a", Value = "b" }]);
        (await link.SendAsync("tagged", tagged, DeliveryOutcome.Rejected))
            .Reason.ShouldNotBeNull()
            .ShouldContain("s3:ReplicateTags");
        (await link.DeleteAsync("k", id)).Outcome.ShouldBe(DeliveryOutcome.Rejected);
        (await link.ReadAsync("k", id)).ShouldBe("data");

        async Task GrantAsync(string name, string policy) =>
            (
                await iam.IamAsync(
                    "PutUserPolicy",
                    ("UserName", user),
                    ("PolicyName", name),
                    ("PolicyDocument", policy)
                )
            ).Ok();
    }

    [Fact]
    public async Task A_local_destination_checks_the_present_permissions_of_the_author()
    {
        var (iam, user) = (new QueryClient(sites.Home), sites.NewName());
        var (accessKey, _) = await iam.CreateUserWithKeyAsync(user);
        var copy = await sites.CreateBucketAsync(sites.Home.Client);
        var link = new ReplicaLink(
            sites.Home,
            await sites.CreateBucketAsync(sites.Home.Client),
            $"arn:aws:s3:::{copy}",
            sites.Home.Client,
            copy
        )
        {
            Author = accessKey,
        };
        var id = await link.PutAsync("k", "data");
        var authors = sites.Home.Services.GetRequiredService<RuleAuthors>();
        var described = RuleAuthors.Describe((await link.JobAsync("k", id)).Author);
        var author = (await authors.FindAsync(described, Token))!;

        (await link.SendAsync("k", id, DeliveryOutcome.Rejected, job => job with { Author = author }))
            .Reason.ShouldNotBeNull()
            .ShouldContain("s3:ReplicateObject");
        (
            await iam.IamAsync(
                "PutUserPolicy",
                ("UserName", user),
                ("PolicyName", "p"),
                ("PolicyDocument", QueryClient.Allow("s3:ReplicateObject"))
            )
        ).Ok();
        await link.SendAsync("k", id, change: job => job with { Author = author });
        await (link with { Author = "tenant" }).SendAsync("k", id, DeliveryOutcome.Rejected);

        (await iam.IamAsync("DeleteAccessKey", ("UserName", user), ("AccessKeyId", accessKey))).Ok();
        (await authors.FindAsync(described, Token)).ShouldNotBeNull();
        (await iam.IamAsync("DeleteUserPolicy", ("UserName", user), ("PolicyName", "p"))).Ok();
        (await iam.IamAsync("DeleteUser", ("UserName", user))).Ok();
        await iam.CreateUserWithKeyAsync(user);
        (await authors.FindAsync(described, Token)).ShouldBeNull();
    }

    [Fact]
    public async Task The_destination_applies_its_own_retention_encryption_and_quota()
    {
        var link = await sites.LinkAsync(isLocked: true);
        var away = new QueryClient(sites.Away);
        await link.Remote.PutObjectLockConfigurationAsync(
            new PutObjectLockConfigurationRequest
            {
                BucketName = link.Copy,
                ObjectLockConfiguration = new ObjectLockConfiguration
                {
                    ObjectLockEnabled = ObjectLockEnabled.Enabled,
                    Rule = new ObjectLockRule
                    {
                        DefaultRetention = new Amazon.S3.Model.DefaultRetention
                        {
                            Mode = ObjectLockRetentionMode.Governance,
                            Days = 9,
                        },
                    },
                },
            },
            Token
        );
        var rule = new ServerSideEncryptionRule
        {
            ServerSideEncryptionByDefault = new ServerSideEncryptionByDefault
            {
                ServerSideEncryptionAlgorithm = "aws:kms",
            },
        };
        await link.Remote.PutBucketEncryptionAsync(
            new PutBucketEncryptionRequest
            {
                BucketName = link.Copy,
                ServerSideEncryptionConfiguration = new ServerSideEncryptionConfiguration
                {
                    ServerSideEncryptionRules = [rule],
                },
            },
            Token
        );
        var plain = await link.PutAsync("plain", "data");
        var held = await link.PutAsync("held", "data", put =>
            (put.ObjectLockMode, put.ObjectLockRetainUntilDate, put.ObjectLockLegalHoldStatus) = (
                ObjectLockMode.Governance,
                Tomorrow,
                ObjectLockLegalHoldStatus.On
            )
        );
        await link.SendAsync("plain", plain);
        await link.SendAsync("held", held);
        await link.TagAsync("plain", plain, "changed");
        await link.SendAsync("plain", plain);

        var (byDefault, own) = (
            await link.Remote.GetObjectMetadataAsync(link.Copy, "plain", Token),
            await link.Remote.GetObjectMetadataAsync(link.Copy, "held", Token)
        );
        (byDefault.ObjectLockRetainUntilDate > Tomorrow.AddDays(5)).ShouldBeTrue();
        byDefault.ServerSideEncryptionMethod.ShouldBe(ServerSideEncryptionMethod.AWSKMS);
        (own.ObjectLockRetainUntilDate, own.ObjectLockLegalHoldStatus).ShouldBe(
            (Tomorrow, ObjectLockLegalHoldStatus.On)
        );
        (await link.VerifyAsync()).ShouldBeEmpty();
        (await link.DeleteAsync("plain", plain)).Outcome.ShouldBe(DeliveryOutcome.NotReplicable);
        (await link.ReadAsync("plain")).ShouldBe("data");

        await sites
            .Away.Services.GetRequiredService<BucketQuotas>()
            .SetAsync(link.Copy, new BucketQuota(MaxBytes: 10, MaxObjects: null), Token);
        (await link.SendAsync("big", await link.PutAsync("big", "too much"), DeliveryOutcome.Rejected))
            .Reason.ShouldNotBeNull()
            .ShouldContain("QuotaExceeded");
        (await away.S3Async("GET", $"/{link.Copy}/big")).Status.ShouldBe(404);
    }

    [Theory]
    [InlineData(RemoteTarget.AutoProtocol)]
    [InlineData(RemoteTarget.S3Protocol)]
    public async Task A_locked_version_needs_Object_Lock_at_the_destination_or_an_opt_in(string protocol)
    {
        var link = await sites.LinkAsync(change: target => target with { Protocol = protocol }) with
        {
            Source = await sites.CreateBucketAsync(sites.Home.Client, isLocked: true),
        };
        var id = await link.PutAsync("k", "data", put =>
            (put.ObjectLockMode, put.ObjectLockRetainUntilDate) = (ObjectLockMode.Compliance, Tomorrow)
        );
        var job = await link.JobAsync("k", id);

        (await (await link.OpenAsync()).CheckAsync(job.Source, "", job.Author, Token)).Result.Reason.ShouldBe(
            BleepStoreBucket.NeedsObjectLock
        );
        await link.SendAsync("k", id, DeliveryOutcome.Rejected);
        var arn = await sites.AddTargetAsync(
            sites.Home,
            sites.Away.Endpoint,
            (sites.Away.AccessKey, sites.Away.SecretKey),
            link.Copy,
            target => target with { Protocol = protocol, AllowUnlocked = true }
        );
        await (link with { Arn = arn }).SendAsync("k", id);
    }

    [Fact]
    public async Task A_target_that_leads_back_to_the_source_bucket_is_rejected()
    {
        var link = await sites.LinkAsync();
        var job = await link.JobAsync("k", await link.PutAsync("k", "data"));
        var arn = await sites.AddTargetAsync(
            sites.Home,
            sites.Home.Endpoint,
            (sites.Home.AccessKey, sites.Home.SecretKey),
            link.Source
        );
        var destinations = sites.Home.Services.GetRequiredService<ReplicaDestinations>();

        (await destinations.FindProblemAsync(link.Arn, job.Source, "", job.Author, Token)).ShouldBeNull();
        (await destinations.FindProblemAsync(arn, job.Source, "", job.Author, Token))
            .ShouldNotBeNull()
            .ShouldContain(ReplicaOrigin.SameBucket);
    }

    [Fact]
    public async Task A_broken_connection_is_an_outage_and_its_retry_adds_no_duplicate()
    {
        await using var proxy = new FaultProxy(sites.Away.Endpoint);
        var link = await sites.LinkAsync(url: proxy.Endpoint);
        await link.SendAsync("warm", await link.PutAsync("warm", "up"));
        var (small, large) = (await link.PutAsync("k", "data"), await link.PutPartsAsync("k"));

        proxy.CutResponseAfter(10);
        (await link.SendAsync("k", small, DeliveryOutcome.Outage)).RecheckAfter.ShouldBeNull();
        await link.SendAsync("k", small);
        proxy.CutRequestAfter(1 << 20);
        await link.SendAsync("k", large);
        proxy.CutResponseAfter(10);
        (await link.SendAsync("k", small, DeliveryOutcome.Outage)).RecheckAfter.ShouldBe(TimeSpan.FromSeconds(1));

        (await link.ListAsync()).Count.ShouldBe(3);
        (await link.Remote.ListMultipartUploadsAsync(link.Copy, Token)).MultipartUploads.ShouldBeNull();
    }

    [Fact]
    public async Task Data_that_does_not_match_its_digest_and_a_reused_ID_are_rejected()
    {
        var link = await sites.LinkAsync();
        var job = await link.JobAsync("k", await link.PutAsync("k", "data"));
        var channel = sites.Away.Services.GetRequiredService<LocalReplicas>().ChannelTo(link.Copy);
        var version = ReplicaVersion.Of(job.Source, job.Version);

        (await FailAsync("k", version, "dada")).ShouldBe("BadDigest");
        (await FailAsync("other", version, "data")).ShouldBe("InvalidRequest");
        (await FailAsync("k", version with { Checksum = null }, "data")).ShouldBe("InvalidRequest");
        (await FailAsync("k", version with { Order = DateTime.MaxValue.Ticks }, "data")).ShouldBe("InvalidRequest");
        (await FailAsync("k", version with { ContentType = "a\r\nb: c" }, "data")).ShouldBe("InvalidArgument");
        (await link.ListAsync()).ShouldBeEmpty();
        await link.SendAsync("k", job.Version.VersionId);
        (await FailAsync("k", version with { ETag = "other" }, "data")).ShouldBe("InvalidRequest");

        async Task<string> FailAsync(string key, ReplicaVersion sent, string data)
        {
            var body = new ReplicaBody(data.Length, () => new(new MemoryStream(Encoding.ASCII.GetBytes(data))));
            var error = await Should.ThrowAsync<S3Exception>(() =>
                channel.SendAsync(
                    job.Author,
                    ReplicaProtocol.Put,
                    key,
                    new ReplicaMessage { Version = sent },
                    body,
                    Token
                )
            );
            return error.Error.Code;
        }
    }

    [Theory]
    [InlineData(64 << 10)]
    [InlineData(4 << 20)]
    public async Task Under_a_bandwidth_limit_every_transfer_sends_each_second(long rate)
    {
        var (link, chunks) = (await sites.LinkAsync(), new List<long>());

        await link.SendAsync("k", await link.PutAsync("k", new string('x', 100_000)), change: job =>
            job with
            {
                ChunkBytes = new ReplicationSettings(rate).ChunkBytes,
                Throttle = (bytes, _) =>
                {
                    chunks.Add(bytes);
                    return ValueTask.CompletedTask;
                },
            }
        );

        chunks.Sum().ShouldBe(100_000);
        (chunks.Max() * new ReplicationSettings(rate).Transfers).ShouldBeLessThanOrEqualTo(rate);
    }

    [Fact]
    public async Task A_version_that_cannot_be_read_is_left_out()
    {
        var link = await sites.LinkAsync();
        var job = await link.JobAsync("k", await link.PutAsync("k", "data"));
        await sites.Home.Client.DeleteObjectAsync(link.Source, "k", job.Version.VersionId, Token);
        var destination = await link.OpenAsync();

        (await destination.SendAsync(job, Token)).Outcome.ShouldBe(DeliveryOutcome.Vanished);
        (
            await destination.SendAsync(
                job with
                {
                    Version = job.Version with { Encryption = new EncryptionRecord(EncryptionMode.SseC, default) },
                },
                Token
            )
        ).Outcome.ShouldBe(DeliveryOutcome.NotReplicable);
    }
}
