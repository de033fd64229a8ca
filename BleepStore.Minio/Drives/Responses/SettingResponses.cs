using System.Text;
using System.Xml.Linq;
using BleepStore.Minio.Drives.Formats;

namespace BleepStore.Minio.Drives.Responses;

/// <summary>Answers requests for a bucket's settings from its <c>.metadata.bin</c>.</summary>
internal static class SettingResponses
{
    private static readonly Dictionary<string, string> Fields = new(StringComparer.Ordinal)
    {
        ["versioning"] = "VersioningConfigXML",
        ["object-lock"] = "ObjectLockConfigXML",
        ["policy"] = "PolicyConfigJSON",
        ["encryption"] = "EncryptionConfigXML",
        ["tagging"] = "TaggingConfigXML",
        ["notification"] = "NotificationConfigXML",
        ["lifecycle"] = "LifecycleConfigXML",
        ["replication"] = "ReplicationConfigXML",
        ["quota"] = "QuotaConfigJSON",
    };

    public static HttpResponseMessage Get(MinioDrives drives, string bucket, string subresource)
    {
        var settings = Fields.TryGetValue(subresource, out var field) ? Read(drives, bucket) : null;
        var stored = settings?.Find<byte[]>(field!);
        var document = Encoding.UTF8.GetString(stored ?? []);
        return DriveResponse.Text(
            (subresource, document) switch
            {
                ("acl", _) => "<AccessControlPolicy><Owner><ID/></Owner></AccessControlPolicy>",
                ("versioning", "") => "<VersioningConfiguration/>",
                ("quota", "") => "{}",
                ("lifecycle", not "") => RemoveUpdateTime(document),
                _ => document,
            }
        );
    }

    private static MessagePackMap? Read(MinioDrives drives, string bucket)
    {
        var settings = drives.Buckets.FindSettings(bucket);
        return settings?.Fields.FirstOrDefault(pair => IsUnsupported(pair.Key, pair.Value)).Key is { } name
            ? throw new InvalidDataException(
                $"The bucket has the unsupported setting {name}. Import it from the running MinIO."
            )
            : settings;
    }

    // Bucket targets belong to the replication rules, which the import reports.
    private static bool IsUnsupported(string name, object? value) =>
        value is byte[] { Length: > 0 }
        && (name.EndsWith("XML", StringComparison.Ordinal) || name.EndsWith("JSON", StringComparison.Ordinal))
        && !name.StartsWith("BucketTargets", StringComparison.Ordinal)
        && !Fields.ContainsValue(name);

    private static string RemoveUpdateTime(string lifecycle)
    {
        var document = XElement.Parse(lifecycle, LoadOptions.PreserveWhitespace);
        document.Elements().Where(element => element.Name.LocalName == "ExpiryUpdatedAt").Remove();
        return document.ToString(SaveOptions.DisableFormatting);
    }
}
