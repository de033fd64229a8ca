using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authorization;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Replication;
using BleepStore.Transfer.Replication.Destinations;

namespace BleepStore.Transfer.Replication;

/// <summary>What to compare, and whether to repair it.</summary>
/// <param name="Arn">The only destination to compare, or null for all.</param>
/// <param name="IncludesReplicas">Whether to compare the bucket's replicas too, and not only the versions that were written here.</param>
internal sealed record VerifyOptions(
    string Prefix,
    string? Arn,
    bool ReadsData,
    bool Repairs,
    bool IncludesReplicas = false
)
{
    /// <summary>A pending version that is newer than this is not a difference. By default, the start of the comparison.</summary>
    public DateTimeOffset? SettledAt { get; init; }
}

/// <summary>A line of a verification's report: a difference, the progress, or the result for one destination.</summary>
/// <param name="Type"><c>progress</c>, <c>summary</c>, <c>extra</c>, or the kind of a difference.</param>
internal sealed record VerifyLine(string Type, string Destination)
{
    public const string Progress = "progress";
    public const string Summary = "summary";

    /// <summary>A key with versions that only the destination has. It is not a difference, and is listed only after a claim.</summary>
    public const string ExtraKey = "extra";

    public string? Key { get; init; }

    public string? VersionId { get; init; }

    public string? Detail { get; init; }

    public long? Compared { get; init; }

    public long? Differences { get; init; }

    /// <summary>The number of versions that only the destination has.</summary>
    public long? Extra { get; init; }

    /// <summary>The number of versions that were not compared because they are replicas.</summary>
    public long? SkippedReplicas { get; init; }

    /// <summary>The number of other versions that no rule selects, such as delete markers.</summary>
    public long? Unselected { get; init; }

    /// <summary>The number of differences for which a version was queued again.</summary>
    public long? Queued { get; init; }

    /// <summary>Why the comparison is incomplete.</summary>
    public string? Error { get; init; }
}

/// <summary>Compares a bucket with its destinations, and queues the versions that differ if asked to.</summary>
internal sealed class ReplicationVerifier(
    IMetadataStore metadata,
    ReplicaDestinations destinations,
    SourceVersions sources,
    RuleAuthors authors,
    ReadOnlyMode readOnly,
    ReplicationChanges changes,
    TimeProvider time
)
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(5);

    /// <summary>Reports the differences and then a summary for each destination. Progress lines can be reported concurrently with other lines.</summary>
    public async Task RunAsync(
        BucketRecord bucket,
        ReplicationPlan plan,
        VerifyOptions options,
        Func<VerifyLine, ValueTask> report,
        CancellationToken cancellationToken
    )
    {
        // A stale replica of the metadata would hide recent versions from the comparison.
        using var consistency = ReadConsistency.RequireLatest();
        foreach (
            var destination in plan.Destinations.Where(destination =>
                ReplicaArn.AreSame(destination.Arn, options.Arn ?? destination.Arn)
            )
        )
        {
            var queue = new ReplicationQueue(bucket.BucketId, destination.Id);
            var progress = ReplicationProgress.Parse(
                await metadata.FindPropertyAsync(queue.Progress, cancellationToken)
            );
            var isAfterClaim = progress is { IsVerificationDue: true } or { VerificationResult: not null };
            var run = new Run(this, bucket, destination, options, report) { ListsExtra = isAfterClaim };
            var comparing = Delivery.RunAsync(
                TimeSpan.Zero,
                delivery => run.CompareAsync(plan.Author, delivery),
                cancellationToken
            );
            while (!comparing.IsCompleted)
            {
                await ((Task)comparing)
                    .WaitAsync(ProgressInterval, time, CancellationToken.None)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
                if (!comparing.IsCompleted)
                {
                    await report(run.Totals);
                }
            }

            var result = await comparing;
            if (
                (progress is { NeedsVerification: true } || run.HasFoundReplacement)
                && result.Outcome == DeliveryOutcome.Done
                && options.Prefix.Length == 0
                && !readOnly.IsEnabled
            )
            {
                // A restored store cannot tell lost writes from its own deletes. Only a resync accepts them, so no scheduled check hides them.
                var awaitsOperator = isAfterClaim && run.Totals.Extra > 0 && !options.Repairs;
                if (!awaitsOperator && (run.IsConfirmed || (isAfterClaim && options.Repairs)))
                {
                    await RecordAsync(bucket, queue, run.IsConfirmed, cancellationToken);
                }
            }

            await report(
                run.Totals with
                {
                    Type = VerifyLine.Summary,
                    Error = result.Outcome == DeliveryOutcome.Done ? null : result.Reason,
                }
            );
        }
    }

    private async Task RecordAsync(
        BucketRecord bucket,
        ReplicationQueue queue,
        bool isConfirmed,
        CancellationToken cancellationToken
    )
    {
        var update = new UpdateReplicationProgress(bucket.Name, queue, stored =>
            stored is null
                ? null
                : stored with
                {
                    NeedsVerification = stored.NeedsVerification && !isConfirmed,
                    IsVerificationDue = false,
                    VerificationResult = null,
                }
        )
        {
            Time = time.GetUtcNow(),
        };
        await metadata.ExecuteAsync(update, cancellationToken);
    }

    /// <summary>
    /// Returns true if another store answers at the destination, and records that. Otherwise the worker would notice it later, and ask for
    /// the verification that has just been done.
    /// </summary>
    private async Task<bool> DetectReplacementAsync(
        BucketRecord bucket,
        ReplicationDestination destination,
        DestinationCheck check,
        CancellationToken cancellationToken
    )
    {
        // Only the worker records the first origin, because it waits until every server supports that.
        if (
            readOnly.IsEnabled
            || destination.Origin is null
            || check.OriginToRecord is not { } origin
            || origin == destination.Origin
        )
        {
            return false;
        }

        var queue = new ReplicationQueue(bucket.BucketId, destination.Id);
        var command = new SetDestinationOrigin(bucket.Name, queue, origin) { Time = time.GetUtcNow() };
        await metadata.ExecuteAsync(command, cancellationToken);
        changes.Notify();
        return true;
    }

    private async Task<ComparisonScope> OpenAsync(
        BucketRecord bucket,
        string described,
        ReplicationDestination destination,
        VerifyOptions options,
        Delivery delivery
    )
    {
        var author = await authors.FindAsync(described, delivery.Token)
            ?? throw new DeliveryException(
                DeliveryOutcome.Rejected,
                "The author of the rules was deleted or disabled."
            );
        var resolved = await destinations.ResolveAsync(destination.Arn, bucket, delivery.Token);
        var remote = await delivery.RetryAsync(() => resolved.ConnectAsync(delivery.Token).AsTask(), time);
        var features = await remote.CheckAsync(bucket, options.Prefix, author, delivery);
        return new ComparisonScope(
            sources,
            bucket,
            author,
            destination.Id,
            remote,
            features,
            Selects,
            options.ReadsData,
            options.SettledAt ?? time.GetUtcNow()
        )
        {
            SkipsKms = version =>
                version is { Encryption.Mode: EncryptionMode.SseKms, Replication: not { IsReplica: true } }
                && destination.Match(version) is { ReplicatesKms: false },
        };

        // A version stays covered if a later change of its tags or of the rules no longer matches it.
        bool Selects(ObjectRecord version) =>
            (options.IncludesReplicas || version.Replication is not { IsReplica: true })
            && (
                destination.Select(version, includesReplicas: true) is not null
                || version.Replication?.Find(destination.Id) is not null
            );
    }

    private ValueTask<int> QueueAsync(
        BucketRecord bucket,
        string destinationId,
        QueueMode mode,
        IEnumerable<(string Key, long Order)> versions,
        CancellationToken cancellationToken
    ) =>
        metadata.ExecuteAsync(
            new QueueVersions
            {
                Time = time.GetUtcNow(),
                Bucket = bucket.Name,
                BucketId = bucket.BucketId,
                DestinationId = destinationId,
                Mode = mode | QueueMode.Replicas,
                Versions = [.. versions],
            },
            cancellationToken
        );

    private ValueTask<bool> HasVersionsAsync(BucketRecord bucket, string prefix, CancellationToken cancellationToken) =>
        sources.ListAsync(bucket, prefix, pageSize: 1, cancellationToken).AnyAsync(cancellationToken);

    private sealed class Run(
        ReplicationVerifier owner,
        BucketRecord bucket,
        ReplicationDestination destination,
        VerifyOptions options,
        Func<VerifyLine, ValueTask> report
    )
    {
        private const int BatchSize = 500;

        // Differences are found newest first but queued oldest first. Beyond this number (16 MiB), a key's are queued in several runs.
        private const int MaxRepairs = 1 << 20;

        private readonly Stack<(long Order, QueueMode Mode, bool IsDifference)> _repairs = new();
        private string _key = "";

        public bool ListsExtra { get; init; }

        /// <summary>True if the only differences are versions that the status reports as left out, and history that nothing can repair.</summary>
        public bool IsConfirmed { get; private set; } = true;

        public bool HasFoundReplacement { get; private set; }

        public VerifyLine Totals { get; private set; } =
            new(VerifyLine.Progress, destination.Arn)
            {
                Compared = 0,
                Differences = 0,
                Extra = 0,
                SkippedReplicas = 0,
                Unselected = 0,
                Queued = 0,
            };

        public async Task<DeliveryResult> CompareAsync(string author, Delivery delivery)
        {
            delivery.IsPatient = true;
            var hasKeys = false;
            foreach (var prefix in ListPrefixes())
            {
                delivery.ExpectProgress();
                var scope = await owner.OpenAsync(
                    bucket,
                    author,
                    destination,
                    options with
                    {
                        Prefix = prefix,
                    },
                    delivery
                );
                HasFoundReplacement |= await owner.DetectReplacementAsync(
                    bucket,
                    destination,
                    scope.Features,
                    delivery.Token
                );
                var comparison = new ReplicaComparison(
                    scope,
                    difference => AddAsync(difference, delivery.Token),
                    async (key, counts) =>
                    {
                        hasKeys = true;
                        if (ListsExtra && counts.Extra > 0)
                        {
                            var line = new VerifyLine(VerifyLine.ExtraKey, destination.Arn) { Key = key };
                            await report(line with { Extra = counts.Extra });
                        }

                        await QueueRepairsAsync(delivery.Token);
                        Totals = Totals with
                        {
                            Compared = Totals.Compared + counts.Compared,
                            Extra = Totals.Extra + counts.Extra,
                            SkippedReplicas = Totals.SkippedReplicas + counts.SkippedReplicas,
                            Unselected = Totals.Unselected + counts.Unselected,
                        };
                    }
                );
                await comparison.RunAsync(prefix, delivery);
            }

            if (hasKeys || options.Prefix.Length == 0)
            {
                return DeliveryResult.Done;
            }

            // A mistyped prefix must not pass for a successful comparison.
            return await owner.HasVersionsAsync(bucket, options.Prefix, delivery.Token)
                ? DeliveryResult.Done
                : new DeliveryResult(
                    DeliveryOutcome.Rejected,
                    "No key on either side starts with the prefix. Check its spelling."
                );
        }

        // The credentials may be limited to the prefixes of the rules.
        private List<string> ListPrefixes()
        {
            var prefixes = destination
                .Rules.Select(rule => rule.MatchesKey(options.Prefix) ? options.Prefix : rule.Prefix)
                .Where(prefix => prefix.StartsWith(options.Prefix, StringComparison.Ordinal))
                .Distinct(StringComparer.Ordinal)
                .Order(StringComparer.Ordinal)
                .ToList();
            return prefixes.Count == 0
                ? throw new DeliveryException(DeliveryOutcome.Rejected, "No enabled rule covers the prefix.")
                : prefixes.FindAll(prefix =>
                    !prefixes.Exists(other => other != prefix && prefix.StartsWith(other, StringComparison.Ordinal))
                );
        }

        private async ValueTask AddAsync(ReplicaDifference difference, CancellationToken cancellationToken)
        {
            var version = difference.Source;
            var isRepaired = options.Repairs && difference.Repair != QueueMode.None;
            var isDifference = difference.Kind != ReplicaDifference.OutdatedStatus;
            if (isRepaired)
            {
                _key = version.Key;
                Array.ForEach(difference.Markers, marker =>
                    _repairs.Push((marker, difference.Repair, IsDifference: false))
                );
                _repairs.Push((version.Order, difference.Repair, isDifference));
            }

            if (_repairs.Count >= MaxRepairs)
            {
                await QueueRepairsAsync(cancellationToken);
            }

            if (!isDifference)
            {
                return;
            }

            if (difference.Kind != ReplicaDifference.ShorterRetention)
            {
                Totals = Totals with { Differences = Totals.Differences + 1 };
                IsConfirmed &= difference.Kind == ReplicaDifference.NotReplicable || difference.IsLostHistory;
            }

            await report(
                new VerifyLine(difference.Kind, destination.Arn)
                {
                    Key = version.Key,
                    VersionId = version.VersionId,
                    Detail = difference.Detail,
                    Queued = isRepaired ? 1 : 0,
                }
            );
        }

        private async ValueTask QueueRepairsAsync(CancellationToken cancellationToken)
        {
            while (_repairs.TryPeek(out var first))
            {
                var batch = new List<(string Key, long Order)>();
                var differences = 0;
                while (batch.Count < BatchSize && _repairs.TryPeek(out var next) && next.Mode == first.Mode)
                {
                    batch.Add((_key, _repairs.Pop().Order));
                    differences += next.IsDifference ? 1 : 0;
                }

                var queued = await owner.QueueAsync(bucket, destination.Id, first.Mode, batch, cancellationToken);
                Totals = Totals with { Queued = Totals.Queued + Math.Min(queued, differences) };
            }
        }
    }
}
