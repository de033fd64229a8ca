using BleepStore.Storage.FileSystem;

namespace BleepStore.Storage.Local;

/// <summary>
/// Reads and writes <c>owner.json</c> in the local blob directory. The file records which metadata database owns the blobs.
/// </summary>
internal sealed class LocalOwnerFile(StorageRoot root) : IOwnerFile
{
    private readonly string _path = Path.Join(root.Path, IOwnerFile.Name);

    public ValueTask<byte[]?> ReadAsync(CancellationToken cancellationToken)
    {
        using var file = root.FileSystem.OpenFile(_path, writable: false);
        if (file is null)
        {
            return ValueTask.FromResult<byte[]?>(null);
        }

        var bytes = new byte[Math.Min(file.Length, IOwnerFile.MaximumBytes)];
        return ValueTask.FromResult<byte[]?>(bytes[..file.Read(bytes, 0)]);
    }

    public ValueTask WriteAsync(byte[] content, CancellationToken cancellationToken)
    {
        // Write through the temporary directory. If the disk was unmounted, that directory is missing, so the write fails instead of
        // creating a file in the empty mount point.
        var temporary = Path.Join(root.Temporary, IOwnerFile.Name);
        try
        {
            using (var file = root.FileSystem.CreateFile(temporary, preallocateBytes: 0))
            {
                file.Write(content, 0);
                file.Sync();
            }

            root.FileSystem.Replace(temporary, _path);
        }
        catch
        {
            root.FileSystem.TryDelete(temporary);
            throw;
        }

        using var directory = root.FileSystem.OpenDirectory(root.Path);
        directory.Sync();
        return ValueTask.CompletedTask;
    }
}
