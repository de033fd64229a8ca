using BleepStore.Metadata.Shared.Commits;

namespace BleepStore.Metadata.Shared.Rows;

/// <summary>A decoded row together with its stored bytes, which a conditional commit uses as the expected value.</summary>
/// <param name="Stored">
/// The stored bytes, or null if the row does not exist yet. In that case, <paramref name="Value"/> holds the row's initial state.
/// </param>
internal sealed record Versioned<T>(T Value, ReadOnlyMemory<byte>? Stored)
{
    public bool Matches(ReadOnlyMemory<byte>? other) => RowCommitBuilder.AreEqual(Stored, other);
}
