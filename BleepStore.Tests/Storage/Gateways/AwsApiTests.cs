using BleepStore.Storage;
using BleepStore.Storage.Aws;
using BleepStore.Storage.Gateways;
using BleepStore.Tests.Maintenance.Background;
using BleepStore.Tests.S3.Encryption;
using BleepStore.Tests.S3.Operations;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Storage.Gateways;

/// <summary>A server that uses another server as its storage backend.</summary>
public sealed class AwsApiHost() : ApiHost(TestEngines.Memory)
{
    private S3TestHost _upstream = null!;

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await _upstream.DisposeAsync();
    }

    private protected override async ValueTask<IObjectStorage?> OpenStorageAsync()
    {
        _upstream = await S3TestHost.StartAsync();
        var client = _upstream.Client();
        await client.PutBucketAsync("blobs", TestContext.Current.CancellationToken);
        var storage = await GatewayObjectStorage.OpenAsync(
            new S3BlobProvider(client, "blobs", "store/"),
            CancellationToken.None
        );
        await storage.ClaimAsync(new string('a', 32), 1, CancellationToken.None);
        return storage;
    }
}

/// <summary>The object API tests on the S3 storage backend.</summary>
public sealed class AwsObjectReadTests(AwsApiHost fixture) : ObjectReadHandlerTests(fixture), IClassFixture<AwsApiHost>;

/// <inheritdoc cref="AwsObjectReadTests"/>
public sealed class AwsObjectWriteTests(AwsApiHost fixture) : ObjectWriteTests(fixture), IClassFixture<AwsApiHost>;

/// <inheritdoc cref="AwsObjectReadTests"/>
public sealed class AwsCopyTests(AwsApiHost fixture) : CopyTests(fixture), IClassFixture<AwsApiHost>;

/// <inheritdoc cref="AwsObjectReadTests"/>
public sealed class AwsPartCopyTests(AwsApiHost fixture) : PartCopyTests(fixture), IClassFixture<AwsApiHost>;

/// <inheritdoc cref="AwsObjectReadTests"/>
public sealed class AwsMultipartTests(AwsApiHost fixture) : MultipartTests(fixture), IClassFixture<AwsApiHost>;

/// <inheritdoc cref="AwsObjectReadTests"/>
[Part(Parts.Matrix)]
public sealed class AwsMultipartReadTests(AwsApiHost fixture) : MultipartReadTests(fixture), IClassFixture<AwsApiHost>;

/// <inheritdoc cref="AwsObjectReadTests"/>
public sealed class AwsIntegrityTests(AwsApiHost fixture) : IntegrityTests(fixture), IClassFixture<AwsApiHost>;

/// <inheritdoc cref="AwsObjectReadTests"/>
public sealed class AwsEncryptedObjectTests(AwsApiHost fixture)
    : EncryptedObjectTests(fixture),
        IClassFixture<AwsApiHost>;

/// <inheritdoc cref="AwsObjectReadTests"/>
[Part(Parts.Matrix)]
public sealed class AwsGarbageCollectorTests(AwsApiHost fixture)
    : GarbageCollectorTests(fixture),
        IClassFixture<AwsApiHost>;
