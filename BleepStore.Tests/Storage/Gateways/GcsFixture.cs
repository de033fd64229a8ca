using BleepStore.Emulators;

namespace BleepStore.Tests.Storage.Gateways;

/// <summary>A Google Cloud Storage emulator shared by the tests of a class.</summary>
public sealed class GcsFixture : IAsyncLifetime
{
    private GcsServer _server = null!;

    public Uri Endpoint => _server.Endpoint;

    /// <summary>The tokens that the emulator has issued.</summary>
    public int Tokens => _server.Tokens;

    public async ValueTask InitializeAsync() => _server = await GcsServer.StartAsync();

    public ValueTask DisposeAsync() => _server.DisposeAsync();
}
