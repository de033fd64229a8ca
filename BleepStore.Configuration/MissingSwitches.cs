using BleepStore.Configuration.Reading;
using BleepStore.Configuration.Sections;

namespace BleepStore.Configuration;

/// <summary>
/// Refuses a section that says where data goes, if no source sets the key that turns it on (ADR 106). Turning it on silently would make an
/// existing local store look empty.
/// </summary>
internal static class MissingSwitches
{
    private static readonly string[] ClusterKeys = ["peers", "advertise_addr", "discovery", "dns", "etcd", "secret"];

    // These keys have no effect even if their section is on.
    private static readonly string[] IdleKeys =
    [
        "storage.gcp.project",
        "metadata.local.compact_on_startup",
        .. EventSinks.All.SelectMany(kind => QueueOptions.ConsumerKeys.Select(key => $"queue.{kind.Name}.{key}")),
    ];

    public static void Check(BleepStoreOptions options, SettingReader settings)
    {
        if (options.Cluster is null)
        {
            Require(settings, ClusterKeys.Select(key => "cluster." + key), "cluster.enabled", "true", "false");
        }

        foreach (var backend in (string[])["aws", "azure", "gcp", "sqlite"])
        {
            Require(settings, ["storage." + backend], "storage.backend", backend, "local");
        }

        var (engines, current) = options.Cluster is null
            ? ("postgres dynamodb firestore cosmos etcd local", "sqlite")
            : ("postgres", ClusterOptions.EngineName);
        foreach (var engine in engines.Split(' '))
        {
            Require(settings, ["metadata." + engine], "metadata.engine", engine, current);
        }

        CheckQueue(settings);
    }

    private static void CheckQueue(SettingReader settings)
    {
        string[] kinds = [.. EventSinks.All.Select(kind => kind.Name)];
        Require(settings, kinds.Append("backend").Select(key => "queue." + key), "queue.enabled", "true", "false");
        if (settings.ValueOf("queue.enabled") != "true")
        {
            return;
        }

        var backend = settings.ValueOf("queue.backend");
        foreach (var kind in kinds.Where(kind => kind != backend))
        {
            Require(settings, ["queue." + kind], "queue.backend", kind, backend);
        }
    }

    /// <summary>Refuses the first of the keys that is set, unless the switch has a source.</summary>
    /// <param name="on">The value of the switch that gives the keys an effect.</param>
    /// <param name="off">Its default.</param>
    private static void Require(SettingReader settings, IEnumerable<string> keys, string name, string on, string off)
    {
        var (key, origin, _) = keys.SelectMany(settings.ListSet)
            .FirstOrDefault(set => !set.IsBlank && !IdleKeys.Contains(set.Key, StringComparer.Ordinal));
        if (key is not null && settings.OriginOf(name) is null)
        {
            settings.AddRefusal(
                key,
                $"{key} ({origin}) has no effect, because {name} is not set. Write '{name}: {on}' to use it. "
                    + $"If this server already runs without it and should stay so, write '{name}: {off}'."
            );
        }
    }
}
