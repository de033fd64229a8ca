using System.Text.Json.Nodes;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.Tests.Support.Servers;
using BleepStore.Transfer.Replication;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Minio;

/// <summary>The real <c>mc replicate</c> manages the rules of a server in MinIO mode.</summary>
[Part(Parts.Clients)]
public sealed class McReplicateTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_default_rule_replicates_existing_objects_and_permanent_deletes_and_reports_its_status()
    {
        await using var server = await TestServer.StartAsync(options => options.Set("server.compatibility", "minio"));
        await using var remote = await TestServer.StartAsync();
        using var mc = await McProgram.FindAsync(server.Endpoint, server.AccessKey, server.SecretKey);
        var targets = server.Services.GetRequiredService<RemoteTargets>();
        await server.Client.PutBucketAsync("data", Token);
        await server.Client.PutBucketVersioningAsync(
            new()
            {
                BucketName = "data",
                VersioningConfig = new() { Status = VersionStatus.Enabled },
            },
            Token
        );
        await remote.Client.PutBucketAsync(
            new PutBucketRequest { BucketName = "copy", ObjectLockEnabledForBucket = true },
            Token
        );
        var (held, free) = (await PutAsync("held"), await PutAsync("free"));

        await mc.RunAsync($"replicate add s/data --id all --priority 1 --remote-bucket {Url(remote.SecretKey)}");
        (await mc.RunAsync("replicate ls s/data")).ShouldContain($"Remote Bucket: {remote.Endpoint.Authority}/copy");
        await WaitAsync(status => status is { Pending: 0, RecoveryPoint: not null });
        (await ListCopiesAsync()).ShouldBe([free, held]);

        // A wrong secret must not replace the one that works.
        (
            await mc.TryAsync($"replicate update s/data --id all --remote-bucket {Url("wrong-secret")}")
        ).ExitCode.ShouldBe(1);
        await remote.Client.PutObjectLegalHoldAsync(
            new()
            {
                BucketName = "copy",
                Key = "held",
                LegalHold = new() { Status = "ON" },
            },
            Token
        );
        await server.Client.DeleteObjectAsync("data", "held", held, Token);
        await server.Client.DeleteObjectAsync("data", "free", free, Token);
        await WaitAsync(status => status is { Pending: 0, LeftOut: 1 });
        (await ListCopiesAsync()).ShouldBe([held]);

        var deny = MinioModeFixture.Policy(
            """{"Effect":"Deny","Principal":"*","Action":"s3:PutObject","Resource":"arn:aws:s3:::copy/denied"}"""
        );
        await remote.Client.PutBucketPolicyAsync("copy", deny, Token);
        await PutAsync("denied");
        await WaitAsync(status => status.Failed == 1);
        var report = await mc.RunAsync("replicate status s/data");
        report.ShouldMatch(
            @"Replicated: +2 objects \(8 B\)[\s\S]*Queued: .* 1 objects, 4 B[\s\S]*Link: .* online[\s\S]*1 in last 1 minute; 1 in last 1hr; 2 since"
        );
        (await mc.RunAsync("replicate backlog s/data --json")).ShouldContain("\"object\":\"denied\"");

        var bucket = await FindBucketAsync();
        await server
            .Services.GetRequiredService<ReplicationControl>()
            .PauseAsync(bucket, ReplicationPlan.Of(bucket)!.Destinations[0], Token);
        (await mc.RunAsync("replicate status s/data")).ShouldContain("offline");

        await remote.Client.PutBucketAsync(
            new PutBucketRequest { BucketName = "copy-2", ObjectLockEnabledForBucket = true },
            Token
        );
        await mc.RunAsync(
            $"replicate add s/data/logs --id logs --priority 2 --tags a=b --replicate delete,existing-objects --remote-bucket {Url(remote.SecretKey)}-2"
        );
        JsonNode.Parse(await mc.RunAsync("replicate export s/data"))!["Rules"]!.AsArray().Count.ShouldBe(2);
        await mc.RunAsync("replicate rm s/data --id all");
        (await targets.ListAsync(Token).ToListAsync(Token)).ShouldHaveSingleItem().Bucket.ShouldBe("copy-2");
        await mc.RunAsync("replicate rm s/data --all --force");
        (await targets.ListAsync(Token).ToListAsync(Token)).ShouldBeEmpty();
        server.Log.Lines.ShouldAllBe(line => !line.Contains("wrong-secret", StringComparison.Ordinal));

        string Url(string secret) => $"http://{remote.AccessKey}:{secret}@{remote.Endpoint.Authority}/copy";

        async Task<string> PutAsync(string key) =>
            (
                await server.Client.PutObjectAsync(
                    new()
                    {
                        BucketName = "data",
                        Key = key,
                        ContentBody = "text",
                    },
                    Token
                )
            ).VersionId;

        async Task<string[]> ListCopiesAsync() =>
            [.. (await remote.Client.ListVersionsAsync("copy", Token)).Versions.Select(version => version.VersionId)];

        async Task<BucketRecord> FindBucketAsync() =>
            (await server.Services.GetRequiredService<IMetadataStore>().FindBucketAsync("data", Token))!;

        Task WaitAsync(Func<DestinationStatus, bool> condition) =>
            TestTimeout.UntilAsync(async () =>
                condition(
                    (
                        await server
                            .Services.GetRequiredService<ReplicationReporter>()
                            .ListAsync(await FindBucketAsync(), TimeSpan.Zero, Token)
                    )[0]
                )
            );
    }
}
