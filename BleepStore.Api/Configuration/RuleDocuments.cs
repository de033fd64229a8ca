using System.Collections.Immutable;
using System.Globalization;
using System.Text;
using System.Text.Json;
using BleepStore.Minio;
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
    // The output of "aws s3api get-bucket-lifecycle-configuration" has this field next to the rules.
    private const string MinimumSize = "TransitionDefaultMinimumObjectSize";

    // The field lists let an error suggest the spelling of a JSON field. The S3 parsers check that each field is in the right place.
    private static readonly string[] CorsFields =
        ["CORSRules", "ID", "AllowedHeaders", "AllowedMethods", "AllowedOrigins", "ExposeHeaders", "MaxAgeSeconds"];

    private static readonly string[] LifecycleFields =
    [
        "Rules", "ID", "Status", "Prefix", "Filter", "And", "Tag", "Tags", "Key", "Value", "ObjectSizeGreaterThan", "ObjectSizeLessThan", "Expiration",
        "Days", "Date", "ExpiredObjectDeleteMarker", "NoncurrentVersionExpiration", "NoncurrentDays", "NewerNoncurrentVersions",
        "AbortIncompleteMultipartUpload", "DaysAfterInitiation", "Transition", "Transitions", "NoncurrentVersionTransition",
        "NoncurrentVersionTransitions", "StorageClass", MinimumSize, "DelMarkerExpiration", "ExpiredObjectAllVersions", "MaxNoncurrentVersions",
        "ExpiryUpdatedAt",
    ];

    // XML has no wrapper element for these lists. Each item becomes an element with the singular name, such as AllowedHeader.
    private static readonly string[] Lists =
        ["CORSRules", "Rules", "AllowedHeaders", "AllowedMethods", "AllowedOrigins", "ExposeHeaders", "Tags", "Transitions", "NoncurrentVersionTransitions"];

    // JSON distinguishes an empty object from an empty string, but XML does not. The types are therefore checked during the conversion.
    private static readonly string[] Objects =
    [
        "CORSRule", "Rule", "Filter", "And", "Tag", "Expiration", "NoncurrentVersionExpiration", "AbortIncompleteMultipartUpload", "Transition",
        "NoncurrentVersionTransition", "DelMarkerExpiration",
    ];

    public static string ReadCors(string text)
    {
        var document = CorsConfiguration.Document;
        return document.Format(Parse(ReadRoot(text, document.Root, "CORSRule", CorsFields), "CORSRule", document.Parse));
    }

    public static string ReadLifecycle(string text, Compatibility compatibility)
    {
        var document = LifecycleConfiguration.Document;
        var root = ReadRoot(text, document.Root, "Rule", LifecycleFields);
        ImmutableArray<XmlNode> children = [.. root.All("Rule").Select(WithId), .. root.Children.Where(child => child.Name is not ("Rule" or MinimumSize))];
        var rules = Parse<LifecycleConfiguration>(
            root with { Children = children }, "Rule", compatibility == Compatibility.Minio ? MinioLifecycleParser.Parse : document.Parse);
        return document.Format(rules.WithMinimumSize(root.TrimmedText(MinimumSize)));
    }

    /// <summary>Describes an error in a document, with the rejected value if the error has one.</summary>
    public static string Explain(S3Error error)
        => error.Details.FirstOrDefault(detail => detail.Key == "ArgumentValue").Value is { } value
            ? $"{error.Message.TrimEnd('.')}, but is '{value}'."
            : XmlValues.ReasonOf(error);

    // Give each rule a stable ID. A rule without one would get a random ID, so every startup would replace the stored configuration.
    private static XmlNode WithId(XmlNode rule, int index) => !string.IsNullOrEmpty(rule.ChildText("ID")) ? rule : rule with
    {
        Children =
        [
            XmlNode.Value("ID", string.Create(CultureInfo.InvariantCulture, $"rule-{index + 1}")), .. rule.Children.Where(child => child.Name != "ID"),
        ],
    };

    // Parse each rule alone first, because S3's messages for invalid values do not identify the rule.
    private static T Parse<T>(XmlNode root, string ruleName, Func<XmlNode, T> parse)
    {
        foreach (var (index, rule) in root.All(ruleName).Index())
        {
            try
            {
                _ = parse(root with { Children = [rule] });
            }
            catch (S3Exception e)
            {
                throw new FormatException(string.Create(CultureInfo.InvariantCulture, $"Rule {index + 1}: {Explain(e.Error)}"), e);
            }
        }

        return root.Children.IsEmpty ? throw new FormatException("It has no rules. To remove all rules, set it to none.") : parse(root);
    }

    private static XmlNode ReadRoot(string text, string rootName, string ruleName, string[] fields)
    {
        if (text.StartsWith('<'))
        {
            // Some of AWS's examples use the root element BucketLifecycleConfiguration.
            var root = XmlNode.Parse(Encoding.UTF8.GetBytes(text));
            return root.Name == rootName || root.Name == "Bucket" + rootName ? root : throw root.Malformed($"is the wrong root element; expected {rootName}");
        }

        using var json = JsonDocument.Parse(text, new JsonDocumentOptions { AllowDuplicateProperties = false });
        var list = ruleName + "s";
        return json.RootElement switch
        {
            { ValueKind: JsonValueKind.Array } rules => XmlNode.Container(rootName, [.. ToElements(list, rules, parent: "", fields)]),
            { ValueKind: JsonValueKind.Object } root when root.TryGetProperty(list, out _) => ToContainer(rootName, root, path: "", fields),
            _ => throw new FormatException($"It must be a list of rules, or an object whose {list} field is a list of rules."),
        };
    }

    private static XmlNode ToContainer(string name, JsonElement value, string path, string[] fields)
        => XmlNode.Container(name, [.. value.EnumerateObject().SelectMany(field => ToElements(field.Name, field.Value, path, fields))]);

    private static IEnumerable<XmlNode> ToElements(string name, JsonElement value, string parent, string[] fields)
    {
        var path = parent.Length == 0 ? name : $"{parent}/{name}";
        if (!fields.Contains(name, StringComparer.Ordinal))
        {
            throw new FormatException($"{path} is not a known field{NearestName.Suggestion(name, fields)}");
        }

        return !Lists.Contains(name, StringComparer.Ordinal) ? [ToElement(name, value, path, fields)]
            : value.ValueKind != JsonValueKind.Array ? throw WrongType(path, "a list", value)
            : value.EnumerateArray().Select((item, index)
                => ToElement(name[..^1], item, string.Create(CultureInfo.InvariantCulture, $"{path}[{index + 1}]"), fields));
    }

    private static XmlNode ToElement(string name, JsonElement value, string path, string[] fields)
        => (Objects.Contains(name, StringComparer.Ordinal), value.ValueKind) switch
        {
            (_, JsonValueKind.Null) => throw new FormatException($"{path} has no value."),
            (true, JsonValueKind.Object) => ToContainer(name, value, path, fields),
            (true, _) => throw WrongType(path, name == "Filter" ? "an object, such as {Prefix: logs/}, or {} for all objects" : "an object", value),
            (false, JsonValueKind.Object or JsonValueKind.Array) => throw WrongType(path, "a single value", value),
            (false, JsonValueKind.String) => XmlNode.Value(name, value.GetString() ?? ""),
            _ => XmlNode.Value(name, value.GetRawText()),
        };

    private static FormatException WrongType(string path, string allowed, JsonElement value)
        => new($"{path} must be {allowed}, but is " + value.ValueKind switch
        {
            JsonValueKind.Object => "an object.",
            JsonValueKind.Array => "a list.",
            JsonValueKind.Null => "empty.",
            _ => $"'{value}'.",
        });
}
