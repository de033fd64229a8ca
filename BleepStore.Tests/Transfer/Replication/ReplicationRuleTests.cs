using Amazon.S3.Model;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Transfer.Replication;
using BleepStore.Transfer.Replication.Destinations;
using Microsoft.Extensions.DependencyInjection;
using static BleepStore.Tests.Transfer.Replication.ReplicationSource;

namespace BleepStore.Tests.Transfer.Replication;

/// <summary>Replication rules between buckets of one server: what they accept, what they select, and what arrives.</summary>
public sealed class ReplicationRuleTests
{
    private const string Tag = "<Tag><Key>keep</Key><Value>yes</Value></Tag>";
    private const string Legacy =
        "<Rule><Prefix>a</Prefix><Status>Enabled</Status><Destination><Bucket>arn:aws:s3:::copy</Bucket></Destination></Rule>";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Versions_markers_and_later_changes_arrive_and_do_not_come_back()
    {
        await using var source = await StartAsync(_ => { }, "copy");
        var client = source.Server.Client;
        await source.PutRulesAsync(Rule());
        (await source.Root.S3Async("PUT", "/copy?replication", Document(Rule(Bucket)))).Status.ShouldBe(200);
        var first = await source.PutAsync("key", "one");
        await source.PutAsync("key", "two");
        await source.RunAsync(0, "status", "--wait");
        await client.PutObjectTaggingAsync(
            new()
            {
                BucketName = Bucket,
                Key = "key",
                VersionId = first,
                Tagging = new() { TagSet = [new() { Key = "a", Value = "b" }] },
            },
            Token
        );
        await client.PutObjectLegalHoldAsync(
            new()
            {
                BucketName = Bucket,
                Key = "key",
                VersionId = first,
                LegalHold = new() { Status = "ON" },
            },
            Token
        );
        await client.DeleteObjectAsync(Bucket, "key", Token);
        await source.PutAsync("back", bucket: "copy");

        await source.RunAsync(0, "status", "--wait");

        (await ListAsync(source, "copy")).ShouldBe(await ListAsync(source, Bucket));
        (await ListAsync(source, "copy")).Length.ShouldBe(4);
        var replica = await client.GetObjectMetadataAsync("copy", "key", first, Token);
        (replica.ReplicationStatus.Value, replica.ObjectLockLegalHoldStatus.Value).ShouldBe(("REPLICA", "ON"));
        (await source.Root.S3TextAsync("GET", $"/copy/key?tagging&versionId={first}")).ShouldContain("<Key>a</Key>");
        (await source.HeaderAsync("key", first), await source.HeaderAsync("back")).ShouldBe(("COMPLETED", "REPLICA"));

        // A copy of a replica is a new object.
        await client.CopyObjectAsync(Bucket, "back", Bucket, "again", Token);
        await source.DrainAsync();
        (await source.HeaderAsync("again", bucket: "copy")).ShouldBe("REPLICA");
    }

    [Fact]
    public async Task Each_destination_follows_its_matching_rule_with_the_highest_priority()
    {
        await using var source = await StartAsync(_ => { }, "copy", "tagged");
        var client = source.Server.Client;
        await source.PutRulesAsync(
            Rule(),
            Rule(
                filter: "<Prefix>logs/</Prefix>",
                priority: 2,
                markers: "Disabled",
                more: "<DeleteReplication><Status>Enabled</Status></DeleteReplication>"
            ),
            Rule("tagged", $"<And><Prefix>logs/</Prefix>{Tag}</And>", priority: 3, markers: "Disabled")
        );
        var (plain, purged) = (await source.PutAsync("plain"), await source.PutAsync("logs/purged"));
        await source.Root.S3Async("PUT", $"/{Bucket}/logs/kept", "data", ("x-amz-tagging", "keep=yes"));
        await source.RunAsync(0, "status", "--wait");

        await client.DeleteObjectAsync(Bucket, "logs/kept", Token);
        await client.DeleteObjectAsync(Bucket, "logs/purged", purged, Token);
        await client.DeleteObjectAsync(Bucket, "plain", plain, Token);
        await source.RunAsync(0, "status", "--wait");

        (await client.ListVersionsAsync("copy", Token))
            .Versions.Select(version => version.Key)
            .ShouldBe(["logs/kept", "plain"]);
        (await client.ListVersionsAsync("tagged", Token))
            .Versions.Select(version => version.Key)
            .ShouldBe(["logs/kept"]);
    }

    [Fact]
    public async Task A_marker_from_a_lifecycle_rule_is_neither_missed_nor_backfilled()
    {
        await using var source = await StartAsync(_ => { }, "copy");
        await source.PutRulesAsync(Rule());
        var rule = new LifecycleRule
        {
            Status = "Enabled",
            Filter = new LifecycleFilter(),
            Expiration = new() { Days = 100 },
        };
        await source.Server.Client.PutLifecycleConfigurationAsync(
            new()
            {
                BucketName = Bucket,
                Configuration = new() { Rules = [rule] },
            },
            Token
        );
        await source.PutAsync("key");
        await source.DrainAsync();
        var bucket = (await source.Metadata.FindBucketAsync(Bucket, Token))!;
        var expire = new BleepStore.Metadata.Commands.ExpireObjects
        {
            Time = TimeProvider.System.GetUtcNow(),
            Bucket = Bucket,
            BucketId = bucket.BucketId,
            Rules = bucket.Configurations["lifecycle"],
            Expirations =
            [
                new(
                    BleepStore.Metadata.Commands.ExpirationKind.Current,
                    (await source.Metadata.FindObjectAsync(bucket.BucketId, "key", Token))!
                ),
            ],
        };
        (await source.Metadata.ExecuteAsync(expire, Token))[0].IsDeleteMarker.ShouldBeTrue();

        await source.RunAsync(0, "verify", Bucket);
        await source.RunAsync(0, "backfill", Bucket, "--wait");

        (await source.HeaderAsync("key", bucket: "copy")).ShouldBe("REPLICA");
    }

    [Fact]
    public async Task A_verification_does_not_read_stale_metadata()
    {
        await using var source = await StartAsync(_ => { }, "copy");
        await source.PutRulesAsync(Rule());
        var bucket = (await source.Metadata.FindBucketAsync(Bucket, Token))!;
        var wasLocal = new List<bool>();

        ReadConsistency.IsLocal = true;
        await source
            .Server.Services.GetRequiredService<ReplicationVerifier>()
            .RunAsync(
                bucket,
                ReplicationPlan.Of(bucket)!,
                new VerifyOptions("", Arn: null, ReadsData: false, Repairs: false),
                _ =>
                {
                    wasLocal.Add(ReadConsistency.IsLocal);
                    return ValueTask.CompletedTask;
                },
                Token
            );

        wasLocal.ShouldBe([false]);
    }

    [Fact]
    public async Task A_rule_can_ask_for_the_existing_objects()
    {
        await using var source = await StartAsync(_ => { }, "copy");
        await source.PutAsync("a");
        await source.PutAsync("b");

        await source.PutRulesAsync(
            Rule(),
            Rule(
                filter: "<Prefix>a</Prefix>",
                priority: 2,
                more: "<ExistingObjectReplication><Status>Enabled</Status></ExistingObjectReplication>"
            )
        );

        await source.RunAsync(0, "status", "--wait");
        (await source.HeaderAsync("a"), await source.HeaderAsync("b")).ShouldBe(("COMPLETED", null));
    }

    [Fact]
    public async Task The_configuration_is_returned_as_it_was_sent_and_keeps_versioning_enabled()
    {
        const string Versioning = "<VersioningConfiguration><Status>{0}</Status></VersioningConfiguration>";
        await using var source = await StartAsync(_ => { }, "copy");
        var rule = Rule(
            filter: "<Prefix>a&amp;b</Prefix>",
            more: "<SourceSelectionCriteria><ReplicaModifications><Status>Enabled</Status></ReplicaModifications></SourceSelectionCriteria>"
        );
        await source.Root.S3Async("PUT", "/plain");
        (await source.Root.S3Async("PUT", "/plain?replication", Document(rule))).ShouldBe((400, "InvalidRequest"));
        await source.Root.S3Async(
            "PUT",
            "/plain?versioning",
            Versioning.Replace("{0}", "Enabled", StringComparison.Ordinal)
        );

        (await source.Root.S3Async("PUT", "/plain?replication", Document(rule))).Status.ShouldBe(200);

        (await source.Root.S3TextAsync("GET", "/plain?replication")).ShouldEndWith(
            $"<Role>role</Role>{rule}</ReplicationConfiguration>"
        );
        var suspend = Versioning.Replace("{0}", "Suspended", StringComparison.Ordinal);
        (await source.Root.S3Async("PUT", "/plain?versioning", suspend)).ShouldBe((409, "InvalidBucketState"));
        (await source.Root.S3Async("DELETE", "/plain?replication")).Status.ShouldBe(204);
        (await source.Root.S3Async("GET", "/plain?replication")).ShouldBe(
            (404, "ReplicationConfigurationNotFoundError")
        );
        (await source.Root.S3Async("PUT", "/plain?versioning", suspend)).Status.ShouldBe(200);
    }

    [Fact]
    public async Task Invalid_configurations_are_rejected()
    {
        await using var source = await StartAsync(_ => { }, "copy");
        await source.Root.S3Async("PUT", "/unversioned");
        (string Code, string[] Rules)[] cases =
        [
            ("MalformedXML", []),
            ("MalformedXML", [Rule(filter: "<Prefix>a</Prefix>" + Tag, markers: "Disabled")]),
            ("MalformedXML", [Rule(more: "<Prefix>a</Prefix>")]),
            ("MalformedXML", [Rule(more: "<Unknown/>")]),
            ("MalformedXML", [Rule(markers: "On")]),
            ("InvalidArgument", [Rule(), Rule()]),
            ("InvalidArgument", [Rule("a:b")]),
            ("InvalidRequest", [Rule(), Rule().Replace("rule-1", "other", StringComparison.Ordinal)]),
            ("InvalidRequest", [Rule(filter: Tag)]),
            ("InvalidRequest", [Rule(), Legacy]),
            ("InvalidRequest", [Legacy, Legacy]),
            ("InvalidRequest", [Legacy.Replace("<Prefix>a</Prefix>", "<Filter/>", StringComparison.Ordinal)]),
            (
                "InvalidRequest",
                [
                    Rule()
                        .Replace(
                            "</Bucket>",
                            "</Bucket><EncryptionConfiguration><ReplicaKmsKeyID>k</ReplicaKmsKeyID></EncryptionConfiguration>",
                            StringComparison.Ordinal
                        ),
                ]
            ),
            ("InvalidRequest", [Rule("missing")]),
            ("InvalidRequest", [Rule("unversioned")]),
            ("InvalidRequest", [Rule(Bucket)]),
        ];
        foreach (var (code, rules) in cases)
        {
            (await source.Root.S3Async("PUT", $"/{Bucket}?replication", Document(rules))).ShouldBe(
                (400, code),
                string.Concat(rules)
            );
        }

        await source.PutRulesAsync(Legacy);
    }

    [Fact]
    public async Task A_new_bucket_with_the_name_of_the_destination_gets_nothing_until_the_rules_are_stored_again()
    {
        await using var source = await StartAsync(_ => { }, "copy");
        await source.PutRulesAsync(Rule());
        (await source.Root.S3Async("DELETE", "/copy")).Status.ShouldBe(204);
        await source.Root.S3Async("PUT", "/copy", "", ("x-amz-bucket-object-lock-enabled", "true"));
        var status = await source.StatusAsync();
        (status.State, status.RecoveryPoint).ShouldBe(("failing", null));

        await source.PutAsync("key");
        (await source.UntilAsync(status => status.Failed == 1))
            .Failures[0]
            .Reason.ShouldContain("was deleted after the rules were stored");
        (await source.Server.Client.ListVersionsAsync("copy", Token)).Versions.ShouldBeNull();

        await source.PutRulesAsync(Rule());
        await source.RunAsync(0, "backfill", Bucket, "--wait");
        (await source.HeaderAsync("key", bucket: "copy")).ShouldBe("REPLICA");
    }

    [Fact]
    public async Task Temporary_credentials_cannot_store_rules()
    {
        await using var source = await StartAsync(_ => { }, "copy");
        var keys = (await source.Root.StsAsync("GetSessionToken")).Ok();
        var session = new QueryClient(
            source.Server,
            keys["AccessKeyId"]!,
            keys["SecretAccessKey"]!,
            keys["SessionToken"]
        );

        (await session.S3Async("PUT", $"/{Bucket}?replication", Document(Rule()))).ShouldBe((403, "AccessDenied"));

        await source.PutRulesAsync(Rule());
        (await session.S3Async("DELETE", $"/{Bucket}?replication")).Status.ShouldBe(204);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task Verify_and_resync_handle_a_key_with_more_versions_than_they_keep_in_memory()
    {
        const int Run = CopyWindow.Size + 20;
        await using var source = await StartAsync(_ => { }, "copy");
        await source.PutRulesAsync(Rule());
        var ids = await source.PutManyAsync(Enumerable.Repeat("key", Run + 10));
        await source.DrainAsync();
        await DeleteAsync(Bucket, ids[5..(5 + Run)]);
        await DeleteAsync("copy", [ids[1], ids[^2]]);

        (await source.RunAsync(0, "resync", Bucket)).ShouldContain(
            $"10 versions compared, 2 differ, 2 queued, {Run} only at the destination"
        );
        await source.DrainAsync();
        await source.RunAsync(0, "verify", Bucket);

        async Task DeleteAsync(string bucket, string[] versions)
        {
            foreach (var chunk in versions.Chunk(1000))
            {
                await source.Server.Client.DeleteObjectsAsync(
                    new()
                    {
                        BucketName = bucket,
                        Objects = [.. chunk.Select(id => new KeyVersion { Key = "key", VersionId = id })],
                    },
                    Token
                );
            }
        }
    }

    private static async Task<(string, string, DateTime?)[]> ListAsync(ReplicationSource source, string bucket) =>
        [
            .. (
                await source.Server.Client.ListVersionsAsync(new ListVersionsRequest { BucketName = bucket }, Token)
            ).Versions.Select(version => (version.Key, version.VersionId, version.LastModified)),
        ];
}
