using BleepStore.Api.Operations.Import;

namespace BleepStore.Api.Maintenance.Import;

/// <summary>
/// Imports one bucket. It first applies the bucket settings that protect data, then plans and copies each key, and applies the
/// lifecycle rules last. Every step is atomic and can be repeated, so the command can be stopped at any point.
/// </summary>
internal sealed class BucketImport(ImportRun run, BucketMapping mapping, RemoteBucket source, TargetBucket target, SettingsResponse bucket)
{
    private static readonly string[] LateSettings = [ImportedSetting.Lifecycle, ImportedSetting.Logging, ImportedSetting.Quota];

    private readonly ImportMark _origin = ImportMark.ForSource(run.Source.Address, mapping.Source);
    private readonly VersionCopier _copier = new(source, target, run.Retries, ImportMark.ForSource(run.Source.Address, mapping.Source), bucket);
    private readonly ImportLedger _ledger = new(bucket.Checkpoint);
    private readonly ImportProgress _progress = run.Progress;
    private bool _isIncomplete;
    private bool _hasUnconfirmedDeletions;

    /// <summary>Copies the bucket, and returns the step that applies its remaining settings.</summary>
    public static async Task<Func<Task>> RunAsync(ImportRun run, BucketMapping mapping, CancellationToken cancellationToken)
    {
        // Write nothing to the target before verifying that the source can be read.
        var source = await RemoteBucket.OpenAsync(run.Source, run.Retries, mapping.Source, mapping.Prefix, cancellationToken);
        var target = new TargetBucket(run.Target, run.Retries, mapping.Target);
        var settings = await RemoteSettings.ReadAsync(source, mapping.Target, await target.IsMinioModeAsync(cancellationToken), cancellationToken);
        await CheckPermissionsAsync(run, source, settings, mapping.Prefix, cancellationToken);
        settings.Losses.ForEach(loss => run.Progress.NotPreserved(Subject(loss.Title), loss.Reason));
        settings.Translations.ForEach(translation => run.Progress.Report(null, "translated", Subject(translation.Title), translation.Change));
        if (settings.IsQuotaUnknown)
        {
            run.Progress.Report(null, "not checked", Subject("quota"), "MinIO reports a quota only to credentials with admin:GetBucketQuota.");
        }

        var scope = ImportMark.Digest(run.Source.Address, mapping.Source, mapping.Prefix);
        var import = new BucketImport(run, mapping, source, target, await ApplyAsync(settings.Documents.Keys.Except(LateSettings, StringComparer.Ordinal), checkpoint: null));
        await import.CopyAsync(cancellationToken);

        // A checkpoint tells later runs which versions were imported. When a version is missing from the target, this run may be unable to
        // tell whether a user deleted the version there or it was never imported. Save no checkpoint in that case, because later runs would
        // treat the version as imported and report success without copying it.
        await ApplyAsync([], import._hasUnconfirmedDeletions ? null : import._ledger.ToCheckpoint(scope));
        return async () =>
        {
            var late = LateSettings.Where(settings.Documents.ContainsKey).ToList();
            if (import._isIncomplete && settings.Documents.GetValueOrDefault(ImportedSetting.Lifecycle) is not null)
            {
                late.Remove(ImportedSetting.Lifecycle);
                run.Progress.NotPreserved(Subject("lifecycle rules"), "The rules are applied only after a run that copies every version.");
            }

            await ApplyAsync(late, checkpoint: null);
        };

        string Subject(string title) => $"bucket {mapping.Source}: {title}";

        async Task<SettingsResponse> ApplyAsync(IEnumerable<string> names, ImportCheckpoint? checkpoint)
        {
            var documents = names.ToDictionary(name => name, name => settings.Documents[name], StringComparer.Ordinal);
            var request = new SettingsRequest(
                ImportMark.Digest(run.Source.Address, mapping.Source), documents, settings.IsRestricted, run.Options.IsDryRun, scope, checkpoint, mapping.IsTargetNamed);
            var response = await target.ApplyAsync(request, cancellationToken);
            foreach (var result in response.Results)
            {
                run.Progress.Report(result.IsLost ? ImportCount.Failed : null, result.IsLost ? "not preserved" : "kept", Subject(ImportedSetting.Get(result.Name).Title), result.Reason);
            }

            return response;
        }
    }

    // Check permissions up front. If the credentials cannot read tags or Object Lock settings, S3 silently omits them from its responses.
    private static async Task CheckPermissionsAsync(ImportRun run, RemoteBucket source, RemoteSettings settings, string prefix, CancellationToken cancellationToken)
    {
        var versions = source.Samples.FindAll(version => !version.IsDeleteMarker);
        if (versions.Count == 0 && source.Samples.Count > 0)
        {
            versions = await source.Listing.ListAsync(prefix, RemoteListing.PageSize, cancellationToken).Where(version => !version.IsDeleteMarker).Take(1).ToListAsync(cancellationToken);
        }

        if (settings.MayHaveLocks && source.Listing.HasVersions && !(await MayReadAsync("retention") && await MayReadAsync("legal-hold")))
        {
            throw new InvalidDataException("The credentials cannot read Object Lock settings, so the copies would be unprotected. Grant s3:GetObjectRetention and s3:GetObjectLegalHold.");
        }

        if (!await MayReadAsync("tagging"))
        {
            throw new InvalidDataException("The credentials cannot read object tags. Grant s3:GetObjectTagging and s3:GetObjectVersionTagging.");
        }

        if (source.HasAcls && !await MayReadAsync("acl"))
        {
            source.HasAcls = false;
            run.Progress.NotPreserved($"bucket {source.Name}: object ACLs", "The credentials cannot read them, so all versions are private. Grant s3:GetObjectAcl and s3:GetObjectVersionAcl.");
        }

        // One readable sample is enough. If access to an individual version is denied, that is reported when the version is copied.
        async Task<bool> MayReadAsync(string subresource) => versions.Count == 0
            || await versions.ToAsyncEnumerable().AnyAsync(async (version, token) => await source.MayReadAsync(version, subresource, token), cancellationToken);
    }

    private async Task CopyAsync(CancellationToken cancellationToken)
    {
        await run.ForEachKeyAsync(PlanAsync(cancellationToken), plan => ApplyPlanAsync(plan, cancellationToken), cancellationToken);
        if (!_ledger.HasSkipped)
        {
            return;
        }

        // The first pass skipped versions that are missing from the target, because a user may have deleted them there. ImportLedger
        // can confirm such deletions only after it has seen all keys. The second pass now copies or reports each skipped version.
        var (isConfirmed, recopies) = (_ledger.IsConfirmed, _ledger.HasLateVersions);
        await run.ForEachKeyAsync(PlanAsync(cancellationToken), async plan =>
        {
            foreach (var version in plan.Versions.Where(version => version.State == VersionState.Missing && _ledger.Covers(version.Source)))
            {
                if (isConfirmed)
                {
                    _progress.Report(ImportCount.KeptLocal, "deleted locally", Subject(version.Source), "It was imported earlier. Use --recopy-deleted to copy it again.");
                }
                else if (!recopies)
                {
                    _isIncomplete = _hasUnconfirmedDeletions = true;
                    _progress.NotCopied(Subject(version.Source), "It was probably deleted locally, but that cannot be confirmed. Use --recopy-deleted to copy it.");
                }
                else if (!await TryCopyAsync(version, cancellationToken))
                {
                    _ledger.MarkFailed(version.Source);
                }
            }
        }, cancellationToken);
    }

    private IAsyncEnumerable<KeyPlan> PlanAsync(CancellationToken cancellationToken) => KeyJoin.JoinAsync(
            source.Listing.ListAsync(mapping.Prefix, RemoteListing.PageSize, cancellationToken),
            (prefix, pageSize) => bucket.Exists ? target.ListAsync(prefix, pageSize, cancellationToken) : AsyncEnumerable.Empty<StoredVersion>(),
            stored => stored.Key,
            mapping.Prefix,
            cancellationToken)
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

        foreach (var stored in plan.Unlisted)
        {
            await ApplyDeletionAsync(stored, isComplete, cancellationToken);
        }
    }

    /// <summary>Returns true if the target has the version, or if the target had it until a user deleted or overwrote it there.</summary>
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
                _progress.Report(ImportCount.KeptLocal, "kept", Subject(version.Source), "It was overwritten locally after an earlier import.");
                return true;
            case VersionState.Occupied:
                _isIncomplete = true;
                _progress.NotCopied(Subject(version.Source), "The target has an object that this import did not write. Delete that object to import the source's object.");
                return false;
            default:
                return await TryCopyAsync(version, cancellationToken);
        }
    }

    /// <summary>
    /// Returns true if the first pass should not copy a missing version, because a user may have deleted it from the target.
    /// </summary>
    private bool IsSkipped(VersionPlan version) => version.State == VersionState.Missing && _ledger.Covers(version.Source) && !run.Options.RecopiesDeleted;

    private async Task<bool> TryCopyAsync(VersionPlan version, CancellationToken cancellationToken)
    {
        try
        {
            var losses = run.Options.IsDryRun ? (await _copier.DescribeAsync(version, cancellationToken)).Losses : await _copier.CopyAsync(version, cancellationToken);
            Count(version, ImportCount.Copied, losses);
            return true;
        }
        catch (Exception e) when (ImportRetries.IsFailure(e, cancellationToken))
        {
            _isIncomplete = true;
            _progress.NotCopied(Subject(version.Source), ImportRetries.Describe(e));
            return false;
        }
    }

    private async Task RefreshAsync(VersionPlan version, CancellationToken cancellationToken)
    {
        try
        {
            var (result, losses) = await _copier.RefreshAsync(version, run.Options.IsDryRun, cancellationToken);
            Count(version, result, losses);
        }
        catch (Exception e) when (ImportRetries.IsFailure(e, cancellationToken))
        {
            // The update failed, so the imported version may lack a lock or tag that protects it from a lifecycle rule. Mark the import as
            // incomplete, so that the lifecycle rules are not applied.
            _isIncomplete = true;
            _progress.NotPreserved(Subject(version.Source), $"The copy could not be brought up to date. {ImportRetries.Describe(e)}");
        }
    }

    /// <summary>Handles an imported version that is missing from the source's listing. If the source confirms the deletion, reports or removes the copy.</summary>
    /// <param name="isComplete">
    /// Whether the target has the key's other versions. If false, this version may be the only data that the target has for the key.
    /// </param>
    private async Task ApplyDeletionAsync(StoredVersion stored, bool isComplete, CancellationToken cancellationToken)
    {
        var subject = ImportProgress.Subject(mapping.Source, stored.Key, stored.VersionId);
        try
        {
            if (!await source.IsAbsentAsync(stored.Key, stored.VersionId, stored.IsDeleteMarker, cancellationToken))
            {
                return;
            }

            var reasonToKeep = ImportMark.Parse(stored.Mark)?.Server != _origin.Server ? "It was imported from another address, so --delete does not remove it."
                : !run.Options.Deletes ? "Use --delete to remove it."
                : !isComplete ? "It is kept until the key's other versions are copied."
                : null;
            if (reasonToKeep is null && !run.Options.IsDryRun)
            {
                await _copier.RemoveAsync(stored, cancellationToken);
            }

            _ledger.AddDeletedAtSource(stored, isKept: reasonToKeep is not null);
            _progress.Report(
                reasonToKeep is null ? ImportCount.Removed : ImportCount.DeletedAtSource,
                "deleted at the source",
                subject,
                reasonToKeep ?? (run.Options.IsDryRun ? "It would be removed." : "It was removed."));
        }
        catch (Exception e) when (ImportRetries.IsFailure(e, cancellationToken))
        {
            _progress.Report(ImportCount.Failed, "not removed", subject, ImportRetries.Describe(e));
        }
    }

    private void Count(VersionPlan version, ImportCount result, List<string> losses)
    {
        _progress.Add(result);
        _progress.Add(ImportCount.Bytes, result == ImportCount.Copied ? version.Source.Size : 0);
        losses.ForEach(loss => _progress.NotPreserved(Subject(version.Source), loss));
    }

    private string Subject(RemoteVersion version) => ImportProgress.Subject(mapping.Source, version.Key, version.VersionId);
}
