using System.Buffers;

namespace BleepStore.Storage.Local;

/// <summary>
/// A small dedicated pool of upload buffers. <see cref="ArrayPool{T}.Shared"/> caches one array of each size per thread. After a burst of
/// uploads, dozens of threads would each keep a 256 KiB array.
/// </summary>
internal static class UploadBuffers
{
    private const int MaxArraysPerSize = 16;

    /// <summary>
    /// Pools arrays of up to 512 KiB. That is enough for a <see cref="BlobWriter"/> buffer. At the default pack threshold, it is also
    /// enough for any entry of a pack (a file that holds many small blobs), including the entry's header and checksums.
    /// </summary>
    public static ArrayPool<byte> Pool { get; } = ArrayPool<byte>.Create(2 * BlobWriter.BufferSize, MaxArraysPerSize);
}
