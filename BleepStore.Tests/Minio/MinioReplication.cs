using System.Text.Json.Nodes;
using Amazon.S3.Model;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Minio;

/// <summary>
/// Makes a real MinIO replicate <see cref="Bucket"/>. After one broken connection, MinIO considers the target offline until its next health
/// check, and fails every change in the meantime. It would retry them only after five minutes, so the waits here make it try again.
/// </summary>
internal sealed class MinioReplication(MinioServer minio)
{
    public const string Bucket = "photos";

    private static readonly TimeSpan HealthCheckInterval = TimeSpan.FromSeconds(5);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public Task AddRuleAsync(Uri endpoint, string accessKey, string secretKey, string bucket = Bucket)
    {
        var url = $"http://{accessKey}:{secretKey}@{endpoint.Authority}/{bucket}";
        return RunAsync("add", "--priority", "1", "--remote-bucket", url);
    }

    public Task RemoveRuleAsync() => RunAsync("rm", "--all", "--force");

    /// <summary>Sends the existing versions, and repeats that until all have arrived. A resync reports "Completed" even if some have failed.</summary>
    /// <param name="listMissing">Must not list the source, which would make MinIO send the versions outside the resync too.</param>
    public async Task ResyncAsync(Func<Task<IEnumerable<object>>> listMissing)
    {
        using var client = minio.Connect();
        var rules = await client.GetBucketReplicationAsync(
            new GetBucketReplicationRequest { BucketName = Bucket },
            Token
        );
        var arn = rules.Configuration.Rules[0].Destination.BucketArn;
        await WaitForNoneAsync(async () =>
        {
            await RunAsync("resync start", "--remote-bucket", arn);
            await TestTimeout.UntilAsync(HasResyncEndedAsync, "the end of MinIO's resync");
            return await listMissing();
        });
    }

    /// <summary>Waits until the target has the changes that were made under the rule.</summary>
    /// <param name="listMissing">Describes the changes that have not arrived.</param>
    public async Task WaitAsync(Func<Task<IEnumerable<object>>> listMissing)
    {
        using var client = minio.Connect();
        var triedAt = TimeProvider.System.GetTimestamp();
        await WaitForNoneAsync(async () =>
        {
            object[] missing = [.. await listMissing()];
            if (missing.Length > 0 && TimeProvider.System.GetElapsedTime(triedAt) > HealthCheckInterval)
            {
                // MinIO queues the failed changes of the versions that it lists.
                await client.ListVersionsAsync(Bucket, Token);
                triedAt = TimeProvider.System.GetTimestamp();
            }

            return missing;
        });
    }

    /// <summary>Waits until the target has one change that was made under the rule.</summary>
    public Task WaitAsync(string change, Func<Task<bool>> hasArrived) =>
        WaitAsync(async () => await hasArrived() ? Array.Empty<object>() : [change]);

    private static async Task WaitForNoneAsync(Func<Task<IEnumerable<object>>> listMissing)
    {
        object[] missing = [];
        try
        {
            await TestTimeout.UntilAsync(
                async () =>
                {
                    missing = [.. await listMissing()];
                    return missing.Length == 0;
                },
                "MinIO's replication"
            );
        }
        catch (TimeoutException e) when (missing.Length > 0)
        {
            throw new TimeoutException($"{e.Message}. The target lacks:\n{string.Join('\n', missing)}", e);
        }
    }

    // MinIO rejects a new rule or resync if the target takes more than three seconds to answer a health check.
    private static bool IsTargetSlow(ToolResult result) =>
        result.ExitCode != 0
        && Array.Exists(["deadline exceeded", "timed out", "i/o timeout"], (string text) =>
            result.StandardError.Contains(text, StringComparison.Ordinal)
        );

    private async Task<bool> HasResyncEndedAsync()
    {
        var status = JsonNode.Parse(await RunAsync("resync status", "--json"))!;
        return (string?)status["resyncInfo"]!["target"]![0]!["resyncStatus"] is "Completed" or "Failed";
    }

    private async Task<string> RunAsync(string verb, params string[] options)
    {
        using var home = new TemporaryDirectory();
        var command = new ToolCommand("mc", ["replicate", .. verb.Split(' '), $"old/{Bucket}", .. options])
        {
            Environment = new Dictionary<string, string>(StringComparer.Ordinal)
            {
                ["HOME"] = home.Path,
                ["MC_HOST_old"] = $"http://{MinioServer.AccessKey}:{MinioServer.SecretKey}@{minio.Endpoint.Authority}",
            },
        };
        var result = await ToolProcess.RunAsync(command, Token);
        var startedAt = TimeProvider.System.GetTimestamp();
        while (IsTargetSlow(result) && TimeProvider.System.GetElapsedTime(startedAt) < TestTimeout.Limit)
        {
            result = await ToolProcess.RunAsync(command, Token);
        }

        return result.ExitCode == 0 ? result.StandardOutput : throw new ToolFailedException(result.Describe());
    }
}
