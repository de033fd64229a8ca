using System.Buffers;

namespace BleepStore.Storage.Local;

/// <summary>
/// A small dedicated pool of upload buffers. The shared pool caches one array of each size per thread, which would retain 256 KiB on dozens of
/// threads after a burst.
/// </summary>
internal static class UploadBuffers
{
    private const int MaxArraysPerSize = 16;

    /// <summary>Sized for a blob write buffer or the largest pack entry, including its header and trailer.</summary>
    public static ArrayPool<byte> Pool { get; } = ArrayPool<byte>.Create(2 * BlobWriter.BufferSize, MaxArraysPerSize);
}
