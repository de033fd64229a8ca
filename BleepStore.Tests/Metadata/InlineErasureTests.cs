using System.Text;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Sqlite;

namespace BleepStore.Tests.Metadata;

/// <summary>The SQLite engine erases deleted inline bodies from its files while it runs.</summary>
public sealed class InlineErasureTests
{
    private const string Marker = "CONFIDENTIAL";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(25)]
    [InlineData(2000)]
    public async Task A_deleted_body_leaves_the_database_and_its_WAL(int repeats)
    {
        using var directory = new TemporaryDirectory();
        var options = new SqliteMetadataOptions
        {
            Path = directory.Join("store"),
            ReserveBytes = 0,
            EraseDelay = TimeSpan.FromMilliseconds(20),
        };
        await using var store = new SqliteMetadataStore(options);
        var body = Encoding.ASCII.GetBytes(string.Concat(Enumerable.Repeat(Marker, repeats)));
        await store.ExecuteAsync(new Change(rows => rows.PutInlineBody(1, body)) { Time = default }, Token);
        await store.ExecuteAsync(
            new Change(rows => rows.PutInlineBody(2, "kept"u8.ToArray())) { Time = default },
            Token
        );
        HoldsMarker().ShouldBeTrue();

        await store.ExecuteAsync(new Change(rows => rows.DeleteInlineBody(1)) { Time = default }, Token);

        await TestTimeout.UntilAsync(() => !HoldsMarker(), "the erasure");
        (await store.FindInlineBodyAsync(2, Token))!.Value.ToArray().ShouldBe("kept"u8.ToArray());

        // The WAL comes first, because a checkpoint moves pages from there to the database.
        bool HoldsMarker() => Holds("metadata.db-wal") || Holds("metadata.db");

        bool Holds(string name)
        {
            using var file = File.Open(
                Path.Join(options.Path, name),
                FileMode.Open,
                FileAccess.Read,
                FileShare.ReadWrite
            );
            using var reader = new StreamReader(file, Encoding.Latin1);
            return reader.ReadToEnd().Contains(Marker, StringComparison.Ordinal);
        }
    }

    private sealed record Change(Action<IMetadataTransaction> Work) : MetadataCommand<bool>
    {
        public override bool Apply(IMetadataTransaction transaction)
        {
            Work(transaction);
            return true;
        }
    }
}
