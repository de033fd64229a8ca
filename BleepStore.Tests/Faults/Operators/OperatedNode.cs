using BleepStore.Admin.Disks;
using BleepStore.Admin.Routes;
using BleepStore.Api.CommandLine;
using BleepStore.Cli.Disks;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Faults.Operators;

/// <summary>A server process on a <see cref="DriveBay"/>, with its configuration and the commands that an operator has.</summary>
/// <param name="directory">A directory outside the drives, for the server's ready file.</param>
internal sealed class OperatedNode(DriveBay bay, string directory) : IAsyncDisposable
{
    private const string AdminToken = "operator-fault-run-token";

    private readonly HttpClient _admin = CreateAdminClient();
    private ServerProcess? _server;

    public DriveBay Bay => bay;

    /// <summary>The drives in <c>storage.disks</c>. A change takes effect at the next start.</summary>
    public List<string> Disks { get; } = [];

    /// <summary>The value of <c>storage.code</c>. A change takes effect at the next start.</summary>
    public string? Code { get; set; }

    public ServerProcess Server => _server ?? throw new InvalidOperationException("The server has not been started.");

    public string Log => _server is null ? "" : TailOf(_server);

    /// <summary>The addresses of the running server, or null while it is down.</summary>
    public Endpoints? Endpoints { get; private set; }

    public Dictionary<string, string?> Configuration =>
        new(StringComparer.Ordinal)
        {
            ["BLEEPSTORE__DATA"] = bay.PathOf(DriveBay.Metadata),
            ["BLEEPSTORE__METADATA__SQLITE__PATH"] = null,
            ["BLEEPSTORE__STORAGE__LOCAL__ROOT_DIR"] = null,
            ["BLEEPSTORE__SERVER__ADMIN_PORT"] = "0",
            ["BLEEPSTORE__SERVER__ADMIN_TOKEN"] = AdminToken,
            ["BLEEPSTORE__LOGGING__ACCESS_LOG"] = "false",
            ["BLEEPSTORE__STORAGE__DISKS"] = string.Join(',', Disks.Select(bay.PathOf)),
            ["BLEEPSTORE__STORAGE__CODE"] = Code,
            ["BLEEPSTORE__STORAGE__MIN_FREE"] = "4MiB",
        };

    /// <summary>Returns the end of a server's log, without the audit events of the load.</summary>
    public static string TailOf(ServerProcess server) =>
        string.Join(
            '\n',
            server.Log.Lines.Where(line => !line.Contains("BleepStore.Audit", StringComparison.Ordinal)).TakeLast(25)
        );

    public static HttpClient CreateAdminClient() =>
        new() { Timeout = TestTimeout.Limit, DefaultRequestHeaders = { Authorization = new("Bearer", AdminToken) } };

    /// <summary>Starts the server with the current configuration.</summary>
    /// <param name="variables">Additional environment variables.</param>
    public async Task StartAsync(Dictionary<string, string?>? variables = null)
    {
        var options = new ServerProcessOptions
        {
            DataDirectory = directory,
            Environment = Configuration.Concat(variables ?? []).ToDictionary(StringComparer.Ordinal),
        };
        _server?.Relaunch(_ => options);
        _server ??= ServerProcess.Launch(options);
        await _server.WaitUntilReadyAsync(CancellationToken.None);
        Endpoints = new Endpoints(_server.S3Url, _server.AdminUrl!);
    }

    public async Task StopAsync(bool isKilled)
    {
        Server.HasExited.ShouldBeFalse("The server exited by itself.");
        Endpoints = null;
        if (isKilled)
        {
            await Server.KillAsync(CancellationToken.None);
        }
        else
        {
            (await Server.StopAsync(CancellationToken.None)).ShouldBe(
                ExitCodes.Success,
                "The exit code after SIGTERM."
            );
        }
    }

    /// <summary>Waits for a server that was made to crash.</summary>
    public async Task WaitForCrashAsync()
    {
        await Server.WaitForExitAsync(TestTimeout.Limit, CancellationToken.None);
        Endpoints = null;
    }

    /// <summary>Suspends the server while <paramref name="copy"/> runs, so that the copy shows all drives at the same instant.</summary>
    public async Task SnapshotAsync(Func<Task> copy)
    {
        ProcessSignal.Send(Server.Id, ProcessSignal.Stop);
        await copy();
        ProcessSignal.Send(Server.Id, ProcessSignal.Continue);
    }

    public async Task<DisksView> ReadStatusAsync() =>
        ClientJson.Parse<DisksView>(
            await _admin.GetStringAsync(new Uri(Server.AdminUrl!, "/admin/disks"), CancellationToken.None)
        );

    /// <summary>Polls the status until it satisfies a condition.</summary>
    public async Task<DisksView> WaitForStatusAsync(string description, Func<DisksView, bool> condition)
    {
        using var limit = new CancellationTokenSource(TestTimeout.Limit);
        using var poll = new PeriodicTimer(TimeSpan.FromMilliseconds(200));
        for (var status = await ReadStatusAsync(); ; status = await ReadStatusAsync())
        {
            if (condition(status))
            {
                return status;
            }

            limit.IsCancellationRequested.ShouldBeFalse(
                $"Timed out waiting for {description}:\n{DiskTable.Format(status)}"
            );
            await poll.WaitForNextTickAsync(CancellationToken.None);
        }
    }

    /// <summary>Runs a <c>bleepstore disk</c> command, which must succeed.</summary>
    public async Task RunAsync(params string[] arguments)
    {
        await using var output = new StringWriter();
        string[] timeout = arguments.Contains("--wait") ? ["--timeout", "100s"] : [];
        var exitCode = await CommandLineApp.RunAsync(
            ["disk", .. arguments, .. timeout, "--url", Server.AdminUrl!.ToString()],
            new Dictionary<string, string>(),
            output,
            output
        );
        exitCode.ShouldBe(ExitCodes.Success, $"bleepstore disk {string.Join(' ', arguments)}\n{output}");
    }

    public async ValueTask DisposeAsync()
    {
        _admin.Dispose();
        await (_server?.DisposeAsync() ?? ValueTask.CompletedTask);
    }
}

/// <summary>The addresses of a running server.</summary>
internal sealed record Endpoints(Uri S3, Uri Admin);
