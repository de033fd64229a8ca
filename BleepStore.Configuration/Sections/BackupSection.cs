using BleepStore.Common;
using BleepStore.Configuration.Reading;
using BleepStore.Maintenance.Settings;
using BleepStore.Storage.FileSystem;

namespace BleepStore.Configuration.Sections;

/// <summary>Reads the <c>backup</c> section.</summary>
internal static class BackupSection
{
    public const string PasswordKey = "backup.password";

    private const string S3Scheme = "s3://";

    private static readonly string[] S3Keys = ["endpoint_url", "region", "access_key_id", "use_managed_identity"];

    private static readonly SettingType<string> Password = SettingTypes.TextWhere(
        text => !string.IsNullOrWhiteSpace(text),
        "a password that is not empty"
    );

    private static readonly SettingType<string> Location = SettingTypes.TextWhere(
        IsLocation,
        "a folder or s3://BUCKET/PREFIX"
    );

    public static BackupOptions Read(SettingReader settings)
    {
        var target = settings.Read("backup.target", null, SettingTypes.OptionalText);
        var main = ReadSchedule(settings, "backup", target is { Length: > 0 } ? target : null) with
        {
            UseManagedIdentity = ManagedIdentitySetting.Read(settings, "backup"),
        };
        var entries = settings.Entries("backup.targets").Select(entry => ReadEntry(settings, entry, main.Password));
        var options = main with { Targets = [.. entries] };
        RejectOverlaps(settings, [.. options.All.Where(entry => IsLocation(entry.Target!))]);
        return options;
    }

    private static BackupOptions ReadSchedule(SettingReader settings, string section, string? target) =>
        new()
        {
            Section = section,
            Target = target,
            Interval = settings.Read(section + ".interval", TimeSpan.Zero, SettingTypes.Duration),
            Keep = settings.Read(section + ".keep", 0, SettingTypes.Number(0, 1_000_000)),
            Rate = settings.Read(section + ".rate", 0L, SettingTypes.Size(0, long.MaxValue)),
            Password = settings.Read(section + ".password", "", Password, isSecret: true) is { Length: > 0 } password
                ? password
                : null,
        };

    private static BackupOptions ReadEntry(SettingReader settings, string entry, string? defaultPassword)
    {
        var target = settings.ReadRequired(entry + ".target", Location);
        var schedule = ReadSchedule(settings, entry, target);
        var accessKey = settings.Read(entry + ".access_key_id", null, SettingTypes.OptionalText, allowsFile: true);
        var options = schedule with
        {
            Password = schedule.Password ?? defaultPassword,
            EndpointUrl = settings.Read(entry + ".endpoint_url", null, SettingTypes.OptionalText),
            Region = settings.Read(entry + ".region", null, SettingTypes.OptionalText),
            AccessKeyId = accessKey,
            SecretAccessKey = settings.Read(
                entry + ".secret_access_key",
                null,
                SettingTypes.OptionalText,
                isSecret: true
            ),
            UseManagedIdentity = ManagedIdentitySetting.Read(
                settings,
                entry,
                accessKey is null ? null : "access_key_id"
            ),
        };
        if (settings.OriginOf(entry + ".interval") is null)
        {
            settings.RejectNear(
                entry + ".interval",
                "must be set, such as 1d, or to 0 for a target without a schedule."
            );
        }

        if (options.AccessKeyId is null != options.SecretAccessKey is null)
        {
            settings.Reject(entry + ".access_key_id", $"must be set together with {entry}.secret_access_key.");
        }

        foreach (var key in S3Keys.Where(key => !IsS3(target) && settings.OriginOf($"{entry}.{key}") is not null))
        {
            settings.Reject($"{entry}.{key}", "applies only to an s3:// target.");
        }

        return options;
    }

    // One target's retention would remove the other's snapshots. A store also knows a target by its name alone, without the endpoint.
    private static void RejectOverlaps(SettingReader settings, BackupOptions[] targets)
    {
        var places = targets.Length > 1 ? Array.ConvertAll(targets, entry => PlaceOf(entry.Target!)) : [];
        for (var later = 1; later < places.Length; later++)
        {
            var place = places[later];
            var earlier = Array.FindIndex(places, 0, later, other => Contains(other, place) || Contains(place, other));
            if (earlier >= 0)
            {
                settings.Reject(
                    targets[later].Section + ".target",
                    $"overlaps {targets[earlier].Section}.target. Give each target a folder or prefix of its own, even at another provider."
                );
            }
        }

        static bool Contains(string outer, string inner) =>
            inner.Length >= outer.Length && PathCase.IsSame(outer, inner[..outer.Length]);
    }

    private static string PlaceOf(string target)
    {
        if (IsS3(target))
        {
            return S3Scheme + target[S3Scheme.Length..].TrimEnd('/') + "/";
        }

        var path = Path.GetFullPath(target);
        try
        {
            path = CanonicalPath.Of(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            // An unavailable drive must fail only its own backups.
        }

        return path.TrimEnd(Path.DirectorySeparatorChar) + Path.DirectorySeparatorChar;
    }

    private static bool IsS3(string target) => target.StartsWith(S3Scheme, StringComparison.OrdinalIgnoreCase);

    private static bool IsLocation(string target) =>
        IsS3(target)
            ? target[S3Scheme.Length..] is [not '/', ..]
            : target.Length > 0
                && !target.Contains("://", StringComparison.Ordinal)
                && !target.Contains('\0', StringComparison.Ordinal);
}
