using System.Net.Sockets;
using BleepStore.Admin.Local;
using BleepStore.Api.Hosting;
using BleepStore.Cli;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;
using Microsoft.Extensions.Hosting.Systemd;

namespace BleepStore.Api.CommandLine;

/// <summary>Runs the server until the process receives a stop signal.</summary>
internal static class ServeCommand
{
    /// <summary>Returns the warnings that concern only a server. Every command that loads the configuration prints the other warnings.</summary>
    public static IEnumerable<string> FindWarnings(
        BleepStoreOptions options,
        IReadOnlyDictionary<string, string> environment
    ) => [.. options.KeyWarnings, .. MinioStartup.FindWarnings(options, environment)];

    public static async Task<int> RunAsync(
        ServeArguments arguments,
        TextWriter output,
        TextWriter errors,
        CancellationToken cancellationToken
    )
    {
        using var signals = new StopSignals(cancellationToken);
        using var reloads = new ReloadSignal();
        try
        {
            var options = CommonOptions.Load(arguments.File, arguments.Environment, arguments.Flags, errors);
            var ownerWarning = await FileOwners.FindServerWarningAsync(options, signals.Stop);
            foreach (var warning in FindWarnings(options, arguments.Environment).Append(ownerWarning).OfType<string>())
            {
                await WarnAsync(errors, warning);
            }

            StartupWarmup.Start(options);
            var environment = new HostEnvironmentValues
            {
                Variables = arguments.Environment,
                Restart = RestartInputs.Of(arguments.File, arguments.Environment, arguments.Flags, arguments.ReadyFile),
                CrashPoints = ProcessCrashPoints.FromEnvironment(),
                Terminal = Console.IsOutputRedirected || ConsoleLogging.RedirectedOutput is not null ? null : output,
            };
            var retry = new StartupRetry(environment.Time, () => environment.CreateLoggers(options));
            await using var server = await retry.RunAsync(
                token => ServerHost.StartAsync(options, environment, token),
                signals.Stop
            );
            var local = server.Services.GetRequiredService<LocalAccess>();
            local.Publish(server.S3Url.Port, server.AdminUrl?.Port, arguments.Flags, arguments.Environment);

            // A file system that hangs must delay neither the startup nor the shutdown.
            _ = Task.Run(() => reloads.RunAsync(server.Secrets.Reload), CancellationToken.None);
            if (arguments.ReadyFile is { } path)
            {
                ReadyFile.Write(path, server.S3Url, server.AdminUrl);
            }

            if (OperatingSystem.IsWindows())
            {
                WindowsService.NotifyReady();
            }

            await NotifySystemdAsync(ServiceState.Ready, errors);
            var wasSignaled = await signals.WaitAsync(server.Stopping);
            await NotifySystemdAsync(ServiceState.Stopping, TextWriter.Null);
            await server.StopAsync(signals.Abort);
            return wasSignaled ? ExitCodes.Success : ExitCodes.Failure;
        }
        catch (OperationCanceledException) when (signals.Stop.IsCancellationRequested)
        {
            return ExitCodes.Success;
        }
    }

    // This has no effect without NOTIFY_SOCKET. A container can inherit that variable without access to the socket.
    private static async Task NotifySystemdAsync(ServiceState state, TextWriter errors)
    {
        try
        {
            new SystemdNotifier().Notify(state);
        }
        catch (Exception e) when (e is SocketException or ArgumentException)
        {
            await WarnAsync(errors, $"Failed to notify systemd through NOTIFY_SOCKET: {e.Message}");
        }
    }

    private static Task WarnAsync(TextWriter errors, string warning) =>
        errors.WriteLineAsync(SystemdJournal.AsWarning("bleepstore: warning: " + warning));
}
