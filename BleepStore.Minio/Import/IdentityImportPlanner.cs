using System.Collections.Immutable;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Minio.Admin;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.QueryApi;
using BleepStore.S3.Operations.QueryApi.Iam;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Rules.Policies.Minio;

namespace BleepStore.Minio.Import;

/// <summary>Plans the import of an archive's policies, groups and users into one account.</summary>
internal sealed class IdentityImportPlanner(
    IdentityEditor identities,
    MinioKeys keys,
    IamArchive archive,
    string account,
    IamImportPlan plan
)
{
    private const string DenyAll =
        """{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":"*","Resource":"*"}]}""";
    private const int MaxRenamedPrefix = 100;

    private readonly Dictionary<(IdentityKind Kind, string Key), IdentityRecord> _local = [];
    private readonly HashSet<(IdentityKind Kind, string Key)> _claimed = [];
    private readonly Dictionary<string, string> _policyArns = new(StringComparer.Ordinal);
    private readonly Dictionary<string, List<string>> _memberships = new(StringComparer.Ordinal);
    private readonly Dictionary<string, string> _documents = new(StringComparer.Ordinal);
    private readonly HashSet<string> _reported = new(StringComparer.Ordinal);

    /// <summary>Whether the holders of MinIO's <c>consoleAdmin</c> and <c>diagnostics</c> get the matching server role.</summary>
    public bool GrantsRoles { get; init; }

    /// <summary>
    /// Translates a policy from MinIO's syntax to IAM's, and adds any differences to the plan's notes and problems. A policy that cannot be
    /// translated is replaced with one that denies everything, because skipping it could drop a Deny statement.
    /// </summary>
    public static string Translate(string text, string subject, IamImportPlan plan, MinioPolicyLimits? limits = null)
    {
        MinioPolicyTranslation translation;
        try
        {
            translation = MinioPolicyTranslator.TranslateIdentityPolicy(text, limits);
        }
        catch (PolicyException e)
        {
            translation = new(
                DenyAll,
                [],
                [
                    $"The policy cannot be translated, so it is replaced with a policy that denies everything. {e.Explain(text)}",
                ]
            );
        }

        plan.CountPolicy(
            translation.Document.Length
                + translation.Changes.Concat(translation.Losses).Sum(note => subject.Length + note.Length)
        );
        plan.Notes.AddRange(translation.Changes.Select(change => $"{subject}: {change}"));
        plan.Problems.AddRange(translation.Losses.Select(loss => $"{subject}: {loss}"));
        return translation.Document;
    }

    /// <summary>Plans creations and updates. Returns the users whose keys can be imported.</summary>
    public async Task<HashSet<string>> PlanAsync(CancellationToken cancellationToken)
    {
        foreach (var kind in (IdentityKind[])[IdentityKind.Policy, IdentityKind.Group, IdentityKind.User])
        {
            await foreach (var identity in identities.EnumerateAsync(account, kind, cancellationToken))
            {
                _local[KeyOf(kind, identity.Name)] = identity;
            }
        }

        PlanPolicies();
        PlanGroups();
        var users = new HashSet<string>(StringComparer.Ordinal);
        foreach (var (name, user) in Sorted(archive.Users))
        {
            if (await FindUserProblemAsync(name, user, cancellationToken) is { } problem)
            {
                plan.Problems.Add($"user {name}: Not imported. {problem}");
                continue;
            }

            users.Add(name);
            Plan(
                IamImportPhase.Users,
                IdentityEditor.NewRecord(account, IdentityKind.User, name) with
                {
                    IsDisabled = user?.Status != "enabled",
                    AttachedPolicies = PoliciesOf($"user {name}", archive.UserMappings?.GetValueOrDefault(name)),
                    Groups = [.. _memberships.GetValueOrDefault(name) ?? []],
                }
            );
        }

        return users;
    }

    /// <summary>Reports or deletes identities that were imported earlier but are no longer in the archive.</summary>
    public async Task PlanDeletionsAsync(bool delete, CancellationToken cancellationToken)
    {
        var unclaimed = _local.Where(pair => !_claimed.Contains(pair.Key)).Select(pair => pair.Value);
        foreach (
            var identity in unclaimed.Where(identity =>
                identity.Directory is null && IamImportMark.IsImported(identity)
            )
        )
        {
            var subject = SubjectOf(identity);
            if (
                !IamImportMark.IsUnmodified(identity)
                || await identities
                    .EnumerateKeysAsync(identity, cancellationToken)
                    .AnyAsync(key => !key.IsImported, cancellationToken)
            )
            {
                plan.Problems.Add($"{subject}: Deleted at the source, but kept because it was changed on this server.");
            }
            else if (!delete)
            {
                plan.Problems.Add($"{subject}: Deleted at the source. Add --delete to delete it from this server.");
            }
            else
            {
                var phase =
                    identity.Kind == IdentityKind.User ? IamImportPhase.DeleteUsers
                    : identity.Kind == IdentityKind.Group ? IamImportPhase.DeleteGroups
                    : IamImportPhase.DeletePolicies;
                plan.Add(phase, subject, isNew: false, token => DeleteAsync(identity, token));
            }
        }
    }

    private static IEnumerable<KeyValuePair<string, T>> Sorted<T>(Dictionary<string, T>? items) =>
        (items ?? []).OrderBy(pair => pair.Key, StringComparer.Ordinal);

    private static (IdentityKind Kind, string Key) KeyOf(IdentityKind kind, string name) =>
        (kind, IdentityRecord.KeyOf(name));

    private static string SubjectOf(IdentityRecord identity) =>
        $"{IamConventions.NameOf(identity.Kind)} {identity.Name}";

    private void PlanPolicies()
    {
        foreach (var (name, policy) in Sorted(archive.Policies))
        {
            var source = policy.GetRawText();
            var document = Translate(source, $"policy {name}", plan);
            var record = NewNamedRecord(IdentityKind.Policy, name, document) with
            {
                Document = document,
                SourceDocument = source == document ? null : source,
            };
            _policyArns[name] = IdentityArn.Of(
                _local.GetValueOrDefault(KeyOf(IdentityKind.Policy, record.Name)) ?? record
            );
            _documents[name] = document;
            Plan(IamImportPhase.Policies, record);
        }
    }

    private void PlanGroups()
    {
        foreach (var (name, group) in Sorted(archive.Groups))
        {
            var record = NewNamedRecord(IdentityKind.Group, name, document: null) with
            {
                IsDisabled = group?.Status != "enabled",
                AttachedPolicies = PoliciesOf($"group {name}", archive.GroupMappings?.GetValueOrDefault(name)),
            };
            Plan(IamImportPhase.Groups, record);
            foreach (var member in (group?.Members ?? []).OfType<string>().Distinct(StringComparer.Ordinal))
            {
                _memberships.TryAdd(member, []);
                _memberships[member].Add(record.Name);
            }
        }
    }

    // If IAM rejects the name of a group or policy, or the name is taken, derive a replacement name that is the same in every import.
    // Renaming is safe, because S3 clients do not refer to groups or policies by name.
    private IdentityRecord NewNamedRecord(IdentityKind kind, string name, string? document)
    {
        var renamed =
            string.Concat(name.Take(MaxRenamedPrefix).Select(c => char.IsAsciiLetterOrDigit(c) ? c : '-'))
            + "-"
            + IamImportMark.Hash(name)[..12];
        var isAvailable =
            IamNames.IsName(name, IamLimits.MaxName)
            && !_claimed.Contains(KeyOf(kind, name))
            && !_local.ContainsKey(KeyOf(kind, renamed))
            && (
                _local.GetValueOrDefault(KeyOf(kind, name)) is not { } local
                || (
                    local.Name == name
                    && local.Directory is null
                    && (IamImportMark.IsImported(local) || (document is not null && local.Document == document))
                )
            );
        if (!isAvailable)
        {
            plan.Notes.Add(
                $"{IamConventions.NameOf(kind)} {name}: Renamed to {renamed}, because the name is taken or is not a valid IAM name."
            );
        }

        return IdentityEditor.NewRecord(account, kind, isAvailable ? name : renamed);
    }

    /// <summary>Returns the names that <see cref="PlanAsync"/> has given to identities of a kind.</summary>
    public HashSet<string> NamesOf(IdentityKind kind) =>
        _claimed
            .Where(claim => claim.Kind == kind)
            .Select(claim => claim.Key)
            .ToHashSet(StringComparer.OrdinalIgnoreCase);

    /// <summary>Returns the ARNs that a mapping's policies have after the import.</summary>
    public ImmutableArray<string> PoliciesOf(string subject, IamArchive.Mapping? mapping)
    {
        var names = (mapping?.Policy ?? "")
            .Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)
            .Distinct(StringComparer.Ordinal)
            .ToArray();
        plan.Notes.AddRange(
            names
                .Where(name => !_policyArns.ContainsKey(name))
                .Select(name => $"{subject}: Ignored the policy {name}, which does not exist at the source.")
        );
        var known = names.Where(_policyArns.ContainsKey).ToArray();
        return [.. known.Select(name => _policyArns[name]), .. known.Select(PlanRole).OfType<string>()];
    }

    /// <summary>Returns the ARN of the server role that goes with a policy, or null. Reports the policy's lost permissions once.</summary>
    private string? PlanRole(string name)
    {
        var role = GrantsRoles ? MinioRoles.FindArn(name, _documents[name]) : null;
        if (!_reported.Add(name))
        {
            return role;
        }

        var lost = MinioRoles.ListUnsupported(_documents[name]).ToList();
        if (role is not null)
        {
            lost.Remove(ServerRoles.TraceAction);
            plan.Notes.Add(
                $"policy {name}: Its holders also get {ServerRoles.Describe(ManagedPolicy.RoleOf(role))}, which shows the object names of every account."
            );
        }

        foreach (var action in lost)
        {
            // A role or a wildcard keeps all that this server offers. Reporting the rest as a problem would make every import fail.
            var report =
                role is not null || action.Contains('*', StringComparison.Ordinal) ? plan.Notes : plan.Problems;
            report.Add($"policy {name}: {DescribeLoss(action)}");
        }

        return role;
    }

    private static string DescribeLoss(string action) =>
        action.Contains('*', StringComparison.Ordinal)
            ? $"{action} allows only the mc admin commands that BleepStore has. admin:ServerTrace needs a server role. See docs/operate/team.md."
            : $"{action} is not kept. To let someone see or operate the server, grant a server role. See docs/operate/team.md.";

    private async Task<string?> FindUserProblemAsync(
        string name,
        IamArchive.User? user,
        CancellationToken cancellationToken
    )
    {
        var local = _local.GetValueOrDefault(KeyOf(IdentityKind.User, name));
        if (!AccessKeys.IsAccessKey(name))
        {
            return $"The name must be {AccessKeys.AllowedAccessKeys}.";
        }

        if (!MinioKeys.IsSecret(user?.SecretKey ?? ""))
        {
            return $"The secret key must be {MinioKeys.AllowedSecrets}.";
        }

        if (_claimed.Contains(KeyOf(IdentityKind.User, name)) || (local is not null && local.Name != name))
        {
            return "The name differs from another user's name only in case.";
        }

        if (local is not null && (local.Directory is not null || !IamImportMark.IsImported(local)))
        {
            return "A user with this name exists on this server and was not created by an import.";
        }

        if (
            await keys.FindAsync(name, cancellationToken) is { } key
            && (key.IsAccountRoot || key.AccountId != account || key.PrincipalId != name)
        )
        {
            return "The access key belongs to another identity on this server.";
        }

        return null;
    }

    private void Plan(IamImportPhase phase, IdentityRecord wanted)
    {
        _claimed.Add(KeyOf(wanted.Kind, wanted.Name));
        if (_local.GetValueOrDefault(KeyOf(wanted.Kind, wanted.Name)) is not { } local)
        {
            plan.Add(phase, SubjectOf(wanted), isNew: true, token => CreateAsync(wanted, token));
        }
        else if (IamImportMark.StateOf(local) == IamImportMark.StateOf(wanted))
        {
            plan.Unchanged++;
        }
        else if (IamImportMark.IsUnmodified(local))
        {
            plan.Add(phase, SubjectOf(wanted), isNew: false, token => UpdateAsync(local, wanted, token));
        }
        else
        {
            plan.Problems.Add(
                $"{SubjectOf(wanted)}: Differs from the source, but was kept because it was changed on this server."
            );
        }
    }

    // Create the identity in one command, then attach its policies and add it to its groups in a second command. The second command is
    // needed because it also updates the reference counts of those policies and groups. Each command records the resulting state in an
    // IamImportMark tag, so that the import can resume if it is interrupted between the two.
    private async ValueTask<IdentityStatus> CreateAsync(IdentityRecord wanted, CancellationToken cancellationToken)
    {
        var bare = wanted with { AttachedPolicies = [], Groups = [] };
        var status = await identities.CreateAsync(
            bare with
            {
                Tags = IamImportMark.For(bare),
            },
            int.MaxValue,
            cancellationToken
        );
        return status != IdentityStatus.Done || (wanted.AttachedPolicies.IsEmpty && wanted.Groups.IsEmpty)
            ? status
            : await UpdateAsync(bare, wanted, cancellationToken);
    }

    private ValueTask<IdentityStatus> UpdateAsync(
        IdentityRecord local,
        IdentityRecord wanted,
        CancellationToken cancellationToken
    )
    {
        IdentityChange change = wanted.Document is { } document
            ? new ReplacePolicyDocument(document, wanted.SourceDocument, IamImportMark.For(wanted))
            : new ChangeAccess
            {
                Attach = IdentityEditor.Attachments(
                    wanted.AttachedPolicies.Except(local.AttachedPolicies, StringComparer.Ordinal)
                ),
                Detach = IdentityEditor.Attachments(
                    local.AttachedPolicies.Except(wanted.AttachedPolicies, StringComparer.Ordinal)
                ),
                Join = [.. wanted.Groups.Except(local.Groups, StringComparer.Ordinal)],
                Leave = [.. local.Groups.Except(wanted.Groups, StringComparer.Ordinal)],
                IsDisabled = wanted.IsDisabled == local.IsDisabled ? null : wanted.IsDisabled,
                Tags = IamImportMark.For(wanted),
            };
        return identities.ChangeAsync(local, change, cancellationToken);
    }

    private async ValueTask<IdentityStatus> DeleteAsync(IdentityRecord planned, CancellationToken cancellationToken)
    {
        // Keep a group that still has members or a user that still has keys. Detaching its policies could remove a Deny that is still in effect.
        var identity = await identities.FindAsync(account, planned.Kind, planned.Name, cancellationToken);
        if (identity is not { References: 0, AccessKeys.IsEmpty: true })
        {
            return identity is null ? IdentityStatus.Missing : IdentityStatus.InUse;
        }

        await UpdateAsync(identity, identity with { AttachedPolicies = [], Groups = [] }, cancellationToken);
        return await identities.DeleteAsync(account, identity.Kind, identity.Name, cancellationToken);
    }
}
