using System.Diagnostics.CodeAnalysis;
using BleepStore.Common;
using BleepStore.Maintenance.Settings;

namespace BleepStore.Transfer.Backups.Targets;

/// <summary>Opens a backup target by name: <c>s3://bucket/prefix</c> or a folder.</summary>
internal static class BackupTargets
{
    public static bool IsS3(string name) => name.StartsWith(S3Target.Scheme, StringComparison.OrdinalIgnoreCase);

    /// <summary>Opens a target without performing any I/O on it.</summary>
    /// <param name="access">
    /// Provides the S3 connection settings. It is called only for S3 targets, so that a folder target does not load the AWS SDK.
    /// </param>
    /// <param name="password">Null or empty for an unencrypted target.</param>
    /// <param name="ask">Asks for the password if the target turns out to need one.</param>
    /// <exception cref="BackupTargetException">The name is invalid.</exception>
    [SuppressMessage("Reliability", "CA2000", Justification = "The result owns the target that it wraps.")]
    public static EncryptableTarget Open(
        string name,
        Func<S3Access> access,
        string? password = null,
        Func<string>? ask = null
    )
    {
        IBackupTarget target = IsS3(name) ? new S3Target(name, access()) : new FolderTarget(Normalize(name));
        return password is "" ? new(target, password: null) : new(target, password, ask);
    }

    /// <summary>Returns a target's entry in <c>backup.targets</c>, or else the section itself.</summary>
    public static BackupOptions SettingsOf(string name, BackupOptions section) =>
        section.Targets.FirstOrDefault(entry => AreSame(entry.Target, name)) ?? section;

    public static bool AreSame(string? configured, string name) =>
        configured is not null
        && IsValid(configured)
        && IsValid(name)
        && PathCase.IsSame(Normalize(configured), Normalize(name));

    /// <summary>Removes any trailing slash from the name, and converts a folder name to an absolute path.</summary>
    /// <exception cref="BackupTargetException">The name is invalid.</exception>
    public static string Normalize(string name) =>
        IsS3(name) ? S3Target.Scheme + name[S3Target.Scheme.Length..].TrimEnd('/')
        : IsValid(name) ? Path.TrimEndingDirectorySeparator(Path.GetFullPath(name))
        : throw new BackupTargetException($"Invalid backup target '{name}'. Specify a folder or s3://BUCKET/PREFIX.");

    public static bool IsValid(string name) =>
        IsS3(name)
        || (
            name.Length > 0
            && !name.Contains("://", StringComparison.Ordinal)
            && !name.Contains('\0', StringComparison.Ordinal)
        );

    /// <summary>Rejects a folder that contains, or is inside, one of the store's directories.</summary>
    /// <exception cref="BackupTargetException">The folders overlap.</exception>
    public static void RequireNoOverlap(string name, params IEnumerable<string> directories)
    {
        if (IsS3(name))
        {
            return;
        }

        var target = WithSlash(Normalize(name));
        foreach (var directory in directories)
        {
            var own = WithSlash(directory);
            if (target.StartsWith(own, StringComparison.Ordinal) || own.StartsWith(target, StringComparison.Ordinal))
            {
                throw new BackupTargetException(
                    $"{Path.GetFullPath(name)} overlaps the storage directory {Path.GetFullPath(directory)}. Use another folder."
                );
            }
        }
    }

    private static string WithSlash(string path) =>
        Path.TrimEndingDirectorySeparator(Path.GetFullPath(path)) + Path.DirectorySeparatorChar;
}
