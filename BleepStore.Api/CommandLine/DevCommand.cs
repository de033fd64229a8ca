using System.CommandLine;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using BleepStore.Api.Hosting;
using BleepStore.Cli;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Metadata.Files;
using BleepStore.Provisioning.Startup;
using BleepStore.WebConsole;

namespace BleepStore.Api.CommandLine;

/// <summary>The <c>dev</c> command, which runs a multi-node development cluster in one process.</summary>
internal sealed class DevCommand(CommandBuilder cli)
{
    private const int PortsPerNode = 10;
    private const int ClusterPorts = 3;
    private const int MaxDatabaseNodes = 32;

    private readonly Option<int> _nodes = new("--nodes")
    {
        Description = $"Number of nodes: 1, 3, 5 or 7, or up to {MaxDatabaseNodes} with --postgres",
        HelpName = "N",
        DefaultValueFactory = _ => 3,
    };
    private readonly Option<string?> _postgres = new("--postgres")
    {
        Description =
            "Keep the metadata in this PostgreSQL database instead of using Raft. Each data directory gets its own schema",
        HelpName = "URL",
    };
    private readonly Option<string> _data = new("--data")
    {
        Description = "Parent directory for the nodes' data directories",
        HelpName = "DIR",
        DefaultValueFactory = _ => "./data-dev",
    };
    private readonly Option<int> _port = new("--port")
    {
        Description = "S3 port of the first node; the port increases by 10 for each additional node",
        HelpName = "PORT",
        DefaultValueFactory = _ => 9000,
    };

    public Command Create() =>
        cli.Create(
            "dev",
            "Run a local development cluster until Ctrl-C. Requires etcd or --postgres.",
            [_nodes, _postgres, _data, _port],
            (parsed, cancellationToken) =>
                RunAsync(
                    parsed.GetValue(_nodes),
                    parsed.GetValue(_postgres),
                    parsed.GetValue(_data)!,
                    parsed.GetValue(_port),
                    cancellationToken
                )
        );

    private async Task<int> RunAsync(
        int nodes,
        string? postgres,
        string data,
        int port,
        CancellationToken cancellationToken
    )
    {
        if (postgres is null ? nodes is not (1 or 3 or 5 or 7) : nodes is < 1 or > MaxDatabaseNodes)
        {
            throw new ConfigurationException(
                $"--nodes {nodes}: must be 1, 3, 5 or 7, or from 1 to {MaxDatabaseNodes} with --postgres."
            );
        }

        // Starting these nodes with a database would begin a conversion.
        if (postgres is not null && Directory.Exists(Path.Join(data, Name(0), "cluster", "etcd")))
        {
            throw new ConfigurationException(
                $"{data} holds a Raft cluster. With --postgres, choose another --data directory."
            );
        }

        using var signals = new StopSignals(cancellationToken);
        var secret = ReadSecret(Path.GetFullPath(data));
        var servers = new List<ServerHost>();
        try
        {
            servers.AddRange(
                await Task.WhenAll(
                    Enumerable
                        .Range(0, nodes)
                        .Select(node =>
                            StartAsync(node, nodes, postgres, Path.GetFullPath(data), port, secret, signals.Stop)
                        )
                )
            );
            foreach (var server in servers)
            {
                var hasConsole = server.Services.GetRequiredService<ConsoleAddresses>().IsEnabled;
                var admin = hasConsole ? "console and admin API" : "admin API";
                await cli.Output.WriteLineAsync(
                    $"S3 on {server.S3Url}, {admin} on {server.AdminUrl}",
                    CancellationToken.None
                );
            }

            await signals.WaitAsync(CancellationToken.None);
            return ExitCodes.Success;
        }
        catch (OperationCanceledException) when (signals.Stop.IsCancellationRequested)
        {
            return ExitCodes.Success;
        }
        finally
        {
            await Task.WhenAll(servers.Select(server => server.StopAsync(signals.Abort)));
            foreach (var server in servers)
            {
                await server.DisposeAsync();
            }
        }
    }

    private Task<ServerHost> StartAsync(
        int node,
        int nodes,
        string? postgres,
        string data,
        int port,
        string secret,
        CancellationToken cancellationToken
    )
    {
        var first = port + (node * PortsPerNode);
        var values = new Dictionary<string, string>(cli.Environment, StringComparer.Ordinal)
        {
            ["BLEEPSTORE__DATA"] = Path.Join(data, Name(node)),
            ["BLEEPSTORE__SERVER__PORT"] = Text(first),
            ["BLEEPSTORE__SERVER__ADMIN_PORT"] = Text(first + 1),
            ["BLEEPSTORE__CLUSTER__ENABLED"] = "true",
            ["BLEEPSTORE__CLUSTER__NODE_ID"] = Name(node),
            ["BLEEPSTORE__CLUSTER__SECRET"] = secret,
            ["BLEEPSTORE__CLUSTER__BIND_ADDR"] = "127.0.0.1",
            [EnvironmentSettings.NewClusterVariable] = "true",
        };
        if (postgres is not null)
        {
            // The secret is unique to the data directory, so deleting that directory starts a new store.
            values["BLEEPSTORE__METADATA__ENGINE"] = "postgres";
            values["BLEEPSTORE__METADATA__POSTGRES__CONNECTION_STRING"] = postgres;
            values.TryAdd(
                "BLEEPSTORE__METADATA__POSTGRES__SCHEMA",
                "bleepstore_dev_" + Convert.ToHexStringLower(SHA256.HashData(Encoding.ASCII.GetBytes(secret)), 0, 4)
            );
        }

        for (var peer = 0; peer < nodes; peer++)
        {
            values[string.Create(CultureInfo.InvariantCulture, $"BLEEPSTORE__CLUSTER__PEERS__{peer}__ID")] = Name(peer);
            values[string.Create(CultureInfo.InvariantCulture, $"BLEEPSTORE__CLUSTER__PEERS__{peer}__ADDR")] =
                $"127.0.0.1:{Text(port + (peer * PortsPerNode) + ClusterPorts)}";
        }

        var flags = new Dictionary<string, SourcedValue>();
        var environment = new HostEnvironmentValues
        {
            Variables = values,
            Restart = RestartInputs.Of(file: null, values, flags),
        };
        return ServerHost.StartAsync(
            CommonOptions.Load(file: null, values, flags, cli.Errors),
            environment,
            cancellationToken
        );
    }

    // Later runs must use the same cluster secret, so save it in a file. The root key, which encrypts the stored credentials and keys, is
    // derived from the cluster secret.
    private static string ReadSecret(string data)
    {
        Directory.CreateDirectory(data);
        var path = Path.Join(data, "cluster.secret");
        if (!File.Exists(path))
        {
            using var file = MetadataFiles.CreatePrivate(path, FileShare.None);
            file.Write(Encoding.ASCII.GetBytes(Convert.ToHexStringLower(RandomNumberGenerator.GetBytes(32))));
        }

        return File.ReadAllText(path).Trim();
    }

    private static string Name(int node) => "n" + Text(node + 1);

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
}
