using BleepStore.S3.Authentication.Signatures;

namespace BleepStore.Transfer.Backups;

/// <summary>
/// The root keys that a target carries: in a manifest, or in a <see cref="RootKeySeal"/> beside it. A key serves every snapshot that needs
/// it, whichever snapshot carries it.
/// </summary>
internal sealed class CarriedKeys(BackupRepository repository)
{
    private const int SealBytes = 1024;

    /// <summary>Returns the seal of one snapshot, or null if it has no intact one.</summary>
    public async Task<RootKeySeal?> FindSealAsync(string snapshot, CancellationToken cancellationToken)
    {
        foreach (var file in FilesOf(snapshot))
        {
            var bytes = await repository.ReadAllAsync(file, cancellationToken, SealBytes);
            if (bytes is not null && RootKeySeal.Parse(bytes) is { } seal)
            {
                return seal;
            }
        }

        return null;
    }

    /// <summary>Writes both copies of a seal. Call this before writing the snapshot's manifest.</summary>
    public async Task WriteSealAsync(string snapshot, RootKeySeal seal, CancellationToken cancellationToken)
    {
        foreach (var file in FilesOf(snapshot))
        {
            await repository.Target.WriteAsync(file, seal.File, cancellationToken);
        }
    }

    /// <summary>Lists the different seals of a key, newest first.</summary>
    public async Task<List<RootKeySeal>> ListSealsAsync(string keyId, CancellationToken cancellationToken)
    {
        var seals = new List<RootKeySeal>();
        var holders = await repository
            .ListMirroredAsync(BackupLayout.Snapshots, cancellationToken)
            .Where(file => file.Name.EndsWith(BackupLayout.SealSuffix, StringComparison.Ordinal))
            .Select(file => BackupLayout.RunOf(file.Name))
            .Distinct()
            .OrderDescending(StringComparer.Ordinal)
            .ToListAsync(cancellationToken);
        foreach (var name in holders)
        {
            // A partial restore needs the seal of a snapshot that has lost its manifest.
            var manifest = await repository.FindManifestAsync(name, cancellationToken);
            if (manifest is not null && manifest.RootKeyId != keyId)
            {
                continue;
            }

            if (await FindSealAsync(name, cancellationToken) is { } seal)
            {
                seals.Add(seal);
            }
        }

        return [.. seals.DistinctBy(seal => seal.Id)];
    }

    /// <summary>Returns a key if a manifest includes it.</summary>
    public async Task<RootKey?> FindIncludedAsync(string keyId, CancellationToken cancellationToken)
    {
        var holder = await repository
            .ReadManifestsAsync(cancellationToken)
            .FirstOrDefaultAsync(
                snapshot => snapshot.RootKeyId == keyId && snapshot.RootKey is not null,
                cancellationToken
            );
        return holder?.RootKey is { } hex ? RootKey.Parse(hex, "the snapshot") : null;
    }

    /// <summary>Returns a key if a manifest includes it, or if the root secret opens one of its seals.</summary>
    public async Task<RootKey?> FindAsync(string keyId, string? secret, CancellationToken cancellationToken)
    {
        if (await FindIncludedAsync(keyId, cancellationToken) is { } included)
        {
            return included;
        }

        foreach (var seal in secret is null ? [] : await ListSealsAsync(keyId, cancellationToken))
        {
            var key = await seal.TryOpenAsync(secret!);
            if (key?.Id == keyId)
            {
                return key;
            }
        }

        return null;
    }

    private static string[] FilesOf(string snapshot)
    {
        var file = $"{BackupLayout.Snapshots}/{snapshot}{BackupLayout.SealSuffix}";
        return [file, BackupLayout.CopyOf(file)];
    }
}
