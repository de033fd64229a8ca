using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using BleepStore.Cluster;
using BleepStore.Cluster.Members;

namespace BleepStore.Api.Configuration;

/// <summary>Reads the <c>cluster</c> section.</summary>
internal static class ClusterOptions
{
    private const int DefaultPort = 9100;

    private static readonly SettingType<string> Address = SettingTypes.TextWhere(
        text => TryParse(text, out _, out _), "an address and a port, such as 10.0.0.1:9100");

    /// <summary>Returns this node's cluster settings, or null if clustering is disabled.</summary>
    public static ClusterSettings? Read(SettingReader settings, DataDirectory folder)
    {
        if (!settings.Read("cluster.enabled", false, SettingTypes.Flag))
        {
            // Ignore the other cluster settings so that a standalone server can use the same configuration file as a cluster node.
            settings.IgnoreSection("cluster");
            return null;
        }

        foreach (var key in (string[])["snapshot_interval", "max_append_entries", "bind_port"])
        {
            settings.IgnoreKey("cluster." + key);
        }

        var id = settings.Read("cluster.node_id", Environment.MachineName, SettingTypes.TextWhere(IsName, "letters, digits and hyphens"));
        ImmutableArray<ClusterPeer> peers = [.. settings.Entries("cluster.peers").Select(entry => ReadPeer(settings, entry))];
        var advertised = settings.Read("cluster.advertise_addr", null, SettingTypes.OptionalText);
        var self = peers.FirstOrDefault(peer => peer.Id == id);
        if (self is null && TryParse(advertised ?? "", out var host, out var port))
        {
            self = new ClusterPeer(id, host, port);
        }

        if (self is null)
        {
            settings.Reject("cluster.peers", $"must include an entry for this node (cluster.node_id = {id}) unless cluster.advertise_addr is set.");
            self = new ClusterPeer(id, "localhost", DefaultPort);
        }

        if (peers.GroupBy(peer => peer.Id, StringComparer.Ordinal).Any(group => group.Count() > 1))
        {
            settings.Reject("cluster.peers", "must not contain duplicate node IDs.");
        }

        var zone = settings.Read("cluster.zone", "", SettingTypes.TextWhere(text => text.Length == 0 || IsName(text), "letters, digits and hyphens"));
        return new ClusterSettings
        {
            Self = self with { Zone = zone.Length == 0 ? null : zone },
            Others = peers.RemoveAll(peer => peer.Id == id),
            Discovery = ReadDiscovery(settings),
            Etcd = EtcdSettings.Read(settings, "cluster.etcd", "bleepstore-cluster/"),
            BindHost = HostOf(settings.Read(
                "cluster.bind_addr", "0.0.0.0", SettingTypes.TextWhere(text => IPAddress.TryParse(HostOf(text), out _), "a local IP address"))),
            Directory = folder.ReadClusterPath(),
            Secret = settings.Read(
                "cluster.secret",
                "",
                SettingTypes.TextWhere(text => text.Length >= 32, "at least 32 characters long (generate one with openssl rand -hex 32)"),
                isSecret: true) is { Length: > 0 } secret
                ? secret
                : ReportMissingSecret(settings),
            PreviousSecret = settings.Read("cluster.previous_secret", null, SettingTypes.OptionalText, isSecret: true),
            ReadsLocally = settings.Read("cluster.consistency", false, SettingTypes.OneOf(("linearizable", false), ("local", true))),
            SnapshotThreshold = settings.Read("cluster.snapshot_threshold", 100_000, SettingTypes.Number(100, int.MaxValue)),
            ElectionTimeoutMs = settings.Read("cluster.election_timeout_ms", 1000, SettingTypes.Number(100, 50_000)),
            HeartbeatIntervalMs = settings.Read("cluster.heartbeat_interval_ms", 100, SettingTypes.Number(10, 5_000)),
        };
    }

    private static DnsDiscovery? ReadDiscovery(SettingReader settings)
    {
        var isUsed = settings.Read("cluster.discovery", false, SettingTypes.OneOf(("static", false), ("dns", true)));
        var found = new DnsDiscovery(
            settings.Read("cluster.dns.name", "", SettingTypes.OptionalText) ?? "",
            settings.Read("cluster.dns.port", DefaultPort, SettingTypes.Number(1, ushort.MaxValue - 2)),
            settings.Read("cluster.dns.machines", 3, SettingTypes.Number(1, 7)),
            TimeSpan.FromSeconds(settings.Read("cluster.dns.refresh_interval_s", 5, SettingTypes.Number(1, 3600))));
        if (isUsed && found.Name.Length == 0)
        {
            settings.Reject("cluster.dns.name", "is required when cluster.discovery is dns, and must resolve to all nodes.");
        }

        return isUsed ? found : null;
    }

    private static string ReportMissingSecret(SettingReader settings)
    {
        settings.Reject("cluster.secret", "must be set to the same value on all nodes. Generate one with openssl rand -hex 32.", isSecret: true);
        return "";
    }

    private static ClusterPeer ReadPeer(SettingReader settings, string entry)
    {
        var id = settings.Read(entry + ".id", "", SettingTypes.TextWhere(IsName, "letters, digits and hyphens"));
        return TryParse(settings.Read(entry + ".addr", "", Address), out var host, out var port)
            ? new ClusterPeer(id, host, port)
            : new ClusterPeer(id, "localhost", DefaultPort);
    }

    // Any port in bind_addr is ignored; the node listens on its advertised port.
    private static string HostOf(string address) => TryParse(address, out var host, out _) ? host : address;

    private static bool IsName(string text) => text.Length is > 0 and <= 64 && text.All(c => char.IsAsciiLetterOrDigit(c) || c == '-');

    /// <summary>Parses <c>host</c> or <c>host:port</c>. The port defaults to 9100.</summary>
    public static bool TryParse(string text, out string host, out int port)
    {
        var colon = text.LastIndexOf(':');
        (host, port) = (colon < 0 ? text : text[..colon], DefaultPort);
        return host.Length > 0
            && (colon < 0 || (int.TryParse(text.AsSpan(colon + 1), CultureInfo.InvariantCulture, out port) && port is > 0 and < ushort.MaxValue - 2));
    }
}
