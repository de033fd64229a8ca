using BleepStore.Metadata;
using BleepStore.Storage;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Support.Servers;

/// <summary>One server for all tests of a class; each makes a bucket of its own.</summary>
public abstract class ApiHost(TestEngines engines) : IAsyncLifetime
{
    private IObjectStorage? _storage;

    internal S3TestHost Host { get; private set; } = null!;

    public virtual async ValueTask InitializeAsync()
    {
        _storage = await OpenStorageAsync();
        Host = await S3TestHost.StartAsync(engines, await OpenMetadataAsync(), services =>
        {
            if (_storage is not null)
            {
                services.AddSingleton(_storage);
            }
        }, domains: []);
    }

    public virtual async ValueTask DisposeAsync()
    {
        await Host.DisposeAsync();
        if (_storage is not null)
        {
            await _storage.DisposeAsync();
        }

        GC.SuppressFinalize(this);
    }

    /// <summary>The metadata in place of that of the engines; null for theirs.</summary>
    private protected virtual ValueTask<IMetadataStore?> OpenMetadataAsync() => ValueTask.FromResult<IMetadataStore?>(null);

    /// <summary>The storage in place of that of the engines; null for theirs.</summary>
    private protected virtual ValueTask<IObjectStorage?> OpenStorageAsync() => ValueTask.FromResult<IObjectStorage?>(null);
}

/// <summary>A server whose engines forget.</summary>
public sealed class MemoryApiHost() : ApiHost(TestEngines.Memory);

/// <summary>A server over SQLite and local files.</summary>
public sealed class DurableApiHost() : ApiHost(TestEngines.Durable);
