using System.Collections.Immutable;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Content.Writing;
using BleepStore.S3.Rules.Clones;
using BleepStore.S3.Rules.Replication;
using BleepStore.Transfer.Replication;
using static BleepStore.Admin.Routes.AdminParameter;

namespace BleepStore.Admin.Routes;

/// <summary>Reports the status of bucket replication, and pauses, resumes and backfills it.</summary>
internal sealed class ReplicationRoutes(
    IMetadataStore metadata,
    ReplicationReporter reporter,
    ReplicationControl control,
    CloneGuard clones,
    WriteQueue writes,
    TimeProvider time
) : IAdminRoutes
{
    private const int DefaultPageSize = 100;
    private const int MaxPageSize = 1000;

    private static readonly TimeSpan CountTimeout = TimeSpan.FromSeconds(5);

    public static readonly AdminParameter Destination = Text("destination", "Only the destination with this ARN.");
    public static readonly AdminParameter Replicas = Flag("replicas", "Include the bucket's replicas.");

    public static readonly AdminRoute<ReplicationView> GetReplication = new(
        "GET /admin/replication",
        "Get the status of all destinations."
    )
    {
        Role = ServerRole.Viewer,
        Query = [Destination],
    };

    public static readonly AdminRoute<ReplicationView> PauseReplication = new(
        "POST /admin/replication/pause",
        "Pause all destinations."
    )
    {
        Role = ServerRole.Administrator,
        Query = [Destination],
    };

    public static readonly AdminRoute<ReplicationView> ResumeReplication = new(
        "POST /admin/replication/resume",
        "Resume all destinations. Unless the request names a destination, it also declares that the store is not a copy."
    )
    {
        Role = ServerRole.Administrator,
        Query = [Destination],
    };

    public static readonly AdminRoute<ReplicationView> GetBucketReplication = new(
        "GET /admin/buckets/{bucket}/replication",
        "Get the status of a bucket's destinations."
    )
    {
        Role = ServerRole.Viewer,
        Query = [Destination],
    };

    public static readonly AdminRoute<FailurePage> ListReplicationFailures = new(
        "GET /admin/buckets/{bucket}/replication/failures",
        "List the failed changes."
    )
    {
        Role = ServerRole.Viewer,
        Query = [Destination, Limit, After],
    };

    public static readonly AdminRoute<DifferencePage> ListReplicationDifferences = new(
        "GET /admin/buckets/{bucket}/replication/differences",
        "List the keys that differ at a destination."
    )
    {
        Role = ServerRole.Viewer,
        Query = [Destination, Limit, After],
    };

    public static readonly AdminRoute<ReplicationView> PauseBucketReplication = new(
        "POST /admin/buckets/{bucket}/replication/pause",
        "Pause a bucket's destinations."
    )
    {
        Role = ServerRole.Administrator,
        Query = [Destination],
    };

    public static readonly AdminRoute<ReplicationView> ResumeBucketReplication = new(
        "POST /admin/buckets/{bucket}/replication/resume",
        "Resume a bucket's destinations."
    )
    {
        Role = ServerRole.Administrator,
        Query = [Destination],
    };

    public static readonly AdminRoute<ReplicationView> BackfillReplication = new(
        "POST /admin/buckets/{bucket}/replication/backfill",
        "Start queuing a bucket's existing versions."
    )
    {
        Query = [Destination, Replicas],
    };

    private delegate Task Change(
        BucketRecord bucket,
        ReplicationDestination destination,
        CancellationToken cancellationToken
    );

    public IEnumerable<BoundRoute> Routes =>
        [
            new(GetReplication, GetAsync),
            new(PauseReplication, (request, token) => ChangeAsync(request, control.PauseAsync, token)),
            new(ResumeReplication, ResumeAllAsync),
            new(GetBucketReplication, GetAsync),
            new(ListReplicationFailures, ListFailuresAsync),
            new(ListReplicationDifferences, ListDifferencesAsync),
            new(PauseBucketReplication, (request, token) => ChangeAsync(request, control.PauseAsync, token)),
            new(ResumeBucketReplication, ResumeAsync),
            new(BackfillReplication, BackfillAsync),
        ];

    private async ValueTask<AdminResponse> GetAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        // A stale replica would miss recent tasks, and writes that were accepted with 202 have no tasks until they commit.
        using var consistency = ReadConsistency.RequireLatest();
        await writes.WaitForPendingAsync(cancellationToken);
        var now = time.GetUtcNow();
        var sequence = (await metadata.ReadActivityAsync(cancellationToken)).LatestSequence;
        var statuses = new List<DestinationStatus>();
        foreach (var (bucket, destinations) in await SelectAsync(request, cancellationToken))
        {
            var timeout = time.GetUtcNow() - now < CountTimeout ? CountTimeout : TimeSpan.Zero;
            statuses.AddRange(
                (await reporter.ListAsync(bucket, timeout, cancellationToken)).Where(status =>
                    destinations.Any(destination => destination.Arn == status.Destination)
                )
            );
        }

        var judged = statuses.Select(status => status with { Verdict = ReplicationVerdict.Of(status, now) });
        return AdminResponse.Ok(new ReplicationView(now, sequence, [.. judged]));
    }

    private async ValueTask<AdminResponse> ResumeAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        if (request.Role < ServerRole.Root && await SelectsHeldAsync(request, cancellationToken))
        {
            AdminRequest.RequireRole(
                request.Role,
                ServerRole.Root,
                "Resuming replication in a restored or copied store"
            );
        }

        return await ChangeAsync(request, control.ResumeAsync, cancellationToken);
    }

    private async Task<bool> SelectsHeldAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var held = (await control.ListHeldAsync(cancellationToken))
            .Select(each => (each.Bucket.BucketId, each.Destination.Id))
            .ToHashSet();
        return (await SelectAsync(request, cancellationToken)).Exists(each =>
            each.Destinations.Any(destination => held.Contains((each.Bucket.BucketId, destination.Id)))
        );
    }

    private async ValueTask<AdminResponse> ResumeAllAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var response = await ResumeAsync(request, cancellationToken);

        // Only resuming everything states that this store replaces the original, even if it has no destinations.
        if (request.Query("destination") is null && request.Role == ServerRole.Root)
        {
            await clones.ConfirmAsync(cancellationToken);
        }

        return response;
    }

    private ValueTask<AdminResponse> BackfillAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var includesReplicas = request.Flag("replicas");
        return ChangeAsync(
            request,
            (bucket, destination, token) => control.BackfillAsync(bucket, destination, includesReplicas, token),
            cancellationToken
        );
    }

    private async ValueTask<AdminResponse> ChangeAsync(
        AdminRequest request,
        Change change,
        CancellationToken cancellationToken
    )
    {
        foreach (var (bucket, destinations) in await SelectAsync(request, cancellationToken))
        {
            foreach (var destination in destinations)
            {
                await change(bucket, destination, cancellationToken);
            }
        }

        return await GetAsync(request, cancellationToken);
    }

    private async ValueTask<AdminResponse> ListFailuresAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var (failures, next) = await ListAsync(
            request,
            (queue, destination, after) =>
                metadata
                    .EnumerateTasksAsync(queue, after ?? ReplicationQueue.AfterNew, cancellationToken)
                    .Where(row => row.Task.Failure is not null)
                    .Select(row => (row.Name, ReplicationFailure.Of(destination.Arn, row.Task))),
            cancellationToken
        );
        return AdminResponse.Ok(new FailurePage(failures, next));
    }

    private async ValueTask<AdminResponse> ListDifferencesAsync(
        AdminRequest request,
        CancellationToken cancellationToken
    )
    {
        using var consistency = ReadConsistency.RequireLatest();
        var (differences, next) = await ListAsync(
            request,
            (queue, destination, after) =>
                metadata
                    .JudgeDifferencesAsync(queue, destination, after, cancellationToken)
                    .Where(row => row.Counts)
                    .Select(row => (row.Name, Describe(destination.Arn, row.Difference))),
            cancellationToken
        );
        return AdminResponse.Ok(new DifferencePage(differences, next));

        static DifferingKey Describe(string arn, KeyDifference found) =>
            new(arn, found.Key, found.VersionId, found.Cause, found.Reason);
    }

    /// <summary>Returns a page of the rows of the selected destinations, and the <c>after</c> value of the next page.</summary>
    private async Task<(T[] Items, string? Next)> ListAsync<T>(
        AdminRequest request,
        Func<ReplicationQueue, ReplicationDestination, string?, IAsyncEnumerable<(string Name, T Item)>> enumerate,
        CancellationToken cancellationToken
    )
    {
        var limit = AdminPipeline.ParseLimit(request.Query("limit"), DefaultPageSize, MaxPageSize);
        var (afterId, afterName) = request.Query("after")?.Split(':', 2) switch
        {
            null => ("", ""),
            [var id, var name] when name.All(c => char.IsAsciiLetterOrDigit(c) || c == '/') => (id, name),
            _ => throw new AdminException(
                AdminResponse.BadRequest("after must be the next_after value of the previous page.")
            ),
        };
        var (bucket, destinations) = (await SelectAsync(request, cancellationToken))[0];
        var items = new List<T>();
        var last = default(string);
        foreach (
            var destination in destinations
                .Where(each => string.CompareOrdinal(each.Id, afterId) >= 0)
                .OrderBy(each => each.Id, StringComparer.Ordinal)
        )
        {
            var queue = new ReplicationQueue(bucket.BucketId, destination.Id);
            await foreach (
                var (name, item) in enumerate(queue, destination, destination.Id == afterId ? afterName : null)
            )
            {
                if (items.Count == limit)
                {
                    return ([.. items], last);
                }

                items.Add(item);
                last = $"{destination.Id}:{name}";
            }
        }

        return ([.. items], null);
    }

    /// <summary>Returns the destinations that the route's bucket and the <c>destination</c> parameter select.</summary>
    /// <exception cref="AdminException">The request names a bucket or destination that has no rules.</exception>
    private async Task<List<(BucketRecord Bucket, ImmutableArray<ReplicationDestination> Destinations)>> SelectAsync(
        AdminRequest request,
        CancellationToken cancellationToken
    )
    {
        var name = request.Argument;
        var arn = request.Query("destination");
        var buckets =
            name.Length == 0
                ? await reporter.EnumerateSourcesAsync(cancellationToken).ToListAsync(cancellationToken)
                :
                [
                    await metadata.FindBucketAsync(name, cancellationToken)
                        ?? throw NotFound($"The bucket {name} does not exist."),
                ];
        var selected = buckets
            .Select(bucket => (bucket, Destinations: Find(bucket)))
            .Where(entry => !entry.Destinations.IsEmpty)
            .ToList();
        if (selected.Count > 0)
        {
            return selected;
        }

        if (arn is not null)
        {
            throw NotFound($"No replication rule has the destination {arn}.");
        }

        if (name.Length > 0)
        {
            throw NotFound($"The bucket {name} has no replication rules.");
        }

        return selected;

        ImmutableArray<ReplicationDestination> Find(BucketRecord bucket) =>
            (ReplicationPlan.Of(bucket)?.Destinations ?? []).RemoveAll(destination =>
                arn is not null && !ReplicaArn.AreSame(destination.Arn, arn)
            );

        static AdminException NotFound(string message) => new(AdminResponse.NotFound(message));
    }

    /// <summary>The status of the selected destinations.</summary>
    /// <param name="Time">The server's time at the start of the request.</param>
    /// <param name="Sequence">The sequence number of the latest commit at the start of the request.</param>
    internal sealed record ReplicationView(DateTimeOffset Time, long Sequence, DestinationStatus[] Destinations);

    internal sealed record FailurePage(ReplicationFailure[] Failures, string? NextAfter);

    internal sealed record DifferencePage(DifferingKey[] Differences, string? NextAfter);
}
