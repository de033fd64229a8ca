using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Threading.Channels;
using BleepStore.Common;
using BleepStore.Events.Delivery;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.S3.Rules.Notifications;

namespace BleepStore.S3.Content.Writing;

/// <summary>Write queue settings.</summary>
/// <param name="Mode">When writes are acknowledged.</param>
internal sealed record WriteQueueSettings(WriteMode Mode);

/// <summary>
/// Commits the metadata of objects whose data is already durable. A commit runs either directly or through a persistent first-in, first-out
/// queue that survives restarts.
/// </summary>
internal sealed partial class WriteQueue(
    WriteQueueSettings settings,
    IMetadataStore metadata,
    ContentWriter blobs,
    EventIntents events,
    JobRunner jobs,
    TimeProvider time,
    ILogger<WriteQueue> logger
) : BackgroundService
{
    /// <summary>The response header that contains the task ID of a queued write. Clients use this ID to look up the outcome.</summary>
    public const string Header = "x-bleepstore-task-id";

    private const int IdLength = 16;
    private const int Capacity = 10_000;
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(200);

    private readonly Channel<QueueItem> _queue = Channel.CreateBounded<QueueItem>(Capacity);
    private readonly ConcurrentDictionary<Task, bool> _pending = new();

    /// <summary>
    /// Commits an object's metadata, either directly or through the queue. Returns a task ID if the write will complete asynchronously.
    /// </summary>
    /// <param name="write">The command that references the data.</param>
    /// <param name="content">The object data.</param>
    /// <param name="canDefer">Whether the operation can respond with 202 Accepted.</param>
    public async ValueTask<(WriteOutcome Outcome, string? TaskId)> CommitAsync(
        PutObject write,
        WrittenContent content,
        bool canDefer,
        CancellationToken cancellationToken
    )
    {
        if (settings.Mode == WriteMode.WriteThrough)
        {
            return (await blobs.CommitAsync(metadata, write, content, cancellationToken), null);
        }

        var item = new QueueItem(RandomNumberGenerator.GetBytes(IdLength), write, content);
        bool isUnlimited;
        try
        {
            isUnlimited = await metadata.ExecuteAsync(
                new EnqueueWrite
                {
                    Time = write.Time,
                    Id = item.Id,
                    Write = write,
                },
                cancellationToken
            );
        }
        catch (Exception e) when (ContentWriter.IsDefiniteFailure(e))
        {
            await blobs.DiscardAsync(content);
            throw;
        }
        catch (IOException)
        {
            // The write may have reached the persistent queue despite the error. Schedule it now to preserve the write order. Otherwise, it
            // would run only when the queue is recovered, such as after a restart, and could then overwrite a newer write.
            await ScheduleAsync(item);
            throw;
        }

        await ScheduleAsync(item);

        // Respond with 202 only if no precondition or quota can still reject the write, because clients treat 202 as success.
        return canDefer && isUnlimited && settings.Mode == WriteMode.Async && write.Condition == WriteCondition.None
            ? (new WriteOutcome(WriteStatus.Waiting), Convert.ToHexStringLower(item.Id))
            : (await item.Completion.Task.WaitAsync(cancellationToken), null);
    }

    /// <summary>
    /// Waits for all writes that this process has queued so far. Call it before handling a request that may depend on those writes.
    /// </summary>
    public async ValueTask WaitForPendingAsync(CancellationToken cancellationToken)
    {
        if (settings.Mode != WriteMode.WriteThrough && !_pending.IsEmpty)
        {
            await Task.WhenAll(_pending.Keys).WaitAsync(cancellationToken);
        }
    }

    /// <summary>Returns a task's outcome, or null if the task is unknown or has expired.</summary>
    public async ValueTask<WriteOutcome?> FindAsync(string taskId, CancellationToken cancellationToken)
    {
        var id = new byte[IdLength];
        return
            taskId.Length == 2 * IdLength
            && Convert.FromHexString(taskId, id, out _, out _) == System.Buffers.OperationStatus.Done
            ? await metadata.ExecuteAsync(new FindWrite { Time = time.GetUtcNow(), Id = id }, cancellationToken)
            : null;
    }

    /// <summary>Drains the queue before requests are served, preserving write order across restarts.</summary>
    public override async Task StartAsync(CancellationToken cancellationToken)
    {
        await RecoverAsync(metadata, time, cancellationToken);
        await base.StartAsync(cancellationToken);
    }

    /// <summary>
    /// Applies the writes that another process, such as an earlier run of the server, left in the queue. If such a write is rejected, its
    /// data is left for the background cleanup of unreferenced blobs.
    /// </summary>
    public static async ValueTask RecoverAsync(
        IMetadataStore metadata,
        TimeProvider time,
        CancellationToken cancellationToken
    )
    {
        while ((await metadata.ExecuteAsync(new RunWrites { Time = time.GetUtcNow() }, cancellationToken)).Length > 0)
        {
            // Repeat until the queue is empty.
        }
    }

    /// <inheritdoc/>
    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        await Task.Yield();
        using var job = jobs.Track("write_queue");
        var batch = new List<QueueItem>(RunWrites.Limit);
        while (await _queue.Reader.WaitToReadAsync(stoppingToken))
        {
            batch.Clear();
            while (batch.Count < RunWrites.Limit && _queue.Reader.TryRead(out var next))
            {
                batch.Add(next);
            }

            await RunAsync(batch, job, stoppingToken);
        }
    }

    private ValueTask ScheduleAsync(QueueItem item)
    {
        _pending.TryAdd(item.Completion.Task, true);
        return _queue.Writer.WriteAsync(item, CancellationToken.None);
    }

    /// <summary>Applies a batch, retrying until it succeeds. Retries are safe because queued writes are ordered and idempotent.</summary>
    private async Task RunAsync(List<QueueItem> batch, JobState job, CancellationToken cancellationToken)
    {
        ImmutableArray<ReadOnlyMemory<byte>> ids = [.. batch.Select(item => (ReadOnlyMemory<byte>)item.Id)];
        var router = events.CreateRouter();
        while (true)
        {
            try
            {
                job.Begin();
                var outcomes = await metadata.ExecuteAsync(
                    new RunWrites
                    {
                        Time = time.GetUtcNow(),
                        Ids = ids,
                        Router = router,
                    },
                    cancellationToken
                );
                events.OnRouted(router);
                for (var index = 0; index < batch.Count; index++)
                {
                    await CompleteAsync(batch[index], outcomes[index]);
                }

                job.End();
                return;
            }
            catch (IOException e)
            {
                job.Fail(e.Message);
                Log.Retrying(logger, batch.Count, e.Message);
            }
            catch (Exception e) when (!cancellationToken.IsCancellationRequested)
            {
                job.Fail(e);
            }

            await Task.Delay(RetryDelay, time, cancellationToken);
        }
    }

    private async ValueTask CompleteAsync(QueueItem item, WriteOutcome? recorded)
    {
        var outcome = recorded ?? new WriteOutcome(WriteStatus.ObjectChanged);

        // During a long outage of this server, another server may have run the write and then forgotten its result. The data may
        // therefore be in use.
        if (recorded is not null || !metadata.IsShared)
        {
            await blobs.SettleAsync(item.Content, outcome);
        }

        _pending.TryRemove(item.Completion.Task, out _);
        item.Completion.TrySetResult(outcome);
    }

    private sealed record QueueItem(byte[] Id, PutObject Write, WrittenContent Content)
    {
        public TaskCompletionSource<WriteOutcome> Completion { get; } =
            new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    private static partial class Log
    {
        [LoggerMessage(
            1261,
            LogLevel.Warning,
            "Failed to commit the metadata of {Count} queued object writes; retrying: {Reason}"
        )]
        public static partial void Retrying(ILogger logger, int count, string reason);
    }
}
