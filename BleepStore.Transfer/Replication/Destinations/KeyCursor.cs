namespace BleepStore.Transfer.Replication.Destinations;

/// <summary>Reads a listing of versions, and shows the key of the next one.</summary>
internal sealed class KeyCursor<T>(IAsyncEnumerable<T> listing, Func<T, string> keyOf) : IAsyncDisposable
{
    private readonly IAsyncEnumerator<T> _versions = listing.GetAsyncEnumerator();

    /// <summary>The key of the next version, or null at the end.</summary>
    public string? Key { get; private set; }

    public async ValueTask<KeyCursor<T>> StartAsync(Delivery delivery)
    {
        await AdvanceAsync(delivery);
        return this;
    }

    public async ValueTask<T> TakeAsync(Delivery delivery)
    {
        var version = _versions.Current;
        await AdvanceAsync(delivery);
        return version;
    }

    /// <summary>Skips the remaining versions of a key.</summary>
    public async ValueTask SkipAsync(string key, Delivery delivery)
    {
        while (Key == key)
        {
            await AdvanceAsync(delivery);
        }
    }

    public ValueTask DisposeAsync() => _versions.DisposeAsync();

    private async ValueTask AdvanceAsync(Delivery delivery)
    {
        delivery.ExpectProgress();
        Key = await _versions.MoveNextAsync() ? keyOf(_versions.Current) : null;
    }
}
