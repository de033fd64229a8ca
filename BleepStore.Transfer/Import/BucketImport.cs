using BleepStore.Metadata.Records;
using BleepStore.S3.Operations.Import;
using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Import;

/// <summary>Copies the versions of one bucket, key by key. Every write is atomic and can be repeated, so the import can be stopped at any point.</summary>
internal sealed class BucketImport(
    ImportRun run,
    BucketMapping mapping,
    RemoteBucket source,
    TargetBucket target,
    SettingsResponse bucket,
    ImportReview review,
    ImportGate gate,
    AnonymousProbe probe,
    LocalExpirations expirations,
    CopiedLocks locks
)
{
    private const string WouldHide =
        "It was deleted at the source, but its removal would hide the source's current version behind a kept one. "
        + "In the target, delete the key's versions that the source lacks by their IDs, then run the import again.";

    private readonly ImportMark _origin = ImportMark.ForSource(run.Source.Address, mapping.Source);
    private readonly VersionCopier _copier = new(
        source,
        target,
        ImportMark.ForSource(run.Source.Address, mapping.Source),
        bucket,
        version => ReportUnverified(run.Progress, mapping.Source, version)
    )
    {
        Gate = gate,
        Probe = probe,
        OnRetention = version =>
            locks.Add(version.Lock, bucket.HasDefaultRetention && !version.IsDeleteMarker, run.Time.GetUtcNow()),
    };
    private readonly ImportLedger _ledger = new(bucket.Checkpoint);
    private readonly ImportProgress _progress = run.Progress;
    private bool _isIncomplete;
    private bool _hasUnconfirmedDeletions;

    /// <summary>Whether a version could not be copied or updated.</summary>
    public bool IsIncomplete => _isIncomplete;

    /// <summary>
    /// Returns the checkpoint that tells later runs which versions were imported. This run may not know why the target lacks a version: a
    /// user may have deleted it, or it may never have been imported. The checkpoint then confirms no deletion in later runs either.
    /// </summary>
    public ImportCheckpoint GetCheckpoint(string scope) => _ledger.ToCheckpoint(scope, _hasUnconfirmedDeletions);

    public async Task CopyAsync(CancellationToken cancellationToken)
    {
        await run.ForEachKeyAsync(
            PlanAsync(cancellationToken),
            plan => ApplyPlanAsync(plan, cancellationToken),
            cancellationToken
        );
        if (!_ledger.HasSkipped)
        {
            return;
        }

        // The first pass skipped versions that are missing from the target, because a user may have deleted them there. ImportLedger
        // can confirm such deletions only after it has seen all keys. The second pass now copies or reports each skipped version.
        _ledger.Compare();
        var isConfirmed = _ledger.IsConfirmed;
        var recopies = _ledger.HasLateVersions;
        await run.ForEachKeyAsync(
            PlanAsync(cancellationToken),
            plan => RevisitAsync(plan, isConfirmed, recopies, cancellationToken),
            cancellationToken
        );
    }

    private async Task RevisitAsync(KeyPlan plan, bool isConfirmed, bool recopies, CancellationToken cancellationToken)
    {
        await expirations.ClassifyAsync(plan, _ledger, cancellationToken);

        // A dry run has not made the copies of its first pass.
        var isComplete = plan.Versions.All(version =>
            version.State is VersionState.Present or VersionState.Expired
            || IsSkipped(version)
            || (version.State == VersionState.Missing && run.Options.IsDryRun)
        );
        foreach (var version in plan.Versions)
        {
            if (!IsSkipped(version))
            {
                version.IsCopied = run.Options.IsDryRun && version.State == VersionState.Missing;
                continue;
            }

            isComplete &= await TryCopySkippedAsync(plan, version, isConfirmed, recopies, cancellationToken);
        }

        foreach (var stored in DefersDeletions(plan) ? plan.Unlisted : [])
        {
            await ApplyDeletionAsync(plan, stored, isComplete, isDeferred: false, cancellationToken);
        }
    }

    private async Task<bool> TryCopySkippedAsync(
        KeyPlan plan,
        VersionPlan version,
        bool isConfirmed,
        bool recopies,
        CancellationToken cancellationToken
    )
    {
        if (isConfirmed)
        {
            _progress.Report(
                ImportCount.KeptLocal,
                "deleted locally",
                Subject(version.Source),
                "It was imported earlier. Use --recopy-deleted to copy it again."
            );
            return false;
        }

        if (!recopies)
        {
            _hasUnconfirmedDeletions = true;
            _progress.NotCopied(
                Subject(version.Source),
                "It was probably deleted locally, but that cannot be confirmed. Use --recopy-deleted to copy it."
            );
            return false;
        }

        var isCopied = await TryCopyAsync(plan, version, cancellationToken);
        if (!isCopied)
        {
            _ledger.MarkFailed(version.Source);
        }

        return isCopied;
    }

    /// <summary>Returns true if only the second pass can tell whether a key is complete, which <c>--delete</c> depends on.</summary>
    private bool DefersDeletions(KeyPlan plan) => run.Options.Deletes && plan.Versions.Any(IsSkipped);

    private IAsyncEnumerable<KeyPlan> PlanAsync(CancellationToken cancellationToken) =>
        KeyJoin
            .JoinAsync(
                source.Listing.ListAsync(mapping.Prefix, RemoteListing.PageSize, cancellationToken),
                (prefix, pageSize) =>
                    bucket.Exists
                        ? target.ListAsync(prefix, pageSize, cancellationToken)
                        : AsyncEnumerable.Empty<StoredVersion>(),
                stored => stored.Key,
                mapping.Prefix,
                cancellationToken
            )
            .Select(pair => KeyPlan.Create(pair, _origin, run.Time.GetUtcNow(), run.Source.ClockLead));

    // The newest version is copied first, so that an interrupted run never leaves an older one as the current object.
    private async Task ApplyPlanAsync(KeyPlan plan, CancellationToken cancellationToken)
    {
        await expirations.ClassifyAsync(plan, _ledger, cancellationToken);
        var isComplete = true;
        foreach (var version in plan.Versions)
        {
            var isAccounted = await ApplyVersionAsync(plan, version, cancellationToken);
            _ledger.Add(version, isFailed: !isAccounted);
            isComplete &= isAccounted && !IsSkipped(version);
        }

        var isDeferred = DefersDeletions(plan);
        foreach (var stored in plan.Unlisted)
        {
            await ApplyDeletionAsync(plan, stored, isComplete, isDeferred, cancellationToken);
        }

        await RevealAsync(plan, cancellationToken);
    }

    private async Task RevealAsync(KeyPlan plan, CancellationToken cancellationToken)
    {
        if (
            plan.Versions is not [var served, ..]
            || !(served.State == VersionState.Present || served.IsCopied)
            || served.IsWithheld
        )
        {
            return;
        }

        try
        {
            if (await expirations.RevealAsync(plan, gate, cancellationToken))
            {
                var reason =
                    "A lifecycle rule had expired the copy, but the source still serves it, and it is no longer due.";
                _progress.Report(count: null, "unexpired", Subject(served.Source), reason);
            }
        }
        catch (Exception e) when (RemoteFailures.IsFailure(e, cancellationToken))
        {
            _progress.NotPreserved(
                Subject(served.Source),
                $"The copy may have expired here. {RemoteFailures.Describe(e)}"
            );
        }
    }

    /// <summary>
    /// Imports one version. Returns true if the target has the version afterward. Also returns true if a user appears to have deleted or
    /// overwritten an earlier copy in the target.
    /// </summary>
    private async Task<bool> ApplyVersionAsync(KeyPlan plan, VersionPlan version, CancellationToken cancellationToken)
    {
        switch (version.State)
        {
            case VersionState.Present:
                plan.Admit(version);
                await RefreshAsync(version, cancellationToken);
                return true;
            case VersionState.Expired:
                _progress.Add(ImportCount.Expired);
                return true;
            case VersionState.Missing when IsSkipped(version):
                _ledger.HasSkipped = true;
                return true;
            case VersionState.Occupied when _ledger.Covers(version.Source):
                _progress.Report(
                    ImportCount.KeptLocal,
                    "kept",
                    Subject(version.Source),
                    "It was overwritten locally after an earlier import."
                );
                return true;
            case VersionState.Occupied:
                _isIncomplete = true;
                _progress.NotCopied(
                    Subject(version.Source),
                    "The target already has a different object that this import did not write. Delete it from the target, then run the import again."
                );
                return false;
            default:
                return await TryCopyAsync(plan, version, cancellationToken);
        }
    }

    /// <summary>
    /// Returns true if the first pass should skip a version that the target lacks, because a user may have deleted it from the target.
    /// </summary>
    private bool IsSkipped(VersionPlan version) =>
        version is { State: VersionState.Missing, IsRevived: false }
        && _ledger.Covers(version.Source)
        && !run.Options.RecopiesDeleted;

    private async Task<bool> TryCopyAsync(KeyPlan plan, VersionPlan version, CancellationToken cancellationToken)
    {
        if (!plan.Admit(version))
        {
            _progress.NotCopied(
                Subject(version.Source),
                "It would become current in place of a newer version that was not copied."
            );
            return false;
        }

        try
        {
            var losses = run.Options.IsDryRun
                ? await ForecastAsync(version, cancellationToken)
                : await _copier.CopyAsync(version, cancellationToken);
            version.IsCopied = true;
            await CountAsync(version, ImportCount.Copied, losses, cancellationToken);
            return true;
        }
        catch (Exception e) when (RemoteFailures.IsFailure(e, cancellationToken))
        {
            _isIncomplete = true;
            _progress.NotCopied(Subject(version.Source), RemoteFailures.Describe(e));
            return false;
        }
    }

    private async Task<List<string>> ForecastAsync(VersionPlan version, CancellationToken cancellationToken)
    {
        var (request, losses) = await _copier.DescribeAsync(version, cancellationToken);
        await gate.RequireSafeCopyAsync(version, cancellationToken);
        run.Space.Add(request.Version, bucket);
        _copier.OnRetention(request.Version);
        return losses;
    }

    private async Task RefreshAsync(VersionPlan version, CancellationToken cancellationToken)
    {
        try
        {
            var (result, losses) = await _copier.RefreshAsync(version, run.Options.IsDryRun, cancellationToken);
            version.IsUpdated = result != ImportCount.Present;
            await CountAsync(version, result, losses, cancellationToken);
        }
        catch (Exception e) when (RemoteFailures.IsFailure(e, cancellationToken))
        {
            // The update failed, so the copy may lack a lock or tag that would keep a lifecycle rule from deleting it. Mark the import as
            // incomplete, so that the lifecycle rules are not applied.
            _isIncomplete = true;
            _progress.NotPreserved(
                Subject(version.Source),
                $"The copy could not be brought up to date. {RemoteFailures.Describe(e)}"
            );
        }
    }

    /// <summary>
    /// Handles an imported version that the source no longer lists. If the source confirms that the version was deleted, this method
    /// reports the deletion and, with <c>--delete</c>, removes the copy from the target.
    /// </summary>
    /// <param name="isComplete">
    /// Whether the target has every version that the source lists for this object key. If false, the copy is kept, because it may be the
    /// target's only data for the key.
    /// </param>
    /// <param name="isDeferred">True to only count the deletion for the comparison with the checkpoint.</param>
    private async Task ApplyDeletionAsync(
        KeyPlan plan,
        StoredVersion stored,
        bool isComplete,
        bool isDeferred,
        CancellationToken cancellationToken
    )
    {
        var subject = ImportProgress.Subject(mapping.Source, stored.Key, stored.VersionId);
        try
        {
            if (!await source.IsAbsentAsync(stored.Key, stored.VersionId, stored.IsDeleteMarker, cancellationToken))
            {
                plan.Unremoved = stored;
                return;
            }

            if (isDeferred)
            {
                _ledger.AddDeletedAtSource(stored, isKept: false);
                return;
            }

            var reasonToKeep = FindReasonToKeep();
            if (reasonToKeep is null && stored.Order > plan.HidingOrder)
            {
                plan.Unremoved = stored;
                _ledger.AddDeletedAtSource(stored, isKept: true);
                _progress.Report(ImportCount.Failed, "not removed", subject, WouldHide);
                return;
            }

            if (reasonToKeep is null && !run.Options.IsDryRun)
            {
                await _copier.RemoveAsync(stored, cancellationToken);
            }

            plan.Unremoved = reasonToKeep is null ? plan.Unremoved : stored;
            _ledger.AddDeletedAtSource(stored, isKept: reasonToKeep is not null);
            var removal = run.Options.IsDryRun ? "It would be removed." : "It was removed.";
            _progress.Report(
                reasonToKeep is null ? ImportCount.Removed : ImportCount.DeletedAtSource,
                "deleted at the source",
                subject,
                reasonToKeep ?? removal
            );

            string? FindReasonToKeep()
            {
                if (ImportMark.Parse(stored.Mark)?.Server != _origin.Server)
                {
                    return "It was imported from a different source endpoint, so --delete does not remove it.";
                }

                if (!run.Options.Deletes)
                {
                    return run.Source.IsDrives
                        ? "The drives do not have it. It is kept."
                        : "Use --delete to remove it.";
                }

                if (!isComplete)
                {
                    return "It is kept until the key's other versions are copied.";
                }

                return plan.HidesUnremoved(stored)
                    ? "It is kept, because an older version that was not removed would become current."
                    : null;
            }
        }
        catch (Exception e) when (RemoteFailures.IsFailure(e, cancellationToken))
        {
            // If the checkpoint omitted the copy, the run that removes it would count a late version, and undo local deletions.
            plan.Unremoved = stored;
            _ledger.AddDeletedAtSource(stored, isKept: !isDeferred);
            _progress.Report(ImportCount.Failed, "not removed", subject, RemoteFailures.Describe(e));
        }
    }

    private async Task CountAsync(
        VersionPlan version,
        ImportCount result,
        List<string> losses,
        CancellationToken cancellationToken
    )
    {
        var predicted = await review.AddAsync(version, isCopied: result == ImportCount.Copied, cancellationToken);
        losses.AddRange(run.Options.IsDryRun ? predicted : []);
        _progress.Add(result);
        _progress.Add(ImportCount.Bytes, result == ImportCount.Copied ? version.Source.Size : 0);
        losses.ForEach(loss => _progress.NotPreserved(Subject(version.Source), loss));
        gate.ReportKey(version, Subject(version.Source));
    }

    // The ETag of an encrypted object is never a digest. Only count those objects, so that an encrypted bucket does not flood the output.
    private static void ReportUnverified(ImportProgress progress, string bucketName, ObjectRecord version)
    {
        progress.Add(ImportCount.Unverified);
        if (version.Encryption is null)
        {
            progress.Report(
                count: null,
                "not verified",
                ImportProgress.Subject(bucketName, version.Key, version.VersionId),
                "It was copied, but it has no checksum and its ETag could not be reproduced. Run the import with --verify to compare the data."
            );
        }
    }

    private string Subject(RemoteVersion version) =>
        ImportProgress.Subject(mapping.Source, version.Key, version.VersionId);
}
