using System.Security.Cryptography;
using BleepStore.Configuration;
using BleepStore.Configuration.Declarations;
using BleepStore.Configuration.Reading;
using BleepStore.Configuration.Sections;
using BleepStore.Provisioning.Store;

namespace BleepStore.Provisioning.Restart;

/// <summary>Finds the settings that differ on disk from the running ones, and that only a restart applies. Create it at startup.</summary>
internal sealed class PendingSettings(BleepStoreOptions running, OpenedStore store)
{
    private readonly Dictionary<string, string?> _digests = running
        .Effective.Where(IsLoadedOnce)
        .DistinctBy(setting => setting.Key, StringComparer.Ordinal)
        .ToDictionary(setting => setting.Key, setting => FindDigest(setting.Value), StringComparer.Ordinal);

    /// <summary>Returns the keys in order.</summary>
    public string[] Find(BleepStoreOptions next)
    {
        var before = ByKey(running.ListCurrentSettings(reread: true));
        var after = ByKey(next.Effective);
        return
        [
            .. before
                .Keys.Union(after.Keys, StringComparer.Ordinal)
                .Where(key => Differs(before.GetValueOrDefault(key), after.GetValueOrDefault(key)))
                .Where(key => !IsInEffect(key, next))
                .Order(StringComparer.Ordinal),
        ];
    }

    // The declared entries are compared with the store instead.
    private static Dictionary<string, EffectiveSetting> ByKey(IEnumerable<EffectiveSetting> settings) =>
        settings
            .Where(setting => !DeclaredKeys.IsDeclared(setting.Key.Replace('.', ':')))
            .DistinctBy(setting => setting.Key, StringComparer.Ordinal)
            .ToDictionary(setting => setting.Key, StringComparer.Ordinal);

    /// <summary>Returns true for a certificate file that the server reads only at startup.</summary>
    private static bool IsLoadedOnce(EffectiveSetting setting) =>
        setting.Origin is not null
        && setting.Key.Split('.') is [.., "etcd" or "ldap" or "vault", "ca_file" or "cert_file" or "key_file"];

    private static string? FindDigest(string path)
    {
        try
        {
            using var file = File.OpenRead(path);
            return Convert.ToHexString(SHA256.HashData(file));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            return null;
        }
    }

    private bool Differs(EffectiveSetting? before, EffectiveSetting? after)
    {
        // A default changes only as the result of another setting.
        if (before?.Origin is null && after?.Origin is null)
        {
            return false;
        }

        if (before is null || after is null)
        {
            return true;
        }

        return SharedSettings.Normalize(before) != SharedSettings.Normalize(after)
            || (_digests.TryGetValue(after.Key, out var digest) && digest != FindDigest(after.Value));
    }

    // A command may have made the change already, and the file only records it.
    private bool IsInEffect(string key, BleepStoreOptions next)
    {
        if (store is not { Pool: { } pool, Disks: { } disks } || next.Storage.Backend != StorageBackend.Local)
        {
            return false;
        }

        return key switch
        {
            "storage.code" => pool.Context.Layout.Map.Code == next.Storage.Pool.Code?.ToString(),
            "storage.disks" => next.Storage.Disks.All(path => disks.Disks.Any(disk => disk.Status.Path == path)),
            _ => false,
        };
    }
}
