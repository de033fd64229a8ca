using System.Globalization;
using System.Text.Json.Nodes;
using BleepStore.Benchmarks.Load;
using BleepStore.Benchmarks.Scale;
using BleepStore.Benchmarks.Workloads;

namespace BleepStore.Benchmarks.Compression;

/// <summary>A store with one disk and compression.</summary>
/// <param name="directory">The directory that holds its object data, without its database.</param>
internal sealed class CompressingStore(ScaleServer server, string directory)
{
    private const int BlockBytes = 4 << 10;

    private int _objects;

    public RequestFactory Requests => server.Requests;

    public LoadTarget Target { get; } = new(directory, server.Endpoint, [server.Process.ProcessId], IsS3: true);

    private string Route => $"/admin/buckets/{server.Endpoint.Bucket}/compression";

    /// <summary>Starts BleepStore. Its job leaves new objects alone for an hour, so only <see cref="ConvertAsync"/> compresses them.</summary>
    public static async Task<CompressingStore> StartBleepStoreAsync(
        Deployment deployment,
        CancellationToken cancellationToken
    )
    {
        var node = await deployment.StartSingleAsync(cancellationToken);
        var store = new CompressingStore(node, Path.Combine(node.Data, "objects"));
        using var http = AdminApi.CreateClient(node);
        using var response = await http.PutAsJsonAsync(
            new Uri(store.Route, UriKind.Relative),
            new { enabled = true },
            cancellationToken
        );
        return response.IsSuccessStatusCode
            ? store
            : throw new LoadException(
                $"Failed to turn compression on: {await response.Content.ReadAsStringAsync(cancellationToken)}"
            );
    }

    /// <summary>Uploads new objects, and returns the first key. MinIO compresses them because of their extension.</summary>
    public string Upload(Payload content, int copies = 1)
    {
        var keys = Enumerable
            .Range(_objects, copies)
            .Select(number => string.Create(CultureInfo.InvariantCulture, $"{number:d7}.txt"))
            .ToArray();
        _objects += copies;
        Target.Preparation.SendAll(keys.Select(key => Requests.Put(key, content, UploadSigning.Presigned)));
        return keys[0];
    }

    /// <summary>Makes BleepStore compress all waiting objects.</summary>
    public async Task ConvertAsync(CancellationToken cancellationToken)
    {
        using var http = AdminApi.CreateClient(server);
        http.Timeout = TimeSpan.FromMinutes(10);
        using var response = await http.PostAsync(
            new Uri(Route + "/run", UriKind.Relative),
            content: null,
            cancellationToken
        );
        var lines = await response.Content.ReadAsStringAsync(cancellationToken);
        if (
            !response.IsSuccessStatusCode
            || (bool?)JsonNode.Parse(lines.TrimEnd().Split('\n')[^1])!["finished"] != true
        )
        {
            throw new LoadException($"The conversion failed: {lines}");
        }
    }

    /// <summary>Returns the size of the data files, each rounded up to whole blocks.</summary>
    public long MeasureSpace() =>
        new DirectoryInfo(directory)
            .EnumerateFiles("*", SearchOption.AllDirectories)
            .Sum(file => (file.Length + BlockBytes - 1) / BlockBytes * BlockBytes);
}
