using BleepStore.Metadata;
using BleepStore.Metadata.Shared;

namespace BleepStore.Tests.Metadata;

/// <summary>Opens servers on one in-memory shared database, and lets a test count and intercept each server's requests.</summary>
public sealed class ObservedEngine : ITestEngine
{
    private readonly FaultyRowStore _database = new(seed: 1, isBad: false);

    /// <summary>One connection per opened store, in order.</summary>
    internal List<CountingRowStore> Connections { get; } = [];

    IMetadataStore ITestEngine.Open() => Open(new SharedStoreOptions());

    public void Dispose() { }

    internal IMetadataStore Open(SharedStoreOptions options)
    {
        Connections.Add(new CountingRowStore(_database.Open()));
        return SharedEngines.Open(Connections[^1], options);
    }
}
