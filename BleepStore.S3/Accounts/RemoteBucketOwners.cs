using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Replication;

namespace BleepStore.S3.Accounts;

/// <summary>
/// Keeps the accounts that share a remote target out of each other's buckets there, since they all use the target's credentials. A remote
/// bucket belongs to the first account that replicates to it, for as long as the target admits that account. Thread-safe.
/// </summary>
internal sealed class RemoteBucketOwners(IMetadataStore metadata, RemoteTargets targets, TimeProvider time)
{
    // A store property, which outlives the rules because the replicas do. Older backups omit it, so the rules of all buckets count as well.
    public const string Root = "remote-bucket-owner/";

    private static readonly TimeSpan OverlapLifetime = TimeSpan.FromSeconds(10);

    private volatile Overlaps? _overlaps;

    /// <summary>Reserves a destination for a bucket's account. Returns false if it belongs to another account.</summary>
    public async ValueTask<bool> TryClaimAsync(BucketRecord source, string arn, CancellationToken cancellationToken)
    {
        if (
            ReplicaArn.Parse(arn) is not { Target: { } name } remote
            || await targets.FindAsync(name, cancellationToken) is not { } target
        )
        {
            return true;
        }

        _overlaps = null;
        while (true)
        {
            var owner = await metadata.FindPropertyAsync(NameOf(remote), cancellationToken);
            if (owner == source.OwnerId)
            {
                return true;
            }

            var hasAdmittedOwner = owner is not null && target.Admits(owner, remote.Bucket);
            if (hasAdmittedOwner && await metadata.FindAccountAsync(owner!, cancellationToken) is not null)
            {
                return false;
            }

            var isUsedByAnother = await EnumerateUsersAsync(cancellationToken)
                .Where(user => user.Remote == remote && user.Account != source.OwnerId)
                .AnyAsync(user => target.Admits(user.Account, remote.Bucket), cancellationToken);
            if (isUsedByAnother)
            {
                return false;
            }

            if (await TrySetAsync(remote, owner, source.OwnerId, cancellationToken))
            {
                return true;
            }
        }
    }

    /// <summary>Reserves the unclaimed destinations that a bucket's stored rules use. Call it before those rules change.</summary>
    public async ValueTask KeepAsync(BucketRecord source, CancellationToken cancellationToken)
    {
        _overlaps = null;
        foreach (var remote in RemotesOf(source))
        {
            await TrySetAsync(remote, expected: null, source.OwnerId, cancellationToken);
        }
    }

    /// <summary>Returns whether the rules of several accounts use a destination, which only rules from an earlier release or a changed owner can.</summary>
    public async ValueTask<bool> IsSharedAsync(string arn, CancellationToken cancellationToken)
    {
        if (ReplicaArn.Parse(arn) is not { Target: { } name } remote)
        {
            return false;
        }

        var target = await targets.FindAsync(name, cancellationToken);
        if (target is null || target.Accounts is [not "*"])
        {
            return false;
        }

        if (_overlaps is not { } overlaps || time.GetElapsedTime(overlaps.ReadAt) > OverlapLifetime)
        {
            var users = await EnumerateUsersAsync(cancellationToken).ToListAsync(cancellationToken);
            _overlaps = overlaps = new Overlaps(
                time.GetTimestamp(),
                users.Distinct().ToLookup(user => user.Remote, user => user.Account)
            );
        }

        return overlaps.Accounts[remote].Where(account => target.Admits(account, remote.Bucket)).Skip(1).Any();
    }

    private static string NameOf(ReplicaArn remote) => $"{Root}{remote.Target}/{remote.Bucket}";

    // Storing a disabled rule needs no claim, so it gives none. Release 0.2 did not list disabled rules, and they may have been in use.
    private static IEnumerable<ReplicaArn> RemotesOf(BucketRecord bucket) =>
        (ReplicationPlan.Of(bucket)?.Destinations ?? [])
            .Where(destination => !destination.Rules.IsEmpty || destination.Disabled.IsEmpty)
            .Select(destination => ReplicaArn.Parse(destination.Arn))
            .OfType<ReplicaArn>()
            .Where(remote => remote.Target is not null);

    private IAsyncEnumerable<(ReplicaArn Remote, string Account)> EnumerateUsersAsync(
        CancellationToken cancellationToken
    ) =>
        metadata
            .EnumerateBucketsAsync(cancellationToken)
            .SelectMany(bucket => RemotesOf(bucket).Select(remote => (remote, bucket.OwnerId)));

    private ValueTask<bool> TrySetAsync(
        ReplicaArn remote,
        string? expected,
        string owner,
        CancellationToken cancellationToken
    ) =>
        metadata.ExecuteAsync(
            new UpdateProperty
            {
                Time = time.GetUtcNow(),
                Name = NameOf(remote),
                Expected = expected,
                Value = owner,
            },
            cancellationToken
        );

    private sealed record Overlaps(long ReadAt, ILookup<ReplicaArn, string> Accounts);
}
