using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace BleepStore.Transfer.Backups;

/// <summary>Names the files of a <see cref="BackupLock"/> or <see cref="ReaderHold"/>, and tells whether their process still runs.</summary>
internal static class LeaseFiles
{
    public static readonly TimeSpan RenewInterval = TimeSpan.FromMinutes(1);
    public static readonly TimeSpan Lifetime = TimeSpan.FromMinutes(10);
    public static readonly TimeSpan ReleaseTimeout = TimeSpan.FromSeconds(5);

    private static readonly string Host = Convert.ToHexStringLower(
        SHA256.HashData(Encoding.UTF8.GetBytes(Environment.MachineName)),
        0,
        8
    );

    /// <summary>
    /// The files that this process holds. Finding this process's ID in a file name is not enough: the file may remain from a failed
    /// release, or from before a container restart that reused the process ID.
    /// </summary>
    public static ConcurrentDictionary<string, bool> HeldByThisProcess { get; } = [];

    public static string NewFileIn(string folder, DateTimeOffset now) =>
        $"{folder}/{BackupLayout.NewRun(now)}.{Host}.{Environment.ProcessId}."
        + RandomNumberGenerator.GetHexString(16, lowercase: true);

    /// <summary>Returns true if a process on this host wrote the file, and no longer holds it.</summary>
    public static bool HasExited(string file)
    {
        var fields = file.Split('.');
        if (fields[1] != Host)
        {
            return false;
        }

        try
        {
            using var process = Process.GetProcessById(int.Parse(fields[2], CultureInfo.InvariantCulture));
            return process.Id == Environment.ProcessId && !HeldByThisProcess.ContainsKey(file);
        }
        catch (ArgumentException)
        {
            return true;
        }
    }
}
