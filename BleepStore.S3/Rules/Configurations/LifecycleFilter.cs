using System.Collections.Immutable;
using System.Text;
using BleepStore.Metadata.Records;
using BleepStore.S3.Wire.Protocol;
using BleepStore.S3.Wire.Xml;

namespace BleepStore.S3.Rules.Configurations;

/// <summary>Selects the objects to which a lifecycle rule applies.</summary>
internal sealed record LifecycleFilter
{
    /// <summary>The key prefix, or null if unspecified.</summary>
    public string? Prefix { get; init; }

    /// <summary>An object must have all of these tags to match.</summary>
    public ImmutableArray<KeyValuePair<string, string>> Tags { get; init; } = [];

    /// <summary>The exclusive lower bound on object size, in bytes.</summary>
    public long? SizeGreaterThan { get; init; }

    /// <summary>The exclusive upper bound on object size, in bytes.</summary>
    public long? SizeLessThan { get; init; }

    /// <summary>Whether the conditions were wrapped in an <c>And</c> element.</summary>
    public bool IsAnd { get; init; }

    public bool HasSize => SizeGreaterThan is not null || SizeLessThan is not null;

    /// <summary>Matches an object by key, size and tags.</summary>
    public bool Matches(ObjectRecord record) =>
        MatchesKey(record.Key)
        && (SizeGreaterThan is null || record.Size > SizeGreaterThan)
        && (SizeLessThan is null || record.Size < SizeLessThan)
        && (Tags.IsEmpty || Tags.All(record.Tags.Contains));

    /// <summary>Checks only the key prefix. Used for delete markers and multipart uploads.</summary>
    public bool MatchesKey(string key) =>
        string.IsNullOrEmpty(Prefix) || key.StartsWith(Prefix, StringComparison.Ordinal);

    /// <summary>Reads the filter or the prefix of a rule.</summary>
    public static LifecycleFilter Parse(XmlNode rule)
    {
        var filter = rule.Child("Filter");
        var prefix = rule.ChildText("Prefix");
        if (filter is null == prefix is null)
        {
            throw (
                filter is null
                    ? rule.Missing("Filter (which may be empty)")
                    : rule.Malformed("must not have both Filter and Prefix")
            );
        }

        if (filter is null)
        {
            return new LifecycleFilter { Prefix = prefix }.Validate();
        }

        filter.Allow("Prefix", "Tag", "ObjectSizeGreaterThan", "ObjectSizeLessThan", "And");
        return filter.Children.Length switch
        {
            0 => new LifecycleFilter(),
            1 when filter.Child("And") is { } and => and.Allow(
                "Prefix",
                "Tag",
                "ObjectSizeGreaterThan",
                "ObjectSizeLessThan"
            ).Children.Length < 2
                ? throw and.Malformed("must have at least two conditions")
                : (Read(and) with { IsAnd = true }).Validate(),
            1 => Read(filter).Validate(),
            _ => throw filter.Malformed("must have at most one condition; combine several with And"),
        };
    }

    public void Write(S3XmlWriter writer, bool asFilter)
    {
        if (!asFilter)
        {
            writer.Element("Prefix", Prefix ?? "");
            return;
        }

        writer.Start("Filter");
        if (IsAnd)
        {
            writer.Start("And");
        }

        writer.Optional("Prefix", Prefix);
        foreach (var (key, value) in Tags)
        {
            writer.Start("Tag");
            writer.Element("Key", key);
            writer.Element("Value", value);
            writer.End();
        }

        WriteSize(writer, "ObjectSizeGreaterThan", SizeGreaterThan);
        WriteSize(writer, "ObjectSizeLessThan", SizeLessThan);
        if (IsAnd)
        {
            writer.End();
        }

        writer.End();
    }

    // MinIO's clients omit the element of an empty tag value.
    private static LifecycleFilter Read(XmlNode node) =>
        new()
        {
            Prefix = node.ChildText("Prefix"),
            Tags =
            [
                .. node.All("Tag")
                    .Select(tag =>
                        KeyValuePair.Create(tag.Allow("Key", "Value").RequiredText("Key"), tag.ChildText("Value") ?? "")
                    ),
            ],
            SizeGreaterThan = node.Number("ObjectSizeGreaterThan"),
            SizeLessThan = node.Number("ObjectSizeLessThan"),
        };

    private LifecycleFilter Validate()
    {
        if (Prefix is not null && Encoding.UTF8.GetByteCount(Prefix) > S3Limits.MaxKeyBytes)
        {
            throw XmlValues.Invalid("The maximum size of a prefix is 1024.");
        }

        if (
            Tags.Any(tag =>
                tag.Key.Length is 0 or > S3Limits.MaxTagKeyLength || tag.Value.Length > S3Limits.MaxTagValueLength
            )
        )
        {
            throw new S3Exception(
                S3Errors.InvalidTag.WithMessage("The TagKey or TagValue you have provided is invalid")
            );
        }

        if (Tags.DistinctBy(tag => tag.Key, StringComparer.Ordinal).Count() < Tags.Length)
        {
            throw XmlValues.Invalid("Duplicate Tag Keys are not allowed.");
        }

        if (SizeGreaterThan < 0 || SizeLessThan < 1)
        {
            throw XmlValues.Invalid(
                "'ObjectSizeGreaterThan' must not be negative, and 'ObjectSizeLessThan' must be positive."
            );
        }

        return SizeGreaterThan >= SizeLessThan
            ? throw XmlValues.Invalid("'ObjectSizeLessThan' has to be a value greater than 'ObjectSizeGreaterThan'.")
            : this;
    }

    private static void WriteSize(S3XmlWriter writer, string name, long? value)
    {
        if (value is { } size)
        {
            writer.Element(name, size);
        }
    }
}
