using System.Text.Json;
using System.Text.Json.Nodes;
using BleepStore.Configuration.Reading;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Configuration.Declarations;

/// <summary>Converts the shorthand <c>buckets: {photos: write}</c> to a policy.</summary>
internal static class BucketGrants
{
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
                .. grants.OrderBy(grant => grant.Key, StringComparer.Ordinal).SelectMany(ToStatements),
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

    private static IEnumerable<JsonObject> ToStatements(IGrouping<string, string> buckets) =>
        BucketKeyPolicy.CreateStatements(buckets.Order(StringComparer.Ordinal), writes: buckets.Key == "write");
}
