using System.Globalization;
using BleepStore.Api.CommandLine;
using BleepStore.Provisioning.Startup;
using BleepStore.Tests.Faults.Crash;
using BleepStore.Tests.Faults.Replication;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Maintenance.Tiering;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Faults.Tiering;

/// <summary>A server process whose tier <c>warm</c> is a directory, and the commands of its operator. Its day lasts 100 ms.</summary>
internal sealed class TieredSite : IAsyncDisposable
{
    private readonly TemporaryDirectory _home = new();
    private readonly int _port = TestPorts.Allocate();
    private ServerProcess? _server;

    public TieredSite()
    {
        Bucket = new SiteBucket(
            new CrashClient
            {
                Endpoint = new Uri(string.Create(CultureInfo.InvariantCulture, $"http://127.0.0.1:{_port}")),
            }
        );
        Settings = new(StringComparer.Ordinal)
        {
            ["data"] = PathOf("data"),
            ["server.port"] = _port.ToString(CultureInfo.InvariantCulture),
            ["server.admin_port"] = TestPorts.Allocate().ToString(CultureInfo.InvariantCulture),
            ["logging.access_log"] = "false",
            ["lifecycle.day"] = "100ms",
            ["storage.min_free"] = "0",
            ["storage.delete_grace_period"] = "0",
            ["storage.orphan_quarantine"] = "0",
            ["storage.tiers.0.name"] = "warm",
            ["storage.tiers.0.classes.0"] = "STANDARD_IA",
            ["storage.tiers.0.backend"] = "local",
            ["storage.tiers.0.local.root_dir"] = PathOf("warm"),
        };
    }

    public SiteBucket Bucket { get; }

    /// <summary>The configuration for the next start.</summary>
    public Dictionary<string, string> Settings { get; }

    /// <summary>Another build for the server and the commands, or null for this one.</summary>
    public string? Executable { get; init; }

    public ServerProcess Server => _server ?? throw new InvalidOperationException("The server has not been started.");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private Dictionary<string, string> Variables =>
        Settings.ToDictionary(
            setting => "BLEEPSTORE__" + setting.Key.Replace(".", "__", StringComparison.Ordinal).ToUpperInvariant(),
            setting => setting.Value,
            StringComparer.Ordinal
        );

    /// <summary>Returns a directory, which it creates if necessary.</summary>
    public string PathOf(string name) => Directory.CreateDirectory(_home.Join(name)).FullName;

    /// <summary>Counts the blobs that have a file of their own in a directory.</summary>
    public int CountLargeBlobs(string name) =>
        Directory.GetDirectories(PathOf(name), "??").Sum(folder => Directory.GetFiles(folder).Length);

    /// <summary>Copies the directories and the storage settings of a stopped site. A tier at a provider is then shared.</summary>
    public void CopyFrom(TieredSite original)
    {
        foreach (
            var directory in Directory
                .GetDirectories(original._home.Path)
                .Where(path => Path.GetFileName(path) is not ("run" or "backups"))
        )
        {
            TestDeployment.CopyDirectory(directory, PathOf(Path.GetFileName(directory)));
        }

        foreach (
            var (key, value) in original.Settings.Where(setting =>
                !setting.Key.StartsWith("server.", StringComparison.Ordinal)
            )
        )
        {
            Settings[key] = value.Replace(original._home.Path, _home.Path, StringComparison.Ordinal);
        }
    }

    /// <summary>Starts the server without waiting for it.</summary>
    /// <param name="crashAt">The step at which it kills itself, with the number of the hit.</param>
    public void Launch(string? crashAt = null)
    {
        var environment = new Dictionary<string, string?>(StringComparer.Ordinal)
        {
            ["BLEEPSTORE__METADATA__SQLITE__PATH"] = null,
            ["BLEEPSTORE__STORAGE__LOCAL__ROOT_DIR"] = null,
            [ProcessCrashPoints.Variable] = crashAt,
        };
        foreach (var (name, value) in Variables)
        {
            environment[name] = value;
        }

        var options = new ServerProcessOptions
        {
            DataDirectory = PathOf("run"),
            Executable = Executable ?? RepositoryPaths.ServerExecutable,
            Port = _port,
            Environment = environment,
        };
        _server?.Relaunch(_ => options);
        _server ??= ServerProcess.Launch(options);
    }

    public Task StartAsync(string? crashAt = null)
    {
        Launch(crashAt);
        return Server.WaitUntilReadyAsync(Token);
    }

    public Task SetRulesAsync(params string[] rules) =>
        rules.Length > 0
            ? Bucket.PutDocumentAsync("?lifecycle", TransitionRules.Document(rules))
            : Bucket.Client.SendAsync("DELETE", $"/{CrashClient.Bucket}?lifecycle", [], Token);

    public async Task<(int ExitCode, string Output)> TryRunAsync(params string[] arguments)
    {
        if (Executable is not null)
        {
            var command = new ToolCommand(Executable, arguments)
            {
                Environment = Variables,
                WorkingDirectory = PathOf("run"),
            };
            var result = await ToolProcess.RunAsync(command, Token);
            return (result.ExitCode, result.StandardOutput + result.StandardError);
        }

        await using var output = new StringWriter();
        return (await CommandLineApp.RunAsync(arguments, Variables, output, output), output.ToString());
    }

    /// <summary>Runs a command that must succeed, and returns its output.</summary>
    public async Task<string> RunAsync(params string[] arguments)
    {
        var (exitCode, output) = await TryRunAsync(arguments);
        exitCode.ShouldBe(
            ExitCodes.Success,
            $"bleepstore {string.Join(' ', arguments)}\n{output}\n{Server.Log.Tail(15)}"
        );
        return output;
    }

    /// <summary>Recalls a whole tier, and waits until the command says that the tier can be removed.</summary>
    public Task EmptyAsync(string tier) =>
        TestTimeout.UntilAsync(
            async () =>
                (await RunAsync("tier", "recall", tier, "--abort-uploads")).Contains(
                    "You can remove it",
                    StringComparison.Ordinal
                ),
            $"tier {tier} to be removable"
        );

    public async Task RestartWithoutTiersAsync()
    {
        (await Server.StopAsync(Token)).ShouldBe(ExitCodes.Success);
        RemoveTiers();
        await StartAsync();
    }

    public void RemoveTiers() =>
        Settings
            .Keys.Where(key => key.StartsWith("storage.tiers.", StringComparison.Ordinal))
            .ToList()
            .ForEach(key => Settings.Remove(key));

    public async ValueTask DisposeAsync()
    {
        Bucket.Client.Dispose();
        await (_server?.DisposeAsync() ?? ValueTask.CompletedTask);
        _home.Dispose();
    }
}
