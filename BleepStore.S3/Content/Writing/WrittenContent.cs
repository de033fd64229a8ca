using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.S3.Content.Writing;

/// <summary>
/// Object data awaiting its metadata commit. The data is either already durable in the storage backend, or buffered to be stored inline (in
/// the metadata store).
/// </summary>
/// <param name="Segments">The records that locate each piece of the data. An empty object has none.</param>
/// <param name="InlineBody">The inline segment's data (see <see cref="Writing.InlineBody"/>), or empty if there is none.</param>
internal readonly record struct WrittenContent(ImmutableArray<Segment> Segments, ReadOnlyMemory<byte> InlineBody)
{
    public static readonly WrittenContent Empty = new([], default);
}
