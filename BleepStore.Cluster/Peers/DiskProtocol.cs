using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Text.Json.Serialization;
using BleepStore.Storage;
using BleepStore.Storage.Pool;

namespace BleepStore.Cluster.Peers;

/// <summary>
/// The part of the peer API that serves a node's disks. <c>/disks/{disk}</c> lists a disk's shards. <c>/disks/{disk}/{shard}</c> writes (PUT),
/// reads (GET), verifies (POST) or deletes (DELETE) one shard.
/// </summary>
internal static class DiskProtocol
{
    /// <summary>
    /// GET returns a <see cref="NodeDisks"/>. POST also announces that the sender has started, so that the receiver fetches the sender's
    /// disk list.
    /// </summary>
    public const string Root = "/disks";

    /// <summary>The locator of a written shard, the <see cref="ShardState"/> of a verified shard, or an error message. It is URL-encoded.</summary>
    public const string ResultHeader = "x-bleepstore-result";

    /// <summary>
    /// The disk confirms that it does not hold the shard. 404 is not used for this, because older releases send 404 for every unknown path.
    /// </summary>
    public const HttpStatusCode Missing = HttpStatusCode.Gone;

    public const HttpStatusCode Corrupt = HttpStatusCode.UnprocessableContent;

    public const HttpStatusCode Full = HttpStatusCode.InsufficientStorage;

    /// <summary>The amount of shard data that is passed to the TLS layer at a time.</summary>
    public const int ChunkSize = 256 * 1024;

    public static string PathOf(DiskId disk, Shard shard)
        => string.Create(CultureInfo.InvariantCulture, $"{Root}/{disk}/{shard.Id}?total={shard.Length}&locator={Uri.EscapeDataString(shard.Locator)}");

    public static string ReadResult(HttpResponseMessage response)
        => response.Headers.NonValidated.TryGetValues(ResultHeader, out var values) ? Uri.UnescapeDataString(values.ToString()) : "";

    /// <summary>Formats one line of a listing.</summary>
    public static string Write(Shard shard) => string.Create(CultureInfo.InvariantCulture, $"{shard.Id} {shard.Length} {shard.Locator}\n");

    /// <summary>Parses one line of a listing.</summary>
    public static Shard Read(string line)
        => line.Split(' ', 3) is [var name, var total, var locator] && BlobId.TryParse(name, out var id) && long.TryParse(total, NumberStyles.None, CultureInfo.InvariantCulture, out var length)
            ? new Shard(id, locator, length)
            : throw new StorageUnavailableException("A peer sent an invalid shard listing.");
}

/// <summary>A node's report of its disks.</summary>
/// <param name="StoreId">The store that the node serves, if known.</param>
internal sealed record NodeDisks(string Node, string? StoreId, ImmutableArray<ReportedDisk> Disks);

/// <summary>One disk in a report.</summary>
internal sealed record ReportedDisk(DiskId Id, DiskStatus Status);

/// <summary>The wire format of a disk report.</summary>
[JsonSerializable(typeof(NodeDisks))]
internal sealed partial class DiskReportJson : JsonSerializerContext;
