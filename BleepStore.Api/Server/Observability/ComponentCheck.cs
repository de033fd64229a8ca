namespace BleepStore.Api.Server.Observability;

/// <summary>The result of checking one component.</summary>
/// <param name="Error">The failure, or null if the component is healthy.</param>
/// <param name="Latency">The duration of the check.</param>
internal sealed record ComponentHealth(string? Error, TimeSpan Latency)
{
    /// <summary>True if requests do not depend on the component, so its failure only degrades the server.</summary>
    public bool IsNonCritical { get; init; }

    /// <summary>A description of the problem that is safe to show to unauthenticated clients.</summary>
    public string? PublicMessage { get; init; }

    public bool CanServe => Error is null || IsNonCritical;
}

/// <summary>
/// Runs one component's health check with a timeout. A hung check is reported as failed and is not restarted until it completes.
/// </summary>
internal sealed partial class ComponentCheck(string name, Func<CancellationToken, ValueTask> check, TimeProvider time, ILogger logger)
{
    /// <summary>A check that takes longer than this fails.</summary>
    internal static readonly TimeSpan CheckTimeout = TimeSpan.FromSeconds(2);

    private Task _running = Task.CompletedTask;
    private string? _lastError;

    /// <summary>The component's name in the report.</summary>
    public string Name { get; } = name;

    /// <summary>Runs the check. Must not be called concurrently.</summary>
    public async Task<ComponentHealth> CheckAsync()
    {
        var started = time.GetTimestamp();
        Exception? failure = null;
        try
        {
            if (_running.IsCompleted)
            {
                _running = RunAsync();
            }

            await _running.WaitAsync(CheckTimeout, time);
        }
        catch (Exception e)
        {
            failure = e;
        }

        // Probes arrive every few seconds, so only changes are logged.
        if (failure is not null && failure.Message != _lastError)
        {
            Log.CheckFailed(logger, Name, failure);
        }
        else if (failure is null && _lastError is not null)
        {
            Log.CheckRecovered(logger, Name);
        }

        _lastError = failure?.Message;
        return new ComponentHealth(failure?.Message, time.GetElapsedTime(started));
    }

    private async Task RunAsync()
    {
        using var timeout = new CancellationTokenSource(CheckTimeout, time);

        // A check that blocks its thread must not block the request.
        await Task.Run(async () => await check(timeout.Token), timeout.Token);
    }

    private static partial class Log
    {
        [LoggerMessage(3201, LogLevel.Error, "Health check failed for {Component}")]
        public static partial void CheckFailed(ILogger logger, string component, Exception exception);

        [LoggerMessage(3202, LogLevel.Information, "Health check recovered for {Component}")]
        public static partial void CheckRecovered(ILogger logger, string component);
    }
}
