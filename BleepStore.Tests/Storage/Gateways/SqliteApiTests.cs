using BleepStore.Storage;
using BleepStore.Storage.Sqlite;
using BleepStore.Tests.Maintenance.Background;
using BleepStore.Tests.S3.Operations;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Storage.Gateways;

/// <summary>A server that stores object data in SQLite.</summary>
public sealed class SqliteApiHost() : ApiHost(TestEngines.Memory)
{
    private readonly TemporaryDirectory _directory = new();

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        _directory.Dispose();
    }

    private protected override async ValueTask<IObjectStorage?> OpenStorageAsync()
    {
        var storage = await SqliteObjectStorage.OpenAsync(
            _directory.Join("blobs.db"),
            mayRemove: true,
            maxSizeBytes: null,
            TimeProvider.System,
            CancellationToken.None
        );
        await storage.ClaimAsync(new string('a', 32), 1, CancellationToken.None);
        return storage;
    }
}

/// <summary>The object API tests on the SQLite storage backend.</summary>
public sealed class SqliteObjectReadTests(SqliteApiHost fixture)
    : ObjectReadHandlerTests(fixture),
        IClassFixture<SqliteApiHost>;

/// <inheritdoc cref="SqliteObjectReadTests"/>
public sealed class SqliteCopyTests(SqliteApiHost fixture) : CopyTests(fixture), IClassFixture<SqliteApiHost>;

/// <inheritdoc cref="SqliteObjectReadTests"/>
public sealed class SqliteMultipartTests(SqliteApiHost fixture) : MultipartTests(fixture), IClassFixture<SqliteApiHost>;

/// <inheritdoc cref="SqliteObjectReadTests"/>
[Part(Parts.Matrix)]
public sealed class SqliteGarbageCollectorTests(SqliteApiHost fixture)
    : GarbageCollectorTests(fixture),
        IClassFixture<SqliteApiHost>;
