using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>Keeps the <see cref="KeyDifference"/> rows in step with the keys. The guard of an object's key also protects its rows.</summary>
internal static class DifferenceSteps
{
    /// <summary>Finds a key's current object, or else its newest delete marker.</summary>
    public static ObjectRecord? FindLatest(this IMetadataTransaction transaction, long bucketId, string key) =>
        transaction.FindObject(bucketId, key) ?? transaction.FindNewestVersion(bucketId, key);

    /// <summary>Accounts for a change of a key's latest version. Writes nothing for a key that matched before and still does.</summary>
    public static void ReviewChange(
        this IMetadataTransaction transaction,
        BucketRecord bucket,
        string key,
        ObjectRecord? before,
        ObjectRecord? after
    )
    {
        foreach (var destination in ReplicationPlan.Of(bucket)?.Destinations ?? [])
        {
            if ((KeyDifference.Of(destination, before) ?? KeyDifference.Of(destination, after)) is not null)
            {
                transaction.Review(bucket.BucketId, destination, key, after);
            }
        }
    }

    /// <summary>Stores or deletes the row of a key for one destination.</summary>
    public static void Review(
        this IMetadataTransaction transaction,
        long bucketId,
        ReplicationDestination destination,
        string key,
        ObjectRecord? latest
    )
    {
        var name = new ReplicationQueue(bucketId, destination.Id).Differences + ReplicationQueue.Hash(key);
        if (KeyDifference.Of(destination, latest) is { } difference)
        {
            transaction.AddProperty(name, difference.Format());
        }
        else
        {
            transaction.DiscardProperty(name);
        }
    }
}

/// <summary>Judges keys again by the present rules of one destination.</summary>
internal sealed record ReviewKeys(string Bucket, ReplicationQueue Queue, ImmutableArray<string> Keys)
    : MetadataCommand<bool>
{
    public override int SizeBytes => 1024 * Keys.Length;

    public override bool IsLarge => Keys.Length >= ManyRows;

    internal override void AddPrefetchHints(IPrefetchHints rows)
    {
        rows.Bucket(Bucket);
        foreach (var key in Keys)
        {
            rows.Object(Queue.BucketId, key);
        }
    }

    internal override CommandParts<bool>? Split(int rows) =>
        CommandParts.Of<string, bool>(Keys, rows / 2, keys => this with { Keys = keys }, _ => true);

    public override bool Apply(IMetadataTransaction transaction)
    {
        if (
            transaction.FindBucket(Bucket, Queue.BucketId) is { } bucket
            && ReplicationPlan.Of(bucket)?.Find(Queue.DestinationId) is { } destination
        )
        {
            foreach (var key in Keys)
            {
                transaction.Review(Queue.BucketId, destination, key, transaction.FindLatest(Queue.BucketId, key));
            }
        }

        return true;
    }
}

/// <summary>Records a destination's <see cref="ReplicationDestination.Origin"/>, and starts a survey, which depends on it.</summary>
internal sealed record SetDestinationOrigin(string Bucket, ReplicationQueue Queue, string Origin)
    : MetadataCommand<bool>
{
    public override bool Apply(IMetadataTransaction transaction)
    {
        if (
            transaction.FindBucket(Bucket, Queue.BucketId) is not { } bucket
            || ReplicationPlan.Of(bucket) is not { } plan
            || plan.Find(Queue.DestinationId) is not { } destination
            || destination.Origin == Origin
            || transaction.FindProgress(Queue) is not { } progress
        )
        {
            return false;
        }

        var isReplaced = destination.Origin is not null;
        var changed = plan with
        {
            Destinations =
            [
                .. plan.Destinations.Select(each => each.Id == destination.Id ? each with { Origin = Origin } : each),
            ],
        };
        transaction.PutBucket(
            bucket with
            {
                Configurations = bucket.Configurations.SetItem(ReplicationPlan.Configuration, changed.Format()),
            }
        );
        var next = progress with
        {
            Survey = null,
            NeedsVerification = progress.NeedsVerification || isReplaced,
            Generation = progress.Generation + (isReplaced ? 1 : 0),
        };
        transaction.PutProperty(Queue.Progress, next.Format());
        return true;
    }
}
