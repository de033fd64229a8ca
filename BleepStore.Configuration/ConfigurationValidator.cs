using BleepStore.Configuration.Declarations;
using BleepStore.Configuration.Reading;
using BleepStore.Configuration.Sections;
using BleepStore.Configuration.Values;
using BleepStore.S3.Rules.Encryption;

namespace BleepStore.Configuration;

/// <summary>Validates constraints that involve more than one setting.</summary>
internal static class ConfigurationValidator
{
    public static void Check(BleepStoreOptions options, SettingReader settings)
    {
        CheckListeners(options.Server, settings);
        CheckTls(options.Server, settings);
        CheckDomains(options.Server, settings);
        CheckDefaultCredentials(options, settings);
        CheckUsers(options.Auth, settings);
        new DeclarationValidator(options, settings).Check();
        CheckKmsKeys(options.Encryption, settings);
    }

    private static void CheckKmsKeys(EncryptionOptions encryption, SettingReader settings)
    {
        for (var index = 0; index < encryption.KmsKeys.Length; index++)
        {
            // Find duplicates with the same lookup that S3 requests use, so that a key ID and its ARN count as the same KMS key.
            if (new KmsKeyRing(encryption.KmsKeys[..index]).Find(encryption.KmsKeys[index].Id) is not null)
            {
                settings.Reject($"encryption.kms.keys.{index}.id", "duplicates an earlier key.");
            }
        }
    }

    private static void CheckListeners(ServerOptions server, SettingReader settings)
    {
        if (server.Port != 0 && server.Port == server.AdminPort && server.Host == server.AdminHost)
        {
            settings.Reject("server.admin_port", "must differ from server.port, or be off.");
        }
    }

    private static void CheckDomains(ServerOptions server, SettingReader settings)
    {
        foreach (
            var domain in server.WebsiteDomains.Where(domain =>
                server.Domains.Contains(domain, StringComparer.OrdinalIgnoreCase)
            )
        )
        {
            settings.Reject(
                "server.website_domains",
                $"must not include {domain}, which is also in server.domains. A host is either an S3 endpoint or a website."
            );
        }
    }

    private static void CheckTls(ServerOptions server, SettingReader settings)
    {
        if (server.TlsCertificate is null != server.TlsKey is null)
        {
            var (set, missing) = server.TlsCertificate is null
                ? ("server.tls.key", "server.tls.cert")
                : ("server.tls.cert", "server.tls.key");
            settings.Reject(set, $"requires {missing}.", required: missing);
        }
    }

    private static void CheckDefaultCredentials(BleepStoreOptions options, SettingReader settings)
    {
        var auth = options.Auth;
        var exposed =
            !ListenAddress.IsLoopback(options.Server.Host) ? "server.host"
            : options.Server.AdminPort is not null && !ListenAddress.IsLoopback(options.Server.AdminHost)
                ? "server.admin_host"
            : null;
        if (exposed is null || auth.AllowDefaultCredentials)
        {
            return;
        }

        if (
            auth.UsesFallbackKeys
            || (
                options.Server.Compatibility == Compatibility.Minio
                && auth.SecretKey == CredentialOptions.DefaultSecretKey
            )
        )
        {
            settings.Reject(
                exposed,
                "the well-known default credentials are accepted on loopback only; "
                    + "set MINIO_ROOT_USER and MINIO_ROOT_PASSWORD, or auth.access_key and auth.secret_key."
            );
        }
        else if (auth.SecretKey == CredentialOptions.DefaultSecretKey)
        {
            settings.Reject(
                exposed,
                "the well-known default credentials are accepted on loopback only; set auth.access_key and auth.secret_key "
                    + "(BLEEPSTORE__AUTH__ACCESS_KEY, BLEEPSTORE__AUTH__SECRET_KEY), or auth.allow_default_credentials: true.",
                required: "auth.secret_key"
            );
        }

        foreach (var user in auth.Users.Where(user => user.SecretKey == CredentialOptions.DefaultSecretKey))
        {
            settings.Reject(
                $"{user.Entry}.secret_key",
                "must not be the well-known default secret when the server listens on a non-loopback address.",
                isSecret: true
            );
        }
    }

    private static void CheckUsers(CredentialOptions auth, SettingReader settings)
    {
        var accessKeys = new HashSet<string>(StringComparer.Ordinal) { auth.AccessKey };
        var accounts = new HashSet<string>(StringComparer.Ordinal) { auth.AccessKey };
        var emails = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        foreach (var user in auth.Users)
        {
            if (user.HasKey && !accessKeys.Add(user.AccessKey))
            {
                settings.Reject($"{user.Entry}.access_key", "is used twice; each access key must be unique.");
            }
            else if (user is { Account: null, Id: not "" } && !accounts.Add(user.Id))
            {
                settings.Reject(
                    $"{user.Entry}.id",
                    $"is the ID of another account; to make this entry a user of that account, set account: {user.Id}."
                );
            }
            else if (user.Email is not null && !emails.Add(user.Email))
            {
                settings.Reject($"{user.Entry}.email", "is used twice; each email address must be unique.");
            }
        }

        foreach (var user in auth.Users.Where(user => user.Account is null))
        {
            foreach (
                var key in UserOptions
                    .UserSettings.Select(name => $"{user.Entry}.{name}")
                    .Where(key => settings.IsSection(key) || settings.OriginOf(key) is not null)
            )
            {
                settings.RejectNear(
                    key,
                    "requires the account setting. It applies only to users; an account already has full access to its own resources."
                );
            }
        }

        var names = new Dictionary<string, string>(StringComparer.OrdinalIgnoreCase);
        foreach (var user in auth.Users.Where(user => user.Account is not null))
        {
            var name = $"{user.Account}\n{user.Id}";
            if (!names.TryAdd(name, name) && names[name] != name)
            {
                settings.Reject(
                    $"{user.Entry}.id",
                    "differs from another user's name only by case. User names are case-insensitive."
                );
            }
        }
    }
}
