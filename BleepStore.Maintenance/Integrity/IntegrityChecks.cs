using BleepStore.Common;
using BleepStore.Maintenance.Background;
using BleepStore.Metadata;
using BleepStore.S3.Content.Reading;
using BleepStore.Storage;
using BleepStore.Storage.Local;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Tiers;

namespace BleepStore.Maintenance.Integrity;

/// <summary>
/// Runs integrity checks in a running server: scrub, which verifies all object data, and fsck, which compares metadata with storage. At
/// most one of each runs at a time. If a scrub is stopped, the next scrub resumes where it left off.
/// </summary>
internal sealed partial class IntegrityChecks : IHealthCondition
{
    private static readonly StatusFinding Corrupt = StatusKinds.ObjectDataCorrupt.Create(
        "Object data is corrupt or missing."
    );

    private readonly IMetadataStore _metadata;
    private readonly IObjectStorage _storage;
    private readonly ObjectReader _reader;
    private readonly ReaderRegistry _readers;
    private readonly NodeBoot _boot;
    private readonly TimeProvider _time;
    private readonly CorruptionCounters _corruption;
    private readonly ILogger<IntegrityChecks> _logger;
    private readonly PoolObjectStorage? _pool;
    private readonly StorageTiers _tiers;
    private readonly ClientTraffic? _clients;
    private readonly ISnapshotScrub? _snapshots;
    private volatile bool _isShuttingDown;
    private long _errorsAtScrubStart;
    private long _clearedErrors;

    public IntegrityChecks(
        IMetadataStore metadata,
        IObjectStorage storage,
        ObjectReader reader,
        ReaderRegistry readers,
        NodeBoot boot,
        CorruptionCounters corruption,
        TimeProvider time,
        ILogger<IntegrityChecks> logger,
        ScrubProgress? progress = null,
        PoolObjectStorage? pool = null,
        StorageTiers? tiers = null,
        ClientTraffic? clients = null,
        ISnapshotScrub? snapshots = null
    )
    {
        _clients = clients;
        _snapshots = snapshots;
        Progress = progress ?? new ScrubProgress(path: null, time);
        _pool = pool;
        _tiers = tiers ?? StorageTiers.None;
        _metadata = metadata;
        _storage = storage;
        _reader = reader;
        _readers = readers;
        _boot = boot;
        _corruption = corruption;
        _time = time;
        _logger = logger;
        Scrub = new RunSlot("scrub", finding => OnFinding(finding, CorruptionSource.Scrub), OnCompleted, time);
        Fsck = new RunSlot("fsck", finding => OnFinding(finding, CorruptionSource.Fsck), OnCompleted, time);
        Replica = new RunSlot("replica", finding => OnFinding(finding, CorruptionSource.Fsck), OnCompleted, time);
    }

    public RunSlot Scrub { get; }

    public RunSlot Fsck { get; }

    /// <summary>This node's part of an fsck that runs on another node.</summary>
    public RunSlot Replica { get; }

    public ScrubProgress Progress { get; }

    /// <summary>
    /// True if the store uses a disk pool. A scrub then verifies only the data on this node's disks, so every node must run its own scrub.
    /// </summary>
    public bool IsScrubPerNode => _pool is not null;

    /// <summary>The number of disks that a scrub reads at once. Storage without a pool counts as one.</summary>
    public int ScrubbedDisks =>
        Math.Max(1, _pool?.Context.DiskSet.Disks.OfType<ILocalDisk>().Count(disk => disk.Status.IsOnline) ?? 1);

    /// <summary>The pool's disks that no check can read now.</summary>
    public string[] OfflineDisks => _pool is null ? [] : new ShardScrub(_pool).ListOfflineDisks();

    /// <summary>The time of the last complete scrub, if known.</summary>
    public DateTimeOffset? LastScrubbed => Progress.CompletedAt;

    /// <summary>The blob after which the next scrub resumes, or null to start from the beginning.</summary>
    public BlobId? ScrubbedUpTo => Progress.After;

    /// <summary>Why this process's last scrub failed or skipped data, if that is known.</summary>
    public string? ScrubGap { get; private set; }

    /// <summary>Why a scrub could not read a tier, or null if one has read the tiers since.</summary>
    public string? TierGap { get; private set; }

    public string Name => "object_data";

    private bool HasErrors => _corruption.Total > Interlocked.Read(ref _clearedErrors) || Progress.HasErrors;

    /// <summary>
    /// Returns a problem if corrupt or missing object data has been found. The problem clears after a complete scrub finds no such data.
    /// </summary>
    public IEnumerable<StatusFinding> ListFindings()
    {
        if (!HasErrors)
        {
            return [];
        }

        var names = string.Join(", ", _corruption.ListObjects(after: Interlocked.Read(ref _clearedErrors)));
        return [names.Length == 0 ? Corrupt : Corrupt with { Message = $"{Corrupt.Message} Last found in: {names}" }];
    }

    public string? FindProblem() => HasErrors ? Corrupt.ToString() : null;

    /// <summary>Starts a scrub. Returns null if one is already running.</summary>
    /// <param name="bytesPerSecond">The read rate limit, or 0 for unlimited.</param>
    /// <param name="withChecksums">True to also compare the data with the MD5 and S3 checksum in the metadata.</param>
    /// <param name="fromStart">True to start from the beginning instead of resuming a stopped scrub.</param>
    /// <param name="readsTiers">True to also read the data in tiers.</param>
    /// <param name="isScheduled">True if an unavailable tier must not fail the scrub, which the schedule would then repeat within minutes.</param>
    /// <param name="leavesTiers">See <see cref="ScrubSettings.LeavesTiers"/>.</param>
    /// <param name="omitsOfflineDisks">See <see cref="ScrubSettings.OmitsOfflineDisks"/>.</param>
    public CheckRun? TryStartScrub(
        long bytesPerSecond,
        bool withChecksums,
        bool fromStart,
        bool readsTiers = false,
        bool isScheduled = false,
        bool leavesTiers = false,
        bool omitsOfflineDisks = false
    ) =>
        Scrub.TryStart(
            (run, cancellationToken) =>
                ScrubAsync(
                    new ScrubSettings(bytesPerSecond, withChecksums, fromStart ? null : ScrubbedUpTo?.Value, readsTiers)
                    {
                        InlineAfter = fromStart ? null : Progress.InlineAfter,
                        OnInlineCheckpoint = position =>
                        {
                            Progress.HasGaps = run.HasGaps;
                            Progress.AdvanceInline(position);
                        },
                        Tiers = _tiers,
                        StopsAtOutage = true,
                        IsSuspect = blob => _corruption.Includes(blob) || Progress.IsSuspect(blob),
                        LeavesTiers = leavesTiers,
                        OmitsOfflineDisks = omitsOfflineDisks,
                    },
                    readsTiers,
                    isScheduled,
                    run,
                    cancellationToken
                )
        );

    /// <summary>Starts a read-only fsck. Returns null if one is already running.</summary>
    public CheckRun? TryStartFsck(bool readsTiers = false, bool omitsOfflineDisks = false) =>
        Fsck.TryStart(
            async (run, cancellationToken) =>
            {
                var owned = ListOwnedTiers(readsTiers);
                NoteOfflineDisks(run);
                await new Fsck(_metadata, _storage, _reader, _readers, _time).RunAsync(
                    new FsckSettings(_boot, Tiers: readsTiers ? _tiers : null)
                    {
                        OmitsOfflineDisks = omitsOfflineDisks,
                    },
                    run,
                    cancellationToken
                );
                NoteOfflineDisks(run);
                await ConfirmTiersAsync(owned, run, cancellationToken);
            }
        );

    /// <summary>Starts to verify this node's metadata replica. Returns null if that is already running.</summary>
    public CheckRun? TryStartReplicaCheck() => Replica.TryStart((_, token) => _metadata.VerifyAsync(token).AsTask());

    /// <summary>Cancels running checks for a shutdown, and waits for them to end.</summary>
    public async Task StopAsync()
    {
        _isShuttingDown = true;
        await Scrub.StopAsync();
        await Fsck.StopAsync();
        await Replica.StopAsync();
    }

    private async Task ScrubAsync(
        ScrubSettings settings,
        bool readsTiers,
        bool isScheduled,
        CheckRun run,
        CancellationToken cancellationToken
    )
    {
        ClientTraffic.Current = _clients;
        NoteOfflineDisks(run);
        if (!settings.IsResumed)
        {
            _errorsAtScrubStart = _corruption.Total;
            Progress.Reset();
        }
        else if (Progress.IsPassFaulty)
        {
            run.AddLimitation("this scrub found damage before it was interrupted, which only the log lists");
        }

        if (Progress.HasGaps)
        {
            run.AddGap("this scrub skipped unreadable data before it was interrupted");
        }

        var owned = ListOwnedTiers(!settings.IsResumed && readsTiers);
        try
        {
            await (_snapshots?.RunAsync(run, cancellationToken) ?? Task.CompletedTask);
            await new Scrubber(_metadata, _reader, _readers, _time, _pool).RunAsync(
                settings,
                run,
                blob =>
                {
                    Progress.HasGaps = run.HasGaps;
                    Progress.Advance(blob);
                },
                cancellationToken
            );
            Finish(run);
            TierGap = readsTiers || settings.LeavesTiers ? null : TierGap;
            if (!run.HasGaps)
            {
                Progress.ClearErrorsIfClean();
                Interlocked.Exchange(ref _clearedErrors, _errorsAtScrubStart);
            }

            await ConfirmTiersAsync(owned, run, cancellationToken);
        }
        catch (UnreadTierException e)
        {
            // The scrub has covered primary storage, but it cannot clear errors that may be in the tier.
            Finish(run);
            TierGap = e.Message;
            if (!isScheduled)
            {
                throw;
            }

            run.AddLimitation(e.Message);
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            run.IsStorageUnavailable |= e is StorageUnavailableException;
            ScrubGap = e.Message;
            throw;
        }
        finally
        {
            if (!_isShuttingDown)
            {
                Progress.Stop();
            }

            Progress.Save();
        }
    }

    private void NoteOfflineDisks(CheckRun run) =>
        run.OfflineDisks = [.. run.OfflineDisks.Union(OfflineDisks, StringComparer.Ordinal)];

    private void Finish(CheckRun run)
    {
        NoteOfflineDisks(run);
        Progress.Finish(run.HasGaps);
        var skipped = run.Findings().FirstOrDefault(finding => finding.IsOutage);
        ScrubGap = run.HasGaps ? skipped?.ToString() ?? run.Limitation : null;
    }

    // A check says nothing about a tier that its previous owner could still change when the check began.
    private string[] ListOwnedTiers(bool readsTiers) =>
        [.. _tiers.All.Where(tier => readsTiers && tier.IsOwned && !tier.Guard.IsReadOnly).Select(tier => tier.Name)];

    private async Task ConfirmTiersAsync(string[] tiers, CheckRun run, CancellationToken cancellationToken)
    {
        if (run.GetTotals().Damaged > 0 || run.HasGaps)
        {
            return;
        }

        foreach (var tier in tiers)
        {
            await ClaimedTiers.ConfirmAsync(_metadata, tier, _time.GetUtcNow(), cancellationToken);
        }
    }

    private void OnFinding(Finding finding, CorruptionSource source)
    {
        if (finding is { IsDataError: true, IsRepaired: false, IsOutage: false })
        {
            _corruption.Add(source, finding.Blob, finding.Location.Key is null ? null : finding.Location.ToString());
            if (source == CorruptionSource.Scrub)
            {
                Progress.RecordError(finding.Blob);
            }
        }

        if (finding.IsCorruption)
        {
            Log.CorruptionFound(_logger, source, finding);
        }
        else
        {
            Log.MinorFinding(_logger, source, finding);
        }
    }

    private void OnCompleted(CheckRun run)
    {
        var tally = run.GetTotals();
        if (run.State == CheckState.Failed)
        {
            Log.Failed(_logger, run.Name, run.Failure ?? run.Limitation ?? "it skipped offline disks");
        }
        else
        {
            Log.Ended(_logger, run.Name, run.State, tally.Records, tally.BytesRead, tally.Damaged);
        }
    }

    private static partial class Log
    {
        [LoggerMessage(1231, LogLevel.Error, "{Source} found {Finding}")]
        public static partial void CorruptionFound(ILogger logger, CorruptionSource source, Finding finding);

        [LoggerMessage(1232, LogLevel.Information, "{Source} found {Finding}")]
        public static partial void MinorFinding(ILogger logger, CorruptionSource source, Finding finding);

        [LoggerMessage(
            1233,
            LogLevel.Information,
            "{Check} ended ({State}): {Records} objects and parts checked, {Bytes} bytes read, {Damaged} unrepaired errors"
        )]
        public static partial void Ended(
            ILogger logger,
            string check,
            CheckState state,
            long records,
            long bytes,
            long damaged
        );

        [LoggerMessage(1234, LogLevel.Error, "{Check} failed: {Reason}")]
        public static partial void Failed(ILogger logger, string check, string reason);
    }
}
