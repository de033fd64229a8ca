using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>Adds a version to a managed policy. The result includes the new version's number, or 0 if the command was rejected.</summary>
internal sealed record CreatePolicyVersion : MetadataCommand<(IdentityStatus Status, int Number)>
{
    /// <summary>Canonical id of the account.</summary>
    public required string AccountId { get; init; }

    /// <summary>The policy name.</summary>
    public required string Name { get; init; }

    /// <summary>The JSON policy document.</summary>
    public required string Document { get; init; }

    /// <summary>Whether the new version becomes the default version.</summary>
    public bool SetAsDefault { get; init; }

    /// <summary>The maximum number of versions, including the default version.</summary>
    public int Limit { get; init; } = int.MaxValue;

    /// <inheritdoc/>
    public override int SizeBytes => (32 * 1024) + (2 * Document.Length);

    /// <inheritdoc/>
    public override (IdentityStatus Status, int Number) Apply(IMetadataTransaction transaction)
    {
        if (transaction.FindIdentity(AccountId, IdentityKind.Policy, Name) is not { } policy)
        {
            return (IdentityStatus.Missing, 0);
        }

        var history = PolicyHistory.Of(policy);
        if (history.Others.Length + 1 >= Limit)
        {
            return (IdentityStatus.LimitExceeded, 0);
        }

        var version = new PolicyVersion(history.LastNumber + 1, Document, Time);
        var changed = policy with
        {
            UpdatedAt = Time,
            History = history with { LastNumber = version.Number, Others = history.Others.Add(version) },
        };
        transaction.PutIdentity(
            SetAsDefault ? new SetDefaultPolicyVersion(version.Number).Apply(transaction, changed).Changed : changed
        );
        return (IdentityStatus.Done, version.Number);
    }
}

/// <summary>Sets the default version of a managed policy. Succeeds if that version is already the default.</summary>
/// <param name="Number">The version number.</param>
internal sealed record SetDefaultPolicyVersion(int Number) : IdentityChange
{
    internal override (IdentityStatus Status, IdentityRecord Changed) Apply(
        IMetadataTransaction transaction,
        IdentityRecord identity
    )
    {
        var history = PolicyHistory.Of(identity);
        if (history.Others.FirstOrDefault(other => other.Number == Number) is not { } version)
        {
            return (history.DefaultNumber == Number ? IdentityStatus.Done : IdentityStatus.PartMissing, identity);
        }

        return (
            IdentityStatus.Done,
            identity with
            {
                Document = version.Document,
                History = history with
                {
                    DefaultNumber = Number,
                    DefaultCreatedAt = version.CreatedAt,
                    Others = history.Others.Replace(version, PolicyHistory.DefaultOf(identity)),
                },
            }
        );
    }
}

/// <summary>Deletes a version of a managed policy. Fails with <see cref="IdentityStatus.InUse"/> for the default version.</summary>
/// <param name="Number">The version number.</param>
internal sealed record DeletePolicyVersion(int Number) : IdentityChange
{
    internal override (IdentityStatus Status, IdentityRecord Changed) Apply(
        IMetadataTransaction transaction,
        IdentityRecord identity
    )
    {
        var history = PolicyHistory.Of(identity);
        return history.Others.FirstOrDefault(other => other.Number == Number) is { } version
            ? (
                IdentityStatus.Done,
                identity with
                {
                    History = history with { Others = history.Others.Remove(version) },
                }
            )
            : (history.DefaultNumber == Number ? IdentityStatus.InUse : IdentityStatus.PartMissing, identity);
    }
}
