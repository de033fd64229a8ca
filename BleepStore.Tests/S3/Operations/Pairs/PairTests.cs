using BleepStore.Metadata;
using BleepStore.Storage;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.S3.Operations.Pairs;

/// <summary>
/// A server on a given metadata engine and storage backend. Contract suites test each engine and backend, and the full API suite runs on the
/// memory and SQLite engines. Each pair therefore runs only the API tests that depend on both.
/// </summary>
/// <typeparam name="TEngine">The metadata engine.</typeparam>
/// <typeparam name="TStorage">The storage backend.</typeparam>
public sealed class PairHost<TEngine, TStorage>() : ApiHost(TestEngines.Memory)
    where TEngine : ITestEngine, new()
    where TStorage : ITestStorage, new()
{
    private readonly TEngine _engine = new();
    private readonly TStorage _place = new();

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        _engine.Dispose();
        await _place.DisposeAsync();
    }

    private protected override ValueTask<IMetadataStore?> OpenMetadataAsync() =>
        ValueTask.FromResult<IMetadataStore?>(_engine.Open());

    private protected override async ValueTask<IObjectStorage?> OpenStorageAsync() => await _place.OpenAsync();
}

/// <summary>API tests on PostgreSQL and an S3 server.</summary>
[Part(Parts.Matrix)]
public sealed class PostgresAwsCopyTests(PairHost<PostgresEngine, AwsTestStorage> fixture)
    : CopyTests(fixture),
        IClassFixture<PairHost<PostgresEngine, AwsTestStorage>>;

/// <summary>API tests on PostgreSQL and an S3 server.</summary>
[Part(Parts.Matrix)]
public sealed class PostgresAwsObjectWriteTests(PairHost<PostgresEngine, AwsTestStorage> fixture)
    : ObjectWriteTests(fixture),
        IClassFixture<PairHost<PostgresEngine, AwsTestStorage>>;

/// <summary>API tests on PostgreSQL and an S3 server.</summary>
[Part(Parts.Matrix)]
public sealed class PostgresAwsTaggingTests(PairHost<PostgresEngine, AwsTestStorage> fixture)
    : TaggingTests(fixture),
        IClassFixture<PairHost<PostgresEngine, AwsTestStorage>>;

/// <summary>API tests on PostgreSQL and an S3 server.</summary>
[Part(Parts.Matrix)]
public sealed class PostgresAwsVersioningTests(PairHost<PostgresEngine, AwsTestStorage> fixture)
    : VersioningTests(fixture),
        IClassFixture<PairHost<PostgresEngine, AwsTestStorage>>;

/// <summary>API tests on PostgreSQL and an S3 server.</summary>
[Part(Parts.Matrix)]
public sealed class PostgresAwsObjectLockTests(PairHost<PostgresEngine, AwsTestStorage> fixture)
    : ObjectLockTests(fixture),
        IClassFixture<PairHost<PostgresEngine, AwsTestStorage>>;

/// <summary>API tests on PostgreSQL and an S3 server.</summary>
[Part(Parts.Matrix)]
public sealed class PostgresAwsMultipartListingTests(PairHost<PostgresEngine, AwsTestStorage> fixture)
    : MultipartListingTests(fixture),
        IClassFixture<PairHost<PostgresEngine, AwsTestStorage>>;

/// <summary>API tests on PostgreSQL and an S3 server.</summary>
[Part(Parts.Services)]
public sealed class PostgresAwsMultipartTests(PairHost<PostgresEngine, AwsTestStorage> fixture)
    : MultipartTests(fixture),
        IClassFixture<PairHost<PostgresEngine, AwsTestStorage>>;

/// <summary>API tests on PostgreSQL and an S3 server.</summary>
[Part(Parts.Services)]
public sealed class PostgresAwsConditionalWriteTests(PairHost<PostgresEngine, AwsTestStorage> fixture)
    : ConditionalWriteTests(fixture),
        IClassFixture<PairHost<PostgresEngine, AwsTestStorage>>;

/// <summary>API tests on the JSONL engine and SQLite storage.</summary>
public sealed class LocalSqliteObjectWriteTests(PairHost<LocalEngine, SqliteTestStorage> fixture)
    : ObjectWriteTests(fixture),
        IClassFixture<PairHost<LocalEngine, SqliteTestStorage>>;

/// <summary>API tests on the JSONL engine and SQLite storage.</summary>
public sealed class LocalSqliteVersioningTests(PairHost<LocalEngine, SqliteTestStorage> fixture)
    : VersioningTests(fixture),
        IClassFixture<PairHost<LocalEngine, SqliteTestStorage>>;

/// <summary>API tests on the JSONL engine and SQLite storage.</summary>
public sealed class LocalSqliteConditionalWriteTests(PairHost<LocalEngine, SqliteTestStorage> fixture)
    : ConditionalWriteTests(fixture),
        IClassFixture<PairHost<LocalEngine, SqliteTestStorage>>;

/// <summary>API tests on DynamoDB and an S3 server.</summary>
[Part(Parts.Matrix)]
public sealed class DynamoAwsMultipartTests(PairHost<DynamoEngine, AwsTestStorage> fixture)
    : MultipartTests(fixture),
        IClassFixture<PairHost<DynamoEngine, AwsTestStorage>>;

/// <summary>API tests on DynamoDB and an S3 server.</summary>
[Part(Parts.Services)]
public sealed class DynamoAwsConditionalWriteTests(PairHost<DynamoEngine, AwsTestStorage> fixture)
    : ConditionalWriteTests(fixture),
        IClassFixture<PairHost<DynamoEngine, AwsTestStorage>>;

/// <summary>API tests on Cosmos DB and Azure Blob Storage.</summary>
[Part(Parts.Matrix)]
public sealed class CosmosAzureCopyTests(PairHost<SinglePartitionCosmosEngine, AzureTestStorage> fixture)
    : CopyTests(fixture),
        IClassFixture<PairHost<SinglePartitionCosmosEngine, AzureTestStorage>>;

/// <summary>API tests on Cosmos DB and Azure Blob Storage.</summary>
[Part(Parts.Matrix)]
public sealed class CosmosAzureMultipartTests(PairHost<SinglePartitionCosmosEngine, AzureTestStorage> fixture)
    : MultipartTests(fixture),
        IClassFixture<PairHost<SinglePartitionCosmosEngine, AzureTestStorage>>;

/// <summary>API tests on Cosmos DB and Azure Blob Storage.</summary>
[Part(Parts.Services)]
public sealed class CosmosAzureConditionalWriteTests(PairHost<CosmosEngine, AzureTestStorage> fixture)
    : ConditionalWriteTests(fixture),
        IClassFixture<PairHost<CosmosEngine, AzureTestStorage>>;

/// <summary>API tests on Firestore and Google Cloud Storage.</summary>
[Part(Parts.Matrix)]
public sealed class FirestoreGcpCopyTests(PairHost<FirestoreEngine, GcpTestStorage> fixture)
    : CopyTests(fixture),
        IClassFixture<PairHost<FirestoreEngine, GcpTestStorage>>;

/// <summary>API tests on Firestore and Google Cloud Storage.</summary>
[Part(Parts.Matrix)]
public sealed class FirestoreGcpMultipartTests(PairHost<FirestoreEngine, GcpTestStorage> fixture)
    : MultipartTests(fixture),
        IClassFixture<PairHost<FirestoreEngine, GcpTestStorage>>;

/// <summary>API tests on Firestore and Google Cloud Storage.</summary>
[Part(Parts.Services)]
public sealed class FirestoreGcpConditionalWriteTests(PairHost<FirestoreEngine, GcpTestStorage> fixture)
    : ConditionalWriteTests(fixture),
        IClassFixture<PairHost<FirestoreEngine, GcpTestStorage>>;
