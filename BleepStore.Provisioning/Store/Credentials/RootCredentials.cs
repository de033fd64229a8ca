using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Configuration.Sources;
using BleepStore.S3.Accounts;
using BleepStore.Transfer.Backups;

namespace BleepStore.Provisioning.Store;

/// <summary>
/// What a server may say about the root credentials that its store accepts. They can differ from the configured ones, which a read-only
/// server never applies, and which a server with an outdated configuration defers.
/// </summary>
internal sealed record RootCredentials
{
    /// <summary>True if the configured access key and secret key work.</summary>
    public bool AreConfigured { get; private init; }

    /// <summary>The keys that work, if both are the defaults.</summary>
    public (string AccessKey, string SecretKey)? Defaults { get; private init; }

    /// <summary>True if the secret key is a default, whatever the access key.</summary>
    public bool HasDefaultSecret { get; private init; }

    /// <summary>True if the server rejects the secret key from remote clients.</summary>
    public bool AreLoopbackOnly { get; private init; }

    public static async Task<RootCredentials> ReadAsync(
        OpenedStore store,
        BleepStoreOptions options,
        CancellationToken cancellationToken
    )
    {
        var auth = options.Auth;
        var root = await store.Metadata.FindCredentialAsync(auth.AccessKey, cancellationToken);
        if (root is not { IsStoreRoot: true })
        {
            root = await store.Metadata.SearchCredentialsAsync(static key => key.IsStoreRoot, cancellationToken);
        }

        // A read-only server must start despite a corrupt record, so that other keys can rescue the data.
        if (root is not { Active: true } || SnapshotRootKey.FindSecret(root, store.RootKey) is not { } secret)
        {
            return new RootCredentials();
        }

        var accessKey = secret switch
        {
            CredentialOptions.DefaultSecretKey => CredentialOptions.DefaultAccessKey,
            MinioSettings.DefaultKey when options.Server.Compatibility == Compatibility.Minio =>
                MinioSettings.DefaultKey,
            _ => null,
        };
        var isRestricted =
            secret == CredentialOptions.DefaultSecretKey || (auth.UsesFallbackKeys && secret == auth.SecretKey);
        return new RootCredentials
        {
            AreConfigured = root.AccessKey == auth.AccessKey && secret == auth.SecretKey,
            Defaults = root.AccessKey == accessKey ? (root.AccessKey, secret) : null,
            HasDefaultSecret = accessKey is not null,
            AreLoopbackOnly = isRestricted && !auth.AllowDefaultCredentials,
        };
    }
}
