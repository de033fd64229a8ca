using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Commands;

/// <summary>Adds an audience to an OpenID Connect provider. Succeeds if it is already present.</summary>
/// <param name="ClientId">The audience.</param>
/// <param name="Limit">The maximum number of audiences.</param>
internal sealed record AddClientId(string ClientId, int Limit) : IdentityChange
{
    internal override (IdentityStatus Status, IdentityRecord Changed) Apply(
        IMetadataTransaction transaction,
        IdentityRecord identity
    )
    {
        if (identity.Provider is not { } provider)
        {
            return (IdentityStatus.PartMissing, identity);
        }

        if (provider.ClientIds.Contains(ClientId))
        {
            return (IdentityStatus.Done, identity);
        }

        if (provider.ClientIds.Length >= Limit)
        {
            return (IdentityStatus.LimitExceeded, identity);
        }

        return (
            IdentityStatus.Done,
            identity with
            {
                Provider = provider with { ClientIds = provider.ClientIds.Add(ClientId) },
            }
        );
    }
}

/// <summary>Removes an audience from an OpenID Connect provider. Succeeds if it is not present.</summary>
internal sealed record RemoveClientId(string ClientId) : IdentityChange
{
    internal override (IdentityStatus Status, IdentityRecord Changed) Apply(
        IMetadataTransaction transaction,
        IdentityRecord identity
    ) =>
        identity.Provider is { } provider
            ? (
                IdentityStatus.Done,
                identity with
                {
                    Provider = provider with { ClientIds = provider.ClientIds.Remove(ClientId) },
                }
            )
            : (IdentityStatus.PartMissing, identity);
}

/// <summary>Replaces the thumbprints of an OpenID Connect provider.</summary>
internal sealed record SetThumbprints(ImmutableArray<string> Thumbprints) : IdentityChange
{
    internal override (IdentityStatus Status, IdentityRecord Changed) Apply(
        IMetadataTransaction transaction,
        IdentityRecord identity
    ) =>
        identity.Provider is { } provider
            ? (IdentityStatus.Done, identity with { Provider = provider with { Thumbprints = Thumbprints } })
            : (IdentityStatus.PartMissing, identity);
}
