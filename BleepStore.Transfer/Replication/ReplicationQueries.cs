using System.Runtime.CompilerServices;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;

namespace BleepStore.Transfer.Replication;

/// <summary>Reads the replication queues and the states of the destinations page by page.</summary>
internal static class ReplicationQueries
{
    private const int PageSize = 500;

    public static IAsyncEnumerable<(ReplicationQueue Queue, ReplicationProgress Progress)> EnumerateProgressAsync(
        this IMetadataStore metadata, CancellationToken cancellationToken)
        => EnumerateAsync(metadata, ReplicationQueue.ProgressRoot, after: null, cancellationToken)
            .Select(row => (ReplicationQueue.Parse(row.Key), ReplicationProgress.Parse(row.Value)!));

    /// <summary>Enumerates a queue's tasks with their names, which do not include <see cref="ReplicationQueue.Tasks"/>.</summary>
    public static IAsyncEnumerable<(string Name, ReplicationTask Task)> EnumerateTasksAsync(
        this IMetadataStore metadata, ReplicationQueue queue, string? after, CancellationToken cancellationToken)
        => EnumerateAsync(metadata, queue.Tasks, after, cancellationToken).Select(row => (row.Key, ReplicationTask.Parse(row.Value)));

    private static async IAsyncEnumerable<KeyValuePair<string, string>> EnumerateAsync(
        IMetadataStore metadata, string prefix, string? after, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        while (true)
        {
            var page = await metadata.ListPropertiesAsync(prefix, after, PageSize, cancellationToken);
            foreach (var row in page)
            {
                yield return row;
            }

            if (page.Length < PageSize)
            {
                yield break;
            }

            after = page[^1].Key;
        }
    }
}
