using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Security.Cryptography;
using System.Threading.Channels;
using BleepStore.Api.Rules.Notifications;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;

namespace BleepStore.Api.Rules.Content;

/// <summary>When a client hears that its object is stored: <c>queue.consistency</c>.</summary>
internal enum WriteMode
{
    /// <summary>When it is; its event follows.</summary>
    WriteThrough,

    /// <summary>When it is, after it was accepted as a task.</summary>
    Sync,

    /// <summary>When it was accepted as a task.</summary>
    Async,
}

/// <summary>How the queue works.</summary>
/// <param name="Mode">When clients are answered.</param>
internal sealed record WriteQueueSettings(WriteMode Mode);

/// <summary>
/// Commits objects whose bytes are durable: at once, or as tasks of the store, which outlive the process and are carried out in the order they were accepted in.
/// </summary>
internal sealed partial class WriteQueue(WriteQueueSettings settings, IMetadataStore metadata, BlobWriter blobs, EventIntents events, TimeProvider time, ILogger<WriteQueue> logger) : BackgroundService
{
    /// <summary>Answers carry the id of a task here.</summary>
    public const string Header = "x-bleepstore-task-id";

    private const int IdLength = 16;
    private const int MostAccepted = 10_000;
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    private readonly Channel<Accepted> _accepted = Channel.CreateBounded<Accepted>(MostAccepted);
    private readonly ConcurrentDictionary<Task, bool> _open = new();

    /// <summary>Stores an object. With the id of its task where the client is to hear of it before it is done.</summary>
    /// <param name="write">The command, without which nobody knows the bytes.</param>
    /// <param name="content">The bytes.</param>
    /// <param name="mayFollow">True where the client can be told that it was accepted.</param>
    /// <param name="cancellationToken">Ends the attempt.</param>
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
            // If it was accepted all the same, it is carried out now, and not after others that come later.
            await TakeAsync(accepted);
            throw;
        }

        await TakeAsync(accepted);

        // Clients treat 202 as success, so a conditional write must be decided before the response.
        return mayFollow && settings.Mode == WriteMode.Async && write.Condition == WriteCondition.None
            ? (new WriteOutcome(WriteStatus.Waiting), Convert.ToHexStringLower(accepted.Id))
            : (await accepted.Ended.Task.WaitAsync(cancellationToken), null);
    }

    /// <summary>Waits for all that was accepted before: what comes after it may be about the same objects.</summary>
    public async ValueTask SettleAsync(CancellationToken cancellationToken)
    {
        if (settings.Mode != WriteMode.WriteThrough && !_open.IsEmpty)
        {
            await Task.WhenAll(_open.Keys).WaitAsync(cancellationToken);
        }
    }

    /// <summary>How a task ended; null for one that nobody knows, or knows any more.</summary>
    public async ValueTask<WriteOutcome?> FindAsync(string taskId, CancellationToken cancellationToken)
    {
        var id = new byte[IdLength];
        return taskId.Length == 2 * IdLength && Convert.FromHexString(taskId, id, out _, out _) == System.Buffers.OperationStatus.Done
            ? await metadata.ExecuteAsync(new FindWrite { Time = time.GetUtcNow(), Id = id }, cancellationToken)
            : null;
    }

    /// <summary>Before the first request is served: what is asked for then comes after what was accepted before.</summary>
    public override async Task StartAsync(CancellationToken cancellationToken)
    {
        await RunLeftAsync(metadata, time, cancellationToken);
        await base.StartAsync(cancellationToken);
    }

    /// <summary>Carries out what other processes accepted and did not live to do. Bytes of those that are refused are left to the sweep.</summary>
    public static async ValueTask RunLeftAsync(IMetadataStore metadata, TimeProvider time, CancellationToken cancellationToken)
    {
        while ((await metadata.ExecuteAsync(new RunWrites { Time = time.GetUtcNow() }, cancellationToken)).Length > 0)
        {
            // Until none waits.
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

    /// <summary>Repeats until the store did it: what was accepted has a place, and a second time changes nothing.</summary>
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
        [LoggerMessage(1261, LogLevel.Warning, "{Count} accepted writes have to wait: {Reason}")]
        public static partial void TriedAgain(ILogger logger, int count, string reason);
    }
}
