using System.Text.Json.Nodes;
using BleepStore.Minio.Drives.Formats;
using BleepStore.Storage.FileSystem;

namespace BleepStore.Minio.Drives;

/// <summary>Arranges drives into erasure sets by their <c>format.json</c>, which describes a drive's own pool.</summary>
internal sealed record DriveLayout(Guid DeploymentId, int PoolCount, ErasureSet[] Sets)
{
    public const string FormatPath = Drive.SystemBucket + "/format.json";

    private const int MaxFormatBytes = 1 << 20;
    private const string PlainFilesAdvice =
        "Copy each bucket's plain files with an S3 client, but never .minio.sys: rclone copy DIRECTORY/BUCKET REMOTE:BUCKET";

    /// <summary>Whether the deployment has one drive, to which MinIO cannot add a pool.</summary>
    public bool IsSingleDrive => Sets is [{ Size: 1 }];

    /// <summary>Reads the drives, which can be in any order. An unreadable one counts as missing.</summary>
    /// <exception cref="InvalidDataException">The drives are too few, have an unsupported format, or do not belong together.</exception>
    public static DriveLayout Read(string[] paths, Action<string> warn)
    {
        var members = paths.Select(path => FindMember(new Drive(path, warn), warn)).OfType<Member>().ToList();
        if (members.Count == 0)
        {
            throw new InvalidDataException(
                $"No directory has a readable {FormatPath}. Pass the directories of the minio server command. {AdviseWithoutFormat(paths)}".TrimEnd()
            );
        }

        if (members.DistinctBy(member => member.Deployment).ToList() is [var one, var other, ..])
        {
            throw new InvalidDataException($"{Roots([one, other])} belong to different MinIO deployments.");
        }

        if (members.GroupBy(member => member.Id).FirstOrDefault(group => group.Skip(1).Any()) is { } copies)
        {
            throw new InvalidDataException($"{Roots(copies)} are the same drive, or copies of it. Pass only one.");
        }

        var pools = members
            .GroupBy(member => string.Join(';', member.Sets.Select(set => string.Join(',', set))))
            .ToList();
        return new DriveLayout(
            members[0].Deployment,
            pools.Count,
            [.. pools.SelectMany(pool => Arrange([.. pool], warn))]
        );
    }

    private static string AdviseWithoutFormat(string[] paths) =>
        MinioFolders.FindInternalEntry(paths, out var hasOnlyPlainFiles) switch
        {
            { } entry when Path.GetFileName(entry) == Drive.SystemBucket =>
                $"{Path.GetDirectoryName(entry)} holds a {Drive.SystemBucket} folder.",
            { } entry => $"{entry} is one of MinIO's internal files, which must not be uploaded as objects. "
                + $"Pass the whole drive with its hidden {Drive.SystemBucket} folder, which 'cp -r DRIVE/*' omits, or import from the running MinIO.",
            null when hasOnlyPlainFiles => PlainFilesAdvice,
            null => "",
        };

    private static IEnumerable<ErasureSet> Arrange(List<Member> pool, Action<string> warn)
    {
        foreach (var (index, ids) in pool[0].Sets.Index())
        {
            var set = new ErasureSet(Array.ConvertAll(ids, id => pool.Find(member => member.Id == id)?.Drive));
            var state =
                $"Erasure set {index + 1} in the pool of {pool[0].Drive.Root} is missing {ids.Length - set.Present.Length} of its {ids.Length} drives.";
            if (set.Present.Length < set.Quorum)
            {
                throw new InvalidDataException($"{state} Reading it needs at least {set.Quorum}.");
            }

            if (set.Present.Length < ids.Length)
            {
                warn(state);
            }

            foreach (var drive in set.Healing)
            {
                warn($"The drive {drive.Root} has an unfinished healing record, so it may lack objects.");
            }

            yield return set;
        }
    }

    private static Member? FindMember(Drive drive, Action<string> warn)
    {
        string format;
        try
        {
            var document = ReadFormat(drive);
            format = document.GetText("format");
            if (format is "xl" or "xl-single")
            {
                var versions = $"{document.GetText("version")}/{document.GetObject("xl").GetText("version")}";
                if (versions == "1/3")
                {
                    return Parse(drive, document);
                }

                format += " " + versions;
            }
        }
        catch (Exception e) when (Drive.IsFault(e))
        {
            warn($"{drive.Root} is not used, because its {FormatPath} cannot be read. {e.Message}");
            return null;
        }

        throw new InvalidDataException(
            format == "fs"
                ? $"{drive.Root} was written in MinIO's FS mode, which stores objects as plain files. {PlainFilesAdvice}"
                : $"{drive.Root} has the unsupported format {format}. Import from the running MinIO instead."
        );
    }

    private static JsonObject ReadFormat(Drive drive)
    {
        using var file = drive.OpenRead(FormatPath);
        var bytes =
            file.Length <= MaxFormatBytes ? new byte[file.Length] : throw new InvalidDataException("It is too large.");
        file.ReadExactly(bytes);
        return StoredJson.Parse(bytes);
    }

    private static Member Parse(Drive drive, JsonObject document)
    {
        var pool = document.GetObject("xl");
        var id = ToId(pool["this"]);
        Guid[][] sets = [.. ToArray(pool["sets"]).Select(set => ToArray(set).Select(ToId).ToArray())];
        var isValid =
            sets.All(set => set.Length is > 0 and <= XlLayout.MaxShards)
            && sets.SelectMany(set => set).Count(other => other == id) == 1;
        return isValid ? new Member(drive, ToId(document["id"]), id, sets) : throw Invalid();

        static JsonArray ToArray(JsonNode? node) => node as JsonArray ?? throw Invalid();

        static Guid ToId(JsonNode? node) =>
            node is JsonValue value && value.TryGetValue(out Guid parsed) ? parsed : throw Invalid();

        static InvalidDataException Invalid() => new("Its list of drives is invalid.");
    }

    private static string Roots(IEnumerable<Member> members) =>
        string.Join(" and ", members.Select(member => member.Drive.Root));

    private sealed record Member(Drive Drive, Guid Deployment, Guid Id, Guid[][] Sets);
}
