using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Text;
using BleepStore.Events.Messages;
using BleepStore.Metadata.Records;
using BleepStore.S3.Wire.Protocol;
using BleepStore.S3.Wire.Xml;

namespace BleepStore.S3.Rules.Configurations;

/// <summary>A notification destination type: topic, queue or function.</summary>
/// <param name="Element">The name of the XML element for this destination type.</param>
/// <param name="ArnElement">The name of the child element that holds the destination's ARN.</param>
/// <param name="Service">The service component of the ARN.</param>
/// <param name="Noun">The name used in error messages.</param>
internal sealed record NotificationKind(string Element, string ArnElement, string Service, string Noun)
{
    public static readonly ImmutableArray<NotificationKind> All =
    [
        new("TopicConfiguration", "Topic", "sns", "topic"),
        new("QueueConfiguration", "Queue", "sqs", "queue"),
        new("CloudFunctionConfiguration", "CloudFunction", "lambda", "function"),
    ];

    /// <summary>Whether AWS sends <c>s3:TestEvent</c> to such a destination.</summary>
    public bool GetsTestEvent => Service != "lambda";

    /// <summary>
    /// Checks whether the text is <c>arn:partition:service:region:account:resource</c> or
    /// <c>arn:bleepstore:service::resource</c>, where the service matches this destination type.
    /// </summary>
    public bool IsArn(string text) =>
        text.Split(':', 6)
            is ["arn", { Length: > 0 }, _, _, _, { Length: > 0 }]
                or ["arn", "bleepstore", _, "", { Length: > 0 }]
        && text.Split(':')[2] == Service
        && text.All(c => c is > ' ' and <= '~');
}

/// <summary>A notification destination with its event and key filters.</summary>
internal sealed record NotificationTarget
{
    private const int MaxFilterBytes = 1024;
    private const int GeneratedIdBytes = 24;
    private const string RuleElement = "TranslatedRule";

    public required NotificationKind Kind { get; init; }

    public required string Id { get; init; }

    public required string Arn { get; init; }

    /// <summary>Event types such as <c>s3:ObjectCreated:*</c>, in request order.</summary>
    public required ImmutableArray<string> Events { get; init; }

    /// <summary>The key prefix filter, or null to match all keys.</summary>
    public string? Prefix { get; init; }

    /// <summary>The key suffix filter, or null to match all keys.</summary>
    public string? Suffix { get; init; }

    /// <summary>
    /// The rule that selects and routes events for a destination with a MinIO ARN (<c>arn:minio:sqs:...</c>). Null for other destinations.
    /// The rule is stored with the configuration but is not returned to clients.
    /// </summary>
    public EventRule? TranslatedRule { get; init; }

    /// <summary>
    /// The name of the destination's entry in the <c>queue.targets</c> setting. For an AWS ARN, this name is the ARN's last component.
    /// </summary>
    public string Name =>
        TranslatedRule is { } rule ? EventRoute.Parse(rule.Target).Target : Arn[(Arn.LastIndexOf(':') + 1)..];

    /// <summary>Parses a destination.</summary>
    /// <param name="isStrict">
    /// True to follow AWS's rules: reject unsupported event names and generate a missing ID. False for stored XML or a MinIO destination:
    /// accept the event names and ID unchanged, and read <see cref="TranslatedRule"/> if it is present.
    /// </param>
    public static NotificationTarget Parse(XmlNode node, NotificationKind kind, bool isStrict)
    {
        var translated = isStrict ? null : node.Child(RuleElement);
        node.Allow("Id", kind.ArnElement, "Event", "Filter", translated?.Name ?? "");
        var arn = node.RequiredText(kind.ArnElement).Trim();
        if (!kind.IsArn(arn))
        {
            throw new S3Exception(S3Errors.Argument(kind.ArnElement, arn, "The ARN could not be parsed"));
        }

        var events = node.Texts("Event");
        if (events.IsEmpty)
        {
            throw node.Missing("Event");
        }

        if (isStrict && events.FirstOrDefault(name => !NotificationEvents.IsSupported(name)) is { } unknown)
        {
            throw new S3Exception(
                S3Errors.Argument("Event", unknown, "A specified event is not supported for notifications.")
            );
        }

        var id = node.ChildText("Id");
        var rules = ParseFilter(node.Child("Filter"));
        return new NotificationTarget
        {
            Kind = kind,
            Id =
                isStrict && string.IsNullOrEmpty(id)
                    ? Convert.ToBase64String(RandomNumberGenerator.GetBytes(GeneratedIdBytes))
                    : id ?? "",
            Arn = arn,
            Events = [.. events.Distinct(StringComparer.Ordinal)],
            Prefix = FindSingleRule(rules, "prefix"),
            Suffix = FindSingleRule(rules, "suffix"),
            TranslatedRule = translated is null
                ? null
                : new EventRule(
                    translated.RequiredText("Route"),
                    translated.Texts("Event"),
                    translated.RequiredText("Prefix"),
                    translated.RequiredText("Suffix")
                ),
        };
    }

    public void Write(S3XmlWriter writer, bool isStored)
    {
        writer.Start(Kind.Element);
        writer.Element("Id", Id);
        writer.Element(Kind.ArnElement, Arn);
        foreach (var name in Events)
        {
            writer.Element("Event", name);
        }

        if (Prefix is not null || Suffix is not null)
        {
            writer.Start("Filter");
            writer.Start("S3Key");

            // MinIO's clients recognize only lowercase names.
            WriteRule(writer, TranslatedRule is null ? "Prefix" : "prefix", Prefix);
            WriteRule(writer, TranslatedRule is null ? "Suffix" : "suffix", Suffix);
            writer.End();
            writer.End();
        }

        if (isStored && TranslatedRule is { } rule)
        {
            writer.Start(RuleElement);
            writer.Element("Route", rule.Target);
            foreach (var name in rule.Names)
            {
                writer.Element("Event", name);
            }

            writer.Element("Prefix", rule.Prefix);
            writer.Element("Suffix", rule.Suffix);
            writer.End();
        }

        writer.End();
    }

    /// <summary>Checks whether any event could match both targets.</summary>
    public bool Overlaps(NotificationTarget other) =>
        Events.Any(mine => other.Events.Any(theirs => EventRule.Covers(mine, theirs) || EventRule.Covers(theirs, mine)))
        && FiltersOverlap(Prefix, other.Prefix, (text, start) => text.StartsWith(start, StringComparison.Ordinal))
        && FiltersOverlap(Suffix, other.Suffix, (text, end) => text.EndsWith(end, StringComparison.Ordinal));

    private static bool FiltersOverlap(string? one, string? other, Func<string, string, bool> covers) =>
        one is null || other is null || covers(one, other) || covers(other, one);

    private static ImmutableArray<(string Name, string Value)> ParseFilter(XmlNode? filter)
    {
        if (filter?.Allow("S3Key").Child("S3Key") is not { } key)
        {
            return [];
        }

        return
        [
            .. key.Allow("FilterRule")
                .Children.Select(rule =>
                {
                    var name = rule.Allow("Name", "Value").RequiredText("Name").Trim().ToLowerInvariant();
                    var value = rule.RequiredText("Value");
                    return name is not ("prefix" or "suffix")
                            ? throw new S3Exception(
                                S3Errors.Argument(
                                    "FilterRule.Name",
                                    name,
                                    "filter rule name must be either prefix or suffix"
                                )
                            )
                        : Encoding.UTF8.GetByteCount(value) > MaxFilterBytes
                            ? throw new S3Exception(
                                S3Errors.Argument(
                                    "FilterRule.Value",
                                    value,
                                    "Size of filter rule value cannot exceed 1024 bytes in UTF-8 representation"
                                )
                            )
                        : (name, value);
                }),
        ];
    }

    private static string? FindSingleRule(ImmutableArray<(string Name, string Value)> rules, string name)
    {
        var found = rules.Where(rule => rule.Name == name).Select(rule => rule.Value).ToList();
        return found.Count <= 1
            ? found.FirstOrDefault()
            : throw new S3Exception(
                S3Errors.Argument("FilterRule.Name", name, $"Cannot specify more than one {name} rule in a filter.")
            );
    }

    private static void WriteRule(S3XmlWriter writer, string name, string? value)
    {
        if (value is not null)
        {
            writer.Start("FilterRule");
            writer.Element("Name", name);
            writer.Element("Value", value);
            writer.End();
        }
    }
}
