using System.Globalization;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using System.Text.RegularExpressions;
using BleepStore.Benchmarks.Load;
using BleepStore.Benchmarks.Scale;
using BleepStore.Benchmarks.Targets;
using BleepStore.Benchmarks.Wire;

namespace BleepStore.Benchmarks.Peers;

/// <summary>The nodes and disks that each store in a comparison gets.</summary>
internal enum StoreShape
{
    OneDisk,
    Pool,
    Cluster,
}

/// <summary>A running object store in the comparison.</summary>
internal sealed record ComparedStore(string Name, string Version, IReadOnlyList<ScaleServer> Nodes)
{
    /// <summary>True if the store is only shown, and does not count toward the ratio.</summary>
    public bool IsReference { get; init; }

    /// <summary>True for another build of BleepStore, which gets a ratio of its own.</summary>
    public bool IsBaseline { get; init; }

    /// <summary>A directory that contains the store's data.</summary>
    public string DataDirectory { get; init; } = "";

    /// <summary>The directory in which a peer with one disk keeps only object data.</summary>
    public string ObjectDirectory { get; init; } = "";

    /// <summary>The certificate that clients must trust, or null without TLS.</summary>
    public string? CertificateFile { get; init; }

    /// <summary>Returns the bytes that each limited link has carried in each direction.</summary>
    public long[] ReadTraffic() => [.. Nodes.SelectMany(node => node.Host.ReadTraffic())];

    /// <summary>Returns the processes of all nodes, including their etcd members.</summary>
    public int[] FindProcessIds() => [.. Nodes.SelectMany(node => ProcessUsage.WithChildren(node.Process.ProcessId))];
}

/// <summary>
/// Starts MinIO and Garage, both configured to sync every write before they acknowledge it. Disposing this object stops them and
/// deletes their data.
/// </summary>
/// <param name="nodes">The number of nodes per store.</param>
internal sealed partial class PeerDeployment(int nodes) : IAsyncDisposable
{
    // Garage requires these formats.
    private const string AccessKey = "GK000000000000000000000000";
    private const string SecretKey = "1111111111111111111111111111111111111111111111111111111111111111";
    private const string Region = "us-east-1";

    private readonly string _directory = Directory.CreateTempSubdirectory("bleepstore-peers-").FullName;
    private readonly List<ChildServer> _processes = [];

    /// <summary>The directory that holds the data of all peers.</summary>
    public string DataDirectory => _directory;

    /// <summary>The certificate of the MinIO with TLS, if one has started. A later MinIO without TLS trusts it.</summary>
    public ServerCertificate? Certificate { get; private set; }

    /// <summary>True to give MinIO the key that SSE-S3 requires.</summary>
    public bool HasEncryptionKey { get; init; }

    /// <summary>True to turn MinIO's compression on, and to leave Garage's at its default.</summary>
    public bool Compresses { get; init; }

    private string CompressionSetting => Compresses ? "" : "compression_level = 'none'";

    /// <summary>Starts MinIO with one drive per node. Three nodes use 2+1 erasure coding, and must run in a <see cref="PrivateNetwork"/>.</summary>
    /// <param name="hasPool">True to give a single node the drives and the parity of <see cref="Deployment.StartPoolAsync"/>.</param>
    /// <param name="hasTls">True to encrypt the traffic between the nodes. MinIO has one port, so its clients must then use TLS too.</param>
    public async Task<ComparedStore> StartMinioAsync(
        string program,
        bool hasPool,
        bool hasTls,
        CancellationToken cancellationToken,
        NodeHost[]? hosts = null
    )
    {
        var version = MinioVersion()
            .Match(await ExternalCommand.RunAsync(program, ["--version"], cancellationToken))
            .Value;
        var ports = Enumerable.Range(FreePorts.Find(nodes), nodes).ToArray();
        hosts ??= [.. Enumerable.Repeat(nodes == 1 ? NodeHost.Loopback : new NodeHost(PrivateNetwork.Address), nodes)];
        var certificates = Text($"{_directory}/certificates{ports[0]}");
        var certificate = hasTls
            ? await ServerCertificate.CreateAsync(certificates, IPAddress.Parse(hosts[0].Address), cancellationToken)
            : null;
        var trust = certificate?.Trust;
        var drives = hosts
            .Zip(ports, (host, port) => Text($"{(nodes == 1 ? "" : UrlOf(host, port, trust))}{_directory}/minio{port}"))
            .ToArray();
        var variables = new Dictionary<string, string>(StringComparer.Ordinal)
        {
            ["MINIO_ROOT_USER"] = AccessKey,
            ["MINIO_ROOT_PASSWORD"] = SecretKey,
            ["MINIO_UPDATE"] = "off",
            ["MINIO_BROWSER"] = "off",

            // Allows drives on the root file system.
            ["MINIO_CI_CD"] = "on",
            ["HOME"] = _directory,
        };
        if (hasTls)
        {
            Certificate = certificate;
        }
        else if (Certificate is not null)
        {
            variables["SSL_CERT_FILE"] = Certificate.CertificateFile;
        }

        if (HasEncryptionKey)
        {
            variables["MINIO_KMS_SECRET_KEY"] = "benchmark:" + Convert.ToBase64String(Convert.FromHexString(SecretKey));
        }

        if (Compresses)
        {
            variables["MINIO_COMPRESSION_ENABLE"] = "on";
        }

        if (hasPool)
        {
            drives =
            [
                .. Enumerable
                    .Range(1, Deployment.PoolDisks)
                    .Select(number => Text($"{_directory}/minio-drive{number}")),
            ];
            variables["MINIO_STORAGE_CLASS_STANDARD"] = Text($"EC:{Deployment.PoolParity}");
        }

        string[] options = ["server", "--quiet", "--certs-dir", certificates];
        var servers = hosts
            .Zip(ports, (host, port) =>
                Launch(
                    program,
                    [.. options, "--address", Text($"{host.Address}:{port}"), .. drives],
                    variables,
                    host,
                    port,
                    trust
                )
            )
            .ToArray();
        await WaitAsync(servers, "/minio/health/cluster", cancellationToken);
        return await CreateBucketAsync(
            new ComparedStore("MinIO", version, servers)
            {
                CertificateFile = certificate?.CertificateFile,
                ObjectDirectory = Path.Combine(drives[0], servers[0].Endpoint.Bucket),
            },
            cancellationToken
        );
    }

    /// <summary>Starts Garage with one replica per node.</summary>
    public async Task<ComparedStore> StartGarageAsync(
        string program,
        NodeHost[]? hosts,
        CancellationToken cancellationToken
    )
    {
        var version = GarageVersion()
            .Match(await ExternalCommand.RunAsync(program, ["--version"], cancellationToken))
            .Value;
        var first = FreePorts.Find(2 * nodes);
        var variables = new Dictionary<string, string>(StringComparer.Ordinal) { ["RUST_LOG"] = "error" };
        var servers = new ScaleServer[nodes];
        for (var node = 0; node < nodes; node++)
        {
            var host = hosts?[node] ?? NodeHost.Loopback;
            await File.WriteAllTextAsync(
                FileOf(node),
                GarageConfiguration(Text($"{_directory}/garage{node}"), host, first + node, first + nodes + node),
                cancellationToken
            );
            servers[node] = Launch(program, ["-c", FileOf(node), "server"], variables, host, first + node);
        }

        await WaitAsync(servers, "/", cancellationToken);
        for (var node = 0; node < nodes; node++)
        {
            var id = await RunAsync(node, "node", "id", "-q");
            if (node > 0)
            {
                await RunAsync(0, "node", "connect", id);
            }

            await RetryAsync("layout", "assign", "-z", Text($"zone{node}"), "-c", "100G", id[..16]);
        }

        await RunAsync(0, "layout", "apply", "--version", "1");
        await RetryAsync("key", "import", "--yes", AccessKey, SecretKey);
        await RetryAsync("key", "allow", "--create-bucket", AccessKey);
        return await CreateBucketAsync(
            new ComparedStore("Garage", version, servers) { ObjectDirectory = $"{_directory}/garage0/data" },
            cancellationToken
        );

        string FileOf(int node) => Text($"{_directory}/garage{node}.toml");

        Task<string> RunAsync(int node, params string[] words) =>
            ExternalCommand.RunAsync(program, ["-c", FileOf(node), .. words], cancellationToken);

        // Membership and layout changes reach the other nodes asynchronously.
        Task RetryAsync(params string[] words) =>
            servers[0].Process.RetryAsync(() => RunAsync(0, words), cancellationToken);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (var process in _processes)
        {
            await process.DisposeAsync();
        }

        Directory.Delete(_directory, recursive: true);
    }

    private static async Task<ComparedStore> CreateBucketAsync(ComparedStore store, CancellationToken cancellationToken)
    {
        foreach (var node in store.Nodes)
        {
            await node.Process.RetryAsync(() => Task.Run(node.CreateBucket, cancellationToken), cancellationToken);
        }

        return store;
    }

    private static string Text(FormattableString text) => FormattableString.Invariant(text);

    private static string UrlOf(NodeHost host, int port, X509ChainPolicy? trust) =>
        Text($"{(trust is null ? "http" : "https")}://{host.Address}:{port}");

    private string GarageConfiguration(string directory, NodeHost host, int port, int rpcPort) =>
        string.Create(
            CultureInfo.InvariantCulture,
            $"""
            metadata_dir = '{directory}/meta'
            data_dir = '{directory}/data'
            metadata_fsync = true
            data_fsync = true
            {CompressionSetting}
            replication_factor = {nodes}
            rpc_bind_addr = "{host.Address}:{rpcPort}"
            rpc_public_addr = "{host.Address}:{rpcPort}"
            rpc_secret = "{SecretKey}"
            [s3_api]
            s3_region = "{Region}"
            api_bind_addr = "{host.Address}:{port}"
            """
        );

    private ScaleServer Launch(
        string program,
        string[] arguments,
        Dictionary<string, string> variables,
        NodeHost host,
        int port,
        X509ChainPolicy? trust = null
    )
    {
        var command = host.Wrap([program, .. arguments]);
        _processes.Add(ChildServer.Launch(command[0], command[1..], variables));
        return new ScaleServer(
            _processes[^1],
            new S3Endpoint(new Uri(UrlOf(host, port, trust)), AccessKey, SecretKey, Region, "benchmark")
            {
                Trust = trust,
            }
        )
        {
            Host = host,
        };
    }

    private static async Task WaitAsync(ScaleServer[] servers, string path, CancellationToken cancellationToken)
    {
        using var handler = new SocketsHttpHandler
        {
            UseProxy = false,
            SslOptions = { CertificateChainPolicy = servers[0].Endpoint.Trust },
        };
        using var http = new HttpClient(handler) { Timeout = TimeSpan.FromSeconds(2) };
        foreach (var server in servers)
        {
            await server.Process.RetryAsync(
                () => ProbeAsync(http, new Uri(server.Endpoint.Url, path), cancellationToken),
                cancellationToken
            );
        }
    }

    private static async Task ProbeAsync(HttpClient http, Uri url, CancellationToken cancellationToken)
    {
        using var response = await http.GetAsync(url, cancellationToken);
        if (response.StatusCode >= HttpStatusCode.InternalServerError)
        {
            throw new LoadException($"{url} returned {response.StatusCode}.");
        }
    }

    [GeneratedRegex(@"(?<=version )\S+", RegexOptions.None, matchTimeoutMilliseconds: Timeout.Infinite)]
    private static partial Regex MinioVersion();

    [GeneratedRegex(@"(?<=garage )\S+", RegexOptions.None, matchTimeoutMilliseconds: Timeout.Infinite)]
    private static partial Regex GarageVersion();
}
