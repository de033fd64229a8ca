using System.Security.Cryptography;
using System.Text;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Salvage;

namespace BleepStore.Provisioning.Store.Restore;

/// <summary>What a full restore writes. It continues an interrupted restore only if that had the same plan and locations.</summary>
/// <param name="SalvageKey">The root key of a partial restore, which generates some rows. Null for a complete one.</param>
internal sealed record RestorePlan(SnapshotSurvey Survey, RestoreRootKey? SalvageKey)
{
    /// <summary>Returns null unless the store uses SQLite with a disk or a pool.</summary>
    public RestoreJournal? CreateJournal(BleepStoreOptions options)
    {
        if (options is not { Metadata.Engine: MetadataEngine.Sqlite, Storage.Backend: StorageBackend.Local })
        {
            return null;
        }

        var manifest = Survey.Manifest;
        string[] fields =
        [
            BuildInformation.Version,
            manifest.StoreId,
            SalvageKey?.Key.Id ?? "",
            .. manifest.Metadata.Select(chunk => chunk.Hash),
            .. Survey.Missing.Select(chunk => chunk.File).Order(StringComparer.Ordinal),
            .. options.Storage.Disks.Select(Path.GetFullPath).Order(StringComparer.Ordinal),
            .. options
                .Tiers.Select(tier => tier.Definition)
                .Select(tier => $"{tier.Name} {tier.Location} {string.Join(' ', tier.Classes)}"),
        ];
        var digest = Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('\n', fields))));
        return new RestoreJournal(
            options.Metadata.SqlitePath,
            $"{manifest.Name} {digest}",
            hasRepeatableRows: SalvageKey is null
        );
    }
}
