using BleepStore.S3.Operations.Import;
using BleepStore.S3.Rules.Copies;
using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Import;

/// <summary>
/// Imports one bucket in four stages: it reviews the source without writing, applies the bucket settings that protect data, copies the
/// versions, and then applies the lifecycle rules, access logging and quota.
/// </summary>
/// <param name="server">The target before the import.</param>
internal sealed class ImportStages(
    ImportRun run,
    BucketMapping mapping,
    RemoteBucket source,
    TargetBucket target,
    RemoteSettings settings,
    SettingsResponse server
)
{
    private static readonly string[] LateSettings =
    [
        ImportedSetting.Lifecycle,
        ImportedSetting.Logging,
        ImportedSetting.Quota,
    ];

    private readonly string _scope = ImportMark.Digest(run.Source.Address, mapping.Source, mapping.Prefix);

    /// <summary>Copies the bucket. Returns a callback that applies the lifecycle rules, access logging and quota.</summary>
    public static async Task<Func<Task>> RunAsync(
        ImportRun run,
        BucketMapping mapping,
        CancellationToken cancellationToken
    )
    {
        var source = await RemoteBucket.OpenAsync(run.Source, mapping.Source, mapping.Prefix, cancellationToken);
        var target = new TargetBucket(run.Target, mapping.Target);
        var server = await target.DescribeTargetAsync(cancellationToken);
        var settings = await RemoteSettings.ReadAsync(source, mapping.Target, server, cancellationToken);
        run.NoteSource(source);
        source.DecodesMetadata = !(source.IsMinio && server.IsMinioMode);
        return await new ImportStages(run, mapping, source, target, settings, server).CopyAsync(cancellationToken);
    }

    private async Task<Func<Task>> CopyAsync(CancellationToken cancellationToken)
    {
        await CheckPermissionsAsync(cancellationToken);
        ReportSettings();
        var probe = new AnonymousProbe(run, mapping, source, settings, targetServesKms: server.IsMinioMode);
        await probe.AdjustSettingsAsync(cancellationToken);
        var early = SelectEarlySettings();
        var preview = await PreviewAsync(early.Keys, cancellationToken);
        RequireDenials(preview);

        // Imported rules that the source has changed must not expire what this run brings back. The new ones follow after the copy.
        if (WasImported(ImportedSetting.Lifecycle) && RulesOf(server) is { } rules && rules != RulesOf(preview))
        {
            early[ImportedSetting.Lifecycle] = null;
        }

        var applied = await ApplyAsync(CreateRequest(early), cancellationToken);
        var review = ImportReview.Create(settings, target, applied, run.Time.GetUtcNow());
        var gate = new ImportGate(mapping, review, new HiddenLocks(source, settings), probe, run.Progress);
        var locks = new CopiedLocks(run.Options.IsDryRun);
        var expirations = new LocalExpirations(run, source, target, preview);
        var import = new BucketImport(run, mapping, source, target, applied, review, gate, probe, expirations, locks);
        try
        {
            await import.CopyAsync(cancellationToken);
        }
        finally
        {
            gate.Report();
            locks
                .Describe()
                .ForEach(text => run.Progress.Report(count: null, "warning", $"bucket {mapping.Target}", text));
        }

        await ApplyAsync(CreateRequest([]) with { Checkpoint = import.GetCheckpoint(_scope) }, cancellationToken);
        return () => ApplyAsync(CreateRequest(SelectLateSettings(applied, import.IsIncomplete)), cancellationToken);
    }

    // Check permissions up front. If the credentials cannot read tags or Object Lock settings, S3 silently omits them from its responses.
    private async Task CheckPermissionsAsync(CancellationToken cancellationToken)
    {
        var versions = source.Samples.FindAll(version => !version.IsDeleteMarker);
        if (versions.Count == 0 && source.Samples.Count > 0)
        {
            versions = await source
                .Listing.ListAsync(mapping.Prefix, RemoteListing.PageSize, cancellationToken)
                .Where(version => !version.IsDeleteMarker)
                .Take(1)
                .ToListAsync(cancellationToken);
        }

        if (settings.MayHaveLocks && source.Listing.HasVersions && !mapping.AcceptsDifferences)
        {
            var mayReadLocks = await MayReadAsync("retention") && await MayReadAsync("legal-hold");
            if (!mayReadLocks)
            {
                throw new InvalidDataException(
                    "The credentials cannot read Object Lock settings, so the copies would be unprotected. "
                        + $"Grant s3:GetObjectRetention and s3:GetObjectLegalHold, or pass --accept-differences {mapping.Source}."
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

    private static string? RulesOf(SettingsResponse bucket) =>
        bucket.Access?.Settings.GetValueOrDefault(ImportedSetting.Lifecycle);

    /// <summary>Asks what the bucket would be like with these settings and the source's lifecycle rules. Writes nothing.</summary>
    private Task<SettingsResponse> PreviewAsync(IEnumerable<string> names, CancellationToken cancellationToken)
    {
        var documents = Select(names.Append(ImportedSetting.Lifecycle).Where(settings.Documents.ContainsKey));
        return target.ApplyAsync(CreateRequest(documents) with { IsDryRun = true }, cancellationToken);
    }

    private void ReportSettings()
    {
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
    }

    /// <summary>Stops the import of the bucket if a Deny of the source would not protect the copies.</summary>
    private void RequireDenials(SettingsResponse preview)
    {
        if (string.Join(' ', ListLostDenials(preview)) is not { Length: > 0 } problems)
        {
            return;
        }

        if (mapping.AcceptsDifferences)
        {
            run.Progress.ReportDifference(isAccepted: true, "not preserved", Subject("policy"), problems);
            return;
        }

        var causes = preview.Results.Where(result => result is { Name: ImportedSetting.Policy, IsLost: true });
        throw new InvalidDataException(
            $"{problems} {string.Concat(causes.Select(cause => cause.Reason + ' '))}Nothing was copied. "
                + $"Give bucket {mapping.Target} a policy with the source's Denies for the users here, or pass --accept-differences {mapping.Source}."
        );
    }

    private string[] ListLostDenials(SettingsResponse preview)
    {
        if (!settings.Documents.TryGetValue(ImportedSetting.Policy, out var policy))
        {
            // MinIO applies a bucket policy only to anonymous requests, and the copies of such a bucket are private.
            return source.IsMinio || source.Endpoint.IsDrives
                ? []
                :
                [
                    "The bucket policy could not be read, and may have a Deny. The credentials need s3:GetBucketPolicy.",
                ];
        }

        string[] unreviewed = ["The target server runs an earlier release, which cannot tell whether a Deny applies."];
        return preview.LostDenials ?? (CopiedPolicies.MayDeny(policy) ? unreviewed : []);
    }

    private Dictionary<string, string?> SelectEarlySettings()
    {
        var early = settings.Documents.Keys.Except(LateSettings, StringComparer.Ordinal).ToList();

        // An imported quota that the source has raised since must not keep the new data out.
        if (settings.Documents.ContainsKey(ImportedSetting.Quota) && WasImported(ImportedSetting.Quota))
        {
            early.Add(ImportedSetting.Quota);
        }

        return Select(early);
    }

    private Dictionary<string, string?> SelectLateSettings(SettingsResponse applied, bool isIncomplete)
    {
        var late = Select(LateSettings.Where(settings.Documents.ContainsKey));
        if (applied.Access is { AwaitsDefaultQuota: true })
        {
            // Without a quota of the source, a new bucket gets the server's default.
            late.TryAdd(ImportedSetting.Quota, null);
        }

        if (isIncomplete && late.GetValueOrDefault(ImportedSetting.Lifecycle) is not null)
        {
            late.Remove(ImportedSetting.Lifecycle);
            run.Progress.NotPreserved(
                Subject("lifecycle rules"),
                "Some versions were not copied or updated, so the rules were not applied. Fix those errors and run the import again."
            );
        }

        return late;
    }

    private bool WasImported(string setting) => server.Access?.ImportedSettings.Contains(setting) == true;

    private Dictionary<string, string?> Select(IEnumerable<string> names) =>
        names.ToDictionary(name => name, name => settings.Documents[name], StringComparer.Ordinal);

    private SettingsRequest CreateRequest(Dictionary<string, string?> documents) =>
        new(
            ImportMark.Digest(run.Source.Address, mapping.Source),
            documents,
            settings.IsRestricted,
            run.Options.IsDryRun,
            _scope,
            Checkpoint: null,
            mapping.IsTargetNamed
        )
        {
            PrincipalIds = settings.Access?.FindPrincipalIds(),
            AcceptsDifferences = mapping.AcceptsDifferences,
        };

    private async Task<SettingsResponse> ApplyAsync(SettingsRequest request, CancellationToken cancellationToken)
    {
        var response = await target.ApplyAsync(request, cancellationToken);
        foreach (var result in response.Results)
        {
            var subject = Subject(ImportedSetting.Get(result.Name).Title);
            if (result.IsLost)
            {
                var isAccepted = mapping.AcceptsDifferences && result.Name == ImportedSetting.Policy;
                run.Progress.ReportDifference(isAccepted, "not preserved", subject, result.Reason);
            }
            else
            {
                run.Progress.Report(null, "kept", subject, result.Reason);
            }
        }

        return response;
    }

    private string Subject(string title) => $"bucket {mapping.Source}: {title}";
}
