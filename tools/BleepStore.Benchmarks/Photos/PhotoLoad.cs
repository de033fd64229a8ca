namespace BleepStore.Benchmarks.Photos;

/// <summary>What the requests of a <see cref="PhotoLoad"/> do.</summary>
internal enum PhotoAccess
{
    /// <summary>Uploads new keys to a store that has just started.</summary>
    FirstUpload,

    /// <summary>Uploads to existing keys.</summary>
    Overwrite,

    /// <summary>Downloads the same objects repeatedly.</summary>
    Download,

    /// <summary>Downloads each new object once, through a node that did not receive it.</summary>
    FirstDownload,
}

/// <summary>A fixed number of requests for objects of the size of photos, and one table row.</summary>
/// <param name="Name">The name for <c>--only</c>.</param>
/// <param name="Requests">The number of requests in a round, to all nodes together.</param>
internal sealed record PhotoLoad(string Name, string Title, PhotoAccess Access, int SizeBytes, int Requests)
{
    /// <summary>The number of connections to all nodes together.</summary>
    public const int Connections = 18;

    private const int MiB = 1 << 20;

    public static IReadOnlyList<PhotoLoad> All { get; } =
    [
        new("first-put-1m", "PUT 1 MiB, first after startup", PhotoAccess.FirstUpload, MiB, Requests: 216),
        new("put-1m", "PUT 1 MiB, warm", PhotoAccess.Overwrite, MiB, Requests: 216),
        new("put-4m", "PUT 4 MiB, warm", PhotoAccess.Overwrite, 4 * MiB, Requests: 72),
        new("get-4m", "GET 4 MiB, warm", PhotoAccess.Download, 4 * MiB, Requests: 288),
        new("first-get-1m", "First GET of new 1 MiB objects", PhotoAccess.FirstDownload, MiB, Requests: 144),
        new("first-get-4m", "First GET of new 4 MiB objects", PhotoAccess.FirstDownload, 4 * MiB, Requests: 54),
    ];
}
