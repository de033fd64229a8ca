namespace BleepStore.Metadata.Records;

/// <summary>
/// An object's metadata and its inline data, if any. Small objects keep their data inline, in the metadata store, so one query can return
/// both.
/// </summary>
/// <param name="Object">The current or requested version.</param>
/// <param name="InlineBody">The data if it is stored inline; otherwise null.</param>
internal readonly record struct ObjectWithBody(ObjectRecord Object, ReadOnlyMemory<byte>? InlineBody);
