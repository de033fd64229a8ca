using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using System.Text.Json;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Wire.Protocol;
using BleepStore.S3.Wire.Xml;

namespace BleepStore.Api.Configuration;

/// <summary>
/// Converts CORS and lifecycle rules from the configuration to their stored form. The input is S3's XML, the JSON that the AWS CLI uses, or a JSON
/// list of rules. Validation is the same as for S3 requests.
/// </summary>
internal static class RuleDocuments
{
    // The field lists exist only so that an error can name a misspelled field. The parsers for S3 requests also reject such a field, but do
    // not name it.
    private static readonly string[] CorsFields = ["ID", "AllowedHeaders", "AllowedMethods", "AllowedOrigins", "ExposeHeaders", "MaxAgeSeconds"];

    private static readonly string[] LifecycleFields =
    [
        "ID", "Status", "Prefix", "Filter", "And", "Tag", "Tags", "Key", "Value", "ObjectSizeGreaterThan", "ObjectSizeLessThan", "Expiration", "Days", "Date",
        "ExpiredObjectDeleteMarker", "NoncurrentVersionExpiration", "NoncurrentDays", "NewerNoncurrentVersions", "AbortIncompleteMultipartUpload",
        "DaysAfterInitiation", "Transitions", "NoncurrentVersionTransitions", "StorageClass",
    ];

    // XML has no wrapper element for these lists. Each item becomes an element with the singular name, such as AllowedHeader.
    private static readonly string[] Lists =
        ["AllowedHeaders", "AllowedMethods", "AllowedOrigins", "ExposeHeaders", "Tags", "Transitions", "NoncurrentVersionTransitions"];

    public static string ReadCors(string text)
        => Convert(CorsConfiguration.Document, ReadRules(text, "CORSRule", CorsFields), "Each rule needs AllowedMethods and AllowedOrigins.");

    // Give each rule a stable ID. A rule without one would get a random ID, so every startup would replace the stored configuration.
    public static string ReadLifecycle(string text)
        => Convert(
            LifecycleConfiguration.Document,
            [.. ReadRules(text, "Rule", LifecycleFields).Select((rule, index) => string.IsNullOrEmpty(rule.ChildText("ID"))
                ? rule with
                {
                    Children =
                    [
                        Leaf("ID", string.Create(CultureInfo.InvariantCulture, $"rule-{index + 1}")),
                        .. rule.Children.Where(child => child.Name != "ID"),
                    ],
                }
                : rule)],
            "Each rule needs a Status of Enabled or Disabled, a Filter (which may be empty), and an action such as Expiration.");

    private static string Convert<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicParameterlessConstructor)] T>(
        ConfigurationDocument<T> document, ImmutableArray<XmlNode> rules, string requirements)
        where T : class
    {
        foreach (var (index, rule) in rules.Index())
        {
            try
            {
                _ = document.Parse(Branch("", [rule]));
            }
            catch (S3Exception e)
            {
                var reason = e.Error.Code == S3Errors.MalformedXML.Code ? $"A field is missing, misplaced or has an invalid value. {requirements}" : e.Message;
                throw new FormatException(string.Create(CultureInfo.InvariantCulture, $"Rule {index + 1}: {reason}"), e);
            }
        }

        return rules.IsEmpty
            ? throw new FormatException("It has no rules. To remove all rules, set it to none.")
            : document.Format(document.Parse(Branch("", rules)));
    }

    private static ImmutableArray<XmlNode> ReadRules(string text, string ruleName, string[] fields)
    {
        if (text.StartsWith('<'))
        {
            return XmlNode.Parse(Encoding.UTF8.GetBytes(text)).Children;
        }

        using var json = JsonDocument.Parse(text, new JsonDocumentOptions { AllowDuplicateProperties = false });
        var rules = json.RootElement.ValueKind == JsonValueKind.Object && json.RootElement.TryGetProperty(ruleName + "s", out var list)
            ? list
            : json.RootElement;
        return rules.ValueKind == JsonValueKind.Array
            ? [.. rules.EnumerateArray().Select(rule => ToXml(ruleName, rule, fields))]
            : throw new FormatException($"It must be a list of rules, or an object whose {ruleName}s field is a list of rules.");
    }

    private static XmlNode ToXml(string name, JsonElement value, string[] fields) => value.ValueKind switch
    {
        JsonValueKind.Object => Branch(name, [.. value.EnumerateObject().SelectMany(field => ToXml(field, fields))]),
        JsonValueKind.String => Leaf(name, value.GetString() ?? ""),
        JsonValueKind.Array => throw new FormatException($"{name} must not be a list."),
        JsonValueKind.Null => throw new FormatException($"{name} has no value."),
        _ => Leaf(name, value.GetRawText()),
    };

    private static IEnumerable<XmlNode> ToXml(JsonProperty field, string[] fields)
    {
        if (!fields.Contains(field.Name, StringComparer.Ordinal))
        {
            throw new FormatException($"{field.Name} is not a known field{NearestName.Suggestion(field.Name, fields)}");
        }

        // Reject a filter or prefix of the wrong JSON type. The lifecycle parser would treat it as empty, and the rule would expire every
        // object.
        if (field.Name == "Filter" && field.Value.ValueKind != JsonValueKind.Object)
        {
            throw new FormatException("Filter must be an object, such as {Prefix: logs/}, or {} for all objects.");
        }

        if (field.Name == "Prefix" && field.Value.ValueKind == JsonValueKind.Object)
        {
            throw new FormatException("Prefix must be a single value.");
        }

        return !Lists.Contains(field.Name, StringComparer.Ordinal) ? [ToXml(field.Name, field.Value, fields)]
            : field.Value.ValueKind == JsonValueKind.Array ? field.Value.EnumerateArray().Select(item => ToXml(field.Name[..^1], item, fields))
            : throw new FormatException($"{field.Name} must be a list.");
    }

    private static XmlNode Leaf(string name, string text) => new(name, text, [], Type: null);

    private static XmlNode Branch(string name, ImmutableArray<XmlNode> children) => new(name, "", children, Type: null);
}
