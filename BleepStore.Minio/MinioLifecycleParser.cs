using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Wire.Xml;

namespace BleepStore.Minio;

/// <summary>
/// Parses a lifecycle configuration from a MinIO client. MinIO's syntax is looser than AWS's, so the XML is first rewritten into the AWS
/// form. Lifecycle actions that only MinIO defines are accepted.
/// </summary>
internal sealed class MinioLifecycleParser : IConfigurationParser<LifecycleConfiguration>
{
    public LifecycleConfiguration Parse(ReadOnlyMemory<byte> body)
    {
        var root = XmlNode.Parse(body);
        if (root.Name is not ("LifecycleConfiguration" or "BucketLifecycleConfiguration"))
        {
            throw XmlValues.Malformed();
        }

        var rules = Without(root, "ExpiryUpdatedAt").Allow("Rule").Children;

        // AWS does not allow a mix of rule styles: either every rule has a Prefix, or every rule has a Filter.
        var usesFilters = !rules.All(rule => rule.Child("Prefix") is not null && rule.Child("Filter") is null);
        return LifecycleConfiguration.Parse(
            root with { Children = [.. rules.Select(rule => TranslateActions(usesFilters ? WithFilter(rule) : rule))] }, isStrict: false);
    }

    // Gives the rule exactly one Filter and no Prefix.
    private static XmlNode WithFilter(XmlNode rule)
    {
        var conditions = rule.Child("Filter")?.Children ?? [];
        if (conditions is [{ Name: "And", Children.Length: < 2 } and])
        {
            conditions = and.Children;
        }

        if (rule.Child("Prefix") is { Text.Length: > 0 } prefix)
        {
            conditions = conditions.IsEmpty ? [prefix] : throw XmlValues.Invalid("A rule cannot have both a Prefix and a Filter.");
        }

        return rule with { Children = Without(Without(rule, "Prefix"), "Filter").Children.Add(new XmlNode("Filter", "", conditions, Type: null)) };
    }

    private static XmlNode TranslateActions(XmlNode rule) => rule with
    {
        Children = [.. rule.Children.Select(action => action.Name == "NoncurrentVersionExpiration" ? TranslateNoncurrent(action) : action)],
    };

    // MaxNoncurrentVersions is an older name for NewerNoncurrentVersions. For MinIO, a count of zero means that no count is set.
    private static XmlNode TranslateNoncurrent(XmlNode action)
    {
        const string newer = "NewerNoncurrentVersions";
        var renamed = action with
        {
            Children = [.. action.Children.Select(child => child.Name == "MaxNoncurrentVersions" ? child with { Name = newer } : child)],
        };
        return renamed.Number(newer) == 0 ? Without(renamed, newer) : renamed;
    }

    private static XmlNode Without(XmlNode node, string name) => node with { Children = node.Children.RemoveAll(child => child.Name == name) };
}
