using System.Net;
using System.Text;
using Amazon.S3.Model;
using BleepStore.Storage;
using BleepStore.Tests.Faults.Crash;
using BleepStore.Tests.Faults.Replication;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Support.Servers;
using static BleepStore.Tests.Maintenance.Tiering.TransitionRules;

namespace BleepStore.Tests.Faults.Tiering;

/// <summary>
/// Races transitions and recalls against clients, a drain, backups, replication, kills, a full tier and a clone, on a disk pool with a
/// local and an S3 tier. A seed repeats the operations and the order of the actions, but not their timing.
/// </summary>
[Part(Parts.Faults)]
public sealed class TierRaceTests : IAsyncDisposable
{
    private const string Archive = "archive";
    private const int StepsPerAction = 40;

    private static readonly string[] Rules =
    [
        Rule(
            Current(1, "STANDARD_IA")
                + Current(9, "GLACIER_IR")
                + Noncurrent(1, "STANDARD_IA")
                + Noncurrent(9, "GLACIER_IR"),
            AnySize,
            "all"
        ),
        Rule(
            Current(0, "GLACIER_IR") + Noncurrent(0, "GLACIER_IR"),
            "<Tag><Key>archive</Key><Value>yes</Value></Tag>",
            "tagged"
        ),
    ];

    private readonly TieredSite _site = new();
    private Task _clients = Task.CompletedTask;
    private volatile Task _running = Task.CompletedTask;
    private volatile bool _isDone;
    private int _steps;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _site.DisposeAsync();

    [Fact]
    [Part(Parts.Lengthy)]
    public Task Every_version_survives_and_the_tiers_end_empty() =>
        RunAsync(RunLength.Of(1, 1, "BLEEPSTORE_SEED"), rounds: 1);

    [Theory]
    [Part(Parts.LongFaults)]
    [InlineData(2)]
    [InlineData(3)]
    public Task Every_version_survives_a_long_run(int seed) => RunAsync(seed, rounds: 3);

    private async Task RunAsync(int seed, int rounds)
    {
        TestContext.Current.TestOutputHelper?.WriteLine($"Seed {seed}");
        await using var provider = await TestServer.StartAsync(options => options.Set("server.buckets.0", Archive));
        await using var quota = await QuotaProxy.StartAsync(provider.Endpoint);
        await StartAsync(provider, quota.Endpoint);
        var random = new Random(seed);
        TierWriter[] writers =
        [
            new(_site.Bucket.Client, "replicated/", ["plain", "AES256"], random.Next()) { Deletes = false },
            new(_site.Bucket.Client, "local/", ["aws:kms", "customer", "plain", "AES256"], random.Next()),
        ];
        _clients = Task.WhenAll(writers.Select(writer => Task.Run(() => WriteAsync(writer), Token)));
        try
        {
            await UntilAsync(ListsAsync("GLACIER_IR"));
            for (var round = 0; round < rounds; round++)
            {
                Func<Task>[] actions =
                [
                    KillAsync,
                    BackUpAsync,
                    RecallAsync,
                    KillDuringRecallAsync,
                    round == 0 ? DrainAsync : KillAsync,
                    () => FillAsync(provider, quota),
                    CloneAsync,
                ];
                random.Shuffle(actions);
                foreach (var action in actions)
                {
                    await WaitForStepsAsync();
                    TestContext.Current.TestOutputHelper?.WriteLine(action.Method.Name);
                    await action();
                }
            }

            await UntilAsync(ListsAsync("GLACIER_IR"));
            await WaitForStepsAsync();
        }
        finally
        {
            _isDone = true;
            await _clients;
        }

        await Task.WhenAll(writers.Select(writer => writer.VerifyAsync()));
        writers.SelectMany(writer => writer.ReadClasses).ShouldContain("GLACIER_IR");
        TestContext.Current.TestOutputHelper?.WriteLine(
            $"{_steps} client operations\n{await _site.RunAsync("tier", "list")}"
        );
        await UndoTieringAsync(provider);
        await Task.WhenAll(writers.Select(writer => writer.VerifyAsync()));
        await _site.RunAsync("orphans", "purge");
        await _site.Server.StopAsync(Token);
        await _site.RunAsync("check", "--deep");
    }

    private async Task StartAsync(TestServer provider, Uri endpoint)
    {
        (string Key, string Value)[] cold =
        [
            ("name", "cold"),
            ("classes.0", "GLACIER_IR"),
            ("backend", "aws"),
            ("aws.bucket", Archive),
            ("aws.region", provider.Region),
            ("aws.endpoint_url", endpoint.ToString()),
            ("aws.use_path_style", "true"),
            ("aws.access_key_id", provider.AccessKey),
            ("aws.secret_access_key", provider.SecretKey),
        ];
        foreach (var (key, value) in cold)
        {
            _site.Settings["storage.tiers.1." + key] = value;
        }

        SetDisks("abcd");
        (_site.Settings["storage.code"], _site.Settings["encryption.allow_customer_keys_over_http"]) = ("2+1", "true");
        await _site.StartAsync();
        await _site.Bucket.CreateAsync(hasObjectLock: true);
        (
            await _site.Bucket.Client.SendAsync("PUT", "/copy", [], Token, ("x-amz-bucket-object-lock-enabled", "true"))
        ).Expect(HttpStatusCode.OK);
        await _site.RunAsync("replication", "rule", "add", CrashClient.Bucket, "copy", "--prefix", "replicated/");
        await _site.SetRulesAsync(Rules);
    }

    private async Task UndoTieringAsync(TestServer provider)
    {
        // The option --wait would also wait a minute for the rechecks that follow a kill.
        await TestTimeout.UntilAsync(
            async () =>
                (await _site.TryRunAsync("replication", "status"))
                    .Output.Split('\n')
                    .Any(line =>
                        line.Contains("Backlog", StringComparison.Ordinal)
                        && line.Contains(" 0 changes", StringComparison.Ordinal)
                    ),
            "replication to catch up"
        );
        await _site.RunAsync("replication", "verify", CrashClient.Bucket, "--read-data");
        await _site.SetRulesAsync();
        foreach (var tier in new[] { "cold", "warm" })
        {
            await _site.EmptyAsync(tier);
            await _site.RunAsync("orphans", "purge", "--tier", tier);
        }

        (await CountBlobsAsync(provider)).ShouldBe(0);
        _site.CountLargeBlobs("warm").ShouldBe(0);
        await _site.RunAsync("disk", "drain", _site.PathOf("disk-d"), "--wait", "--timeout", "100s");
        SetDisks("abc");
        await _site.RestartWithoutTiersAsync();
    }

    private static async Task<int> CountBlobsAsync(TestServer provider) =>
        (
            await provider.Client.ListObjectsV2Async(new ListObjectsV2Request { BucketName = Archive }, Token)
        ).S3Objects.Count(found => BlobId.TryParse(found.Key, out _));

    private void SetDisks(string names) =>
        _site.Settings["storage.disks"] = string.Join(',', names.Select(name => _site.PathOf("disk-" + name)));

    // Only a kill excuses a broken connection, and only a write may get a 503, which a drain can cause.
    private async Task WriteAsync(TierWriter writer)
    {
        while (!_isDone)
        {
            var running = _running;
            await running;
            try
            {
                await writer.StepAsync();
                Interlocked.Increment(ref _steps);
            }
            catch (Exception e)
                when (e is UnexpectedResponseException { Status: HttpStatusCode.ServiceUnavailable }
                    || (running != _running && SourceSite.IsInterruption(e))
                )
            {
                // The writer's model allows for either outcome.
            }
        }
    }

    private Task UntilAsync(Func<Task<bool>> condition) =>
        TestTimeout.UntilAsync(async () => _clients.IsCompleted || await condition(), "the clients and the mover");

    private Task WaitForStepsAsync()
    {
        var goal = Volatile.Read(ref _steps) + StepsPerAction;
        return UntilAsync(() => Task.FromResult(Volatile.Read(ref _steps) >= goal));
    }

    private Func<Task<bool>> ListsAsync(string storageClass) =>
        async () =>
            Encoding
                .UTF8.GetString(
                    (await _site.Bucket.Client.SendAsync("GET", $"/{CrashClient.Bucket}?versions", [], Token)).Body
                )
                .Contains(storageClass, StringComparison.Ordinal);

    private Task KillAsync() => KillAsync(whileStopped: () => Task.CompletedTask);

    private async Task KillAsync(Func<Task> whileStopped)
    {
        var restarted = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        _running = restarted.Task;
        try
        {
            await _site.Server.KillAsync(Token);
            await whileStopped();
            await _site.StartAsync();
        }
        finally
        {
            restarted.SetResult();
        }
    }

    // The server restarts on a tier that rejects every write, and must still free space there.
    private async Task FillAsync(TestServer provider, QuotaProxy quota)
    {
        await UntilAsync(async () => await CountBlobsAsync(provider) >= 3);
        await _site.SetRulesAsync();
        quota.Fill(excess: 2);
        await KillAsync();
        await _site.RunAsync("tier", "recall", "cold");
        await _site.RunAsync("orphans", "purge", "--tier", "cold");
        await UntilAsync(async () => !quota.IsFull || await CountBlobsAsync(provider) == 0);
        quota.Fill(excess: 0);
        await _site.SetRulesAsync(Rules);
    }

    // The clone starts first, while its token is still the current one. Its recall turns every blob in the shared tier into garbage.
    private async Task CloneAsync()
    {
        await UntilAsync(ListsAsync("GLACIER_IR"));
        await using var clone = new TieredSite();
        await KillAsync(async () =>
        {
            clone.CopyFrom(_site);
            await clone.StartAsync();
            (await clone.TryRunAsync("storage", "status")).Output.ShouldContain("only read");
        });
        await _site.RunAsync("storage", "status");
        await clone.SetRulesAsync();
        (await clone.TryRunAsync("tier", "recall", "cold")).Output.ShouldNotContain("The recall stopped");
        await WaitForStepsAsync();
        (await clone.TryRunAsync("storage", "claim", "--tier", "cold", "--force")).Output.ShouldContain(
            "within five minutes"
        );
        (await clone.TryRunAsync("orphans", "purge", "--tier", "cold", "--include-foreign")).Output.ShouldContain(
            "Cannot purge"
        );
    }

    private async Task BackUpAsync()
    {
        await _site.RunAsync("backup", _site.PathOf("backups"), "--with-root-key");
        await _site.RunAsync("backup", "verify", _site.PathOf("backups"));
    }

    private async Task DrainAsync() => await _site.RunAsync("disk", "drain", _site.PathOf("disk-d"));

    private async Task RecallAsync()
    {
        await _site.SetRulesAsync();
        await _site.RunAsync("tier", "recall", "cold", CrashClient.Bucket + "/local/", "--to", "warm");
        await _site.RunAsync("tier", "recall", "warm");
        await _site.SetRulesAsync(Rules);
    }

    private async Task KillDuringRecallAsync()
    {
        await _site.SetRulesAsync();
        var recall = _site.TryRunAsync("tier", "recall", "cold", "--rate", "2MiB");
        await WaitForStepsAsync();
        await KillAsync();
        await recall;
        await _site.SetRulesAsync(Rules);
    }
}
