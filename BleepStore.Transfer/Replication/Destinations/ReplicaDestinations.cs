using System.Collections.Concurrent;
using BleepStore.Common;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.Replicas;
using BleepStore.S3.Rules.Replication;

namespace BleepStore.Transfer.Replication.Destinations;

/// <summary>Resolves the ARNs of replication rules. A change to a remote target applies to the next call.</summary>
internal sealed class ReplicaDestinations(
    RemoteTargets targets,
    LocalReplicas local,
    SourceVersions sources,
    OpenUploads uploads,
    RuleAuthors authors,
    TargetThrottling throttling,
    TimeProvider time
) : IDestinationValidator, IDisposable
{
    private static readonly TimeSpan LocalRecheck = TimeSpan.FromSeconds(RemoteTarget.DefaultRecheckSeconds);
    private static readonly TimeSpan ValidationTimeout = TimeSpan.FromSeconds(20);

    // A replaced server is not disposed, because deliveries may still be using it. Its connections close when they become idle.
    private readonly ConcurrentDictionary<string, RemoteServer> _servers = new(StringComparer.Ordinal);

    /// <summary>Returns the destination of a bucket's rule. If the bucket may not use it, every call to the result is rejected.</summary>
    public async ValueTask<IReplicaDestination> OpenAsync(
        string arn,
        BucketRecord source,
        CancellationToken cancellationToken
    ) => await ResolveAsync(arn, source, cancellationToken);

    /// <inheritdoc cref="OpenAsync"/>
    public ValueTask<ReplicaDestination> ResolveAsync(
        string arn,
        BucketRecord source,
        CancellationToken cancellationToken
    ) =>
        ResolveAsync(
            arn,
            source,
            ReplicationPlan.Of(source)?.Destinations.FirstOrDefault(each => each.Arn == arn)?.LocalBucketId,
            cancellationToken
        );

    private async ValueTask<ReplicaDestination> ResolveAsync(
        string arn,
        BucketRecord source,
        long? localId,
        CancellationToken cancellationToken
    )
    {
        if (ReplicaArn.Parse(arn) is not { } parsed)
        {
            return Rejecting(
                "The destination must be arn:aws:s3:::BUCKET or arn:bleepstore:replication::TARGET:BUCKET."
            );
        }

        if (parsed.Target is not { } name)
        {
            return parsed.Bucket == source.Name
                ? Rejecting(ReplicaOrigin.SameBucket)
                : new ReplicaDestination(
                    parsed.Bucket,
                    _ =>
                        new(
                            new BleepStoreBucket(
                                local.ChannelTo(parsed.Bucket, localId),
                                sources,
                                allowsUnlocked: false,
                                time
                            )
                        ),
                    LocalRecheck
                );
        }

        try
        {
            // One message covers both cases, so that an account cannot learn the names of other accounts' targets.
            return
                await FindServerAsync(name, cancellationToken) is { } server
                && server.Target.Admits(source.OwnerId, parsed.Bucket)
                ? server.Open(parsed.Bucket)
                : Rejecting(
                    $"The remote target {name} does not exist, or the bucket's account may not use it for the bucket {parsed.Bucket}."
                );
        }
        catch (Exception e) when (e is not OperationCanceledException && Delivery.Classify(e) is { } failure)
        {
            return ReplicaDestination.Failing(failure.Outcome, failure.Reason ?? "");
        }
    }

    public async ValueTask<string?> FindProblemAsync(
        string arn,
        BucketRecord source,
        string prefix,
        Caller.Account author,
        CancellationToken cancellationToken
    )
    {
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        timeout.CancelAfter(ValidationTimeout);
        using var scope = RequestScope.Begin(priority: RequestPriority.Client);
        try
        {
            // Deliveries will run as the stored author, who lacks some attributes of the request.
            var stored = await authors.FindAsync(RuleAuthors.Describe(author), timeout.Token) ?? author;
            var check = await (await ResolveAsync(arn, source, localId: null, timeout.Token)).CheckAsync(
                source,
                prefix,
                stored,
                timeout.Token
            );
            return check.Result.Outcome == DeliveryOutcome.Done ? null : check.Result.Reason;
        }
        catch (OperationCanceledException) when (!cancellationToken.IsCancellationRequested)
        {
            return "The destination did not respond.";
        }
    }

    public void Dispose()
    {
        foreach (var (_, server) in _servers)
        {
            server.Dispose();
        }
    }

    private static ReplicaDestination Rejecting(string reason) =>
        ReplicaDestination.Failing(DeliveryOutcome.Rejected, reason);

    private async ValueTask<RemoteServer?> FindServerAsync(string name, CancellationToken cancellationToken)
    {
        if (await targets.FindDocumentAsync(name, cancellationToken) is not { } document)
        {
            _servers.TryRemove(name, out _);
            throttling.Forget(name);
            return null;
        }

        if (_servers.TryGetValue(name, out var known) && known.Document == document)
        {
            return known;
        }

        var (target, secretKey) = await targets.OpenAsync(document, cancellationToken);
        return _servers.AddOrUpdate(name, _ => Create(), (_, other) => other.Document == document ? other : Create());

        RemoteServer Create() => new(document, target, secretKey, sources, uploads, time, throttling.Of(name));
    }
}
