using System.Globalization;
using Amazon.Runtime;
using BleepStore.Cluster.Log;
using BleepStore.Metadata;
using BleepStore.Metadata.Cosmos;
using BleepStore.Metadata.DynamoDb;
using BleepStore.Metadata.Etcd;
using BleepStore.Metadata.Firestore;
using BleepStore.Metadata.Local;
using BleepStore.Metadata.Memory;
using BleepStore.Metadata.Postgres;
using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Sqlite;
using BleepStore.Tests.Cluster.Log;
using BleepStore.Tests.Metadata.Servers;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Tests.Metadata;

/// <summary>Makes stores of one engine for the contract suites, and cleans up after them.</summary>
public interface ITestEngine : IDisposable
{
    internal IMetadataStore Open();
}

/// <summary>A public class can implement an internal interface member only explicitly, which hides it from the class's callers.</summary>
internal static class TestEngineExtensions
{
    public static IMetadataStore Open(this ITestEngine engine) => engine.Open();
}

/// <summary>Opens the row store of a shared engine. Every call connects to the same database.</summary>
public interface IRowEngine : ITestEngine
{
    internal Task<IRowStore> OpenRowsAsync();

    /// <summary>The default suits an engine that creates nothing when it connects.</summary>
    internal Task<IRowStore> OpenReadOnlyRowsAsync() => OpenRowsAsync();
}

/// <summary>Stores in memory.</summary>
public sealed class MemoryEngine : ITestEngine
{
    IMetadataStore ITestEngine.Open() => new MemoryMetadataStore();

    public void Dispose() { }
}

/// <summary>Stores in a directory of their own.</summary>
public sealed class SqliteEngine : ITestEngine
{
    private readonly TemporaryDirectory _directory = new();

    IMetadataStore ITestEngine.Open() =>
        new SqliteMetadataStore(new SqliteMetadataOptions { Path = _directory.Path, ReserveBytes = 0 });

    public void Dispose() => _directory.Dispose();
}

/// <summary>Shared-engine stores over in-memory rows, with a journal in a directory.</summary>
public sealed class LocalEngine : IRowEngine
{
    private readonly TemporaryDirectory _directory = new();

    IMetadataStore ITestEngine.Open() => SharedEngines.Open(() => OpenRowsAsync(isReadOnly: false));

    Task<IRowStore> IRowEngine.OpenRowsAsync() => OpenRowsAsync(isReadOnly: false);

    Task<IRowStore> IRowEngine.OpenReadOnlyRowsAsync() => OpenRowsAsync(isReadOnly: true);

    private Task<IRowStore> OpenRowsAsync(bool isReadOnly) =>
        Task.FromResult<IRowStore>(new LocalRowStore(_directory.Path, SharedEngines.FailTheTest, isReadOnly));

    public void Dispose() => _directory.Dispose();
}

/// <summary>Stores in schemas of one PostgreSQL.</summary>
public sealed class PostgresEngine : IRowEngine
{
    private readonly string _schema = SharedEngines.NewName("s");

    IMetadataStore ITestEngine.Open() => SharedEngines.Open(() => OpenRowsAsync(isReadOnly: false));

    Task<IRowStore> IRowEngine.OpenRowsAsync() => OpenRowsAsync(isReadOnly: false);

    Task<IRowStore> IRowEngine.OpenReadOnlyRowsAsync() => OpenRowsAsync(isReadOnly: true);

    public void Dispose() { }

    private async Task<IRowStore> OpenRowsAsync(bool isReadOnly) =>
        await PostgresRowStore.OpenAsync(
            (await SharedServers.GetPostgresAsync()).ConnectionString,
            _schema,
            CancellationToken.None,
            isReadOnly: isReadOnly
        );
}

/// <summary>Stores in tables of a <see cref="CloudTestAccount"/>, of the server that <c>BLEEPSTORE_TEST_DYNAMODB</c> names, or of the emulator.</summary>
public sealed class DynamoEngine(IReadOnlyDictionary<string, string> variables) : IRowEngine
{
    private readonly DynamoOptions? _account = CloudTestAccount.FindDynamo(variables);
    private readonly string _table = SharedEngines.NewName("t");

    public DynamoEngine()
        : this(CloudTestAccount.Variables) { }

    IMetadataStore ITestEngine.Open() => SharedEngines.Open(() => OpenRowsAsync(isReadOnly: false));

    Task<IRowStore> IRowEngine.OpenRowsAsync() => OpenRowsAsync(isReadOnly: false);

    Task<IRowStore> IRowEngine.OpenReadOnlyRowsAsync() => OpenRowsAsync(isReadOnly: true);

    public void Dispose()
    {
        if (_account is not null)
            SharedEngines.Run(() => CloudTestAccount.DeleteAsync(_account));
    }

    private async Task<IRowStore> OpenRowsAsync(bool isReadOnly) =>
        await DynamoRowStore.OpenAsync(
            (_account ?? await GetLocalOptionsAsync()) with
            {
                IsReadOnly = isReadOnly,
            },
            CancellationToken.None
        );

    private async Task<DynamoOptions> GetLocalOptionsAsync()
    {
        var endpoint = variables.GetValueOrDefault("BLEEPSTORE_TEST_DYNAMODB")
            ?? (await SharedServers.GetDynamoAsync()).Endpoint.ToString();
        return new DynamoOptions(_table, "us-east-1", endpoint, new BasicAWSCredentials("test", "test"));
    }
}

/// <summary>Stores in containers of a <see cref="CloudTestAccount"/>, or of the Cosmos DB emulator.</summary>
public sealed class CosmosEngine(IReadOnlyDictionary<string, string> variables) : IRowEngine
{
    private readonly CosmosOptions? _account = CloudTestAccount.FindCosmos(variables);
    private readonly string _container = SharedEngines.NewName("c");

    public CosmosEngine()
        : this(CloudTestAccount.Variables) { }

    public string Container => _account?.Container ?? _container;

    public bool UsesEmulator => _account is null;

    public bool IsSinglePartition { get; init; }

    IMetadataStore ITestEngine.Open() => SharedEngines.Open(() => OpenRowsAsync(isReadOnly: false));

    Task<IRowStore> IRowEngine.OpenRowsAsync() => OpenRowsAsync(isReadOnly: false);

    Task<IRowStore> IRowEngine.OpenReadOnlyRowsAsync() => OpenRowsAsync(isReadOnly: true);

    public void Dispose()
    {
        if (_account is not null)
            SharedEngines.Run(() => CloudTestAccount.DeleteAsync(_account));
    }

    private async Task<IRowStore> OpenRowsAsync(bool isReadOnly)
    {
        var options = _account
            ?? new CosmosOptions(
                (await SharedServers.GetCosmosAsync()).CosmosConnectionString,
                "bleepstore",
                _container
            );
        return await CosmosRowStore.OpenAsync(
            options with
            {
                Service = new(IsSinglePartition: IsSinglePartition),
                IsReadOnly = isReadOnly,
            },
            CancellationToken.None
        );
    }
}

/// <summary>Stores that use one logical partition of a Cosmos DB container.</summary>
public sealed class SinglePartitionCosmosEngine : IRowEngine
{
    private readonly CosmosEngine _engine = new() { IsSinglePartition = true };

    IMetadataStore ITestEngine.Open() => _engine.Open();

    Task<IRowStore> IRowEngine.OpenRowsAsync() => ((IRowEngine)_engine).OpenRowsAsync();

    public void Dispose() => _engine.Dispose();
}

/// <summary>Stores in collections of the Firestore emulator.</summary>
public sealed class FirestoreEngine : IRowEngine
{
    private readonly string _collection = SharedEngines.NewName("c");

    IMetadataStore ITestEngine.Open() => SharedEngines.Open(OpenRowsAsync);

    Task<IRowStore> IRowEngine.OpenRowsAsync() => OpenRowsAsync();

    public void Dispose() { }

    private async Task<IRowStore> OpenRowsAsync() =>
        new FirestoreRowStore(
            new FirestoreOptions(
                "test",
                "(default)",
                _collection,
                $"127.0.0.1:{(await SharedServers.GetFirestoreAsync()).Port}"
            )
        );
}

/// <summary>Stores below prefixes of one etcd.</summary>
public sealed class EtcdEngine : IRowEngine
{
    private readonly string _prefix = SharedEngines.NewName("e") + "/";

    IMetadataStore ITestEngine.Open() => SharedEngines.Open(OpenRowsAsync);

    Task<IRowStore> IRowEngine.OpenRowsAsync() => OpenRowsAsync();

    public void Dispose() { }

    private async Task<IRowStore> OpenRowsAsync() =>
        await EtcdRowStore.OpenAsync(
            new EtcdOptions([(await SharedServers.GetEtcdAsync()).Endpoint], _prefix),
            TimeProvider.System,
            CancellationToken.None
        );
}

/// <summary>Stores that replicate one log. Each opened store is a separate node.</summary>
public sealed class ReplicatedEngine : IRowEngine
{
    private readonly MemoryLog _log = new();
    private readonly TemporaryDirectory _machines = new();
    private int _lastMachine;

    IMetadataStore ITestEngine.Open() => SharedEngines.Open(OpenRowsAsync);

    Task<IRowStore> IRowEngine.OpenRowsAsync() => OpenRowsAsync();

    public void Dispose() => _machines.Dispose();

    private Task<IRowStore> OpenRowsAsync() =>
        Task.FromResult<IRowStore>(
            ReplicatedRowStore.Open(
                _log,
                new NoPeerReplicas(),
                Path.Join(_machines.Path, $"{Interlocked.Increment(ref _lastMachine)}"),
                maxCommits: null,
                TimeProvider.System,
                NullLogger.Instance
            )
        );
}

/// <summary>Opens shared stores for tests.</summary>
internal static class SharedEngines
{
    private static int _lastName;

    /// <summary>A name that no other store has in a database that may outlive the tests.</summary>
    public static string NewName(string kind) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{kind}{Environment.ProcessId}_{Interlocked.Increment(ref _lastName)}"
        );

    public static IMetadataStore Open(Func<Task<IRowStore>> open)
#pragma warning disable VSTHRD002, RS0030 // See below.
        => Open(Task.Run(open).GetAwaiter().GetResult());
#pragma warning restore VSTHRD002, RS0030

    public static IMetadataStore Open(IRowStore rows, SharedStoreOptions? options = null)
#pragma warning disable VSTHRD002, RS0030 // The suites open their stores in one step, on a thread that nobody waits for.
        =>
        Task.Run(() =>
            SharedMetadataStore
                .OpenAsync(
                    rows,
                    options ?? new SharedStoreOptions(),
                    crashPoint: null,
                    FailTheTest,
                    CancellationToken.None
                )
                .AsTask()
        ).Result;
#pragma warning restore VSTHRD002, RS0030

#pragma warning disable VSTHRD002, RS0030 // An engine is disposed synchronously, on a thread that nobody waits for.
    public static void Run(Func<Task> work) => Task.Run(work, CancellationToken.None).GetAwaiter().GetResult();
#pragma warning restore VSTHRD002, RS0030

    public static void FailTheTest(string line) => Environment.FailFast(line);
}
