using BleepStore.Emulators;
using BleepStore.Storage;
using BleepStore.Storage.Gateways;
using BleepStore.Storage.Gcp;

namespace BleepStore.Tests.Storage.Gateways;

/// <summary>Blobs in a bucket of Google Cloud Storage.</summary>
[Part(Parts.Slow)]
public sealed class GcpStorageTests(GcsFixture server) : ProviderContract, IClassFixture<GcsFixture>
{
    /// <summary>Google Cloud Storage cannot list unfinished uploads.</summary>
    public override async Task Uploads_of_earlier_boots_are_removed_and_those_of_the_current_boot_are_kept()
    {
        await using var provider = await ConnectAsync("unfinished/");
        var upload = await provider.BeginUploadAsync(new NewObject(new BlobId(0, 1, 5000).ToString()), Token);
        await upload.AddAsync(1, Part.Of(TestBytes.Make(256 << 10)), isLast: false, Token);
        (await provider.ListAsync(next: null, Token)).Objects.ShouldBeEmpty();
    }

    private protected override ValueTask<IBlobProvider> ConnectAsync(string prefix) =>
        ValueTask.FromResult<IBlobProvider>(
            GcsObjectStorage.Connect(credentialsFile: null, server.Endpoint.ToString(), GcsServer.Bucket, prefix)
        );
}

/// <summary>A Google Cloud Storage that fails.</summary>
[Part(Parts.Slow)]
public sealed class GcpFaultTests(GcsFixture server) : ProviderFaultTests, IClassFixture<GcsFixture>
{
    private protected override ValueTask<Uri> StartAsync() => ValueTask.FromResult(server.Endpoint);

    private protected override IBlobProvider Connect(Uri endpoint, string prefix) =>
        GcsObjectStorage.Connect(credentialsFile: null, endpoint.ToString(), GcsServer.Bucket, prefix);
}
