using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Minio;
using BleepStore.Tests.S3.Operations;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Transfer.Replication;
using BleepStore.Transfer.Rewind;

namespace BleepStore.Tests.Events;

/// <summary>Changes unversioned, versioned, suspended and replicated buckets through every path except imports.</summary>
internal sealed class RandomChanges(TestDeployment[] nodes, string backups, Random random)
{
    public static readonly string[] Buckets = ["plain", "versioned", "suspended", "replica"];

    // A lifecycle rule expires the last key.
    private static readonly string[] Keys = ["a", "b", "c d", "expiring"];

    private string _rewindTime = "";
    private int _contents;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private TestDeployment Node => nodes[random.Next(nodes.Length)];

    private AmazonS3Client S3 => Node.Server.Client;

    /// <summary>Creates the buckets, with notifications to a target.</summary>
    public async Task PrepareAsync(string target)
    {
        string[] names = ["s3:ObjectCreated:*", "s3:ObjectRemoved:*", "s3:LifecycleExpiration:*"];
        var notification =
            $"<NotificationConfiguration><QueueConfiguration><Queue>arn:bleepstore:sqs::{target}</Queue>"
            + $"{string.Concat(names.Select(name => $"<Event>{name}</Event>"))}</QueueConfiguration></NotificationConfiguration>";
        const string Lifecycle =
            "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter><Prefix>expiring</Prefix></Filter><Expiration><Days>1</Days></Expiration>"
            + "<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration></Rule></LifecycleConfiguration>";
        await Task.WhenAll(
            Buckets.Select(async bucket =>
            {
                await ConfigureAsync(bucket, "", "");
                await ConfigureAsync(bucket, "?notification", notification);
                await ConfigureAsync(bucket, "?lifecycle", Lifecycle);
            })
        );
        await PutAsync("suspended", "a");
        await Task.WhenAll(Buckets[1..].Select(bucket => SetVersioningAsync(bucket, "Enabled")));
        await PutAsync("suspended", "a");
        await PutAsync("suspended", "b");
        await SetVersioningAsync("suspended", "Suspended");
        var rule = ReplicationSource.Rule(
            "replica",
            more: "<DeleteReplication><Status>Enabled</Status></DeleteReplication>"
        );
        await ConfigureAsync("versioned", "?replication", ReplicationSource.Document(rule));
        foreach (var bucket in Buckets)
            await PutAsync(bucket, "b");

        await MarkAsync();
    }

    /// <summary>Makes one change of the kind that clients make.</summary>
    public async Task ChangeAsync()
    {
        var bucket = Pick(Buckets);
        var key = Pick(Keys);
        await (
            random.Next(10) switch
            {
                0 or 1 => PutAsync(bucket, key),
                2 => PostAsync(bucket, key),
                3 => CopyAsync(bucket, key),
                4 => UploadAsync(bucket, key),
                5 => S3.DeleteObjectAsync(bucket, key, Token),
                6 or 7 or 8 => DeleteVersionAsync(bucket),
                _ => DeleteBatchAsync(bucket),
            }
        );
    }

    /// <summary>Runs one of an operator's commands. Consecutive rounds run them all.</summary>
    public async Task OperateAsync(int round)
    {
        switch (round % 4)
        {
            case 0:
                // A key that a lifecycle rule changes meanwhile is reported as a conflict, so the exit code can be 1.
                foreach (var bucket in Buckets[..3])
                    (await Node.RunAsync("restore", backups, "--bucket", bucket, "--overwrite")).Output.ShouldContain(
                        "estored"
                    );

                break;
            case 1:
                // The exit code is 1 if a version from that time has been deleted.
                var rewind = await Node.RunAsync(
                    "bucket",
                    "rewind",
                    "versioned",
                    "--to",
                    _rewindTime,
                    "--delete-uncertain",
                    "--yes"
                );
                rewind.Output.ShouldContain(" checked, ");
                break;
            case 2:
                await Node.RunSuccessfullyAsync("events", "replay", Pick(Buckets), "--prefix", "a");
                break;
            default:
                await MarkAsync();
                break;
        }
    }

    private async Task MarkAsync()
    {
        await nodes[0].RunSuccessfullyAsync("backup", backups);
        _rewindTime = RewindSettings.Format(TimeProvider.System.GetUtcNow());
    }

    private async Task ConfigureAsync(string bucket, string query, string document) =>
        (await nodes[0].Server.SendAsync("PUT", $"/{bucket}{query}", document)).Status.ShouldBe(200, query);

    private Task SetVersioningAsync(string bucket, string state) =>
        ConfigureAsync(
            bucket,
            "?versioning",
            $"<VersioningConfiguration><Status>{state}</Status></VersioningConfiguration>"
        );

    private async Task PutAsync(string bucket, string key) =>
        await S3.PutObjectAsync(
            new()
            {
                BucketName = bucket,
                Key = key,
                ContentBody = $"{++_contents}",
            },
            Token
        );

    private async Task PostAsync(string bucket, string key)
    {
        var server = Node.Server;
        var policy = $$"""
            { "expiration": "2100-01-01T00:00:00.000Z",
              "conditions": [ {"bucket": "{{bucket}}" }, ["starts-with", "$key", ""], {{PostObjectTests.SignatureFields}} ] }
            """;
        var signer = new TestSigner(server.AccessKey, server.SecretKey, server.Region);
        var form = new TestForm().With("key", key).Sign(signer, policy, TimeProvider.System.GetUtcNow());
        var request = new TestRequest("POST", $"/{bucket}", server.Endpoint.Authority);
        (await server.SendAsync(form.WithFile($"{++_contents}").WriteTo(request))).Status.ShouldBe(204);
    }

    private async Task CopyAsync(string bucket, string key)
    {
        await PutAsync("plain", "original");
        await S3.CopyObjectAsync("plain", "original", bucket, key, Token);
    }

    private async Task UploadAsync(string bucket, string key)
    {
        var id = (await S3.InitiateMultipartUploadAsync(bucket, key, Token)).UploadId;
        using var content = new MemoryStream(BitConverter.GetBytes(++_contents));
        var part = await S3.UploadPartAsync(
            new()
            {
                BucketName = bucket,
                Key = key,
                UploadId = id,
                PartNumber = 1,
                InputStream = content,
            },
            Token
        );
        await S3.CompleteMultipartUploadAsync(
            new()
            {
                BucketName = bucket,
                Key = key,
                UploadId = id,
                PartETags = [new(1, part.ETag)],
            },
            Token
        );
    }

    private async Task DeleteVersionAsync(string bucket)
    {
        if (await PickVersionsAsync(bucket) is [var version, ..])
            await S3.DeleteObjectAsync(bucket, version.Key, version.VersionId, Token);
    }

    private async Task DeleteBatchAsync(string bucket)
    {
        KeyVersion[] entries =
        [
            new() { Key = Pick(Keys) },
            .. (await PickVersionsAsync(bucket)).Take(3),
            new() { Key = Pick(Keys) },
        ];
        await S3.DeleteObjectsAsync(new() { BucketName = bucket, Objects = [.. entries] }, Token);
    }

    // Prefers the latest versions, whose removal changes what a key reads.
    private async Task<KeyVersion[]> PickVersionsAsync(string bucket)
    {
        var versions = (await S3.ListVersionsAsync(bucket, Token)).Versions ?? [];
        var picker = new Random(random.Next());
        return
        [
            .. versions
                .OrderBy(version => picker.Next(version.IsLatest == true ? 30 : 100))
                .Select(version => new KeyVersion { Key = version.Key, VersionId = version.VersionId }),
        ];
    }

    private string Pick(string[] items) => items[random.Next(items.Length)];
}
