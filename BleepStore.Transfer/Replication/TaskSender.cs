using System.Collections.Concurrent;
using BleepStore.Common;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authorization;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Transfer.Replication.Destinations;

namespace BleepStore.Transfer.Replication;

/// <summary>Carries out the tasks of one destination. It authorizes each attempt, and waits out outages. Thread-safe.</summary>
[System.Diagnostics.CodeAnalysis.SuppressMessage(
    "Design",
    "CA1001",
    Justification = "The semaphores never allocate a wait handle."
)]
internal sealed partial class TaskSender(
    ReplicationContext context,
    string bucket,
    ReplicationQueue queue,
    OutageGate gate
)
{
    public const string DeletedReason = "Deleted before it was sent.";

    private const string KeepsOnlyCopy =
        "The newest version was permanently deleted here, and the destination's only copy of it was kept. "
        + "If you need that version, download it from the destination, because 'bleepstore replication resync' deletes it.";

    // Small objects need many requests at once to hide the latency. A few large objects fill the link, and must not keep small ones waiting.
    private const int MaxSmallRequests = 64;
    private const int MaxLargeRequests = 8;
    private const long LargeBytes = 1 << 20;

    // The attempts for a task that fails like an outage although the destination passes its probe.
    private const int MaxQuickAttempts = 3;

    // The rejections of one task that need no probe, because the destination accepts other requests. They count as no attempt.
    private const int MaxThrottledRounds = 10;

    private static readonly Backoff OutageDelays = new(TimeSpan.FromSeconds(2), TimeSpan.FromSeconds(30));

    // A rejection usually needs an operator, so its retries slow down further than those of an outage.
    private static readonly Backoff RejectionDelays = new(TimeSpan.FromSeconds(2), TimeSpan.FromMinutes(5));
    private static readonly TimeSpan DefaultRecheckDelay = TimeSpan.FromMinutes(1);

    private readonly SemaphoreSlim _small = new(MaxSmallRequests);
    private readonly SemaphoreSlim _large = new(MaxLargeRequests);
    private readonly ConcurrentDictionary<string, bool> _notes = new(StringComparer.Ordinal);
    private readonly BrokenUploads _uploads = new();
    private long _warnedMinute;
    private volatile bool _replicatesDeletes;

    /// <summary>The destination's current <see cref="ReplicationProgress.Generation"/>.</summary>
    public long Generation { get; set; }

    /// <summary>Returns whether a parked task or a recheck may run now.</summary>
    public bool IsDue(ReplicationTask task)
    {
        // A delay that is longer than any that is ever set comes from a clock that has since been corrected.
        var remaining = task.DueAt - context.Time.GetUtcNow();
        var longest = RejectionDelays.Max + (gate.Capabilities?.RecheckAfter ?? TimeSpan.FromDays(1));
        return !(remaining > TimeSpan.Zero)
            || remaining > longest
            || (task.Failure is not null && task.Generation != Generation);
    }

    /// <summary>Runs a task until it succeeds or fails for a reason of its own, and returns the command that records the result.</summary>
    /// <param name="isInherited">True if an earlier worker may have had the task in flight when it stopped.</param>
    /// <param name="onSending">Called before each request to the destination.</param>
    public async Task<SettleReplicationTask> RunAsync(
        ReplicationTask task,
        bool isInherited,
        Action onSending,
        CancellationToken cancellationToken
    )
    {
        var generation = Generation;
        var mayExist = isInherited || task.IsRepeat || task.MayExist || task.Attempts > 0;
        DateTimeOffset? recheckAt = null;
        var throttledRounds = 0;
        for (var quickAttempts = 1; ; mayExist = true)
        {
            var (result, sent) = await context.RetryAsync(
                () => AttemptAsync(task, mayExist, onSending, cancellationToken),
                cancellationToken
            );
            var copy = sent?.Replication?.Find(queue.DestinationId);
            recheckAt =
                context.Time.GetUtcNow()
                    + (result.RecheckAfter ?? (isInherited ? FindInheritedDelay(task, copy) : null))
                ?? recheckAt;
            task = result.MayArriveLate || isInherited ? task with { MayArriveLate = true } : task;
            if (result.Outcome == DeliveryOutcome.Vanished && task.MayArriveLate)
            {
                // A late copy of the deleted version would become current.
                recheckAt = context.Time.GetUtcNow() + (gate.Capabilities?.RecheckAfter ?? DefaultRecheckDelay);
            }

            isInherited = false;
            if (result.Outcome == DeliveryOutcome.Done && copy is { IsDelivered: false })
            {
                context.Sent.AddOrUpdate(
                    queue,
                    static (_, size) => (1, size),
                    static (_, sent, size) => (sent.Count + 1, sent.Bytes + size),
                    task.Size
                );
            }

            if (result.Rejection is { } rejection)
            {
                await Task.Delay(rejection.RetryAfter, TimeProvider.System, cancellationToken);
                if (rejection is { IsGeneral: true, IsAccepting: true })
                {
                    throttledRounds++;
                    if (throttledRounds <= MaxThrottledRounds)
                    {
                        var delay = TransferLimits.Background.Delays.DelayAfter(throttledRounds);
                        await Task.Delay(delay, TimeProvider.System, cancellationToken);
                        continue;
                    }
                }
            }

            if (result.Outcome == DeliveryOutcome.Outage && !await gate.ProbeAsync(cancellationToken))
            {
                continue;
            }

            if (result.Outcome != DeliveryOutcome.Outage || quickAttempts == MaxQuickAttempts)
            {
                var command = Settle(task, result, copy, generation, recheckAt) with { Sent = sent };
                return IsNewFailure(task, result, copy)
                    ? await context.RetryAsync(() => AddEventAsync(command, cancellationToken), cancellationToken)
                    : command;
            }

            // The probe has just succeeded, so there is nothing to wait for.
            quickAttempts++;
        }
    }

    private static bool IsNewFailure(ReplicationTask task, DeliveryResult result, ReplicaCopy? copy) =>
        task.Kind != ReplicationTaskKind.Recheck
        && (
            result.Outcome == DeliveryOutcome.NotReplicable
            || (
                result.Outcome == DeliveryOutcome.Rejected
                && (copy is null ? task.Attempts == 0 : copy.Status != ReplicationStatus.Failed)
            )
        );

    private async Task<SettleReplicationTask> AddEventAsync(
        SettleReplicationTask command,
        CancellationToken cancellationToken
    )
    {
        var task = command.Task;
        var route = await context.GetRouteAsync(bucket, queue, cancellationToken);
        var version = await context.Metadata.FindVersionAsync(queue.BucketId, task.Key, task.Order, cancellationToken)
            ?? DescribeDeleted(route, task);
        return
            context.Events.Describe(route, task, version, command.Retry?.Failure ?? command.LeftOut ?? "") is { } intent
            ? command with
            {
                Event = (intent, bucket, version),
            }
            : command;
    }

    private static ObjectRecord DescribeDeleted(ReplicationRoute route, ReplicationTask task) =>
        new()
        {
            Key = task.Key,
            Order = task.Order,
            VersionId = task.VersionId,
            IsNull = task.VersionId == ObjectRecord.NullVersion,
            IsDeleteMarker = task.IsDeleteMarker,
            Acl = new AccessControlList(route.Source.OwnerId, []),
        };

    // Every attempt at such a task has sent the same attributes, so none needs to change those of a stored copy.
    private static bool IsFirstState(ReplicationTask task, ReplicaCopy? copy) =>
        task is { Kind: ReplicationTaskKind.Version, IsRepeat: false, MayExist: false }
        && (copy?.Change ?? task.Sequence) == task.Sequence;

    // Where versions keep their identity, a late copy of a new version changes nothing unless that version is deleted there afterward.
    private TimeSpan? FindInheritedDelay(ReplicationTask task, ReplicaCopy? copy)
    {
        if (gate.Capabilities is not { } destination)
        {
            return DefaultRecheckDelay;
        }

        var isLateCopyHarmless = destination.KeepsIdentity && IsFirstState(task, copy) && !_replicatesDeletes;
        return destination.RecheckAfter > TimeSpan.Zero && !isLateCopyHarmless ? destination.RecheckAfter : null;
    }

    private async Task<(DeliveryResult Result, ObjectRecord? Sent)> AttemptAsync(
        ReplicationTask task,
        bool mayExist,
        Action onSending,
        CancellationToken cancellationToken
    )
    {
        var slots = task.Size > LargeBytes ? _large : _small;
        await slots.WaitAsync(cancellationToken);
        try
        {
            await gate.WaitAsync(cancellationToken);
            var serverSlots = context.GetSlots(gate.Server);
            await serverSlots.WaitAsync(cancellationToken);
            try
            {
                return await SendAsync(task, mayExist, onSending, cancellationToken);
            }
            finally
            {
                serverSlots.Release();
            }
        }
        finally
        {
            slots.Release();
        }
    }

    private async Task<(DeliveryResult Result, ObjectRecord? Sent)> SendAsync(
        ReplicationTask task,
        bool mayExist,
        Action onSending,
        CancellationToken cancellationToken
    )
    {
        var route = await context.GetRouteAsync(bucket, queue, cancellationToken);
        gate.Server = route.Destination.Server;
        _replicatesDeletes = route.Rules.Rules.Any(rule => rule.ReplicatesDeletes);
        if (task.Released is { } released)
        {
            return (await ReleaseAsync(route, task, released, onSending, cancellationToken), null);
        }

        var stored =
            task.Kind == ReplicationTaskKind.Delete
                ? null
                : await context.Metadata.FindVersionAsync(queue.BucketId, task.Key, task.Order, cancellationToken);
        var copy = stored?.Replication?.Find(queue.DestinationId);
        if (
            task.Kind == ReplicationTaskKind.Version
            && copy?.Status is not (ReplicationStatus.Pending or ReplicationStatus.Failed)
        )
        {
            // The version is gone, or an earlier task has already sent its present state.
            return (stored is null ? new DeliveryResult(DeliveryOutcome.Vanished) : DeliveryResult.Done, null);
        }

        var version = stored ?? DescribeDeleted(route, task);
        var sent = task.Kind == ReplicationTaskKind.Version ? stored : null;
        var settled = sent is null ? null : copy;
        if (await FindDenialAsync(route, stored, cancellationToken) is { } denial)
        {
            return (new DeliveryResult(DeliveryOutcome.Rejected, denial), sent);
        }

        // A request with an unknown outcome can bring the version back after its deletion, so the deletion needs a recheck of its own.
        var canBeUndone =
            task.Kind == ReplicationTaskKind.Delete
            && !(
                await context.Metadata.ListPropertiesAsync(
                    queue.RechecksOf(task.Key),
                    after: null,
                    limit: 1,
                    cancellationToken
                )
            ).IsEmpty;
        var job = CreateJob(route, version, copy ?? task.Copy, mayExist) with
        {
            IsAddOnly = copy is { IsAddOnly: true } || IsFirstState(task, copy),
            Changes = settled is null ? task.Changes : settled.Changes,
            Relayed = (task.Copy ?? copy)?.Relayed ?? VersionAttributes.None,
            WasDeleted = task.FollowsDeletion && stored is null,
            StaysDeleted = task.StaysDeleted,
            Withdrawn = settled?.Withdrawn,
            MakesCurrent =
                task.MayExist || settled is { IsDelivered: false } or { Withdrawn: not null } or { Reason: not null },
        };
        onSending();
        var result = await PrepareAsync(route, task, job, cancellationToken)
            ?? await CallAsync(route.Destination, task.Kind, job, cancellationToken);
        if (
            task.Kind == ReplicationTaskKind.Recheck
            && result.Outcome == DeliveryOutcome.Done
            && (stored is null || gate.Capabilities is { KeepsIdentity: true })
        )
        {
            result = await RestoreLatestAsync(route, task, result, cancellationToken);
        }

        return (
            canBeUndone && result.Outcome == DeliveryOutcome.Done
                ? result with
                {
                    RecheckAfter = gate.Capabilities?.RecheckAfter ?? DefaultRecheckDelay,
                }
                : result,
            sent
        );
    }

    private async Task<DeliveryResult> ReleaseAsync(
        ReplicationRoute route,
        ReplicationTask task,
        ObjectRecord released,
        Action onSending,
        CancellationToken cancellationToken
    )
    {
        if (await FindDenialAsync(route, released, cancellationToken) is { } denial)
        {
            return new DeliveryResult(DeliveryOutcome.Rejected, denial);
        }

        var job = CreateJob(route, released, task.Copy, mayExist: true) with
        {
            IsAddOnly = task.Copy is { IsAddOnly: true },
            Changes = task.Changes,
        };
        onSending();
        return await CallAsync(() => route.Destination.ReleaseAsync(job, cancellationToken), cancellationToken);
    }

    // Returns a result if a version that has become the latest again must not be sent, or not yet.
    private async ValueTask<DeliveryResult?> PrepareAsync(
        ReplicationRoute route,
        ReplicationTask task,
        ReplicaJob job,
        CancellationToken cancellationToken
    )
    {
        if (task.Deletion is { } deletion)
        {
            var removal = CreateJob(route, DescribeDeleted(route, deletion), deletion.Copy, mayExist: true) with
            {
                StaysDeleted = deletion.StaysDeleted,
            };
            return
                await CallAsync(route.Destination, deletion.Kind, removal, cancellationToken)
                    is { Outcome: DeliveryOutcome.Outage } outage
                ? outage
                : null;
        }

        return
            job is { Withdrawn: not null, Version.IsDeleteMarker: true }
            && job.IsDelivered(job.Version)
            && gate.Capabilities is { KeepsHistory: false }
            ? DeliveryResult.Done with
            {
                Difference = KeepsOnlyCopy,
            }
            : null;
    }

    // A late request may have put a withdrawn version above the key's latest one. A latest version that is in the backlog has its own task.
    private async Task<DeliveryResult> RestoreLatestAsync(
        ReplicationRoute route,
        ReplicationTask task,
        DeliveryResult rechecked,
        CancellationToken cancellationToken
    )
    {
        if (
            await context.Metadata.FindLatestVersionAsync(queue.BucketId, task.Key, cancellationToken) is not { } latest
        )
        {
            return rechecked;
        }

        if (
            latest.Replication?.Find(queue.DestinationId)
            is not { Status: ReplicationStatus.Completed, Reason: null, IsStale: false } copy
        )
        {
            return rechecked;
        }

        if (await FindDenialAsync(route, latest, cancellationToken) is not null)
        {
            return rechecked;
        }

        var job = CreateJob(route, latest, copy, mayExist: true) with
        {
            IsAddOnly = true,
            Changes = VersionAttributes.None,
            MakesCurrent = true,
        };
        var result = await CallAsync(route.Destination, ReplicationTaskKind.Version, job, cancellationToken);
        return result.Outcome is DeliveryOutcome.Outage or DeliveryOutcome.Rejected
            ? result
            : rechecked with
            {
                Duplicates = rechecked.Duplicates + result.Duplicates,
            };
    }

    private async ValueTask<string?> FindDenialAsync(
        ReplicationRoute route,
        ObjectRecord? version,
        CancellationToken cancellationToken
    )
    {
        if (route.Author is not { } author)
        {
            return "The author of the replication rules was deleted or disabled. Store the rules again as another principal.";
        }

        if (version is null)
        {
            return null;
        }

        if (await context.Authors.FindReadDenialAsync(author, route.Source, version, cancellationToken) is { } denial)
        {
            return denial;
        }

        return await context.Authors.MayDecryptAsync(author, route.Source, version, cancellationToken)
            ? null
            : $"A policy denies the author of the replication rules, {author.Arn}, kms:Decrypt on the version's key.";
    }

    private ReplicaJob CreateJob(ReplicationRoute route, ObjectRecord version, ReplicaCopy? copy, bool mayExist)
    {
        var rule = route.Rules.Match(version) ?? route.Rules.FindByKey(version.Key);
        return new ReplicaJob(route.Source, version, route.Author!)
        {
            MayExist = mayExist || copy is { IsDelivered: true },
            Receipt = copy?.RemoteVersionId,
            Relayed = copy?.Relayed ?? VersionAttributes.None,
            IsDelivered = other => other.Replication?.Find(queue.DestinationId) is { IsDelivered: true },
            StorageClass = rule?.StorageClass,
            KmsKeyId = rule?.KmsKeyId,
            ReplicatesDeletes = rule is { ReplicatesDeletes: true },
            Throttle = context.Bandwidth is { } bandwidth ? bandwidth.WaitAsync : null,
            ChunkBytes = context.ChunkBytes,
        };
    }

    private Task<DeliveryResult> CallAsync(
        IReplicaDestination destination,
        ReplicationTaskKind kind,
        ReplicaJob job,
        CancellationToken cancellationToken
    ) =>
        CallAsync(
            () =>
                kind switch
                {
                    ReplicationTaskKind.Version => _uploads.SendAsync(destination, job, cancellationToken),
                    ReplicationTaskKind.Delete => destination.DeleteAsync(job, cancellationToken),
                    _ => destination.RecheckAsync(job, cancellationToken),
                },
            cancellationToken
        );

    private static async Task<DeliveryResult> CallAsync(
        Func<Task<DeliveryResult>> call,
        CancellationToken cancellationToken
    )
    {
        try
        {
            return await call();
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            // An unexpected error must be visible in the status, and may have interrupted a request.
            return new DeliveryResult(DeliveryOutcome.Rejected, $"{e.GetType().Name}: {e.Message}")
            {
                RecheckAfter = DefaultRecheckDelay,
            };
        }
    }

    private SettleReplicationTask Settle(
        ReplicationTask task,
        DeliveryResult result,
        ReplicaCopy? copy,
        long generation,
        DateTimeOffset? recheckAt
    )
    {
        var now = context.Time.GetUtcNow();
        var reason = Delivery.Sanitize(result.Reason ?? "The destination gave no reason.");
        var command = new SettleReplicationTask(queue, task)
        {
            Time = now,
            RecheckAt = recheckAt,
            Duplicates = result.Duplicates,
        };
        var isFirstCopy = task is { Kind: ReplicationTaskKind.Version, IsRepeat: false };
        switch (result.Outcome)
        {
            case DeliveryOutcome.Done:
                // Only the first occurrence is recorded, so that deliveries do not all write the destination's state.
                var isNewNote =
                    result.Reason is not null
                    && _notes.Count < ReplicationProgress.MaxReasons
                    && _notes.TryAdd(reason, value: true);
                command = isNewNote ? command with { Note = reason } : command;
                if (copy is null)
                {
                    return command with { Difference = result.Difference };
                }

                return command with
                {
                    Copy = copy with
                    {
                        Status = ReplicationStatus.Completed,
                        IsDelivered = true,
                        RemoteVersionId = result.Receipt ?? copy.RemoteVersionId,
                        Reason = result.Difference,
                        Withdrawn = result.Difference is null ? null : copy.Withdrawn,

                        // The version that this one must supersede may still be waiting behind an earlier task, so only the last task completes it.
                        Change = ChangeOf(copy),
                    },
                };
            case DeliveryOutcome.Vanished:
                return command with { LeftOut = isFirstCopy ? DeletedReason : null };
            case DeliveryOutcome.NotReplicable when copy is null:
                return command with { LeftOut = task.Kind == ReplicationTaskKind.Delete ? reason : null };
            case DeliveryOutcome.NotReplicable:
                return command with
                {
                    LeftOut = reason,
                    Copy = copy with { Status = ReplicationStatus.LeftOut, Reason = reason },
                };

                long ChangeOf(ReplicaCopy delivered) =>
                    delivered.Withdrawn is not null && gate.Capabilities is { KeepsIdentity: true }
                        ? task.Sequence
                        : delivered.Change;
        }

        Warn(task, reason, now);
        var isRejected = result.Outcome == DeliveryOutcome.Rejected;
        var delay = (isRejected ? RejectionDelays : OutageDelays).DelayAfter(task.Attempts + 1);
        var status = isRejected ? ReplicationStatus.Failed : ReplicationStatus.Pending;
        return command with
        {
            Retry = task with
            {
                IsParked = true,
                Attempts = task.Attempts + 1,
                Failure = reason,
                DueAt = now + delay,
                Generation = generation,
            },
            Copy = copy is null ? null : copy with { Status = status },
        };
    }

    private void Warn(ReplicationTask task, string reason, DateTimeOffset now)
    {
        if (task.Attempts != 0)
        {
            return;
        }

        var minute = now.UtcTicks / TimeSpan.TicksPerMinute;
        var lastWarnedMinute = Interlocked.Exchange(ref _warnedMinute, minute);
        if (lastWarnedMinute != minute)
        {
            Log.Failed(context.Logger, bucket, LogText.Escape(task.Key), task.VersionId, reason);
        }
    }

    private static partial class Log
    {
        [LoggerMessage(
            6803,
            LogLevel.Warning,
            "Failed to replicate {Bucket}/{Key} (version {VersionId}): {Reason} Run 'bleepstore replication failures' to list all failures"
        )]
        public static partial void Failed(ILogger logger, string bucket, string key, string versionId, string reason);
    }
}
