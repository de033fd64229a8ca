using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using BleepStore.Common;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Ldap;
using BleepStore.S3.Authorization;

namespace BleepStore.S3.Accounts;

/// <summary>
/// Keeps the IAM users and groups that stand for directory entries. They belong to the root account. A record is tied to its entry's stable ID,
/// and only an administrator deletes it, so its name is never given to another person. Thread-safe.
/// </summary>
internal sealed class DirectoryIdentities(
    IMetadataStore metadata,
    LdapDirectory directory,
    RootAccount root,
    ExternalUserSettings settings,
    TimeProvider time
)
{
    private const int MaxName = 64;
    private const int MaxNamePrefix = 40;

    public string Account => root.Id;

    /// <summary>Set when a group is created, so that the synchronization finds its members.</summary>
    public WorkSignal GroupAdded { get; } = new();

    /// <summary>Returns whether a DN or name refers to a record. This is only for selecting records while the directory may be unavailable.</summary>
    public static bool IsCalled(IdentityRecord identity, string subject) =>
        identity.Directory is { } link
        && (HasName(link, subject) || identity.Name.Equals(subject.Trim(), StringComparison.OrdinalIgnoreCase));

    /// <summary>Returns whether an entry had a DN or name when it was last seen.</summary>
    public static bool HasName(DirectoryLink link, string subject) =>
        DistinguishedName.AreEqual(link.Dn, subject)
        || link.Name.Equals(subject.Trim(), StringComparison.OrdinalIgnoreCase);

    /// <summary>Returns the ARNs of a record's managed policies, including those that the configuration maps to it.</summary>
    public static IEnumerable<string> PoliciesOf(IdentityRecord identity) =>
        identity.AttachedPolicies.Union(identity.Directory?.DeclaredPolicies ?? [], StringComparer.Ordinal);

    /// <summary>Returns <c>active</c>, or why a record gives no access.</summary>
    public string StateOf(IdentityRecord identity) =>
        identity.Directory?.Suspension
        ?? (
            identity.IsDisabled ? "disabled_here"
            : identity.Kind == IdentityKind.Group || settings.Admits(identity, time) ? "active"
            : "unverified"
        );

    /// <summary>Lists the directory's users or groups, without their inline policies.</summary>
    public ValueTask<List<IdentityRecord>> ListAsync(IdentityKind kind, CancellationToken cancellationToken) =>
        EnumerateAsync(kind, cancellationToken)
            .Select(identity => identity.WithoutDocuments())
            .ToListAsync(cancellationToken);

    public async Task<IdentityRecord?> FindAsync(
        IdentityKind kind,
        DirectoryEntry entry,
        CancellationToken cancellationToken
    )
    {
        foreach (var name in NamesOf(entry))
        {
            if (
                await metadata.FindIdentityAsync(Account, kind, name, cancellationToken) is { } identity
                && identity.Directory?.Id == entry.Id
            )
            {
                return identity;
            }
        }

        // The entry is new, has been renamed or has other IDs now.
        return entry.FindRecord(
            await EnumerateAsync(kind, cancellationToken)
                .Where(identity => entry.Is(identity.Directory!))
                .ToListAsync(cancellationToken)
        );
    }

    /// <summary>Builds the record of a new entry. It gives no access until <see cref="UpdateAsync"/> has run.</summary>
    /// <param name="reserved">Further names to avoid.</param>
    /// <exception cref="LdapException">Every IAM name for the entry is taken.</exception>
    public async Task<IdentityRecord> NewRecordAsync(
        IdentityKind kind,
        DirectoryEntry entry,
        IReadOnlySet<string>? reserved,
        CancellationToken cancellationToken
    )
    {
        foreach (var name in NamesOf(entry).Where(name => name != Account && reserved?.Contains(name) != true))
        {
            // If another request has just stored the entry, return its name, so that the entry cannot get two records.
            if (
                await metadata.FindIdentityAsync(Account, kind, name, cancellationToken) is not { } taken
                || taken.Directory?.Id == entry.Id
            )
            {
                var link = new DirectoryLink(entry.Id, entry.Dn, entry.Name) { IsDomainScoped = entry.IsDomainScoped };
                return IdentityEditor.NewRecord(Account, kind, name) with
                {
                    Directory = link with { OtherIds = entry.OtherIdsFor(link) },
                };
            }
        }

        throw new LdapException($"Every IAM name for {entry.Dn} is taken.");
    }

    /// <summary>Stores a record from <see cref="NewRecordAsync"/>.</summary>
    public async Task<IdentityStatus> CreateAsync(IdentityRecord identity, CancellationToken cancellationToken)
    {
        var status = await metadata.ExecuteAsync(
            new CreateIdentity { Time = time.GetUtcNow(), Identity = identity },
            cancellationToken
        );
        if (identity.Kind == IdentityKind.Group)
        {
            GroupAdded.Set();
        }

        return status;
    }

    /// <summary>Creates or updates the record of an entry, and returns it.</summary>
    /// <exception cref="LdapException">The record cannot be stored.</exception>
    public async Task<IdentityRecord> SaveAsync(
        IdentityKind kind,
        DirectoryEntry entry,
        CancellationToken cancellationToken
    )
    {
        for (var attempt = 0; attempt < 4; attempt++)
        {
            if (await FindAsync(kind, entry, cancellationToken) is not { } identity)
            {
                await CreateAsync(
                    await NewRecordAsync(kind, entry, reserved: null, cancellationToken),
                    cancellationToken
                );
                continue;
            }

            await UpdateAsync(
                identity,
                entry,
                await ListAsync(IdentityKind.Group, cancellationToken),
                cancellationToken
            );
            if (
                await metadata.FindIdentityAsync(Account, kind, identity.Name, cancellationToken) is { } saved
                && saved.Id == identity.Id
            )
            {
                return saved;
            }
        }

        throw new LdapException($"Other requests kept changing the record of {entry.Dn}. Try again.");
    }

    /// <summary>
    /// Makes a record match its entry. Writes only if something has changed, or if a user's confirmation is due for renewal. A membership that
    /// could not be checked stays as it is. If that may leave the user too much access, the user is neither confirmed nor resumed.
    /// </summary>
    /// <param name="groups">The groups whose memberships are updated. Local groups are never among them.</param>
    /// <returns>The suspension that the record has now.</returns>
    public async Task<string?> UpdateAsync(
        IdentityRecord identity,
        DirectoryEntry entry,
        IReadOnlyList<IdentityRecord> groups,
        CancellationToken cancellationToken
    )
    {
        var link = identity.Directory!;
        var now = time.GetUtcNow();
        var isActiveUser = identity.Kind == IdentityKind.User && entry.Suspension is null;
        var changed = groups
            .Where(group => isActiveUser && entry.Groups.FindDoubt(group) is null)
            .Where(group => entry.Groups.Contains(group.Directory!) != identity.Groups.Contains(group.Name))
            .ToLookup(group => entry.Groups.Contains(group.Directory!));
        var left = await ListLeftAsync(changed[false], entry.Groups, cancellationToken);
        var isConfirmed = !isActiveUser || await CanConfirmAsync(identity, entry, groups, cancellationToken);
        var command = new VerifyDirectoryIdentity
        {
            Time = now,
            Identity = identity,
            Dn = entry.Dn,
            Name = entry.Name,
            Suspension = isConfirmed ? entry.Suspension : link.Suspension,
            OtherIds = entry.OtherIdsFor(link),
            IsDomainScoped = entry.IsDomainScoped,
            IsConfirmed = isConfirmed,
            Join = [.. changed[true].Select(group => group.Name)],
            Leave = [.. left],
        };
        var isDue = isActiveUser && isConfirmed && (now - link.VerifiedAt).Duration() >= settings.Ldap!.MaxOutage / 24;
        if (
            isDue
            || changed.Contains(key: true)
            || left.Count > 0
            || !link.OtherIds.SequenceEqual(command.OtherIds, StringComparer.Ordinal)
            || (link.Dn, link.Name, link.Suspension, link.IsDomainScoped)
                != (command.Dn, command.Name, command.Suspension, command.IsDomainScoped)
        )
        {
            await metadata.ExecuteAsync(command, cancellationToken);
        }

        return command.Suspension;
    }

    /// <summary>Returns whether a policy applies to an entry, directly or through a group.</summary>
    /// <param name="user">The entry's record, if it has one.</param>
    public async Task<bool> HasPolicyAsync(
        IdentityRecord? user,
        DirectoryEntry entry,
        CancellationToken cancellationToken
    )
    {
        if (user is not null && HasPolicy(user))
        {
            return true;
        }

        var groups = metadata.EnumerateIdentitiesAsync(Account, IdentityKind.Group, after: null, cancellationToken);
        return await groups.AnyAsync(group => HasPolicy(group) && IsMember(group), cancellationToken);

        bool IsMember(IdentityRecord group) =>
            group.Directory is { } link
                ? entry.Groups.Contains(link) || KeepsUnseenGrants(user, entry, group)
                : user?.Groups.Contains(group.Name) == true;
    }

    private static bool KeepsUnseenGrants(IdentityRecord? user, DirectoryEntry entry, IdentityRecord group) =>
        user?.Groups.Contains(group.Name) == true
        && group.Directory!.Suspension != Suspensions.Missing
        && entry.Groups.FindDoubt(group) is not null;

    private static bool HasPolicy(IdentityRecord identity) =>
        !identity.InlinePolicies.IsEmpty || PoliciesOf(identity).Any();

    private static ImmutableArray<string> NamesOf(DirectoryEntry entry)
    {
        var valid = string.Concat(
            entry.Name.Select(c =>
                char.IsAsciiLetterOrDigit(c) || c is '_' or '+' or '=' or '.' or '@' or '-' ? c : '-'
            )
        );
        var prefix = valid[..Math.Min(valid.Length, MaxNamePrefix)];
        var hash = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(entry.Id)));
        ImmutableArray<string> generated = [$"{prefix}-{hash[..8]}", $"{prefix}-{hash[..20]}"];
        return valid == entry.Name && valid.Length <= MaxName ? generated.Insert(0, valid) : generated;
    }

    // A group's stored DN may be out of date. If it has moved below a base DN that cannot be read, the user may still be a member.
    private async Task<List<string>> ListLeftAsync(
        IEnumerable<IdentityRecord> unlisted,
        Memberships found,
        CancellationToken cancellationToken
    )
    {
        var left = new List<string>();
        foreach (var group in unlisted)
        {
            var needsProof =
                !found.Failures.IsEmpty && await IdentityPolicies.CanDenyAsync(metadata, group, cancellationToken);
            if (!needsProof || await WasSearchedAsync(group.Directory!, found, cancellationToken))
            {
                left.Add(group.Name);
            }
        }

        return left;
    }

    private async Task<bool> WasSearchedAsync(
        DirectoryLink group,
        Memberships found,
        CancellationToken cancellationToken
    )
    {
        try
        {
            var current = await directory.ReadAsync(
                reader => reader.CheckAsync(IdentityKind.Group, group, cancellationToken),
                cancellationToken
            );
            return current.Suspension != Suspensions.Missing
                && found.SearchedBases.Any(baseDn => DistinguishedName.IsWithin(current.Dn, baseDn));
        }
        catch (LdapException)
        {
            return false;
        }
    }

    private async Task<bool> CanConfirmAsync(
        IdentityRecord user,
        DirectoryEntry entry,
        IReadOnlyList<IdentityRecord> groups,
        CancellationToken cancellationToken
    )
    {
        if (entry.IsExpiryHidden && user.Directory!.Suspension == Suspensions.Expired)
        {
            return false;
        }

        if (groups.Any(group => KeepsUnseenGrants(user, entry, group)))
        {
            return false;
        }

        return await DirectoryDenials.FindUnseenAsync(metadata, user, entry, groups, cancellationToken) is null;
    }

    private IAsyncEnumerable<IdentityRecord> EnumerateAsync(IdentityKind kind, CancellationToken cancellationToken) =>
        metadata
            .EnumerateIdentitiesAsync(Account, kind, after: null, cancellationToken)
            .Where(identity => identity.Directory is not null);
}
