using System.Collections.Immutable;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using BleepStore.Storage.FileSystem;

namespace BleepStore.Storage.Pool.Disks;

/// <summary>A JSON file that describes disks.</summary>
internal interface IDiskFile
{
    int Format { get; }
}

/// <summary>A disk that a node has used, and the directory in which it was last seen.</summary>
internal sealed record KnownDisk(DiskId Id, string Path, bool HasLegacyBlobs);

/// <summary>The content of <c>disks.json</c>, which is stored in the data directory. It identifies the node's disks while they are offline.</summary>
internal sealed record KnownDisks(int Format, string StoreId, ImmutableArray<KnownDisk> Disks) : IDiskFile
{
    public const string FileName = "disks.json";

    /// <summary>Returns null if the file does not exist.</summary>
    /// <exception cref="InvalidDataException">The file is corrupt or from a newer release.</exception>
    public static KnownDisks? Read(IFileSystem fileSystem, string path) =>
        DiskFiles.Read(fileSystem, path, DiskJson.Default.KnownDisks) switch
        {
            null => null,
            var list when list.Disks.IsDefault || list.Disks.Any(disk => disk?.Path is not { Length: > 0 }) =>
                throw new InvalidDataException($"{path} is corrupt: a disk has no path."),
            var list => list.WithPaths(disk =>
                Path.TrimEndingDirectorySeparator(Path.GetFullPath(disk, Path.GetDirectoryName(path)!))
            ),
        };

    public void Write(IFileSystem fileSystem, string path)
    {
        // Store a relative path for a disk inside the data directory. If the data directory is moved or copied, the path then points into
        // the new location, not to the original disk.
        var directory = Path.GetDirectoryName(path)!;
        fileSystem.CreateDirectory(directory);
        DiskFiles.Write(
            fileSystem,
            path,
            WithPaths(disk => DiskDevice.Contains(directory, disk) ? Path.GetRelativePath(directory, disk) : disk),
            DiskJson.Default.KnownDisks
        );
    }

    private KnownDisks WithPaths(Func<string, string> convert) =>
        this with
        {
            Disks = [.. Disks.Select(disk => disk with { Path = convert(disk.Path) })],
        };
}

/// <summary>Reads and atomically writes the JSON files that describe disks.</summary>
internal static class DiskFiles
{
    public const int Format = 1;
    public const string TemporarySuffix = ".next";

    private const int MaxBytes = 1 << 20;

    public static T? Read<T>(IFileSystem fileSystem, string path, JsonTypeInfo<T> type)
        where T : class, IDiskFile
    {
        using var file = fileSystem.OpenFile(path, writable: false);
        if (file is null)
        {
            return null;
        }

        var bytes = new byte[Math.Min(file.Length, MaxBytes)];
        using var json = new MemoryStream(bytes, 0, file.Read(bytes, 0));
        try
        {
            return JsonSerializer.Deserialize(json, type) is { Format: Format } value
                ? value
                : throw new InvalidDataException($"{path} was written by a newer release.");
        }
        catch (JsonException e)
        {
            throw new InvalidDataException($"{path} is corrupt: {e.Message}", e);
        }
    }

    public static void Write<T>(IFileSystem fileSystem, string path, T value, JsonTypeInfo<T> type)
    {
        var temporary = path + TemporarySuffix;
        fileSystem.Delete(temporary);
        fileSystem.WriteDurably(path, temporary, [.. JsonSerializer.SerializeToUtf8Bytes(value, type), (byte)'\n']);
    }
}

/// <summary>The stored format of <see cref="DiskIdentity"/> and <see cref="KnownDisks"/>.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true,
    WriteIndented = true,
    Converters = [typeof(DiskIdConverter)]
)]
[JsonSerializable(typeof(DiskIdentity))]
[JsonSerializable(typeof(KnownDisks))]
internal sealed partial class DiskJson : JsonSerializerContext;

/// <summary>Converts a disk ID to and from eight hex digits, the form that operators see.</summary>
internal sealed class DiskIdConverter : JsonConverter<DiskId>
{
    public override DiskId Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        DiskId.TryParse(reader.GetString(), out var id)
            ? id
            : throw new JsonException("A disk ID must be eight hex digits.");

    public override void Write(Utf8JsonWriter writer, DiskId value, JsonSerializerOptions options) =>
        writer.WriteStringValue(value.ToString());
}
