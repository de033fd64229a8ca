using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text.Json;
using System.Text.Json.Serialization;
using BleepStore.Metadata.Shared;

namespace BleepStore.Metadata.Cosmos;

/// <summary>The stored form of a row. The id is a hash of the row key; the key itself is stored in hex to preserve byte order.</summary>
internal sealed record CosmosItem
{
    public const string HeadId = "head";

    /// <summary>
    /// The logical partition of the head item, which holds the store's ID and format. <see cref="SinglePartitionLayout"/> also keeps all
    /// rows there.
    /// </summary>
    public const string SharedPartition = "rows";

    [JsonPropertyName("id")]
    public required string Id { get; init; }

    [JsonPropertyName("pk")]
    public required string Partition { get; init; }

    /// <summary>The row key in hex, or null for the head and tombstones.</summary>
    [JsonPropertyName("k")]
    public string? Key { get; init; }

    [JsonPropertyName("v")]
    public ReadOnlyMemory<byte>? Value { get; init; }

    /// <summary>The <see cref="Item.Lock"/> in hex.</summary>
    [JsonPropertyName("t")]
    public string? Lock { get; init; }

    /// <summary>The head version. Unused for other items.</summary>
    [JsonPropertyName("n")]
    public long Version { get; init; }

    /// <summary>The store's layout, in the head only. Null selects <see cref="SinglePartitionLayout"/>.</summary>
    [JsonPropertyName("layout")]
    public string? Layout { get; init; }

    [JsonPropertyName("ttl")]
    public int? SecondsToLive { get; init; }

    /// <summary>Set by the service.</summary>
    [JsonPropertyName("_etag")]
    public string? ETag { get; init; }

    public static string IdOf(RowKey key) => Base64Url.EncodeToString(SHA256.HashData(key.Bytes));

    /// <summary>
    /// Returns an item that marks a deleted row and expires by itself. It is written instead of deleting the row, because a deletion fails
    /// the batch if the row is missing. A deletion also requires permission to delete items.
    /// </summary>
    public static CosmosItem Tombstone(string id, string partition) => new() { Id = id, Partition = partition, SecondsToLive = 1 };

    public MemoryStream ToStream() => new(JsonSerializer.SerializeToUtf8Bytes(this, CosmosJsonContext.Default.CosmosItem));
}

/// <summary>A page of query results.</summary>
internal sealed record CosmosPage([property: JsonPropertyName("Documents")] IReadOnlyList<CosmosItem> Documents);

/// <summary>The JSON serializer context for Cosmos DB items.</summary>
[JsonSourceGenerationOptions(DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingDefault)]
[JsonSerializable(typeof(CosmosItem))]
[JsonSerializable(typeof(CosmosPage))]
internal sealed partial class CosmosJsonContext : JsonSerializerContext;
