using BleepStore.Configuration;
using BleepStore.Configuration.Declarations;
using BleepStore.Configuration.Sections;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Clones;
using BleepStore.S3.Rules.Notifications;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>Identifies an identity. The name is in lookup form.</summary>
internal readonly record struct IdentityKey(string Account, IdentityKind Kind, string Name)
{
    public static IdentityKey Of(string account, IdentityKind kind, string name) =>
        new(account, kind, IdentityRecord.KeyOf(name));

    public static IdentityKey Of(IdentityRecord identity) => Of(identity.AccountId, identity.Kind, identity.Name);
}

/// <summary>A declaration and the store to which it is applied.</summary>
/// <param name="apply">Null for the server's own configuration.</param>
internal sealed class DeclarationScope(
    IMetadataStore metadata,
    RootKey rootKey,
    BleepStoreOptions options,
    string rootId,
    CloneGuard clones,
    TimeProvider time,
    ApplyMode? apply = null
)
{
    private readonly HashSet<string> _accounts = options.Auth.DeclaredAccounts;
    private readonly HashSet<string> _configuredKeys =
    [
        .. (apply?.Server.Versions ?? []).SelectMany(server => server.Auth.Users).Select(user => user.AccessKey),
    ];
    private readonly HashSet<string> _configuredAccounts =
    [
        .. (apply?.Server.Versions ?? []).SelectMany(server => server.Auth.DeclaredAccounts),
    ];
    private readonly HashSet<IdentityKey> _configured =
    [
        .. (apply?.Server.Versions ?? []).SelectMany(server => Resolve(server, rootId)).Select(entry => entry.Key),
    ];

    public IMetadataStore Metadata => metadata;

    public RootKey RootKey => rootKey;

    public BleepStoreOptions Options => options;

    /// <summary>The running server's tiers, which an applied file cannot change.</summary>
    public IEnumerable<TierOptions> Tiers => (apply?.Server.Started ?? options).Tiers;

    public string RootId => rootId;

    public CloneGuard Clones => clones;

    public TimeProvider Time => time;

    public EventIntents Events { get; init; } = EventIntents.ForStartup(options.Queue, time);

    public bool IsStartup => apply is null;

    /// <summary>True at startup, and if the applied file is the server's own.</summary>
    public bool IsServerConfiguration => apply is not { IsServerFile: false };

    /// <summary>Null at startup.</summary>
    public Pruning? Prunes => apply?.Pruning;

    /// <inheritdoc cref="ApplyMode.Source"/>
    public string? AppliedName => apply?.Source;

    /// <summary>Empty at startup.</summary>
    public DeclaredFileLedger Files { get; } =
        new(metadata, time, apply is { IsServerFile: false } ? apply.Source : null);

    /// <summary>The IDs of the root account and of the declared accounts.</summary>
    public IEnumerable<string> Accounts => _accounts.Prepend(rootId);

    /// <summary>The declared identities, with the entries of each user combined.</summary>
    public Dictionary<IdentityKey, DeclaredIdentity> Identities { get; } = ListIdentities(options, rootId);

    /// <summary>The subjects of the declared identities, accounts, keys and buckets.</summary>
    public IEnumerable<string> DeclaredSubjects =>
        [
            .. Identities.Select(entry =>
                Subjects.Identity(rootId, entry.Key.Account, entry.Key.Kind, entry.Value.Name)
            ),
            .. _accounts.Select(Subjects.Account),
            .. options.Auth.Users.Where(user => user.HasKey).Select(user => Subjects.Key(user.AccessKey)),
            .. options
                .Server.DeclaredBuckets.Select(bucket => bucket.Name)
                .Concat(options.Server.Buckets)
                .Select(Subjects.Bucket),
        ];

    private string RootNumber { get; } = AccountNumber.Of(rootId);

    /// <inheritdoc cref="Identities"/>
    public static Dictionary<IdentityKey, DeclaredIdentity> ListIdentities(BleepStoreOptions options, string rootId) =>
        Resolve(options, rootId)
            .GroupBy(entry => entry.Key, entry => entry.Identity)
            .ToDictionary(same => same.Key, same => same.Aggregate((all, next) => all.Plus(next)));

    /// <summary>Returns the ID of an account that the configuration names. Anything that is not declared stands for the root account.</summary>
    public string AccountOf(string? account) => account is not null && _accounts.Contains(account) ? account : rootId;

    public bool IsKnownAccount(string? account) =>
        account is null or Declaration.RootAlias
        || account == rootId
        || account == options.Auth.AccessKey
        || _accounts.Contains(account);

    /// <summary>Returns true if an entry of this origin is removed when it is not declared.</summary>
    public bool Removes(CredentialOrigin origin, string subject) =>
        apply?.Pruning switch
        {
            null => origin == CredentialOrigin.Configuration,
            Pruning.All => origin is CredentialOrigin.Configuration or CredentialOrigin.Applied,
            Pruning.Own => IsOwn(origin, subject),
            _ => false,
        };

    public bool Removes(CredentialRecord key) => Removes(key.Origin, Subjects.Key(key.AccessKey));

    /// <summary>Returns true if an entry came from this file, and from nowhere else.</summary>
    public bool IsOwn(CredentialOrigin origin, string subject)
    {
        var isFromFile = IsServerConfiguration
            ? origin == CredentialOrigin.Configuration
            : origin == CredentialOrigin.Applied && Files.HasDeclared(subject);
        return isFromFile && FindOtherSource(subject) is null;
    }

    /// <summary>Returns where a subject is declared besides the applied file, or null.</summary>
    public string? FindOtherSource(string subject)
    {
        if (
            apply?.Server.FindSource(subject) is { } configured
            && (!IsServerConfiguration || configured == ServerDeclarations.OutsideFile)
        )
        {
            return configured;
        }

        return Files.FindOthers(subject) is [_, ..] files ? string.Join(" and ", files) : null;
    }

    /// <summary>Names where an entry that the applied file lacks came from. Returns null at startup, which removes only its own entries.</summary>
    public string? FindSource(CredentialOrigin origin, string subject)
    {
        if (apply is null)
        {
            return null;
        }

        if (origin == CredentialOrigin.Configuration)
        {
            return apply.Server.FindSource(subject) ?? "the server's configuration";
        }

        return Files.Find(subject) is [_, ..] files
            ? string.Join(" and ", files)
            : "a file that the store has no record of";
    }

    /// <summary>Returns true if the server's configuration manages an identity, and another file is being applied.</summary>
    public bool IsBorrowed(IdentityKey key) => !IsServerConfiguration && _configured.Contains(key);

    /// <summary>Returns the origin of a declared identity. An entry in the server's configuration always has the configuration as its origin.</summary>
    public CredentialOrigin OriginOf(IdentityKey key) => OriginOf(_configured.Contains(key));

    public CredentialOrigin OriginOfKey(string accessKey) => OriginOf(_configuredKeys.Contains(accessKey));

    public CredentialOrigin OriginOfAccount(string account) => OriginOf(_configuredAccounts.Contains(account));

    public string Expand(string policy) => Declaration.Expand(policy, RootNumber);

    /// <summary>Returns a key with its source, such as <c>auth.roles.0.trust_policy (bleepstore.yaml:12)</c>.</summary>
    public string Describe(string key, string? value = null)
    {
        var origin = options
            .Effective.FirstOrDefault(setting =>
                setting.Origin is not null && (setting.Key + ".").StartsWith(key + ".", StringComparison.Ordinal)
            )
            ?.Origin;
        return key + (value is null ? "" : $" = {value}") + (origin is null ? "" : $" ({origin})");
    }

    /// <summary>Returns the kind and name of an identity for a report.</summary>
    public string Describe(IdentityRecord identity) =>
        Subjects.Identity(rootId, identity.AccountId, identity.Kind, identity.Name);

    /// <summary>Changes an identity. Returns false if a concurrent change prevents it.</summary>
    public async Task<bool> ReviseAsync(
        IdentityKey key,
        Func<IdentityRecord?, IdentityRecord?> revise,
        string? expectedId,
        CancellationToken cancellationToken
    ) =>
        await metadata.ExecuteAsync(
            new ReviseIdentity(key.Account, key.Kind, key.Name, revise)
            {
                Time = time.GetUtcNow(),
                ExpectedId = expectedId,
            },
            cancellationToken
        ) == IdentityStatus.Done;

    private static IEnumerable<(IdentityKey Key, DeclaredIdentity Identity)> Resolve(
        BleepStoreOptions options,
        string rootId
    )
    {
        var accounts = options.Auth.DeclaredAccounts;
        return options
            .Declaration.Identities.Concat(
                options.Auth.Users.Where(user => user.Account is not null).Select(user => user.Identity)
            )
            .Select(identity =>
                (
                    IdentityKey.Of(
                        identity.Account is { } id && accounts.Contains(id) ? id : rootId,
                        identity.Kind,
                        identity.Name
                    ),
                    identity
                )
            );
    }

    private CredentialOrigin OriginOf(bool isConfigured) =>
        isConfigured || IsServerConfiguration ? CredentialOrigin.Configuration : CredentialOrigin.Applied;
}
