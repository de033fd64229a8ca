using BleepStore.Storage;

namespace BleepStore.Tests.Storage;

/// <summary>Deterministic test data that differs between frames and is generated without buffering.</summary>
internal static class TestBytes
{
    // A prime period: no two frames or pages of a blob are alike.
    private const int Period = 65_521;

    private static readonly byte[] Pattern = MakePattern();

    public static byte[] Make(long length, long offset = 0)
    {
        var bytes = new byte[length];
        Fill(bytes, offset);
        return bytes;
    }

    public static void Fill(Span<byte> destination, long offset)
    {
        while (!destination.IsEmpty)
        {
            int at = (int)(offset % Period);
            int count = Math.Min(destination.Length, Period - at);
            Pattern.AsSpan(at, count).CopyTo(destination);
            destination = destination[count..];
            offset += count;
        }
    }

    private static byte[] MakePattern()
    {
        var pattern = new byte[Period];
        new Random(20_260_729).NextBytes(pattern);
        return pattern;
    }
}

/// <summary>Simulates a network request body: it arrives in chunks, has an unknown length, and can throw or run a callback at any byte.</summary>
internal sealed class TestSource(long length, int pieceSize = int.MaxValue, long startAt = 0) : ReadOnlyStream
{
    private long _position;

    /// <summary>Thrown by the read that would have reported the end.</summary>
    public Exception? AtEnd { get; init; }

    /// <summary>Called before each read with the bytes handed out so far.</summary>
    public Func<long, CancellationToken, ValueTask>? BeforeRead { get; init; }

    public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
    {
        if (BeforeRead is not null)
        {
            await BeforeRead(_position, cancellationToken);
        }

        cancellationToken.ThrowIfCancellationRequested();
        int count = (int)Math.Min(Math.Min(buffer.Length, pieceSize), length - _position);
        if (count == 0 && AtEnd is not null && !buffer.IsEmpty)
        {
            throw AtEnd;
        }

        TestBytes.Fill(buffer.Span[..count], startAt + _position);
        _position += count;
        return count;
    }
}
