using BleepStore.Metadata.Records;
using BleepStore.S3.Operations.Import;
using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Import;

/// <summary>
/// Imports one bucket in three stages: it applies the bucket settings that protect data, copies the versions of each object key, and then
/// applies the lifecycle rules, access logging and quota. Every individual write is atomic and can be repeated, so the import can be
/// stopped at any point.
/// </summary>
internal sealed class BucketImport(
    ImportRun run,
    BucketMapping mapping,
    RemoteBucket source,
    TargetBucket target,
    SettingsResponse bucket,
    ImportReview review,
    HiddenLocks hiddenLocks,
    CopiedLocks locks
)
{
    private const string WouldHide =
        "It was deleted at the source, but its removal would hide the source's current version behind a kept one. "
        + "In the target, delete the key's versions that the source lacks by their IDs, then run the import again.";

    private static readonly string[] LateSettings =
    [
        ImportedSetting.Lifecycle,
        ImportedSetting.Logging,
        ImportedSetting.Quota,
    ];

    private readonly ImportMark _origin = ImportMark.ForSource(run.Source.Address, mapping.Source);
    private readonly VersionCopier _copier = new(
        source,
        target,
        ImportMark.ForSource(run.Source.Address, mapping.Source),
        bucket,
        version => ReportUnverified(run.Progress, mapping.Source, version)
    )
    {
        HiddenLocks = hiddenLocks,
        OnRetention = version =>
            locks.Add(version.Lock, bucket.HasDefaultRetention && !version.IsDeleteMarker, run.Time.GetUtcNow()),
    };
    private readonly ImportLedger _ledger = new(bucket.Checkpoint);
    private readonly ImportProgress _progress = run.Progress;
    private bool _isIncomplete;
    private bool _hasUnconfirmedDeletions;

    /// <summary>Copies the bucket. Returns a callback that applies the lifecycle rules, access logging and quota.</summary>
    public static async Task<Func<Task>> RunAsync(
        ImportRun run,
        BucketMapping mapping,
        CancellationToken cancellationToken
    )
    {
        // Write nothing to the target before verifying that the source can be read.
        var source = await RemoteBucket.OpenAsync(run.Source, mapping.Source, mapping.Prefix, cancellationToken);
        var target = new TargetBucket(run.Target, mapping.Target);
        var server = await target.DescribeTargetAsync(cancellationToken);
        var settings = await RemoteSettings.ReadAsync(source, mapping.Target, server, cancellationToken);
        run.NoteSource(source);
        source.DecodesMetadata = !(source.IsMinio && server.IsMinioMode);
        await CheckPermissionsAsync(run, source, settings, mapping.Prefix, cancellationToken);
        settings.Losses.ForEach(loss => run.Progress.NotPreserved(Subject(loss.Title), loss.Reason));
        settings.Translations.ForEach(translation =>
            run.Progress.Report(null, "translated", Subject(translation.Title), translation.Change)
        );
        settings.Unchecked.ForEach(item => run.Progress.Report(null, "not checked", Subject(item.Title), item.Reason));
        if (settings.Access is { IsCompressed: true } && server.Access is not { IsCompressed: true })
        {
            var advice =
                $"The copies are not compressed. To compress them, run 'bleepstore bucket compression {mapping.Target} on'.";
            run.Progress.Report(null, "note", Subject("compression"), advice);
        }

        var scope = ImportMark.Digest(run.Source.Address, mapping.Source, mapping.Prefix);
        var applied = await ApplyAsync(ListEarlySettings(settings, server), checkpoint: null);
        var review = ImportReview.Create(settings, target, applied, run.Time.GetUtcNow());
        var locks = new CopiedLocks(run.Options.IsDryRun);
        var import = new BucketImport(
            run,
            mapping,
            source,
            target,
            applied,
            review,
            new HiddenLocks(source, settings),
            locks
        );
        try
        {
            await import.CopyAsync(cancellationToken);
        }
        finally
        {
            review.Report(run.Progress, mapping.Source, "not preserved");
            import.ReportLocks();
        }

        // A checkpoint tells later runs which versions were imported. Sometimes this run cannot tell why the target lacks a version: a user
        // may have deleted it, or it may never have been imported. Save no checkpoint in that case. Otherwise, later runs would treat the
        // version as imported and report success without copying it.
        await ApplyAsync([], import._hasUnconfirmedDeletions ? null : import._ledger.ToCheckpoint(scope));
        return async () =>
        {
            var late = LateSettings.Where(settings.Documents.ContainsKey).ToList();
            if (!late.Contains(ImportedSetting.Quota) && applied.Access is { AwaitsDefaultQuota: true })
            {
                // Without a quota of the source, a new bucket gets the server's default.
                settings.Documents[ImportedSetting.Quota] = null;
                late.Add(ImportedSetting.Quota);
            }

            if (import._isIncomplete && settings.Documents.GetValueOrDefault(ImportedSetting.Lifecycle) is not null)
            {
                late.Remove(ImportedSetting.Lifecycle);
                run.Progress.NotPreserved(
                    Subject("lifecycle rules"),
                    "Some versions were not copied or updated, so the rules were not applied. Fix those errors and run the import again."
                );
            }

            await ApplyAsync(late, checkpoint: null);
        };

        string Subject(string title) => $"bucket {mapping.Source}: {title}";

        async Task<SettingsResponse> ApplyAsync(IEnumerable<string> names, ImportCheckpoint? checkpoint)
        {
            var documents = names.ToDictionary(name => name, name => settings.Documents[name], StringComparer.Ordinal);
            var request = new SettingsRequest(
                ImportMark.Digest(run.Source.Address, mapping.Source),
                documents,
                settings.IsRestricted,
                run.Options.IsDryRun,
                scope,
                checkpoint,
                mapping.IsTargetNamed
            )
            {
                PrincipalIds = settings.Access?.FindPrincipalIds(),
            };
            var response = await target.ApplyAsync(request, cancellationToken);
            foreach (var result in response.Results)
            {
                var subject = Subject(ImportedSetting.Get(result.Name).Title);
                if (result.IsLost)
                {
                    run.Progress.Report(ImportCount.Failed, "not preserved", subject, result.Reason);
                }
                else
                {
                    run.Progress.Report(null, "kept", subject, result.Reason);
                }
            }

            return response;
        }
    }

    // Check permissions up front. If the credentials cannot read tags or Object Lock settings, S3 silently omits them from its responses.
    private static async Task CheckPermissionsAsync(
        ImportRun run,
        RemoteBucket source,
        RemoteSettings settings,
        string prefix,
        CancellationToken cancellationToken
    )
    {
        var versions = source.Samples.FindAll(version => !version.IsDeleteMarker);
        if (versions.Count == 0 && source.Samples.Count > 0)
        {
            versions = await source
                .Listing.ListAsync(prefix, RemoteListing.PageSize, cancellationToken)
                .Where(version => !version.IsDeleteMarker)
                .Take(1)
                .ToListAsync(cancellationToken);
        }

        if (settings.MayHaveLocks && source.Listing.HasVersions)
        {
            var mayReadLocks = await MayReadAsync("retention") && await MayReadAsync("legal-hold");
            if (!mayReadLocks)
            {
                throw new InvalidDataException(
                    "The credentials cannot read Object Lock settings, so the copies would be unprotected. "
                        + "Grant s3:GetObjectRetention and s3:GetObjectLegalHold."
                );
            }
        }

        if (!await MayReadAsync("tagging"))
        {
            throw new InvalidDataException(
                "The credentials cannot read object tags. Grant s3:GetObjectTagging and s3:GetObjectVersionTagging."
            );
        }

        if (source.HasAcls && !await MayReadAsync("acl"))
        {
            source.HasAcls = false;
            run.Progress.NotPreserved(
                $"bucket {source.Name}: object ACLs",
                "The credentials cannot read object ACLs, so all copies are private. Grant s3:GetObjectAcl and s3:GetObjectVersionAcl."
            );
        }

        // The permission counts as granted if the request succeeds for any sampled version. If the source denies access to another version,
        // the error is reported when that version is copied.
        async Task<bool> MayReadAsync(string subresource) =>
            versions.Count == 0
            || await versions
                .ToAsyncEnumerable()
                .AnyAsync(
                    async (version, token) => await source.MayReadAsync(version, subresource, token),
                    cancellationToken
                );
    }

    private async Task CopyAsync(CancellationToken cancellationToken)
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
        var isConfirmed = _ledger.IsConfirmed;
        var recopies = _ledger.HasLateVersions;
        await run.ForEachKeyAsync(
            PlanAsync(cancellationToken),
            plan => RevisitAsync(plan, isConfirmed, recopies, cancellationToken),
            cancellationToken
        );
    }

    private static List<string> ListEarlySettings(RemoteSettings settings, SettingsResponse server)
    {
        var early = settings.Documents.Keys.Except(LateSettings, StringComparer.Ordinal).ToList();

        // An imported quota that the source has raised since must not keep the new data out.
        if (
            settings.Documents.ContainsKey(ImportedSetting.Quota)
            && server.Access?.ImportedSettings.Contains(ImportedSetting.Quota) == true
        )
        {
            early.Add(ImportedSetting.Quota);
        }

        return early;
    }

    private void ReportLocks()
    {
        hiddenLocks.Report(_progress);
        locks.Describe().ForEach(text => _progress.Report(count: null, "warning", $"bucket {mapping.Target}", text));
    }

    private async Task RevisitAsync(KeyPlan plan, bool isConfirmed, bool recopies, CancellationToken cancellationToken)
    {
        // A dry run has not made the copies of its first pass.
        var isComplete = plan.Versions.All(version =>
            version.State == VersionState.Present
            || IsSkipped(version)
            || (version.State == VersionState.Missing && run.Options.IsDryRun)
        );
        foreach (var version in plan.Versions.Where(IsSkipped))
        {
            isComplete &= await TryCopySkippedAsync(version, isConfirmed, recopies, cancellationToken);
        }

        foreach (var stored in DefersDeletions(plan) ? plan.Unlisted : [])
        {
            await ApplyDeletionAsync(plan, stored, isComplete, isDeferred: false, cancellationToken);
        }
    }

    private async Task<bool> TryCopySkippedAsync(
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
            _isIncomplete = _hasUnconfirmedDeletions = true;
            _progress.NotCopied(
                Subject(version.Source),
                "It was probably deleted locally, but that cannot be confirmed. Use --recopy-deleted to copy it."
            );
            return false;
        }

        var isCopied = await TryCopyAsync(version, cancellationToken);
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
        var isComplete = true;
        foreach (var version in plan.Versions)
        {
            var isAccounted = await ApplyVersionAsync(version, cancellationToken);
            _ledger.Add(version, isFailed: !isAccounted);
            isComplete &= isAccounted && !IsSkipped(version);
        }

        var isDeferred = DefersDeletions(plan);
        foreach (var stored in plan.Unlisted)
        {
            await ApplyDeletionAsync(plan, stored, isComplete, isDeferred, cancellationToken);
        }
    }

    /// <summary>
    /// Imports one version. Returns true if the target has the version afterward. Also returns true if a user appears to have deleted or
    /// overwritten an earlier copy in the target.
    /// </summary>
    private async Task<bool> ApplyVersionAsync(VersionPlan version, CancellationToken cancellationToken)
    {
        switch (version.State)
        {
            case VersionState.Present:
                await RefreshAsync(version, cancellationToken);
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
                return await TryCopyAsync(version, cancellationToken);
        }
    }

    /// <summary>
    /// Returns true if the first pass should skip a version that the target lacks, because a user may have deleted it from the target.
    /// </summary>
    private bool IsSkipped(VersionPlan version) =>
        version.State == VersionState.Missing && _ledger.Covers(version.Source) && !run.Options.RecopiesDeleted;

    private async Task<bool> TryCopyAsync(VersionPlan version, CancellationToken cancellationToken)
    {
        try
        {
            var losses = run.Options.IsDryRun
                ? await ForecastAsync(version, cancellationToken)
                : await _copier.CopyAsync(version, cancellationToken);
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
        run.Space.Add(request.Version, bucket);
        _copier.OnRetention(request.Version);
        return losses;
    }

    private async Task RefreshAsync(VersionPlan version, CancellationToken cancellationToken)
    {
        try
        {
            var (result, losses) = await _copier.RefreshAsync(version, run.Options.IsDryRun, cancellationToken);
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
                _ledger.AddDeletedAtSource(stored, isKept: true);
                _progress.Report(ImportCount.Failed, "not removed", subject, WouldHide);
                return;
            }

            if (reasonToKeep is null && !run.Options.IsDryRun)
            {
                await _copier.RemoveAsync(stored, cancellationToken);
            }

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

                return !isComplete ? "It is kept until the key's other versions are copied." : null;
            }
        }
        catch (Exception e) when (RemoteFailures.IsFailure(e, cancellationToken))
        {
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
