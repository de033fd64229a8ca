using System.Buffers.Binary;
using BleepStore.Metadata.Files;

namespace BleepStore.Metadata.Sqlite;

/// <summary>
/// Gradually fills the <see cref="SpaceReserve"/> file with random bytes on a background thread, so that the file occupies disk space. If
/// the data directory is copied, the new reserve file may share its blocks with the original and occupy no space of its own. To detect such
/// a copy, this class writes the file's inode number at the start of the file. <see cref="IsFilled"/> compares that number with the current
/// inode number.
/// </summary>
internal sealed class SpaceFiller : IDisposable
{
    private const int StepSize = 256 * 1024;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(1);

    private readonly string _path;
    private readonly long _sizeBytes;
    private readonly ManualResetEventSlim _stop = new();
    private readonly Thread _thread;

    private SpaceFiller(string path, long sizeBytes)
    {
        _path = path;
        _sizeBytes = sizeBytes;
        _thread = new Thread(Run) { IsBackground = true, Name = "space reserve" };
    }

    /// <summary>Returns whether the file is completely filled, fully allocated and not a copy.</summary>
    public static bool IsFilled(string path, long sizeBytes)
    {
        var file = new FileInfo(path);
        if (file.LinkTarget is not null || file.Length != sizeBytes)
        {
            return false;
        }

        if (LinuxCalls.Measure(path) is not var (inode, allocated))
        {
            return true;
        }

        var mark = new byte[sizeof(ulong)];
        try
        {
            using var opened = File.OpenHandle(path);
            return RandomAccess.Read(opened, mark, 0) == mark.Length
                && BinaryPrimitives.ReadUInt64LittleEndian(mark) == inode
                && allocated >= sizeBytes;
        }
        catch (UnauthorizedAccessException)
        {
            // The file holds no data and can still be deleted, so it must not stop a start.
            return false;
        }
    }

    /// <summary>Starts filling an existing file.</summary>
    public static SpaceFiller Start(string path, long sizeBytes)
    {
        var filler = new SpaceFiller(path, sizeBytes);
        filler._thread.Start();
        return filler;
    }

    /// <summary>Blocks until filling ends.</summary>
    public void Wait() => _thread.Join();

    /// <summary>Stops filling and waits for the thread to exit.</summary>
    public void Dispose()
    {
        _stop.Set();
        _thread.Join();
        _stop.Dispose();
    }

    private void Run()
    {
        try
        {
            using var file = MetadataFiles.OpenPrivate(_path, FileMode.Open, FileShare.ReadWrite | FileShare.Delete);
            var bytes = new byte[(int)Math.Min(StepSize, _sizeBytes)];
            var random = new Random();
            do
            {
                random.NextBytes(bytes);
                if (file.Position == 0 && bytes.Length >= sizeof(ulong))
                {
                    BinaryPrimitives.WriteUInt64LittleEndian(bytes, LinuxCalls.Measure(_path)?.Inode ?? 0);
                }

                file.Write(bytes, 0, (int)Math.Min(bytes.Length, _sizeBytes - file.Position));
            } while (file.Position < _sizeBytes && !_stop.Wait(Pause));
        }
        catch (Exception error)
            when (error is IOException or UnauthorizedAccessException or MetadataUnavailableException)
        {
            // Keep the partly filled file and retry at the next startup. The error needs no report, because metadata writes detect a full
            // disk on their own.
        }
    }
}
