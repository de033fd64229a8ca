using System.Globalization;
using System.Security.Cryptography;
using System.Text.RegularExpressions;

namespace BleepStore.Transfer.Backups;

/// <summary>
/// Defines the names of the files in a backup target. Files whose names do not match the patterns below are never read, replaced or
/// deleted. <c>{run}</c> is the name of a backup run, which is the run's start time.
/// </summary>
/// <remarks>
/// <code>
/// backup.json                    the store ID
/// snapshots/{run}.json           <see cref="SnapshotManifest"/>, written last
/// snapshots/{run}.blobs          format 1 only; ignored, and deleted with its snapshot
/// snapshots/{run}.key            <see cref="RootKeySeal"/>, if the snapshot has one
/// snapshots/{run}.pending        exists while the two manifests are written or deleted
/// snapshots/{run}.corrupt        <see cref="SnapshotMarks"/>
/// snapshots/{lock name}.reader   <see cref="ReaderHold"/>; not a backup file
/// metadata/{run}/{number}        <see cref="MetadataChunk"/>
/// packs/{run}/{number}           <see cref="BackupPack"/>
/// packs/{run}/{number}.corrupt   marks a pack whose data failed verification
/// copies/...                     <see cref="MirroredFiles"/>
/// usage/{run}                    <see cref="PackUsage"/>
/// catalog/{id}                   <see cref="CatalogCache"/>
/// timelines/{run}.json           <see cref="TimelineLink"/>
/// origins/{timeline}.json        <see cref="UnclaimedCopies"/>
/// locks/{time}.{host}.{pid}.{id} <see cref="BackupLock"/>
/// encryption/key, key-copy       <see cref="Targets.MasterKeyFile"/>, if the target is encrypted
/// </code>
/// </remarks>
internal static partial class BackupLayout
{
    public const string IdentityFile = "backup.json";
    public const string Snapshots = "snapshots";
    public const string Metadata = "metadata";
    public const string Packs = "packs";
    public const string Links = "timelines";
    public const string Origins = "origins";
    public const string Locks = "locks";
    public const string Probes = "probes";
    public const string Usage = "usage";
    public const string Catalog = "catalog";
    public const string PendingSuffix = ".pending";
    public const string CorruptSuffix = ".corrupt";
    public const string SealSuffix = ".key";
    public const string HoldSuffix = ".reader";

    private const string Copies = "copies/";
    private const string RunFormat = "yyyy-MM-dd't'HH-mm-ss-fff'z'";
    private const string RunPattern = "[0-9]{4}-[0-9]{2}-[0-9]{2}t[0-9]{2}-[0-9]{2}-[0-9]{2}-[0-9]{3}z";
    private const string LeasePattern = RunPattern + @"\.[0-9a-f]{16}\.[0-9]{1,9}\.[0-9a-f]{16}";

    [GeneratedRegex(
        @"^(snapshots/"
            + RunPattern
            + @"\.(json|key|blobs|pending|corrupt)"
            + "|copies/snapshots/"
            + RunPattern
            + @"\.(json|key)"
            + "|usage/"
            + RunPattern
            + "|catalog/[0-9a-f]{32}"
            + "|timelines/"
            + RunPattern
            + @"\.json"
            + "|origins/(main|"
            + RunPattern
            + @")\.json"
            + "|(copies/)?metadata/"
            + RunPattern
            + "/[0-9a-f]{8}"
            + "|packs/"
            + RunPattern
            + @"/([0-9a-f]{8}|[0-9a-f]{32})(\.corrupt)?"
            + "|locks/"
            + LeasePattern
            + @")\z",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex BackupFileName { get; }

    [GeneratedRegex(
        "^snapshots/" + LeasePattern + @"\.reader\z",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: Timeout.Infinite
    )]
    private static partial Regex HoldFileName { get; }

    public static bool IsBackupFile(string name) => BackupFileName.IsMatch(name);

    public static bool IsHold(string name) => HoldFileName.IsMatch(name);

    public static string ManifestOf(string run) => $"{Snapshots}/{run}.json";

    /// <summary>Returns the place of the second copy of a file or folder.</summary>
    public static string CopyOf(string name) => Copies + name;

    public static string OriginalOf(string file) =>
        file.StartsWith(Copies, StringComparison.Ordinal) ? file[Copies.Length..] : file;

    /// <summary>Returns an unused name for a pack that takes over data from another.</summary>
    public static string NewPackBeside(string pack) => NewFileIn($"{Packs}/{RunOf(pack)}");

    public static string NewFileIn(string folder) =>
        $"{folder}/{RandomNumberGenerator.GetHexString(32, lowercase: true)}";

    /// <summary>Returns a run name that sorts after <paramref name="latest"/>, even if the clock went backward.</summary>
    public static string NewRun(DateTimeOffset now, string? latest = null)
    {
        var earliest = latest is null ? null : TimeOf(latest)?.AddMilliseconds(1);
        return (earliest > now ? earliest.Value : now).UtcDateTime.ToString(RunFormat, CultureInfo.InvariantCulture);
    }

    /// <summary>Parses a run name. Returns null if it is invalid.</summary>
    public static DateTimeOffset? TimeOf(string run) =>
        DateTimeOffset.TryParseExact(
            run,
            RunFormat,
            CultureInfo.InvariantCulture,
            DateTimeStyles.AssumeUniversal,
            out var time
        )
            ? time
            : null;

    /// <summary>Returns the run that wrote a backup file.</summary>
    public static string RunOf(string file) => OriginalOf(file).Split('/', '.')[1];

    public static bool IsNewerThan(string file, string run) => string.CompareOrdinal(RunOf(file), run) > 0;
}
