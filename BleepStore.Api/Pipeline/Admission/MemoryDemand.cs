using BleepStore.Api.Wire.Protocol;

namespace BleepStore.Api.Pipeline.Admission;

/// <summary>The memory that a request needs.</summary>
/// <param name="Bytes">The maximum number of bytes that the request buffers while it runs.</param>
/// <param name="WaitingBytes">The maximum number of bytes that the connection buffers while the request waits.</param>
/// <param name="Share">
/// The tenant's memory limit, as a fraction of the memory that other tenants are not using. The tenant's reservations, including this
/// request, must fit within that limit. Cheaper requests get a higher fraction, so they can still run when the tenant's large uploads have
/// to wait.
/// </param>
internal readonly record struct MemoryDemand(long Bytes, long WaitingBytes, double Share);

/// <summary>Estimates the memory that a request needs from its size and the storage backend's buffer sizes.</summary>
/// <param name="WriteBytes">The most that the backend buffers for one write.</param>
/// <param name="ReadBytes">The most that the backend buffers for one read.</param>
internal sealed record BufferSizes(long WriteBytes, long ReadBytes)
{
    /// <summary>
    /// Transfers up to this size need no reservation. They use about as much memory as a connection does, and the number of connections is limited separately.
    /// </summary>
    public const long ExemptBytes = 64 << 10;

    /// <summary>The most that Kestrel reads ahead on an HTTP/1.1 connection.</summary>
    public const int ReadAheadBytes = 256 << 10;

    /// <summary>The most that Kestrel reads ahead on an HTTP/2 stream.</summary>
    public const int StreamWindowBytes = 1 << 20;

    private const long SmallBytes = 1 << 20;
    private const long EncryptionBytes = 192 << 10;
    private const long ResponseBytes = 192 << 10;

    // The memory that an XML or JSON body needs, as a multiple of its size. This covers the read buffer, which doubles as it grows, and the parsed nodes.
    private const int DocumentCopies = 4;

    private const double SmallShare = 3.0 / 4;
    private const double DownloadShare = 5.0 / 8;
    private const double UploadShare = 1.0 / 2;

    /// <summary>The buffer sizes of the local backend with its default settings.</summary>
    public static BufferSizes Local { get; } = new(Storage.Local.BlobWriter.BufferSize, Storage.Local.BlobLayout.FrameSize);

    /// <summary>
    /// The extra bytes that one read buffers when data is spread over several disks, in addition to <see cref="ReadBytes"/>. If the
    /// requested length is smaller than this value, the read needs only that many extra bytes.
    /// </summary>
    public long ShardReadBytes { get; init; }

    public MemoryDemand ForUpload(long length, bool isHttp2) => ForBody(length, Math.Min(length, WriteBytes) + EncryptionBytes, isHttp2);

    public MemoryDemand ForCopy(long length)
        => new(Math.Min(length, WriteBytes) + ReadBytes + Math.Min(length, ShardReadBytes) + EncryptionBytes, ExemptBytes, length <= SmallBytes ? SmallShare : UploadShare);

    public MemoryDemand ForDownload(long length)
        => new(Math.Min(length, ResponseBytes) + ReadBytes + Math.Min(length, ShardReadBytes), ExemptBytes, length <= SmallBytes ? SmallShare : DownloadShare);

    public static MemoryDemand ForDocument(long length, bool isHttp2)
        => ForBody(length, DocumentCopies * Math.Min(length, S3Limits.MaxCompleteXmlBytes), isHttp2);

    private static MemoryDemand ForBody(long length, long bufferBytes, bool isHttp2)
    {
        var readAhead = Math.Min(length, isHttp2 ? StreamWindowBytes : ReadAheadBytes);
        return new(bufferBytes + readAhead, readAhead, length <= SmallBytes ? SmallShare : UploadShare);
    }
}
