using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Api.Rules.Content;

/// <summary>Object data awaiting its metadata commit, held either in durable blobs or in an inline buffer.</summary>
/// <param name="Segments">The segments to commit. An empty object has none.</param>
/// <param name="InlineBody">The inline segment's data (see <see cref="Rules.Content.InlineBody"/>), or empty if there is none.</param>
internal readonly record struct WrittenContent(ImmutableArray<Segment> Segments, ReadOnlyMemory<byte> InlineBody)
{
    public static readonly WrittenContent Empty = new([], default);
}
