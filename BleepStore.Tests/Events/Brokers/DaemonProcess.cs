using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Events.Brokers;

/// <summary>A third-party server that runs in the foreground. It is always killed when the tests end.</summary>
internal sealed class DaemonProcess : IAsyncDisposable
{
    /// <summary>Erlang starts in five seconds on an idle CPU, but can take a minute on a busy one.</summary>
    private static readonly TimeSpan StartLimit = 3 * TestTimeout.Limit;

    private static readonly ConcurrentDictionary<DaemonProcess, Process> Running = new();

    private readonly ProcessLog _log = new();
    private readonly ToolCommand _command;
    private readonly Process _process;

    static DaemonProcess() =>
        AppDomain.CurrentDomain.ProcessExit += static (_, _) =>
        {
            foreach (var process in Running.Values)
                ProcessSignal.Send(process.Id, ProcessSignal.Kill);
        };

    /// <summary>Starts the process. It inherits no environment variable except PATH.</summary>
    public DaemonProcess(ToolCommand command)
    {
        TestSelection.RequireProcessPart();
        _command = command;
        var start = new ProcessStartInfo(command.FileName, command.Arguments)
        {
            WorkingDirectory = command.WorkingDirectory ?? "",
            UseShellExecute = false,
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        start.Environment.Clear();
        start.Environment["PATH"] = Environment.GetEnvironmentVariable("PATH");
        foreach (var (name, value) in command.Environment)
            start.Environment[name] = value;
        _process = new Process { StartInfo = start };
        _process.OutputDataReceived += (_, line) => _log.AddOutput(line.Data ?? "");
        _process.ErrorDataReceived += (_, line) => _log.AddError(line.Data ?? "");
        _process.Start();
        Running[this] = _process;
        _process.StandardInput.Close();
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    /// <summary>Waits until the process responds. If it exits first, fails with its output.</summary>
    public async Task WaitUntilAsync(Func<Task<bool>> answers, CancellationToken cancellationToken)
    {
        var started = Stopwatch.GetTimestamp();
        while (!await answers())
        {
            if (_process.HasExited || Stopwatch.GetElapsedTime(started) > StartLimit)
                throw new InvalidOperationException($"{_command} did not come up.\n{_log.Tail(60)}");
            await Task.Delay(50, cancellationToken);
        }
    }

    /// <summary>Waits until the port accepts connections.</summary>
    public Task WaitForPortAsync(int port, CancellationToken cancellationToken) =>
        WaitUntilAsync(
            async () =>
            {
                using var client = new TcpClient();
                try
                {
                    await client.ConnectAsync(IPAddress.Loopback, port, cancellationToken);
                    return true;
                }
                catch (SocketException)
                {
                    return false;
                }
            },
            cancellationToken
        );

    /// <summary>Sends it a signal.</summary>
    public void Send(int signal) => ProcessSignal.Send(_process.Id, signal);

    public async ValueTask DisposeAsync()
    {
        if (!_process.HasExited)
        {
            ProcessSignal.Send(_process.Id, ProcessSignal.Kill);
            await _process.WaitForExitAsync(CancellationToken.None);
        }

        Running.TryRemove(this, out _);
        _process.Dispose();
    }
}
