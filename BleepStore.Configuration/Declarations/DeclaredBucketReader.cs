using System.Collections.Immutable;
using System.Text.Json;
using BleepStore.Configuration.Reading;
using BleepStore.Configuration.Sections;
using BleepStore.Configuration.Sources;
using BleepStore.Events.Delivery;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Configuration.Declarations;

/// <summary>
/// Reads and validates a <c>server.buckets</c> entry that has settings, not just a bucket name. Every error includes the bucket name.
/// </summary>
internal sealed class DeclaredBucketReader(
    SettingReader settings,
    string entry,
    string name,
    Compatibility compatibility,
    DeliverySettings queue
)
{
    public static readonly SettingType<string> Name = SettingTypes.TextWhere(
        BucketName.IsValid,
        "a bucket name: 3 to 63 lower-case letters, digits, hyphens and dots. It must begin and end with a letter or digit, have no dot next to "
            + "another dot or a hyphen, not be an IP address, and not have a prefix or suffix that AWS reserves, such as xn--"
    );

    private const int MaxRetentionDays = 36_500;
    private const int MaxRetentionYears = 100;

    private readonly Dictionary<string, string?> _documents = new(StringComparer.Ordinal);
    private readonly List<KeyValuePair<string, string>> _skipped = [];

    public static ImmutableArray<DeclaredBucket> ReadAll(
        SettingReader settings,
        Compatibility compatibility,
        DeliverySettings queue
    )
    {
        var names = new HashSet<string>(StringComparer.Ordinal);
        var buckets = ImmutableArray.CreateBuilder<DeclaredBucket>();
        foreach (var entry in settings.Entries("server.buckets").Where(settings.IsSection))
        {
            var name = settings.Read(entry + ".name", "", Name);
            if (name.Length == 0)
            {
                if (settings.OriginOf(entry + ".name") is null)
                {
                    settings.RejectNear(
                        entry + ".name",
                        "must be set. Write each bucket as a list entry, such as '- name: photos'."
                    );
                }

                settings.IgnoreSection(entry);
                continue;
            }

            if (!names.Add(name))
            {
                settings.Reject(entry + ".name", "duplicates an earlier bucket.");
            }

            buckets.Add(new DeclaredBucketReader(settings, entry, name, compatibility, queue).Read());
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

        ReadConfigurations();
        ReplicationPlan? replication = null;
        var replicates = TryReadDocument(
            "replication",
            text => (replication = RuleDocuments.ReadReplication(text)).Document,
            out _
        );
        if (replication is not null && versioning == false)
        {
            Reject("versioning", "must not be false, because replication requires versioning.");
        }

        var publicRead = Read("public_read", null, SettingTypes.OptionalFlag);
        if (publicRead == true && !_documents.TryAdd(BucketAccess.PolicyName, DeclaredBucket.PublicReadPolicy(name)))
        {
            Reject("public_read", "cannot be combined with policy. Allow s3:GetObject in the policy instead.");
        }

        var quota = new BucketQuota(
            Read("quota.max_bytes", null, QuotaSettings.Bytes),
            Read("quota.max_objects", null, QuotaSettings.Objects)
        );
        if (settings.IsSection(entry + ".quota"))
        {
            _documents[BucketQuota.Configuration] = quota.Format();
        }

        if (Read("compression", null, SettingTypes.OptionalFlag) is { } compresses)
        {
            _documents[BucketCompression.Configuration] = compresses
                ? BucketCompression.On
                : BucketCompression.Expanding;
        }

        CheckPolicy(publicRead == true ? "public_read" : "policy");
        var documents = _documents.ToImmutableDictionary(StringComparer.Ordinal);
        return new DeclaredBucket(
            name,
            new BucketSettings(replication is null ? versioning : true, objectLock, retention, documents),
            publicRead
        )
        {
            Entry = entry,
            Skipped = [.. _skipped],
            Replication = replication,
            RemovesReplication = replicates && replication is null,
        };
    }

    private void ReadConfigurations()
    {
        var context = new DeclaredDocument.Context(name, compatibility, queue);
        foreach (var kind in DeclaredDocument.All)
        {
            if (kind.Read is { } read && TryReadDocument(kind.Setting, text => read(text, context), out var document))
            {
                _documents[kind.Stored] = document;
            }
        }
    }

    private void CheckPolicy(string setting)
    {
        if (_documents.GetValueOrDefault(BucketAccess.PolicyName) is not { } text)
        {
            return;
        }

        var policy = PolicyDocument.Parse(Declaration.Expand(text), PolicyKind.Bucket, name);
        var block = _documents.GetValueOrDefault(PublicAccessBlock.Document.Name);
        var isBlocked = block is not null && PublicAccessBlock.Document.Read(block).BlockPublicPolicy;
        if (isBlocked && setting == "public_read")
        {
            Reject(setting, "makes the bucket public, which its public_access_block forbids.");
        }
        else if (isBlocked && PublicPolicy.IsPublicOnAws(policy))
        {
            // An export has both if the bucket got its block after its policy.
            settings.Warn(
                $"{entry}.{setting}",
                "is public, so its public_access_block admits it only if the bucket already has it."
            );
        }
        else if (isBlocked && PublicPolicy.IsPublic(policy))
        {
            // Release 0.8.0 accepted this declaration, so it must still load.
            settings.Warn(
                $"{entry}.{setting}",
                $"makes bucket {name} public, which its public_access_block forbids: an anonymous client can satisfy the policy's conditions."
            );
        }
        else if (StatementFlaw.FindFirst(policy) is { } flaw)
        {
            settings.Warn($"{entry}.{setting}", $"of bucket {name} needs a correction: {flaw.Description}.");
        }
    }

    private DefaultRetention? ReadRetention()
    {
        var earlierErrors = settings.Errors.Count;
        var mode = Read(
            "default_retention.mode",
            RetentionMode.None,
            SettingTypes.OneOf(("governance", RetentionMode.Governance), ("compliance", RetentionMode.Compliance))
        );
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

    /// <summary>Reads a document, given inline or as a file path. Returns false if it is not set, is skipped or is invalid.</summary>
    /// <param name="convert">Validates the document and returns its stored form.</param>
    /// <param name="document">The stored form, or null to remove the document from the bucket.</param>
    private bool TryReadDocument(string setting, Func<string, string?> convert, out string? document)
    {
        document = null;
        if (Read(setting, "", SettingTypes.Text).Trim() is not { Length: > 0 } text)
        {
            return false;
        }

        if (settings.FindEmptyVariable($"{entry}.{setting}") is { } variable)
        {
            // Without these rules, copies or events would be missing. Without the others, less is deleted or allowed.
            if (setting is "replication" or "notifications")
            {
                Reject(setting, $"cannot be applied, because {EmptyVariables.Explain(variable)}.");
                return false;
            }

            _skipped.Add(KeyValuePair.Create(setting, EmptyVariables.Explain(variable)));
            settings.Warn($"{entry}.{setting}", $"is skipped, because {EmptyVariables.Explain(variable)}.");
            return false;
        }

        var isInline = !DeclaredKeys.NamesFile(text);
        (string Path, string Text)? file = null;
        try
        {
            file = isInline ? null : (text, settings.ReadFile(text));
            settings.Policies.Add($"{entry}.{setting}", file);
            document = Declaration.IsNone(text) ? null : convert(file?.Text.Trim() ?? text);
            return true;
        }
        catch (PolicyException e)
        {
            settings.Policies.Reject(
                $"{entry}.{setting}",
                $"the {setting} setting of bucket {name} is invalid.",
                e,
                hidesValue: true
            );
        }
        catch (Exception e) when (e is S3Exception or JsonException or FormatException or InvalidOperationException)
        {
            var reason = e is S3Exception s3 ? RuleDocuments.Explain(s3.Error) : JsonErrors.Describe(e, file?.Text);
            Reject(setting, isInline ? $"is invalid. {reason}" : $"is invalid. {text}: {reason}");
        }
        catch (Exception e)
            when (e is IOException or UnauthorizedAccessException or ArgumentException or ConfigurationException)
        {
            Reject(setting, $"must be a document, the path to a file, or none. {e.Message}");
        }

        return false;
    }

    private T Read<T>(string setting, T fallback, SettingType<T> type) =>
        settings.Read($"{entry}.{setting}", fallback, type with { Allowed = $"{type.Allowed} (bucket {name})" });

    // The error omits the value, because a document can be long.
    private void Reject(string setting, string reason) =>
        settings.Reject($"{entry}.{setting}", $"the {setting} setting of bucket {name} {reason}", isSecret: true);
}
