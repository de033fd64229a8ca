using System.Globalization;
using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using BleepStore.Benchmarks.Baselines;
using BleepStore.Benchmarks.Load;
using BleepStore.Benchmarks.Peers;
using BleepStore.Benchmarks.Targets;
using BleepStore.Benchmarks.Wire;
using BleepStore.Benchmarks.Workloads;
using Microsoft.AspNetCore.Builder;

namespace BleepStore.Benchmarks.Scale;

/// <summary>A server process and the bucket that the benchmark uses on it.</summary>
internal sealed record ScaleServer(ChildServer Process, S3Endpoint Endpoint)
{
    /// <summary>The server's data directory.</summary>
    public string Data { get; init; } = "";

    public NodeHost Host { get; init; } = NodeHost.Loopback;

    public RequestFactory Requests { get; } = new(Endpoint, TimeProvider.System);

    public void CreateBucket() => new Preparation(Endpoint, connections: 1).EnsureBucket(Requests);
}

/// <summary>Starts the processes of one scenario. Disposing this object stops them and deletes their data.</summary>
/// <param name="tested">The server executable.</param>
/// <param name="delay">The time added to each round trip to PostgreSQL.</param>
internal sealed class Deployment(string tested, TimeSpan delay = default) : IAsyncDisposable
{
    public const int PoolDisks = 6;
    public const int PoolParity = 2;

    public static readonly string RootKey = new('5', 64);

    private const string AccessKey = "bleepstore";
    private const string SecretKey = "scale-benchmark-secret";
    private const string Region = "us-east-1";
    private const string Bucket = "benchmark";
    private const int PortsPerNode = 3;

    private readonly string _directory = Directory.CreateTempSubdirectory("bleepstore-scale-").FullName;
    private readonly List<ChildServer> _processes = [];
    private readonly List<DelayProxy> _peerProxies = [];
    private TemporaryPostgres? _postgres;
    private DelayProxy? _proxy;
    private WebApplication? _provider;
    private int _started;

    /// <summary>The certificate that the servers present, or null to serve HTTP.</summary>
    public ServerCertificate? Certificate { get; init; }

    /// <summary>A certificate that the servers trust.</summary>
    public string? TrustedCertificateFile { get; init; }

    /// <summary>True if the scenario reads objects back. Otherwise, the <see cref="StubProvider"/> discards their data.</summary>
    public bool ReadsObjects { get; init; }

    /// <summary>True if the nodes of a database cluster reach each other through proxies, which count <see cref="PeerRequests"/>.</summary>
    public bool CountsPeerMessages { get; init; }

    /// <summary>The time added to each round trip to PostgreSQL, once a server has started.</summary>
    public TimeSpan Delay
    {
        get => _proxy!.RoundTrip;
        set => _proxy!.RoundTrip = value;
    }

    public long DatabaseRequests => _proxy!.Requests;

    public long PeerRequests => _peerProxies.Sum(proxy => proxy.Requests);

    /// <summary>The directory that holds the data of all servers.</summary>
    public string DataDirectory => _directory;

    /// <summary>A connection string that bypasses the delay proxy.</summary>
    public string Database => TemporaryPostgres.ConnectionString(_postgres!.Port);

    /// <summary>
    /// Starts several servers, one after another. They share a new metadata store in PostgreSQL, and send their object data to a
    /// <see cref="StubProvider"/>.
    /// </summary>
    /// <param name="schema">The name of the store.</param>
    /// <param name="count">The number of servers.</param>
    /// <param name="isDelayed">Whether the servers reach PostgreSQL through the delay proxy.</param>
    /// <param name="program">The executable, or null for the one under test.</param>
    /// <param name="webhook">The URL that receives all events. If it is set, overwritten data is also garbage collected without a grace
    /// period.</param>
    public async Task<ScaleServer[]> StartSharedAsync(
        string schema,
        int count,
        CancellationToken cancellationToken,
        bool isDelayed = true,
        string? program = null,
        Uri? webhook = null
    )
    {
        _postgres ??= await TemporaryPostgres.StartAsync(cancellationToken);
        _proxy ??= new DelayProxy(_postgres.Port, delay);
        _provider ??= await BaselineServer.StartAsync(new StubProvider(ReadsObjects).HandleAsync, cancellationToken);
        var aws = new
        {
            bucket = Bucket,
            prefix = schema + "/",
            region = Region,
            endpoint_url = _provider.Urls.First(),
            access_key_id = AccessKey,
            secret_access_key = SecretKey,
        };
        var metadata = new
        {
            engine = "postgres",
            postgres = new
            {
                schema,
                connection_string = TemporaryPostgres.ConnectionString(isDelayed ? _proxy.Port : _postgres.Port),
            },
        };
        object configuration = webhook is null
            ? new { metadata, storage = new { backend = "aws", aws } }
            : new
            {
                metadata,
                storage = new
                {
                    backend = "aws",
                    aws,
                    delete_grace_period = "0s",
                },
                queue = new
                {
                    enabled = true,
                    backend = "webhook",
                    webhook = new { url = webhook, allow_private = true },
                },
            };
        var servers = new ScaleServer[count];
        for (var i = 0; i < count; i++)
        {
            servers[i] = await StartAsync(program ?? tested, configuration, cancellationToken);
        }

        servers[0].CreateBucket();
        return servers;
    }

    /// <summary>Starts a single node with default settings.</summary>
    public Task<ScaleServer> StartSingleAsync(CancellationToken cancellationToken) =>
        StartSingleAsync(new { }, cancellationToken);

    /// <summary>Starts a single node with the given configuration sections.</summary>
    public async Task<ScaleServer> StartSingleAsync(object configuration, CancellationToken cancellationToken)
    {
        var server = await StartAsync(tested, configuration, cancellationToken);
        server.CreateBucket();
        return server;
    }

    /// <summary>Starts a single node with six disks and the code 4+2. The disks are directories on one file system.</summary>
    /// <param name="storesAllInPool">True to store even the smallest objects as shards, and to rebuild them without a rate limit.</param>
    public async Task<ScaleServer> StartPoolAsync(bool storesAllInPool, CancellationToken cancellationToken)
    {
        var disks = Enumerable
            .Range(1, PoolDisks)
            .Select(number => Path.Combine(_directory, FormattableString.Invariant($"disk{number}")))
            .ToArray();
        var code = FormattableString.Invariant($"{PoolDisks - PoolParity}+{PoolParity}");
        object storage = storesAllInPool
            ? new
            {
                disks,
                code,
                inline_threshold = "0",
                repair_rate = "0",
            }
            : new { disks, code };
        var server = await StartAsync(tested, new { storage }, cancellationToken);
        server.CreateBucket();
        return server;
    }

    /// <summary>Starts a cluster that stores its data on local disks.</summary>
    /// <param name="code">The <c>storage.code</c>, or null for the default.</param>
    public async Task<ScaleServer[]> StartClusterAsync(
        int count,
        CancellationToken cancellationToken,
        string? code = null,
        NodeHost[]? hosts = null
    )
    {
        hosts ??= [.. Enumerable.Repeat(NodeHost.Loopback, count)];
        var first = FreePorts.Find(count * PortsPerNode);
        var peers = Enumerable
            .Range(0, count)
            .Select(i => new
            {
                id = FormattableString.Invariant($"n{i}"),
                addr = FormattableString.Invariant($"{hosts[i].Address}:{first + (i * PortsPerNode)}"),
            })
            .ToArray();
        var nodes = await Task.WhenAll(peers.Zip(hosts, (peer, host) =>
            {
                var cluster = new
                {
                    enabled = true,
                    node_id = peer.id,
                    bind_addr = host.Address,
                    secret = new string('c', 64),
                    peers,
                };
                return StartAsync(
                    tested,
                    code is null ? new { cluster } : new { cluster, storage = new { code } },
                    cancellationToken,
                    host: host
                );
            }));
        nodes[0].CreateBucket();
        return nodes;
    }

    /// <summary>Starts a cluster that keeps its metadata in PostgreSQL, behind the delay proxy, and waits until it is healthy.</summary>
    /// <param name="schema">The name of the store.</param>
    /// <param name="storage">The <c>storage</c> settings.</param>
    public async Task<ScaleServer[]> StartDatabaseClusterAsync(
        string schema,
        int count,
        object storage,
        CancellationToken cancellationToken
    )
    {
        _postgres ??= await TemporaryPostgres.StartAsync(cancellationToken);
        _proxy ??= new DelayProxy(_postgres.Port, delay);

        // A node listens on the port that it advertises, so its proxy uses the same port on another loopback address.
        var first = FreePorts.Find(count);
        var host = IPAddress.Parse(CountsPeerMessages ? "127.0.0.2" : "127.0.0.1");
        _peerProxies.AddRange(
            Enumerable
                .Range(first, CountsPeerMessages ? count : 0)
                .Select(port => new DelayProxy(port, TimeSpan.Zero, new(host, port)))
        );
        var peers = Enumerable
            .Range(0, count)
            .Select(i => new { id = NodeId(i), addr = FormattableString.Invariant($"{host}:{first + i}") })
            .ToArray();
        var metadata = new
        {
            engine = "postgres",
            postgres = new { schema, connection_string = TemporaryPostgres.ConnectionString(_proxy.Port) },
        };
        var nodes = await Task.WhenAll(
            peers.Select(peer =>
                StartAsync(
                    tested,
                    new
                    {
                        metadata,
                        storage,
                        cluster = new
                        {
                            enabled = true,
                            node_id = peer.id,
                            bind_addr = "127.0.0.1",
                            secret = new string('c', 64),
                            peers,
                        },
                    },
                    cancellationToken,
                    isTiered: false
                )
            )
        );
        await AdminApi.WaitUntilHealthyAsync(nodes[0], cancellationToken);
        nodes[0].CreateBucket();
        return nodes;
    }

    public static string NodeId(int index) => FormattableString.Invariant($"n{index:d2}");

    public async ValueTask DisposeAsync()
    {
        foreach (var process in _processes)
        {
            await process.DisposeAsync();
        }

        if (_provider is not null)
        {
            await _provider.DisposeAsync();
        }

        _proxy?.Dispose();
        _peerProxies.ForEach(proxy => proxy.Dispose());
        if (_postgres is not null)
        {
            await _postgres.DisposeAsync();
        }

        Directory.Delete(_directory, recursive: true);
    }

    /// <summary>Starts one server in its own directory.</summary>
    /// <param name="isTiered">False to keep the precompiled code. Optimizing it in a dozen servers would occupy the processors for minutes.</param>
    private async Task<ScaleServer> StartAsync(
        string program,
        object configuration,
        CancellationToken cancellationToken,
        bool isTiered = true,
        NodeHost? host = null
    )
    {
        host ??= NodeHost.Loopback;
        var home = Directory
            .CreateDirectory(
                Path.Combine(_directory, Interlocked.Increment(ref _started).ToString(CultureInfo.InvariantCulture))
            )
            .FullName;
        var document = JsonSerializer.SerializeToNode(configuration)!;
        document["server"] = new JsonObject
        {
            ["host"] = host.Address,
            ["port"] = 0,
            ["admin_port"] = 0,
            ["admin_token"] = AdminApi.Token,
        };
        if (Certificate is not null)
        {
            document["server"]!["tls"] = new JsonObject
            {
                ["cert"] = Certificate.CertificateFile,
                ["key"] = Certificate.KeyFile,
            };
        }

        // The default credentials work only on loopback.
        document["auth"] = new JsonObject { ["access_key"] = AccessKey, ["secret_key"] = SecretKey };
        document["logging"] = new JsonObject { ["level"] = "warn", ["access_log"] = false };

        // JSON is valid YAML.
        var file = Path.Combine(home, "config.yaml");
        await File.WriteAllTextAsync(file, document.ToJsonString(), cancellationToken);

        // A killed .NET process leaves its diagnostic sockets in TMPDIR, so point TMPDIR to a directory that is deleted afterward.
        var variables = new Dictionary<string, string>(StringComparer.Ordinal)
        {
            ["TMPDIR"] = home,
            ["AWS_EC2_METADATA_DISABLED"] = "true",
            ["BLEEPSTORE_ROOT_KEY"] = RootKey,
            ["BLEEPSTORE_NEW_CLUSTER"] = "true",
        };
        if (TrustedCertificateFile is not null)
        {
            variables["SSL_CERT_FILE"] = TrustedCertificateFile;
        }

        if (!isTiered)
        {
            variables["DOTNET_TieredCompilation"] = "0";
        }

        var command = host.Wrap([program, "serve", "--config", file, "--data", Path.Combine(home, "data")]);
        var process = await ChildServer.StartAsync(
            command[0],
            command[1..],
            variables,
            Path.Combine(home, "ready.json"),
            cancellationToken
        );
        lock (_processes)
        {
            _processes.Add(process);
        }

        var endpoint = new S3Endpoint(process.Url, AccessKey, SecretKey, Region, Bucket) { Trust = Certificate?.Trust };
        return new ScaleServer(process, endpoint) { Host = host, Data = Path.Combine(home, "data") };
    }
}
