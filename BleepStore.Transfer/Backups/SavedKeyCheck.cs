using BleepStore.Maintenance.Integrity;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Transfer.Backups;

/// <summary>Names the root keys that a target's snapshots need and lack, and tests the operator's saved copy.</summary>
/// <param name="saved">The key to test, if any.</param>
/// <param name="locate">Returns where this host has the key with an ID, or null.</param>
internal sealed class SavedKeyCheck(RootKey? saved, Func<string, string?> locate)
{
    /// <summary>Adds a note for each key. Skips damaged snapshots, which the verification reports.</summary>
    /// <exception cref="BackupTargetException">The saved key is not that of the latest snapshot.</exception>
    public async Task RunAsync(BackupRepository repository, CheckRun progress, CancellationToken cancellationToken)
    {
        var newestFirst = new List<BackupKeys>();
        await foreach (var manifest in repository.ReadManifestsAsync(cancellationToken))
        {
            var rows = await repository.FindChunkAsync(manifest.Metadata[0], cancellationToken);
            if (rows is not null)
            {
                newestFirst.Add(BackupKeys.Of(manifest with { Metadata = [] }, rows));
            }
        }

        foreach (var group in newestFirst.GroupBy(keys => (keys.LocalRootKeyId, keys.Protected.Root?.Service)))
        {
            var isSealed =
                await new CarriedKeys(repository).FindSealAsync(group.First().Manifest.Name, cancellationToken)
                is not null;
            progress.AddLimitation(Describe([.. group], isSealed));
        }

        if (saved is not null && newestFirst.FirstOrDefault()?.IsOpenedBy(saved) != true)
        {
            throw new BackupTargetException(
                newestFirst is [{ LocalRootKeyId: { } needed } latest, ..]
                    ? $"The saved key is {saved.Id}, but snapshot {latest.Manifest.Name} needs root key {needed}. Save that key too."
                    : "The saved key was not tested, because the latest snapshot is unreadable or uses no local root key."
            );
        }
    }

    private string? Describe(BackupKeys[] group, bool isSealed)
    {
        var latest = group[0];
        var snapshots =
            group.Length == 1
                ? $"snapshot {latest.Manifest.Name}"
                : $"{group.Length} snapshots from {group[^1].Manifest.Name} to {latest.Manifest.Name}";
        if (latest.Protected.Root is { } root)
        {
            return $"a full restore of {snapshots} needs {root.Service}, which protects the root key and was not tested";
        }

        if (saved is not null && group.All(keys => keys.IsOpenedBy(saved)))
        {
            return $"the saved root key {saved.Id} opens {snapshots}";
        }

        if (latest.LocalRootKeyId is not { } id || group.Any(keys => keys.Manifest.RootKey is not null))
        {
            return null;
        }

        if (isSealed)
        {
            return $"a full restore of {snapshots} needs the root secret that seals root key {id}";
        }

        var source = locate(id);
        var place = source is null ? "it was not found with this configuration" : $"it comes from {source}";
        var advice = saved is null ? $"; {SnapshotRootKey.Advise(source)}" : "";
        return $"a full restore of {snapshots} needs root key {id}, which the target lacks ({place}){advice}";
    }
}
