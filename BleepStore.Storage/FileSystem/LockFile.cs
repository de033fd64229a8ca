using System.Buffers.Text;
using Microsoft.Win32.SafeHandles;

namespace BleepStore.Storage.FileSystem;

/// <summary>An exclusive lock on a file that records the holder's process id for error messages.</summary>
/// <remarks>The kernel releases the lock when the process exits, so a crash needs no cleanup. The file is never deleted.</remarks>
internal static class LockFile
{
    public static IDisposable Take(string path)
    {
        var handle = OperatingSystem.IsLinux() ? TakeOnLinux(path) : TakeElsewhere(path);
        Span<byte> text = stackalloc byte[16];
        Utf8Formatter.TryFormat(Environment.ProcessId, text, out int length);
        text[length++] = (byte)'\n';
        RandomAccess.SetLength(handle, 0);
        RandomAccess.Write(handle, text[..length], 0);
        return OperatingSystem.IsLinux() ? new HeldOnLinux(handle) : handle;
    }

    private static SafeFileHandle TakeOnLinux(string path)
    {
        var handle = LinuxCalls.Open(path, LinuxCalls.ReadWrite | LinuxCalls.Create | LinuxCalls.NoFollow, out int error);
        if (error != 0)
        {
            handle.Dispose();
            throw FileErrors.FromError(error, "open", path);
        }

        error = LinuxCalls.Lock(handle);
        if (error == 0)
        {
            return handle;
        }

        using (handle)
        {
            throw error == LinuxCalls.WouldBlock
                ? new StoreLockedException(path, ReadHolder(handle))
                : FileErrors.FromError(error, "lock", path);
        }
    }

    private static SafeFileHandle TakeElsewhere(string path)
    {
        try
        {
            return File.OpenHandle(path, FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.Read);
        }
        catch (IOException) when (File.Exists(path))
        {
            using var reader = File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite);
            throw new StoreLockedException(path, ReadHolder(reader));
        }
    }

    private static int? ReadHolder(SafeFileHandle handle)
    {
        Span<byte> text = stackalloc byte[16];
        int read = RandomAccess.Read(handle, text, 0);
        return Utf8Parser.TryParse(text[..read], out int holder, out _) ? holder : null;
    }

    /// <summary>Releases the lock on disposal.</summary>
    /// <remarks>An explicit unlock is needed: a forked child shares the descriptor until it calls exec, and would hold the lock until then.</remarks>
    private sealed class HeldOnLinux(SafeFileHandle handle) : IDisposable
    {
        public void Dispose()
        {
            if (!handle.IsClosed)
            {
                _ = LinuxCalls.Unlock(handle);
                handle.Dispose();
            }
        }
    }
}
