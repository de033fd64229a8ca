using System.Collections.Immutable;
using System.Runtime.CompilerServices;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authorization;

namespace BleepStore.S3.Accounts;

/// <summary>Reads and changes users, groups and managed policies for the administrative APIs.</summary>
internal sealed class IdentityEditor(
    IMetadataStore metadata,
    CredentialStore credentials,
    TimeProvider time,
    ICommandCheck? check = null
)
{
    /// <summary>Converts policy ARNs to the form that <see cref="ChangeAccess"/> takes.</summary>
    public static ImmutableArray<(string Arn, string? Name)> Attachments(IEnumerable<string> arns) =>
        [.. arns.Select(arn => (arn, ManagedPolicy.FindCustomerManagedName(arn)))];

    /// <summary>Builds the record of a new identity without storing it.</summary>
    public static IdentityRecord NewRecord(string account, IdentityKind kind, string name) =>
        new()
        {
            AccountId = account,
            Kind = kind,
            Name = name,
            Id = IdentityIds.Create(kind),
            Origin = CredentialOrigin.Admin,
        };

    public ValueTask<IdentityRecord?> FindAsync(
        string account,
        IdentityKind kind,
        string name,
        CancellationToken cancellationToken
    ) => metadata.FindIdentityAsync(account, kind, name, cancellationToken);

    public IAsyncEnumerable<IdentityRecord> EnumerateAsync(
        string account,
        IdentityKind kind,
        CancellationToken cancellationToken
    ) => metadata.EnumerateIdentitiesAsync(account, kind, after: null, cancellationToken);

    /// <summary>Lists all identities of a kind for display, without their policy documents.</summary>
    public ValueTask<List<IdentityRecord>> ListSummariesAsync(
        string account,
        IdentityKind kind,
        CancellationToken cancellationToken
    ) =>
        EnumerateAsync(account, kind, cancellationToken)
            .Select(identity => identity.WithoutDocuments())
            .ToListAsync(cancellationToken);

    /// <summary>Reads an identity's keys one at a time, because their policies together may not fit in memory.</summary>
    public async IAsyncEnumerable<CredentialRecord> EnumerateKeysAsync(
        IdentityRecord owner,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        foreach (var accessKey in owner.AccessKeys)
        {
            if (await credentials.FindAsync(accessKey, cancellationToken) is { } key)
            {
                yield return key;
            }
        }
    }

    public ValueTask<IdentityStatus> CreateAsync(
        IdentityRecord identity,
        int limit,
        CancellationToken cancellationToken
    ) =>
        metadata.ExecuteAsync(
            new CreateIdentity
            {
                Time = time.GetUtcNow(),
                Identity = identity,
                Limit = limit,
            },
            cancellationToken
        );

    public ValueTask<IdentityStatus> ChangeAsync(
        string account,
        IdentityKind kind,
        string name,
        IdentityChange change,
        CancellationToken cancellationToken
    ) =>
        metadata.ExecuteAsync(
            new ChangeIdentity
            {
                Time = time.GetUtcNow(),
                AccountId = account,
                Kind = kind,
                Name = name,
                Change = change,
            },
            cancellationToken
        );

    public ValueTask<IdentityStatus> ChangeAsync(
        IdentityRecord identity,
        IdentityChange change,
        CancellationToken cancellationToken
    ) => ChangeAsync(identity.AccountId, identity.Kind, identity.Name, change, cancellationToken);

    public ValueTask<IdentityStatus> DeleteAsync(
        string account,
        IdentityKind kind,
        string name,
        CancellationToken cancellationToken
    ) =>
        metadata.ExecuteAsync(
            new DeleteIdentity
            {
                Time = time.GetUtcNow(),
                AccountId = account,
                Kind = kind,
                Name = name,
            },
            cancellationToken
        );

    /// <summary>Removes an identity's keys, policies and group memberships. Returns a conflict message, or null on success.</summary>
    public async ValueTask<string?> RemoveDependenciesAsync(
        IdentityRecord identity,
        CancellationToken cancellationToken
    )
    {
        // If the deletion that follows is rejected, the identity must keep everything.
        var deletion = new DeleteIdentity
        {
            Time = time.GetUtcNow(),
            AccountId = identity.AccountId,
            Kind = identity.Kind,
            Name = identity.Name,
        };
        if (check is not null && check.Covers(deletion))
        {
            await check.CheckAsync(deletion, cancellationToken);
        }

        if (FindObstacle(identity) is { } obstacle)
        {
            return obstacle;
        }

        await foreach (var key in EnumerateKeysAsync(identity, cancellationToken))
        {
            if (await credentials.DeleteAsync(key, cancellationToken) is { } conflict)
            {
                return conflict;
            }
        }

        // One command, so that an interruption cannot leave an Allow without its Deny.
        var command = new ReviseIdentity(identity.AccountId, identity.Kind, identity.Name, WithoutAccess)
        {
            Time = time.GetUtcNow(),
            ExpectedId = identity.Id,
        };
        await metadata.ExecuteAsync(command, cancellationToken);
        return null;
    }

    private static IdentityRecord? WithoutAccess(IdentityRecord? identity) =>
        identity is null
            ? null
            : identity with
            {
                InlinePolicies = identity.InlinePolicies.Clear(),
                AttachedPolicies = [],
                Groups = [],
            };

    private string? FindObstacle(IdentityRecord identity) =>
        identity.References > 0
            ? $"The group {identity.Name} still has members. Remove them first."
            : identity
                .AccessKeys.Select(credentials.FindDeletionObstacle)
                .FirstOrDefault(obstacle => obstacle is not null);
}
