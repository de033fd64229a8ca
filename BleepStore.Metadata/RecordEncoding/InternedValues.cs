namespace BleepStore.Metadata.RecordEncoding;

/// <summary>Interns immutable values by their encoded form. For example, most objects in a bucket share the same ACL.</summary>
internal sealed class InternedValues<T>(InternedValues<T>.Decoder read)
    where T : class
{
    private const int Slots = 64;

    /// <summary>Larger values are not cached.</summary>
    private const int MaxCachedBytes = 512;

    private readonly Entry?[] _recent = new Entry?[Slots];

    /// <summary>Decodes a value.</summary>
    public delegate T Decoder(RecordReader reader);

    /// <summary>Decodes a nested message, reusing a cached value when possible. A race only causes an extra allocation.</summary>
    public T Of(RecordReader message)
    {
        var bytes = message.Bytes();
        if (bytes.Length > MaxCachedBytes)
        {
            return read(message.Message());
        }

        var hash = new HashCode();
        hash.AddBytes(bytes);
        ref var slot = ref _recent[hash.ToHashCode() & (Slots - 1)];
        var cached = Volatile.Read(ref slot);
        if (cached is not null && bytes.SequenceEqual(cached.Bytes))
        {
            return cached.Value;
        }

        var value = read(message.Message());
        Volatile.Write(ref slot, new Entry(bytes.ToArray(), value));
        return value;
    }

    private sealed record Entry(byte[] Bytes, T Value);
}
