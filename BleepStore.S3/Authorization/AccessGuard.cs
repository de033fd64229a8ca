using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Authorization;

/// <summary>Authenticates and authorizes a request in progress again. Throws if the request is no longer allowed.</summary>
internal delegate ValueTask Recheck(CancellationToken cancellationToken);

/// <summary>Throws if a request may not execute a metadata command, although it may call its operation.</summary>
internal delegate ValueTask CommandCheck(object command, CancellationToken cancellationToken);

/// <summary>
/// Applies revocations to a request in progress. A pipeline enters a guard before it calls a handler. The server's metadata store then
/// runs the guard's <see cref="Recheck"/> before every command of that async flow, so a handler cannot forget the check.
/// </summary>
internal sealed class AccessGuard : IDisposable
{
    /// <summary>How often <see cref="WatchAsync"/> rechecks a stream.</summary>
    public static readonly TimeSpan WatchInterval = TimeSpan.FromSeconds(5);

    private static readonly AsyncLocal<AccessGuard?> Current = new();

    private readonly AccessGuard? _outer = FindCurrent();
    private readonly CommandCheck? _checkCommand;
    private volatile Recheck? _recheck;

    private AccessGuard(Recheck recheck, CommandCheck? checkCommand)
    {
        _recheck = recheck;
        _checkCommand = checkCommand;
    }

    /// <summary>True if the current async flow serves a request.</summary>
    public static bool IsActive => FindCurrent() is not null;

    /// <summary>
    /// Guards the rest of the calling async method, and the tasks that it starts. A nested guard replaces the outer guard until it is disposed.
    /// </summary>
    public static AccessGuard Enter(Recheck recheck, CommandCheck? checkCommand = null) =>
        Current.Value = new AccessGuard(recheck, checkCommand);

    /// <summary>Rechecks the current request, if there is one. Call it before a change that is not a metadata command.</summary>
    public static ValueTask CheckAsync(CancellationToken cancellationToken) =>
        FindCurrent()?._recheck?.Invoke(cancellationToken) ?? ValueTask.CompletedTask;

    /// <summary>Rechecks the current request, if there is one, and then executes a command.</summary>
    public static ValueTask<TResult> ExecuteAsync<TResult>(
        IMetadataStore metadata,
        MetadataCommand<TResult> command,
        CancellationToken cancellationToken
    ) =>
        FindCurrent() is { _recheck: { } recheck } guard
            ? ExecuteAfterAsync(recheck, guard._checkCommand, metadata, command, cancellationToken)
            : metadata.ExecuteAsync(command, cancellationToken);

    /// <summary>
    /// Runs a response stream until it ends, the client disconnects or the request is no longer allowed. A timer covers the time in which
    /// the stream is idle or blocked. The stream itself must call <paramref name="recheck"/> before each item.
    /// </summary>
    public static async Task WatchAsync(
        Recheck recheck,
        Func<CancellationToken, Task> stream,
        TimeProvider time,
        CancellationToken cancellationToken
    )
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        using var timer = new PeriodicTimer(WatchInterval, time);
        Task[] tasks = [RecheckPeriodicallyAsync(recheck, timer, stop.Token), stream(stop.Token)];
        var first = await Task.WhenAny(tasks);
        await stop.CancelAsync();
        await Task.WhenAll(tasks).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        try
        {
            await first;
        }
        catch (Exception e)
            when (e is S3Exception { Error.Status: < 500 }
                || (e is OperationCanceledException && cancellationToken.IsCancellationRequested)
            )
        {
            // The status was already sent. The client learns about a revocation when it reconnects.
        }
    }

    /// <summary>Ends the guard, so that it does not apply to background work that the request started.</summary>
    public void Dispose() => _recheck = null;

    private static AccessGuard? FindCurrent()
    {
        var guard = Current.Value;
        while (guard is { _recheck: null })
        {
            guard = guard._outer;
        }

        return guard;
    }

    private static async ValueTask<TResult> ExecuteAfterAsync<TResult>(
        Recheck recheck,
        CommandCheck? checkCommand,
        IMetadataStore metadata,
        MetadataCommand<TResult> command,
        CancellationToken cancellationToken
    )
    {
        await recheck(cancellationToken);
        if (checkCommand is not null)
        {
            await checkCommand(command, cancellationToken);
        }

        return await metadata.ExecuteAsync(command, cancellationToken);
    }

    private static async Task RecheckPeriodicallyAsync(
        Recheck recheck,
        PeriodicTimer timer,
        CancellationToken cancellationToken
    )
    {
        while (await timer.WaitForNextTickAsync(cancellationToken))
        {
            await recheck(cancellationToken);
        }
    }
}
