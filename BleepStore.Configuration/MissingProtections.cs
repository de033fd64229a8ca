using BleepStore.Configuration.Reading;
using BleepStore.Configuration.Sections;
using BleepStore.Configuration.Sources;
using BleepStore.Storage.CloudCredentials;

namespace BleepStore.Configuration;

/// <summary>Refuses a configuration in which an empty value, or the side effect of another setting, leaves a protection off (ADR 106).</summary>
internal static class MissingProtections
{
    // The keys and sections whose default protects less than another value can, or puts the store in the working directory.
    private static readonly string[] Keys =
    [
        "data",
        "metadata.sqlite.path",
        "storage.local.root_dir",
        "server.tls",
        "server.admin_port",
        "server.public_acls",
        "server.read_only",
        "server.cors_default_origins",
        "server.trusted_proxies",
        "server.max_object_size",
        "server.buckets.*",
        "auth.access_key",
        "auth.secret_key",
        "auth.signature_v2",
        "auth.oidc.key_lifetime",
        "auth.ldap.max_outage",
        "auth.ldap.max_session",
        // Without groups, their Deny statements do not apply.
        "auth.ldap.group_base_dn",
        "auth.ldap.group_filter",
        "console.enabled",
        "observability.metrics",
        "limits",
        "encryption.root_key_file",
        "encryption.root_key_service",
        "encryption.default",
        "backup.target",
        "backup.interval",
        "scrub.interval",
        "storage.code",
        "storage.disks",
        "storage.min_free",
        "storage.delete_grace_period",
        "storage.memory.persistence",
        "cluster.bind_addr",
        "cluster.zone",
        "replication.targets.*.bucket",
    ];

    // The same, for a part of a key in any section.
    private static readonly string[] Parts =
    [
        "tls",
        "security_protocol",
        "sasl_mechanism",
        "replicas",
        "replication_factor",
        "ca",
        "cert",
        "ca_certificate",
        "username",
        "password",
        "secret",
        "client_secret",
        "authorization",
        "prefix",
        "accounts",
        "key_policy",
        "expires_at",
        "disabled",
        "groups",
        "policies",
        "attached_policies",
    ];

    public static void Check(
        BleepStoreOptions options,
        SettingReader settings,
        IReadOnlyDictionary<string, string> environment
    )
    {
        var hasRootKey = environment.FindVariable(EncryptionOptions.RootKeyVariable) is not null;
        foreach (var (key, variable) in ListEmptyVariables(options, settings, environment))
        {
            var isReplaced = hasRootKey && key == "encryption.root_key_file";
            var isNeeded = IsProtective(key) && IsInUse(key, options, settings);
            var isMissing = isNeeded && !HasValue(key, settings) && !isReplaced;
            if (isMissing || FallsBackToAllInterfaces(key, settings))
            {
                settings.AddRefusal(
                    key,
                    $"{key} is not set, because the variable {variable} is empty. Give the variable a value, or remove it. "
                        + "In the configuration file, ${NAME:-} marks an optional variable."
                );
            }
        }

        CheckListenUrl(options, settings, environment);

        // MinIO's flag asks for exactly that.
        var isQuiet = settings.OriginOf("logging.level") == "--quiet";
        if (options.Logging is { AccessLog: true, KeepsAccessLog: false, Level: > LogLevel.Information } && !isQuiet)
        {
            settings.Warn(
                "logging.level",
                "also turns off the access log and its records of deletions. Set logging.access_log to true to keep them, or to false."
            );
        }

        if (options.Server.AdminToken is { } token && token == options.Observability.MetricsToken.Value)
        {
            settings.Refuse(
                "observability.metrics_token",
                "is the same as server.admin_token, so it also opens the admin API. Give it another value."
            );
        }
    }

    private static IEnumerable<(string Key, string Variable)> ListEmptyVariables(
        BleepStoreOptions options,
        SettingReader settings,
        IReadOnlyDictionary<string, string> environment
    )
    {
        var empty = environment.Where(variable => variable.Value.Length == 0).Select(variable => variable.Key);
        var hidden = environment.FindVariable(EnvironmentSettings.HiddenVariable)?.Split(',') ?? [];
        foreach (var name in empty.Except(hidden, StringComparer.OrdinalIgnoreCase))
        {
            if (FindKey(name, options, settings) is { } key)
            {
                yield return (key, name);
            }
        }

        foreach (var key in settings.Paths.Select(path => path.Replace(':', '.').ToLowerInvariant()))
        {
            if (settings.FindSource(key)?.FindBlankVariable(SettingReader.PathOf(key)) is { } name)
            {
                yield return (key, name);
            }
        }
    }

    private static string? FindKey(string variable, BleepStoreOptions options, SettingReader settings) =>
        variable switch
        {
            EncryptionOptions.RootKeyVariable when options.Encryption.RootKeyService is null =>
                "encryption.root_key_file",
            _ when EnvironmentSettings.FindPath(variable) is { } path => path.Replace(':', '.'),
            _ when options.Server.Compatibility == Compatibility.Minio => FindMinioKey(variable, settings),
            _ => null,
        };

    private static string? FindMinioKey(string variable, SettingReader settings) =>
        variable switch
        {
            MinioSettings.OriginsVariable => "server.cors_default_origins",
            MinioSettings.AutoEncryptionVariable => "encryption.default",
            "MINIO_ADDRESS" => "server.host",
            "MINIO_VOLUMES" => "data",
            "MINIO_BROWSER" => "console.enabled",
            "MINIO_IDENTITY_LDAP_GROUP_SEARCH_BASE_DN" => "auth.ldap.group_base_dn",
            "MINIO_IDENTITY_LDAP_GROUP_SEARCH_FILTER" => "auth.ldap.group_filter",
            _ => FindWebhookKey(variable, settings),
        };

    // The variable that enables a webhook is the origin of the target's type.
    private static string? FindWebhookKey(string variable, SettingReader settings)
    {
        const string Token = "MINIO_NOTIFY_WEBHOOK_AUTH_TOKEN";
        if (!variable.StartsWith(Token, StringComparison.Ordinal))
        {
            return null;
        }

        var enabler = "MINIO_NOTIFY_WEBHOOK_ENABLE" + variable[Token.Length..];
        return settings
            .Paths.Select(path => path.Replace(':', '.'))
            .FirstOrDefault(key => key.EndsWith(".type", StringComparison.Ordinal) && settings.OriginOf(key) == enabler)
            ?.Replace(".type", ".authorization", StringComparison.Ordinal);
    }

    // A template often passes the variables of features that are off.
    private static bool IsInUse(string key, BleepStoreOptions options, SettingReader settings) =>
        key.Split('.') switch
        {
            ["data"] or ["metadata", "sqlite", "path"] => UsesDefaultDirectory(options, settings),
            ["storage", "local", "root_dir"] => UsesDefaultDirectory(options, settings),
            ["auth", "ldap", ..] => HasValue("auth.ldap.servers", settings),
            [.. var storage, var backend, "prefix"] => settings.Has(string.Join('.', storage) + ".backend", backend),
            ["storage", "memory", ..] => settings.Has("storage.backend", "memory"),
            ["cluster", "bind_addr"] => settings.ValueOf("cluster.enabled") == "true",
            ["queue", "targets", ..] => true,
            ["queue", var kind, _, ..] => IsQueueBackend(kind, settings),
            _ => true,
        };

    // In a container, that directory is lost with the container unless it is the volume.
    private static bool UsesDefaultDirectory(BleepStoreOptions options, SettingReader settings)
    {
        var hasMetadata =
            (options.Metadata.IsOnDisk || options.Cluster is not null)
            && AreUnset("metadata.sqlite.path", "metadata.local.root_dir", "cluster.data_dir");
        var hasObjects =
            options.Storage.Backend == StorageBackend.Local && AreUnset("storage.local.root_dir", "storage.disks");
        return AreUnset("data") && (hasMetadata || hasObjects);

        bool AreUnset(params string[] keys) => Array.TrueForAll(keys, key => settings.FindOriginBelow(key) is null);
    }

    private static bool IsQueueBackend(string kind, SettingReader settings) =>
        kind.Equals(settings.ValueOf("queue.backend"), StringComparison.OrdinalIgnoreCase);

    // The image's port variable and MinIO's command line replace the default of loopback.
    private static bool FallsBackToAllInterfaces(string key, SettingReader settings) =>
        key == "server.host"
        && settings.OriginOf(key) is { } origin
        && (origin == MinioSettings.DefaultOrigin || EnvironmentSettings.IsPortVariable(origin));

    private static bool IsProtective(string key)
    {
        var pattern = SettingReader.Pattern(key);
        var name = WithoutFileSuffix(pattern);
        return Array.Exists(Keys, known =>
                pattern == known || (name + ".").StartsWith(known + ".", StringComparison.Ordinal)
            )
            || pattern is "auth.users.*.account"
            || Parts.Contains(name.Split('.').LastOrDefault(part => part != "*"), StringComparer.Ordinal);
    }

    // The value may come from another source, from the other form of a secret, or from another entry of the same list.
    private static bool HasValue(string key, SettingReader settings)
    {
        var list = SettingReader.Pattern(key).EndsWith(".*", StringComparison.Ordinal)
            ? key[..key.LastIndexOf('.')]
            : key;
        string[] forms = [list, WithoutFileSuffix(list)];
        return Array.Exists(forms, form =>
            settings.FindOriginBelow(form) is not null && settings.ValueOf(form).Length > 0
        );
    }

    private static string WithoutFileSuffix(string key) =>
        key.EndsWith(SecretFile.Suffix, StringComparison.Ordinal) ? key[..^SecretFile.Suffix.Length] : key;

    private static void CheckListenUrl(
        BleepStoreOptions options,
        SettingReader settings,
        IReadOnlyDictionary<string, string> environment
    )
    {
        const string Variable = EnvironmentSettings.UrlsVariable;
        if (options.Server.IsTls || settings.OriginOf("server.port") != Variable)
        {
            return;
        }

        if (environment[Variable].Contains("https://", StringComparison.OrdinalIgnoreCase))
        {
            settings.AddRefusal(
                Variable,
                $"{Variable} names an https:// URL, but the server would use plain HTTP. Set server.tls.cert and server.tls.key, or name only an http:// URL."
            );
        }
    }
}
