using System.Text;
using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Signatures;

namespace BleepStore.Transfer.Backups;

/// <summary>Seals a generated root key beside a new snapshot, and tells the operator what a restore needs besides the target (ADR 118).</summary>
/// <param name="rootKey">Null if the backup did not find the key.</param>
/// <param name="previous">The store's previous snapshot in the target.</param>
internal sealed class SnapshotRootKey(
    BackupRepository repository,
    RootKey? rootKey,
    RootKeyOrigin? origin,
    SnapshotManifest? previous
)
{
    /// <summary>The source of a root key that a cluster derives. No file holds such a key.</summary>
    public const string ClusterSecret = "cluster.secret";

    private readonly CarriedKeys _carried = new(repository);
    private bool _isSealed;

    /// <summary>Says how to save the key from this source.</summary>
    public static string Advise(string? source) =>
        $"keep a copy {(source == ClusterSecret ? "of that secret outside the cluster" : "on another host")}, "
        + "and test it with 'bleepstore backup verify --root-key FILE'";

    /// <summary>Decrypts the root secret. Returns null if its record is absent or corrupt.</summary>
    public static string? FindSecret(CredentialRecord? root, RootKey rootKey)
    {
        if (root is null)
        {
            return null;
        }

        try
        {
            var context = StoreCredentialLookup.ContextOf(root.AccessKey);
            return Encoding.UTF8.GetString(rootKey.Unwrap(root.WrappedSecret.Span, context));
        }
        catch (RootKeyException)
        {
            return null;
        }
    }

    /// <summary>Writes the seal, if the snapshot is to have one.</summary>
    /// <param name="root">The snapshot's root credentials. The configuration of a command may lack them.</param>
    public async Task SealAsync(SnapshotManifest manifest, CredentialRecord? root, CancellationToken cancellationToken)
    {
        if (origin is not { IsPlaced: false } || rootKey is not { IsProtected: false })
        {
            return;
        }

        if (manifest is not { RootKey: null, RootKeyId: { } id } || rootKey.FindMaterial(id) is not { } material)
        {
            return;
        }

        if (FindSecret(root, rootKey) is not { } secret || !RootKeySeal.Accepts(secret))
        {
            return;
        }

        var last = previous is null ? null : await _carried.FindSealAsync(previous.Name, cancellationToken);
        var seal = await RootKeySeal.CreateAsync(material, secret, last);
        await _carried.WriteSealAsync(manifest.Name, seal, cancellationToken);
        _isSealed = true;
    }

    /// <summary>Adds a note on the key. Returns the failure if objects need a generated key that the target lacks.</summary>
    public async Task<string?> ReportAsync(
        SnapshotManifest manifest,
        KeyNeeds needs,
        CheckRun progress,
        CancellationToken cancellationToken
    )
    {
        if (manifest.RootKey is not null)
        {
            return null;
        }

        var keys = await BackupKeys.ReadAsync(repository, manifest, cancellationToken);
        if (keys.Protected.Root is { } root)
        {
            progress.AddLimitation($"a full restore needs {root.Service}, which protects root key {root.Id}");
            return null;
        }

        if (keys.LocalRootKeyId is not { } id)
        {
            return null;
        }

        if (await _carried.FindIncludedAsync(id, cancellationToken) is not null)
        {
            return null;
        }

        if (_isSealed)
        {
            progress.AddLimitation(
                $"a full restore needs the root secret (auth.secret_key), which seals root key {id}"
            );
            return null;
        }

        if (needs.NeedsRootKey && origin is { IsPlaced: false })
        {
            return DescribeFailure(manifest, id, origin.Source);
        }

        // A manifest without the ID shows that the backup did not find the key.
        var place = origin is null || manifest.RootKeyId is null ? "" : $" from {origin.Source}";
        var change = previous?.RootKeyId is { } old && old != id ? $"; a saved copy of root key {old} is outdated" : "";
        progress.AddLimitation(
            $"a full restore needs root key {id}{place}, which the target lacks{change}; {Advise(origin?.Source)}"
        );
        return null;
    }

    private string DescribeFailure(SnapshotManifest manifest, string id, string source)
    {
        var problem =
            $"Snapshot {manifest.Name} was written, but its encrypted objects need root key {id}, which the target lacks. ";
        if (rootKey is null)
        {
            return problem
                + $"The key was not found in {source}. Run the backup with the server's configuration and environment.";
        }

        return problem
            + $"The key is sealed only under a root secret of {RootKeySeal.MinSecretLength} or more characters that is no default or example. "
            + "Set such an auth.secret_key, or back up to an encrypted target, or pass --with-root-key. "
            + $"Or save the key from {source} yourself, and name it in encryption.root_key_file or BLEEPSTORE_ROOT_KEY.";
    }
}
