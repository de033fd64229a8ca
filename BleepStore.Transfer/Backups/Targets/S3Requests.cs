using BleepStore.Common;
using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Backups.Targets;

/// <summary>Repeats the requests to an S3 target. Another writer may take the lock during an outage or a wait, so a later change checks it first.</summary>
internal sealed class S3Requests(TransferLine line)
{
    private long _checkedInterruptions;

    /// <summary>Throws unless the target's lock is still held. Null without a lock.</summary>
    public Func<CancellationToken, Task>? Check { get; set; }

    public Task<T> ReadAsync<T>(Func<CancellationToken, Task<T>> request, CancellationToken cancellationToken) =>
        RunAsync(_ => AttemptAsync(stall => request(stall.Token), cancellationToken), cancellationToken);

    /// <summary>Sends a change that has no data.</summary>
    /// <param name="ownCheck">Replaces <see cref="Check"/> for this request.</param>
    public Task<T> ChangeAsync<T>(
        Func<CancellationToken, Task<T>> request,
        CancellationToken cancellationToken,
        Func<CancellationToken, Task>? ownCheck = null
    ) => UploadAsync(ReadOnlyMemory<byte>.Empty, (_, token) => request(token), cancellationToken, ownCheck);

    public Task<T> UploadAsync<T>(
        ReadOnlyMemory<byte> content,
        Func<UploadBody, CancellationToken, Task<T>> request,
        CancellationToken cancellationToken,
        Func<CancellationToken, Task>? ownCheck = null
    )
    {
        return RunAsync(CheckAndSendAsync, cancellationToken);

        async Task<T> CheckAndSendAsync(TransferRetry retry)
        {
            retry.Check = ownCheck ?? Check;
            var interruptions = line.Interruptions;
            if (
                retry.Check is { } check
                && (retry.Failures > 0 || interruptions != Interlocked.Read(ref _checkedInterruptions))
            )
            {
                await check(cancellationToken);
                Interlocked.Exchange(ref _checkedInterruptions, interruptions);
            }

            return await AttemptAsync(stall => SendAsync(retry, stall), cancellationToken);
        }

        async Task<T> SendAsync(TransferRetry retry, StallTimer stall)
        {
            await using var body = new UploadBody(content, line, retry, stall);
            try
            {
                return await request(body, stall.Token);
            }
            catch
            {
                line.OnMoved?.Invoke(-body.SentBytes);
                throw;
            }
        }
    }

    private Task<T> RunAsync<T>(Func<TransferRetry, Task<T>> attempt, CancellationToken cancellationToken)
    {
        return line.Policy.RunAsync(attempt, Classify, cancellationToken);

        // A request that cannot be canceled would hold up a shutdown while it waits out an outage.
        TransferFault Classify(Exception e) =>
            RemoteFailures.Classify(e) switch
            {
                _ when e is BackupTargetException => TransferFault.Permanent,
                TransferFault.Unavailable or TransferFault.Throttled when !cancellationToken.CanBeCanceled =>
                    TransferFault.Failed,
                var fault => fault,
            };
    }

    private async Task<T> AttemptAsync<T>(Func<StallTimer, Task<T>> request, CancellationToken cancellationToken)
    {
        using var stall = line.StartStallTimer(cancellationToken);
        using var scope = RequestScope.Begin(stall);
        return await line.WatchAsync(request(stall));
    }
}
