using System.Runtime.Versioning;
using System.ServiceProcess;
using BleepStore.Cli;
using BleepStore.Common;
using BleepStore.Provisioning.Startup;
using Microsoft.Extensions.Hosting.WindowsServices;

namespace BleepStore.Api.CommandLine;

/// <summary>
/// Runs a command under the Windows service control manager. A service has no console and starts in the system directory, so this class
/// changes to the directory of the configuration file and writes all output to a log file there.
/// </summary>
[SupportedOSPlatform("windows")]
internal static class WindowsService
{
    private static readonly TaskCompletionSource Ready = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>True if the service control manager started this process.</summary>
    public static bool IsCurrentProcess => WindowsServiceHelpers.IsWindowsService();

    /// <summary>Reports that the server accepts requests. Has no effect outside a service.</summary>
    public static void NotifyReady() => Ready.TrySetResult();

    /// <summary>Runs the command until it ends or the service is stopped, and returns its exit code.</summary>
    public static async Task<int> RunAsync(string[] arguments, IReadOnlyDictionary<string, string> environment)
    {
        var parsed = CommandLineApp
            .BuildRoot(new CommandBuilder(environment, TextWriter.Null, TextWriter.Null))
            .Parse(arguments);
        var file = parsed.GetResult("--config")?.Tokens is [var token, ..] ? token.Value : null;
        var fullPath = Path.GetFullPath(
            string.IsNullOrEmpty(file) ? "bleepstore.yaml" : file,
            AppContext.BaseDirectory
        );

        // Never create a directory for a mistyped path. The command reports the missing file in the log next to the executable.
        Environment.CurrentDirectory =
            Path.GetDirectoryName(fullPath) is { } directory && Directory.Exists(directory)
                ? directory
                : AppContext.BaseDirectory;
        await using var log = new RotatingLogFile(Path.GetFullPath(Path.Join("logs", "bleepstore.log")));
        await using var writer = new StreamWriter(log, leaveOpen: true) { AutoFlush = true };
        Console.SetOut(writer);
        Console.SetError(Console.Out);
        ConsoleLogging.RedirectedOutput = log;

        using var stop = new CancellationTokenSource();
        string[] resolved = string.IsNullOrEmpty(file)
            ? arguments
            : [.. arguments.Select(argument => WithFullPath(argument, file, fullPath))];
        var command = Task.Run(
            () =>
                CommandLineApp.RunUntilStoppedAsync(
                    resolved,
                    environment,
                    Console.Out,
                    Console.Error,
                    readAnswer: null,
                    stop.Token
                ),
            CancellationToken.None
        );
        using var control = new Control(command, stop);
        var dispatcher = Task.Factory.StartNew(
            () => ServiceBase.Run(control),
            CancellationToken.None,
            TaskCreationOptions.LongRunning,
            TaskScheduler.Default
        );
        var exitCode = await command;
        if (stop.IsCancellationRequested)
        {
            await dispatcher;
        }
        else
        {
            // Exit without reporting a stop. Only then does Windows record a failure and run the service's recovery actions.
            await Console.Error.WriteLineAsync(
                $"bleepstore: the service ended with exit code {exitCode}.",
                CancellationToken.None
            );
            WindowsCalls.Exit(exitCode);
        }

        return exitCode;
    }

    private static string WithFullPath(string argument, string file, string fullPath) =>
        argument == file ? fullPath
        : argument == $"--config={file}" ? $"--config={fullPath}"
        : argument;

    /// <summary>Handles the requests of the service control manager.</summary>
    private sealed class Control : ServiceBase
    {
        // A service cannot be stopped while it is starting, and the server waits indefinitely for a database that is unavailable.
        private static readonly TimeSpan MaxStartTime = TimeSpan.FromSeconds(20);
        private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(2);

        private readonly Task _command;
        private readonly CancellationTokenSource _stop;

        public Control(Task command, CancellationTokenSource stop)
        {
            _command = command;
            _stop = stop;

            // Windows ignores the name for a service that has its own process.
            ServiceName = "bleepstore";
            AutoLog = false;
            CanShutdown = true;
        }

        protected override void OnStart(string[] args)
        {
            RequestAdditionalTime(2 * MaxStartTime);
            HasCompleted(Ready.Task, MaxStartTime);
        }

        protected override void OnStop()
        {
            _stop.Cancel();
            do
            {
                RequestAdditionalTime(5 * ProgressInterval);
            } while (!HasCompleted(_command, ProgressInterval));
        }

        // A system shutdown does not accept requests for more time.
        protected override void OnShutdown()
        {
            _stop.Cancel();
            HasCompleted(_command, Timeout.InfiniteTimeSpan);
        }

        private static bool HasCompleted(IAsyncResult task, TimeSpan timeout) => task.AsyncWaitHandle.WaitOne(timeout);
    }
}
