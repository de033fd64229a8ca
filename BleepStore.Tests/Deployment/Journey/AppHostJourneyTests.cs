using System.Diagnostics;
using System.Net;
using System.Net.NetworkInformation;
using Amazon.S3;
using BleepStore.Aspire.Client;
using BleepStore.Configuration.Sources;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Deployment.Journey;

/// <summary>Runs the journey with the README's first command. The Windows and macOS workflows run this class, so it must stay portable.</summary>
[Part(Parts.Integrations)]
public sealed class AppHostJourneyTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_default_graph_keeps_its_objects_through_a_backup_and_a_restart()
    {
        using var home = new TemporaryDirectory();
        await using var store = new AppHostStore(home.Path);
        await store.StartAsync();

        await FirstJourney.RunAsync(store, home.Join("back ups"));
    }

    private sealed class AppHostStore(string home) : IJourneyStore, IAsyncDisposable
    {
        private static readonly string Executable = Path.Join(
            RepositoryPaths.Root,
            "BleepStore.AppHost",
            "bin",
            RepositoryPaths.Configuration,
            "net11.0",
            OperatingSystem.IsWindows() ? "BleepStore.AppHost.exe" : "BleepStore.AppHost"
        );

        private readonly IPEndPoint _s3 = new(IPAddress.Loopback, TestPorts.Allocate());
        private readonly IPEndPoint _admin = new(IPAddress.Loopback, TestPorts.Allocate());
        private Process? _process;

        public AmazonS3Client CreateClient() =>
            new EndpointS3Client(
                ServerProcess.AccessKey,
                ServerProcess.SecretKey,
                new EndpointS3Config(new Uri($"http://{_s3}"), ServerProcess.Region)
            );

        public async Task<string> RunCommandAsync(params string[] arguments)
        {
            var command = new ToolCommand(RepositoryPaths.ServerExecutable, [.. arguments, "--url", $"http://{_admin}"])
            {
                WorkingDirectory = home,
                Environment = EnvironmentSettings.GetProcessVariables(),
            };
            return (await ToolProcess.RunSuccessfullyAsync(command, Token)).StandardOutput;
        }

        public async Task StartAsync()
        {
            string[] arguments =
            [
                FormattableString.Invariant($"--s3:port={_s3.Port}"),
                FormattableString.Invariant($"--admin:port={_admin.Port}"),
                "--dashboard:port=0",
                $"--data:directory={Path.Join(home, "data")}",
            ];
            var command = new ProcessStartInfo(Executable, arguments)
            {
                WorkingDirectory = RepositoryPaths.Root,
                UseShellExecute = false,
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            };
            foreach (var (name, value) in TestMachine.CreateDeadProxy())
                command.Environment[name] = value;

            var log = new ProcessLog();
            var process = Process.Start(command).ShouldNotBeNull();
            _process = process;
            process.OutputDataReceived += (_, line) => log.AddOutput(line.Data ?? "");
            process.ErrorDataReceived += (_, line) => log.AddError(line.Data ?? "");
            process.BeginOutputReadLine();
            process.BeginErrorReadLine();

            await TestTimeout.UntilAsync(() => IsRunning() || process.HasExited, "the AppHost's summary");
            IsRunning().ShouldBeTrue(log.ToString());

            bool IsRunning() => log.ToString().Contains("BleepStore is running", StringComparison.Ordinal);
        }

        public async Task RestartAsync()
        {
            await DisposeAsync();
            await StartAsync();
        }

        public async ValueTask DisposeAsync()
        {
            using var process = _process;
            _process = null;
            if (process is null || process.HasExited)
            {
                return;
            }

            // Windows cannot send Ctrl-C to one process.
            if (OperatingSystem.IsWindows())
            {
                process.Kill(entireProcessTree: true);
            }
            else
            {
                ProcessSignal.Send(process.Id, ProcessSignal.Terminate);
            }

            await TestTimeout.UntilAsync(() => process.HasExited && !IsServing(), "the end of the server");
        }

        private bool IsServing() =>
            IPGlobalProperties
                .GetIPGlobalProperties()
                .GetActiveTcpListeners()
                .Any(listener => listener.Port == _s3.Port || listener.Port == _admin.Port);
    }
}
