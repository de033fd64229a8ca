namespace BleepStore.Storage.Local.Packs;

/// <summary>
/// A rate-limited background task that maintains packs (files that hold many small blobs). It measures the space usage of packs from
/// earlier server runs and deletes empty packs. It also compacts packs in which deleted blobs take up more than half of the space.
/// </summary>
internal sealed class PackCompactor : IAsyncDisposable
{
    private static readonly TimeSpan PauseBetweenPacks = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan StallLimit = TimeSpan.FromMinutes(5);

    private readonly PackDirectory _directory;
    private readonly PackOptions _options;
    private readonly TimeProvider _time;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task _loop;
    private long _compactions;

    public PackCompactor(PackDirectory directory, PackOptions options, TimeProvider time)
    {
        _directory = directory;
        _options = options;
        _time = time;
        _loop =
            options.UpkeepInterval is { } interval && !directory.IsReadOnly
                ? (options.Jobs ?? new JobRunner(time)).RunAsync(
                    Job.Every("pack_compaction", interval, PassAsync) with
                    {
                        StallLimit = StallLimit,
                    },
                    _stop.Token
                )
                : Task.CompletedTask;
    }

    /// <summary>Packs compacted so far.</summary>
    public long Compactions => Volatile.Read(ref _compactions);

    /// <summary>Runs one pass over all packs.</summary>
    public async Task PassAsync(CancellationToken cancellationToken)
    {
        foreach (var pack in _directory.All())
        {
            try
            {
                await MaintainAsync(pack, cancellationToken);
            }
            catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
            {
                // Continue with the other packs and retry this one on the next pass.
                JobState.Current?.ReportFailure($"Failed to compact {pack.Path}: {exception.Message}", items: 1);
            }
            catch (Exception exception) when (exception is not OperationCanceledException)
            {
                // Skip this pack. Otherwise, the same error would end every pass before it reached the remaining packs.
                pack.CompactionFailure = (exception.Message, pack.Usage?.Live);
                throw;
            }
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _loop;
        _stop.Dispose();
    }

    private async Task MaintainAsync(Pack pack, CancellationToken cancellationToken)
    {
        JobState.Current?.ReportProgress();
        if (pack.IsActive)
        {
            return;
        }

        if (pack.CompactionFailure is var (reason, live) && live == pack.Usage?.Live)
        {
            JobState.Current?.ReportFailure($"Failed to compact {pack.Path}: {reason}", items: 1);
            return;
        }

        if (pack.Usage is null)
        {
            await _directory.SyncThreads.RunAsync(static pack => pack.ReadTable(), pack);
            await Task.Delay(PauseBetweenPacks, _time, cancellationToken);
        }

        if (pack.Usage is { Live: 0 })
        {
            await _directory.SyncThreads.RunAsync(static pack => pack.RemoveIfEmpty(), pack);
        }
        else if (pack.Usage is { IsWorthCompacting: true })
        {
            await CompactAsync(pack, cancellationToken);
        }
    }

    // Every file system call runs on a dedicated thread (SyncThreads), so that a hung disk does not block a thread-pool thread.
    private async Task CompactAsync(Pack pack, CancellationToken cancellationToken)
    {
        PackCopy? copy = null;
        try
        {
            await _directory.SyncThreads.RunAsync(Begin, pack);
            if (copy is not null)
            {
                await CopyAsync(pack, copy, cancellationToken);
            }
        }
        finally
        {
            await _directory.SyncThreads.RunAsync(static copy => copy?.Dispose(), copy);
        }

        void Begin(Pack pack)
        {
            using var source = pack.Lease();
            // The compacted copy needs up to LiveBytes of extra space until it replaces the original pack file.
            if (source?.Header is not null && _directory.FreeBytes - pack.Usage!.LiveBytes >= _options.UpkeepFreeBytes)
            {
                copy = new PackCopy(
                    _directory,
                    pack,
                    source,
                    [.. pack.TableOf(source).ToArray().Where(static entry => !entry.IsDead)]
                );
            }
        }
    }

    private async Task CopyAsync(Pack pack, PackCopy copy, CancellationToken cancellationToken)
    {
        var limiter = new BandwidthLimiter(_options.UpkeepBytesPerSecond, _time);
        while (!copy.IsComplete && !copy.IsCorrupt)
        {
            JobState.Current?.ReportProgress();
            long before = copy.CopiedBytes;
            await _directory.SyncThreads.RunAsync(static copy => copy.CopyStride(), copy);
            await limiter.WaitAsync(copy.CopiedBytes - before, cancellationToken);
        }

        if (copy.IsCorrupt)
        {
            pack.CompactionFailure = (
                "A blob is corrupt. Run 'bleepstore check --deep' to find it, and then restore or delete its object.",
                pack.Usage?.Live
            );
            JobState.Current?.ReportPendingRetry();
            return;
        }

        await _directory.SyncThreads.RunAsync(static copy => copy.Publish(), copy);
        Interlocked.Increment(ref _compactions);
    }
}
