using System.Globalization;
using System.Text;
using System.Text.Json;
using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Rules.Encryption;

namespace BleepStore.Transfer.Backups.Salvage;

/// <summary>
/// Makes the surviving keys and identities of a snapshot consistent, and closes each that a lost record may have restricted. They refer to
/// each other in both directions, so they are held in memory.
/// </summary>
internal sealed class IdentitySalvage(SnapshotSurvey survey, SalvageSettings settings, Action<Finding> report)
{
    private const string ClosingPolicyName = "closed-by-restore";
    private const string ClosingPolicy =
        """{"Version":"2012-10-17","Statement":[{"Effect":"Deny","Action":"*","Resource":"*"}]}""";

    private readonly Dictionary<int, StoreKeyRecord> _storeKeys = [];
    private readonly Dictionary<string, CredentialRecord> _keys = new(StringComparer.Ordinal);
    private readonly Dictionary<string, AccountRecord> _accounts = new(StringComparer.Ordinal);
    private readonly Dictionary<(string Account, IdentityKind Kind, string Name), IdentityRecord> _identities = [];
    private string? _rootAccountId;

    /// <summary>The account that the server will give the root access key. See <see cref="RootAccount"/>.</summary>
    public string RootAccountId => _rootAccountId ?? settings.RootAccessKey;

    public bool HasStoreKey(int id) => _storeKeys.ContainsKey(id);

    /// <summary>Takes the next row, in the snapshot's order.</summary>
    public void Add(SnapshotRow row)
    {
        switch (row.Record)
        {
            case StoreKeyRecord key:
                AddStoreKey(key);
                break;
            case CredentialRecord key:
                _keys[key.AccessKey] = settings.IsKeyless ? ReplaceSecret(key) : key;
                _rootAccountId = key.IsStoreRoot ? key.AccountId : _rootAccountId;
                break;
            case AccountRecord account:
                _accounts[account.Id] = account;
                break;
            case IdentityRecord { Kind: IdentityRecord.RemoteTargetKind } target when !HasSecret(target):
                Report(
                    $"replication target {target.Name} is not restored, because its secret key cannot be decrypted; add it again"
                );
                break;
            case IdentityRecord identity:
                _identities[KeyOf(identity.AccountId, identity.Kind, identity.Name)] = identity;
                if (identity.Kind == IdentityKind.AccountRoot && identity.AccessKeys.Contains(settings.RootAccessKey))
                {
                    _rootAccountId ??= identity.AccountId;
                }

                break;
        }
    }

    /// <summary>Returns the rows to restore.</summary>
    public IEnumerable<SnapshotRow> Finish()
    {
        if (survey.MayLackIdentities)
        {
            CloseKeys();
            AddRootKey();
            AddAccounts();
            CloseIdentities();
        }

        return _storeKeys
            .Values.Select(key => new SnapshotRow(SnapshotRowKind.StoreKey, key))
            .Concat(_keys.Values.Select(key => new SnapshotRow(SnapshotRowKind.Credential, key)))
            .Concat(_accounts.Values.Select(account => new SnapshotRow(SnapshotRowKind.Account, account)))
            .Concat(_identities.Values.Select(identity => new SnapshotRow(SnapshotRowKind.Identity, identity)));
    }

    private static (string Account, IdentityKind Kind, string Name) KeyOf(
        string account,
        IdentityKind kind,
        string name
    ) => (account, kind, IdentityRecord.KeyOf(name));

    private bool Exists(string account, IdentityKind kind, string name) =>
        _identities.ContainsKey(KeyOf(account, kind, name));

    private void AddStoreKey(StoreKeyRecord key)
    {
        if (!settings.IsKeyless)
        {
            _storeKeys[key.Id] = key;
        }
        else if (ProtectedKeys.Of(key).Kms is { IsEmpty: false } material)
        {
            // A key service wraps SSE-KMS material directly, so that does not need the root key.
            var kept = ProtectedKeys.None with { Kms = material };
            var bytes = JsonSerializer.SerializeToUtf8Bytes(kept, ProtectedKeysJson.Default.ProtectedKeys);
            _storeKeys[key.Id] = key with { WrappedKey = bytes };
        }
    }

    private bool HasSecret(IdentityRecord target)
    {
        var stored = JsonSerializer.Deserialize(target.Document!, TargetJson.Default.StoredTarget)!;
        return HasStoreKey(int.Parse(stored.StoreKeyId, CultureInfo.InvariantCulture));
    }

    // The record stays, because it tells startup whether a declared key was revoked, and that the default credentials do not apply.
    private CredentialRecord ReplaceSecret(CredentialRecord key)
    {
        if (key.IsStoreRoot)
        {
            Report($"the secret of the root access key {key.AccessKey} is lost; auth.secret_key replaces it");
        }
        else if (key.Active)
        {
            Report(
                $"the secret of access key {key.AccessKey} of {key.PrincipalId} is lost; declare it again, or create a new key"
            );
        }

        return key with
        {
            Active = key.IsStoreRoot,
            WrappedSecret = CreateSecret(key.AccessKey, key.IsStoreRoot),
        };
    }

    private byte[] CreateSecret(string accessKey, bool isRoot) =>
        settings.RootKey.Wrap(
            isRoot && accessKey == settings.RootAccessKey
                ? Encoding.UTF8.GetBytes(settings.RootSecretKey)
                : LostSecret.Generate(),
            StoreCredentialLookup.ContextOf(accessKey)
        );

    private CredentialRecord CreateKey(string accessKey, bool isRoot) =>
        new()
        {
            AccessKey = accessKey,
            WrappedSecret = CreateSecret(accessKey, isRoot),
            AccountId = RootAccountId,
            PrincipalId = isRoot ? RootAccountId : accessKey,
            DisplayName = accessKey,
            IsAccountRoot = isRoot,
            IsStoreRoot = isRoot,
            Origin = CredentialOrigin.Configuration,
        };

    private void CloseKeys()
    {
        var ownerless = _keys.Values.Where(key =>
            !key.IsAccountRoot && !Exists(key.AccountId, IdentityKind.User, key.PrincipalId)
        );
        var declared = settings
            .DeclaredKeys.Except(_keys.Keys, StringComparer.Ordinal)
            .Select(name => CreateKey(name, isRoot: false));
        foreach (var key in ownerless.Concat(declared).ToList())
        {
            _keys[key.AccessKey] = key with { Active = false, DisabledBy = KeyAuthority.Operator };
            Report($"access key {key.AccessKey} is disabled, because a lost record may have revoked or restricted it");
        }
    }

    private void AddRootKey()
    {
        if (!_keys.Values.Any(key => key.IsStoreRoot))
        {
            _keys.TryAdd(settings.RootAccessKey, CreateKey(settings.RootAccessKey, isRoot: true));
            Report(
                $"the root access key is lost; auth.access_key and auth.secret_key replace it, in account {RootAccountId}"
            );
        }
    }

    private void AddAccounts()
    {
        var used = survey
            .Owners.Concat(_keys.Values.Select(key => key.AccountId))
            .Concat(_identities.Keys.Select(key => key.Account));
        foreach (var id in used.Where(id => !_accounts.ContainsKey(id)))
        {
            _accounts[id] = new AccountRecord(id, id, Email: null);
            Report($"account {id} is re-created, and may lack keys, users, groups, roles and policies");
        }
    }

    private void CloseIdentities()
    {
        var references = _identities
            .Values.SelectMany(identity =>
                ReviseIdentity.LinksOf(identity).Select(link => KeyOf(identity.AccountId, link.Kind, link.Name))
            )
            .CountBy(link => link)
            .ToDictionary();
        foreach (var (key, identity) in _identities.ToList())
        {
            var kept = identity with
            {
                References = references.GetValueOrDefault(key),
                AccessKeys = identity.AccessKeys.RemoveAll(name =>
                    _keys.GetValueOrDefault(name)?.AccountId != key.Account
                ),
                Groups = identity.Groups.RemoveAll(group => !Exists(key.Account, IdentityKind.Group, group)),
                AttachedPolicies = identity.AttachedPolicies.RemoveAll(arn =>
                    ReviseIdentity.PolicyNameOf(arn) is { } name && !Exists(key.Account, IdentityKind.Policy, name)
                ),
            };
            var lost = ReviseIdentity
                .LinksOf(identity)
                .Except(ReviseIdentity.LinksOf(kept))
                .Select(link => link.Name)
                .ToList();
            if (lost.Count > 0)
            {
                kept = kept with { InlinePolicies = kept.InlinePolicies.SetItem(ClosingPolicyName, ClosingPolicy) };
                Report(
                    $"the inline policy {ClosingPolicyName} denies everything to {IdentityArn.Of(identity)}, "
                        + $"because these groups or policies are lost: {string.Join(", ", lost)}"
                );
            }

            _identities[key] = kept;
        }
    }

    private void Report(string detail) =>
        report(new Finding(FindingKind.RecordMissing, ObjectLocation.Unknown, detail));
}
