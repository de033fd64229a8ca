using System.Buffers;

namespace BleepStore.Storage.Local;

/// <summary>
/// A small dedicated pool of upload buffers. The shared pool caches one array of each size per thread, which would retain 256 KiB on dozens of
/// threads after a burst.
/// </summary>
internal static class UploadBuffers
{
    private const int MaxArraysPerSize = 16;

    /// <summary>
    /// Large enough for a blob write buffer, and for the largest entry of a pack (a file that holds many small blobs) with its header and
    /// checksums.
    /// </summary>
    public static ArrayPool<byte> Pool { get; } = ArrayPool<byte>.Create(2 * BlobWriter.BufferSize, MaxArraysPerSize);
}
