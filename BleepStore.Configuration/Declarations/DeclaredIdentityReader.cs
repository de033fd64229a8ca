using System.Collections.Immutable;
using System.Text.Json;
using BleepStore.Configuration.Reading;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities.Oidc;
using BleepStore.S3.Operations.QueryApi.Iam;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Configuration.Declarations;

/// <summary>Reads and validates one entry of <c>auth.users</c>, <c>groups</c>, <c>policies</c>, <c>roles</c> or <c>oidc.providers</c>.</summary>
internal sealed class DeclaredIdentityReader(SettingReader settings, string entry)
{
    private const int ThumbprintDigits = 40;
    private const int MaxClientId = 255;
    private const int MaxShownPolicy = 100;

    private static readonly SettingType<string> Name = SettingTypes.TextWhere(
        text => IamNames.IsName(text, IamLimits.MaxName),
        "1 to 128 letters, digits and the characters _ + = , . @ -"
    );

    // Groups that were imported from MinIO can have names that IAM does not allow.
    private static readonly SettingType<string> GroupName = SettingTypes.TextWhere(
        text => text.Length is > 0 and <= IamLimits.MaxName && !text.Any(char.IsControl),
        "1 to 128 printable characters"
    );

    private static readonly SettingType<string> IdentityPath = SettingTypes.TextWhere(
        IamNames.IsPath,
        "a path that begins and ends with a slash, such as /staff/"
    );

    private static readonly SettingType<string> Description = SettingTypes.TextWhere(
        text => text.Length <= IamLimits.MaxDescription,
        "at most 1,000 characters"
    );

    public DeclaredIdentity Read(IdentityKind kind)
    {
        var account = settings.Read(entry + ".account", null, SettingTypes.OptionalText);
        if (kind == IdentityKind.OidcProvider)
        {
            var provider = ReadProvider();
            return new DeclaredIdentity(entry, kind, account, OidcNames.NameOf(provider.Url))
            {
                Provider = provider,
                Tags = ReadTags(),
            };
        }

        var name = settings.ReadRequired(entry + ".name", kind == IdentityKind.Group ? GroupName : Name);
        var identity = new DeclaredIdentity(entry, kind, account, name)
        {
            Path = ReadOptional("path", IdentityPath),
            Tags = ReadTags(),
        };
        return kind switch
        {
            IdentityKind.Group => WithPolicies(identity) with
            {
                IsDisabled = settings.Read(entry + ".disabled", null, SettingTypes.OptionalFlag),
            },
            IdentityKind.Role => WithPolicies(identity) with
            {
                Document = ReadPolicy("trust_policy", PolicyKind.Trust, isRequired: true),
                Description = ReadOptional("description", Description),
                MaxSessionSeconds = ReadSessionSeconds(),
            },
            _ => identity with
            {
                Document = ReadPolicy("document", PolicyKind.Identity, isRequired: true),
                Description = ReadOptional("description", Description),
            },
        };
    }

    public DeclaredIdentity ReadUser(string? account, string name) =>
        WithPolicies(new DeclaredIdentity(entry, IdentityKind.User, account, name)) with
        {
            Path = ReadOptional("path", IdentityPath),
            Tags = ReadTags(),
            IsDisabled = settings.Read(entry + ".disabled", null, SettingTypes.OptionalFlag),
            Groups = ReadNames("groups", SettingTypes.Text),
        };

    /// <summary>Returns the policy at a key below the entry, or null if it is not set or is invalid.</summary>
    public string? ReadPolicy(string setting, PolicyKind kind, bool isRequired)
    {
        var key = $"{entry}.{setting}";
        var text = isRequired
            ? settings.ReadRequired(key, SettingTypes.Text)
            : settings.Read(key, "", SettingTypes.Text);
        if (text.Length == 0)
        {
            return null;
        }

        const string Requirement = "must be a JSON policy or the path to a policy file.";
        try
        {
            (string Path, string Text)? file = text.TrimStart().StartsWith('{')
                ? null
                : (text, settings.ReadFile(text));
            settings.Policies.Add(key, file);
            var document = (file?.Text ?? text).Trim();
            var policy = PolicyDocument.Parse(Declaration.Expand(document), kind);
            if (OpenTrust.Find(policy).FirstOrDefault() is { } open)
            {
                throw new PolicyException($"The policy's {open.Description}.");
            }

            if (StatementFlaw.FindFirst(policy) is { } flaw)
            {
                settings.Warn(key, $"needs a correction: {flaw.Description}.");
            }

            return document;
        }
        catch (PolicyException e)
        {
            settings.Policies.Reject(key, Requirement, e, hidesValue: text.Length > MaxShownPolicy);
        }
        catch (Exception e)
            when (e is IOException or UnauthorizedAccessException or ArgumentException or ConfigurationException)
        {
            var reason = text.StartsWith("arn:", StringComparison.Ordinal)
                ? "To attach a managed policy, list its name under attached_policies."
                : e.Message;
            settings.Reject(key, $"{Requirement} {reason}");
        }

        return null;
    }

    private DeclaredIdentity WithPolicies(DeclaredIdentity identity) =>
        identity with
        {
            Policies =
            [
                .. Items("policies").Select(item => ReadPolicy(item, PolicyKind.Identity, isRequired: true) ?? ""),
                .. BucketGrants.ReadPolicy(settings, entry + ".buckets"),
            ],
            NamedPolicies =
            [
                .. Items("inline_policies")
                    .Select(item =>
                        KeyValuePair.Create(
                            settings.ReadRequired($"{entry}.{item}.name", Name),
                            ReadPolicy(item + ".document", PolicyKind.Identity, isRequired: true) ?? ""
                        )
                    ),
            ],
            AttachedPolicies = ReadNames("attached_policies", SettingTypes.Text),
        };

    private OidcProvider ReadProvider()
    {
        var url = settings.ReadRequired(
            entry + ".url",
            SettingTypes.TextWhere(OidcNames.IsUrl, "the issuer URL, such as https://login.example.com")
        );
        var clientIds = ReadNames(
            "client_ids",
            SettingTypes.TextWhere(text => text.Length is > 0 and <= MaxClientId, "1 to 255 characters")
        );
        var thumbprints = ReadNames(
            "thumbprints",
            SettingTypes.TextWhere(
                text => text.Length == ThumbprintDigits && text.All(char.IsAsciiHexDigit),
                "40 hexadecimal digits"
            )
        );
        if (clientIds.Length > IamLimits.MaxClientIds || thumbprints.Length > IamLimits.MaxThumbprints)
        {
            settings.RejectNear(
                entry,
                $"can have at most {IamLimits.MaxClientIds} client_ids and {IamLimits.MaxThumbprints} thumbprints."
            );
        }

        return new OidcProvider(url)
        {
            ClientIds = clientIds,
            Thumbprints = [.. thumbprints.Select(text => text.ToLowerInvariant())],
        };
    }

    private int ReadSessionSeconds()
    {
        var key = entry + ".max_session_duration";
        var seconds = settings
            .Read(key, TimeSpan.FromSeconds(IamLimits.MinSessionSeconds), SettingTypes.DurationOrSeconds)
            .TotalSeconds;
        if (seconds is < IamLimits.MinSessionSeconds or > IamLimits.MaxSessionSeconds)
        {
            settings.Reject(key, "must be from 1h to 12h.");
        }

        return (int)seconds;
    }

    private ImmutableArray<KeyValuePair<string, string>>? ReadTags()
    {
        if (settings.Read(entry + ".tags", "", SettingTypes.Text).Trim() is not { Length: > 0 } text)
        {
            return null;
        }

        try
        {
            var tags = Declaration.IsNone(text)
                ? []
                : RuleDocuments.ReadTags(DeclaredKeys.NamesFile(text) ? settings.ReadFile(text) : text);
            return tags.DistinctBy(tag => tag.Key, StringComparer.OrdinalIgnoreCase).Count() == tags.Length
                ? tags
                : throw new FormatException("Two keys differ only by case.");
        }
        catch (Exception e)
            when (e
                    is S3Exception
                        or JsonException
                        or FormatException
                        or InvalidOperationException
                        or IOException
                        or UnauthorizedAccessException
                        or ArgumentException
                        or ConfigurationException
            )
        {
            var reason = e is S3Exception s3 ? RuleDocuments.Explain(s3.Error) : JsonErrors.Describe(e);
            settings.Reject(entry + ".tags", $"must be a map such as {{team: media}}, or none. {reason}");
            return null;
        }
    }

    // The entries of a sequence are not split at commas, because an IAM name may contain one.
    private ImmutableArray<string> ReadNames(string setting, SettingType<string> type)
    {
        var key = $"{entry}.{setting}";
        var names = settings.Entries(key).Select(item => settings.Read(item, "", type)).ToList();
        if (names.Count == 0)
        {
            var list = SettingTypes.TextWhere(
                text => Split(text).All(name => type.Parse(name, out _)),
                $"a list whose items are {type.Allowed}"
            );
            names.AddRange(Split(settings.Read(key, "", list)));
        }

        return [.. names.Where(name => name.Length > 0).Distinct(StringComparer.Ordinal)];

        static string[] Split(string text) =>
            text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);
    }

    private string? ReadOptional(string setting, SettingType<string> type) =>
        settings.Read($"{entry}.{setting}", "", type) is [_, ..] text ? text : null;

    private IEnumerable<string> Items(string setting) =>
        settings.Entries($"{entry}.{setting}").Select(key => key[(entry.Length + 1)..]);
}
