namespace BleepStore.S3.Wire.Bodies;

/// <summary>Verifies the chunk signatures of one body. Calls must be in chunk order and must not be concurrent.</summary>
internal interface IChunkVerifier
{
    /// <summary>Verifies the next chunk's signature, given the SHA-256 hash of its data.</summary>
    bool VerifyChunk(ReadOnlySpan<byte> dataSha256, ReadOnlySpan<char> signature);

    /// <summary>Verifies the trailer signature, given the SHA-256 hash of the canonical <c>name:value\n</c> lines.</summary>
    bool VerifyTrailer(ReadOnlySpan<byte> trailerSha256, ReadOnlySpan<char> signature);
}
