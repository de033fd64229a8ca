using BleepStore.Metadata.Sqlite;

namespace BleepStore.Tests.Metadata;

/// <summary>A growing WAL is extended with zeros, which recovery must take for its end.</summary>
public sealed class WalZerosTests : IDisposable
{
    private const string Insert = "INSERT INTO rows VALUES (zeroblob(10000))";
    private const int Sector = 512;
    private const int Seed = 20_261_231;

    private readonly TemporaryDirectory _directory = new();
    private readonly SqliteDatabase _database;
    private int _copies;

    public WalZerosTests()
    {
        _database = SqliteDatabase.Open(DatabasePath, TimeSpan.Zero);
        ChecksumVfs.Enable(_database);
        _database.Execute("PRAGMA journal_mode=WAL; PRAGMA wal_autocheckpoint=0; CREATE TABLE rows (content BLOB)");
        _database.Execute($"INSERT INTO rows VALUES (zeroblob({ChecksumVfs.ZerosAheadBytes}))");
    }

    private string DatabasePath => _directory.Join("original.db");

    public void Dispose()
    {
        _database.Dispose();
        _directory.Dispose();
    }

    [Fact]
    public void Commits_overwrite_zeros_and_survive_a_crash()
    {
        var length = ReadWal().Length;

        for (var i = 0; i < 10; i++)
        {
            _database.Execute(Insert);
        }

        ReadWal().Length.ShouldBe(length);
        CountRecoveredRows(ReadWal()).ShouldBe(11);
    }

    [Fact]
    public void A_power_loss_during_a_commit_keeps_the_earlier_ones()
    {
        var before = ReadWal();
        _database.Execute(Insert);
        var after = ReadWal();
        var random = new Random(Seed);

        for (var round = 1; round <= 10; round++)
        {
            var torn = after.ToArray();
            for (var offset = 0; offset + Sector <= before.Length; offset += Sector)
            {
                if (random.Next(2 * round * round) == 0)
                {
                    before.AsSpan(offset, Sector).CopyTo(torn.AsSpan(offset));
                }
            }

            CountRecoveredRows(torn).ShouldBeInRange(1, 2);
        }
    }

    private byte[] ReadWal()
    {
        using var file = new FileStream(DatabasePath + "-wal", FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
        var content = new byte[file.Length];
        file.ReadExactly(content);
        return content;
    }

    private long CountRecoveredRows(byte[] wal)
    {
        var copy = _directory.Join($"copy-{++_copies}.db");
        File.Copy(DatabasePath, copy);
        File.WriteAllBytes(copy + "-wal", wal);
        WalFrames.HasCorruptCommit(copy + "-wal", hasPageChecksums: true).ShouldBeFalse();
        using var recovered = SqliteDatabase.Open(copy, TimeSpan.Zero);
        return recovered.QueryInt64("SELECT count(*) FROM rows");
    }
}
