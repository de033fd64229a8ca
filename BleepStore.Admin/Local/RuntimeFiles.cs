using System.Globalization;
using System.Security.Cryptography;
using System.Text.Json;
using BleepStore.Common;
using BleepStore.Configuration.Sources;
using Microsoft.Win32.SafeHandles;

namespace BleepStore.Admin.Local;

/// <summary>A runtime file that has been read. Its server may have ended.</summary>
/// <param name="Owner">The user that owns the file. Null outside Linux, where the directory is private to this user.</param>
internal sealed record RuntimeFile(string Path, uint? Owner, RuntimeRecord Record)
{
    /// <summary>True if only a service that root has set up can have written the file.</summary>
    public bool IsFromService => Path.StartsWith(RuntimeFiles.ServicePrefix, StringComparison.Ordinal);
}

/// <summary>Writes and finds runtime files. Their names are random, so another user cannot occupy one in a shared directory.</summary>
internal static class RuntimeFiles
{
    public const string ServicePrefix = "/run/bleepstore";

    private const string Pattern = "bleepstore-server-*.json";
    private const int MaxBytes = 32 << 10;
    private const int NonBlocking = 0x800;
    private const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite;

    /// <summary>Returns the directories in which a server tries to write its file, best first.</summary>
    public static string[] ListDirectories(IReadOnlyDictionary<string, string> environment)
    {
        if (FindChosen(environment) is { } chosen)
        {
            return [chosen];
        }

        if (!OperatingSystem.IsLinux())
        {
            var profile = Environment.GetFolderPath(Environment.SpecialFolder.LocalApplicationData);
            return profile.Length == 0 ? [] : [Path.Join(profile, "BleepStore")];
        }

        // Unlike /tmp, /dev/shm is not cleaned by age, not hidden by PrivateTmp, and writable in a container with a read-only root.
        // TMPDIR and HOME are not used, because they differ between a service and its operator.
        var service = environment.GetValueOrDefault("RUNTIME_DIRECTORY", "").Split(':');
        return [.. service.Where(path => path.StartsWith(ServicePrefix, StringComparison.Ordinal)), "/dev/shm", "/tmp"];
    }

    /// <summary>Writes a file that exists until the result is disposed. Also deletes the files of this user's killed servers.</summary>
    public static FileStream Create(string directory, RuntimeRecord record)
    {
        Directory.CreateDirectory(directory);
        DeleteStale(directory);

        // The open stream holds a shared lock, which tells other servers that the file is in use.
        var options = new FileStreamOptions
        {
            Mode = FileMode.CreateNew,
            Access = FileAccess.ReadWrite,
            Share = FileShare.Read,
            Options = FileOptions.DeleteOnClose,
            BufferSize = 0,
        };
        if (!OperatingSystem.IsWindows())
        {
            options.UnixCreateMode = OwnerOnly;
        }

        var name = Pattern.Replace(
            "*",
            RandomNumberGenerator.GetHexString(16, lowercase: true),
            StringComparison.Ordinal
        );
        var file = new FileStream(Path.Join(directory, name), options);
        try
        {
            file.Write(JsonSerializer.SerializeToUtf8Bytes(record, RuntimeJson.Default.RuntimeRecord));
            return file;
        }
        catch
        {
            file.Dispose();
            throw;
        }
    }

    /// <summary>Returns the private runtime files that this user can read. For root, they include those of every other user.</summary>
    public static List<RuntimeFile> List(IReadOnlyDictionary<string, string> environment)
    {
        var directories = ListDirectories(environment).ToList();
        if (OperatingSystem.IsLinux() && FindChosen(environment) is null)
        {
            var services = ListEntries("/run", Path.GetFileName(ServicePrefix) + "*");
            directories.AddRange(services);

            // A template unit has one subdirectory per instance.
            directories.AddRange(services.SelectMany(service => ListEntries(service, "*")).Where(Directory.Exists));
        }

        return [.. directories.Distinct(StringComparer.Ordinal).SelectMany(ReadAll)];
    }

    /// <summary>Returns true if a file's server has ended. A server locks its file before it writes the content.</summary>
    public static bool IsStale(RuntimeFile file)
    {
        try
        {
            using var unused = LockFile.TryAcquireReadOnly(file.Path, out _);
            return unused is not null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return !File.Exists(file.Path);
        }
    }

    private static string? FindChosen(IReadOnlyDictionary<string, string> environment) =>
        environment.GetValueOrDefault(EnvironmentSettings.RuntimeDirectoryVariable) is { Length: > 0 } path
            ? Path.GetFullPath(path)
            : null;

    private static IEnumerable<RuntimeFile> ReadAll(string directory) =>
        ListEntries(directory, Pattern).Select(TryRead).OfType<RuntimeFile>();

    private static string[] ListEntries(string directory, string pattern)
    {
        try
        {
            return Directory.Exists(directory) ? Directory.GetFileSystemEntries(directory, pattern) : [];
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return [];
        }
    }

    private static RuntimeFile? TryRead(string path)
    {
        try
        {
            using var file = OpenForReading(path);
            if (file.IsInvalid || (!OperatingSystem.IsWindows() && File.GetUnixFileMode(file) != OwnerOnly))
            {
                return null;
            }

            // Ask for the owner of the open file, because the name may already refer to another.
            var descriptor = string.Create(CultureInfo.InvariantCulture, $"/proc/self/fd/{file.DangerousGetHandle()}");
            var owner = LinuxCalls.FindOwner(descriptor);
            if (owner is null && OperatingSystem.IsLinux())
            {
                return null;
            }

            var bytes = new byte[MaxBytes];
            var length = RandomAccess.Read(file, bytes, fileOffset: 0);
            var record = JsonSerializer.Deserialize(bytes.AsSpan(0, length), RuntimeJson.Default.RuntimeRecord);
            return record is null ? null : new RuntimeFile(path, owner, record);
        }
        catch (Exception e)
            when (e is IOException or UnauthorizedAccessException or NotSupportedException or JsonException)
        {
            return null;
        }
    }

    // Anyone can put a symbolic link or a named pipe into a shared directory.
    private static SafeFileHandle OpenForReading(string path) =>
        OperatingSystem.IsLinux()
            ? LinuxCalls.Open(path, LinuxCalls.ReadOnly | LinuxCalls.NoFollow | NonBlocking, out _)
            : File.OpenHandle(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);

    private static void DeleteStale(string directory)
    {
        foreach (var file in ReadAll(directory).Where(file => file.Owner is null || file.Owner == LinuxCalls.GetUser()))
        {
            try
            {
                if (IsStale(file))
                {
                    File.Delete(file.Path);
                }
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                // Another server has just deleted it. A stale file that remains is harmless.
            }
        }
    }
}
