using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>Creates a user, group, role or managed policy unless the name is taken.</summary>
internal sealed record CreateIdentity : MetadataCommand<IdentityStatus>
{
    public required IdentityRecord Identity { get; init; }

    /// <summary>The maximum number of identities of this kind in the account.</summary>
    public int Limit { get; init; } = int.MaxValue;

    /// <inheritdoc/>
    public override int SizeBytes => 512 + (2 * (Identity.Document?.Length ?? 0));

    /// <inheritdoc/>
    public override IdentityStatus Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindIdentity(Identity.AccountId, Identity.Kind, Identity.Name) is not null)
        {
            return IdentityStatus.Exists;
        }

        if (Limit < int.MaxValue && transaction.CountIdentities(Identity.AccountId, Identity.Kind) >= Limit)
        {
            return IdentityStatus.LimitExceeded;
        }

        transaction.PutIdentity(Identity with { CreatedAt = Time, UpdatedAt = Time });
        return IdentityStatus.Done;
    }
}

/// <summary>Applies an <see cref="IdentityChange"/> to a user, group, role or managed policy.</summary>
internal sealed record ChangeIdentity : MetadataCommand<IdentityStatus>
{
    public required string AccountId { get; init; }

    public required IdentityKind Kind { get; init; }

    public required string Name { get; init; }

    public required IdentityChange Change { get; init; }

    /// <inheritdoc/>
    public override int SizeBytes => 16 * 1024;

    /// <inheritdoc/>
    public override IdentityStatus Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindIdentity(AccountId, Kind, Name) is not { } identity)
        {
            return IdentityStatus.Missing;
        }

        var (status, changed) = Change.Apply(transaction, identity);
        if (status == IdentityStatus.Done && changed != identity)
        {
            transaction.PutIdentity(changed with { UpdatedAt = Time });
        }

        return status;
    }
}

/// <summary>Changes the name or path of a user or group and updates all references to it.</summary>
internal sealed record RenameIdentity : MetadataCommand<IdentityStatus>
{
    public required string AccountId { get; init; }

    public required IdentityKind Kind { get; init; }

    public required string Name { get; init; }

    /// <summary>The new name, which may equal the current one.</summary>
    public required string NewName { get; init; }

    /// <summary>The new path, or null to keep the current one.</summary>
    public string? NewPath { get; init; }

    /// <inheritdoc/>
    public override bool IsLarge => Kind == IdentityKind.Group;

    /// <inheritdoc/>
    public override IdentityStatus Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindIdentity(AccountId, Kind, Name) is not { } identity)
        {
            return IdentityStatus.Missing;
        }

        if (identity.Directory is not null)
        {
            return IdentityStatus.DirectoryManaged;
        }

        var isOther = IdentityRecord.KeyOf(NewName) != IdentityRecord.KeyOf(Name);
        if (isOther && transaction.FindIdentity(AccountId, Kind, NewName) is not null)
        {
            return IdentityStatus.Exists;
        }

        transaction.DeleteIdentity(AccountId, Kind, Name);
        transaction.PutIdentity(identity with { Name = NewName, Path = NewPath ?? identity.Path, UpdatedAt = Time });
        foreach (var accessKey in identity.AccessKeys)
        {
            if (transaction.FindCredential(accessKey) is { } credential)
            {
                transaction.PutCredential(credential with { PrincipalId = NewName });
            }
        }

        if (Kind == IdentityKind.Group && identity.References > 0)
        {
            foreach (
                var member in transaction
                    .ListIdentities(AccountId, IdentityKind.User)
                    .Where(user => user.Groups.Contains(identity.Name))
            )
            {
                transaction.PutIdentity(member with { Groups = member.Groups.Replace(identity.Name, NewName) });
            }
        }

        return IdentityStatus.Done;
    }
}

/// <summary>
/// Deletes a user, group, role or managed policy. Fails with <see cref="IdentityStatus.InUse"/> if the identity still has policies, access
/// keys, group memberships or members, or if it is a policy that is still attached.
/// </summary>
internal sealed record DeleteIdentity : MetadataCommand<IdentityStatus>
{
    public required string AccountId { get; init; }

    public required IdentityKind Kind { get; init; }

    public required string Name { get; init; }

    /// <summary>True to reject the deletion of a managed policy that has several versions. False to delete the policy with all its versions.</summary>
    public bool OnlyIfSingleVersion { get; init; }

    /// <inheritdoc/>
    public override bool FreesSpace => true;

    /// <inheritdoc/>
    public override IdentityStatus Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindIdentity(AccountId, Kind, Name) is not { } identity)
        {
            return IdentityStatus.Missing;
        }

        if (
            identity.References > 0
            || !identity.InlinePolicies.IsEmpty
            || !identity.AttachedPolicies.IsEmpty
            || !identity.Groups.IsEmpty
            || !identity.AccessKeys.IsEmpty
            || (OnlyIfSingleVersion && identity.History is { Others.IsEmpty: false })
        )
        {
            return IdentityStatus.InUse;
        }

        transaction.DeleteIdentity(AccountId, Kind, Name);
        return IdentityStatus.Done;
    }
}

/// <summary>Creates an access key for an existing user or account root.</summary>
internal sealed record CreateAccessKey : MetadataCommand<IdentityStatus>
{
    public required CredentialRecord Credential { get; init; }

    /// <summary>The maximum number of access keys for the owner.</summary>
    public int Limit { get; init; } = int.MaxValue;

    /// <inheritdoc/>
    public override IdentityStatus Apply(IMetadataTransaction transaction)
    {
        var (kind, name) = AccessKeyOwners.OwnerOf(Credential);
        if (transaction.FindIdentity(Credential.AccountId, kind, name) is not { } owner)
        {
            return IdentityStatus.Missing;
        }

        if (transaction.FindCredential(Credential.AccessKey) is not null)
        {
            return IdentityStatus.Exists;
        }

        if (owner.AccessKeys.Length >= Limit)
        {
            return IdentityStatus.LimitExceeded;
        }

        transaction.PutCredential(Credential);
        transaction.PutIdentity(owner with { AccessKeys = owner.AccessKeys.Add(Credential.AccessKey) });
        return IdentityStatus.Done;
    }
}

/// <summary>Replaces an access key's encrypted secret, unless the stored value has changed since the caller read it.</summary>
internal sealed record RewrapCredential : MetadataCommand<IdentityStatus>
{
    public required string AccessKey { get; init; }

    public required ReadOnlyMemory<byte> Before { get; init; }

    public required ReadOnlyMemory<byte> After { get; init; }

    /// <inheritdoc/>
    public override bool FreesSpace => true;

    /// <inheritdoc/>
    public override IdentityStatus Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindCredential(AccessKey) is not { } credential)
        {
            return IdentityStatus.Missing;
        }

        if (!credential.WrappedSecret.Span.SequenceEqual(Before.Span))
        {
            return IdentityStatus.PartMissing;
        }

        transaction.PutCredential(credential with { WrappedSecret = After });
        return IdentityStatus.Done;
    }
}
