using System.Collections.Immutable;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.S3.Requests;

namespace BleepStore.S3.Operations.Objects;

/// <summary>Commits the deletions of a request, and reports each key to the log.</summary>
internal sealed class ObjectDeleter(IMetadataStore metadata, IDeletionObserver? observer = null)
{
    public async ValueTask<ImmutableArray<WriteOutcome>> ExecuteAsync(
        S3Request request,
        DeleteObjects command,
        CancellationToken cancellationToken
    )
    {
        foreach (var entry in request.Incoming.Dialect.IsMinio ? command.Keys : [])
        {
            await LeadingSlash.KeepDistinctAsync(metadata, request.Bucket, entry.Key, command.Time, cancellationToken);
        }

        return await observer.ObserveAsync(new DeletionSource("request", command.Bucket, request), command.Keys, () =>
            metadata.ExecuteAsync(command, cancellationToken)
        );
    }
}
