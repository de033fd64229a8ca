using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using BleepStore.Common;
using BleepStore.Configuration.Reading;
using BleepStore.Configuration.Values;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Ldap;
using BleepStore.S3.Operations.QueryApi.Iam;

namespace BleepStore.Configuration.Sections;

/// <summary>Reads the <c>auth.ldap</c> section, and the settings for the keys of OpenID Connect users.</summary>
internal static class ExternalUserOptions
{
    private const string Section = "auth.ldap.";

    private static readonly TimeSpan Year = TimeSpan.FromDays(365);

    private static readonly SettingType<string> Server = SettingTypes.TextWhere(
        text =>
            Uri.TryCreate(text, UriKind.Absolute, out var url)
            && url
                is {
                    Scheme: "ldap" or "ldaps",
                    Host.Length: > 0,
                    UserInfo: "",
                    AbsolutePath: "/" or "",
                    Query: "",
                    Fragment: ""
                },
        "a URL such as ldaps://ldap.example.com or ldap://ldap.example.com:389"
    );

    public static ExternalUserSettings Read(SettingReader settings) =>
        new(
            ReadLdap(settings),
            settings.ReadList(
                "auth.oidc.key_roles",
                SettingTypes.TextWhere(
                    text => IamNames.IsName(text, IamLimits.MaxName) || IdentityArn.TryParse(text) is { Type: "role" },
                    "a role name or role ARN"
                )
            ),
            settings.Read("auth.oidc.key_lifetime", TimeSpan.FromDays(7), Between(TimeSpan.FromMinutes(15), Year))
        );

    private static SettingType<TimeSpan> Between(TimeSpan min, TimeSpan max) =>
        SettingTypes.Duration with
        {
            Parse = (string text, out TimeSpan value) =>
                Durations.TryParse(text, out value) && value >= min && value <= max,
            Allowed = $"a duration from {Durations.Format(min)} to {Durations.Format(max)}",
        };

    private static LdapSettings? ReadLdap(SettingReader settings)
    {
        var errors = settings.Errors.Count;
        var servers = settings.ReadList(Section + "servers", Server);
        var ldap = new LdapSettings(
            ToUrls(servers),
            settings.Read(Section + "bind_dn", null, SettingTypes.OptionalText) ?? "",
            ReadPassword(settings),
            ReadBases(settings, "user_base_dn"),
            ReadFilter(settings, "user_filter") ?? LdapFilter.Any
        )
        {
            DomainControllers = ToUrls(settings.ReadList(Section + "domain_controllers", Server)),
            GroupBases = ReadBases(settings, "group_base_dn"),
            GroupFilter = ReadFilter(settings, "group_filter"),
            UsesStartTls = settings.Read(Section + "start_tls", true, SettingTypes.Flag),
            VerifiesCertificate = settings.Read(Section + "verify_certificate", true, SettingTypes.Flag),
            CaCertificates = ReadCertificates(settings),
            Timeout = settings.Read(
                Section + "timeout",
                TimeSpan.FromSeconds(10),
                Between(TimeSpan.FromMilliseconds(100), TimeSpan.FromMinutes(2))
            ),
            SyncInterval = settings.Read(
                Section + "sync_interval",
                TimeSpan.FromMinutes(2),
                Between(TimeSpan.FromSeconds(1), TimeSpan.FromDays(1))
            ),
            MaxOutage = settings.Read(
                Section + "max_outage",
                TimeSpan.FromDays(1),
                Between(TimeSpan.FromMinutes(10), Year)
            ),
            MaxSession = settings.Read(
                Section + "max_session",
                TimeSpan.FromHours(12),
                Between(TimeSpan.FromMinutes(15), Year)
            ),
            KeyLifetime = settings.Read(Section + "key_lifetime", TimeSpan.Zero, Between(TimeSpan.Zero, 10 * Year)),
            Mappings = [.. settings.Entries(Section + "mappings").Select(entry => ReadMapping(settings, entry))],
        };
        var attribute = SettingTypes.TextWhere(
            text => text.Length == 0 || LdapFilterParser.IsAttribute(text),
            "an attribute name"
        );
        var id = settings.Read(Section + "id_attribute", "", attribute);
        if (settings.Read(Section + "id_attribute_is_stable", false, SettingTypes.Flag))
        {
            ldap = ldap with { StableIdAttribute = id };
        }

        if (id.Length > 0)
        {
            ldap = ldap.IsNameAttribute(id)
                ? ldap with
                {
                    FormerIdAttribute = id,
                }
                : ldap with
                {
                    IdAttributes = [.. ldap.IdAttributes.Prepend(id).Distinct(StringComparer.OrdinalIgnoreCase)],
                };
        }

        if (servers.IsEmpty && ldap is { BindDn: "", UserBases.IsEmpty: true, Mappings.IsEmpty: true })
        {
            return null;
        }

        if (settings.Errors.Count == errors)
        {
            Check(settings, ldap);
        }

        return ldap;
    }

    private static RotatingSecret ReadPassword(SettingReader settings)
    {
        _ = settings.Read(Section + "bind_password", null, SettingTypes.OptionalText, isSecret: true);
        return settings.Watch(Section + "bind_password");
    }

    private static ImmutableArray<Uri> ToUrls(IEnumerable<string> texts) =>
        [.. texts.Where(text => Server.Parse(text, out _)).Select(text => new Uri(text))];

    private static void Check(SettingReader settings, LdapSettings ldap)
    {
        (bool IsWrong, string Key, string Reason)[] rules =
        [
            (ldap.Servers.IsEmpty, "servers", "must be set."),
            (
                ldap.DomainControllers.Any(DomainControllers.IsCatalog),
                "domain_controllers",
                "must not use the global catalog's ports, 3268 and 3269."
            ),
            (ldap.BindDn.Length == 0, "bind_dn", "must be set to the account that looks users up."),
            (ldap.BindPassword.Value.Length == 0, "bind_password", "must be set."),
            (ldap.UserBases.IsEmpty, "user_base_dn", "must be set."),
            (
                ldap.UserFilter.LoginAttributes.IsEmpty,
                "user_filter",
                "must compare an attribute with the login name, as in (uid=%s)."
            ),
            (
                ldap.GroupFilter is null && !ldap.GroupBases.IsEmpty,
                "group_filter",
                "must be set if group_base_dn is, as in (member=%d)."
            ),
            (
                ldap.GroupBases.IsEmpty
                    && (
                        ldap.GroupFilter is not null || ldap.Mappings.Any(mapping => mapping.Kind == IdentityKind.Group)
                    ),
                "group_base_dn",
                "must be set to use groups."
            ),
            (ldap.StableIdAttribute is "", "id_attribute_is_stable", "requires id_attribute."),
            (
                ldap is { StableIdAttribute: not null, FormerIdAttribute: not null },
                "id_attribute_is_stable",
                "cannot be set for an attribute that user_filter compares with the login name."
            ),
            (ldap.MaxOutage < 3 * ldap.SyncInterval, "max_outage", "must be at least three times sync_interval."),
        ];
        foreach (var (_, key, reason) in rules.Where(rule => rule.IsWrong))
        {
            settings.Reject(Section + key, reason, isSecret: key == "bind_password");
        }

        if (ldap.FormerIdAttribute is not null)
        {
            settings.Warn(
                Section + "id_attribute",
                "is ignored, because a name can pass to another person. Remove it, or choose a stable ID. "
                    + "If this directory keeps an ID in it, as Authentik does in uid, set id_attribute_is_stable."
            );
        }

        if (!ldap.UsesStartTls && ldap.Servers.Concat(ldap.DomainControllers).Any(server => server.Scheme == "ldap"))
        {
            settings.Warn(Section + "start_tls", "is off, so passwords are sent to the directory without encryption.");
        }

        if (!ldap.VerifiesCertificate)
        {
            settings.Warn(
                Section + "verify_certificate",
                "is off, so another host on the network could pose as the directory."
            );
        }
    }

    // A DN contains commas, so several are separated by semicolons.
    private static ImmutableArray<string> ReadBases(SettingReader settings, string key) =>
        [
            .. DistinguishedName
                .Split(settings.Read(Section + key, null, SettingTypes.OptionalText) ?? "", ';')
                .Select(dn => dn.Trim())
                .Where(dn => dn.Length > 0),
        ];

    private static LdapFilter? ReadFilter(SettingReader settings, string key)
    {
        if (settings.Read(Section + key, null, SettingTypes.OptionalText) is not { } text)
        {
            return null;
        }

        try
        {
            // A group filter without the user would put everyone in every group.
            return text.Contains("%s", StringComparison.Ordinal) || text.Contains("%d", StringComparison.Ordinal)
                ? LdapFilterParser.Parse(text)
                : throw new FormatException(
                    "It must contain %s for the login name or, for groups, %d for the user's DN."
                );
        }
        catch (FormatException e)
        {
            settings.Reject(Section + key, $"must be an LDAP filter. {e.Message}");
            return null;
        }
    }

    private static X509Certificate2Collection? ReadCertificates(SettingReader settings)
    {
        if (settings.Read(Section + "ca_file", null, SettingTypes.OptionalText) is not { } path)
        {
            return null;
        }

        try
        {
            var certificates = new X509Certificate2Collection();
            certificates.ImportFromPem(ConfigurationText.Read(path));
            return certificates.Count > 0 ? certificates : throw new CryptographicException("It has none.");
        }
        catch (Exception e)
            when (e
                    is IOException
                        or UnauthorizedAccessException
                        or ArgumentException
                        or CryptographicException
                        or ConfigurationException
            )
        {
            settings.Reject(
                Section + "ca_file",
                $"must be a file of PEM certificates. Convert a DER file with openssl x509 -inform der. {e.Message}"
            );
            return null;
        }
    }

    private static LdapMapping ReadMapping(SettingReader settings, string entry)
    {
        var user = settings.Read(entry + ".user", null, SettingTypes.OptionalText);
        var group = settings.Read(entry + ".group", null, SettingTypes.OptionalText);
        var policies = settings.ReadList(
            entry + ".attached_policies",
            SettingTypes.TextWhere(text => IamNames.IsName(text, IamLimits.MaxName), "the name of a managed policy")
        );
        if ((user is null) == (group is null) || policies.IsEmpty)
        {
            settings.Reject(entry, "must have either user or group, and attached_policies.");
        }

        return new LdapMapping(
            user is null ? IdentityKind.Group : IdentityKind.User,
            (user ?? group ?? "").Trim(),
            policies
        );
    }
}
