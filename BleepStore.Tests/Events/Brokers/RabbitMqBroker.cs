using System.Globalization;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Events.Brokers;

/// <summary>Debian's rabbitmq-server with a private Erlang port mapper (epmd). Events are read with pika.</summary>
internal sealed class RabbitMqBroker : IBroker
{
    private const string Program = "/usr/lib/rabbitmq/bin/rabbitmq-server";

    private readonly TemporaryDirectory _data = new();
    private readonly int _port = TestPorts.Allocate();
    private readonly int _tlsPort = TestPorts.Allocate();
    private readonly int _namesPort = TestPorts.Allocate();
    private readonly int _nodePort = TestPorts.Allocate();
    private readonly DaemonProcess _names;
    private DaemonProcess _process;

    private RabbitMqBroker()
    {
        File.WriteAllText(
            _data.Join("rabbitmq.conf"),
            $"""
            listeners.tcp.1 = 127.0.0.1:{_port}
            listeners.ssl.1 = 127.0.0.1:{_tlsPort}
            ssl_options.cacertfile = {Authority.CaFile}
            ssl_options.certfile = {Authority.ServerCertificateFile}
            ssl_options.keyfile = {Authority.ServerKeyFile}
            ssl_options.verify = verify_peer
            ssl_options.fail_if_no_peer_cert = true
            default_permissions.configure = .*
            default_permissions.write = ^(?!restricted)
            default_permissions.read = ^(?!restricted)
            max_message_size = 1048576
            disk_free_limit.absolute = 50MB
            log.console = true
            log.file = false

            """
        );
        File.WriteAllText(_data.Join("enabled_plugins"), "[].");
        _names = new DaemonProcess(new ToolCommand("epmd", "-port", Text(_namesPort), "-address", "127.0.0.1"));
        _process = Launch();
    }

    public string Url => $"amqp://guest:guest@127.0.0.1:{_port}";

    public string TlsUrl => $"amqps://guest:guest@127.0.0.1:{_tlsPort}";

    public TestAuthority Authority { get; } = new();

    public static async Task<RabbitMqBroker> StartAsync(CancellationToken cancellationToken)
    {
        if (!File.Exists(Program))
            TestRequirement.Missing($"{Program} was not found. Install the rabbitmq-server package.");
        if (!Directory.Exists("/usr/lib/python3/dist-packages/pika"))
            TestRequirement.Missing("The Python module pika was not found. Install the python3-pika package.");
        var broker = new RabbitMqBroker();
        await broker._process.WaitForPortAsync(broker._port, cancellationToken);
        return broker;
    }

    public IReadOnlyDictionary<string, string> SettingsFor(string name) =>
        new Dictionary<string, string>
        {
            ["url"] = Url,
            ["exchange"] = name,
            ["queue"] = name,
        };

    public Task<IReadOnlyList<ReceivedEvent>> ReadAsync(string name, CancellationToken cancellationToken) =>
        PythonReader.ReadAsync("read_rabbitmq.py", cancellationToken, Text(_port), name);

    /// <summary>Runs rabbitmqctl.</summary>
    public Task ControlAsync(CancellationToken cancellationToken, params string[] arguments) =>
        ToolProcess.RunSuccessfullyAsync(
            new ToolCommand("/usr/lib/rabbitmq/bin/rabbitmqctl", arguments)
            {
                Environment = new Dictionary<string, string>
                {
                    ["HOME"] = _data.Path,
                    ["RABBITMQ_NODENAME"] = $"test{_port}@localhost",
                    ["ERL_EPMD_PORT"] = Text(_namesPort),
                    ["RABBITMQ_CONF_ENV_FILE"] = _data.Join("none"),
                    ["RABBITMQ_CTL_ERL_ARGS"] = "-kernel inet_dist_use_interface {127,0,0,1} +S 1:1 +sbwt none",
                },
            },
            cancellationToken
        );

    public async Task KillAsync() => await _process.DisposeAsync();

    public async Task RestartAsync(CancellationToken cancellationToken)
    {
        _process = Launch();
        await _process.WaitForPortAsync(_port, cancellationToken);
    }

    public async ValueTask DisposeAsync()
    {
        await _process.DisposeAsync();
        await _names.DisposeAsync();
        _data.Dispose();
        Authority.Dispose();
    }

    private static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);

    private DaemonProcess Launch() =>
        new(
            new ToolCommand(Program)
            {
                WorkingDirectory = _data.Path,
                Environment = new Dictionary<string, string>
                {
                    ["HOME"] = _data.Path,
                    ["RABBITMQ_NODENAME"] = $"test{_port}@localhost",
                    ["RABBITMQ_NODE_IP_ADDRESS"] = "127.0.0.1",
                    ["RABBITMQ_NODE_PORT"] = Text(_port),
                    ["RABBITMQ_DIST_PORT"] = Text(_nodePort),
                    ["ERL_EPMD_PORT"] = Text(_namesPort),
                    ["ERL_EPMD_ADDRESS"] = "127.0.0.1",
                    ["RABBITMQ_MNESIA_BASE"] = _data.Join("mnesia"),
                    ["RABBITMQ_LOG_BASE"] = _data.Join("log"),
                    ["RABBITMQ_PID_FILE"] = _data.Join("pid"),
                    ["RABBITMQ_ENABLED_PLUGINS_FILE"] = _data.Join("enabled_plugins"),
                    ["RABBITMQ_CONFIG_FILE"] = _data.Join("rabbitmq.conf"),
                    ["RABBITMQ_CONF_ENV_FILE"] = _data.Join("none"),
                    ["RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS"] =
                        "-kernel inet_dist_use_interface {127,0,0,1} +S 1:1 +sbwt none +sbwtdcpu none +sbwtdio none",
                    ["ERL_CRASH_DUMP"] = _data.Join("crash"),

                    // This makes the script exec the server instead of waiting for it.
                    ["RUNNING_UNDER_SYSTEMD"] = "true",
                },
            }
        );
}
