using Amazon.S3.Model;
using BleepStore.Api.CommandLine;
using BleepStore.Storage;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Gateways;
using BleepStore.Storage.Sqlite;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Storage.Gateways;

/// <summary>Blobs in a database.</summary>
public sealed class SqliteStorageTests : ObjectStorageContract
{
    private const int Large = (2 * BlobUpload.DefaultPartSize) + 100_000;

    private readonly TemporaryDirectory _directory = new();

    private string Database => _directory.Join("blobs.db");

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        _directory.Dispose();
    }

    [Fact]
    public async Task A_database_cannot_be_opened_twice() =>
        await Should.ThrowAsync<StoreLockedException>(async () => await OpenAsync());

    [Fact]
    public async Task A_deleted_blob_is_fully_removed_after_its_last_reader_closes()
    {
        var blob = await Storage.WriteAsync(Address(), new TestSource(Large), Large, Token);
        var copy = await Storage.CopyAsync(blob, 0, Large, Address(), Token);
        await Storage.DeleteAsync(blob, Token);
        await ShouldReadAsync(copy, 0, Large, 1 << 20);
        await using (await Storage.OpenAsync(copy, 0, Large, Token))
        {
            await Storage.DeleteAsync(copy, Token);
            (await Storage.OpenAsync(copy, 0, 1, Token)).ShouldBeNull();
        }

        await Storage.DeleteAsync(copy, Token);
        await Storage.DisposeAsync();
        Count("SELECT count(*) FROM frames").ShouldBe(1, "only the frame of store.json must remain");
        Count("SELECT count(*) FROM dead").ShouldBe(0);
    }

    [Fact]
    public async Task Changed_or_missing_frames_are_an_error()
    {
        var changed = await Storage.WriteAsync(Address(), new TestSource(200_000), 200_000, Token);
        var cut = await Storage.WriteAsync(Address(), new TestSource(200_000), 200_000, Token);
        await Storage.DisposeAsync();
        using (var database = SqliteDatabase.Open(Database, TimeSpan.FromSeconds(10)))
        {
            database
                .Cached(
                    "UPDATE frames SET bytes = CAST(zeroblob(length(bytes)) AS BLOB) WHERE place = (SELECT content << 26 FROM objects WHERE name = ?) + 1"
                )
                .Bind(changed.Id.ToString())
                .Run();
            database
                .Cached("DELETE FROM frames WHERE place = (SELECT content << 26 FROM objects WHERE name = ?) + 2")
                .Bind(cut.Id.ToString())
                .Run();
        }

        await using var again = await OpenAsync();
        foreach (var blob in new[] { changed, cut })
        {
            await using var stream = await again.OpenAsync(blob, 0, blob.Length, Token);
            await Should.ThrowAsync<BlobCorruptException>(async () => await stream!.CopyToAsync(Stream.Null, Token));
        }
    }

    [Fact]
    public async Task An_older_WAL_does_not_undo_later_writes()
    {
        var wal = Database + "-wal";
        using var older = new MemoryStream();
        await using (var file = new FileStream(wal, FileMode.Open, FileAccess.Read, FileShare.ReadWrite))
        {
            await file.CopyToAsync(older, Token);
        }

        var blob = await Storage.WriteAsync(Address(), new TestSource(200_000), 200_000, Token);
        await Storage.DisposeAsync();
        await File.WriteAllBytesAsync(wal, older.ToArray(), Token);

        await Should.ThrowAsync<InvalidDataException>(async () => await OpenAsync());

        File.Delete(wal);
        await using var reopened = await OpenAsync();
        (await reopened.ListAsync(Token).SingleAsync(Token)).Id.ShouldBe(blob.Id);
    }

    [Fact]
    [Part(Parts.Processes)]
    public async Task A_server_killed_in_uploads_keeps_what_it_acknowledged_and_nothing_else()
    {
        await using var server = await ServerProcess.StartAsync(
            new ServerProcessOptions
            {
                Environment = new Dictionary<string, string?> { ["BLEEPSTORE__STORAGE__BACKEND"] = "sqlite" },
            },
            Token
        );
        var path = Path.Combine(server.DataDirectory, "data", "blobs.db");
        using (var client = ProcessClient.Connect(server))
        {
            await client.PutBucketAsync(ProcessClient.Bucket, Token);
            await ProcessClient.PutAsync(client, "kept", Large);
            using var first = await StartUploadAsync(server, "lost-1");
            using var second = await StartUploadAsync(server, "lost-2");
            await TestTimeout.UntilAsync(
                () => new FileInfo(path + "-wal").Length + new FileInfo(path).Length >= 3 * Large,
                "parts of the unfinished uploads in the database"
            );
            await server.KillAsync(Token);
        }

        await server.RestartAsync(Token);
        using var again = ProcessClient.Connect(server);
        await ProcessClient.ShouldHaveAsync(again, "kept", Large);
        (await again.ListObjectsV2Async(new ListObjectsV2Request { BucketName = ProcessClient.Bucket }, Token))
            .S3Objects.Select(item => item.Key)
            .ShouldBe(["kept"]);

        await server.StopAsync(Token);
        await using var output = new StringWriter();
        await using var errors = new StringWriter();
        var environment = new Dictionary<string, string>
        {
            ["BLEEPSTORE__STORAGE__BACKEND"] = "sqlite",
            ["BLEEPSTORE__STORAGE__SQLITE__PATH"] = path,
            ["BLEEPSTORE__METADATA__SQLITE__PATH"] = Path.Combine(server.DataDirectory, "metadata.db"),
        };
        (await CommandLineApp.RunAsync(["check", "--deep"], environment, output, errors)).ShouldBe(
            ExitCodes.Success,
            output.ToString() + errors
        );
        output.ToString().ShouldNotContain("blob-orphan");
    }

    private protected override async ValueTask<IObjectStorage> CreateAsync()
    {
        var storage = await OpenAsync();
        await storage.ClaimAsync(new string('a', 32), 1, Token);
        return storage;
    }

    /// <summary>Sends an upload without its last byte, so that it cannot finish.</summary>
    private static async Task<RawConnection> StartUploadAsync(ServerProcess server, string key)
    {
        var request = new TestRequest("PUT", $"/{ProcessClient.Bucket}/{key}", server.S3Url.Authority)
        {
            Body = TestBytes.Make(2 * Large),
        };
        var signer = new TestSigner(ServerProcess.AccessKey, ServerProcess.SecretKey);
        signer.SignHeader(request, TimeProvider.System.GetUtcNow(), TestSigner.UnsignedPayload);
        var connection = await RawConnection.OpenAsync(server.S3Url, Token);
        await connection.WriteAsync(request.ToBytes().AsMemory(..^1), Token);
        return connection;
    }

    private ValueTask<GatewayObjectStorage> OpenAsync() =>
        SqliteObjectStorage.OpenAsync(Database, mayRemove: true, maxSizeBytes: null, TimeProvider.System, Token);

    private long Count(string sql)
    {
        using var database = SqliteDatabase.Open(Database, TimeSpan.FromSeconds(10));
        return database.Cached(sql).First(row => row.Int64(0));
    }
}
