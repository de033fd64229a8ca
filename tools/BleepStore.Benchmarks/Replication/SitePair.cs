using System.Diagnostics;
using System.Globalization;
using System.Xml.Linq;
using BleepStore.Benchmarks.Load;
using BleepStore.Benchmarks.Peers;
using BleepStore.Benchmarks.Scale;
using BleepStore.Benchmarks.Wire;
using BleepStore.Benchmarks.Workloads;

namespace BleepStore.Benchmarks.Replication;

/// <summary>The cost of replicating a batch of objects. Times count from the first upload.</summary>
/// <param name="Cpu">The CPU time of both servers.</param>
internal sealed record BatchResult(TimeSpan Uploaded, TimeSpan Arrived, TimeSpan Cpu);

/// <summary>Two servers, of which the first replicates its bucket to the second.</summary>
internal sealed class SitePair(ScaleServer source, ScaleServer destination)
{
    public const int Connections = 16;

    private const string Versioning = "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>";

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan ArrivalTimeout = TimeSpan.FromMinutes(10);

    private int _batches;

    public ScaleServer Source => source;

    public ScaleServer Destination => destination;

    private int[] ProcessIds => [source.Process.ProcessId, destination.Process.ProcessId];

    public static async Task<SitePair> StartBleepStoreAsync(Deployment deployment, CancellationToken cancellationToken)
    {
        var source = await deployment.StartSingleAsync(cancellationToken);
        var destination = await deployment.StartSingleAsync(cancellationToken);
        return await LinkAsync(source, destination, destination.Endpoint.Url, cancellationToken);
    }

    /// <summary>Makes one BleepStore server replicate to another, which it reaches at <paramref name="url"/>.</summary>
    public static async Task<SitePair> LinkAsync(
        ScaleServer source,
        ScaleServer destination,
        Uri url,
        CancellationToken cancellationToken
    )
    {
        EnableVersioning(source);
        EnableVersioning(destination);
        var remote = destination.Endpoint;
        using var admin = AdminApi.CreateClient(source);
        using var response = await admin.PutAsJsonAsync(
            new Uri("/admin/replication/targets/away", UriKind.Relative),
            new
            {
                url,
                access_key = remote.AccessKey,
                secret_key = remote.SecretKey,
            },
            cancellationToken
        );
        if (!response.IsSuccessStatusCode)
        {
            throw new LoadException(
                $"Failed to define the target: {await response.Content.ReadAsStringAsync(cancellationToken)}"
            );
        }

        Configure(
            source,
            "replication",
            "<ReplicationConfiguration><Role>role</Role><Rule><Prefix></Prefix><Status>Enabled</Status>"
                + $"<Destination><Bucket>arn:aws:s3:::away/{remote.Bucket}</Bucket></Destination></Rule></ReplicationConfiguration>"
        );
        return new SitePair(source, destination);
    }

    /// <summary>Starts two MinIO servers with one drive each, and connects them with the defaults of <c>mc replicate add</c>.</summary>
    public static async Task<(SitePair Pair, string Version)> StartMinioAsync(
        PeerDeployment peers,
        string minio,
        string mc,
        CancellationToken cancellationToken
    )
    {
        var store = await peers.StartMinioAsync(minio, hasPool: false, hasTls: false, cancellationToken);
        var source = store.Nodes[0];
        var destination = (await peers.StartMinioAsync(minio, hasPool: false, hasTls: false, cancellationToken)).Nodes[
            0
        ];
        EnableVersioning(source);
        EnableVersioning(destination);
        var local = source.Endpoint;
        var remote = destination.Endpoint;
        var settings = Directory.CreateTempSubdirectory("bleepstore-mc-");
        try
        {
            await RunAsync("alias", "set", "source", local.Url.ToString(), local.AccessKey, local.SecretKey);
            var url = $"http://{remote.AccessKey}:{remote.SecretKey}@{remote.Host}/{remote.Bucket}";
            await RunAsync("replicate", "add", $"source/{local.Bucket}", "--priority", "1", "--remote-bucket", url);
        }
        finally
        {
            settings.Delete(recursive: true);
        }

        return (new SitePair(source, destination), store.Version);

        Task RunAsync(params string[] words) =>
            ExternalCommand.RunAsync(mc, ["--config-dir", settings.FullName, .. words], cancellationToken);
    }

    public static void EnableVersioning(ScaleServer server) => Configure(server, "versioning", Versioning);

    /// <summary>Uploads new objects, and waits until the destination lists all of them.</summary>
    /// <param name="afterUpload">Runs when the source has acknowledged all uploads.</param>
    public async Task<BatchResult> ReplicateAsync(
        int objects,
        Payload payload,
        CancellationToken cancellationToken,
        Action? afterUpload = null
    )
    {
        var prefix = string.Create(CultureInfo.InvariantCulture, $"batch{++_batches}/");
        var keys = Enumerable
            .Range(0, objects)
            .Select(number => prefix + number.ToString("d7", CultureInfo.InvariantCulture))
            .ToArray();
        var started = Stopwatch.GetTimestamp();
        var cpu = ProcessUsage.Cpu(ProcessIds);
        var next = -1;
        var load = new LoadSettings
        {
            Connections = Connections,
            Warmup = TimeSpan.Zero,
            Duration = TimeSpan.FromDays(1),
            Requests = objects,
        };
        await UploadAsync(source, payload, () => keys[Interlocked.Increment(ref next)], load, cancellationToken);
        var uploaded = Stopwatch.GetElapsedTime(started);
        afterUpload?.Invoke();

        // Polling every key would slow the destination down. The time for the listing counts only if it finds that a key is still missing.
        var result = await WaitAsync(keys.TakeLast(2 * Connections));
        return keys.Except(List(prefix), StringComparer.Ordinal).ToList() is { Count: > 0 } missing
            ? await WaitAsync(missing)
            : result;

        async Task<BatchResult> WaitAsync(IEnumerable<string> awaited)
        {
            using var connection = new HttpConnection(destination.Endpoint);
            foreach (var key in awaited.Reverse())
            {
                while (!connection.Send(destination.Requests.Head(key)).IsSuccess)
                {
                    await Task.Delay(
                        Stopwatch.GetElapsedTime(started) - uploaded < ArrivalTimeout
                            ? PollInterval
                            : throw new LoadException($"{key} did not arrive."),
                        cancellationToken
                    );
                }
            }

            return new BatchResult(uploaded, Stopwatch.GetElapsedTime(started), ProcessUsage.Cpu(ProcessIds) - cpu);
        }
    }

    /// <summary>Uploads objects, and throws if a request fails.</summary>
    public static async Task<LoadResult> UploadAsync(
        ScaleServer server,
        Payload payload,
        Func<string> nextKey,
        LoadSettings load,
        CancellationToken cancellationToken
    )
    {
        var workload = new GeneratedPutWorkload(server.Requests, payload, nextKey);
        var result = await LoadRun.RunAsync([(server.Endpoint, workload)], [], load, _ => { }, cancellationToken);
        return result.Errors == 0 ? result : throw new LoadException($"An upload failed: {result.FirstError}");
    }

    private static void Configure(ScaleServer server, string name, string document) =>
        new Preparation(server.Endpoint, connections: 1).SendAll([server.Requests.PutConfiguration(name, document)]);

    private IEnumerable<string> List(string prefix)
    {
        var preparation = new Preparation(destination.Endpoint, connections: 1);
        for ((string, string)[] query = [("prefix", prefix)]; ; )
        {
            var page = preparation.Send(destination.Requests.List(query), connection =>
                XElement.Parse(connection.LastBody)
            );
            foreach (var key in page.Descendants(page.Name.Namespace + "Key"))
            {
                yield return key.Value;
            }

            if (page.Element(page.Name.Namespace + "NextContinuationToken") is not { Value.Length: > 0 } token)
            {
                yield break;
            }

            query = [("prefix", prefix), ("continuation-token", token.Value)];
        }
    }
}
