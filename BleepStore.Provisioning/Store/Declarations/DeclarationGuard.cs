using BleepStore.Configuration;
using BleepStore.Configuration.Declarations;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>Rejects a request whose change a restart would undo, because the server's configuration declares otherwise (ADR 115).</summary>
internal sealed class DeclarationGuard(
    ServerDeclarations declarations,
    IMetadataStore metadata,
    RootKey rootKey,
    TimeProvider time
) : ICommandCheck
{
    private const string RevocationAdvice = " To end a user's access at once, disable the access key or the user.";
    private const string KeyAdvice = " To end its access at once, disable the access key.";
    private const string BlockAdvice = " To end public access at once, turn on Block Public Access for the bucket.";

    private string RootId => declarations.RootId;

    public bool Covers(object command) =>
        metadata.IsDurable
        && (
            BucketConflicts.FindBucketName(command) is not null
            || IdentityConflicts.FindKey(command) is not null
            || command is DeleteCredential or ReplaceAccessKey or CreateIdentity
        );

    public async ValueTask CheckAsync(object command, CancellationToken cancellationToken)
    {
        var options = declarations.Refresh().Options;
        if (
            command is ReplaceAccessKey { Before.Active: false, After: { Active: true } key }
            && IsRemoved(options, key)
        )
        {
            throw new S3Exception(
                S3Errors.DeclaredSetting.WithMessage(
                    $"The access key {key.AccessKey} was removed from {options.ConfigurationFile ?? "the server's configuration"}, "
                        + "so a restart would disable it again. Declare it there and run 'bleepstore config apply', or create a new key."
                )
            );
        }

        if (await FindConflictAsync(options, command, cancellationToken) is not { } conflict)
        {
            return;
        }

        var source = declarations.FindSource(conflict.Subject) ?? "the server's configuration";
        var remedy =
            source == options.ConfigurationFile
                ? "Edit that file, and run 'bleepstore config apply' with it and --prune-own."
                : "Change it there, and restart the server.";
        var what = conflict.Setting is null
            ? $"The {conflict.Subject}"
            : $"The {conflict.Setting} setting of {conflict.Subject}";
        throw new S3Exception(
            S3Errors.DeclaredSetting.WithMessage(
                $"{what} is declared in {source}, so a restart would undo this change. {remedy}{conflict.Advice}"
            )
        );
    }

    private static bool IsRemoved(BleepStoreOptions options, CredentialRecord key) =>
        key is { Origin: CredentialOrigin.Configuration, IsStoreRoot: false }
        && !options.Auth.Users.Any(user => user.AccessKey == key.AccessKey);

    private static Conflict? FindKeyConflict(BleepStoreOptions options, string accessKey, string? setting) =>
        options.Auth.Users.Any(user => user.HasKey && user.AccessKey == accessKey)
            ? new Conflict(Subjects.Key(accessKey), setting, KeyAdvice)
            : null;

    // A restart keeps a key's status, name and description.
    private static string? FindChangedSetting(CredentialRecord before, CredentialRecord after)
    {
        if (!before.WrappedSecret.Span.SequenceEqual(after.WrappedSecret.Span))
        {
            return "secret_key";
        }

        if (before.ExpiresAt != after.ExpiresAt)
        {
            return "expires_at";
        }

        return PolicyText.AreSame(before.Policy, after.Policy) ? null : "key_policy";
    }

    private async Task<Conflict?> FindConflictAsync(
        BleepStoreOptions options,
        object command,
        CancellationToken cancellationToken
    )
    {
        switch (command)
        {
            case DeleteCredential delete:
                return FindKeyConflict(options, delete.AccessKey, setting: null);
            case ReplaceAccessKey replace:
                return FindChangedSetting(replace.Before, replace.After) is { } setting
                    ? FindKeyConflict(options, replace.Before.AccessKey, setting)
                    : null;
            case CreateIdentity { Identity: { Kind: IdentityRecord.RemoteTargetKind } created }:
                return FindTarget(options, created.Name) is { Target: null }
                    ? new Conflict(Subjects.Target(created.Name), "url")
                    : null;
            default:
                return IdentityConflicts.FindKey(command) is { } key
                    ? await FindIdentityConflictAsync(options, key, command, cancellationToken)
                    : await FindBucketConflictAsync(options, command, cancellationToken);
        }
    }

    private static DeclaredTarget? FindTarget(BleepStoreOptions options, string name) =>
        options.Declaration.Targets.FirstOrDefault(target =>
            target.Name.Equals(name, StringComparison.OrdinalIgnoreCase)
        );

    private async Task<Conflict?> FindBucketConflictAsync(
        BleepStoreOptions options,
        object command,
        CancellationToken cancellationToken
    )
    {
        var name = BucketConflicts.FindBucketName(command);
        if (options.Server.DeclaredBuckets.FirstOrDefault(bucket => bucket.Name == name) is not { } declared)
        {
            return null;
        }

        var stored = await metadata.FindBucketAsync(declared.Name, cancellationToken);
        if (stored is null || BucketConflicts.FindSetting(declared, stored, command, RootId) is not { } setting)
        {
            return null;
        }

        var mayBlock =
            setting is "policy" or "public_read"
            && !declared.Settings.Configurations.ContainsKey(PublicAccessBlock.Document.Name);
        return new Conflict(Subjects.Bucket(declared.Name), setting, mayBlock ? BlockAdvice : "");
    }

    private async Task<Conflict?> FindIdentityConflictAsync(
        BleepStoreOptions options,
        IdentityKey key,
        object command,
        CancellationToken cancellationToken
    )
    {
        if (key.Kind == IdentityRecord.RemoteTargetKind)
        {
            return await FindTargetConflictAsync(options, key.Name, command, cancellationToken);
        }

        if (!DeclarationScope.ListIdentities(options, RootId).TryGetValue(key, out var declared))
        {
            return null;
        }

        if (await metadata.FindIdentityAsync(key.Account, key.Kind, key.Name, cancellationToken) is not { } stored)
        {
            return null;
        }

        var subject = Subjects.Identity(RootId, key.Account, key.Kind, declared.Name);
        var advice = declared.IsDisabled is null
            ? RevocationAdvice
            : " To end a user's access at once, disable the access key.";
        if (IdentityConflicts.Removes(command))
        {
            return new Conflict(subject, Setting: null, advice);
        }

        return IdentityConflicts.FindSetting(declared, stored, command, AccountNumber.Of(RootId)) is { } setting
            ? new Conflict(subject, setting, advice)
            : null;
    }

    private async Task<Conflict?> FindTargetConflictAsync(
        BleepStoreOptions options,
        string name,
        object command,
        CancellationToken cancellationToken
    )
    {
        if (FindTarget(options, name) is not { Target: not null } declared)
        {
            return null;
        }

        var conflict = new Conflict(Subjects.Target(declared.Name), Setting: null);
        var keys = new StoreKeys(metadata, rootKey, time);
        var targets = new RemoteTargets(metadata, keys, new RootAccount(RootId), time);
        if (await targets.FindDocumentAsync(declared.Name, cancellationToken) is not { } stored)
        {
            return null;
        }

        if (command is not ChangeIdentity { Change: SetDocument { Document: var document } })
        {
            return conflict;
        }

        // Each document encrypts its secret separately, so equal targets have different documents.
        var (before, oldSecret) = await targets.OpenAsync(stored, cancellationToken);
        var (after, newSecret) = await targets.OpenAsync(document, cancellationToken);
        var isSame =
            oldSecret == newSecret
            && before.Accounts.SequenceEqual(after.Accounts)
            && before == after with { Accounts = before.Accounts };
        return isSame ? null : conflict;
    }

    /// <summary>What a restart would restore.</summary>
    /// <param name="Setting">Null for the whole entry.</param>
    private sealed record Conflict(string Subject, string? Setting, string Advice = "");
}
