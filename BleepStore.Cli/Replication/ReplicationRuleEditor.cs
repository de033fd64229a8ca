using System.Globalization;
using System.Text.Json.Nodes;
using System.Xml.Linq;
using BleepStore.S3.Rules.Replication;
using BleepStore.Transfer.Remote;

namespace BleepStore.Cli.Replication;

/// <summary>Edits a replication configuration, and keeps the elements that it does not know.</summary>
internal sealed class ReplicationRuleEditor
{
    public const string Markers = "DeleteMarkerReplication";
    public const string Existing = "ExistingObjectReplication";

    private readonly XElement _root;

    /// <summary>Reads a configuration, or starts an empty one if <paramref name="document"/> is null.</summary>
    public ReplicationRuleEditor(string? document)
    {
        _root = document is null
            ? new XElement(ReplicationConfiguration.Root, new XElement("Role", ""))
            : S3Documents.Parse(document);

        // The first schema has no filters or priorities, always replicates delete markers, and cannot be mixed with the current one.
        foreach (var (index, rule) in Rules.Where(rule => rule.Element("Filter") is null).ToList().Index())
        {
            SetPrefix(rule, PrefixOf(rule));
            SetStatus(rule, Markers, isEnabled: true);
            rule.SetElementValue("Priority", index + 1);
        }
    }

    private IEnumerable<XElement> Rules => _root.Elements("Rule");

    public static void SetPrefix(XElement rule, string prefix)
    {
        List<XElement> conditions =
        [
            .. prefix.Length > 0 ? [new XElement("Prefix", prefix)] : Array.Empty<XElement>(),
            .. TagsOf(rule),
        ];
        rule.Element("Prefix")?.Remove();
        GetOrAdd(rule, "Filter")
            .ReplaceNodes(conditions.Count > 1 ? new XElement("And", conditions) : conditions.SingleOrDefault());
    }

    /// <summary>Sets the status of a rule's element, or of the rule itself if <paramref name="element"/> is null.</summary>
    public static void SetStatus(XElement rule, string? element, bool isEnabled) =>
        (element is null ? rule : GetOrAdd(rule, element)).SetElementValue(
            "Status",
            isEnabled ? "Enabled" : "Disabled"
        );

    public XElement? Find(string id) => Rules.FirstOrDefault(rule => rule.Text("ID") == id);

    /// <summary>Adds a rule that takes precedence, copies all objects, also those with SSE-KMS, and deletes nothing.</summary>
    public XElement Add(ReplicaArn destination, string? id)
    {
        var priority = Rules.Select(PriorityOf).DefaultIfEmpty().Max() + 1;

        // All rules must spell a destination's ARN the same way.
        var arn = Rules.Select(ArnOf).FirstOrDefault(other => ReplicaArn.Parse(other) == destination)
            ?? "arn:aws:s3:::" + NameOf(destination);
        var rule = new XElement(
            "Rule",
            new XElement("ID", id ?? string.Create(CultureInfo.InvariantCulture, $"{destination.Bucket}-{priority}")),
            new XElement("Priority", priority),
            new XElement("Filter"),
            new XElement("Destination", new XElement("Bucket", arn))
        );
        SetStatus(rule, element: null, isEnabled: true);
        SetStatus(rule, Markers, isEnabled: false);
        SetStatus(rule, Existing, isEnabled: true);
        SetStatus(GetOrAdd(rule, "SourceSelectionCriteria"), "SseKmsEncryptedObjects", isEnabled: true);
        _root.Add(rule);
        return rule;
    }

    /// <summary>Returns the document, or null if no rule is left.</summary>
    public string? Format() => Rules.Any() ? S3Documents.Format(_root) : null;

    public JsonArray Describe() =>
        new([
            .. Rules.Select(rule => new JsonObject
            {
                ["id"] = rule.Text("ID"),
                ["enabled"] = IsEnabled(rule),
                ["priority"] = PriorityOf(rule),
                ["destination"] = ReplicaArn.Parse(ArnOf(rule)) is { } destination ? NameOf(destination) : ArnOf(rule),
                ["prefix"] = PrefixOf(rule),
                ["tags"] = new JsonArray([
                    .. TagsOf(rule).Select(tag => JsonValue.Create($"{tag.Text("Key")}={tag.Text("Value")}")),
                ]),
                ["existing"] = IsEnabled(rule.Element(Existing)),
                ["delete_markers"] = IsEnabled(rule.Element(Markers)),
                ["permanent_deletes"] = IsEnabled(rule.Element("DeleteReplication")),
            }),
        ]);

    private static XElement GetOrAdd(XElement parent, string name)
    {
        if (parent.Element(name) is not { } child)
        {
            child = new XElement(name);
            parent.Add(child);
        }

        return child;
    }

    private static bool IsEnabled(XElement? element) => element?.Text("Status")?.Trim() == "Enabled";

    private static long PriorityOf(XElement rule) =>
        long.TryParse(rule.Text("Priority"), CultureInfo.InvariantCulture, out var priority) ? priority : 0;

    private static string ArnOf(XElement rule) => rule.Element("Destination")?.Text("Bucket") ?? "";

    private static string NameOf(ReplicaArn destination) =>
        destination.Target is null ? destination.Bucket : $"{destination.Target}/{destination.Bucket}";

    // MinIO's clients send the unused conditions as empty elements.
    private static string PrefixOf(XElement rule) =>
        rule.Descendants("Prefix").Select(prefix => prefix.Value).FirstOrDefault(text => text.Length > 0) ?? "";

    private static IEnumerable<XElement> TagsOf(XElement rule) => rule.Descendants("Tag").Where(tag => tag.HasElements);
}
