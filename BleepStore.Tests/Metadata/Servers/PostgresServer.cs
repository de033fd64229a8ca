using System.Globalization;
using BleepStore.Tests.Events.Brokers;
using BleepStore.Tests.Processes;

namespace BleepStore.Tests.Metadata.Servers;

/// <summary>Debian's PostgreSQL, with a database that goes away with it.</summary>
internal sealed class PostgresServer : IAsyncDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("bleepstore-postgres-").FullName;
    private readonly string _programs;
    private readonly bool _isDurable;
    private DaemonProcess? _process;

    private PostgresServer(string programs, bool isDurable) => (_programs, _isDurable) = (programs, isDurable);

    public int Port { get; } = TestPorts.Allocate();

    public string ConnectionString => string.Create(CultureInfo.InvariantCulture, $"Host=127.0.0.1;Port={Port};Username=bleep;Database=postgres");

    /// <summary>Makes a database and starts its server.</summary>
    /// <param name="isDurable">False for tests that kill no database.</param>
    /// <param name="cancellationToken">Ends the attempt.</param>
    public static async Task<PostgresServer> StartAsync(bool isDurable, CancellationToken cancellationToken)
    {
        var programs = Directory.Exists("/usr/lib/postgresql") ? Directory.GetDirectories("/usr/lib/postgresql").Select(version => Path.Combine(version, "bin")).LastOrDefault() : null;
        if (programs is null)
            TestRequirement.Missing("/usr/lib/postgresql was not found. Install the postgresql package.");
        var server = new PostgresServer(programs!, isDurable);
        if (Environment.IsPrivilegedProcess)
            await ToolProcess.RunSuccessfullyAsync(new ToolCommand("chown", ["postgres", server._directory]), cancellationToken);
        await ToolProcess.RunSuccessfullyAsync(
            server.Command("initdb", ["-D", server.Database, "-U", "bleep", "-A", "trust", "-E", "UTF8", "--locale=C", "--no-sync"]), cancellationToken);
        await server.RestartAsync(cancellationToken);
        return server;
    }

    public async Task KillAsync()
    {
        if (_process is not null)
            await _process.DisposeAsync();
        _process = null;
    }

    public async Task RestartAsync(CancellationToken cancellationToken)
    {
        await KillAsync();
        var port = Port.ToString(CultureInfo.InvariantCulture);
        // What is left of a killed server has to end first.
        for (var attempt = 0; ; attempt++)
        {
            _process = new DaemonProcess(Command(
                "postgres", ["-D", Database, "-h", "127.0.0.1", "-p", port, "-k", _directory, "-c", _isDurable ? "fsync=on" : "fsync=off", "-c", "max_connections=300"]));
            try
            {
                await _process.WaitUntilAsync(
                    async () => (await ToolProcess.RunAsync(Command("pg_isready", ["-h", "127.0.0.1", "-p", port]), cancellationToken)).ExitCode == 0, cancellationToken);
                return;
            }
            catch (InvalidOperationException) when (attempt < 20)
            {
                await _process.DisposeAsync();
                await Task.Delay(200, cancellationToken);
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await KillAsync();
        Directory.Delete(_directory, recursive: true);
    }

    private string Database => Path.Combine(_directory, "db");

    // PostgreSQL refuses to run as root.
    private ToolCommand Command(string program, string[] arguments)
        => Environment.IsPrivilegedProcess
            ? new ToolCommand("setpriv", ["--reuid=postgres", "--regid=postgres", "--init-groups", Path.Combine(_programs, program), .. arguments]) { WorkingDirectory = _directory }
            : new ToolCommand(Path.Combine(_programs, program), arguments) { WorkingDirectory = _directory };
}
