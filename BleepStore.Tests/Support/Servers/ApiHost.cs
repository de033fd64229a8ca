using BleepStore.Metadata;
using BleepStore.Storage;
using Microsoft.Extensions.DependencyInjection;
using Xunit.Sdk;

namespace BleepStore.Tests.Support.Servers;

/// <summary>One server for all tests of a class. Each test creates its own bucket.</summary>
public abstract class ApiHost(TestEngines engines) : IAsyncLifetime
{
    private IMetadataStore? _metadata;
    private IObjectStorage? _storage;
    private S3TestHost? _host;
    private SkipException? _skip;

    /// <summary>The running server. Skips the current test if the emulator of the engine or backend is missing.</summary>
    internal S3TestHost Host => _host ?? throw _skip!;

    public virtual async ValueTask InitializeAsync()
    {
        try
        {
            _storage = await OpenStorageAsync();
            _metadata = await OpenMetadataAsync();
        }
        catch (SkipException e)
        {
            // Only a test can be skipped. A fixture that throws fails all tests of its class.
            _skip = e;
            return;
        }

        _host = await S3TestHost.StartAsync(
            engines,
            _metadata,
            services =>
            {
                if (_storage is not null)
                {
                    services.AddSingleton(_storage);
                }

                Configure(services);
            },
            domains: []
        );
    }

    public virtual async ValueTask DisposeAsync()
    {
        if (_host is not null)
        {
            await _host.DisposeAsync();
        }

        if (_storage is not null)
        {
            await _storage.DisposeAsync();
        }

        if (_metadata is not null)
        {
            await _metadata.DisposeAsync();
        }

        GC.SuppressFinalize(this);
    }

    private protected virtual void Configure(IServiceCollection services) { }

    /// <summary>A metadata store that replaces the default one, or null.</summary>
    private protected virtual ValueTask<IMetadataStore?> OpenMetadataAsync() =>
        ValueTask.FromResult<IMetadataStore?>(null);

    /// <summary>A storage backend that replaces the default one, or null.</summary>
    private protected virtual ValueTask<IObjectStorage?> OpenStorageAsync() =>
        ValueTask.FromResult<IObjectStorage?>(null);
}

/// <summary>A server with in-memory engines.</summary>
public sealed class MemoryApiHost() : ApiHost(TestEngines.Memory);

/// <summary>A server with in-memory engines and a tier for <c>GLACIER</c>.</summary>
public sealed class ArchiveApiHost() : ApiHost(TestEngines.Memory)
{
    private protected override void Configure(IServiceCollection services) =>
        TestTier.AddTo(services, new TestTier("archive", "GLACIER"));
}

/// <summary>A server over SQLite and local files.</summary>
public sealed class DurableApiHost() : ApiHost(TestEngines.Durable);
