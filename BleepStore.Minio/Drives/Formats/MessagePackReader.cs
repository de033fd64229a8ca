using System.Text;

namespace BleepStore.Minio.Drives.Formats;

/// <summary>
/// Reads MessagePack (https://msgpack.org) from a seekable stream. Input that is malformed or exceeds a limit causes an
/// <see cref="InvalidDataException"/>.
/// </summary>
internal sealed class MessagePackReader(Stream stream)
{
    private const int MaxValueBytes = 64 << 20;
    private const int MaxDepth = 12;

    // A version has five values for each of its 10,000 parts.
    private const int MaxNestedValues = 100_000;

    private readonly long _length = stream.Length;
    private long _nestedValues;

    public MessagePackReader(byte[] bytes)
        : this(new MemoryStream(bytes, writable: false)) { }

    public bool IsAtEnd => stream.Position >= _length;

    /// <summary>
    /// Reads a <see cref="long"/>, Boolean, string, array or <see cref="MessagePackMap"/>. Binary, floating-point and extension values are
    /// byte arrays. Strings have one character per byte, because MinIO stores header values that are not UTF-8.
    /// </summary>
    public T Read<T>()
    {
        _nestedValues = 0;
        return ReadValue(0) is T value ? value : throw Malformed();
    }

    /// <summary>Reads the number of a map's entries, which follow.</summary>
    public long ReadMapHeader() =>
        ReadNumber(1) switch
        {
            >= 0x80 and <= 0x8F and var code => code & 0xF,
            0xDE => ReadNumber(2),
            0xDF => ReadNumber(4),
            _ => throw Malformed(),
        };

    /// <summary>Skips a binary value, and returns its place in the stream.</summary>
    public (long Offset, long Length) SkipBinary()
    {
        var code = (int)ReadNumber(1);
        var length = code is >= 0xC4 and <= 0xC6 ? ReadNumber(1 << (code - 0xC4)) : throw Malformed();
        var offset = stream.Position;
        stream.Position = length <= _length - offset ? offset + length : throw Malformed();
        return (offset, length);
    }

    /// <summary>Reads bytes that have no MessagePack header.</summary>
    public byte[] ReadRaw(long count)
    {
        if (count > _length - stream.Position)
        {
            throw Malformed();
        }

        var bytes = count <= MaxValueBytes ? new byte[count] : throw TooLarge();
        stream.ReadExactly(bytes);
        return bytes;
    }

    private static InvalidDataException Malformed() => new("The metadata is truncated or malformed.");

    private static InvalidDataException TooLarge() => new("The metadata is too large or too deeply nested.");

    private object? ReadValue(int depth)
    {
        var code = (int)ReadNumber(1);
        return code switch
        {
            <= 0x7F => (long)code,
            <= 0x8F => ReadMap(code & 0xF, depth),
            <= 0x9F => ReadArray(code & 0xF, depth),
            <= 0xBF => Encoding.Latin1.GetString(ReadRaw(code & 0x1F)),
            0xC0 => null,
            0xC1 => throw Malformed(),
            <= 0xC3 => code == 0xC3,
            <= 0xC6 => ReadRaw(ReadNumber(1 << (code - 0xC4))),
            <= 0xC9 => ReadRaw(1 + ReadNumber(1 << (code - 0xC7))),
            <= 0xCB => ReadRaw(4 << (code - 0xCA)),
            <= 0xCF => ReadNumber(1 << (code - 0xCC)),
            <= 0xD3 => ReadSigned(1 << (code - 0xD0)),
            <= 0xD8 => ReadRaw(1 + (1 << (code - 0xD4))),
            <= 0xDB => Encoding.Latin1.GetString(ReadRaw(ReadNumber(1 << (code - 0xD9)))),
            <= 0xDD => ReadArray(ReadNumber(2 << (code - 0xDC)), depth),
            <= 0xDF => ReadMap(ReadNumber(2 << (code - 0xDE)), depth),
            _ => code - 256L,
        };
    }

    private object?[] ReadArray(long count, int depth)
    {
        _nestedValues += count;
        var items = _nestedValues <= MaxNestedValues && depth < MaxDepth ? new object?[count] : throw TooLarge();
        for (var index = 0; index < count; index++)
        {
            items[index] = ReadValue(depth + 1);
        }

        return items;
    }

    private MessagePackMap ReadMap(long count, int depth)
    {
        var items = ReadArray(2 * count, depth);
        var fields = new Dictionary<string, object?>((int)count, StringComparer.Ordinal);
        for (var index = 0; index < items.Length; index += 2)
        {
            fields[items[index] as string ?? throw Malformed()] = items[index + 1];
        }

        return new MessagePackMap(fields);
    }

    private long ReadSigned(int bytes)
    {
        var unusedBits = 64 - (8 * bytes);
        return (ReadNumber(bytes) << unusedBits) >> unusedBits;
    }

    private long ReadNumber(int bytes)
    {
        var value = 0L;
        for (var index = 0; index < bytes; index++)
        {
            var next = stream.ReadByte();
            value = next >= 0 ? (value << 8) + next : throw Malformed();
        }

        return value;
    }
}

/// <summary>A MessagePack map. A field of an unexpected type causes an <see cref="InvalidDataException"/>.</summary>
internal sealed class MessagePackMap(Dictionary<string, object?> fields)
{
    public IReadOnlyDictionary<string, object?> Fields => fields;

    public T Get<T>(string name) => fields.GetValueOrDefault(name) is T value ? value : throw Invalid(name);

    public T? Find<T>(string name)
        where T : class => fields.GetValueOrDefault(name) is null ? null : Get<T>(name);

    /// <summary>Returns the items of an array. A missing array has none.</summary>
    public T[] List<T>(string name) =>
        Array.ConvertAll(Find<object?[]>(name) ?? [], item => item is T value ? value : throw Invalid(name));

    private static InvalidDataException Invalid(string name) =>
        new($"The metadata field {name} is missing or invalid.");
}
