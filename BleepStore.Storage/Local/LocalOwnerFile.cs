using BleepStore.Storage.FileSystem;

namespace BleepStore.Storage.Local;

/// <summary>
/// Reads and writes <c>owner.json</c> in the local blob directory. The file records which metadata database owns the blobs.
/// </summary>
internal sealed class LocalOwnerFile(StorageRoot root) : IOwnerFile
{
    private readonly string _path = Path.Join(root.Path, IOwnerFile.Name);

    public bool WasUnmounted { get; private set; }

    public ValueTask<byte[]?> ReadAsync(CancellationToken cancellationToken) =>
        root.Calls.RunAsync(static file => file.ReadAndCheckMount(), this);

    public ValueTask WriteAsync(byte[] content, CancellationToken cancellationToken) =>
        root.Calls.RunAsync(() => Write(content));

    public byte[]? Read()
    {
        using var file = root.FileSystem.OpenFile(_path, writable: false);
        if (file is null)
        {
            return null;
        }

        var bytes = new byte[Math.Min(file.Length, IOwnerFile.MaximumBytes)];
        return bytes[..file.Read(bytes, 0)];
    }

    public void Write(byte[] content)
    {
        // Create the file in the temporary directory, and then move it into place. If the disk was unmounted, the temporary directory is
        // missing, so the write fails instead of creating a file in the empty mount point.
        root.FileSystem.WriteDurably(_path, Path.Join(root.Temporary, IOwnerFile.Name), content);
    }

    private byte[]? ReadAndCheckMount()
    {
        var wasMounted = root.Presence.IsMounted;
        var content = Read();
        WasUnmounted = !wasMounted || !root.Presence.IsMounted;
        return content;
    }
}
