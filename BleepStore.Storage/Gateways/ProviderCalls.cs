using System.Diagnostics.CodeAnalysis;

namespace BleepStore.Storage.Gateways;

/// <summary>Timeout and retry settings for provider requests.</summary>
internal sealed record ProviderTimeouts
{
    /// <summary>The limits of every request outside a <see cref="BackgroundCopy"/>.</summary>
    public TransferLimits Requests { get; init; } = TransferLimits.Request;

    /// <summary>The limits within a <see cref="BackgroundCopy"/>. A provider can throttle one object forever, which must not hold up a job.</summary>
    public TransferLimits Background { get; init; } =
        TransferLimits.Background with
        {
            Attempts = 10,
            Throttling = TimeSpan.FromMinutes(10),
        };

    /// <summary>The timeout for a server-side copy, which sends no data until it completes.</summary>
    public TimeSpan Copy { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>How long to wait after a restart for the previous server process's last requests to reach the provider.</summary>
    public TimeSpan InFlightGrace { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>True to fail requests early when a <see cref="ProviderMonitor"/> finds the provider silent. False for a local provider.</summary>
    public bool IsMonitored { get; init; } = true;
}

/// <summary>Runs provider requests under the <see cref="TransferPolicy"/>, and translates failures to storage exceptions.</summary>
/// <param name="isBackground">True to wait out outages.</param>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore never allocates a wait handle.")]
internal sealed class ProviderCalls(
    IBlobProvider provider,
    ProviderTimeouts timeouts,
    TimeProvider time,
    bool isBackground = false
)
{
    private const int AttemptsInParallel = 2;

    private readonly SemaphoreSlim _retries = new(1);
    private readonly TransferPolicy _policy = new(isBackground ? timeouts.Background : timeouts.Requests, time);
    private readonly ProviderMonitor? _monitor =
        timeouts.IsMonitored && !isBackground
            ? new(() => ProbeAsync(provider, timeouts.Requests.Stall, time, CancellationToken.None), time)
            : null;
    private readonly ProviderCalls? _background =
        timeouts.IsMonitored && !isBackground ? new(provider, timeouts, time, isBackground: true) : null;

    public ProviderTimeouts Timeouts => timeouts;

    /// <summary>The instance for a blob's data in the current flow. Deletions and ownership tokens must never wait out an outage.</summary>
    public ProviderCalls ForData => BackgroundCopy.Current is null ? this : _background ?? this;

    /// <summary>Runs a request, retrying transient failures.</summary>
    /// <param name="request">Makes one attempt.</param>
    /// <param name="body">The request body, which is rewound for each attempt.</param>
    /// <param name="limit">The idle timeout, or null for the default.</param>
    /// <param name="attempts">The maximum number of attempts, or null for the default.</param>
    /// <param name="mayRetry">Asked just before each repetition.</param>
    /// <exception cref="ProviderFaultException">The object is missing, already exists, or does not contain the range.</exception>
    /// <exception cref="StorageUnavailableException">The provider is unavailable or rejected the request.</exception>
    /// <exception cref="StorageFullException">The provider is out of space.</exception>
    public async Task<T> RunAsync<T>(
        Func<CancellationToken, Task<T>> request,
        CancellationToken cancellationToken,
        Part? body = null,
        TimeSpan? limit = null,
        int? attempts = null,
        Func<CancellationToken, Task<bool>>? mayRetry = null
    )
    {
        var retry = BeginRetry();
        using var turn = new RetryTurn(_retries);
        for (var attempt = 1; ; attempt++)
        {
            // On a line that keeps resetting, parts that share it might never finish between two resets.
            if (isBackground && body is not null && attempt == AttemptsInParallel + 1)
            {
                await turn.TakeAsync(cancellationToken);
            }

            using var stall = StartStallTimer(cancellationToken, limit);
            if (body is not null)
            {
                body.Position = 0;
                body.Progress = () =>
                {
                    stall.Restart();
                    retry.OnProgress();
                };
            }

            var isSilent = false;
            try
            {
                var response = SendAsync(request, body, stall.Token);
                isSilent = await CancelIfSilentAsync(response, stall, body);
                return await response;
            }
            catch (Exception e)
            {
                cancellationToken.ThrowIfCancellationRequested();
                var fault = stall.HasExpired ? new(FaultKind.Transient, "the request timed out") : provider.Classify(e);
                if (fault.Kind != FaultKind.Transient)
                {
                    _monitor?.OnResponse();
                }

                if (
                    isSilent
                    || attempt >= attempts
                    || !await WaitAsync(retry, fault.Kind, e, cancellationToken)
                    || (mayRetry is not null && !await mayRetry(cancellationToken))
                )
                {
                    throw ToException(fault, attempt, e);
                }
            }
        }
    }

    /// <summary>Runs a request that returns no value.</summary>
    public Task RunAsync(
        Func<CancellationToken, Task> request,
        CancellationToken cancellationToken,
        Part? body = null,
        TimeSpan? limit = null,
        int? attempts = null,
        Func<CancellationToken, Task<bool>>? mayRetry = null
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
            attempts,
            mayRetry
        );

    /// <summary>Waits for a request to end, or cancels it and returns true if the provider responds to nothing.</summary>
    /// <param name="request">The running request.</param>
    /// <param name="stall">Cancels the request.</param>
    /// <param name="body">The request's body.</param>
    public async ValueTask<bool> CancelIfSilentAsync(Task request, StallTimer stall, Part? body = null)
    {
        if (_monitor is not null && !await _monitor.WaitAsync(request, body))
        {
            await stall.ExpireAsync();
            return true;
        }

        if (request.IsCompletedSuccessfully)
        {
            _monitor?.OnResponse();
        }

        return false;
    }

    public TransferRetry BeginRetry() => _policy.Begin();

    public StallTimer StartStallTimer(CancellationToken cancellationToken, TimeSpan? limit = null) =>
        new(limit ?? _policy.Limits.Stall, time, cancellationToken);

    /// <inheritdoc cref="TransferRetry.WaitAsync"/>
    public async ValueTask<bool> WaitAsync(
        TransferRetry retry,
        FaultKind kind,
        Exception cause,
        CancellationToken cancellationToken
    )
    {
        if (kind is not (FaultKind.Transient or FaultKind.Throttled))
        {
            return false;
        }

        var fault = kind == FaultKind.Throttled ? TransferFault.Throttled : TransferFault.Failed;
        if (isBackground)
        {
            // While the provider responds to other requests, one blob that always fails must not hold up the job.
            BackgroundCopy.Current?.OnInterrupted();
            if (
                fault == TransferFault.Failed
                && !await ProbeAsync(provider, timeouts.Requests.Stall, time, cancellationToken)
            )
            {
                fault = TransferFault.Unavailable;
            }
        }

        return await retry.WaitAsync(fault, cause, cancellationToken);
    }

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

    private static async Task<bool> ProbeAsync(
        IBlobProvider provider,
        TimeSpan timeout,
        TimeProvider time,
        CancellationToken cancellationToken
    )
    {
        using var limit = new StallTimer(timeout, time, cancellationToken);
        try
        {
            await provider.FindAsync(IOwnerFile.Name, limit.Token);
            return true;
        }
        catch (Exception e)
        {
            return !limit.Token.IsCancellationRequested && provider.Classify(e).Kind != FaultKind.Transient;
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

    private sealed class RetryTurn(SemaphoreSlim turns) : IDisposable
    {
        private bool _isTaken;

        public async Task TakeAsync(CancellationToken cancellationToken)
        {
            await turns.WaitAsync(cancellationToken);
            _isTaken = true;
        }

        public void Dispose()
        {
            if (_isTaken)
            {
                turns.Release();
            }
        }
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
