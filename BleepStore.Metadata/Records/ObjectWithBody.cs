namespace BleepStore.Metadata.Records;

/// <summary>An object's metadata and inline body (data stored in the metadata itself), so that a small object can be served from one query.</summary>
/// <param name="Object">The current or requested version.</param>
/// <param name="InlineBody">The data if it is stored inline; otherwise null.</param>
public readonly record struct ObjectWithBody(ObjectRecord Object, ReadOnlyMemory<byte>? InlineBody);
