using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace BleepStore.Transfer.Backups;

/// <summary>Names the files of a <see cref="BackupLock"/> or <see cref="ReaderHold"/>, and tells whether a lock is abandoned.</summary>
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

    public static string NewLock(DateTimeOffset now) => NewFile(BackupLayout.Locks, Host, now);

    /// <summary>Names a hold. Its host is random, so that the rule for abandoned locks never ends it.</summary>
    public static string NewHold(DateTimeOffset now) =>
        NewFile(BackupLayout.Snapshots, NewId(), now) + BackupLayout.HoldSuffix;

    /// <summary>
    /// Returns true if a process with this host name wrote a lock, and appears not to hold it. That process may still run in another
    /// container, so this test is safe only for a lock, whose owner notices the loss.
    /// </summary>
    public static bool IsAbandonedLock(string file)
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

    private static string NewFile(string folder, string host, DateTimeOffset now) =>
        $"{folder}/{BackupLayout.NewRun(now)}.{host}.{Environment.ProcessId}.{NewId()}";

    private static string NewId() => RandomNumberGenerator.GetHexString(16, lowercase: true);
}
