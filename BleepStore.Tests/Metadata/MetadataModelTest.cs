using System.Globalization;
using System.Text;
using BleepStore.Metadata;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Local;
using BleepStore.Metadata.Memory;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Sqlite;

namespace BleepStore.Tests.Metadata;

/// <summary>
/// Runs random commands on two engines and compares every outcome and the final query results. A failure prints its seed.
/// <c>BLEEPSTORE_MODEL_SEED</c> sets the first seed, and <c>BLEEPSTORE_MODEL_RUNS</c> sets the number of runs.
/// </summary>
[Part(Parts.Slow)]
[LongRun]
public sealed class MetadataModelTest
{
    private const int Steps = 400;

    [Theory]
    [InlineData("sqlite")]
    [InlineData("local")]
    public async Task Random_commands_have_the_same_effect_on_an_engine_as_on_the_model(string engine)
    {
        var runs = RunLength.Of(usual: 4, release: 12, "BLEEPSTORE_MODEL_RUNS");
        foreach (var seed in Enumerable.Range(Seeds.Of("BLEEPSTORE_MODEL_SEED", 20261126), runs))
        {
            TestContext.Current.TestOutputHelper?.WriteLine(
                string.Create(CultureInfo.InvariantCulture, $"BLEEPSTORE_MODEL_SEED={seed}")
            );
            await RunAsync(engine, seed, TestContext.Current.CancellationToken);
        }
    }

    private static async Task RunAsync(string engine, int seed, CancellationToken cancellationToken)
    {
        using var directory = new TemporaryDirectory();
        var random = new Random(seed);
        var commands = new RandomCommands(random);
        await using var model = new MemoryMetadataStore();
        var store = Open(engine, directory.Path);
        try
        {
            for (var step = 0; step < Steps; step++)
            {
                var (name, execute) = await commands.NextAsync(model, cancellationToken);
                var expected = await execute(model);
                (await execute(store)).ShouldBe(expected, $"seed {seed}, step {step}: {name}");
                store.PublishedSequence.ShouldBe(model.PublishedSequence, $"seed {seed}, step {step}: {name}");
                if (step % 100 == 99)
                {
                    await store.DisposeAsync();
                    store = Open(engine, directory.Path);
                    await CompareAsync(model, store, commands, $"seed {seed}, step {step}: {name}", cancellationToken);
                }
            }
        }
        finally
        {
            await store.DisposeAsync();
        }
    }

    private static IMetadataStore Open(string engine, string directory) =>
        engine switch
        {
            "sqlite" => new SqliteMetadataStore(
                new SqliteMetadataOptions
                {
                    Path = directory,
                    ReserveBytes = 0,
                    JournalSoftLimitBytes = 64 * 1024,
                }
            ),
            "local" => SharedEngines.Open(new LocalRowStore(directory, SharedEngines.FailTheTest)),
            _ => throw new ArgumentOutOfRangeException(nameof(engine), engine, "No engine of that name."),
        };

    private static async Task CompareAsync(
        MemoryMetadataStore model,
        IMetadataStore store,
        RandomCommands commands,
        string where,
        CancellationToken cancellationToken
    )
    {
        (await Describe.StoreAsync(store, cancellationToken)).ShouldBe(
            await Describe.StoreAsync(model, cancellationToken),
            where
        );
        foreach (var bucket in await store.ListBucketsAsync(null, "", null, int.MaxValue, cancellationToken))
        {
            (!bucket.ObjectLockEnabled || bucket.Versioning == VersioningState.Enabled).ShouldBeTrue(
                $"{where}: a bucket with Object Lock must have versioning enabled"
            );
            await VersionRules.CheckAsync(store, bucket.BucketId, cancellationToken);
        }

        foreach (var query in commands.Queries())
        {
            var expected = await PagesAsync(model, query, cancellationToken);
            (await PagesAsync(store, query, cancellationToken)).ShouldBe(expected, $"{where}: {query}");
        }
    }

    private static async Task<string> PagesAsync(
        IMetadataStore store,
        (long Bucket, ListQuery Objects, VersionListQuery Versions, UploadListQuery Uploads) query,
        CancellationToken cancellationToken
    )
    {
        var text = new StringBuilder();
        var page = await store.ListObjectsAsync(query.Bucket, query.Objects, cancellationToken);
        text.AppendJoin(' ', page.Objects.Select(Describe.Record))
            .Append('|')
            .AppendJoin(' ', page.CommonPrefixes)
            .Append('|')
            .Append(page.NextAfter);
        var versions = await store.ListVersionsAsync(query.Bucket, query.Versions, cancellationToken);
        text.AppendJoin(' ', versions.Versions.Select(VersionRules.Describe))
            .Append('|')
            .AppendJoin(' ', versions.CommonPrefixes)
            .Append('|')
            .Append(versions.IsTruncated)
            .Append(versions.NextKeyMarker)
            .Append(versions.NextVersionIdMarker);
        var open = await store.ListUploadsAsync(query.Bucket, query.Uploads, cancellationToken);
        text.AppendJoin(' ', open.Uploads.Select(row => $"{row.Key}:{row.UploadId}"))
            .Append('|')
            .AppendJoin(' ', open.CommonPrefixes)
            .Append('|')
            .Append(open.IsTruncated)
            .Append(open.NextKeyMarker)
            .Append(open.NextUploadIdMarker);
        return text.ToString();
    }
}
