using System.Collections.Immutable;
using BleepStore.Configuration.Declarations;
using BleepStore.Configuration.Reading;

namespace BleepStore.Configuration;

/// <summary>
/// Selects the settings that must match on all servers of a store, in a form that does not depend on their source or on the order of a list.
/// A setting is compared unless it is listed here. Other releases compare by name, so the form of a released value must never change.
/// </summary>
internal static class SharedSettings
{
    // Keys and sections that describe one server: its addresses, paths, hardware and log output.
    private static readonly string[] Local =
    [
        "data",
        "server.host",
        "server.port",
        "server.admin_host",
        "server.admin_port",
        "server.tls",
        "server.read_only",
        "server.drain_delay",
        "server.shutdown_timeout",
        "console.enabled",
        "console.url",
        "console.s3_url",
        "logging.level",
        "logging.format",
        "limits.max_connections",
        "limits.request_memory",
        "metadata",
        "storage.disks",
        "storage.metadata_log_disks",
        "storage.local",
        "storage.memory",
        "storage.sqlite",
        "storage.aws.region",
        "storage.azure.account",
        "storage.min_free",
        "storage.repair_rate",
        "storage.direct_writes",
        "scrub.rate",
        "cluster.enabled",
        "cluster.node_id",
        "cluster.zone",
        "cluster.advertise_addr",
        "cluster.bind_addr",
        "cluster.bind_port",
        "cluster.data_dir",
        "cluster.peers",
        "cluster.discovery",
        "cluster.dns",
        "cluster.etcd",
        "cluster.secret",
        "cluster.previous_secret",
        "auth.ldap.timeout",
        "auth.ldap.start_tls",
        "auth.ldap.verify_certificate",
    ];

    // Parts of a key, in any section, that say how one server reaches a provider or a key service. So does every path of a file.
    private static readonly string[] LocalParts =
    [
        "root_dir",
        "endpoint_url",
        "use_path_style",
        "use_managed_identity",
        "access_key_id",
        "secret_access_key",
        "connection_string",
        "address",
        "approle",
        "kubernetes",
    ];

    // The fields that identify an entry. The entries of any other list are compared by position.
    private static readonly Dictionary<string, string[]> Identities = new(StringComparer.Ordinal)
    {
        ["auth.ldap.mappings"] = ["user", "group"],
        ["backup.targets"] = ["target"],
        ["queue.targets"] = ["name"],
        ["storage.tiers"] = ["name"],
        ["encryption.kms.keys"] = ["id"],
        ["limits.accounts"] = ["id"],
    };

    private static readonly string[] UnorderedLists =
    [
        "servers",
        "domain_controllers",
        "brokers",
        "accounts",
        "classes",
        "attached_policies",
        "cors_default_origins",
        "trusted_hosts",
        "key_roles",
        "domains",
        "website_domains",
        "trusted_proxies",
        "roles",
        "scopes",
        "disks",
        "metadata_log_disks",
        "endpoints",
    ];

    /// <summary>
    /// Returns a function that selects a running server's settings. Its argument says whether to read the secret files again. It returns the same
    /// instance until a secret changes.
    /// </summary>
    public static Func<bool, IReadOnlyDictionary<string, string>> Follow(BleepStoreOptions options)
    {
        string[]? secrets = null;
        Dictionary<string, string> values = [];
        return reread =>
        {
            string[] latest = [.. options.Secrets.ListLatest(reread).Values];
            if (secrets is null || !latest.SequenceEqual(secrets, StringComparer.Ordinal))
            {
                secrets = latest;
                values = Select(options.ListCurrentSettings(reread: false));
            }

            return values;
        };
    }

    /// <summary>
    /// Returns the values by name. A field of a list, such as <c>queue.targets.url</c>, holds the values of all entries, and so does a map. The
    /// names appear in the public health report, so they contain nothing that the user has chosen.
    /// </summary>
    public static Dictionary<string, string> Select(ImmutableArray<EffectiveSetting> effective)
    {
        // Declarations are applied to the store, also without a restart, so what a server has loaded says nothing about its behavior.
        var settings = effective.Where(setting => !DeclaredKeys.IsDeclared(setting.Key.Replace('.', ':')));
        Field[] fields = [.. settings.Select(ToField).Where(field => IsShared(field.Name))];
        var values = Identities.Keys.ToDictionary(list => list, _ => "", StringComparer.Ordinal);
        foreach (
            var same in fields.Where(field => field.List is null).GroupBy(field => field.Name, StringComparer.Ordinal)
        )
        {
            values[same.Key] = JoinSorted(same.Select(field => field.Value).Distinct(StringComparer.Ordinal));
        }

        foreach (
            var list in fields
                .Where(field => field.List is not null)
                .GroupBy(field => field.List!, StringComparer.Ordinal)
        )
        {
            AddList(values, list.Key, [.. list]);
        }

        // The first key is the default.
        const string defaultKey = "encryption.kms.keys.0.id";
        values[defaultKey] = effective.FirstOrDefault(setting => setting.Key == defaultKey)?.Value ?? "";
        return values;
    }

    private static void AddList(Dictionary<string, string> values, string list, Field[] fields)
    {
        string[] identity = [.. Identities.GetValueOrDefault(list, []).Select(name => $"{list}.{name}")];
        var labels = fields
            .GroupBy(field => field.Entry, StringComparer.Ordinal)
            .ToDictionary(entry => entry.Key, LabelOf, StringComparer.Ordinal);
        values[list] = JoinSorted(labels.Values);
        foreach (
            var same in fields.Where(field => !IsIdentity(field)).GroupBy(field => field.Name, StringComparer.Ordinal)
        )
        {
            values[same.Key] = JoinSorted(same.Select(field => $"{labels[field.Entry]}={field.Value}"));
        }

        bool IsIdentity(Field field) => identity.Contains(field.Name, StringComparer.Ordinal);

        string LabelOf(IGrouping<string, Field> entry) =>
            identity.Length == 0 ? entry.Key : string.Join('/', entry.Where(IsIdentity).Select(field => field.Value));
    }

    private static Field ToField(EffectiveSetting setting)
    {
        var parts = (setting.Map ?? setting.Key).Split('.');
        var name = string.Join('.', parts.Where(part => !IsIndex(part)));
        var value = setting.Map is null ? Normalize(setting) : $"{setting.Key[setting.Map.Length..]}={setting.Value}";
        var index = Array.FindIndex(parts, IsIndex);
        return index < 0
            ? new Field(name, List: null, Entry: "", value)
            : new Field(name, string.Join('.', parts[..index]), parts[index], value);

        static bool IsIndex(string part) => part.All(char.IsAsciiDigit);
    }

    private static bool IsShared(string name) =>
        !name.EndsWith("_file", StringComparison.Ordinal)
        && !name.Split('.').Intersect(LocalParts, StringComparer.Ordinal).Any()
        && !Local.Any(key => (name + ".").StartsWith(key + ".", StringComparison.Ordinal));

    /// <summary>Returns a value in the form in which it is compared, with another server or with the configuration on disk.</summary>
    public static string Normalize(EffectiveSetting setting)
    {
        var parts = setting.Key.Split('.');
        var value = parts is ["storage", "tiers", _, "name" or "backend" or "classes"]
            ? setting.Value.ToLowerInvariant()
            : setting.Value;
        return UnorderedLists.Contains(parts[^1], StringComparer.Ordinal) ? JoinSorted(value.Split(',')) : value;
    }

    private static string JoinSorted(IEnumerable<string> values) =>
        string.Join('\n', values.Order(StringComparer.Ordinal));

    /// <summary>One value of a setting.</summary>
    /// <param name="Name">The key without its list indexes.</param>
    /// <param name="Entry">The index in <paramref name="List"/>.</param>
    private sealed record Field(string Name, string? List, string Entry, string Value);
}
