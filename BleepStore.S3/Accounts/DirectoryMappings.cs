using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Ldap;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;

namespace BleepStore.S3.Accounts;

/// <summary>Maps policies to directory users and groups, for the administrative APIs and the configuration. Thread-safe.</summary>
internal sealed class DirectoryMappings(
    IMetadataStore metadata,
    LdapDirectory directory,
    DirectoryIdentities records,
    IdentityEditor identities
)
{
    public const string Declared =
        "This mapping is defined in auth.ldap.mappings. Remove it there and restart the server.";

    private const int MaxIamName = 128;

    public static string DescribeMissing(IdentityKind kind, string subject) =>
        kind == IdentityKind.User
            ? $"The directory has no single user {subject} that is below auth.ldap.user_base_dn and matches auth.ldap.user_filter."
            : $"The directory has no single group {subject} that is below auth.ldap.group_base_dn and that auth.ldap.group_filter can find.";

    /// <summary>Returns whether a name in an account's request is a DN for the directory. An IAM name can look like a DN, and takes precedence.</summary>
    public async Task<bool> NamesEntryAsync(
        string account,
        IdentityKind kind,
        string name,
        CancellationToken cancellationToken
    )
    {
        if (directory.Settings is null || account != records.Account || !DistinguishedName.IsValid(name))
        {
            return false;
        }

        return name.Length > MaxIamName || await identities.FindAsync(account, kind, name, cancellationToken) is null;
    }

    /// <summary>Looks a DN or name up in the directory, and returns its record, which is created if necessary. Returns null if there is no entry.</summary>
    /// <exception cref="LdapException">The directory is unavailable.</exception>
    public async Task<IdentityRecord?> ResolveAsync(
        IdentityKind kind,
        string subject,
        CancellationToken cancellationToken
    ) =>
        await directory.ReadAsync(reader => reader.FindAsync(kind, subject, cancellationToken), cancellationToken)
            is { } entry
            ? await records.SaveAsync(kind, entry, cancellationToken)
            : null;

    /// <summary>
    /// Returns the existing records that a DN or name refers to. A DN that was reused has several. It works for removed entries, and asks the
    /// directory only about a DN that is spelled differently from every record's.
    /// </summary>
    /// <exception cref="LdapException">The directory is needed, but unavailable.</exception>
    public async Task<List<IdentityRecord>> SelectAsync(
        IdentityKind kind,
        string subject,
        CancellationToken cancellationToken
    )
    {
        var all = await records.ListAsync(kind, cancellationToken);
        var found = all.FindAll(identity => DirectoryIdentities.IsCalled(identity, subject));
        if (found.Count > 0 || directory.Settings is null || !subject.Contains('=', StringComparison.Ordinal))
        {
            return found;
        }

        var entry = await directory.ReadAsync(
            reader => reader.FindAsync(kind, subject, cancellationToken),
            cancellationToken
        );
        return entry is null ? found : all.FindAll(identity => entry.Is(identity.Directory!));
    }

    /// <summary>Lists the subjects in <c>auth.ldap.mappings</c> that are not bound to an existing entry, or that name a missing policy.</summary>
    public async Task<List<string>> ListUnappliedAsync(CancellationToken cancellationToken)
    {
        var unapplied = new List<string>();
        foreach (var ofKind in directory.Settings!.Mappings.GroupBy(mapping => mapping.Kind))
        {
            var links = (await records.ListAsync(ofKind.Key, cancellationToken)).ConvertAll(identity =>
                identity.Directory!
            );
            foreach (var mapping in ofKind)
            {
                var isApplied = links.Exists(link =>
                    link.DeclaredAs.Contains(mapping.Subject)
                    && (
                        mapping.Kind == IdentityKind.Group
                            ? link.Suspension is null
                            : link.Suspension != Suspensions.Missing
                    )
                );
                foreach (var name in mapping.Policies)
                {
                    isApplied &= await FindArnAsync(name, cancellationToken) is not null;
                }

                if (!isApplied)
                {
                    unapplied.Add(mapping.Subject);
                }
            }
        }

        return unapplied;
    }

    /// <summary>Makes the records match <c>auth.ldap.mappings</c>. Returns a description of each mapping that is not in effect as written.</summary>
    /// <param name="canRead">False during an outage. Mappings that are bound to a record are still changed and removed.</param>
    public async Task<List<string>> ApplyDeclaredAsync(bool canRead, CancellationToken cancellationToken)
    {
        var problems = new List<string>();
        foreach (var kind in (IdentityKind[])[IdentityKind.Group, IdentityKind.User])
        {
            var existing = await records.ListAsync(kind, cancellationToken);
            var bound = new List<(IdentityRecord Identity, LdapMapping Mapping)>();
            foreach (var mapping in directory.Settings!.Mappings.Where(mapping => mapping.Kind == kind))
            {
                if (await BindAsync(mapping, existing, canRead, problems, cancellationToken) is { } identity)
                {
                    bound.Add((identity, mapping));
                }
            }

            var mappings = bound.ToLookup(pair => pair.Identity.Id, pair => pair.Mapping, StringComparer.Ordinal);
            foreach (
                var identity in bound
                    .Select(pair => pair.Identity)
                    .Concat(existing)
                    .DistinctBy(identity => identity.Id, StringComparer.Ordinal)
            )
            {
                await DeclareAsync(identity, [.. mappings[identity.Id]], problems, cancellationToken);
            }
        }

        return problems;
    }

    private static bool IsDeclaredAs(DirectoryLink link, string subject) =>
        link.DeclaredAs.Any(declared =>
            declared.Equals(subject, StringComparison.OrdinalIgnoreCase)
            || DistinguishedName.AreEqual(declared, subject)
        );

    // A user's mapping stays with the person who had the DN or name first. A group's mapping belongs to the group that has it now.
    private async Task<IdentityRecord?> BindAsync(
        LdapMapping mapping,
        List<IdentityRecord> existing,
        bool canRead,
        List<string> problems,
        CancellationToken cancellationToken
    )
    {
        var earlier = existing.Find(identity => IsDeclaredAs(identity.Directory!, mapping.Subject));
        var link = earlier?.Directory;
        var isRenamed = link is not null && !DirectoryIdentities.HasName(link, mapping.Subject);
        if (
            !canRead
            || (link is not null && (mapping.Kind == IdentityKind.User || (link.Suspension is null && !isRenamed)))
        )
        {
            return earlier;
        }

        try
        {
            if (await ResolveAsync(mapping.Kind, mapping.Subject, cancellationToken) is { } found)
            {
                return found;
            }

            problems.Add("auth.ldap.mappings: " + DescribeMissing(mapping.Kind, mapping.Subject));

            // A missing group may only be hidden, so it keeps the mapping's Deny statements.
            return isRenamed && link!.Suspension != Suspensions.Missing ? null : earlier;
        }
        catch (LdapException e)
        {
            problems.Add($"auth.ldap.mappings: Cannot look up {mapping.Subject}. {e.Message}");
            return earlier;
        }
    }

    private async Task<string?> FindArnAsync(string name, CancellationToken cancellationToken) =>
        await identities.FindAsync(records.Account, IdentityKind.Policy, name, cancellationToken) is { } own
            ? IdentityArn.Of(own)
            : ManagedPolicy
                .AwsManaged.FirstOrDefault(policy => policy.Name.Equals(name, StringComparison.OrdinalIgnoreCase))
                ?.Arn;

    private async Task DeclareAsync(
        IdentityRecord identity,
        LdapMapping[] mappings,
        List<string> problems,
        CancellationToken cancellationToken
    )
    {
        var arns = new List<string>();
        foreach (
            var name in mappings.SelectMany(mapping => mapping.Policies).Distinct(StringComparer.OrdinalIgnoreCase)
        )
        {
            // Authorization denies everything for an ARN that names no policy.
            var arn = await FindArnAsync(name, cancellationToken);
            arns.Add(arn ?? IdentityArn.Of(AccountNumber.Of(records.Account), IdentityKind.Policy, "/", name));
            if (arn is null)
            {
                problems.Add(
                    $"auth.ldap.mappings: The policy {name} does not exist, so {mappings[0].Subject} is denied all access."
                );
            }
        }

        var newRoles = arns.Except(identity.Directory!.DeclaredPolicies)
            .Where(arn => ManagedPolicy.RoleOf(arn) != ServerRole.None)
            .ToList();
        if (
            newRoles.Count > 0
            && await ServerRoleSupport.FindObstacleAsync(metadata, cancellationToken) is { } obstacle
        )
        {
            arns.RemoveAll(newRoles.Contains);
            problems.Add($"auth.ldap.mappings: {mappings[0].Subject} does not get its server role yet. {obstacle}");
        }

        var change = new DeclareDirectoryPolicies(
            identity.Directory.Id,
            [.. mappings.Select(mapping => mapping.Subject)],
            [.. arns]
        );
        if (
            !change.Subjects.SequenceEqual(identity.Directory.DeclaredAs, StringComparer.Ordinal)
            || !change.Policies.SequenceEqual(identity.Directory.DeclaredPolicies, StringComparer.Ordinal)
        )
        {
            await identities.ChangeAsync(identity, change, cancellationToken);
        }
    }
}
