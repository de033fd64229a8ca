namespace BleepStore.Storage.Gateways;

/// <summary>Timeout and retry settings for provider requests.</summary>
internal sealed record ProviderTimeouts
{
    /// <summary>The maximum number of attempts per request, not counting throttled attempts.</summary>
    public int Attempts { get; init; } = 5;

    /// <summary>The initial retry delay. It doubles with each attempt and is randomly shortened by up to 50%.</summary>
    public TimeSpan RetryDelay { get; init; } = TimeSpan.FromMilliseconds(200);

    /// <summary>The upper limit of the retry delay.</summary>
    public TimeSpan MaxRetryDelay { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// How long a throttled request is retried. Providers throttle while they scale up, and scaling takes longer than a few quick
    /// attempts.
    /// </summary>
    public TimeSpan Throttling { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>A request times out when no data is sent or received for this long.</summary>
    public TimeSpan Idle { get; init; } = TimeSpan.FromSeconds(15);

    /// <summary>The timeout for a server-side copy, which sends no data until it completes.</summary>
    public TimeSpan Copy { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>How long to wait after a restart for the previous server process's last requests to reach the provider.</summary>
    public TimeSpan InFlightGrace { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The total time after which a transient failure is no longer retried.</summary>
    public TimeSpan Total { get; init; } = TimeSpan.FromSeconds(40);

    /// <summary>True to fail requests early when a <see cref="ProviderMonitor"/> finds the provider silent. False for a local provider.</summary>
    public bool IsMonitored { get; init; } = true;
}

/// <summary>Runs provider requests with timeouts and retries, and translates failures to storage exceptions.</summary>
internal sealed class ProviderRetryPolicy(IBlobProvider provider, ProviderTimeouts timeouts, TimeProvider time)
{
    private readonly ProviderMonitor? _monitor = timeouts.IsMonitored
        ? new(() => ProbeAsync(provider, timeouts.Idle, time), time)
        : null;

    public ProviderTimeouts Timeouts => timeouts;

    /// <summary>Runs a request, retrying transient failures.</summary>
    /// <param name="request">Makes one attempt.</param>
    /// <param name="body">The request body, which is rewound for each attempt.</param>
    /// <param name="limit">The idle timeout, or null for the default.</param>
    /// <param name="attempts">The maximum number of attempts, or null for the default.</param>
    /// <exception cref="ProviderFaultException">The object is missing, already exists, or does not contain the range.</exception>
    /// <exception cref="StorageUnavailableException">The provider is unavailable or rejected the request.</exception>
    /// <exception cref="StorageFullException">The provider is out of space.</exception>
    public async Task<T> RunAsync<T>(
        Func<CancellationToken, Task<T>> request,
        CancellationToken cancellationToken,
        Part? body = null,
        TimeSpan? limit = null,
        int? attempts = null
    )
    {
        var started = time.GetTimestamp();
        var failures = 0;
        for (var attempt = 1; ; attempt++)
        {
            using var stall = new CancellationTokenSource(limit ?? timeouts.Idle, time);
            using var linked = CancellationTokenSource.CreateLinkedTokenSource(stall.Token, cancellationToken);
            if (body is not null)
            {
                body.Position = 0;
                body.Progress = () => TryExtend(stall);
            }

            ProviderFault fault;
            Exception cause;
            var isSilent = false;
            try
            {
                var response = SendAsync(request, body, linked.Token);
                isSilent = await CancelIfSilentAsync(response, stall, body);
                return await response;
            }
            catch (Exception e)
            {
                cancellationToken.ThrowIfCancellationRequested();
                cause = e;
                fault = stall.IsCancellationRequested
                    ? new(FaultKind.Transient, "the request timed out")
                    : provider.Classify(e);
            }

            if (fault.Kind != FaultKind.Transient)
            {
                _monitor?.OnResponse();
            }

            var canRetry = fault.Kind switch
            {
                FaultKind.Throttled => time.GetElapsedTime(started) < timeouts.Throttling,
                FaultKind.Transient => ++failures < timeouts.Attempts && time.GetElapsedTime(started) < timeouts.Total,
                _ => false,
            };
            if (!canRetry || isSilent || attempt >= attempts)
            {
                throw ToException(fault, attempt, cause);
            }

            await BackOffAsync(attempt, cancellationToken);
        }
    }

    /// <summary>Runs a request that returns no value.</summary>
    public Task RunAsync(
        Func<CancellationToken, Task> request,
        CancellationToken cancellationToken,
        Part? body = null,
        TimeSpan? limit = null,
        int? attempts = null
    ) =>
        RunAsync(
            async token =>
            {
                await request(token);
                return true;
            },
            cancellationToken,
            body,
            limit,
            attempts
        );

    /// <summary>Waits for a request to end, or cancels it and returns true if the provider responds to nothing.</summary>
    /// <param name="request">The running request.</param>
    /// <param name="stall">Cancels the request.</param>
    /// <param name="body">The request's body.</param>
    public async ValueTask<bool> CancelIfSilentAsync(Task request, CancellationTokenSource stall, Part? body = null)
    {
        if (_monitor is not null && !await _monitor.WaitAsync(request, body))
        {
            await stall.CancelAsync();
            return true;
        }

        if (request.IsCompletedSuccessfully)
        {
            _monitor?.OnResponse();
        }

        return false;
    }

    /// <summary>Waits before the next attempt.</summary>
    /// <param name="attempt">The number of failed attempts so far.</param>
    public Task BackOffAsync(int attempt, CancellationToken cancellationToken) =>
        Task.Delay(
            new Backoff(timeouts.RetryDelay, timeouts.MaxRetryDelay, Jitter: 0.5).DelayAfter(attempt),
            time,
            cancellationToken
        );

    /// <summary>Waits long enough for the last requests of an earlier server process to reach the provider.</summary>
    public Task WaitForInFlightRequestsAsync(CancellationToken cancellationToken) =>
        Task.Delay(timeouts.InFlightGrace, time, cancellationToken);

    /// <summary>Reads up to <paramref name="maximumBytes"/> of an object. Returns null if it does not exist.</summary>
    public async Task<byte[]?> ReadSmallObjectAsync(string name, int maximumBytes, CancellationToken cancellationToken)
    {
        try
        {
            return await RunAsync(
                async token =>
                {
                    using var content = await provider.GetAsync(name, 0, maximumBytes, token);
                    var bytes = new byte[maximumBytes];
                    var length = await content.Stream.ReadAtLeastAsync(
                        bytes,
                        bytes.Length,
                        throwOnEndOfStream: false,
                        token
                    );
                    return bytes[..length];
                },
                cancellationToken
            );
        }
        catch (ProviderFaultException e) when (e.Kind is FaultKind.NotFound or FaultKind.OutOfRange)
        {
            return e.Kind == FaultKind.NotFound ? null : [];
        }
    }

    public IOException ToException(ProviderFault fault, int attempts, Exception? cause) =>
        fault.Kind switch
        {
            FaultKind.NotFound or FaultKind.Exists or FaultKind.OutOfRange => new ProviderFaultException(
                fault,
                attempts,
                cause
            ),
            FaultKind.Full => new StorageFullException($"{provider.Location} is out of space: {fault.Message}", cause),
            FaultKind.Throttled => new StorageUnavailableException(
                $"{provider.Location} is throttling requests: {fault.Message}",
                isThrottled: true,
                cause
            ),
            FaultKind.Transient => new StorageUnavailableException(
                $"{provider.Location} cannot be reached: {fault.Message}",
                isThrottled: false,
                cause
            ),
            FaultKind.Archived => new StorageUnavailableException(
                $"The provider has archived this data in {provider.Location}. "
                    + $"Restore it there, and remove the provider's rule that archives it. {fault.Message}",
                isThrottled: false,
                cause
            )
            {
                IsPermanent = true,
                IsArchived = true,
            },
            _ => new StorageUnavailableException(
                $"{provider.Location} rejected the request: {fault.Message}",
                isThrottled: false,
                cause
            )
            {
                IsPermanent = true,
            },
        };

    private static async Task<bool> ProbeAsync(IBlobProvider provider, TimeSpan timeout, TimeProvider time)
    {
        using var limit = new CancellationTokenSource(timeout, time);
        try
        {
            await provider.FindAsync(IOwnerFile.Name, limit.Token);
            return true;
        }
        catch (Exception e)
        {
            return !limit.IsCancellationRequested && provider.Classify(e).Kind != FaultKind.Transient;
        }
    }

    // A rejected request had no effect, so its repetition with other credentials does not count as an attempt.
    private Task<T> SendAsync<T>(
        Func<CancellationToken, Task<T>> request,
        Part? body,
        CancellationToken cancellationToken
    )
    {
        if (provider.Secret is not { IsFixed: false } secret)
        {
            return request(cancellationToken);
        }

        return secret.LogInAsync(AttemptAsync, e => provider.Classify(e).Kind == FaultKind.Rejected).AsTask();

        async ValueTask<T> AttemptAsync(string _)
        {
            body?.Position = 0;
            return await request(cancellationToken);
        }
    }

    // Restarts the idle timeout. The token source may already be disposed, because the SDK can keep reading the body of an abandoned
    // attempt.
    private void TryExtend(CancellationTokenSource stall)
    {
        try
        {
            stall.CancelAfter(timeouts.Idle);
        }
        catch (ObjectDisposedException) { }
    }
}

/// <summary>Thrown when a provider object is missing, already exists, or does not contain the requested range.</summary>
/// <param name="attempts">The number of attempts made. If greater than 1, an earlier attempt may itself have created or deleted the object.</param>
internal sealed class ProviderFaultException(ProviderFault fault, int attempts, Exception? cause)
    : IOException(fault.Message, cause)
{
    public FaultKind Kind { get; } = fault.Kind;

    public int Attempts { get; } = attempts;
}
