using System.Text.Json.Serialization;

namespace BleepStore.Cluster.Peers;

/// <summary>Tells a starting node of a database cluster who listens at an address, and which database that node uses.</summary>
/// <param name="Node">The node, formatted by <see cref="PeerProtocol.Write"/>.</param>
/// <param name="Process">A random ID of the server process.</param>
/// <param name="Database">The identity of the node's database, or null if the node has not connected yet.</param>
/// <param name="StoreId">Null unless the node has joined a store.</param>
/// <param name="Probe">The caller's probe row as this node reads it. Null if the node has not joined or cannot read its database.</param>
internal sealed record DatabaseReport(string Node, string Process, string? Database, string? StoreId, string? Probe);

/// <summary>The wire format of a <see cref="DatabaseReport"/>.</summary>
[JsonSerializable(typeof(DatabaseReport))]
internal sealed partial class DatabaseReportJson : JsonSerializerContext;
