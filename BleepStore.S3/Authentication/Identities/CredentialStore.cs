using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;

namespace BleepStore.S3.Authentication.Identities;

/// <summary>Manages access keys. Keys that are defined in the configuration cannot be deleted.</summary>
internal sealed class CredentialStore(
    IMetadataStore metadata,
    RootKey rootKey,
    ConfiguredAccessKeys configured,
    TimeProvider time
)
{
    private const string AccessKeyAlphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZ234567";
    private const string SecretAlphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";
    private const int AccessKeyLength = 20;
    private const int SecretLength = 40;

    public ValueTask<CredentialRecord?> FindAsync(string accessKey, CancellationToken cancellationToken) =>
        metadata.FindCredentialAsync(accessKey, cancellationToken);

    public IAsyncEnumerable<CredentialRecord> EnumerateAsync(string? after, CancellationToken cancellationToken) =>
        metadata.EnumerateCredentialsAsync(after, cancellationToken);

    /// <summary>
    /// Creates an access key. If the request does not specify an account, also creates a new account. The secret is returned only by
    /// this call.
    /// </summary>
    public async ValueTask<(CredentialRecord? Created, string Secret, string? Conflict)> CreateAsync(
        NewCredential request,
        CancellationToken cancellationToken
    )
    {
        var accessKey = request.AccessKey ?? RandomNumberGenerator.GetString(AccessKeyAlphabet, AccessKeyLength);
        var secret = request.SecretKey ?? RandomNumberGenerator.GetString(SecretAlphabet, SecretLength);
        var principal = request.Id ?? accessKey;
        var account = request.Account ?? principal;
        var existing = await metadata.FindAccountAsync(account, cancellationToken);
        if (await metadata.FindCredentialAsync(accessKey, cancellationToken) is not null)
        {
            return (null, "", $"The access key {accessKey} already exists.");
        }

        if (request.Account is null == existing is not null)
        {
            return (
                null,
                "",
                existing is null
                    ? $"The account {account} does not exist."
                    : $"The account {account} already exists. Set the account field to add a key to it."
            );
        }

        var credential = new CredentialRecord
        {
            AccessKey = accessKey,
            WrappedSecret = rootKey.Wrap(Encoding.UTF8.GetBytes(secret), StoreCredentialLookup.ContextOf(accessKey)),
            AccountId = account,
            PrincipalId = principal,
            DisplayName = request.DisplayName ?? existing?.DisplayName ?? accessKey,
            // A key whose principal ID equals the account ID has full access to the account. An operator can create such a key to replace
            // the account's original key.
            IsAccountRoot = principal == account,
            Origin = CredentialOrigin.Admin,
            CreatedAt = time.GetUtcNow(),
        };
        if (existing is null)
        {
            var record = new AccountRecord(account, credential.DisplayName, request.Email);
            await metadata.ExecuteAsync(
                new PutAccount { Time = time.GetUtcNow(), Account = record },
                cancellationToken
            );
        }

        var created = await metadata.ExecuteAsync(
            new PutCredential
            {
                Time = time.GetUtcNow(),
                Credential = credential,
                OnlyIfAbsent = true,
            },
            cancellationToken
        );
        return created ? (credential, secret, null) : (null, "", $"The access key {accessKey} already exists.");
    }

    /// <summary>Generates an access key and secret for a user or an account root. Does not store the new credential.</summary>
    public (CredentialRecord Credential, string Secret) Generate(IdentityRecord owner, string displayName)
    {
        var accessKey = "AKIA" + RandomNumberGenerator.GetString(AccessKeyAlphabet, AccessKeyLength - 4);
        var secret = RandomNumberGenerator.GetString(SecretAlphabet, SecretLength);
        var isRoot = owner.Kind == IdentityKind.AccountRoot;
        var credential = new CredentialRecord
        {
            AccessKey = accessKey,
            WrappedSecret = rootKey.Wrap(Encoding.UTF8.GetBytes(secret), StoreCredentialLookup.ContextOf(accessKey)),
            AccountId = owner.AccountId,
            PrincipalId = isRoot ? owner.AccountId : owner.Name,
            DisplayName = isRoot ? displayName : owner.Name,
            IsAccountRoot = isRoot,
            Origin = CredentialOrigin.Admin,
            CreatedAt = time.GetUtcNow(),
        };
        return (credential, secret);
    }

    /// <summary>Returns why an access key cannot be deleted, or null.</summary>
    public string? FindDeletionObstacle(string accessKey) =>
        configured.Keys.Contains(accessKey)
            ? $"The access key {accessKey} is defined in the configuration. Remove it there and restart the server, or disable it."
            : null;

    /// <summary>Deletes an access key. Returns a conflict message, or null on success.</summary>
    public async ValueTask<string?> DeleteAsync(CredentialRecord credential, CancellationToken cancellationToken)
    {
        if (FindDeletionObstacle(credential.AccessKey) is { } obstacle)
        {
            return obstacle;
        }

        await metadata.ExecuteAsync(
            new DeleteCredential { Time = time.GetUtcNow(), AccessKey = credential.AccessKey },
            cancellationToken
        );
        return null;
    }

    /// <summary>
    /// Waits until no server accepts a key that has just been deleted. Call it before telling a client that the key to revoke does not exist,
    /// because the call may repeat one whose response was lost.
    /// </summary>
    public async ValueTask AwaitDeletionAsync(string accessKey, CancellationToken cancellationToken) =>
        await metadata.ExecuteAsync(
            new AwaitCredentialCaches { Time = time.GetUtcNow(), AccessKey = accessKey },
            cancellationToken
        );

    /// <summary>Enables or disables an access key immediately. Returns a conflict message, or null on success.</summary>
    public async ValueTask<string?> SetActiveAsync(
        CredentialRecord credential,
        bool active,
        KeyAuthority authority,
        CancellationToken cancellationToken
    )
    {
        if (credential.IsStoreRoot && !active)
        {
            return "The root credential cannot be disabled: change it in the configuration and restart.";
        }

        if (
            active
            && credential.Origin == CredentialOrigin.Configuration
            && !configured.Keys.Contains(credential.AccessKey)
        )
        {
            return $"The access key {credential.AccessKey} was removed from the configuration and cannot be enabled. Create a new key.";
        }

        // Replace only the record that was read. Overwriting a newer record could restore a deleted key or an old secret.
        for (
            var key = credential;
            key is not null && (key.AccountId, key.PrincipalId) == (credential.AccountId, credential.PrincipalId);

        )
        {
            if (active && KeyStatus.IsLocked(key, authority))
            {
                return KeyStatus.DisabledMessage(key);
            }

            var command = new ReplaceAccessKey
            {
                Time = time.GetUtcNow(),
                Before = key,
                After = key.WithStatus(active, authority),
            };

            // The command runs even if it changes nothing: the call may repeat a revocation that other servers have not seen yet.
            if (await metadata.ExecuteAsync(command, cancellationToken) == IdentityStatus.Done)
            {
                return null;
            }

            key = await metadata.FindCredentialAsync(key.AccessKey, cancellationToken);
        }

        return $"Another request deleted the access key {credential.AccessKey} or renamed its user. Try again.";
    }
}

/// <summary>The access keys defined in the configuration, which cannot be deleted through the API.</summary>
internal sealed record ConfiguredAccessKeys(ImmutableHashSet<string> Keys);

/// <summary>A request to create an access key.</summary>
/// <param name="AccessKey">Generated if null.</param>
/// <param name="SecretKey">Generated if null.</param>
/// <param name="Account">An existing account, or null to create one.</param>
/// <param name="Id">The key's principal ID. If a new account is created, this is also its canonical ID. Defaults to the access key.</param>
/// <param name="DisplayName">Defaults to the display name of the existing account. For a new account, defaults to the access key.</param>
/// <param name="Email">The new account's email address, for ACL grants.</param>
internal sealed record NewCredential(
    string? AccessKey = null,
    string? SecretKey = null,
    string? Account = null,
    string? Id = null,
    string? DisplayName = null,
    string? Email = null
)
{
    public override string ToString() => $"NewCredential {{ AccessKey = {AccessKey} }}";
}
