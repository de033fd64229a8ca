namespace BleepStore.Storage.Gateways;

/// <summary>Reads and writes <c>owner.json</c> at a storage provider. The file records which metadata database owns the blobs.</summary>
internal sealed class ProviderOwnerFile(IBlobProvider provider, ProviderCalls calls, bool isVersioned) : IOwnerFile
{
    private readonly Lock _lock = new();
    private string _lastVersion = "";
    private Func<CancellationToken, ValueTask<bool>> _isOwned = static _ => ValueTask.FromResult(true);
    private Task<bool>? _check;

    public void GuardRetries(Func<CancellationToken, ValueTask<bool>> isOwned) => _isOwned = isOwned;

    /// <summary>Returns false if the store has lost the location, or cannot tell. The deletions that fail together share one check.</summary>
    public async Task<bool> ConfirmAsync(CancellationToken cancellationToken)
    {
        Task<bool> check;
        lock (_lock)
        {
            check = _check is { IsCompleted: false } ? _check : _isOwned(CancellationToken.None).AsTask();
            _check = check;
        }

        try
        {
            return await check.WaitAsync(cancellationToken);
        }
        catch (Exception) when (!cancellationToken.IsCancellationRequested)
        {
            return false;
        }
    }

    public async ValueTask<byte[]?> ReadAsync(CancellationToken cancellationToken)
    {
        using var scope = RequestScope.Begin(priority: RequestPriority.Control);
        return await calls.ReadSmallObjectAsync(IOwnerFile.Name, IOwnerFile.MaximumBytes, cancellationToken);
    }

    public async ValueTask WriteAsync(byte[] content, CancellationToken cancellationToken)
    {
        using var scope = RequestScope.Begin(priority: RequestPriority.Control);
        using var part = Part.Of(content);
        var target = new NewObject(IOwnerFile.Name, MustBeNew: false);
        var previous = _lastVersion;

        // A retry could overwrite the newer token of another server. The caller tries again with a new token instead.
        _lastVersion = await calls.RunAsync(
            token => provider.PutAsync(target, part, token),
            cancellationToken,
            part,
            attempts: 1
        );
        if (!isVersioned || previous.Length == 0 || previous == _lastVersion)
        {
            return;
        }

        try
        {
            // Delete the previous version, so that a versioned bucket does not accumulate one version per write.
            await calls.RunAsync(
                token => provider.DeleteAsync(new ObjectName(IOwnerFile.Name, previous), token),
                cancellationToken,
                attempts: 1
            );
        }
        catch (IOException)
        {
            // The write succeeded, and a leftover version is harmless.
        }
    }
}
