using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Transfer.Backups;

/// <summary>
/// Records a store's most recent backup to one backup target. The receipt is kept in the store's metadata. Comparing the receipt with the
/// target's snapshots reveals whether the target was wiped or the store was rolled back.
/// </summary>
/// <param name="LastSuccess">The time at which the latest complete snapshot was taken, or null if there is none.</param>
/// <param name="Folder">The path of a folder target. Null before release 0.6.0.</param>
internal sealed record BackupReceipt(string Snapshot, DateTimeOffset? LastSuccess = null, string? Folder = null)
{
    public const string Prefix = "backup/";

    private const int MaxTargets = 1000;

    public static string PropertyOf(IBackupTarget target) => PropertyOf(target.Name);

    // The target name is hashed because some metadata engines limit the length of a row key.
    public static string PropertyOf(string target) =>
        Prefix
        + Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(BackupTargets.Normalize(target))), 0, 16);

    /// <summary>Returns the time of the latest complete snapshot in any target.</summary>
    public static async Task<DateTimeOffset?> FindLastSuccessAsync(
        IMetadataStore metadata,
        CancellationToken cancellationToken
    ) =>
        (await metadata.ListPropertiesAsync(Prefix, after: null, MaxTargets, cancellationToken)).Max(property =>
            Parse(property.Value)?.LastSuccess
        );

    /// <summary>Lists the store's latest snapshot in each target.</summary>
    public static async Task<string[]> ListSnapshotsAsync(IMetadataStore metadata, CancellationToken cancellationToken)
    {
        var receipts = await metadata.ListPropertiesAsync(Prefix, after: null, MaxTargets, cancellationToken);
        return [.. receipts.Select(property => Parse(property.Value)!.Snapshot)];
    }

    /// <summary>Lists the folders that the store has backed up to, most recent first.</summary>
    public static async Task<IEnumerable<string>> ListFoldersAsync(
        IMetadataStore metadata,
        CancellationToken cancellationToken
    ) =>
        (await metadata.ListPropertiesAsync(Prefix, after: null, MaxTargets, cancellationToken))
            .Select(property => Parse(property.Value)!)
            .OrderByDescending(receipt => receipt.Snapshot, StringComparer.Ordinal)
            .Select(receipt => receipt.Folder)
            .OfType<string>();

    public static async Task<BackupReceipt?> FindAsync(
        IMetadataStore metadata,
        string property,
        CancellationToken cancellationToken
    ) => Parse(await metadata.FindPropertyAsync(property, cancellationToken));

    /// <summary>Records a committed snapshot. The caller holds the target's lock, so there is no competing update.</summary>
    public static async Task SaveAsync(
        IMetadataStore metadata,
        IBackupTarget target,
        SnapshotManifest snapshot,
        DateTimeOffset now,
        CancellationToken cancellationToken
    )
    {
        var property = PropertyOf(target);
        var stored = await metadata.FindPropertyAsync(property, cancellationToken);
        var receipt = new BackupReceipt(
            snapshot.Name,
            snapshot.Damaged == 0 ? snapshot.TakenAt : Parse(stored)?.LastSuccess,
            target.Folder
        );
        var value = JsonSerializer.Serialize(receipt, BackupJson.Default.BackupReceipt);
        await metadata.ExecuteAsync(
            new UpdateProperty
            {
                Time = now,
                Name = property,
                Expected = stored,
                Value = value,
            },
            cancellationToken
        );
    }

    private static BackupReceipt? Parse(string? json) =>
        json is null ? null : JsonSerializer.Deserialize(json, BackupJson.Default.BackupReceipt);
}
