using System.Runtime.InteropServices;

namespace BleepStore.Cli;

/// <summary>Starts a graceful shutdown on SIGTERM, SIGINT or SIGQUIT. A second signal aborts in-flight requests.</summary>
internal sealed class StopSignals : IDisposable
{
    private static readonly PosixSignal[] Signals = [PosixSignal.SIGTERM, PosixSignal.SIGINT, PosixSignal.SIGQUIT];

    private readonly CancellationTokenSource _stop;
    private readonly CancellationTokenSource _abort = new();
    private readonly TaskCompletionSource _stopped = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly PosixSignalRegistration[] _registrations;

    /// <summary>Registers the handlers. Canceling <paramref name="cancellationToken"/> counts as a signal.</summary>
    public StopSignals(CancellationToken cancellationToken)
    {
        _stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        _stop.Token.Register(() => _stopped.TrySetResult());
        _registrations = [.. Signals.Select(signal => PosixSignalRegistration.Create(signal, OnSignal))];
    }

    /// <summary>Canceled by the first signal.</summary>
    public CancellationToken Stop => _stop.Token;

    /// <summary>Canceled by the second signal.</summary>
    public CancellationToken Abort => _abort.Token;

    /// <summary>
    /// Waits for the first signal and returns true. Returns false if <paramref name="ended"/> is canceled before a signal arrives.
    /// </summary>
    public async Task<bool> WaitAsync(CancellationToken ended)
    {
        await using var link = ended.Register(() => _stopped.TrySetResult());
        await _stopped.Task;
        return _stop.IsCancellationRequested;
    }

    public void Dispose()
    {
        foreach (var registration in _registrations)
        {
            registration.Dispose();
        }

        _stop.Dispose();
        _abort.Dispose();
    }

    private void OnSignal(PosixSignalContext context)
    {
        context.Cancel = true;
        if (_stop.IsCancellationRequested)
        {
            _abort.Cancel();
        }
        else
        {
            _stop.Cancel();
        }
    }
}
