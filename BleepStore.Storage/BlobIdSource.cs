namespace BleepStore.Storage;

/// <summary>Generates the blob ids of one boot (one run of a server, from start to exit). Thread safe.</summary>
/// <param name="node">The node number. All servers use 0.</param>
/// <param name="boot">The boot number, which must already be stored durably (see <see cref="Local.StorageRoot.Claim"/>).</param>
public sealed class BlobIdSource(uint node, uint boot)
{
    private ulong _sequence;

    /// <summary>Creates a source whose sequence numbers start at <paramref name="sequenceBase"/> + 1 instead of 1.</summary>
    internal BlobIdSource(uint node, uint boot, ulong sequenceBase)
        : this(node, boot) => _sequence = sequenceBase;

    internal ulong LastSequence => Interlocked.Read(ref _sequence);

    /// <summary>Returns an id that this source has not returned before.</summary>
    public BlobId Next() => new(node, boot, Interlocked.Increment(ref _sequence));
}
