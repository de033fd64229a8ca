using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using BleepStore.Api.Configuration;
using BleepStore.Api.Startup;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Api.Store;

/// <summary>
/// Applies the configured accounts, access keys, and buckets to the store. A changed secret replaces the stored one, and an access key that was
/// removed from the configuration is disabled. Identities created through the IAM or admin API are kept. Only differences are written.
/// </summary>
internal sealed partial class StoreSeeding(IMetadataStore metadata, RootKey rootKey, BleepStoreOptions options, HostEnvironmentValues environment)
{
    private const string PolicyPrefix = "configuration-";

    public async Task SeedAsync(CancellationToken cancellationToken)
    {
        var auth = options.Auth;
        var rootId = (await RootAccount.ResolveAsync(metadata, auth.AccessKey, cancellationToken)).Id;
        var users = auth.Users.Select(user => user.Account == auth.AccessKey ? user with { Account = rootId } : user).ToArray();

        // Do this before the keys are seeded, because seeding can move a configured key to another user.
        var owners = users.Select(user => RemovedUserKeys.OwnerOf(user.Account ?? user.Id, user.Account is null ? null : user.Id));
        WarnDisabled(await new RemovedUserKeys(metadata, environment.Time).DisableAsync([(rootId, null), .. owners], cancellationToken));
        await SeedAccountAsync(new AccountRecord(rootId, rootId, Email: null), cancellationToken);
        await SeedCredentialAsync(
            auth.SecretKey,
            NewCredential(auth.AccessKey, rootId, rootId, rootId) with { IsAccountRoot = true, IsStoreRoot = true },
            cancellationToken);
        foreach (var user in users)
        {
            if (user.Account is null)
            {
                await SeedAccountAsync(new AccountRecord(user.Id, user.DisplayName, user.Email), cancellationToken);
            }

            await SeedCredentialAsync(
                user.SecretKey,
                NewCredential(user.AccessKey, user.Account ?? user.Id, user.Id, user.DisplayName) with { IsAccountRoot = user.Account is null },
                cancellationToken);
        }

        foreach (var user in users.Where(user => user.Account is not null).GroupBy(user => (user.Account, user.Id)))
        {
            // A user with two access keys has two entries in auth.users.
            await SeedPoliciesAsync(user.Key.Account!, user.Key.Id, [.. user.SelectMany(entry => entry.Policies)], cancellationToken);
        }

        await UpdateStoredKeysAsync([auth.AccessKey, .. auth.Users.Select(user => user.AccessKey)], cancellationToken);
        if (options.Server.Compatibility == Compatibility.Minio)
        {
            await PublicAclDefault.RecordAsync(metadata, rootId, environment.Time, cancellationToken);
        }

        await new BucketSeeding(metadata, options.Server, rootId, environment.Time, WarnNotApplied).SeedAsync(cancellationToken);
    }

    private CredentialRecord NewCredential(string accessKey, string accountId, string principalId, string displayName) => new()
    {
        AccessKey = accessKey,
        WrappedSecret = default,
        AccountId = accountId,
        PrincipalId = principalId,
        DisplayName = displayName,
        Origin = CredentialOrigin.Configuration,
        CreatedAt = environment.Time.GetUtcNow(),
    };

    private async Task SeedAccountAsync(AccountRecord account, CancellationToken cancellationToken)
    {
        if (await metadata.FindAccountAsync(account.Id, cancellationToken) != account)
        {
            await metadata.ExecuteAsync(new PutAccount { Time = environment.Time.GetUtcNow(), Account = account }, cancellationToken);
        }
    }

    private async Task SeedCredentialAsync(string secret, CredentialRecord wanted, CancellationToken cancellationToken)
    {
        var context = StoreCredentialLookup.ContextOf(wanted.AccessKey);
        if (await metadata.FindCredentialAsync(wanted.AccessKey, cancellationToken) is { } present)
        {
            var isSameSecret = CryptographicOperations.FixedTimeEquals(rootKey.Unwrap(present.WrappedSecret.Span, context), Encoding.UTF8.GetBytes(secret));
            if (isSameSecret && !wanted.IsStoreRoot && present is { Active: false, DisabledBy: not (KeyAuthority.None or KeyAuthority.Configuration) })
            {
                // The key was disabled through an API, perhaps because its secret leaked. A restart must not undo that.
                var authority = present.DisabledBy == KeyAuthority.ConfigurationAfterRevocation ? KeyAuthority.Operator : present.DisabledBy;
                wanted = wanted with { Active = false, DisabledBy = authority };
            }

            // Changing an access key's creation time revokes the session tokens that were issued for that key. Session tokens store times
            // in whole seconds, so the new time must be in a later second than the time in any existing token.
            var changedAt = DateTimeOffset.FromUnixTimeSeconds(Math.Max(present.CreatedAt.ToUnixTimeSeconds(), wanted.CreatedAt.ToUnixTimeSeconds()) + 1);
            var isUnchanged = isSameSecret && present.Active == wanted.Active;
            wanted = wanted with { CreatedAt = isUnchanged ? present.CreatedAt : changedAt, WrappedSecret = present.WrappedSecret };
            if (present == wanted)
            {
                return;
            }
        }

        wanted = wanted with { WrappedSecret = rootKey.Wrap(Encoding.UTF8.GetBytes(secret), context) };
        await metadata.ExecuteAsync(new PutCredential { Time = environment.Time.GetUtcNow(), Credential = wanted }, cancellationToken);
    }

    // Replaces only the inline policies that came from the configuration.
    private async Task SeedPoliciesAsync(string account, string user, ImmutableArray<string> policies, CancellationToken cancellationToken)
    {
        var wanted = policies.Select((document, number) => (Name: string.Create(CultureInfo.InvariantCulture, $"{PolicyPrefix}{number}"), document))
            .ToDictionary(policy => policy.Name, policy => policy.document, StringComparer.Ordinal);
        var present = (await metadata.FindIdentityAsync(account, IdentityKind.User, user, cancellationToken))?.InlinePolicies
            .Where(policy => policy.Key.StartsWith(PolicyPrefix, StringComparison.Ordinal)).ToDictionary() ?? [];
        var changes = present.Keys.Except(wanted.Keys).Select(name => (IdentityChange)new RemoveInlinePolicy(name))
            .Concat(wanted.Except(present).Select(policy => new SetInlinePolicy(policy.Key, policy.Value, int.MaxValue)));
        foreach (var change in changes)
        {
            await metadata.ExecuteAsync(
                new ChangeIdentity { Time = environment.Time.GetUtcNow(), AccountId = account, Kind = IdentityKind.User, Name = user, Change = change },
                cancellationToken);
        }
    }

    // Disables access keys that were removed from the configuration. Also adds each key to the access key list of its user or account if it
    // is missing there. Early releases did not maintain those lists.
    private async Task UpdateStoredKeysAsync(HashSet<string> configured, CancellationToken cancellationToken)
    {
        await foreach (var credential in metadata.EnumerateCredentialsAsync(cancellationToken))
        {
            var isRemoved = credential.Origin == CredentialOrigin.Configuration && !configured.Contains(credential.AccessKey);
            var updated = isRemoved ? credential with { Active = false, IsStoreRoot = false } : credential;
            if (updated != credential || !await IsListedAsync(credential, cancellationToken))
            {
                await metadata.ExecuteAsync(new PutCredential { Time = environment.Time.GetUtcNow(), Credential = updated }, cancellationToken);
            }
        }
    }

    private async Task<bool> IsListedAsync(CredentialRecord credential, CancellationToken cancellationToken)
    {
        var (kind, name) = credential.IsAccountRoot ? (IdentityKind.AccountRoot, "") : (IdentityKind.User, credential.PrincipalId);
        var owner = await metadata.FindIdentityAsync(credential.AccountId, kind, name, cancellationToken);
        return owner is not null && owner.AccessKeys.Contains(credential.AccessKey);
    }

    // The server's loggers do not exist yet. Create a temporary logger only when it is needed, because most startups have nothing to
    // report.
    private void WarnNotApplied(string bucket, string setting, string reason)
    {
        using var loggers = environment.CreateLoggers(options);
        Log.NotApplied(loggers.CreateLogger<StoreSeeding>(), bucket, setting, reason);
    }

    private void WarnDisabled(List<CredentialRecord> keys)
    {
        if (keys.Count == 0)
        {
            return;
        }

        using var loggers = environment.CreateLoggers(options);
        var logger = loggers.CreateLogger<StoreSeeding>();
        foreach (var key in keys)
        {
            Log.KeyDisabled(logger, key.AccessKey, LogText.Escape(key.PrincipalId));
        }
    }

    private static partial class Log
    {
        [LoggerMessage(5140, LogLevel.Warning, "Disabled access key {AccessKey}, because its owner {Owner} was removed from auth.users")]
        public static partial void KeyDisabled(ILogger logger, string accessKey, string owner);

        [LoggerMessage(4402, LogLevel.Warning, "Skipped {Setting} of bucket {Bucket} in server.buckets: {Reason}")]
        public static partial void NotApplied(ILogger logger, string bucket, string setting, string reason);
    }
}
