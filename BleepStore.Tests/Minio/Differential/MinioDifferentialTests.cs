using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Minio.Differential;

/// <summary>
/// Sends seeded request sequences to a real MinIO server and to MinIO mode, and reports all differences that the manual does not list.
/// <c>BLEEPSTORE_MINIO_SEED</c> selects other sequences, and <c>BLEEPSTORE_MINIO_REQUESTS</c> sets the number of requests.
/// </summary>
[Part(Parts.Clients)]
[LongRun]
public sealed class MinioDifferentialTests(ITestOutputHelper output)
{
    private const int UsualSeed = 20261229;
    private const int LongRun = 20_000;
    private const int Parallelism = 4;
    private const int MaxDropped = 100;

    private readonly DifferenceTable _table = new();
    private int _requests;
    private int _dropped;

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task MinIO_mode_differs_from_MinIO_only_as_the_manual_lists()
    {
        var seed = Seeds.Of("BLEEPSTORE_MINIO_SEED", UsualSeed);
        var count = RunLength.Of(4000, 100_000, "BLEEPSTORE_MINIO_REQUESTS");
        await using var minio = await MinioServer.StartInMemoryAsync();
        await using var ours = await TestServer.StartAsync(options =>
            options
                .Set("server.compatibility", "minio")
                .Set("server.admin_port", "0")
                .Set("auth.access_key", MinioServer.AccessKey)
                .Set("auth.secret_key", MinioServer.SecretKey)
        );
        using var servers = new ServerPair(minio.Endpoint, ours.Endpoint);
        await ours.SendAsync("PUT", "/" + MinioServer.Bucket);
        await ours.SendAsync("PUT", "/" + MinioServer.VersionedBucket);

        var first = new Sequence("pages", BucketKind.Unversioned, new Random(seed));
        var listBuckets = new Step("ListBuckets", "GET", "/");
        await RunAsync(servers, first, [listBuckets, listBuckets with { IsAnonymous = true }]);
        if (count >= LongRun)
        {
            await RunAsync(servers, first, new SequenceScript(first).PageLimitSteps());
            var rare = new Sequence("rare", BucketKind.Versioned, new Random(seed));
            await RunAsync(servers, rare, new SequenceScript(rare).RareSteps());
        }

        // Whole batches keep the set of sequences independent of timing.
        var seeds = new Random(seed);
        for (var number = 0; _requests < count && _dropped < MaxDropped; number += 2 * Parallelism)
        {
            var batch = Enumerable
                .Range(number, 2 * Parallelism)
                .Select(i => new Sequence($"sequence-{i}", (BucketKind)(i % 4), new Random(seeds.Next())));
            await Parallel.ForEachAsync(
                batch.ToList(),
                new ParallelOptions { MaxDegreeOfParallelism = Parallelism },
                async (sequence, _) =>
                {
                    await RunAsync(servers, sequence, new SequenceScript(sequence).RandomSteps());
                    await servers.SendAsync(
                        new Step("DeleteBucket", "DELETE", "/" + sequence.Bucket).And("x-minio-force-delete", "true"),
                        sequence
                    );
                }
            );
        }

        await UserRequests.CreateUsersAsync(minio, ours);
        foreach (var step in UserRequests.Steps())
        {
            await RunAsync(servers, first, [step]);
        }

        // A short run does not reach every row.
        string[] problems = [.. _table.FindUnlisted(), .. count >= LongRun ? _table.FindUnusedRows() : []];
        output.WriteLine($"BLEEPSTORE_MINIO_SEED={seed}, {_requests} requests\n{string.Join('\n', problems)}");
        _dropped.ShouldBeLessThan(MaxDropped, "MinIO stopped responding.");
        problems.Length.ShouldBe(0, $"Fix each difference in the output, or update {DifferenceTable.Page}.");
    }

    private async Task RunAsync(ServerPair servers, Sequence sequence, IEnumerable<Step> steps)
    {
        var changes = new List<Step>();
        foreach (var step in steps)
        {
            Interlocked.Increment(ref _requests);
            var responses = await servers.SendAsync(step, sequence);
            if (responses.Minio.Status == 0)
            {
                // Nothing can be compared, and MinIO's state is unknown.
                Interlocked.Increment(ref _dropped);
                output.WriteLine($"MinIO dropped the connection: {step}");
                return;
            }

            var path = step.Target.Split('?')[0];
            foreach (var difference in responses.Compare(step))
            {
                _table.Add(
                    step,
                    difference,
                    changes.Where(change =>
                        change.Target.StartsWith(path, StringComparison.Ordinal) || change.Method == "POST"
                    )
                );
            }

            if (sequence.RepeatsMarker(step, responses))
            {
                _table.Add(step, new Difference("+marker", "the existing delete marker / a new one"), changes);
                return;
            }

            var isChange = step.Method is not ("GET" or "HEAD");
            if (isChange && step.Operation != "PutObjectAcl" && responses.HaveDiverged(step))
            {
                // Later differences would only repeat this one.
                return;
            }

            if (responses.BothSucceeded)
            {
                step.OnSuccess?.Invoke(responses);
                changes.AddRange(isChange ? [step] : []);
            }
        }
    }
}
