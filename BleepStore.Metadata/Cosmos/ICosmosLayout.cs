using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Shared.Rows;

namespace BleepStore.Metadata.Cosmos;

/// <summary>
/// A mapping of rows to logical partitions. Each method has the same contract as the <see cref="IRowStore"/> method of that name.
/// </summary>
internal interface ICosmosLayout
{
    Task<IReadOnlyList<FoundRow>> ReadAsync(IReadOnlyList<RowKey> keys, CancellationToken cancellationToken);

    Task<RowPage> ScanAsync(RowKey from, RowKey to, int limit, CancellationToken cancellationToken);

    Task<bool> TryCommitAsync(RowCommit commit, CancellationToken cancellationToken);
}
