using BleepStore.Storage;
using BleepStore.Storage.Azure;
using BleepStore.Storage.Gateways;

namespace BleepStore.Tests.Storage.Gateways;

/// <summary>Blobs in a container of Azure Blob Storage.</summary>
[Part(Parts.Services)]
public sealed class AzureStorageTests(Azurite azurite) : ProviderContract, IClassFixture<Azurite>
{
    /// <summary>Azure expires uncommitted blocks itself. Until then, they must not appear as blobs.</summary>
    public override async Task Uploads_of_earlier_boots_are_removed_and_those_of_the_current_boot_are_kept()
    {
        await using var provider = await ConnectAsync(NewPrefix());
        var upload = await provider.BeginUploadAsync(new NewObject(new BlobId(0, 1, 5000).ToString()), Token);
        await upload.AddAsync(1, Part.Of(TestBytes.Make(1000)), isLast: false, Token);
        (await provider.ListAsync(next: null, Token)).Objects.ShouldBeEmpty();
    }

    [Fact]
    public async Task Cleaning_up_uploads_sends_no_request()
    {
        await using var proxy = new FaultProxy(new Uri($"http://127.0.0.1:{azurite.Port}"))
        {
            Mode = ProviderFaultMode.Away,
        };
        await using var provider = AzureObjectStorage.Connect(
            Azurite.ConnectionStringAt(proxy.Endpoint.Port),
            azurite.Container,
            ""
        );
        (await provider.AbortUploadsAsync((_, _) => true, next: null, Token)).ShouldBeNull();
    }

    private protected override ValueTask<IBlobProvider> ConnectAsync(string prefix)
    {
        azurite.Require();
        return ValueTask.FromResult<IBlobProvider>(
            AzureObjectStorage.Connect(azurite.ConnectionString, azurite.Container, prefix)
        );
    }
}
