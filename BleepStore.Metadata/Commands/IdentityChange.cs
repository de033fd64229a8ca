using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>A single change that <see cref="ChangeIdentity"/> applies to the current state of an identity.</summary>
internal abstract record IdentityChange
{
    /// <summary>Returns the updated record or a failure status. May write other rows only after all checks pass.</summary>
    internal abstract (IdentityStatus Status, IdentityRecord Changed) Apply(
        IMetadataTransaction transaction,
        IdentityRecord identity
    );

    /// <summary>Returns the record as the change would leave it if it succeeds. A change that reads other rows must override this.</summary>
    internal virtual IdentityRecord Preview(IdentityRecord identity) => Apply(transaction: null!, identity).Changed;
}

/// <summary>Adds or replaces an inline policy.</summary>
/// <param name="Policy">The policy name.</param>
/// <param name="Document">The policy document.</param>
/// <param name="Limit">The maximum total length of the identity's inline policies, excluding whitespace.</param>
internal sealed record SetInlinePolicy(string Policy, string Document, int Limit) : IdentityChange
{
    // The limit does not count whitespace, so padding needs a limit of its own.
    private const int MaxWhitespace = 256 * 1024;

    internal override (IdentityStatus Status, IdentityRecord Changed) Apply(
        IMetadataTransaction transaction,
        IdentityRecord identity
    )
    {
        var policies = identity.InlinePolicies.SetItem(Policy, Document);
        var size = policies.Values.Sum(document => document.Count(c => !char.IsWhiteSpace(c)));
        return size > Limit || policies.Values.Sum(document => (long)document.Length) > (long)Limit + MaxWhitespace
            ? (IdentityStatus.LimitExceeded, identity)
            : (IdentityStatus.Done, identity with { InlinePolicies = policies });
    }
}

/// <summary>Removes an inline policy.</summary>
internal sealed record RemoveInlinePolicy(string Policy) : IdentityChange
{
    internal override (IdentityStatus Status, IdentityRecord Changed) Apply(
        IMetadataTransaction transaction,
        IdentityRecord identity
    ) =>
        identity.InlinePolicies.ContainsKey(Policy)
            ? (IdentityStatus.Done, identity with { InlinePolicies = identity.InlinePolicies.Remove(Policy) })
            : (IdentityStatus.PartMissing, identity);
}

/// <summary>Attaches a managed policy. Succeeds if it is already attached.</summary>
/// <param name="Arn">The policy ARN.</param>
/// <param name="PolicyName">The name of a customer managed policy, or null for a built-in policy.</param>
/// <param name="Limit">The maximum number of attached policies.</param>
internal sealed record AttachPolicy(string Arn, string? PolicyName, int Limit) : IdentityChange
{
    internal override (IdentityStatus Status, IdentityRecord Changed) Apply(
        IMetadataTransaction transaction,
        IdentityRecord identity
    )
    {
        var policy = PolicyName is null
            ? null
            : transaction.FindIdentity(identity.AccountId, IdentityKind.Policy, PolicyName);
        if (PolicyName is not null && policy is null)
        {
            return (IdentityStatus.PartMissing, identity);
        }

        if (identity.AttachedPolicies.Contains(Arn))
        {
            return (IdentityStatus.Done, identity);
        }

        if (identity.AttachedPolicies.Length >= Limit)
        {
            return (IdentityStatus.LimitExceeded, identity);
        }

        if (policy is not null)
        {
            transaction.PutIdentity(policy with { References = policy.References + 1 });
        }

        return (IdentityStatus.Done, identity with { AttachedPolicies = identity.AttachedPolicies.Add(Arn) });
    }

    internal override IdentityRecord Preview(IdentityRecord identity) =>
        identity with
        {
            AttachedPolicies = [.. identity.AttachedPolicies.Union([Arn], StringComparer.Ordinal)],
        };
}

/// <summary>Detaches a managed policy.</summary>
/// <param name="Arn">The policy ARN.</param>
/// <param name="PolicyName">The name of a customer managed policy, or null for a built-in policy.</param>
internal sealed record DetachPolicy(string Arn, string? PolicyName) : IdentityChange
{
    internal override (IdentityStatus Status, IdentityRecord Changed) Apply(
        IMetadataTransaction transaction,
        IdentityRecord identity
    )
    {
        if (!identity.AttachedPolicies.Contains(Arn))
        {
            return (IdentityStatus.PartMissing, identity);
        }

        if (
            PolicyName is not null
            && transaction.FindIdentity(identity.AccountId, IdentityKind.Policy, PolicyName) is { } policy
        )
        {
            transaction.PutIdentity(policy with { References = policy.References - 1 });
        }

        return (IdentityStatus.Done, identity with { AttachedPolicies = identity.AttachedPolicies.Remove(Arn) });
    }

    internal override IdentityRecord Preview(IdentityRecord identity) =>
        identity with
        {
            AttachedPolicies = identity.AttachedPolicies.Remove(Arn),
        };
}

/// <summary>Adds a user to a group. Succeeds if the user is already a member.</summary>
internal sealed record JoinGroup(string Group, int Limit) : IdentityChange
{
    /// <summary>True if the membership comes from the directory. It must be true exactly for a directory group.</summary>
    internal bool IsDirectoryGroup { get; init; }

    internal override (IdentityStatus Status, IdentityRecord Changed) Apply(
        IMetadataTransaction transaction,
        IdentityRecord identity
    )
    {
        if (transaction.FindIdentity(identity.AccountId, IdentityKind.Group, Group) is not { } group)
        {
            return (IdentityStatus.PartMissing, identity);
        }

        if (identity.Groups.Contains(group.Name))
        {
            return (IdentityStatus.Done, identity);
        }

        if (IsDirectoryGroup == (group.Directory is null))
        {
            return (IdentityStatus.DirectoryManaged, identity);
        }

        if (identity.Groups.Length >= Limit)
        {
            return (IdentityStatus.LimitExceeded, identity);
        }

        transaction.PutIdentity(group with { References = group.References + 1 });
        return (IdentityStatus.Done, identity with { Groups = identity.Groups.Add(group.Name) });
    }

    internal override IdentityRecord Preview(IdentityRecord identity) =>
        identity with
        {
            Groups = [.. identity.Groups.Union([Group], StringComparer.OrdinalIgnoreCase)],
        };
}

/// <summary>Removes a user from a group. Succeeds if the user is not a member.</summary>
internal sealed record LeaveGroup(string Group) : IdentityChange
{
    internal override (IdentityStatus Status, IdentityRecord Changed) Apply(
        IMetadataTransaction transaction,
        IdentityRecord identity
    )
    {
        if (transaction.FindIdentity(identity.AccountId, IdentityKind.Group, Group) is not { } group)
        {
            return (IdentityStatus.PartMissing, identity);
        }

        if (!identity.Groups.Contains(group.Name))
        {
            return (IdentityStatus.Done, identity);
        }

        transaction.PutIdentity(group with { References = group.References - 1 });
        return (IdentityStatus.Done, identity with { Groups = identity.Groups.Remove(group.Name) });
    }

    internal override IdentityRecord Preview(IdentityRecord identity) =>
        identity with
        {
            Groups = identity.Groups.Remove(Group, StringComparer.OrdinalIgnoreCase),
        };
}

/// <summary>Replaces a role's trust policy.</summary>
internal sealed record SetDocument(string Document) : IdentityChange
{
    internal override (IdentityStatus Status, IdentityRecord Changed) Apply(
        IMetadataTransaction transaction,
        IdentityRecord identity
    ) => (IdentityStatus.Done, identity with { Document = Document });
}

/// <summary>Updates a role's description and maximum session duration. Null values are left unchanged.</summary>
internal sealed record SetRoleSettings(string? Description, int? MaxSessionSeconds) : IdentityChange
{
    internal override (IdentityStatus Status, IdentityRecord Changed) Apply(
        IMetadataTransaction transaction,
        IdentityRecord identity
    ) =>
        (
            IdentityStatus.Done,
            identity with
            {
                Description = Description ?? identity.Description,
                MaxSessionSeconds = MaxSessionSeconds ?? identity.MaxSessionSeconds,
            }
        );
}

/// <summary>Adds tags, overwriting any with the same keys.</summary>
internal sealed record SetIdentityTags(ImmutableArray<KeyValuePair<string, string>> Tags, int Limit) : IdentityChange
{
    internal override (IdentityStatus Status, IdentityRecord Changed) Apply(
        IMetadataTransaction transaction,
        IdentityRecord identity
    )
    {
        var names = Tags.Select(tag => tag.Key).ToHashSet(StringComparer.OrdinalIgnoreCase);
        ImmutableArray<KeyValuePair<string, string>> tags =
        [
            .. identity.Tags.Where(tag => !names.Contains(tag.Key)),
            .. Tags,
        ];
        return tags.Length > Limit
            ? (IdentityStatus.LimitExceeded, identity)
            : (IdentityStatus.Done, identity with { Tags = tags });
    }
}

/// <summary>Removes tags, ignoring keys that do not exist.</summary>
internal sealed record RemoveIdentityTags(ImmutableArray<string> Names) : IdentityChange
{
    internal override (IdentityStatus Status, IdentityRecord Changed) Apply(
        IMetadataTransaction transaction,
        IdentityRecord identity
    ) =>
        (
            IdentityStatus.Done,
            identity with
            {
                Tags = identity.Tags.RemoveAll(tag => Names.Contains(tag.Key, StringComparer.OrdinalIgnoreCase)),
            }
        );
}
