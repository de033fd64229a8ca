namespace BleepStore.S3.Wire.Bodies;

/// <summary>Specifies how a request body is verified against the request signature.</summary>
internal abstract record PayloadMode
{
    /// <summary>The signature covers the body's 32-byte SHA-256 hash, which is verified after the body has been read to the end.</summary>
    public sealed record SignedHash(ReadOnlyMemory<byte> Sha256) : PayloadMode;

    /// <summary>The body is not signed: the request specifies UNSIGNED-PAYLOAD, uses a presigned URL, or is anonymous.</summary>
    public sealed record Unsigned : PayloadMode;

    /// <summary>
    /// Every chunk is signed: STREAMING-AWS4-HMAC-SHA256-PAYLOAD, or its -TRAILER variant if <paramref name="HasTrailer"/> is true.
    /// </summary>
    public sealed record StreamingSigned(IChunkVerifier Signatures, bool HasTrailer) : PayloadMode;

    /// <summary>STREAMING-UNSIGNED-PAYLOAD-TRAILER: the body is sent in unsigned chunks, with a checksum in the trailer.</summary>
    public sealed record StreamingUnsignedTrailer : PayloadMode;
}
