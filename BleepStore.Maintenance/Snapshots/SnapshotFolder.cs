using System.Globalization;
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;
using BleepStore.Common;
using BleepStore.Maintenance.MetadataLogs;
using BleepStore.Metadata.Engines;
using BleepStore.Metadata.Files;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Local;
using BleepStore.Storage.Pool.Disks;

namespace BleepStore.Maintenance.Snapshots;

/// <summary>Describes a metadata snapshot. It is stored as <c>snapshot.json</c> next to the snapshot's files.</summary>
/// <param name="Time">The snapshot contains every change that was acknowledged before this time.</param>
/// <param name="Boot">
/// The boot number, which increases at each server start. See <see cref="Order"/>.
/// </param>
/// <param name="Files">The SHA-256 hash of each file, by name.</param>
/// <param name="Disks">The disks that the node used, including those that the configuration does not list.</param>
internal sealed record SnapshotInfo(
    int Format,
    string StoreId,
    DateTimeOffset Time,
    uint Boot,
    long Sequence,
    string RootKeyId,
    Dictionary<string, string> Files,
    KnownDisk[] Disks
)
{
    public const int CurrentFormat = 1;

    /// <summary>The log term of the process that took the snapshot. It is 0 in snapshots that predate the log.</summary>
    public long Term { get; init; }

    /// <summary>The last commit in the snapshot, or null if the log does not continue it.</summary>
    public LogPosition? Log { get; init; }

    /// <summary>The log's quorum when the snapshot began, or null if the log was off.</summary>
    public LogQuorum? Quorum { get; init; }

    /// <summary>Sorts snapshots by age. The clock decides only between snapshots of the same state.</summary>
    [JsonIgnore]
    public (uint, long, long, DateTimeOffset) Order => (Boot, Term, Sequence, Time);
}

/// <summary>
/// The metadata snapshots on one disk. Each snapshot is a directory, which gets its final name after its files are synced and verified. All
/// methods block.
/// </summary>
internal sealed partial class SnapshotFolder(string disk)
{
    public const string Name = "metadata-snapshots";
    public const string InfoFile = "snapshot.json";

    private const string UnfinishedName = "unfinished";
    private const string InvalidSuffix = ".incomplete";
    private const int MaxInfoBytes = 1 << 20;
    private const int BufferBytes = 1 << 20;

    // Frequent syncs keep each call short, so that a slow disk can be distinguished from a hung one.
    private const int BuffersPerSync = 32;

    private readonly string _path = Path.Join(disk, Name);

    /// <summary>Returns a file's hash. <paramref name="onProgress"/> is called after each block and may throw to cancel.</summary>
    public static string Hash(Stream file, Action onProgress) => Copy(file, target: null, onProgress);

    /// <summary>Writes a file that only its owner can access, syncs the file, and verifies it by reading it back from the device.</summary>
    /// <exception cref="InvalidDataException">The copy does not have the expected hash.</exception>
    public static void CopyVerified(Stream source, string path, string hash, Action onProgress)
    {
        using var file = MetadataFiles.CreatePrivate(path, FileShare.Read);
        var isIntact = Copy(source, file, onProgress) == hash;
        DurableFile.Sync(file.SafeFileHandle, path);
        LinuxCalls.DropCached(file.SafeFileHandle);
        file.Position = 0;
        if (!isIntact || Hash(file, onProgress) != hash)
        {
            throw new InvalidDataException($"{Path.GetFileName(path)} does not match its checksum.");
        }
    }

    /// <summary>Reads a whole snapshot from its device. Returns the hash of its <c>snapshot.json</c>.</summary>
    /// <exception cref="InvalidDataException">A file is corrupt.</exception>
    /// <exception cref="FileNotFoundException">A file is missing.</exception>
    public static string Verify(IFileSystem files, string directory, Action onProgress)
    {
        var buffer = new byte[BufferBytes];
        var infoHash = HashStored(InfoFile);
        var info = FindInfo(directory) ?? throw new InvalidDataException($"{InfoFile} is invalid.");
        foreach (var (name, expected) in info.Files)
        {
            if (HashStored(name) != expected)
            {
                throw new InvalidDataException($"{name} does not match its checksum.");
            }
        }

        return infoHash;

        string HashStored(string fileName)
        {
            using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
            using var file = files.OpenFile(Path.Join(directory, Path.GetFileName(fileName)), writable: false)
                ?? throw new FileNotFoundException($"{fileName} is missing.");
            file.Forget();
            for (var offset = 0L; file.Read(buffer, offset) is > 0 and var length; offset += length)
            {
                hash.AppendData(buffer, 0, length);
                onProgress();
            }

            return Convert.ToHexStringLower(hash.GetHashAndReset());
        }
    }

    /// <summary>Reads a snapshot's <c>snapshot.json</c>. Returns null if that file is missing or invalid.</summary>
    public static SnapshotInfo? FindInfo(string directory)
    {
        try
        {
            using var file = File.OpenRead(Path.Join(directory, InfoFile));
            return
                file.Length <= MaxInfoBytes
                && JsonSerializer.Deserialize(file, Json.Default.SnapshotInfo)
                    is { Format: SnapshotInfo.CurrentFormat } info
                && Path.GetFileName(directory) == NameOf(info) + (IsInvalid(directory) ? InvalidSuffix : "")
                ? info
                : null;
        }
        catch (Exception e) when (e is JsonException or IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }

    /// <summary>Returns true if data that the snapshot refers to may have been deleted.</summary>
    public static bool IsInvalid(string directory) => directory.EndsWith(InvalidSuffix, StringComparison.Ordinal);

    /// <summary>Returns the path of a snapshot's database within a disk.</summary>
    public static string DatabasePathOf(SnapshotInfo info) =>
        Path.Join(
            Name,
            NameOf(info),
            info.Files.Keys.FirstOrDefault(name => !name.StartsWith(SnapshotFiles.KeyFile, StringComparison.Ordinal))
        );

    /// <summary>Lists the directories of the complete snapshots. If a copy has brought back the former name of an invalid one, omits that name.</summary>
    public string[] List() =>
        Directory.Exists(_path)
            ?
            [
                .. Directory
                    .GetDirectories(_path)
                    .Where(path => Path.GetFileName(path) != UnfinishedName && !Directory.Exists(path + InvalidSuffix)),
            ]
            : [];

    /// <summary>Returns the space that the snapshots use.</summary>
    public long MeasureBytes() =>
        Directory.Exists(_path)
            ? new DirectoryInfo(_path).EnumerateFiles("*", SearchOption.AllDirectories).Sum(file => file.Length)
            : 0;

    /// <summary>Durably adds a verified copy of another disk's snapshot.</summary>
    public void CopyFrom(SnapshotFolder other, SnapshotInfo info, Action onProgress) =>
        Write(
            directory =>
            {
                foreach (var (name, hash) in info.Files)
                {
                    using var source = File.OpenRead(Path.Join(other._path, NameOf(info), name));
                    CopyVerified(source, Path.Join(directory, name), hash, onProgress);
                }

                return info;
            },
            onProgress
        );

    /// <summary>Verifies a new snapshot under its final name, which some FUSE file systems fail to serve. Deletes it on failure.</summary>
    public void Confirm(IFileSystem files, SnapshotInfo info, Action onProgress)
    {
        var directory = Path.Join(_path, NameOf(info));
        try
        {
            Verify(files, directory, onProgress);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            Delete(directory);
            throw;
        }
    }

    /// <summary>Durably adds a snapshot, and keeps the older ones.</summary>
    /// <param name="fill">Durably writes the snapshot's files to a directory, and describes them.</param>
    public SnapshotInfo Write(Func<string, SnapshotInfo> fill, Action onProgress)
    {
        if (!StorageRoot.IsThere(disk))
        {
            throw new IOException("The disk is not mounted.");
        }

        var unfinished = Path.Join(_path, UnfinishedName);
        CreatePrivateDirectory(_path);
        Delete(unfinished);
        CreatePrivateDirectory(unfinished);
        try
        {
            var info = fill(unfinished);
            using var description = new MemoryStream(
                JsonSerializer.SerializeToUtf8Bytes(info, Json.Default.SnapshotInfo)
            );
            CopyVerified(
                description,
                Path.Join(unfinished, InfoFile),
                Convert.ToHexStringLower(SHA256.HashData(description.ToArray())),
                onProgress
            );
            DurableFile.SyncDirectory(unfinished);
            onProgress();
            DurableFile.MoveDirectory(unfinished, Path.Join(_path, NameOf(info)));
            DurableFile.SyncDirectory(disk);
            return info;
        }
        finally
        {
            Delete(unfinished);
        }
    }

    /// <summary>Marks the snapshots from <paramref name="firstTerm"/> on as invalid. It renames them, which works on a full disk.</summary>
    public void Invalidate(long firstTerm)
    {
        foreach (
            var directory in List().Where(directory => !IsInvalid(directory) && FindInfo(directory)?.Term >= firstTerm)
        )
        {
            DurableFile.MoveDirectory(directory, directory + InvalidSuffix);
        }
    }

    /// <summary>Deletes everything except the given snapshot.</summary>
    public void KeepOnly(SnapshotInfo info, Action onProgress)
    {
        foreach (
            var directory in Directory.Exists(_path)
                ? Directory.GetDirectories(_path).Where(path => Path.GetFileName(path) != NameOf(info))
                : []
        )
        {
            onProgress();
            Delete(directory);
        }
    }

    /// <summary>Deletes the snapshots of a term and all earlier ones, and an unfinished one. A snapshot whose term is unreadable stays.</summary>
    public void DeleteThrough(long lastTerm, Action onProgress)
    {
        var unfinished = Path.Join(_path, UnfinishedName);
        Delete(unfinished);
        string[] directories = Directory.Exists(_path) ? Directory.GetDirectories(_path) : [];
        foreach (var directory in directories.Where(path => FindInfo(path)?.Term <= lastTerm))
        {
            onProgress();

            // An interrupted deletion could otherwise leave files whose term is unknown.
            DurableFile.MoveDirectory(directory, unfinished);
            Delete(unfinished);
        }
    }

    /// <summary>Removes the files of one root key from all snapshots, which stay valid, and from one that a crash left unfinished.</summary>
    public void RemoveKey(string keyId)
    {
        foreach (var directory in Directory.Exists(_path) ? Directory.GetDirectories(_path) : [])
        {
            var files = Array.FindAll(Directory.GetFiles(directory, SnapshotFiles.KeyFile + "*"), file =>
                SnapshotFiles.HoldsKey(file, keyId)
            );
            if (files.Length > 0 && FindInfo(directory) is { } info)
            {
                Array.ForEach(files, file => info.Files.Remove(Path.GetFileName(file)));
                var description = JsonSerializer.Serialize(info, Json.Default.SnapshotInfo);
                DurableFile.Write(Path.Join(directory, InfoFile), description, isPrivate: true, overwrite: true);
            }

            Array.ForEach(files, File.Delete);
        }
    }

    // The time makes the name unique if unchanged metadata is copied again.
    private static string NameOf(SnapshotInfo info) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{info.Time.UtcDateTime:yyyyMMdd'T'HHmmss.fffffff'Z'}-{info.Boot}-{info.Sequence}"
        );

    private static string Copy(Stream source, FileStream? target, Action onProgress)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var buffer = new byte[Math.Clamp(source.Length, 1, BufferBytes)];
        for (var count = 1; source.Read(buffer) is > 0 and var length; count++)
        {
            hash.AppendData(buffer, 0, length);
            target?.Write(buffer, 0, length);
            if (target is not null && count % BuffersPerSync == 0)
            {
                DurableFile.Sync(target.SafeFileHandle, target.Name);
            }

            onProgress();
        }

        return Convert.ToHexStringLower(hash.GetHashAndReset());
    }

    private static void CreatePrivateDirectory(string path) =>
        _ = OperatingSystem.IsWindows()
            ? Directory.CreateDirectory(path)
            : Directory.CreateDirectory(
                path,
                UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute
            );

    private static void Delete(string directory)
    {
        if (Directory.Exists(directory))
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    [JsonSourceGenerationOptions(
        PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
        WriteIndented = true,
        Converters = [typeof(DiskIdConverter)]
    )]
    [JsonSerializable(typeof(SnapshotInfo))]
    private sealed partial class Json : JsonSerializerContext;
}
