using BleepStore.Metadata.Files;

namespace BleepStore.Metadata.Sqlite;

/// <summary>
/// A file whose only purpose is to occupy disk space. When the disk fills up, this file is deleted, so that the database has enough space
/// to commit deletions. The file is preallocated and then filled with random bytes in the background. Preallocation alone may reserve
/// nothing on a file system with compression, sparse files or shared blocks.
/// </summary>
/// <param name="directory">Directory of the database.</param>
/// <param name="sizeBytes">The reserve size, or 0 to disable it.</param>
/// <param name="measureFreeBytes">Overrides the free space measurement, for tests.</param>
internal sealed class SpaceReserve(string directory, long sizeBytes, Func<long>? measureFreeBytes = null) : IDisposable
{
    public const string FileName = "reserve";

    private readonly string _path = Path.Combine(directory, FileName);
    private SpaceFiller? _filler;
    private volatile bool _isMissing;

    /// <summary>
    /// Whether the reserve file is absent because the disk is full. In this state, only commands that free space may run.
    /// </summary>
    public bool IsMissing => _isMissing;

    /// <summary>The number of bytes needed to recreate the reserve file, or 0 if the file exists.</summary>
    public long DeficitBytes => _isMissing ? sizeBytes : 0;

    /// <summary>Bytes free on the file system.</summary>
    public long FreeBytes => measureFreeBytes?.Invoke() ?? Volume.GetFreeBytes(directory);

    /// <summary>
    /// Checks the reserve file at startup. If the file is missing or not fully allocated, recreates it when space allows.
    /// </summary>
    public void Initialize()
    {
        if (sizeBytes > 0 && File.Exists(_path) && !SpaceFiller.IsFilled(_path, sizeBytes))
        {
            var (_, allocated) = LinuxCalls.Measure(_path) ?? (0, sizeBytes);
            if (allocated >= sizeBytes)
            {
                // The reserve file has its disk space but has not been filled yet. Fill the existing file. If the file were deleted and
                // created again, another process could take the space.
                _filler = SpaceFiller.Start(_path, sizeBytes);
                return;
            }

            File.Delete(_path);
        }

        TryRestore();
    }

    /// <summary>
    /// Creates the reserve file if it is missing and space allows. Returns true if the file exists afterward or the reserve is disabled.
    /// </summary>
    public bool TryRestore()
    {
        if (sizeBytes == 0 || File.Exists(_path))
        {
            _isMissing = false;
            return true;
        }

        _isMissing = FreeBytes < sizeBytes || !TryCreate();
        return !_isMissing;
    }

    /// <summary>Deletes the reserve. Returns whether that freed any space.</summary>
    public bool Release()
    {
        _isMissing = sizeBytes > 0;
        Dispose();
        if (!File.Exists(_path))
        {
            return false;
        }

        File.Delete(_path);
        return true;
    }

    /// <summary>Blocks until filling completes or fails.</summary>
    internal void WaitUntilFilled() => _filler?.Wait();

    /// <summary>Stops filling the reserve file. Filling restarts at the next startup.</summary>
    public void Dispose()
    {
        _filler?.Dispose();
        _filler = null;
    }

    private bool TryCreate()
    {
        // Preallocate under a temporary name and then rename, so that the file named "reserve" always has its space allocated.
        var temporary = _path + ".new";
        try
        {
            using (MetadataFiles.CreatePrivate(temporary, FileShare.None, sizeBytes)) { }

            DurableFile.Rename(temporary, _path, overwrite: false);
        }
        catch (IOException)
        {
            File.Delete(temporary);
            return false;
        }

        Dispose();
        _filler = SpaceFiller.Start(_path, sizeBytes);
        return true;
    }
}
