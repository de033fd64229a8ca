using System.Net;
using System.Security.Cryptography;
using System.Text;
using BleepStore.Tests.EndToEnd.Formats;
using BleepStore.Tests.Faults.Crash;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.EndToEnd.Upgrades;

/// <summary>Changes the tags and the legal hold of a replicated version, and checks its replica.</summary>
/// <param name="source">The server that receives the changes.</param>
/// <param name="destination">The server through which the replica is read. It may belong to the same store.</param>
internal sealed class ReplicatedAttributes(ServerProcess source, ServerProcess destination)
{
    public const string ReplicaBucket = "locked-replica";
    public const string TargetArn = $"arn:bleepstore:replication::site:{ReplicaBucket}";

    private const string SourceBucket = "locked";
    private const string Original = $"/{SourceBucket}/contract";
    private const string Replica = $"/{ReplicaBucket}/contract";

    private static int s_versions;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Defines the target of <see cref="TargetArn"/>. Call it again after a restart, which changes the port.</summary>
    public async Task SetTargetAsync()
    {
        using var directory = new TemporaryDirectory();
        var secret = directory.Join("secret");
        await File.WriteAllTextAsync(secret, ServerProcess.SecretKey, Token);
        string[] add = ["replication", "target", "add", "site", $"{destination.S3Url}", "--replace"];
        string[] credentials = ["--remote-access-key", ServerProcess.AccessKey, "--remote-secret-file", secret];
        await FormatFixture.RunAsync([], [.. add, .. credentials, "--url", $"{source.AdminUrl}"]);
    }

    /// <summary>Creates both buckets with Object Lock, and the rule between them.</summary>
    /// <param name="arn">The name of <see cref="ReplicaBucket"/> in the source's rules.</param>
    public async Task CreateBucketsAsync(string arn)
    {
        var objectLock = ("x-amz-bucket-object-lock-enabled", "true");
        await SendAsync(source, "PUT", $"/{SourceBucket}", [], objectLock);
        await SendAsync(destination, "PUT", $"/{ReplicaBucket}", [], objectLock);
        var rules = $"""
            <ReplicationConfiguration><Role>arn:aws:iam::123456789012:role/unused</Role><Rule><Priority>1</Priority><Status>Enabled</Status><Filter/>
            <DeleteMarkerReplication><Status>Enabled</Status></DeleteMarkerReplication>
            <Destination><Bucket>{arn}</Bucket></Destination></Rule></ReplicationConfiguration>
            """;
        await PutAsync(source, $"/{SourceBucket}?replication", rules);
    }

    /// <summary>Uploads a new version. Its hold, a tag and the release of the hold must each arrive.</summary>
    public async Task ShouldArriveAsync()
    {
        var text = $"Version {Interlocked.Increment(ref s_versions)}.";
        await PutAsync(source, Original, text);
        await WaitForAsync(Replica, text);

        await SetHoldAsync(source, Original, "ON");
        await SendTagAsync("held");
        await WaitForAsync($"{Replica}?legal-hold", "<Status>ON</Status>");

        await SetHoldAsync(source, Original, "OFF");
        await WaitForAsync($"{Replica}?legal-hold", "<Status>OFF</Status>");
    }

    /// <summary>Follows <see cref="ShouldArriveAsync"/>. A hold that was set on the replica must outlast a change of tags.</summary>
    public async Task ShouldKeepHoldOfReplicaAsync()
    {
        await WaitForEmptyQueueAsync();
        await SetHoldAsync(destination, Replica, "ON");

        await SendTagAsync("renamed");
        await WaitForEmptyQueueAsync();

        (await SendAsync(destination, "GET", $"{Replica}?legal-hold", [])).ShouldContain("<Status>ON</Status>");
    }

    private static Task<string> SetHoldAsync(ServerProcess server, string path, string status) =>
        PutAsync(server, $"{path}?legal-hold", $"<LegalHold><Status>{status}</Status></LegalHold>");

    private static Task<string> PutAsync(ServerProcess server, string target, string text)
    {
        var body = Encoding.UTF8.GetBytes(text);
        var checksum = Convert.ToBase64String(SHA256.HashData(body));
        return SendAsync(server, "PUT", target, body, ("x-amz-checksum-sha256", checksum));
    }

    private static async Task<string> SendAsync(
        ServerProcess server,
        string method,
        string target,
        byte[] body,
        params (string Name, string Value)[] headers
    )
    {
        using var client = new CrashClient { Endpoint = server.S3Url };
        var response = await client.SendAsync(method, target, body, Token, headers);
        return Encoding.UTF8.GetString(response.Expect(HttpStatusCode.OK).Body);
    }

    private async Task SendTagAsync(string value)
    {
        var tag = $"<Tag><Key>state</Key><Value>{value}</Value></Tag>";
        await PutAsync(source, $"{Original}?tagging", $"<Tagging><TagSet>{tag}</TagSet></Tagging>");
        await WaitForAsync($"{Replica}?tagging", tag);
    }

    private async Task WaitForAsync(string target, string expected)
    {
        using var client = new CrashClient { Endpoint = destination.S3Url };
        await TestTimeout.UntilAsync(async () =>
        {
            var response = await client.SendAsync("GET", target, [], Token);
            return Encoding.UTF8.GetString(response.Body).Contains(expected, StringComparison.Ordinal);
        });
    }

    private Task WaitForEmptyQueueAsync() =>
        FormatFixture.RunAsync(
            [],
            "replication",
            "status",
            SourceBucket,
            "--wait",
            "--timeout",
            "180s",
            "--url",
            $"{source.AdminUrl}"
        );
}
