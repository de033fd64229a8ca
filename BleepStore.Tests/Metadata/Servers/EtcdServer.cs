using System.Globalization;
using BleepStore.Metadata.Etcd;
using BleepStore.Tests.Events.Brokers;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Metadata.Servers;

/// <summary>A real etcd with one member.</summary>
internal sealed class EtcdServer : IAsyncDisposable
{
    /// <summary>Debian 12's etcd 3.4, which the fixed version on the PATH hides.</summary>
    public const string OldProgram = "/usr/bin/etcd";

    private readonly string _directory = Directory.CreateTempSubdirectory("bleepstore-etcd-").FullName;
    private readonly DaemonProcess _process;

    private EtcdServer(string scheme, string[] flags, string program)
    {
        Endpoint = new UriBuilder(Url(TestPorts.Allocate())) { Scheme = scheme }.Uri;
        var peer = Url(TestPorts.Allocate());
        _process = new DaemonProcess(
            new ToolCommand(
                program,
                [
                    "--name",
                    "test",
                    "--data-dir",
                    _directory,
                    "--listen-client-urls",
                    Text(Endpoint),
                    "--advertise-client-urls",
                    Text(Endpoint),
                    "--listen-peer-urls",
                    Text(peer),
                    "--initial-advertise-peer-urls",
                    Text(peer),
                    "--initial-cluster",
                    $"test={Text(peer)}",
                    "--log-level",
                    "error",
                    .. flags,
                ]
            )
        );
    }

    public Uri Endpoint { get; }

    /// <summary>Starts etcd with its default limits. No test cuts its power, so it skips fsync.</summary>
    public static Task<EtcdServer> StartAsync() => StartAsync("http", ["--unsafe-no-fsync"]);

    /// <summary>Starts etcd with the settings that clusters need.</summary>
    public static Task<EtcdServer> StartForClusterAsync() => StartAsync("http", ["--max-request-bytes", "16777216"]);

    /// <summary>Starts etcd with client certificates required.</summary>
    public static Task<EtcdServer> StartWithTlsAsync(string authority, string certificate, string key) =>
        StartAsync(
            "https",
            ["--client-cert-auth", "--trusted-ca-file", authority, "--cert-file", certificate, "--key-file", key]
        );

    /// <summary>Starts etcd with additional flags.</summary>
    public static Task<EtcdServer> StartWithAsync(params string[] flags) =>
        StartAsync("http", ["--unsafe-no-fsync", "--heartbeat-interval=10", "--election-timeout=100", .. flags]);

    /// <summary>Starts <see cref="OldProgram"/>.</summary>
    public static async Task<EtcdServer> StartOldAsync()
    {
        await RequireOldAsync();
        return await StartAsync("http", ["--unsafe-no-fsync", "--max-request-bytes=16777216"], OldProgram);
    }

    /// <summary>Skips the test unless <see cref="OldProgram"/> can return stale reads. Returns the warning that it must cause.</summary>
    public static async Task<string> RequireOldAsync()
    {
        var warning = File.Exists(OldProgram) ? await FindVersionWarningAsync(OldProgram) : null;
        if (warning is null)
            TestRequirement.Missing($"{OldProgram} must be an outdated etcd. Install Debian 12's etcd-server package.");
        return warning!;
    }

    /// <summary>Skips the test unless the etcd on the PATH is a recommended version.</summary>
    public static async Task RequireFixedAsync()
    {
        TestRequirement.Program("etcd", "the etcd-server");
        if (await FindVersionWarningAsync() is not null)
            TestRequirement.Missing("The etcd on the PATH is outdated. Run ./test.sh, which installs a fixed version.");
    }

    /// <summary>Returns the warning that the installed etcd must cause, or null if it is a fixed version.</summary>
    public static async Task<string?> FindVersionWarningAsync(string program = "etcd")
    {
        var output = (
            await ToolProcess.RunSuccessfullyAsync(
                new ToolCommand(program, "--version"),
                TestContext.Current.CancellationToken
            )
        ).StandardOutput;
        return EtcdVersions.FindWarning([output.Split('\n')[0].Split(' ')[^1]]);
    }

    /// <summary>Runs etcdctl with space-separated arguments and returns its output.</summary>
    public async Task<string> ControlAsync(string arguments)
    {
        TestRequirement.Program("etcdctl", "the etcd-client");
        var command = new ToolCommand(
            "etcdctl",
            ["--endpoints", Text(Endpoint), "--dial-timeout=60s", "--command-timeout=60s", .. arguments.Split(' ')]
        );
        return (await ToolProcess.RunSuccessfullyAsync(command, TestContext.Current.CancellationToken)).StandardOutput;
    }

    /// <summary>Enables authentication, and returns a user who may read and write only the prefix. The password of root is <c>pw</c>.</summary>
    public async Task<EtcdUser> RestrictAsync(string prefix)
    {
        await ControlAsync("user add root:pw");
        await ControlAsync("user add store:pw");
        await ControlAsync("role add store");
        await ControlAsync($"role grant-permission store --prefix=true readwrite {prefix}");
        await ControlAsync("user grant-role store store");
        await ControlAsync("auth enable");
        return new EtcdUser("store", "pw");
    }

    private static async Task<EtcdServer> StartAsync(string scheme, string[] flags, string program = "etcd")
    {
        TestRequirement.Program("etcd", "the etcd-server");
        var server = new EtcdServer(scheme, flags, program);
        await server._process.WaitForPortAsync(server.Endpoint.Port, CancellationToken.None);
        return server;
    }

    /// <summary>Sends a signal to the etcd process.</summary>
    public void Send(int signal) => _process.Send(signal);

    public async ValueTask DisposeAsync()
    {
        await _process.DisposeAsync();
        Directory.Delete(_directory, recursive: true);
    }

    private static Uri Url(int port) => new(string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{port}"));

    private static string Text(Uri url) => url.GetLeftPart(UriPartial.Authority);
}
