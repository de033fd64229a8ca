using BleepStore.Storage.Pool.Coding;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Layout;
using BleepStore.Storage.Pool.Planning;
using BleepStore.Storage.Pool.Status;
using Microsoft.Extensions.Logging;

namespace BleepStore.Storage.Pool;

/// <summary>
/// Plans and applies operators' changes to the pool. The changes are stored in the metadata, so an operation such as a drain continues
/// after a restart. A rejected change throws <see cref="PoolChangeException"/>.
/// </summary>
internal sealed partial class PoolAdministration(PoolContext pool)
{
    private readonly PoolPlanner _planner = new(pool);
    private (string? Stored, string Problem)? _rejectedCode;

    /// <summary>The reason why <c>storage.code</c> was not applied at startup. Null if it was applied, or if the code has changed since.</summary>
    public string? ConfigurationProblem =>
        _rejectedCode is { } rejected && rejected.Stored == pool.Layout.Map.Code ? rejected.Problem : null;

    /// <inheritdoc cref="DrainAsync(DiskId, ChangeOptions, CancellationToken)"/>
    public ValueTask<PoolPlan?> DrainAsync(DiskId disk, CancellationToken cancellationToken) =>
        DrainAsync(disk, default, cancellationToken);

    /// <summary>Starts moving all shards off a disk. Returns null if the disk is already draining or drained.</summary>
    public ValueTask<PoolPlan?> DrainAsync(DiskId disk, ChangeOptions options, CancellationToken cancellationToken) =>
        ChangeAsync(
            layout => Require(layout.Map, disk).IsMember ? RequireRemainingDisks(layout, disk) : null,
            (layout, forecast) =>
            {
                // The shards of an offline disk must be rebuilt in any case, so its drain is rejected only if it forces an impossible conversion.
                var isOnline = layout.IsOnline(disk);
                var isImpossible = isOnline || (forecast.Plan.Code != layout.Code && !forecast.IsWaitingForDisks);
                return (isImpossible ? forecast.Obstacle : null)
                    ?? (isOnline && forecast.Drop is { } drop ? $"{drop} Add a disk first." : null);
            },
            $"Cannot drain disk {pool.Layout.Map.Find(disk)}.",
            options,
            cancellationToken
        );

    /// <summary>Cancels a drain, or puts a drained disk back into use.</summary>
    public async ValueTask ActivateAsync(DiskId disk, CancellationToken cancellationToken) =>
        await pool.UpdateAsync(
            map =>
                Require(map, disk) switch
                {
                    { IsGone: true } entry => throw new PoolChangeException(
                        $"Disk {entry} was replaced or its node was removed."
                    ),
                    { IsMember: true } => map,
                    var entry => map.With(entry with { State = DiskState.Active, IsSealed = false }).NextEpoch(),
                },
            cancellationToken
        );

    /// <summary>Rebuilds the shards of an offline disk without waiting for <see cref="PoolOptions.FailAfter"/>.</summary>
    public async ValueTask FailAsync(DiskId disk, CancellationToken cancellationToken) =>
        await pool.UpdateAsync(
            map =>
                Require(map, disk) switch
                {
                    var entry when pool.Layout.IsOnline(disk) => throw new PoolChangeException(
                        $"Disk {entry} is online. Use 'bleepstore disk drain' to take it out of use."
                    ),
                    { State: DiskState.Active } entry => map.With(entry with { State = DiskState.Failed }).NextEpoch(),
                    _ => map,
                },
            cancellationToken
        );

    /// <summary>Checks a new disk before it is initialized. Changes nothing, because a disk joins the pool by coming online.</summary>
    /// <param name="disk">The result of <see cref="LocalDiskSet.InspectAsync"/>.</param>
    public async ValueTask<PoolPlan> PlanNewDiskAsync(
        DiskStatus disk,
        bool isForced,
        CancellationToken cancellationToken
    )
    {
        var layout = await pool.RefreshAsync(cancellationToken);
        var id = DiskId.Generate();
        var replaced = layout.Map.Find(disk.Replaces);
        var map = (replaced is null ? layout.Map : layout.Map.With(DiskRegistration.Retire(replaced))).With(
            new DiskEntry(id.Value, disk.Node, disk.Zone, disk.Path, disk.Device, HasLegacyBlobs: false)
        );

        // A rebuild is urgent, and is not harmed by a missed obstacle. Only a rejection therefore has to be confirmed with all blobs.
        var forecast = await _planner.EstimateAsync(layout, map, [(id, disk)], cancellationToken);
        if (forecast.Plan.IsEstimate && !isForced && FindObstacle() is not null)
        {
            forecast = await _planner.PredictAsync(layout, map, [(id, disk)], cancellationToken);
        }

        return Decide(forecast, FindObstacle() ?? forecast.Drop, $"Cannot use {disk.Path} as a new disk.", isForced);

        // A pool that already lacks space may need several new disks, so an obstacle counts against a disk only if the disk causes the moves.
        string? FindObstacle() =>
            (replaced is not null || forecast.Plan.Code.Parity > layout.Code.Parity) && !forecast.IsWaitingForDisks
                ? forecast.Obstacle
                : null;
    }

    /// <summary>
    /// Starts draining all disks of a node, even if the pool then survives fewer failures. Returns null if none of its disks is in use.
    /// </summary>
    public ValueTask<PoolPlan?> StartNodeDrainAsync(
        string node,
        ChangeOptions options,
        CancellationToken cancellationToken
    ) =>
        ChangeAsync(
            layout =>
            {
                var members = layout.Map.Disks.Where(entry => entry.Node == node && entry.IsMember).ToList();
                return members.Count == 0 ? null
                    : members.Count == layout.Map.Disks.Count(entry => entry.IsMember) && !options.IsForced
                        ? throw new PoolChangeException(
                            $"No other node has a disk that can take the data of node {node}."
                        )
                    : members.Aggregate(layout.Map, (map, entry) =>
                        map.With(entry with { State = DiskState.Draining })
                    );
            },
            (_, forecast) => forecast.IsWaitingForDisks ? null : forecast.Obstacle,
            $"Cannot remove node {node}.",
            options,
            cancellationToken
        );

    /// <summary>Drains all disks of a node. Returns true once no blob needs them. Call this method repeatedly until then.</summary>
    public async ValueTask<bool> DrainNodeAsync(string node, CancellationToken cancellationToken)
    {
        await StartNodeDrainAsync(node, default, cancellationToken);
        var layout = pool.Layout;
        return layout
            .Map.Disks.Where(entry => entry.Node == node)
            .All(entry => DrainWaits.StateOf(pool, layout, entry) == DiskState.Drained);
    }

    /// <summary>Changes the erasure code and starts converting the blobs. For the current code, only returns the plan.</summary>
    /// <param name="code">The code, or null to choose it automatically.</param>
    public async ValueTask<PoolPlan> SetCodeAsync(
        ErasureCode? code,
        ChangeOptions options,
        CancellationToken cancellationToken
    )
    {
        var name = code?.ToString() ?? "auto";
        if (
            !options.IsDryRun
            && (pool.Options.Code is not null || pool.Options.IsCodeAuto)
            && pool.Options.Code != code
        )
        {
            throw new PoolChangeException(
                $"This server's configuration sets storage.code, which would undo the change at the next start. Set it to {name} and restart the server."
            );
        }

        return (
            await ChangeAsync(
                layout =>
                    WithCode(layout.Map, code) is var map
                    && code is { } wanted
                    && new PoolLayout(map, [], layout.Nodes).Code != wanted
                        ? throw new PoolChangeException(
                            $"There are too few disks or nodes for the code {wanted}. It needs {wanted.Width} disks"
                                + (
                                    layout.Nodes.Length > 1
                                        ? $", with at most {wanted.Parity} of them counted in each node or zone."
                                        : "."
                                )
                        )
                        : map with
                        {
                            IsCodeFromCommand = code is not null && pool.Options.Code is null,
                        },
                (_, forecast) => forecast.Obstacle,
                $"Cannot change the code to {name}.",
                options,
                cancellationToken
            )
        )!;
    }

    /// <summary>Applies <c>storage.code</c> at startup. Keeps the current code if the blobs cannot be converted.</summary>
    public async ValueTask ApplyConfiguredCodeAsync(CancellationToken cancellationToken)
    {
        var code = pool.Options.Code;
        var map = pool.Layout.Map;

        // A missing setting means auto only on a single node. In a cluster, another node's configuration may have set the code.
        var isImplied = code is null && !pool.Options.IsCodeAuto;
        if (pool.Options.IsReadOnly || (isImplied && (map.IsCodeFromCommand || pool.DiskSet.Nodes is not [""])))
        {
            return;
        }

        if (map.Code == code?.ToString())
        {
            await pool.UpdateAsync(
                current => current.IsCodeFromCommand ? current with { IsCodeFromCommand = false } : current,
                cancellationToken
            );
            return;
        }

        var name = code?.ToString() ?? "auto";
        try
        {
            var plan = (
                await ChangeAsync(
                    layout => WithCode(layout.Map, code) with { IsCodeFromCommand = false },
                    (_, forecast) =>
                        (forecast.IsWaitingForDisks ? null : forecast.Obstacle) ?? (isImplied ? forecast.Drop : null),
                    $"The pool keeps the code {pool.Layout.Code} instead of changing to {name}.",
                    default,
                    cancellationToken
                )
            )!;
            LogCodeChanged(
                pool.Logger,
                name,
                plan.Code,
                plan.Tolerance,
                plan.Moves.Blobs,
                plan.UsedBytes + plan.FreeBytes
            );
        }
        catch (PoolChangeException e)
        {
            var problem = $"{e.Reason} Set storage.code to {map.Code ?? "auto"}, or run 'bleepstore disk code {name}'.";
            _rejectedCode = (map.Code, problem);
            LogCodeRejected(pool.Logger, problem);
        }
    }

    public ValueTask SetRebalancingPausedAsync(bool isPaused, CancellationToken cancellationToken) =>
        pool.Options.IsReadOnly
            ? throw ReadOnly()
            : pool.Catalog.SetRebalancingPausedAsync(isPaused, cancellationToken);

    private static PoolChangeException ReadOnly() => new("The server is read-only.");

    private static PoolMap WithCode(PoolMap map, ErasureCode? code) =>
        map with
        {
            Code = code?.ToString(),
            PrefersReplicas = false,
            HoldsReplicas = false,
            IsCodePending = false,
        };

    private static PoolPlan Decide(Forecast forecast, string? objection, string refusal, bool isForced) =>
        objection is not null && !isForced
            ? throw new PoolChangeException($"{refusal} {objection} To proceed anyway, use --force.")
            {
                Reason = $"{refusal} {objection}",
            }
            : forecast.AcceptedPlan;

    /// <summary>Returns a copy of the map with the disk marked as draining. Throws if the other disks are too few for the code.</summary>
    private static PoolMap RequireRemainingDisks(PoolLayout before, DiskId disk)
    {
        var entry = before.Map.Find(disk)!;
        var drained = before.Map.With(entry with { State = DiskState.Draining });
        if (!drained.Disks.Any(other => other.State == DiskState.Active))
        {
            throw new PoolChangeException($"Disk {entry} is the only disk in use. Add another disk first.");
        }

        var after = new PoolLayout(drained.Succeed(before.Map, before.Nodes), [], before.Nodes);
        if (after.Code.Parity < before.Code.Parity || (before.Code == before.Configured && after.Code != before.Code))
        {
            throw new PoolChangeException(
                $"Without disk {entry}, there are too few disks for the code {before.Code}. Add a disk first, or set storage.code to {after.Code}."
            );
        }

        // A draining disk receives no new shards, so a drain during an outage could leave too few disks for writes.
        var replicas = before.Code.Replicas;
        return
            before.IsOnline(disk)
            && before.ChooseTargets(replicas, [], shardLength: long.MinValue, seed: 0, [disk]).Contains(null)
            && before.Map.Disks.FirstOrDefault(other => other.IsMember && !before.IsOnline(other.Id)) is { } offline
            ? throw new PoolChangeException(
                $"Without disk {entry}, there are too few disks online. Bring back or replace disk {offline} first."
            )
            : drained;
    }

    private DiskEntry Require(PoolMap map, DiskId disk) =>
        pool.Options.IsReadOnly
            ? throw ReadOnly()
            : map.Find(disk)
                ?? throw new PoolChangeException(
                    $"Disk {disk} was not found. Run 'bleepstore disk list' to see the disks."
                );

    /// <summary>Plans a change and applies it. Plans again if the disks or the code changed in between, because two changes can need the same space.</summary>
    /// <param name="change">Returns the new map, or null if there is nothing to change.</param>
    /// <param name="findObjection">Returns the reason to reject the change, or null.</param>
    /// <param name="refusal">The first sentence of a rejection.</param>
    private async ValueTask<PoolPlan?> ChangeAsync(
        Func<PoolLayout, PoolMap?> change,
        Func<PoolLayout, Forecast, string?> findObjection,
        string refusal,
        ChangeOptions options,
        CancellationToken cancellationToken
    )
    {
        while (true)
        {
            var layout = pool.Options.IsReadOnly ? throw ReadOnly() : await pool.RefreshAsync(cancellationToken);
            if (change(layout) is not { } planned)
            {
                return null;
            }

            var forecast = await _planner.PredictAsync(layout, planned, added: [], cancellationToken);
            var isUnchanged = planned == layout.Map;
            var plan = Decide(
                forecast,
                isUnchanged ? null : findObjection(layout, forecast),
                refusal,
                options.IsForced
            );
            if (options.IsDryRun || isUnchanged)
            {
                return plan;
            }

            var isCurrent = false;
            await pool.UpdateAsync(
                map =>
                    (isCurrent = map.Epoch == layout.Map.Epoch)
                        ? change(new PoolLayout(map, layout.Disks, layout.Nodes))?.NextEpoch() ?? map
                        : map,
                cancellationToken
            );
            if (isCurrent)
            {
                return plan;
            }
        }
    }

    [LoggerMessage(
        6202,
        LogLevel.Information,
        "Applied storage.code {Setting}: code {Code}, {Tolerance}, {Blobs} blobs to convert, about {UsableBytes} bytes usable"
    )]
    private static partial void LogCodeChanged(
        ILogger logger,
        string setting,
        ErasureCode code,
        FailureTolerance tolerance,
        long blobs,
        long usableBytes
    );

    [LoggerMessage(6203, LogLevel.Warning, "Failed to apply storage.code: {Problem}")]
    private static partial void LogCodeRejected(ILogger logger, string problem);
}
