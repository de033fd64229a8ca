using BleepStore.Metadata.Records;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Rules.Acl;
using BleepStore.S3.Rules.Copies;
using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Import;

/// <summary>
/// Asks a source, with a few anonymous requests, whether its public policy and ACLs have an effect, and removes those that have none. No
/// setting of a bucket shows AWS's Block Public Access for an account, or that a server only stores ACLs. Thread-safe.
/// </summary>
/// <param name="targetServesKms">True if the target serves public SSE-KMS objects to anonymous clients, as only MinIO mode does.</param>
internal sealed class AnonymousProbe(
    ImportRun run,
    BucketMapping mapping,
    RemoteBucket source,
    RemoteSettings settings,
    bool targetServesKms
)
{
    private const int MaxPrefixes = 4;
    private const int MaxAttempts = 3;

    private readonly Dictionary<(int Attempt, bool IsLatest, bool UsesKms), Task<bool?>> _aclAnswers = [];
    private readonly HashSet<string> _notes = new(StringComparer.Ordinal);
    private readonly Lock _lock = new();
    private PublicAccess? _certain;
    private bool _doubtsGrants;
    private Task<bool?>? _kmsAnswer;

    /// <summary>Removes the public statements and bucket grants that the source does not honor from the settings. Call this first.</summary>
    public async Task AdjustSettingsAsync(CancellationToken cancellationToken)
    {
        if (source.Endpoint.IsDrives || source.Samples.Count == 0)
        {
            return;
        }

        var certain = Predict();
        var listing = certain.FindListing();
        var list = new S3Call(HttpMethod.Get, source.Name, null, ("list-type", "2"), ("max-keys", "1"));
        var refusesListing = IsAnonymous(listing) && await AskAsync(list, cancellationToken) == false;
        if (refusesListing && listing.HasFlag(PublicThrough.Acl))
        {
            var acl = ImportedAcl.Parse(settings.Documents[ImportedSetting.Acl], "");
            settings.Documents[ImportedSetting.Acl] = ImportedAcl.Format(AclRules.WithoutPublic(acl), "");
            NoteRefusal("its bucket ACL allows", "put that ACL on the bucket");
        }

        var refusesPolicy = refusesListing && listing.HasFlag(PublicThrough.Policy);
        if (refusesPolicy || await RefusesPolicyAsync(certain, cancellationToken))
        {
            var policy = settings.Documents[ImportedSetting.Policy]!;
            settings.Documents[ImportedSetting.Policy] = CopiedPolicies.WithoutPublic(policy);
            NoteRefusal("its bucket policy allows", "put the source's policy on the bucket");
        }

        // Only BleepStore says whether it honors ACLs.
        _doubtsGrants =
            settings.Access is null && !mapping.AcceptsDifferences && settings.ToScope(mapping.Target).HonorsPublicAcls;
        if (settings.Documents.GetValueOrDefault(ImportedSetting.Acl) is { } document)
        {
            var acl = WithoutDoubtfulGrants(ImportedAcl.Parse(document, ""));
            settings.Documents[ImportedSetting.Acl] = ImportedAcl.Format(acl, "");
        }

        _certain = Predict();
        await NoteHiddenGrantAsync(cancellationToken);
    }

    /// <summary>Returns a version without the public grants that the source does not honor, or may not.</summary>
    public async Task<ObjectRecord> AdjustAsync(
        RemoteVersion listed,
        ObjectRecord version,
        CancellationToken cancellationToken
    )
    {
        version = version with { Acl = WithoutDoubtfulGrants(version.Acl) };

        // If the policy publishes the version too, a response says nothing about its ACL.
        if (!AclRules.IsPublic(version.Acl) || _certain?.Find(version, listed.IsLatest) != PublicThrough.Acl)
        {
            return version;
        }

        bool? isServed = null;
        for (var attempt = 0; attempt < MaxAttempts && isServed is null; attempt++)
        {
            isServed = await AskOnceAsync(attempt, listed, UsesKms(version), cancellationToken);
        }

        if (isServed != false)
        {
            return version;
        }

        NoteRefusal("the ACLs of its objects allow", $"run 'bleepstore bucket public add {mapping.Target}[/FOLDER]'");
        return version with { Acl = AclRules.WithoutPublic(version.Acl) };
    }

    /// <summary>Returns whether the source refuses an SSE-KMS version although its policy publishes the key, as AWS does.</summary>
    public async Task<bool> RefusesEncryptedAsync(
        RemoteVersion listed,
        ObjectRecord version,
        CancellationToken cancellationToken
    )
    {
        if (!UsesKms(version) || _certain?.Find(version, listed.IsLatest).HasFlag(PublicThrough.Policy) != true)
        {
            return false;
        }

        Task<bool?> answer;
        lock (_lock)
        {
            _kmsAnswer ??= AskAsync(GetWithKey(listed), cancellationToken);
            answer = _kmsAnswer;
        }

        return await answer == false;
    }

    private static bool IsAnonymous(PublicThrough access) =>
        (access & (PublicThrough.Policy | PublicThrough.Acl)) != PublicThrough.None;

    // AWS serves no SSE-KMS object to an anonymous client, so such a refusal says nothing about other objects.
    private static bool UsesKms(ObjectRecord version) => version.Encryption?.Mode == EncryptionMode.SseKms;

    private static bool IsCurrentObject(RemoteVersion version) => version is { IsLatest: true, IsDeleteMarker: false };

    private static bool IsDoubtful(AclGrant grant) =>
        grant.Grantee == AclRules.AuthenticatedUsers
        || grant is { Grantee: AclRules.AllUsers, Permission: not AclPermission.Read };

    /// <summary>Removes the public grants that no anonymous read can test. Full control for everyone becomes read access.</summary>
    private AccessControlList WithoutDoubtfulGrants(AccessControlList acl)
    {
        if (!_doubtsGrants || !acl.Grants.Any(IsDoubtful))
        {
            return acl;
        }

        Note(
            "note",
            "An ACL grants access to all authenticated users, or more than read access to everyone. The source may not honor such grants, "
                + $"so they are not copied. To copy them, pass --accept-differences {mapping.Source}."
        );
        var grants = acl.Grants.Select(grant =>
            grant is { Grantee: AclRules.AllUsers, Permission: AclPermission.FullControl }
                ? grant with
                {
                    Permission = AclPermission.Read,
                }
                : grant
        );
        return acl with { Grants = [.. grants.Where(grant => !IsDoubtful(grant)).Distinct()] };
    }

    private PublicAccess Predict() =>
        PublicAccess.Unconditional(
            settings.ToScope(mapping.Target),
            usesTls: source.Endpoint.Address.StartsWith("https:", StringComparison.Ordinal),
            run.Time.GetUtcNow()
        );

    private Task<bool?> AskOnceAsync(
        int attempt,
        RemoteVersion listed,
        bool usesKms,
        CancellationToken cancellationToken
    )
    {
        lock (_lock)
        {
            var kind = (attempt, listed.IsLatest, usesKms);
            if (!_aclAnswers.TryGetValue(kind, out var answer))
            {
                answer = AskAsync(usesKms && targetServesKms ? GetWithKey(listed) : Head(listed), cancellationToken);
                _aclAnswers[kind] = answer;
            }

            return answer;
        }
    }

    private async Task<bool> RefusesPolicyAsync(PublicAccess certain, CancellationToken cancellationToken)
    {
        foreach (var prefix in certain.PublicPrefixes.Take(MaxPrefixes))
        {
            var sample = await FindPublishedAsync(certain, prefix, cancellationToken);
            if (sample is not null && await AskAsync(Head(sample), cancellationToken) == false)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Finds an object that the policy publishes. Prefers one that no ACL publishes too.</summary>
    private async Task<RemoteVersion?> FindPublishedAsync(
        PublicAccess certain,
        string prefix,
        CancellationToken cancellationToken
    )
    {
        RemoteVersion? found = null;
        var candidates = source
            .Listing.ListAsync(
                mapping.Prefix.StartsWith(prefix, StringComparison.Ordinal) ? mapping.Prefix : prefix,
                RemoteListing.PageSize,
                cancellationToken
            )
            .Take(RemoteListing.PageSize)
            .Where(listed => IsCurrentObject(listed) && IsAnonymous(certain.Find(listed.ToRecord(), isCurrent: true)))
            .Take(MaxAttempts);
        try
        {
            await foreach (var listed in candidates)
            {
                var version = await TryDescribeAsync(listed, cancellationToken);
                var access =
                    version is null || UsesKms(version) ? PublicThrough.None : certain.Find(version, isCurrent: true);
                if (access == PublicThrough.Policy)
                {
                    return listed;
                }

                found = access.HasFlag(PublicThrough.Policy) ? listed : found;
            }
        }
        catch (Exception e) when (RemoteFailures.IsFailure(e, cancellationToken))
        {
            // The credentials may list only the prefix of the import.
        }

        return found;
    }

    private async Task NoteHiddenGrantAsync(CancellationToken cancellationToken)
    {
        var predicted = new PublicAccess(settings.ToScope(mapping.Target), accountId: "", run.Time.GetUtcNow());
        var sample = source.Samples.Find(listed => IsCurrentObject(listed) && IsPrivate(listed.ToRecord()));
        if (sample is null || await AskAsync(Head(sample), cancellationToken, isOptional: true) != true)
        {
            return;
        }

        if (await TryDescribeAsync(sample, cancellationToken) is { } version && IsPrivate(version))
        {
            Note(
                "note",
                $"The source serves objects such as {sample.Key} to anonymous clients, through a setting that cannot be copied. "
                    + $"To publish the copies, run 'bleepstore bucket public add {mapping.Target}[/FOLDER]' after the last import."
            );
        }

        bool IsPrivate(ObjectRecord record) => !IsAnonymous(predicted.Find(record, isCurrent: true));
    }

    private async Task<ObjectRecord?> TryDescribeAsync(RemoteVersion listed, CancellationToken cancellationToken)
    {
        try
        {
            var headers = await source.HeadAsync(listed, partNumber: null, cancellationToken);
            return await source.DescribeAsync(listed, headers, trustsTagCount: true, cancellationToken);
        }
        catch (Exception e) when (RemoteFailures.IsFailure(e, cancellationToken))
        {
            // The copy of the version reports the failure.
            return null;
        }
    }

    private S3Call Head(RemoteVersion version) =>
        new(HttpMethod.Head, source.Name, version.Key, ("versionId", version.IsLatest ? null : version.VersionId));

    // A server can answer HEAD without the key.
    private S3Call GetWithKey(RemoteVersion version) => Head(version) with { Method = HttpMethod.Get };

    /// <summary>Returns whether the source serves a request without credentials, or null if it gives no answer.</summary>
    private async Task<bool?> AskAsync(S3Call call, CancellationToken cancellationToken, bool isOptional = false)
    {
        try
        {
            using var response = await source.Endpoint.Line.RunWhileThrottledAsync(
                () => source.Endpoint.SendAsync(call with { IsAnonymous = true }, cancellationToken),
                cancellationToken
            );
            return true;
        }
        catch (S3CallException e) when (e.IsRefusal)
        {
            // A server may hide a private object behind 404, and a proxy may redirect to its sign-in page.
            return false;
        }
        catch (Exception e) when (RemoteFailures.IsFailure(e, cancellationToken))
        {
            if (!isOptional)
            {
                Note(
                    "not checked",
                    "The source did not answer an anonymous request, so its settings decide what is public here."
                );
            }

            return null;
        }
    }

    private void NoteRefusal(string grant, string remedy) =>
        Note(
            "note",
            $"The source refuses the anonymous access that {grant}, so that access is not copied. To publish the data, {remedy} after the last import."
        );

    private void Note(string kind, string text)
    {
        lock (_lock)
        {
            if (_notes.Add(text))
            {
                run.Progress.Report(count: null, kind, $"bucket {mapping.Source}: access", text);
            }
        }
    }
}
