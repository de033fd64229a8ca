using System.Runtime.InteropServices;
using System.Threading.Channels;

namespace BleepStore.Cli;

/// <summary>Turns SIGHUP, which would end the process, into requests to reload. Signals that arrive during startup or a reload count as one.</summary>
internal sealed class ReloadSignal : IDisposable
{
    private readonly Channel<bool> _requests = Channel.CreateBounded<bool>(
        new BoundedChannelOptions(1) { FullMode = BoundedChannelFullMode.DropWrite }
    );

    private readonly PosixSignalRegistration? _registration;

    // On Windows, SIGHUP stands for closing the console, which must end the process.
    public ReloadSignal() =>
        _registration = OperatingSystem.IsWindows()
            ? null
            : PosixSignalRegistration.Create(PosixSignal.SIGHUP, OnSignal);

    /// <summary>Calls <paramref name="reload"/> for each request, until this instance is disposed.</summary>
    public async Task RunAsync(Action reload)
    {
        await foreach (var _ in _requests.Reader.ReadAllAsync())
        {
            reload();
        }
    }

    public void Dispose()
    {
        _registration?.Dispose();
        _requests.Writer.TryComplete();
    }

    private void OnSignal(PosixSignalContext context)
    {
        context.Cancel = true;
        _requests.Writer.TryWrite(true);
    }
}
