namespace BleepStore.Metadata.Files;

/// <summary>
/// Tells whether a path still leads to the database that was opened there. Open files keep working after their disk was detached, but the
/// next start would not find their commits. Detects a change only on Linux.
/// </summary>
internal sealed class FilePresence(string path)
{
    private readonly (ulong Device, ulong Inode)? _opened = LinuxCalls.Identify(path);

    /// <summary>Returns the reason to reject changes, or null. Does not wake the disk.</summary>
    public string? FindProblem() =>
        _opened is null || LinuxCalls.Identify(path) == _opened
            ? null
            : $"The metadata at {path} was deleted or moved while in use, or cannot be reached. Check that its disk is mounted. "
                + "If it was replaced, restart the server.";
}
