using BleepStore.Storage.Aws;
using BleepStore.Storage.Gateways;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Storage.Gateways;

/// <summary>The provider contract, including the store identity and the owner file, on a server without conditional writes.</summary>
[Part(Parts.Matrix)]
public sealed class UnconditionalS3StorageTests(TestServerFixture upstream)
    : ProviderContract,
        IClassFixture<TestServerFixture>
{
    private UnconditionalS3Proxy? _proxy;

    [Theory]
    [InlineData(1000)]
    [InlineData(BlobUpload.DefaultPartSize + 1)]
    public async Task Only_the_first_write_after_a_restart_tries_a_condition(int length)
    {
        await using var storage = await GatewayObjectStorage.OpenAsync(await ConnectAsync(NewPrefix()), Token);
        var rejected = _proxy!.Rejected;

        await storage.WriteAsync(Address(), new TestSource(length), length, Token);
        await storage.WriteAsync(Address(), new TestSource(10), 10, Token);

        _proxy.Rejected.ShouldBe(rejected + 1);
        (await storage.ListAsync(Token).ToListAsync(Token))
            .Select(blob => blob.Length)
            .ShouldBe([length, 10L], ignoreOrder: true);
    }

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        await _proxy!.DisposeAsync();
    }

    private protected override async ValueTask<IBlobProvider> ConnectAsync(string prefix)
    {
        _proxy ??= await UnconditionalS3Proxy.StartAsync(upstream.Server.Endpoint);
        await upstream.Server.Client.PutBucketAsync("blobs", Token);
        return new S3BlobProvider(
            upstream.Server.CreateClient(upstream.Server.AccessKey, upstream.Server.SecretKey, config =>
                config.ServiceURL = _proxy.Url
            ),
            "blobs",
            prefix
        );
    }
}
