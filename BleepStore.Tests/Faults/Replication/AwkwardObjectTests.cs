using System.Net;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Transfer.Replication;
using static BleepStore.Tests.Faults.Replication.PromiseSource;

namespace BleepStore.Tests.Faults.Replication;

/// <summary>No key or header stops replication to a real server, and the status and <c>verify</c> name exactly the keys that did not arrive.</summary>
[Part(Parts.Faults)]
public sealed class AwkwardObjectTests
{
    private static readonly string Long = new('x', 300);
    private static readonly string NearlyLong = new('y', 250);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task MinIO_gets_everything_that_it_can_hold()
    {
        await using var server = await MinioServer.StartAsync();
        await RunAsync(
            new PromiseDestination(server.Endpoint, MinioServer.AccessKey, MinioServer.SecretKey, IsVersioned: true),
            "a//b",
            Long,
            $"{Long}/a"
        );
    }

    [Fact]
    [Part(Parts.Integrations)]
    public async Task SeaweedFS_gets_everything_that_it_can_hold()
    {
        await using var server = await SeaweedServer.StartAsync();
        await RunAsync(server.Destination, "a//b", "a\\b", "folder/", "gone/", Long, NearlyLong);
    }

    [Fact]
    [Part(Parts.Integrations)]
    public async Task Ceph_gets_everything()
    {
        await using var server = await CephServer.StartAsync();
        await RunAsync(server.Destination);
    }

    private static async Task RunAsync(PromiseDestination destination, params string[] leftOut)
    {
        string[] deleted = ["gone/", Long + "-gone", ".uploads/gone"];
        string[] keys =
        [
            "a/b",
            "a//b",
            "a\\b",
            "a-b",
            "a",
            "folder/",
            "folder/file",
            "bell\u0007",
            "é +%&=",
            ".uploads/a",
            "a.versions/b",
            Long,
            $"{Long}/a",
            NearlyLong,
            .. deleted,
        ];
        ContentHeaders[] malformed =
        [
            new() { Expires = "0" },
            new() { CacheControl = "max-age=60; public" },
            new() { CacheControl = "no-cache=\"a\"" },
        ];
        await using var source = await StartAsync(destination, seed: 1);
        var site = source.Site;
        await SetVersioningAsync(source.Own, "Enabled");
        await site.PutRulesAsync(
            ReplicationSource.Rule(
                "peer/" + source.Copy.Name,
                more: "<DeleteReplication><Status>Enabled</Status></DeleteReplication>"
            )
        );

        foreach (var key in keys.Concat(keys))
        {
            (await source.Own.PutAsync(PathOf(key), RandomNumberGenerator.GetBytes(16), Token)).Expect(
                HttpStatusCode.OK
            );
        }

        await Task.WhenAll(deleted.Select(key => source.Own.DeleteAsync(PathOf(key), Token)));
        (
            await source.Own.SendAsync("PUT", $"/{Bucket}/kms", [1], Token, ("x-amz-server-side-encryption", "aws:kms"))
        ).Expect(HttpStatusCode.OK);
        var bucket = (await site.Metadata.FindBucketAsync(Bucket, Token))!;
        foreach (var (index, headers) in malformed.Index())
        {
            // The clients do not send such headers.
            var empty = new ObjectRecord
            {
                Key = $"header-{index}",
                Acl = bucket.Acl,
                ETag = "d41d8cd98f00b204e9800998ecf8427e",
                Headers = headers,
            };
            await site.Metadata.ExecuteAsync(
                new PutObject
                {
                    Time = TimeProvider.System.GetUtcNow(),
                    Bucket = Bucket,
                    BucketId = bucket.BucketId,
                    Object = empty,
                },
                Token
            );
        }

        var status = await site.UntilAsync(status =>
            status is { Failed: > 0 } or { Pending: 0, Rechecks: 0, RecoveryPoint: not null, IsSurveying: false }
        );
        status.Failures.ShouldBeEmpty();
        (await source.ListDifferencesAsync()).Keys.ShouldBe(leftOut, ignoreOrder: true);
        foreach (
            var key in keys.Concat(["kms", "header-0", "header-1", "header-2"]).Except(leftOut.Append(Long + "-gone"))
        )
        {
            (await ReadAsync(source.Copy, key)).ShouldBe(await ReadAsync(source.Own, key), key);
        }

        var lines = (await site.RunAsync(exitCode: null, "verify", Bucket, "--read-data", "--json")).Split(
            '\n',
            StringSplitOptions.RemoveEmptyEntries
        );
        lines
            .Where(line => (string?)JsonNode.Parse(line)!["type"] is not ("progress" or "summary" or "not_replicable"))
            .ShouldBeEmpty();
        JsonNode.Parse(lines[^1])!["error"].ShouldBeNull();
    }
}
