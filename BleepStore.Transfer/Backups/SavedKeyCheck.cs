using BleepStore.Maintenance.Integrity;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.KeyServices;
using BleepStore.S3.Rules.Encryption;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Transfer.Backups;

/// <summary>Names the keys that a target's snapshots need and lack, and tests those that this host has.</summary>
/// <param name="saved">The root key to test, if any.</param>
/// <param name="locate">Returns where this host has the root key with an ID, or null.</param>
/// <param name="settingsFor">Returns the SSE-KMS keys and key services with which a snapshot would be restored.</param>
internal sealed class SavedKeyCheck(
    RootKey? saved,
    Func<string, string?> locate,
    Func<SnapshotManifest, EncryptionSettings> settingsFor
)
{
    /// <summary>Reads a root key from a place at which this host has it.</summary>
    public Func<string, RootKey?>? ReadKey { get; init; }

    /// <summary>This host's root secret, which may open a sealed root key.</summary>
    public string? RootSecret { get; init; }

    /// <summary>Adds a note for each root key. Skips damaged snapshots, which the verification reports.</summary>
    /// <exception cref="BackupTargetException">A needed key is missing, or the saved key is not that of the latest snapshot.</exception>
    public async Task RunAsync(
        BackupRepository repository,
        BackupVerification verification,
        CheckRun progress,
        CancellationToken cancellationToken
    )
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

        var carried = new CarriedKeys(repository);
        var problems = new List<string>();
        foreach (var group in newestFirst.GroupBy(keys => (keys.LocalRootKeyId, keys.Protected.Root?.Service)))
        {
            var isSealed =
                group.Key.LocalRootKeyId is { } id && await carried.ListSealsAsync(id, cancellationToken) is not [];
            progress.AddLimitation(Describe([.. group], isSealed));

            // The manual tells the operator to keep the retired keys of earlier snapshots elsewhere.
            var isNeeded = verification.LatestNeedsRootKey == true && ReferenceEquals(group.First(), newestFirst[0]);
            var isCarried = isSealed || group.Any(keys => keys.Manifest.RootKey is not null);
            if (
                isNeeded
                && !isCarried
                && saved is null
                && group.Key.LocalRootKeyId is { } lacked
                && locate(lacked) is null
            )
            {
                problems.Add(
                    $"Objects need root key {lacked}, which neither the target nor this configuration has. Pass it with --root-key FILE."
                );
            }
        }

        if (newestFirst is [var newest, ..])
        {
            var settings = settingsFor(newest.Manifest);
            problems.AddRange(await ListServiceFailuresAsync(newestFirst, settings.RootKeyService, cancellationToken));
            if (verification.Needs.Alias is not null && progress.GetTotals().Damaged == 0)
            {
                var rootKey = await FindRootKeyAsync(newest, carried, settings.RootKeyService, cancellationToken);
                verification.Needs.ResolveAlias(rootKey);
            }

            problems.AddRange(await verification.Needs.ListMissingAsync(settings.KmsKeys, newest, cancellationToken));
        }

        if (saved is not null && newestFirst.FirstOrDefault()?.IsOpenedBy(saved) != true)
        {
            problems.Add(
                newestFirst is [{ LocalRootKeyId: { } needed } latest, ..]
                    ? $"The saved key is {saved.Id}, but snapshot {latest.Manifest.Name} needs root key {needed}. Save that key too."
                    : "The saved key was not tested, because the latest snapshot is unreadable or uses no local root key."
            );
        }

        if (problems.Count > 0)
        {
            throw new BackupTargetException(string.Join(' ', problems));
        }
    }

    // Each wrapped key is tested, because the service may have retired the version of its own key that wrapped an older one.
    private static async Task<List<string>> ListServiceFailuresAsync(
        List<BackupKeys> newestFirst,
        KeyProtector? service,
        CancellationToken cancellationToken
    )
    {
        var failures = new List<string>();
        var wrapped = newestFirst.Where(keys => service is not null && keys.Protected.Root is not null);
        foreach (var (manifest, keys, _) in wrapped.DistinctBy(keys => keys.Protected.Root))
        {
            try
            {
                _ = await keys.OpenRootKeyAsync(service, manifest.StoreId, cancellationToken);
            }
            catch (KeyServiceException e)
            {
                failures.Add($"Failed to unwrap root key {keys.Root!.Id} of snapshot {manifest.Name}. {e.Message}");
            }
        }

        return failures;
    }

    /// <summary>Returns a snapshot's root key, or null if this host cannot get it. Other steps report that.</summary>
    private async Task<RootKey?> FindRootKeyAsync(
        BackupKeys keys,
        CarriedKeys carried,
        KeyProtector? service,
        CancellationToken cancellationToken
    )
    {
        if (keys.LocalRootKeyId is { } id)
        {
            var local = locate(id) is { } place ? ReadKey?.Invoke(place) : null;
            return saved ?? local ?? await carried.FindAsync(id, RootSecret, cancellationToken);
        }

        try
        {
            return keys.Protected.Root is null
                ? null
                : await keys.Protected.OpenRootKeyAsync(service, keys.Manifest.StoreId, cancellationToken);
        }
        catch (KeyServiceException)
        {
            return null;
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
            var remark = settingsFor(latest.Manifest).RootKeyService is null ? " and was not tested" : "";
            return $"a full restore of {snapshots} needs {root.Service}, which protects the root key{remark}";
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
