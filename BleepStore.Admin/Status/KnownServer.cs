using System.Text.Json.Serialization;
using BleepStore.Cluster;
using BleepStore.Common;
using BleepStore.Provisioning.Restart;

namespace BleepStore.Admin.Status;

/// <summary>What the status knows about one server of the store.</summary>
/// <param name="Version">Null if the server has not reported its findings, which are then unknown.</param>
/// <param name="Restart">The result of its latest restart check, or <see cref="Unknown"/>.</param>
internal sealed record KnownServer(string Name, string? Version, string Restart)
{
    public const string Unknown = "unknown";

    /// <summary>The server's own findings, or the reason why they are unknown.</summary>
    [JsonIgnore]
    public StatusFinding[] Findings { get; init; } = [];

    public static KnownServer Of(string name, ServerReport report) =>
        new(name, report.Version, report.Restart ?? Unknown)
        {
            Findings = [.. report.Findings.Select(finding => finding.On(name))],
        };

    public static KnownServer Of(ClusterNodeStatus node)
    {
        var name = node.Id.Length > 0 ? node.Id : node.Addr;

        // The cluster's findings say why a node does not respond.
        return node.Health?.Report is { } report ? Of(name, report) : new KnownServer(name, Version: null, Unknown);
    }

    /// <summary>Forgets a restart check that has passed. No check runs during an outage, so it dates from before.</summary>
    public KnownServer WithoutPassedRestart() => Restart == RestartReport.Ok ? this with { Restart = Unknown } : this;

    /// <summary>Describes a server whose findings are unknown.</summary>
    public static KnownServer Without(string name, StatusKind kind, string reason) =>
        new(name, Version: null, Unknown) { Findings = [kind.Create(reason).On(name)] };
}
