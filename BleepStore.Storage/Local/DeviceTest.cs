using System.Globalization;
using BleepStore.Storage.FileSystem;

namespace BleepStore.Storage.Local;

/// <summary>Tests the device of a storage root after an error, without relying on the file that failed. All methods block.</summary>
internal sealed class DeviceTest(StorageRoot root)
{
    // Btrfs keeps a smaller file in its metadata, which stays cached.
    private const int TestBytes = 8192;

    private long _tests;

    /// <summary>Called when the device returns a blob that fails verification.</summary>
    public Action<BlobId>? OnCorrupt { get; set; }

    /// <summary>Applies the <see cref="DamageRule"/> to a failed read of a blob.</summary>
    /// <exception cref="BlobCorruptException">The blob is on a bad sector.</exception>
    public void ThrowIfDamage(BlobId blob, IOException error, Action repeat)
    {
        if (DamageRule.IsDamage(error, repeat, IsHealthy))
        {
            throw new BlobCorruptException(blob, $"it is unreadable, although {root.Path} works: {error.Message}")
            {
                IsMediaError = true,
            };
        }
    }

    /// <summary>Returns true if the device returns both old and new data. A full device, or one that is open read-only, need only be readable.</summary>
    public bool IsHealthy()
    {
        if (!IsReadable())
        {
            return false;
        }

        try
        {
            return root.IsReadOnly || (!root.Presence.DeniesWrites && Write(ReadsUncached));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return e is StorageFullException;
        }
    }

    /// <summary>Returns true if the root is in place, and its device returns <c>store.json</c>.</summary>
    public bool IsReadable()
    {
        try
        {
            using var file = root.FileSystem.OpenFile(Path.Join(root.Path, StorageRoot.IdentityFile), writable: false);
            return root.Presence is { HasDevice: true, IsMounted: true } && file is not null && ReadsUncached(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return false;
        }
    }

    /// <summary>Writes, syncs and deletes a small file.</summary>
    public void Write() => Write(static _ => true);

    private static bool ReadsUncached(IStorageFile file)
    {
        file.Forget();
        return file.Read(stackalloc byte[1], 0) == 1;
    }

    private bool Write(Func<IStorageFile, bool> verify)
    {
        var name = string.Create(CultureInfo.InvariantCulture, $"health-{Interlocked.Increment(ref _tests)}");
        var path = Path.Join(root.Temporary, name);
        using var file = root.FileSystem.CreateFile(path, preallocateBytes: 0);
        try
        {
            file.Write(new byte[TestBytes], 0);
            file.Sync();
            return verify(file);
        }
        finally
        {
            root.FileSystem.Delete(path);
        }
    }
}
