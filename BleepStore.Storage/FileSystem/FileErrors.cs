namespace BleepStore.Storage.FileSystem;

/// <summary>Maps errno values and .NET exceptions to the exception types documented on <see cref="IFileSystem"/>.</summary>
internal static class FileErrors
{
    private const int MacQuotaExceeded = 69;
    private const int WindowsDiskFull = unchecked((int)0x80070070);
    private const int WindowsHandleDiskFull = unchecked((int)0x80070027);

    public static Exception FromError(int error, string action, string path)
    {
        var exception = LinuxCalls.ToException(error, action, path);
        return error is LinuxCalls.NoSpace or LinuxCalls.QuotaExceeded ? new StorageFullException(exception.Message) : exception;
    }

    /// <summary>Checks for a disk-full or quota error. .NET stores the system error number in HResult.</summary>
    public static bool IsFull(IOException exception) =>
        exception.HResult is LinuxCalls.NoSpace or WindowsDiskFull or WindowsHandleDiskFull
        || (exception.HResult == LinuxCalls.QuotaExceeded && OperatingSystem.IsLinux())
        || (exception.HResult == MacQuotaExceeded && OperatingSystem.IsMacOS());
}
