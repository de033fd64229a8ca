using System.Text;
using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Shared.Rows;

namespace BleepStore.Tests.Metadata;

/// <summary>The behavior that the shared engine requires of every database. The <c>local</c> engine is excluded because it accepts only valid records.</summary>
public abstract class RowStoreContract<TEngine> : IAsyncLifetime
    where TEngine : IRowEngine, new()
{
    private readonly TEngine _engine = new();
    private IRowStore _rows = null!;
    private int _commits;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _rows = await _engine.OpenRowsAsync();
        (await _rows.ReadHeadAsync(Cancellation)).ShouldBeNull();
        (await _rows.TryReplaceHeadAsync(0, Bytes("one"), Cancellation)).ShouldBeTrue();
    }

    public async ValueTask DisposeAsync()
    {
        // The rows are null if the test was skipped for lack of an emulator.
        using (_engine)
            await (_rows?.DisposeAsync() ?? ValueTask.CompletedTask);
        GC.SuppressFinalize(this);
    }

    [Fact]
    public async Task The_head_is_replaced_only_if_it_has_the_expected_version()
    {
        var first = (await _rows.ReadHeadAsync(Cancellation))!;
        (await _rows.TryReplaceHeadAsync(0, Bytes("again"), Cancellation)).ShouldBeFalse();
        (await _rows.TryReplaceHeadAsync(first.Version, Bytes("two"), Cancellation)).ShouldBeTrue();
        (await _rows.TryReplaceHeadAsync(first.Version, Bytes("late"), Cancellation)).ShouldBeFalse();
        await CommitAsync(Put(Key("a"), "1"));

        Text((await _rows.ReadHeadAsync(Cancellation))!.Value).ShouldBe("two");
    }

    [Theory]
    [InlineData("a1", "b1", null, true)]
    [InlineData("a0", "b1", null, false)]
    [InlineData("a1", "b0", null, false)]
    [InlineData("a1", null, null, false)]
    [InlineData("a1", "b1", "c0", false)]
    public async Task A_commit_is_applied_in_full_if_every_condition_holds_and_not_at_all_otherwise(
        string? a,
        string? b,
        string? c,
        bool succeeds
    )
    {
        RowKey[] keys = [RowKeys.Control(), RowKeys.Lane(1), RowKeys.Guard(7)];
        (await TryCommitAsync([(keys[0], null, "a1"), (keys[1], null, "b1")], Put(Key("kept"), "old"))).ShouldBeTrue();

        (
            await TryCommitAsync(
                [(keys[0], a, "a2"), (keys[1], b, "b2"), (keys[2], c, "c2")],
                Put(Key("new"), "new"),
                Delete(Key("kept"))
            )
        ).ShouldBe(succeeds);

        var found = await _rows.ReadDurableAsync([.. keys, Key("new"), Key("kept")], Cancellation);
        found
            .Select(row => row.Value is { } value ? Text(value) : null)
            .ShouldBe(succeeds ? ["a2", "b2", "c2", "new", null] : ["a1", "b1", null, null, "old"]);
    }

    [Fact]
    public async Task An_external_database_reports_its_time()
    {
        var before = TimeProvider.System.GetUtcNow();
        var reported = _rows is IReferenceClock clock ? await clock.ReadTimeAsync(Cancellation) : null;

        reported.HasValue.ShouldBe(_rows is IReferenceClock and not BleepStore.Cluster.Log.ReplicatedRowStore);
        reported?.ShouldBeInRange(before - TestTimeout.Limit, TimeProvider.System.GetUtcNow() + TestTimeout.Limit);
    }

    [Fact]
    public async Task Concurrent_reads_of_the_time_and_the_head_do_not_disturb_each_other()
    {
        var clock = _rows is BleepStore.Cluster.Log.ReplicatedRowStore ? null : _rows as IReferenceClock;

        await Parallel.ForAsync(0, 16, Cancellation, async (_, token) =>
        {
            Text((await _rows.ReadHeadAsync(token))!.Value).ShouldBe("one");
            if (clock is not null)
            {
                (await clock.ReadTimeAsync(token)).ShouldNotBeNull();
            }
        });
    }

    [Fact]
    public async Task Rows_are_replaced_and_removed_and_removing_a_missing_row_succeeds()
    {
        await CommitAsync(Put(Key("a"), "1"), Put(Key("b"), "2"));
        await CommitAsync(Put(Key("a"), "3"), Delete(Key("b")), Delete(Key("never")));

        (await ReadAsync("never", "b", "a")).ShouldBe([null, null, "3"]);
        (await ScanAsync(Key(""), Key("z"), 10)).ShouldBe(["a"]);
    }

    [Fact]
    public async Task Many_ranges_are_scanned_together_and_returned_in_order()
    {
        await CommitAsync(Put(Key("a"), "1"), Put(Key("b"), "2"), Put(Key("c"), "3"));
        RowRange[] ranges = [new(Key("b"), Key("z"), 1), new(Key("d"), Key("z"), 5), new(Key("a"), Key("c"), 5)];

        var pages = await _rows.ScanManyAsync(
            [.. Enumerable.Repeat(ranges, 45).SelectMany(range => range)],
            Cancellation
        );

        string.Concat(pages.Select(page => string.Concat(page.Rows.Select(row => Text(row.Value))) + "|"))
            .ShouldBe(string.Concat(Enumerable.Repeat("2||12|", 45)));
        pages[0].HasMore.ShouldBeTrue();
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    [InlineData(100)]
    public async Task A_range_is_in_byte_order_for_any_key_length_and_page_size(int limit)
    {
        // Version keys for the longest S3 keys exceed the sort key limit of some databases.
        var start = new string('x', 1010);
        string[] names =
        [
            "a",
            "a\0b",
            "a b",
            "ab",
            "é",
            "\uFFFD",
            "😀",
            start,
            .. Enumerable.Range(0, 9).Select(i => start + (char)('A' + (i * 7 % 9)) + "tail"),
        ];
        RowKey[] keys =
        [
            .. names.Select((name, i) => RowKeys.Version(7, name, i)),
            RowKeys.Version(6, "other", 1),
            RowKeys.Version(8, "other", 1),
        ];
        await CommitAsync([.. keys.Select(key => Put(key, "row"))]);

        var found = new List<RowKey>();
        var (from, to) = (RowKeys.OfBucket(RowKind.Version, 7), RowKeys.OfBucket(RowKind.Version, 8));
        for (var hasMore = true; hasMore; )
        {
            var page = await _rows.ScanAsync(from, to, limit, Cancellation);
            page.Rows.Count.ShouldBeLessThanOrEqualTo(limit);
            found.AddRange(page.Rows.Select(row => row.Key));
            hasMore = page.HasMore && page.Rows.Count > 0;
            from = hasMore ? page.Rows[^1].Key.Next() : to;
        }

        found.Select(key => key.ToString()).ShouldBe(keys[..names.Length].Order().Select(key => key.ToString()));
        found.Select(RowKeys.KeyOf).ShouldBe(names.Order(BleepStore.Metadata.Records.KeyOrder.Instance));
    }

    [Fact]
    public async Task A_commit_of_the_declared_maximum_size_succeeds()
    {
        var count = Math.Min(_rows.Limits.RowsPerCommit - 1, 2000);
        var value = new string(
            'v',
            (int)Math.Min(_rows.Limits.BytesPerRow, (_rows.Limits.BytesPerCommit / count) - 64)
        );
        var keys = Enumerable.Range(0, count).Select(i => RowKeys.Bucket($"bucket-{i:d5}")).ToArray();

        await CommitAsync([.. keys.Select(key => Put(key, value))]);

        var found = await _rows.ReadAsync(keys, withCompanions: false, Cancellation);
        found.ShouldAllBe(row => row.Value != null && row.Value.Value.Length == value.Length);
    }

    [Fact]
    public async Task A_large_read_returns_present_deleted_and_missing_rows_in_order()
    {
        await CommitAsync(Put(Key("0"), "first"), Put(Key("150"), "deleted"), Put(Key("299"), "last"));
        await CommitAsync(Delete(Key("150")));

        (await ReadAsync([.. Enumerable.Range(0, 300).Select(i => $"{i}")])).ShouldBe([
            "first",
            .. new string?[298],
            "last",
        ]);
    }

    [Fact]
    public async Task Concurrent_commits_on_shared_guards_lose_no_update()
    {
        RowKey[] guards = [RowKeys.Guard(1), RowKeys.Guard(2)];
        await Task.WhenAll(
            Enumerable
                .Range(0, 4)
                .Select(async _ =>
                {
                    for (var added = 0; added < 5; )
                    {
                        try
                        {
                            var current = (await _rows.ReadAsync([guards[0]], withCompanions: false, Cancellation))[
                                0
                            ].Value
                                is { } value
                                ? Text(value)
                                : null;
                            var next =
                                $"{int.Parse(current ?? "0", System.Globalization.CultureInfo.InvariantCulture) + 1}";
                            added += await TryCommitAsync(
                                [(guards[0], current, next), (guards[1], current, next)],
                                Put(Key(next), "")
                            )
                                ? 1
                                : 0;
                        }
                        catch (RowStoreException e) when (e.Fault == RowStoreFault.Unavailable)
                        {
                            // Some databases report contention as a transient error.
                        }
                    }
                })
        );

        (await _rows.ReadAsync(guards, withCompanions: false, Cancellation))
            .Select(row => Text(row.Value!.Value))
            .ShouldBe(["20", "20"]);
        (await ScanAsync(Key(""), Key("a"), 100)).Count.ShouldBe(20);
    }

    [Fact]
    public async Task Concurrent_commits_that_share_no_row_all_succeed()
    {
        var results = await Task.WhenAll(
            Enumerable
                .Range(1, 8)
                .Select(lane =>
                    TryCommitAsync(
                        [(RowKeys.Lane(lane), null, "1"), (RowKeys.Guard(lane), null, "1")],
                        Put(Key($"{lane}"), "row")
                    )
                )
        );

        results.ShouldAllBe(result => result);
        (await ScanAsync(Key(""), Key("a"), 100)).Count.ShouldBe(8);
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private static RowKey Key(string name) => RowKeys.Bucket(name);

    private static string Text(ReadOnlyMemory<byte> value) => Encoding.UTF8.GetString(value.Span);

    private static KeyValuePair<RowKey, RowChange> Put(RowKey key, string value) =>
        new(key, new RowChange(Encoding.UTF8.GetBytes(value)));

    private static KeyValuePair<RowKey, RowChange> Delete(RowKey key) => new(key, new RowChange(Value: null));

    private async Task CommitAsync(params KeyValuePair<RowKey, RowChange>[] changes) =>
        (
            await TryCommitAsync([(RowKeys.Lane(0), _commits == 0 ? null : $"{_commits}", $"{++_commits}")], changes)
        ).ShouldBeTrue();

    private async Task<bool> TryCommitAsync(
        (RowKey Key, string? Expected, string Next)[] versioned,
        params KeyValuePair<RowKey, RowChange>[] changes
    ) =>
        await _rows.TryCommitAsync(
            new RowCommit(
                [
                    .. versioned.Select(row => new RowCondition(
                        row.Key,
                        row.Expected is null ? default(ReadOnlyMemory<byte>?) : Bytes(row.Expected)
                    )),
                ],
                [.. versioned.Select(row => Put(row.Key, row.Next)), .. changes]
            ),
            Cancellation
        );

    private async Task<string?[]> ReadAsync(params string[] names) =>
        [
            .. (await _rows.ReadAsync([.. names.Select(Key)], withCompanions: false, Cancellation)).Select(row =>
                row.Value is { } value ? Text(value) : null
            ),
        ];

    private async Task<List<string>> ScanAsync(RowKey from, RowKey to, int limit) =>
        [
            .. (await _rows.ScanAsync(from, to, limit, Cancellation)).Rows.Select(row =>
                Encoding.UTF8.GetString(row.Key.Bytes.AsSpan(1))
            ),
        ];
}

/// <summary>The row store contract on PostgreSQL.</summary>
[Part(Parts.Smoke)]
public sealed class PostgresRowStoreTests : RowStoreContract<PostgresEngine>;

/// <summary>The row store contract on DynamoDB.</summary>
[Part(Parts.Services)]
public sealed class DynamoRowStoreTests : RowStoreContract<DynamoEngine>;

/// <summary>The row store contract on Cosmos DB.</summary>
[Part(Parts.Services)]
public sealed class CosmosRowStoreTests : RowStoreContract<CosmosEngine>;

/// <summary>The row store contract on Firestore.</summary>
[Part(Parts.Services)]
public sealed class FirestoreRowStoreTests : RowStoreContract<FirestoreEngine>;

/// <summary>The row store contract on etcd.</summary>
[Part(Parts.Services)]
public sealed class EtcdRowStoreTests : RowStoreContract<EtcdEngine>;

/// <summary>The row store contract on replicated rows.</summary>
public sealed class ReplicatedRowStoreTests : RowStoreContract<ReplicatedEngine>;
