using System.Text;
using BleepStore.Configuration;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Signatures;

namespace BleepStore.Provisioning.Store;

/// <summary>
/// Checks the <c>auth</c> settings against the stored credentials, without changing anything. Startup runs this check before it writes the
/// settings to the metadata store.
/// </summary>
internal sealed class AuthSettingsValidator(IMetadataStore metadata, RootKey rootKey, BleepStoreOptions options)
{
    /// <summary>Rejects settings that are unsafe to apply to this store.</summary>
    /// <exception cref="ConfigurationException">Applying the settings would expose the store or lock out an account.</exception>
    public async Task ValidateAsync(CancellationToken cancellationToken)
    {
        var auth = options.Auth;
        if (
            !IsSet("auth.secret_key")
            && await metadata.SearchCredentialsAsync(WouldBeLostToDefaults, cancellationToken) is not null
        )
        {
            throw new ConfigurationException(
                "auth.secret_key is not set, but this store has its own credentials. Starting would replace them with the well-known default credentials. "
                    + "Start the server with the store's auth settings. To replace the root credentials, set auth.access_key and auth.secret_key explicitly."
            )
            {
                MissingSettings = ["auth.secret_key"],
            };
        }

        if (
            !IsSet("auth.access_key")
            && await metadata.SearchCredentialsAsync(
                key => key.IsStoreRoot && key.AccessKey != auth.AccessKey,
                cancellationToken
            )
                is not null
        )
        {
            throw new ConfigurationException(
                "auth.access_key is not set, but this store has its own root access key. Starting would disable that key. Set auth.access_key explicitly."
            )
            {
                MissingSettings = ["auth.access_key"],
            };
        }

        var root = await RootAccount.ResolveAsync(metadata, auth.AccessKey, cancellationToken);
        if (
            await metadata.FindCredentialAsync(auth.AccessKey, cancellationToken) is { Active: true } existing
            && existing.AccountId != root.Id
        )
        {
            throw new ConfigurationException(
                $"auth.access_key = {auth.AccessKey}: this access key belongs to the account {existing.AccountId}. Choose a different root access key."
            );
        }
    }

    /// <summary>Returns true if applying the settings replaces the stored root credentials.</summary>
    public async Task<bool> ChangesRootAsync(CancellationToken cancellationToken) =>
        await metadata.FindCredentialAsync(options.Auth.AccessKey, cancellationToken) is { IsStoreRoot: true } stored
            ? HasOtherSecret(stored)
            : await metadata.SearchCredentialsAsync(static key => key.IsStoreRoot, cancellationToken) is not null;

    /// <summary>Returns an error if the settings have root credentials that the store lacks. A read-only server cannot store them.</summary>
    public async Task<string?> FindUnappliedRootAsync(CancellationToken cancellationToken)
    {
        var root = await metadata.FindCredentialAsync(options.Auth.AccessKey, cancellationToken);
        if (root is not { IsStoreRoot: true })
        {
            root = await metadata.SearchCredentialsAsync(static key => key.IsStoreRoot, cancellationToken);
        }

        if (root is null || FindChangedKey(root) is not { } key)
        {
            return null;
        }

        return $"{key} ({options.OriginOf(key)}) has no effect, because a read-only server cannot replace the store's root credentials, which would "
            + "keep working. Start once with 'server.read_only: false' to replace them, or configure the store's own credentials.";
    }

    private string? FindChangedKey(CredentialRecord root)
    {
        if (IsSet("auth.access_key") && root.AccessKey != options.Auth.AccessKey)
        {
            return "auth.access_key";
        }

        try
        {
            return IsSet("auth.secret_key") && HasOtherSecret(root) ? "auth.secret_key" : null;
        }
        catch (RootKeyException)
        {
            // A corrupt record admits nobody, and other keys must be able to rescue the data.
            return null;
        }
    }

    private bool HasOtherSecret(CredentialRecord root) =>
        Encoding.UTF8.GetString(
            rootKey.Unwrap(root.WrappedSecret.Span, StoreCredentialLookup.ContextOf(root.AccessKey))
        ) != options.Auth.SecretKey;

    private bool WouldBeLostToDefaults(CredentialRecord credential)
    {
        if (credential.IsStoreRoot)
        {
            return HasOtherSecret(credential);
        }

        // Startup disables every configured user that auth.users no longer lists. If several servers share the database, a server with an
        // empty auth.users would disable the users that the other servers configured.
        return metadata.IsShared
            && options.Auth.Users.IsEmpty
            && credential is { Active: true, Origin: CredentialOrigin.Configuration };
    }

    private bool IsSet(string key) =>
        !options.Auth.UsesFallbackKeys
        && options.Effective.Any(setting => setting.Key == key && setting.Origin is not null);
}
