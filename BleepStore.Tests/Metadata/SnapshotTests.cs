using System.Collections.Immutable;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Memory;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;
using BleepStore.Metadata.Sqlite;

namespace BleepStore.Tests.Metadata;

/// <summary>The engine contract for metadata snapshots.</summary>
public abstract class SnapshotContract<TEngine> : StoreTest<TEngine>
    where TEngine : ITestEngine, new()
{
    [Fact]
    public async Task A_snapshot_is_unaffected_by_later_writes()
    {
        await CreateBucketAsync("before");
        var expected = await Describe.StoreAsync(Store, Cancellation);
        var sequence = Store.PublishedSequence;
        await using (var snapshot = await Store.OpenSnapshotAsync(Cancellation))
        {
            await CreateBucketAsync("after");
            (await Store.FindBucketAsync("after", Cancellation)).ShouldNotBeNull();
            (await Describe.StoreAsync(snapshot, Cancellation)).ShouldBe(expected);
            (snapshot.PublishedSequence, snapshot.StoreId).ShouldBe((sequence, Store.StoreId));
            await Should.ThrowAsync<MetadataUnavailableException>(async () =>
                await snapshot.ExecuteAsync(NewBucket("mine", "owner"), Cancellation)
            );
        }

        await CreateBucketAsync("later");
        await using var next = await Store.OpenSnapshotAsync(Cancellation);
        (await next.FindBucketAsync("later", Cancellation)).ShouldNotBeNull();
    }

    [Fact]
    public async Task A_snapshot_taken_during_concurrent_writes_is_consistent()
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Cancellation);
        var written = 0;
        var writer = WriteAsync();
        for (var round = 0; round < 3; round++)
        {
            var (before, reached) = (written, written + 20);
            while (written < reached)
            {
                await Task.Delay(1, Cancellation);
            }

            await using var snapshot = await Store.OpenSnapshotAsync(Cancellation);
            var keys = new List<string>();
            string? after = null;
            do
            {
                var page = await snapshot.ListObjectsAsync(BucketId, new ListQuery("", "", after, 1000), Cancellation);
                keys.AddRange(page.Objects.Select(item => item.Key));
                after = page.NextAfter;
            } while (after is not null);

            (await snapshot.CountAllAsync(Cancellation)).Objects.ShouldBe(keys.Count);
            var seconds = keys.Count(key => key.StartsWith("second-", StringComparison.Ordinal));
            (keys.Count - (2 * seconds)).ShouldBeInRange(0, 1, "the first of a pair is written before the second");
            seconds.ShouldBeGreaterThanOrEqualTo(before);
        }

        await stop.CancelAsync();
        await writer;

        async Task WriteAsync()
        {
            for (; !stop.IsCancellationRequested; written++)
            {
                await ExecuteAsync(Put($"first-{written:D6}"));
                await ExecuteAsync(Put($"second-{written:D6}"));
                await Task.Yield();
            }
        }
    }
}

/// <summary>The contract on SQLite.</summary>
public sealed class SqliteSnapshotTests : SnapshotContract<SqliteEngine>;

/// <summary>The contract in memory.</summary>
public sealed class MemorySnapshotTests : SnapshotContract<MemoryEngine>;

/// <summary>The contract on DynamoDB, which has no point-in-time reads.</summary>
[Part(Parts.Services)]
public sealed class DynamoSnapshotTests : SnapshotContract<DynamoEngine>;

/// <summary>The contract on Cosmos DB, which has no point-in-time reads.</summary>
[Part(Parts.Services)]
public sealed class CosmosSnapshotTests : SnapshotContract<CosmosEngine>;

/// <summary>The contract on PostgreSQL.</summary>
[Part(Parts.Services)]
public sealed class PostgresSnapshotTests : SnapshotContract<PostgresEngine>;

/// <summary>The contract on Firestore.</summary>
[Part(Parts.Services)]
public sealed class FirestoreSnapshotTests : SnapshotContract<FirestoreEngine>;

/// <summary>The contract on the <c>local</c> engine.</summary>
public sealed class LocalSnapshotTests : SnapshotContract<LocalEngine>;

/// <summary>The contract on etcd.</summary>
[Part(Parts.Services)]
public sealed class EtcdSnapshotTests : SnapshotContract<EtcdEngine>;

/// <summary>Tests which rows snapshots contain, and that they restore the same store on another engine.</summary>
public sealed class SnapshotRowsTests
{
    /// <summary>Tables that a restored store rebuilds or does not need. See <see cref="SnapshotRows"/>.</summary>
    private static readonly string[] LeftOut =
    [
        "meta",
        "bucket_counters",
        "bucket_usage",
        "blob_owners",
        "backends",
        "garbage",
        "boots",
        "outbox",
        "operations",
        "lifecycle_place",
        "properties",
        "journal",
        "dead_letters",
    ];

    private static readonly string[] Held =
    [
        "accounts",
        "credentials",
        "identities",
        "store_keys",
        "buckets",
        "objects",
        "versions",
        "inline_bodies",
        "uploads",
        "parts",
        "manifests",
        "completed_uploads",
    ];

    // Description lines for excluded tables and garbage.
    private static readonly string[] LinesLeftOut =
    [
        "garbage ",
        "event ",
        "dead letter ",
        "events ",
        "owner ",
        "lifecycle ",
        "backends ",
        "boots ",
    ];

    [Fact]
    public async Task Rows_of_random_stores_make_the_same_store_on_another_engine()
    {
        var token = TestContext.Current.CancellationToken;
        for (var seed = 1; seed <= 6; seed++)
        {
            await using var model = new MemoryMetadataStore();
            var commands = new RandomCommands(new Random(seed));
            for (var step = 0; step < 400; step++)
            {
                var (_, execute) = await commands.NextAsync(model, token);
                await execute(model);
            }

            // Upload rows of deleted buckets remain until they are expanded into garbage.
            foreach (
                var row in (await model.ReadGarbageAsync(after: null, long.MaxValue, int.MaxValue, token)).Where(row =>
                    row.Kind == GarbageKind.Bucket
                )
            )
            {
                await model.ExecuteAsync(
                    new ExpandDeletedBucket { Time = DateTimeOffset.UnixEpoch, BucketId = row.BucketId },
                    token
                );
            }

            using var directory = new TemporaryDirectory();
            await using var restored = new SqliteMetadataStore(
                new SqliteMetadataOptions
                {
                    Path = directory.Path,
                    ReserveBytes = 0,
                    NewStoreId = model.StoreId,
                }
            );
            restored.StoreId.ShouldBe(model.StoreId);
            var encoding = new SnapshotRowEncoding();
            await using var snapshot = await model.OpenSnapshotAsync(token);
            await foreach (var row in SnapshotRows.ReadAsync(snapshot, token))
            {
                var read = SnapshotRowEncoding.Decode(encoding.Encode(row));
                await restored.ExecuteAsync(
                    new RestoreRows { Time = DateTimeOffset.UnixEpoch, Rows = ImmutableArray.Create(read) },
                    token
                );
            }

            var (expected, found) = (await LinesAsync(model, token), await LinesAsync(restored, token));
            expected.Except(found, StringComparer.Ordinal).ShouldBeEmpty($"seed {seed}: the snapshot must lose no row");
            found
                .Except(expected, StringComparer.Ordinal)
                .ShouldBeEmpty($"seed {seed}: the snapshot must have no extra row");
            found.Count.ShouldBe(expected.Count);
        }
    }

    [Fact]
    public void Every_table_is_held_by_snapshots_or_left_out_for_a_reason()
    {
        using var directory = new TemporaryDirectory();
        using var database = SqliteDatabase.Open(Path.Combine(directory.Path, "metadata.db"), TimeSpan.FromSeconds(1));
        SqliteSchema.Ensure(database, "metadata.db");
        using var tables = new SqliteStatement(
            database,
            "SELECT name FROM sqlite_master WHERE type = 'table' ORDER BY name"
        );
        tables.All(100, row => row.Text(0)).ShouldBe(Held.Concat(LeftOut).Order(StringComparer.Ordinal));
    }

    private static async Task<List<string>> LinesAsync(IMetadataStore store, CancellationToken cancellationToken)
    {
        var lines = new List<string>();
        var isOfGarbage = false;
        foreach (var line in (await Describe.StoreAsync(store, cancellationToken)).Split('\n'))
        {
            if (LinesLeftOut.Any(word => line.StartsWith(word, StringComparison.Ordinal)))
            {
                isOfGarbage = line.StartsWith("garbage ", StringComparison.Ordinal);
            }
            else if (!isOfGarbage || !line.StartsWith("inline ", StringComparison.Ordinal))
            {
                isOfGarbage = false;
                lines.Add(line);
            }
        }

        return lines;
    }
}
