using System.Collections.Immutable;
using System.Text.Json;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Api.Configuration;

/// <summary>
/// Reads and validates a <c>server.buckets</c> entry that has settings, not just a bucket name. Every error includes the bucket name.
/// </summary>
internal sealed class DeclaredBucketReader(SettingReader settings, string entry, string name, Compatibility compatibility)
{
    public static readonly SettingType<string> Name = SettingTypes.TextWhere(
        BucketName.IsValid,
        "a bucket name: 3 to 63 lower-case letters, digits, hyphens and dots. It must begin and end with a letter or digit, have no dot next to "
            + "another dot or a hyphen, not be an IP address, and not have a prefix or suffix that AWS reserves, such as xn--");

    private const int MaxRetentionDays = 36_500;
    private const int MaxRetentionYears = 100;

    private readonly Dictionary<string, string?> _documents = new(StringComparer.Ordinal);

    public static ImmutableArray<DeclaredBucket> ReadAll(SettingReader settings, Compatibility compatibility)
    {
        var buckets = ImmutableArray.CreateBuilder<DeclaredBucket>();
        foreach (var entry in settings.Entries("server.buckets").Where(settings.IsSection))
        {
            var name = settings.Read(entry + ".name", "", Name);
            if (name.Length == 0)
            {
                if (settings.OriginOf(entry + ".name") is null)
                {
                    settings.Reject(entry + ".name", "must be set. Write each bucket as a list entry, such as '- name: photos'.");
                }

                settings.IgnoreSection(entry);
                continue;
            }

            if (buckets.Any(bucket => bucket.Name == name))
            {
                settings.Reject(entry + ".name", "duplicates an earlier bucket.");
            }

            buckets.Add(new DeclaredBucketReader(settings, entry, name, compatibility).Read());
        }

        return buckets.DrainToImmutable();
    }

    private DeclaredBucket Read()
    {
        var versioning = Read("versioning", null, SettingTypes.OptionalFlag);
        var objectLock = Read("object_lock", null, SettingTypes.OptionalFlag);
        var retention = ReadRetention();
        if (retention is not null && objectLock == false)
        {
            Reject("object_lock", "must not be false, because default_retention requires Object Lock.");
        }

        objectLock = retention is null ? objectLock : true;
        if (objectLock == true && versioning == false)
        {
            Reject("versioning", "must not be false, because Object Lock requires versioning.");
        }

        ReadDocument(BucketAccess.PolicyName, ValidatePolicy);
        ReadDocument(CorsConfiguration.Document.Name, RuleDocuments.ReadCors);
        ReadDocument(LifecycleConfiguration.Document.Name, text => RuleDocuments.ReadLifecycle(text, compatibility));
        var publicRead = Read("public_read", null, SettingTypes.OptionalFlag);
        if (publicRead == true && !_documents.TryAdd(BucketAccess.PolicyName, DeclaredBucket.PublicReadPolicy(name)))
        {
            Reject("public_read", "cannot be combined with policy. Allow s3:GetObject in the policy instead.");
        }

        var quota = new BucketQuota(Read("quota.max_bytes", null, QuotaSettings.Bytes), Read("quota.max_objects", null, QuotaSettings.Objects));
        if (settings.IsSection(entry + ".quota"))
        {
            _documents[BucketQuota.Configuration] = quota.Format();
        }

        return new DeclaredBucket(
            name, new BucketSettings(versioning, objectLock, retention, _documents.ToImmutableDictionary(StringComparer.Ordinal)), publicRead);
    }

    private DefaultRetention? ReadRetention()
    {
        var earlierErrors = settings.Errors.Count;
        var mode = Read(
            "default_retention.mode",
            RetentionMode.None,
            SettingTypes.OneOf(("governance", RetentionMode.Governance), ("compliance", RetentionMode.Compliance)));
        var days = Read("default_retention.days", 0, SettingTypes.Number(1, MaxRetentionDays));
        var years = Read("default_retention.years", 0, SettingTypes.Number(1, MaxRetentionYears));
        if (!settings.IsSection(entry + ".default_retention") || settings.Errors.Count > earlierErrors)
        {
            return null;
        }

        if (mode == RetentionMode.None || (days == 0) == (years == 0))
        {
            Reject("default_retention", "needs a mode and either days or years.");
        }

        return new DefaultRetention(mode, days, years);
    }

    /// <summary>
    /// Reads a policy, CORS or lifecycle document, given inline or as a file path. The value <c>none</c> removes that document from the
    /// bucket.
    /// </summary>
    /// <param name="convert">Validates the document and returns its stored form.</param>
    private void ReadDocument(string setting, Func<string, string> convert)
    {
        if (Read(setting, "", SettingTypes.Text).Trim() is not { Length: > 0 } text)
        {
            return;
        }

        var isInline = text[0] is '{' or '[' or '<';
        try
        {
            _documents[setting] = text.Equals("none", StringComparison.OrdinalIgnoreCase)
                ? null
                : convert(isInline ? text : ConfigurationText.Read(text).Trim());
        }
        catch (Exception e) when (e is PolicyException or S3Exception or JsonException or FormatException or InvalidOperationException)
        {
            var reason = e is S3Exception s3 ? RuleDocuments.Explain(s3.Error) : (e as PolicyException)?.Explanation ?? e.Message;
            Reject(setting, isInline ? $"is invalid. {reason}" : $"is invalid. {text}: {reason}");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException or ConfigurationException)
        {
            Reject(setting, $"must be a document, the path to a file, or none. {e.Message}");
        }
    }

    private string ValidatePolicy(string text)
    {
        BucketPolicyRules.CheckSize(text);
        _ = PolicyDocument.Parse(text, PolicyKind.Bucket, name);
        return text;
    }

    private T Read<T>(string setting, T fallback, SettingType<T> type)
        => settings.Read($"{entry}.{setting}", fallback, type with { Allowed = $"{type.Allowed} (bucket {name})" });

    // The error omits the value, because a document can be long.
    private void Reject(string setting, string reason)
        => settings.Reject($"{entry}.{setting}", $"the {setting} setting of bucket {name} {reason}", isSecret: true);
}
