using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Threading.Channels;
using BleepStore.Api.Rules.Notifications;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;

namespace BleepStore.Api.Rules.Content;

/// <summary>Determines when a write is acknowledged (<c>queue.consistency</c>).</summary>
internal enum WriteMode
{
    /// <summary>Commit directly, then respond. Events are published afterward.</summary>
    WriteThrough,

    /// <summary>Enqueue the write and respond after it commits.</summary>
    Sync,

    /// <summary>Respond as soon as the write is enqueued.</summary>
    Async,
}

/// <summary>Write queue settings.</summary>
/// <param name="Mode">When writes are acknowledged.</param>
internal sealed record WriteQueueSettings(WriteMode Mode);

/// <summary>Commits objects whose data is already durable, either directly or through a persistent first-in, first-out queue that survives restarts.</summary>
internal sealed partial class WriteQueue(WriteQueueSettings settings, IMetadataStore metadata, BlobWriter blobs, EventIntents events, TimeProvider time, ILogger<WriteQueue> logger) : BackgroundService
{
    /// <summary>The response header that contains the task ID.</summary>
    public const string Header = "x-bleepstore-task-id";

    private const int IdLength = 16;
    private const int MostAccepted = 10_000;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    private readonly Channel<Accepted> _accepted = Channel.CreateBounded<Accepted>(MostAccepted);
    private readonly ConcurrentDictionary<Task, bool> _open = new();

    /// <summary>Commits or enqueues an object. Returns a task ID if the write will complete asynchronously.</summary>
    /// <param name="write">The command that references the data.</param>
    /// <param name="content">The object data.</param>
    /// <param name="mayFollow">Whether the operation can respond with 202 Accepted.</param>
    public async ValueTask<(WriteOutcome Outcome, string? TaskId)> CommitAsync(PutObject write, WrittenContent content, bool mayFollow, CancellationToken cancellationToken)
    {
        if (settings.Mode == WriteMode.WriteThrough)
        {
            return (await blobs.CommitAsync(metadata, write, content, cancellationToken), null);
        }

        var accepted = new Accepted(RandomNumberGenerator.GetBytes(IdLength), write, content);
        try
        {
            await metadata.ExecuteAsync(new EnqueueWrite { Time = write.Time, Id = accepted.Id, Write = write }, cancellationToken);
        }
        catch (Exception e) when (BlobWriter.IsRefusal(e))
        {
            await blobs.DropAsync(content);
            throw;
        }
        catch (IOException)
        {
            // The enqueue may have succeeded. Schedule the write now so that it cannot be applied after later writes.
            await TakeAsync(accepted);
            throw;
        }

        await TakeAsync(accepted);

        // Clients treat 202 as success, so a conditional write must be decided before the response.
        return mayFollow && settings.Mode == WriteMode.Async && write.Condition == WriteCondition.None
            ? (new WriteOutcome(WriteStatus.Waiting), Convert.ToHexStringLower(accepted.Id))
            : (await accepted.Ended.Task.WaitAsync(cancellationToken), null);
    }

    /// <summary>Waits for all previously queued writes, because the next request may depend on them.</summary>
    public async ValueTask SettleAsync(CancellationToken cancellationToken)
    {
        if (settings.Mode != WriteMode.WriteThrough && !_open.IsEmpty)
        {
            await Task.WhenAll(_open.Keys).WaitAsync(cancellationToken);
        }
    }

    /// <summary>Returns a task's outcome, or null if the task is unknown or has expired.</summary>
    public async ValueTask<WriteOutcome?> FindAsync(string taskId, CancellationToken cancellationToken)
    {
        var id = new byte[IdLength];
        return taskId.Length == 2 * IdLength && Convert.FromHexString(taskId, id, out _, out _) == System.Buffers.OperationStatus.Done
            ? await metadata.ExecuteAsync(new FindWrite { Time = time.GetUtcNow(), Id = id }, cancellationToken)
            : null;
    }

    /// <summary>Drains the queue before requests are served, preserving write order across restarts.</summary>
    public override async Task StartAsync(CancellationToken cancellationToken)
    {
        await RunLeftAsync(metadata, time, cancellationToken);
        await base.StartAsync(cancellationToken);
    }

    /// <summary>Applies writes left in the queue by other processes. The orphan sweep handles the data of rejected writes.</summary>
    public static async ValueTask RunLeftAsync(IMetadataStore metadata, TimeProvider time, CancellationToken cancellationToken)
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
        var batch = new List<Accepted>(RunWrites.Limit);
        while (await _accepted.Reader.WaitToReadAsync(stoppingToken))
        {
            batch.Clear();
            while (batch.Count < RunWrites.Limit && _accepted.Reader.TryRead(out var next))
            {
                batch.Add(next);
            }

            await RunAsync(batch, stoppingToken);
        }
    }

    private ValueTask TakeAsync(Accepted accepted)
    {
        _open.TryAdd(accepted.Ended.Task, true);
        return _accepted.Writer.WriteAsync(accepted, CancellationToken.None);
    }

    /// <summary>Applies a batch, retrying until it succeeds. Retries are safe because queued writes are ordered and idempotent.</summary>
    private async Task RunAsync(List<Accepted> batch, CancellationToken cancellationToken)
    {
        ImmutableArray<ReadOnlyMemory<byte>> ids = [.. batch.Select(accepted => (ReadOnlyMemory<byte>)accepted.Id)];
        while (true)
        {
            try
            {
                var outcomes = await metadata.ExecuteAsync(new RunWrites { Time = time.GetUtcNow(), Ids = ids }, cancellationToken);
                for (var index = 0; index < batch.Count; index++)
                {
                    await EndAsync(batch[index], outcomes[index] ?? new WriteOutcome(WriteStatus.ObjectChanged));
                }

                return;
            }
            catch (IOException e)
            {
                Log.TriedAgain(logger, batch.Count, e.Message);
                await Task.Delay(Pause, time, cancellationToken);
            }
        }
    }

    private async ValueTask EndAsync(Accepted accepted, WriteOutcome outcome)
    {
        if (outcome.IsDone)
        {
            events.Made(accepted.Write.Event);
        }
        else
        {
            await blobs.DropAsync(accepted.Content);
        }

        _open.TryRemove(accepted.Ended.Task, out _);
        accepted.Ended.TrySetResult(outcome);
    }

    private sealed record Accepted(byte[] Id, PutObject Write, WrittenContent Content)
    {
        public TaskCompletionSource<WriteOutcome> Ended { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);
    }

    private static partial class Log
    {
        [LoggerMessage(1261, LogLevel.Warning, "Failed to apply {Count} queued writes; retrying: {Reason}")]
        public static partial void TriedAgain(ILogger logger, int count, string reason);
    }
}
