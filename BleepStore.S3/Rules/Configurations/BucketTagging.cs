using System.Collections.Immutable;
using ObjectTags = BleepStore.Api.Wire.Xml.Tags;

namespace BleepStore.Api.Rules.Configurations;

/// <summary>The tags of a bucket.</summary>
/// <param name="Tags">The tags, in request order.</param>
internal sealed record BucketTagging(ImmutableArray<KeyValuePair<string, string>> Tags)
{
    public static readonly ConfigurationDocument<BucketTagging> Document = new(
        "tagging",
        "Tagging",
        node => new BucketTagging(ObjectTags.FromBucketXml(node)),
        (writer, tagging) => ObjectTags.WriteSet(writer, tagging.Tags));
}
