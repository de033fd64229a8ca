using BleepStore.Common;
using BleepStore.Events.Delivery;
using BleepStore.Maintenance.Lifecycle;
using BleepStore.Maintenance.Ownership;
using BleepStore.Metadata;
using BleepStore.S3.Rules.Replication;
using BleepStore.Storage.Tiers;
using BleepStore.Transfer.Replication;

namespace BleepStore.Transfer.Moves;

/// <summary>
/// Reports and logs what the store holds back until an operator claims it (ADR 24). It derives that from the owner files, the
/// destinations, the <see cref="EventHold"/> and the <see cref="ExpirationHold"/>, so it clears however the hold ends.
/// A store that holds nothing back queries the metadata only after a change. Thread-safe.
/// </summary>
internal sealed partial class HoldCondition(
    IMetadataStore metadata,
    StorageOwnership ownership,
    StorageTiers tiers,
    ReplicationControl replication,
    ReplicationChanges changes,
    ExpirationHold expiration,
    HeldTargets events,
    ReaderRegistry readers,
    JobRunner jobs,
    ILogger<HoldCondition> logger
) : BackgroundService, IHealthCondition
{
    public const string CheckName = "storage_ownership";

    // The cause can contain paths, so only the log and the admin API show it.
    private static readonly StatusFinding Mismatch = StatusKinds.OwnershipMismatch.Create(
        "The metadata does not match the storage, so nothing is deleted from storage."
    );

    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(5);

    private readonly SemaphoreSlim _gate = new(1);
    private volatile int _destinations;
    private volatile CopyCause _cause;
    private volatile bool _holdsExpiration;
    private int? _notices;
    private string? _logged;

    public string Name => CheckName;

    private bool IsMismatched => ownership.Finding is { Kind: not MismatchKind.Unclaimed };

    public IEnumerable<StatusFinding> ListFindings() => FindFinding() is { } finding ? [finding] : [];

    public string? FindProblem() => FindFinding()?.ToString();

    /// <summary>Returns the <see cref="HoldNotice"/>, or null if <c>storage claim --all</c> has nothing to do or would refuse.</summary>
    public StatusFinding? FindNotice()
    {
        // A read-only server would do none of this work anyway.
        if (ownership.Settings.IsReadOnly || IsMismatched)
        {
            return null;
        }

        string[] held = [.. tiers.All.Where(tier => tier.IsHeldBack).Select(tier => tier.Name)];
        return HoldNotice.ForServer(
            _cause,
            holdsStorage: ownership.Finding is not null,
            _destinations,
            held,
            events.Names,
            _holdsExpiration
        );
    }

    /// <summary>Brings <see cref="FindProblem"/> up to date.</summary>
    public async Task UpdateAsync(CancellationToken cancellationToken)
    {
        await _gate.WaitAsync(cancellationToken);
        try
        {
            await events.RefreshAsync(cancellationToken);
            _holdsExpiration = await expiration.IsHoldingAsync(cancellationToken);
            var notices = changes.CombineWith(readers.Elsewhere?.Servers);
            if (!ownership.Settings.IsReadOnly && (notices != _notices || FindProblem() is not null))
            {
                await ReadAsync(cancellationToken);
                _notices = notices;
            }

            LogChange();
        }
        finally
        {
            _gate.Release();
        }
    }

    public override async Task StartAsync(CancellationToken cancellationToken)
    {
        try
        {
            // The first health check must already be true.
            await UpdateAsync(cancellationToken);
        }
        catch (IOException)
        {
            // The job tries again, and reports the failure.
        }

        await base.StartAsync(cancellationToken);
    }

    protected override Task ExecuteAsync(CancellationToken stoppingToken) =>
        jobs.RunAsync(
            Job.Every("copy_check", Interval, UpdateAsync) with
            {
                InitialDelay = Interval,
                MayRest = true,
            },
            stoppingToken
        );

    private StatusFinding? FindFinding() =>
        ownership.Finding?.Kind switch
        {
            null or MismatchKind.Unclaimed => FindNotice(),
            MismatchKind.Unmounted => null,
            _ => Mismatch,
        };

    private async Task ReadAsync(CancellationToken cancellationToken)
    {
        var held = await replication.ListHeldAsync(cancellationToken);
        var origin = await CopyOrigin.FindAsync(metadata, cancellationToken);
        _cause = origin is { ClaimedBy: null } ? origin.Cause : CopyCause.Unknown;
        _destinations = held.Count(destination => !destination.IsPaused);
    }

    // OwnershipRenewal logs a mismatch together with its cause.
    private void LogChange()
    {
        var notice = FindNotice()?.ToString();
        if (IsMismatched || notice == _logged)
        {
            return;
        }

        _logged = notice;
        if (notice is null)
        {
            Log.Released(logger);
        }
        else
        {
            Log.Holding(logger, notice);
        }
    }

    private static partial class Log
    {
        [LoggerMessage(8040, LogLevel.Warning, "{Notice}")]
        public static partial void Holding(ILogger logger, string notice);

        [LoggerMessage(8041, LogLevel.Information, "This store no longer holds anything back")]
        public static partial void Released(ILogger logger);
    }
}
