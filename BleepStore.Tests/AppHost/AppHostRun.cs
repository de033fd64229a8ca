using System.Diagnostics;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.AppHost;

/// <summary>
/// Runs the built AppHost as a process, behind a dead proxy. All descendants inherit an environment variable, which identifies leftover processes.
/// </summary>
internal sealed class AppHostRun : IDisposable
{
    private const string Mark = "BLEEPSTORE_TEST_RUN";

    private readonly string _mark = $"{Mark}={Path.GetRandomFileName()}";
    private readonly Process _process;

    private AppHostRun(IEnumerable<string> arguments, IReadOnlyDictionary<string, string> variables)
    {
        var program = Path.Combine(
            RepositoryPaths.Root,
            "BleepStore.AppHost",
            "bin",
            RepositoryPaths.Configuration,
            "net11.0",
            "BleepStore.AppHost"
        );
        var command = new ProcessStartInfo(program, arguments)
        {
            WorkingDirectory = RepositoryPaths.Root,
            UseShellExecute = false,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach (var (name, value) in TestMachine.CreateDeadProxy().Concat(variables))
            command.Environment[name] = value;

        command.Environment[Mark] = _mark[(Mark.Length + 1)..];
        _process = Process.Start(command)!;
        _process.OutputDataReceived += (_, line) => Log.AddOutput(line.Data ?? "");
        _process.ErrorDataReceived += (_, line) => Log.AddError(line.Data ?? "");
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public ProcessLog Log { get; } = new();

    public int ExitCode => _process.ExitCode;

    public static AppHostRun Start(params string[] arguments) => new(arguments, new Dictionary<string, string>());

    public static AppHostRun Start(IReadOnlyDictionary<string, string> variables, params string[] arguments) =>
        new(arguments, variables);

    public void Signal(int signal) => ProcessSignal.Send(_process.Id, signal);

    /// <summary>Waits until the AppHost exits and its output has been read.</summary>
    public async Task ExitedAsync()
    {
        var cancellationToken = TestContext.Current.CancellationToken;
        await _process.WaitForExitAsync(cancellationToken).WaitAsync(TestTimeout.Limit, cancellationToken);
    }

    /// <summary>Waits until all descendant processes have exited.</summary>
    public async Task NothingIsLeftAsync()
    {
        foreach (var processId in Below())
        {
            try
            {
                using var process = Process.GetProcessById(processId);
                await process
                    .WaitForExitAsync(TestContext.Current.CancellationToken)
                    .WaitAsync(TestTimeout.Limit, TestContext.Current.CancellationToken);
            }
            catch (ArgumentException)
            {
                // The process has already exited.
            }
        }

        Below().ShouldBeEmpty(Log.ToString());
    }

    public void Dispose()
    {
        foreach (var processId in Below())
            ProcessSignal.Send(processId, ProcessSignal.Kill);

        _process.Dispose();
    }

    private int[] Below() =>
        [
            .. Directory
                .EnumerateDirectories("/proc")
                .Select(path => int.TryParse(Path.GetFileName(path), out var id) ? id : 0)
                .Where(id => id > 0 && ReadEnvironment(id).Contains(_mark, StringComparison.Ordinal)),
        ];

    private static string ReadEnvironment(int processId)
    {
        try
        {
            return File.ReadAllText($"/proc/{processId}/environ");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return "";
        }
    }
}
