using System.Collections.Immutable;
using System.Globalization;
using BleepStore.Cluster;
using BleepStore.Cluster.Coordination;
using BleepStore.Cluster.Members;
using BleepStore.Common;
using BleepStore.Configuration.Reading;
using BleepStore.Configuration.Values;

namespace BleepStore.Configuration.Sections;

/// <summary>Reads the <c>cluster</c> section.</summary>
internal static class ClusterOptions
{
    /// <summary>The value of <c>metadata.engine</c> that enables clustering.</summary>
    public const string EngineName = "raft";

    public const int MinSecretLength = 32;

    private const int DefaultPort = 9100;

    private static readonly SettingType<string> Address = SettingTypes.TextWhere(
        text => TryParse(text, out _, out _),
        "an address and a port, such as 10.0.0.1:9100"
    );

    /// <summary>Returns this node's cluster settings, or null if clustering is disabled.</summary>
    public static ClusterSettings? Read(SettingReader settings, DataDirectory folder)
    {
        var isRaft = settings.Has("metadata.engine", EngineName);
        var isEnabled = settings.Read("cluster.enabled", isRaft, SettingTypes.Flag);
        if (isRaft && !isEnabled)
        {
            settings.Reject(
                "cluster.enabled",
                $"conflicts with metadata.engine = {EngineName}, which enables the cluster; remove one of the two settings."
            );
        }
        else if (!isEnabled)
        {
            // Ignore the other cluster settings so that a standalone server can use the same configuration file as a cluster node.
            settings.IgnoreSection("cluster");
            return null;
        }

        foreach (var key in (string[])["snapshot_interval", "max_append_entries", "bind_port"])
        {
            settings.IgnoreKey("cluster." + key);
        }

        var id = settings.Read(
            "cluster.node_id",
            Environment.MachineName,
            SettingTypes.TextWhere(IsName, "letters, digits and hyphens")
        );
        ImmutableArray<ClusterPeer> peers =
        [
            .. settings.Entries("cluster.peers").Select(entry => ReadPeer(settings, entry)),
        ];
        var bind = settings.Read(
            "cluster.bind_addr",
            "0.0.0.0",
            SettingTypes.TextWhere(text => NetworkAddress.TryParseHost(HostOf(text), out _), "a local IP address")
        );
        var self = ReadSelf(settings, id, peers, bind);
        if (peers.GroupBy(peer => peer.Id, StringComparer.Ordinal).Any(group => group.Count() > 1))
        {
            settings.Reject("cluster.peers", "must not contain duplicate node IDs.");
        }

        var zone = settings.Read(
            "cluster.zone",
            "",
            SettingTypes.TextWhere(text => text.Length == 0 || IsName(text), "letters, digits and hyphens")
        );
        var usesDatabase = settings.Has("metadata.engine", "postgres");
        var ownZone = zone.Length == 0 ? null : zone;
        var maxNodes = usesDatabase ? 256 : 7;
        var cluster = new ClusterSettings
        {
            UsesDatabase = usesDatabase,
            IsListed = peers.Any(peer => peer.Id == id),
            Self = self with { Zone = ownZone },
            Others = peers.RemoveAll(peer => peer.Id == id),
            Discovery = ReadDiscovery(settings, maxNodes),
            Etcd = EtcdSettings.Read(settings, "cluster.etcd", "bleepstore-cluster/"),
            BindHost = HostOf(bind),
            Directory = folder.ReadClusterPath(),
            Secret = settings.Read(
                "cluster.secret",
                "",
                SettingTypes.TextWhere(
                    text => text.Length >= MinSecretLength,
                    "at least 32 characters long (generate one with openssl rand -hex 32)"
                ),
                isSecret: true
            )
                is { Length: > 0 } secret
                ? secret
                : ReportMissingSecret(settings),
            PreviousSecret = settings.Read("cluster.previous_secret", null, SettingTypes.OptionalText, isSecret: true),
            ReadsLocally = settings.Read(
                "cluster.consistency",
                false,
                SettingTypes.OneOf(("linearizable", false), ("local", true))
            ),
            SnapshotThreshold = settings.Read(
                "cluster.snapshot_threshold",
                100_000,
                SettingTypes.Number(100, int.MaxValue)
            ),
            ElectionTimeoutMs = settings.Read("cluster.election_timeout_ms", 1000, SettingTypes.Number(100, 50_000)),
            HeartbeatIntervalMs = settings.Read("cluster.heartbeat_interval_ms", 100, SettingTypes.Number(10, 5_000)),
        };

        // A conversion from Raft reads the external etcd.
        if (
            cluster is { UsesDatabase: true, Etcd: not null }
            && !Directory.Exists(cluster.ReplicaDirectory)
            && RaftFence.Find(cluster) is null
        )
        {
            settings.Reject(
                "cluster.etcd.endpoints",
                "conflicts with metadata.engine = postgres: a cluster that shares a database uses no etcd."
            );
        }

        return cluster;
    }

    private static ClusterPeer ReadSelf(
        SettingReader settings,
        string id,
        ImmutableArray<ClusterPeer> peers,
        string bind
    )
    {
        var advertised = settings.Read("cluster.advertise_addr", null, SettingTypes.OptionalText);
        var self = peers.FirstOrDefault(peer => peer.Id == id);
        if (self is null && !string.IsNullOrEmpty(advertised) && !TryParse(advertised, out _, out _))
        {
            settings.Reject(
                "cluster.advertise_addr",
                "must be a host name or a complete IP address, with an optional port."
            );
            return new ClusterPeer(id, "localhost", DefaultPort);
        }

        if (self is not null && advertised is not null && advertised != $"{self.Host}:{self.Port}")
        {
            settings.WarnUnused("cluster.advertise_addr", "cluster.peers has an entry for this node");
        }

        self ??= TryParse(advertised ?? "", out var host, out var port) ? new ClusterPeer(id, host, port) : null;
        if (self is not null)
        {
            settings.WarnUnused("cluster.bind_port", "the node listens on the port of its address");
            return self;
        }

        // Require an explicit node ID. A host name that is missing from the list is more likely a mistake than an omission.
        var bindPort = settings.Read(
            "cluster.bind_port",
            TryParse(bind, out _, out port) ? port : DefaultPort,
            SettingTypes.Number(1, ushort.MaxValue - 3)
        );
        if (
            advertised is null
            && settings.OriginOf("cluster.node_id") is not null
            && OwnAddress.Find(id, HostOf(bind), bindPort, peers) is { } inferred
        )
        {
            settings.Warn(
                "cluster.node_id",
                $"is not in cluster.peers, so this node's address is assumed to be {inferred.Host}:{inferred.Port}. "
                    + "If the other nodes list a different address, set cluster.advertise_addr."
            );
            return inferred;
        }

        settings.Reject(
            "cluster.peers",
            $"must include an entry for this node (cluster.node_id = {id}) unless cluster.advertise_addr is set."
        );
        return new ClusterPeer(id, "localhost", DefaultPort);
    }

    private static DnsDiscovery? ReadDiscovery(SettingReader settings, int maxNodes)
    {
        var isUsed = settings.Read("cluster.discovery", false, SettingTypes.OneOf(("static", false), ("dns", true)));
        var found = new DnsDiscovery(
            settings.Read("cluster.dns.name", "", SettingTypes.OptionalText) ?? "",
            settings.Read("cluster.dns.port", DefaultPort, SettingTypes.Number(1, ushort.MaxValue - 2)),
            settings.Read("cluster.dns.machines", 3, SettingTypes.Number(1, maxNodes)),
            TimeSpan.FromSeconds(settings.Read("cluster.dns.refresh_interval_s", 5, SettingTypes.Number(1, 3600)))
        );
        if (isUsed && found.Name.Length == 0)
        {
            settings.Reject(
                "cluster.dns.name",
                "is required when cluster.discovery is dns, and must resolve to all nodes."
            );
        }

        return isUsed ? found : null;
    }

    private static string ReportMissingSecret(SettingReader settings)
    {
        settings.Reject(
            "cluster.secret",
            "must be set to the same value on all nodes. Generate one with openssl rand -hex 32.",
            isSecret: true
        );
        return "";
    }

    private static ClusterPeer ReadPeer(SettingReader settings, string entry)
    {
        var id = settings.Read(entry + ".id", "", SettingTypes.TextWhere(IsName, "letters, digits and hyphens"));
        return TryParse(settings.Read(entry + ".addr", "", Address), out var host, out var port)
            ? new ClusterPeer(id, host, port)
            : new ClusterPeer(id, "localhost", DefaultPort);
    }

    // The node listens on its advertised port, so a port in bind_addr matters only if the address is inferred.
    private static string HostOf(string address) => TryParse(address, out var host, out _) ? host : address;

    private static bool IsName(string text) =>
        text.Length is > 0 and <= 64 && text.All(c => char.IsAsciiLetterOrDigit(c) || c == '-');

    /// <summary>Parses <c>host</c> or <c>host:port</c>. The port defaults to 9100.</summary>
    public static bool TryParse(string text, out string host, out int port)
    {
        var colon = text.LastIndexOf(':');
        host = colon < 0 ? text : text[..colon];
        port = DefaultPort;
        return host.Length > 0
            && !NetworkAddress.IsAmbiguous(host)
            && (
                colon < 0
                || (
                    int.TryParse(text.AsSpan(colon + 1), CultureInfo.InvariantCulture, out port)
                    && port is > 0 and < ushort.MaxValue - 2
                )
            );
    }
}
