using System.Collections.Immutable;
using BleepStore.S3.Rules.Acl;
using BleepStore.S3.Wire.Protocol;
using BleepStore.S3.Wire.Xml;
using ObjectTags = BleepStore.S3.Wire.Xml.Tags;

namespace BleepStore.S3.Authorization;

/// <summary>Condition key values taken from the request body. A malformed body yields no values and is rejected later by its handler.</summary>
internal sealed record BodyConditionValues
{
    private static readonly BodyConditionValues Empty = new();

    /// <summary>The tags in a PutObjectTagging body, or null for any other body.</summary>
    public ImmutableArray<KeyValuePair<string, string>>? Tags { get; private init; }

    public string? LocationConstraint { get; private init; }

    /// <summary>The canned ACL that has the same effect as a PutObjectAcl body, which is recognized only for <c>private</c> (ADR 88).</summary>
    public string? Acl { get; private init; }

    /// <summary>Extracts the values from an XML document with the given root element.</summary>
    public static BodyConditionValues Read(ReadOnlyMemory<byte> document, string root)
    {
        if (document.IsEmpty)
        {
            return Empty;
        }

        try
        {
            return root switch
            {
                "Tagging" => new BodyConditionValues { Tags = ObjectTags.FromXml(document) },
                "CreateBucketConfiguration" => new BodyConditionValues
                {
                    LocationConstraint = XmlNode.Parse(document, root).ChildText("LocationConstraint"),
                },
                "AccessControlPolicy" when AclRequest.IsOwnerOnly(document) => new BodyConditionValues
                {
                    Acl = "private",
                },
                _ => Empty,
            };
        }
        catch (S3Exception)
        {
            return Empty;
        }
    }
}
