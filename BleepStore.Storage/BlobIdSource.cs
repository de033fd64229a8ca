namespace BleepStore.Storage;

/// <summary>Generates the blob ids of one boot (one run of a server, from start to exit). Thread safe.</summary>
/// <param name="node">The node number. All servers use 0.</param>
/// <param name="boot">The boot number, which must already be stored durably (see <see cref="Local.StorageRoot.Claim"/>).</param>
internal sealed class BlobIdSource(uint node, uint boot)
{
    private volatile Series _series = new(boot, 0);

    /// <summary>Creates a source whose sequence numbers start at <paramref name="sequenceBase"/> + 1 instead of 1.</summary>
    internal BlobIdSource(uint node, uint boot, ulong sequenceBase)
        : this(node, boot) => Restart(boot, sequenceBase);

    internal ulong LastSequence => _series.Last;

    /// <summary>The id before the current boot's first one, and the latest id. They are equal until an id has been returned.</summary>
    internal (BlobId Origin, BlobId Last) Issued
    {
        get
        {
            var series = _series;
            return (new BlobId(node, series.Boot, series.Base), new BlobId(node, series.Boot, series.Last));
        }
    }

    /// <summary>Returns an id that this source has not returned before.</summary>
    public BlobId Next()
    {
        var series = _series;
        return new(node, series.Boot, series.Next());
    }

    /// <summary>
    /// Returns a new id for <see cref="IObjectStorage.TryLinkAsync"/>. A file's header holds the id under which it was written, so the new id
    /// carries a tag by which a reader recognizes that header. It also ends with the same byte, which keeps both names in one directory.
    /// </summary>
    public BlobId NextLink(BlobId source)
    {
        var series = _series;
        return new(source.LinkTag, series.Boot, series.NextEndingWith((byte)source.Sequence));
    }

    /// <summary>Continues with the ids of a new boot, after this server was evicted from a shared store and has rejoined.</summary>
    internal void Restart(uint next, ulong sequenceBase) => _series = new(next, sequenceBase);

    private sealed class Series(uint boot, ulong sequenceBase)
    {
        private ulong _last = sequenceBase;

        public uint Boot => boot;

        public ulong Base { get; } = sequenceBase;

        public ulong Last => Interlocked.Read(ref _last);

        public ulong Next() => Interlocked.Increment(ref _last);

        public ulong NextEndingWith(byte end)
        {
            while (true)
            {
                var last = Last;
                var next = last + 1 + unchecked((byte)(end - (last + 1)));
                if (Interlocked.CompareExchange(ref _last, next, last) == last)
                {
                    return next;
                }
            }
        }
    }
}
