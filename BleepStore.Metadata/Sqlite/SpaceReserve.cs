using BleepStore.Metadata.Files;

namespace BleepStore.Metadata.Sqlite;

/// <summary>
/// A file whose only purpose is to occupy disk space. It is deleted when the disk fills up, so that delete commands can still commit. The file is
/// preallocated and then filled with random bytes in the background. Preallocation alone may reserve nothing on a file system with compression,
/// sparse files or shared blocks.
/// </summary>
/// <param name="directory">Directory of the database.</param>
/// <param name="sizeBytes">The reserve size, or 0 to disable it.</param>
/// <param name="measureFreeBytes">Overrides the free space measurement, for tests.</param>
internal sealed class SpaceReserve(string directory, long sizeBytes, Func<long>? measureFreeBytes = null) : IDisposable
{
    private readonly string _path = Path.Combine(directory, "reserve");
    private SpaceFiller? _filler;
    private volatile bool _isMissing;

    /// <summary>
    /// Whether the reserve file is absent because the disk is full. In this state, only commands that free space may run.
    /// </summary>
    public bool IsMissing => _isMissing;

    /// <summary>The space needed to restore the reserve, or 0 if it exists.</summary>
    public long DeficitBytes => _isMissing ? sizeBytes : 0;

    /// <summary>Bytes free on the file system.</summary>
    public long FreeBytes => measureFreeBytes?.Invoke() ?? new DriveInfo(directory).AvailableFreeSpace;

    /// <summary>Validates the reserve at startup and recreates it, space permitting, if it is missing or not fully allocated.</summary>
    public void Initialize()
    {
        if (sizeBytes > 0 && File.Exists(_path) && !SpaceFiller.IsFilled(_path, sizeBytes))
        {
            var (_, allocated) = FileCalls.Measure(_path) ?? (0, sizeBytes);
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

    /// <summary>Creates the reserve if it is missing and space allows. Returns whether it is in place.</summary>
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
        // Rename after preallocating, so that a file with the final name always has its space.
        var temporary = _path + ".new";
        try
        {
            using (MetadataFiles.CreatePrivate(temporary, FileShare.None, sizeBytes))
            {
            }

            File.Move(temporary, _path);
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
