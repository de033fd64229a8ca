namespace BleepStore.Metadata.Shared;

/// <summary>A decoded row together with its stored bytes, which a conditional commit uses as the expected value.</summary>
/// <param name="Stored">The bytes, or null if the row does not exist and <paramref name="Value"/> is its initial state.</param>
internal sealed record Versioned<T>(T Value, ReadOnlyMemory<byte>? Stored)
{
    public bool Matches(ReadOnlyMemory<byte>? other) => RowCommitBuilder.AreEqual(Stored, other);
}
