using BleepStore.Configuration;
using BleepStore.Configuration.Declarations;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Accounts;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>Knows what the server's configuration declares now, which is what a restart would apply, and where each stored thing is declared.</summary>
/// <param name="inputs">Null if the configuration cannot be read again.</param>
internal sealed class ServerDeclarations(
    BleepStoreOptions started,
    RestartInputs? inputs,
    RootAccount root,
    IMetadataStore metadata
) : IDeclaredBuckets
{
    public const string Applied = "a file given to 'config apply'";

    public const string OutsideFile = "the server's environment or flags";

    private volatile Snapshot _current = new(
        started,
        DeclarationFile.FindHash(started.ConfigurationFile),
        SourcesOf(started, root.Id)
    );

    private volatile BleepStoreOptions? _applied;

    // False while the configuration on disk cannot be loaded.
    private volatile bool _isCurrent = true;

    public string RootId => root.Id;

    /// <summary>The options with which the server has started.</summary>
    public BleepStoreOptions Started => started;

    /// <summary>The versions of the configuration whose entries the next start will manage: at startup, as last applied, and on disk.</summary>
    public BleepStoreOptions[] Versions =>
        [.. new[] { started, _applied, _current.Options }.OfType<BleepStoreOptions>()];

    private RestartInputs? Inputs => started.IsFromPipe ? null : inputs;

    /// <summary>Loads the configuration and every file that it names, as the next start would. Every prediction of a restart begins here.</summary>
    /// <exception cref="ConfigurationException">The configuration is invalid.</exception>
    public BleepStoreOptions Load()
    {
        if (Inputs is null)
        {
            return started;
        }

        var hash = DeclarationFile.FindHash(started.ConfigurationFile);
        try
        {
            var options = Inputs.Load();
            _current = new Snapshot(options, hash, SourcesOf(options, root.Id));
            _isCurrent = true;
            return options;
        }
        catch (ConfigurationException)
        {
            _current = _current with { Hash = hash };
            _isCurrent = false;
            throw;
        }
    }

    /// <summary>Loads the configuration if its file has changed, and returns the last valid one.</summary>
    /// <param name="isForced">True to load it in any case, because the files that it names may have changed.</param>
    public Snapshot Refresh(bool isForced = false)
    {
        try
        {
            if (
                Inputs is not null
                && (isForced || DeclarationFile.FindHash(started.ConfigurationFile) != _current.Hash)
            )
            {
                _ = Load();
            }
        }
        catch (ConfigurationException)
        {
            // The restart check reports an invalid configuration.
        }

        return _current;
    }

    /// <summary>Notes that <c>config apply</c> has applied the server's own file, perhaps with variables that this process lacks.</summary>
    public void NoteApplied(BleepStoreOptions options)
    {
        _applied = options;
        if (!_isCurrent)
        {
            _current = _current with { Options = options };
        }
    }

    /// <summary>Describes a change that a restart would make, in a sentence that names the file.</summary>
    public string Describe(DeclaredChange change)
    {
        var reason = FindSource(change.Subject) is { } source
            ? $"as declared in {source}"
            : "which the server's configuration does not have";
        if (change.Subject == Subjects.Key(started.Auth.AccessKey))
        {
            reason = "as set in auth.access_key and auth.secret_key";
        }

        var risk = change switch
        {
            { WidensAccess: true } => " This would restore any access that was revoked there.",
            { DeletesData: true } => " This can delete data.",
            _ => "",
        };
        var dangers = string.Concat(change.ListDangers().Select(danger => $" This is dangerous: {danger}."));
        return $"A restart would {change.Action} {change.Summarize()}, {reason}.{risk}{dangers}";
    }

    /// <summary>Returns where the server's configuration declares a subject, or null.</summary>
    public string? FindSource(string subject) => _current.Sources.GetValueOrDefault(Subjects.EntryOf(subject));

    public string? FindSource(CredentialRecord key) =>
        FindSource(Subjects.Key(key.AccessKey))
        ?? (key is { Origin: CredentialOrigin.Applied, DisabledBy: < KeyAuthority.Configuration } ? Applied : null);

    public async ValueTask<string?> FindSourceAsync(BucketRecord bucket, CancellationToken cancellationToken) =>
        FindSource(Subjects.Bucket(bucket.Name))
        ?? (await DeclaredBucketLedger.IsAppliedAsync(metadata, bucket, cancellationToken) ? Applied : null);

    public async ValueTask<string?> FindSourceAsync(IdentityRecord identity, CancellationToken cancellationToken)
    {
        var source = FindSource(Subjects.Identity(root.Id, identity.AccountId, identity.Kind, identity.Name));
        if (source is not null || identity.Origin == CredentialOrigin.Admin)
        {
            return source;
        }

        if (identity is not { Kind: IdentityKind.User or IdentityKind.AccountRoot, SourceDocument: null })
        {
            return identity.Origin == CredentialOrigin.Applied ? Applied : null;
        }

        // Only its keys show that such a user or account is still declared.
        foreach (var accessKey in identity.AccessKeys)
        {
            source ??= await metadata.FindCredentialAsync(accessKey, cancellationToken) is { } key
                ? FindSource(key)
                : null;
        }

        return source;
    }

    private static Dictionary<string, string> SourcesOf(BleepStoreOptions options, string rootId)
    {
        var accounts = options.Auth.DeclaredAccounts;
        var identities = options.Declaration.Identities.Concat(
            options.Auth.Users.Where(user => user.Account is not null).Select(user => user.Identity)
        );
        IEnumerable<(string Subject, string Entry)> entries =
        [
            .. identities.Select(each =>
                (Subjects.Identity(rootId, AccountOf(each), each.Kind, each.Name), each.Entry)
            ),
            .. options
                .Auth.Users.Where(user => user.Account is null)
                .Select(user => (Subjects.Account(user.Id), user.Entry)),
            .. options.Auth.Users.Where(user => user.HasKey).Select(user => (Subjects.Key(user.AccessKey), user.Entry)),
            .. options.Declaration.Targets.Select(target => (Subjects.Target(target.Name), target.Entry)),
            .. options.Server.DeclaredBuckets.Select(bucket => (Subjects.Bucket(bucket.Name), bucket.Entry)),
            .. options.Server.Buckets.Select(name => (Subjects.Bucket(name), "server.buckets")),
        ];
        var inFile = DeclarationSource
            .KeysInFile(options)
            .SelectMany(PrefixesOf)
            .ToHashSet(StringComparer.OrdinalIgnoreCase);
        return entries
            .DistinctBy(entry => entry.Subject, StringComparer.OrdinalIgnoreCase)
            .ToDictionary(
                entry => entry.Subject,
                entry => inFile.Contains(entry.Entry) ? options.ConfigurationFile! : OutsideFile,
                StringComparer.OrdinalIgnoreCase
            );

        string AccountOf(DeclaredIdentity identity) =>
            identity.Account is { } id && accounts.Contains(id) ? id : rootId;
    }

    private static IEnumerable<string> PrefixesOf(string key)
    {
        var parts = key.Split('.');
        return parts.Select((_, last) => string.Join('.', parts, 0, last + 1));
    }

    /// <summary>The declarations at one time.</summary>
    /// <param name="Options">The last valid configuration.</param>
    /// <param name="Sources">Where each subject is declared.</param>
    internal sealed record Snapshot(BleepStoreOptions Options, string? Hash, Dictionary<string, string> Sources);
}
