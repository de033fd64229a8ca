namespace BleepStore.Storage.Gateways;

/// <summary>Timeout and retry settings for provider requests.</summary>
internal sealed record ProviderTimeouts
{
    /// <summary>The limits of every request outside a <see cref="BackgroundCopy"/>.</summary>
    public TransferLimits Requests { get; init; } = TransferLimits.Request;

    /// <summary>The timeout for a server-side copy, which sends no data until it completes.</summary>
    public TimeSpan Copy { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>How long to wait after a restart for the previous server process's last requests to reach the provider.</summary>
    public TimeSpan InFlightGrace { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>True to fail requests early when a <see cref="ProviderMonitor"/> finds the provider silent. False for a local provider.</summary>
    public bool IsMonitored { get; init; } = true;
}
