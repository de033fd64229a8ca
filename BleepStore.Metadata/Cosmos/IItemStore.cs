using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Shared.Rows;

namespace BleepStore.Metadata.Cosmos;

/// <summary>
/// A row or <see cref="TransactionRecord"/> as it is stored. An item that has neither a value nor a lock counts as absent.
/// </summary>
/// <param name="Value">
/// The value, or null if there is none. While the item is locked, this is the value from before the transaction.
/// </param>
/// <param name="Lock">The key of the transaction that has locked the item, or null if the item is not locked.</param>
/// <param name="ETag">A string that changes with every write and never repeats, or null if nothing is stored.</param>
internal sealed record Item(RowKey Key, ReadOnlyMemory<byte>? Value = null, RowKey? Lock = null, string? ETag = null);

/// <summary>One page of items, in key order.</summary>
/// <param name="Items">The items. Empty only at the end of the range.</param>
/// <param name="HasMore">Whether more items may follow.</param>
internal readonly record struct ItemPage(IReadOnlyList<Item> Items, bool HasMore);

/// <summary>
/// The database operations that <see cref="PartitionedLayout"/> needs. The operations on any one item are linearizable. No operation is
/// atomic across several items. Failures are reported as <see cref="RowStoreException"/>.
/// </summary>
internal interface IItemStore
{
    Task<Item> ReadAsync(RowKey key, CancellationToken cancellationToken);

    /// <summary>
    /// Writes the item if its ETag matches the stored ETag, and returns the item with its new ETag. If the ETags differ, changes nothing
    /// and returns null. To delete an item, write it with neither a value nor a lock.
    /// </summary>
    Task<Item?> TryWriteAsync(Item item, CancellationToken cancellationToken);

    /// <summary>Scans up to <paramref name="limit"/> items in the half-open key range [from, to).</summary>
    Task<ItemPage> ScanAsync(RowKey from, RowKey to, int limit, CancellationToken cancellationToken);
}
