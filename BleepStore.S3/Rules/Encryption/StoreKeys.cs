using System.Collections.Concurrent;
using System.Globalization;
using System.Security.Cryptography;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.S3.Authentication.Signatures;

namespace BleepStore.S3.Rules.Encryption;

/// <summary>
/// Manages store keys, which encrypt (wrap) the per-object data keys of SSE-S3. Store keys are kept in the metadata store and are
/// themselves wrapped by the root key (the server's master encryption key). Rotating the root key therefore requires rewrapping the store
/// keys, but not rewriting any object. The first store key is created on demand. Thread-safe.
/// </summary>
internal sealed class StoreKeys(IMetadataStore metadata, RootKey rootKey, TimeProvider time)
{
    /// <summary>The ID of the store key that wraps new data keys.</summary>
    private const int CurrentId = 1;

    private readonly ConcurrentDictionary<int, byte[]> _keys = new();

    /// <summary>Returns the key for new writes, creating it if necessary.</summary>
    public async ValueTask<(string Id, byte[] Key)> GetCurrentAsync(CancellationToken cancellationToken)
    {
        if (!_keys.TryGetValue(CurrentId, out var key))
        {
            var fresh = rootKey.Wrap(RandomNumberGenerator.GetBytes(DataKey.SizeBytes), ContextOf(CurrentId));
            var command = new AddStoreKey { Time = time.GetUtcNow(), Id = CurrentId, WrappedKey = fresh };
            // If a concurrent caller created the key first, the command returns that key.
            var stored = await metadata.ExecuteAsync(command, cancellationToken);
            key = _keys.GetOrAdd(CurrentId, rootKey.Unwrap(stored.Span, ContextOf(CurrentId)));
        }

        return (CurrentId.ToString(CultureInfo.InvariantCulture), key);
    }

    /// <summary>Returns an existing store key.</summary>
    /// <exception cref="InvalidDataException">The key does not exist.</exception>
    public async ValueTask<byte[]> GetAsync(string id, CancellationToken cancellationToken)
    {
        if (int.TryParse(id, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
        {
            if (_keys.TryGetValue(number, out var known))
            {
                return known;
            }

            foreach (var row in await metadata.ListStoreKeysAsync(cancellationToken))
            {
                _keys.TryAdd(row.Id, rootKey.Unwrap(row.WrappedKey.Span, ContextOf(row.Id)));
            }

            if (_keys.TryGetValue(number, out known))
            {
                return known;
            }
        }

        throw new InvalidDataException($"Cannot decrypt the object: store key {id} is missing from the metadata.");
    }

    /// <summary>Returns the context string that binds a wrapped store key to its ID. Unwrapping requires the same string.</summary>
    public static string ContextOf(int id) => string.Create(CultureInfo.InvariantCulture, $"store-key/{id}");
}
