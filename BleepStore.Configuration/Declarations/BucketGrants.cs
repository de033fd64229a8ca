using System.Text.Json;
using System.Text.Json.Nodes;
using BleepStore.Configuration.Reading;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Configuration.Declarations;

/// <summary>Converts the shorthand <c>buckets: {photos: write}</c> to the policy that the Helm chart writes for it.</summary>
internal static class BucketGrants
{
    private static readonly string[] Reading =
    [
        "s3:GetBucketLocation",
        "s3:GetBucketVersioning",
        "s3:ListBucket",
        "s3:ListBucketVersions",
        "s3:GetObject",
        "s3:GetObjectVersion",
        "s3:GetObjectTagging",
    ];

    private static readonly string[] Writing =
    [
        .. Reading,
        "s3:CreateBucket",
        "s3:ListBucketMultipartUploads",
        "s3:PutObject",
        "s3:PutObjectTagging",
        "s3:DeleteObject",
        "s3:AbortMultipartUpload",
        "s3:ListMultipartUploadParts",
    ];

    /// <summary>Returns the policy, or none if the setting is absent, empty or invalid.</summary>
    public static string[] ReadPolicy(SettingReader settings, string key)
    {
        if (settings.Read(key, "", SettingTypes.Text).Trim() is not { Length: > 0 } text)
        {
            return [];
        }

        try
        {
            var grants = Parse(DeclaredKeys.NamesFile(text) ? settings.ReadFile(text) : text);
            var statements = new JsonArray([
                .. grants.OrderBy(grant => grant.Key, StringComparer.Ordinal).Select(ToStatement),
            ]);
            return grants.Count == 0
                ? []
                : [new JsonObject { ["Statement"] = statements, ["Version"] = "2012-10-17" }.ToJsonString()];
        }
        catch (Exception e)
            when (e
                    is JsonException
                        or FormatException
                        or IOException
                        or UnauthorizedAccessException
                        or ArgumentException
                        or ConfigurationException
            )
        {
            settings.Reject(key, $"must be a map such as {{photos: write, logs: read}}. {JsonErrors.Describe(e)}");
            return [];
        }
    }

    /// <summary>Returns the buckets by their access.</summary>
    private static ILookup<string, string> Parse(string text)
    {
        using var json = JsonDocument.Parse(text, new JsonDocumentOptions { AllowDuplicateProperties = false });
        if (json.RootElement.ValueKind != JsonValueKind.Object)
        {
            throw new FormatException("Each bucket needs an access level.");
        }

        return json
            .RootElement.EnumerateObject()
            .ToLookup(
                grant =>
                    grant.Value.ToString() is ("read" or "write") and var access
                        ? access
                        : throw new FormatException($"{grant.Name} needs read or write."),
                grant =>
                    BucketName.IsValid(grant.Name)
                        ? grant.Name
                        : throw new FormatException($"{grant.Name} is not a bucket name."),
                StringComparer.Ordinal
            );
    }

    private static JsonNode ToStatement(IGrouping<string, string> buckets) =>
        new JsonObject
        {
            ["Action"] = ToArray(buckets.Key == "write" ? Writing : Reading),
            ["Effect"] = "Allow",
            ["Resource"] = ToArray(
                buckets
                    .Order(StringComparer.Ordinal)
                    .SelectMany(name => new[] { $"arn:aws:s3:::{name}", $"arn:aws:s3:::{name}/*" })
            ),
        };

    private static JsonArray ToArray(IEnumerable<string> values) =>
        new([.. values.Select(value => JsonValue.Create(value))]);
}
