using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>
/// Changes a user's or group's policies, group memberships, status and tags in one transaction. For example, an allow policy and a deny
/// policy that are attached together take effect at the same moment. Fails with <see cref="IdentityStatus.PartMissing"/> if a policy to
/// attach or a group to join does not exist. IAM quotas do not apply.
/// </summary>
internal sealed record ChangeAccess : IdentityChange
{
    /// <summary>The managed policies to attach. Each entry has the policy's ARN and name. The name is null for a built-in policy.</summary>
    public ImmutableArray<(string Arn, string? Name)> Attach { get; init; } = [];

    /// <summary>The managed policies to detach, in the same form as <see cref="Attach"/>.</summary>
    public ImmutableArray<(string Arn, string? Name)> Detach { get; init; } = [];

    /// <summary>The groups to join.</summary>
    public ImmutableArray<string> Join { get; init; } = [];

    /// <summary>The groups to leave.</summary>
    public ImmutableArray<string> Leave { get; init; } = [];

    /// <summary>True to disable the user or group, false to enable it, or null to leave it unchanged.</summary>
    public bool? IsDisabled { get; init; }

    /// <summary>The tags to add or overwrite.</summary>
    public ImmutableArray<KeyValuePair<string, string>> Tags { get; init; } = [];

    internal override (IdentityStatus Status, IdentityRecord Changed) Apply(
        IMetadataTransaction transaction,
        IdentityRecord identity
    )
    {
        if (
            Attach.Any(policy =>
                policy.Name is { } name
                && transaction.FindIdentity(identity.AccountId, IdentityKind.Policy, name) is null
            ) || Join.Any(group => transaction.FindIdentity(identity.AccountId, IdentityKind.Group, group) is null)
        )
        {
            return (IdentityStatus.PartMissing, identity);
        }

        if (
            Join.Any(group =>
                transaction.FindIdentity(identity.AccountId, IdentityKind.Group, group) is { Directory: not null }
            )
        )
        {
            return (IdentityStatus.DirectoryManaged, identity);
        }

        var changed = ListSteps().Aggregate(identity, (current, change) => change.Apply(transaction, current).Changed);
        return (IdentityStatus.Done, changed with { IsDisabled = IsDisabled ?? identity.IsDisabled });
    }

    internal override IdentityRecord Preview(IdentityRecord identity)
    {
        var changed = ListSteps().Aggregate(identity, (current, change) => change.Preview(current));
        return changed with { IsDisabled = IsDisabled ?? identity.IsDisabled };
    }

    private IdentityChange[] ListSteps() =>
        [
            .. Detach.Select(policy => new DetachPolicy(policy.Arn, policy.Name)),
            .. Attach.Select(policy => new AttachPolicy(policy.Arn, policy.Name, int.MaxValue)),
            .. Leave.Select(group => new LeaveGroup(group)),
            .. Join.Select(group => new JoinGroup(group, int.MaxValue)),
            new SetIdentityTags(Tags, int.MaxValue),
        ];
}

/// <summary>Replaces the document of a managed policy's default version.</summary>
/// <param name="Document">The policy document.</param>
/// <param name="SourceDocument">The original MinIO policy that the document was translated from, or null if the two are identical.</param>
/// <param name="Tags">The tags to add or overwrite.</param>
internal sealed record ReplacePolicyDocument(
    string Document,
    string? SourceDocument,
    ImmutableArray<KeyValuePair<string, string>> Tags
) : IdentityChange
{
    internal override (IdentityStatus Status, IdentityRecord Changed) Apply(
        IMetadataTransaction transaction,
        IdentityRecord identity
    ) =>
        new SetIdentityTags(Tags, int.MaxValue).Apply(
            transaction,
            identity with
            {
                Document = Document,
                SourceDocument = SourceDocument,
            }
        );
}

/// <summary>Updates an access key. Fails with <see cref="IdentityStatus.InUse"/> if the key has changed since the caller read it.</summary>
internal sealed record ReplaceAccessKey : MetadataCommand<IdentityStatus>
{
    /// <summary>The record that the caller read.</summary>
    public required CredentialRecord Before { get; init; }

    /// <summary>The new record. Its access key ID and owner must be the same as in <see cref="Before"/>.</summary>
    public required CredentialRecord After { get; init; }

    /// <inheritdoc/>
    public override bool FreesSpace => true;

    /// <inheritdoc/>
    public override int SizeBytes => 512 + (2 * (After.Policy?.Length ?? 0));

    /// <inheritdoc/>
    public override IdentityStatus Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindCredential(Before.AccessKey) is not { } current)
        {
            return IdentityStatus.Missing;
        }

        if (
            !current.WrappedSecret.Span.SequenceEqual(Before.WrappedSecret.Span)
            || current with { WrappedSecret = Before.WrappedSecret } != Before
        )
        {
            return IdentityStatus.InUse;
        }

        transaction.PutCredential(After);
        return IdentityStatus.Done;
    }
}
