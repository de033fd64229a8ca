using System.Collections.Immutable;
using System.Globalization;
using System.Net;
using System.Text.Json.Serialization;
using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Storage.Pool.Repair;

namespace BleepStore.Cluster.Peers;

/// <summary>
/// The part of the peer API that serves a node's disks. <c>/disks/{disk}</c> lists a disk's shards. <c>/disks/{disk}/{shard}</c> writes (PUT),
/// reads (GET), verifies (POST) or deletes (DELETE) one shard. <see cref="Repairs"/> and <see cref="Deletions"/> give work to a disk's node.
/// </summary>
internal static class DiskProtocol
{
    /// <summary>
    /// The path of a node's disk list. GET and POST both return a <see cref="NodeDisks"/>. POST also announces that the sender has started,
    /// so that the receiver fetches the sender's disk list.
    /// </summary>
    public const string Root = "/disks";

    /// <summary>
    /// The query parameter that makes a POST to <see cref="Root"/> test the node's drives before it reports them.
    /// </summary>
    public const string Test = "test";

    /// <summary>The query parameter with the milliseconds for which a calm node holds back its response to a GET of <see cref="Root"/>.</summary>
    public const string Hold = "hold";

    /// <summary>A POST to <c>/disks/{disk}/repairs</c> runs the <see cref="RepairJob"/> in its query. The result is a Boolean.</summary>
    public const string Repairs = "repairs";

    /// <summary>A POST to <c>/disks/{disk}/deletions</c> deletes the shards in its body, which has the format of a shard list.</summary>
    public const string Deletions = "deletions";

    /// <summary>A POST to <c>/disks/{disk}/links</c> links the shard in its query to a new ID. The result is a Boolean.</summary>
    public const string Links = "links";

    /// <summary>
    /// A POST to <c>/disks/{disk}/searches?disks=A,B</c> searches those disks for lost shards. The response body has an empty line every few
    /// seconds, and ends with <see cref="SearchDone"/> or an error message.
    /// </summary>
    public const string Searches = "searches";

    public const string SearchDone = "done";

    /// <summary>The query parameter that limits a shard list to the blobs of some boots.</summary>
    public const string Boots = "boots";

    /// <summary>
    /// The response header that carries a URL-encoded result. After a write, the result is the shard's locator (its address on the disk).
    /// After a verification, it is the <see cref="ShardState"/>. After a failure, it is the error message.
    /// </summary>
    public const string ResultHeader = "x-bleepstore-result";

    /// <summary>The response header with the milliseconds that a read or write has waited for the disk.</summary>
    public const string DiskTimeHeader = "x-bleepstore-disk-ms";

    /// <summary>
    /// The status code for a shard that the disk does not hold. It is not 404, so that an unknown path cannot pass for a missing shard.
    /// </summary>
    public const HttpStatusCode Missing = HttpStatusCode.Gone;

    public const HttpStatusCode Corrupt = HttpStatusCode.UnprocessableContent;

    public const HttpStatusCode Full = HttpStatusCode.InsufficientStorage;

    /// <summary>The amount of shard data that is passed to the TLS layer at a time.</summary>
    public const int ChunkSize = 256 * 1024;

    public static string PathOf(DiskId disk, Shard shard) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{Root}/{disk}/{shard.Id}?total={shard.Length}&locator={Uri.EscapeDataString(shard.Locator)}"
        );

    public static string PathOf(DiskId disk, Shard source, BlobId link) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{Root}/{disk}/{Links}?source={source.Id}&total={source.Length}&locator={Uri.EscapeDataString(source.Locator)}&link={link}"
        );

    public static string PathOf(RepairJob job) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"{Root}/{job.Target}/{Repairs}?blob={job.Blob.Id}&length={job.Blob.Length}&locator={Uri.EscapeDataString(job.Blob.Locator)}"
                + $"&epoch={job.Epoch}&seed={job.Seed}&source={job.Source}"
        );

    public static string ReadResult(HttpResponseMessage response) =>
        response.Headers.NonValidated.TryGetValues(ResultHeader, out var values)
            ? Uri.UnescapeDataString(values.ToString())
            : "";

    public static TimeSpan ReadDiskTime(HttpResponseMessage response) =>
        response.Headers.NonValidated.TryGetValues(DiskTimeHeader, out var values)
        && int.TryParse(values.ToString(), NumberStyles.None, CultureInfo.InvariantCulture, out var milliseconds)
            ? TimeSpan.FromMilliseconds(milliseconds)
            : TimeSpan.Zero;

    /// <summary>Formats one line of a disk's shard list.</summary>
    public static string Write(Shard shard) =>
        string.Create(CultureInfo.InvariantCulture, $"{shard.Id} {shard.Length} {shard.Locator}\n");

    /// <summary>Parses one line of a disk's shard list.</summary>
    public static Shard Read(string line) =>
        line.Split(' ', 3) is [var name, var total, var locator]
        && BlobId.TryParse(name, out var id)
        && long.TryParse(total, NumberStyles.None, CultureInfo.InvariantCulture, out var length)
            ? new Shard(id, locator, length)
            : throw new StorageUnavailableException("A peer sent an invalid shard listing.");
}

/// <summary>A node's report of its disks.</summary>
/// <param name="StoreId">The ID of the node's metadata store, if known.</param>
internal sealed record NodeDisks(string Node, string? StoreId, ImmutableArray<ReportedDisk> Disks)
{
    /// <inheritdoc cref="IRemoteDisk.RunsRepairs"/>
    public bool RunsRepairs { get; init; }

    /// <inheritdoc cref="IRemoteDisk.RunsSearches"/>
    public bool RunsSearches { get; init; }

    /// <summary>Always true. Without it, release 0.9.0 sends one request for each shard that it deletes.</summary>
    public bool DeletesMany { get; init; }

    /// <summary>See <see cref="RestState.IsCalm"/>. Release 0.9.0 never sets it.</summary>
    public bool IsCalm { get; init; }

    public WriteReport Writes { get; init; } = new(0, []);

    /// <summary>The paths of the drives that did not respond to a <see cref="DiskProtocol.Test"/>. Null if no test ran.</summary>
    public string[]? SilentDrives { get; init; }
}

/// <summary>One disk in a report.</summary>
internal sealed record ReportedDisk(DiskId Id, DiskStatus Status);

/// <summary>The wire format of a disk report.</summary>
[JsonSerializable(typeof(NodeDisks))]
internal sealed partial class DiskReportJson : JsonSerializerContext;
