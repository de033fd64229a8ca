using BleepStore.Minio.Drives.Formats;

namespace BleepStore.Minio.Drives;

/// <summary>
/// The drives that share the shards of an object. They vote on each version, because a drive that was offline has outdated files. Missing
/// drives and unreadable files have no vote. A healing drive votes for what it has, but not against what it lacks.
/// </summary>
/// <param name="drives">The drives in the order of <c>format.json</c>, with null for a missing one.</param>
internal sealed class ErasureSet(Drive?[] drives)
{
    private const string HealAdvice =
        "MinIO's healing can settle this, but it changes the drives, so import everything else first. "
        + "Then start MinIO, run 'mc admin heal --recursive ALIAS', stop MinIO, and import again.";

    public Drive[] Present { get; } = [.. drives.OfType<Drive>()];

    public Drive[] Healing { get; } = [.. drives.OfType<Drive>().Where(drive => drive.IsHealing())];

    public string Name => $"the erasure set of {Present[0].Root}";

    public int Size => drives.Length;

    /// <summary>The number of drives that includes at least one from every majority.</summary>
    public int Quorum => (drives.Length + 1) / 2;

    /// <summary>Whether every finished write is on at least one of the drives.</summary>
    public bool IsComplete => CountWitnesses([]) >= Quorum;

    /// <summary>Returns the versions in an object's directory. Those that the drives cannot settle have a problem.</summary>
    public List<DriveVersion> ReadVersions(string directory)
    {
        var candidates = new OrderedDictionary<string, List<DriveVersion>>(StringComparer.Ordinal);
        var faults = new Dictionary<Drive, string>();
        foreach (var drive in Present)
        {
            try
            {
                if (drive.FindMetadata(directory) is var (file, writtenAt))
                {
                    var holder = new VersionHolder(drive, Array.IndexOf(drives, drive), writtenAt, default);
                    AddVotes(candidates, directory, file, holder);
                }
            }
            catch (Exception e) when (Drive.IsFault(e))
            {
                faults.Add(drive, drive.ReportFault(directory, e));
            }
        }

        var versions = candidates.Values.Select(rivals => Elect(rivals, faults)).OfType<DriveVersion>().ToList();
        return versions.Count > 0 || IsAbsent([.. faults.Keys])
            ? versions
            : [DriveVersion.Unknown(directory, faults.Values.First())];
    }

    /// <summary>Returns false only if enough drives lack the directory.</summary>
    public bool MayHave(string directory) => !IsAbsent(Array.FindAll(Present, drive => MayHave(drive, directory)));

    /// <summary>Scans a directory on every drive. See <see cref="Drive.Scan"/>.</summary>
    /// <exception cref="InvalidDataException">Too few drives can list it.</exception>
    public bool Scan(string directory, HashSet<string> subdirectories, Action<string>? onPlainFile)
    {
        var isObject = false;
        var faults = new Dictionary<Drive, string>();
        foreach (var drive in Present)
        {
            try
            {
                isObject |= drive.Scan(directory, subdirectories, onPlainFile);
            }
            catch (Exception e) when (Drive.IsFault(e))
            {
                faults.Add(drive, drive.ReportFault(directory, e));
            }
        }

        return faults.Count == 0 || CountWitnesses([.. faults.Keys]) >= Quorum
            ? isObject
            : throw new InvalidDataException(faults.Values.First());
    }

    private static bool MayHave(Drive drive, string directory)
    {
        try
        {
            return drive.Find(directory) is not null;
        }
        catch (Exception e) when (Drive.IsFault(e))
        {
            return true;
        }
    }

    private static void AddVotes(
        OrderedDictionary<string, List<DriveVersion>> candidates,
        string directory,
        XlMeta file,
        VersionHolder holder
    )
    {
        foreach (var version in file.Versions.DistinctBy(version => version.Id))
        {
            candidates.TryAdd(version.Id, []);
            var rivals = candidates[version.Id];
            if (rivals.Find(rival => rival.Metadata.Matches(version)) is not { } candidate)
            {
                candidate = new DriveVersion(directory, version, []);
                rivals.Add(candidate);
            }

            candidate.Holders.Add(holder with { Inline = file.Inline.GetValueOrDefault(version.Id) });
        }
    }

    // Only a majority of the whole set overrules a drive, so that leaving out another drive cannot make a version disappear.
    private bool IsAbsent(Drive[] possibleHolders) =>
        possibleHolders.Length == 0 || CountWitnesses(possibleHolders) > Size / 2;

    /// <summary>Counts the drives whose lack of a file is evidence, apart from the given ones.</summary>
    private int CountWitnesses(Drive[] excluded) =>
        Present.Count(drive => !excluded.Contains(drive) && !Healing.Contains(drive));

    /// <summary>Chooses among the states of one version. Returns null if the version was deleted, or its write never finished.</summary>
    private DriveVersion? Elect(List<DriveVersion> rivals, Dictionary<Drive, string> faults)
    {
        Drive[] possibleHolders =
        [
            .. rivals.SelectMany(rival => rival.Holders).Select(holder => holder.Drive),
            .. faults.Keys,
        ];
        if (IsAbsent(possibleHolders))
        {
            return null;
        }

        var best = rivals.MaxBy(rival => rival.Holders.Count)!;
        return best with { Problem = FindProblem() };

        string? FindProblem()
        {
            var votes = best.Holders.Count;
            var needed = Math.Max(Quorum, best.Metadata.Layout?.DataShards ?? 0);
            var lacking = CountWitnesses(possibleHolders);
            if (lacking >= Quorum && lacking > votes)
            {
                var roots = string.Join(", ", possibleHolders.Select(drive => drive.Root));
                return $"Only half of the drives show that it was deleted, and {roots} may have it. Add any missing drives to --from. {HealAdvice}";
            }

            if (votes < needed)
            {
                return $"It needs {needed} drives that agree, and has {votes}. {faults.Values.FirstOrDefault()}".TrimEnd();
            }

            if (lacking == votes || rivals.Count(rival => rival.Holders.Count == votes) > 1)
            {
                var roots = string.Join(", ", best.Holders.Select(holder => holder.Drive.Root));
                return $"Half of the drives ({roots}) disagree with the other half. {HealAdvice}";
            }

            return best.Metadata.Layout is { } layout && layout.ShardByDrive.Length != drives.Length
                ? $"It has {layout.ShardByDrive.Length} shards, but its erasure set has {drives.Length} drives."
                : null;
        }
    }
}
