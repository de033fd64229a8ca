using System.Collections.Concurrent;

namespace BleepStore.Storage.Gateways;

/// <summary>Aborts failed multipart uploads. Those that an outage leaves at the provider are aborted once it accepts writes again. Thread-safe.</summary>
internal sealed class AbandonedUploads(ProviderCalls calls)
{
    // The sweep after the next restart finds any others.
    private const int MaxRemembered = 1000;

    private readonly ConcurrentQueue<IProviderUpload> _uploads = new();

    /// <summary>Tries once to abort an upload, and remembers it if the provider is unavailable.</summary>
    public async Task AbortAsync(IProviderUpload upload)
    {
        try
        {
            await calls.RunAsync(upload.AbortAsync, CancellationToken.None, attempts: 1);
        }
        catch (StorageUnavailableException e) when (!e.IsPermanent && _uploads.Count < MaxRemembered)
        {
            _uploads.Enqueue(upload);
            throw;
        }
    }

    /// <summary>Makes a last attempt for each remembered upload, until one fails. Never throws.</summary>
    public async Task RetryAsync()
    {
        try
        {
            while (_uploads.TryDequeue(out var upload))
            {
                await calls.RunAsync(upload.AbortAsync, CancellationToken.None);
            }
        }
        catch (IOException)
        {
            // The next write continues with the other uploads.
        }
    }
}
