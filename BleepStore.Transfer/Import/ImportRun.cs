using System.Collections.Concurrent;
using System.Threading.Channels;
using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Import;

/// <summary>Maps a source bucket, or a prefix in it, to a target bucket.</summary>
/// <param name="IsTargetNamed">Whether the operator chose the target with <c>--to</c>.</param>
internal sealed record BucketMapping(string Source, string Prefix, string Target, bool IsTargetNamed = false)
{
    /// <summary>Whether to copy data that the target protects less than the source.</summary>
    public bool AcceptsDifferences { get; init; }

    /// <summary>The sentence that tells the operator how to accept a difference.</summary>
    public string AcceptAdvice => $"To accept that, pass --accept-differences {Source}.";
}

/// <summary>The options of an import.</summary>
/// <param name="Deletes">Whether to remove imported versions that were deleted at the source.</param>
/// <param name="RecopiesDeleted">Whether to copy an imported version again if a user deleted it from the target.</param>
/// <param name="Parallelism">The maximum number of object keys that are processed at a time, across all buckets.</param>
internal sealed record ImportOptions(bool IsDryRun, bool Deletes, bool RecopiesDeleted, int Parallelism);

/// <summary>Imports or verifies a set of buckets in parallel. A failure in one bucket does not stop the others.</summary>
internal sealed class ImportRun(
    S3Endpoint source,
    S3Endpoint target,
    ImportOptions options,
    ImportProgress progress,
    TimeProvider time
) : IDisposable
{
    // The limit bounds memory use: each bucket in progress holds one page of the source listing and one page of the target listing.
    private const int ParallelBuckets = 8;

    private readonly SemaphoreSlim _slots = new(options.Parallelism);
    private volatile bool _mayHideKeys;

    public S3Endpoint Source { get; } = source;

    public S3Endpoint Target { get; } = target;

    public ImportOptions Options { get; } = options;

    public ImportProgress Progress { get; } = progress;

    public TimeProvider Time { get; } = time;

    public SpaceForecast Space { get; } = new();

    public async Task<List<BucketMapping>> ListBucketsAsync(CancellationToken cancellationToken)
    {
        var buckets = new List<BucketMapping>();
        string? token = null;
        do
        {
            var call = new S3Call(HttpMethod.Get, null, null, ("continuation-token", token));
            var page = S3Documents.Parse(
                await Source.Line.RunAsync(() => Source.ReadAsync(call, cancellationToken), cancellationToken)
            );
            var list = page.Element("Buckets")
                ?? (
                    page.Name == "ListAllMyBucketsResult"
                        ? page
                        : throw new InvalidDataException("The response is not a list of buckets.")
                );
            buckets.AddRange(
                list.Elements("Bucket")
                    .Select(bucket => bucket.Text("Name") ?? "")
                    .Select(name => new BucketMapping(name, "", name))
            );
            token = page.Text("ContinuationToken") is { Length: > 0 } next && next != token ? next : null;
        } while (token is not null);
        return buckets;
    }

    public Task ImportAsync(IEnumerable<BucketMapping> buckets, CancellationToken cancellationToken) =>
        StopIfOnlyThrottledAsync(
            token => CopyAsync(buckets, token),
            "The remaining keys and buckets were not copied, and lifecycle rules, access logging and quotas may be missing.",
            cancellationToken
        );

    public Task VerifyAsync(IEnumerable<BucketMapping> buckets, CancellationToken cancellationToken) =>
        StopIfOnlyThrottledAsync(
            token => CompareAsync(buckets, token),
            "The remaining keys and buckets were not compared.",
            cancellationToken
        );

    /// <summary>Records what the run must say about a source bucket at its end. Call this after reading the bucket's settings.</summary>
    public void NoteSource(RemoteBucket bucket)
    {
        if (bucket.MayHideKeys)
        {
            _mayHideKeys = true;
        }
    }

    /// <summary>
    /// Processes object keys in parallel. All buckets share one limit, <see cref="ImportOptions.Parallelism"/>. If listing fails partway,
    /// the keys listed so far are still processed.
    /// </summary>
    public async Task ForEachKeyAsync<T>(
        IAsyncEnumerable<T> keys,
        Func<T, Task> process,
        CancellationToken cancellationToken
    )
    {
        // The queue holds one page, so that the next page is listed while this one is processed.
        var queue = Channel.CreateBounded<T>(RemoteListing.PageSize);
        await Task.WhenAll(ListAsync(), ProcessAsync());

        async Task ListAsync()
        {
            try
            {
                await foreach (var key in keys.WithCancellation(cancellationToken))
                {
                    await queue.Writer.WriteAsync(key, cancellationToken);
                }
            }
            catch (ChannelClosedException)
            {
                // Key processing failed and closed the queue. The caller receives that failure instead of this exception.
            }
            finally
            {
                queue.Writer.TryComplete();
            }
        }

        async Task ProcessAsync()
        {
            try
            {
                var parallel = new ParallelOptions
                {
                    MaxDegreeOfParallelism = Options.Parallelism,
                    CancellationToken = cancellationToken,
                };
                await Parallel.ForEachAsync(
                    queue.Reader.ReadAllAsync(cancellationToken),
                    parallel,
                    async (key, token) =>
                    {
                        await _slots.WaitAsync(token);
                        try
                        {
                            await process(key);
                        }
                        finally
                        {
                            _slots.Release();
                        }
                    }
                );
            }
            finally
            {
                queue.Writer.TryComplete();
            }
        }
    }

    public void Dispose() => _slots.Dispose();

    // Each queued key would otherwise wait for a Retry-After of its own.
    private async Task StopIfOnlyThrottledAsync(
        Func<CancellationToken, Task> work,
        string consequence,
        CancellationToken cancellationToken
    )
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Exception? cause = null;
        Source.Line.Policy.OnOnlyThrottling = Stop;
        Target.Line.Policy.OnOnlyThrottling = Stop;
        try
        {
            await work(stop.Token);
        }
        catch (Exception e) when (cause is not null && RemoteFailures.IsFailure(e, cancellationToken))
        {
            // The stop has canceled the keys in progress.
        }
        finally
        {
            Source.Line.Policy.OnOnlyThrottling = null;
            Target.Line.Policy.OnOnlyThrottling = null;
        }

        if (cause is not null)
        {
            Progress.Report(
                ImportCount.Failed,
                "incomplete",
                "stopped because a server keeps throttling",
                $"{RemoteFailures.Describe(cause)} {consequence} Run the command again later."
            );
        }

        void Stop(Exception failure)
        {
            cause ??= failure;
            stop.Cancel();
        }
    }

    private async Task CopyAsync(IEnumerable<BucketMapping> buckets, CancellationToken cancellationToken)
    {
        var copied = new ConcurrentDictionary<BucketMapping, Func<Task>>();
        await ForEachBucketAsync(
            buckets,
            "not copied",
            async bucket => copied[bucket] = await ImportStages.RunAsync(this, bucket, cancellationToken),
            cancellationToken
        );

        // Apply the lifecycle rules, access logging and quotas after all buckets exist, because access logging can refer to another bucket.
        await ForEachBucketAsync(copied.Keys, "not preserved", bucket => copied[bucket](), cancellationToken);
        Space.ReportShortage(Progress);
        WarnOfHiddenKeys();
    }

    private async Task CompareAsync(IEnumerable<BucketMapping> buckets, CancellationToken cancellationToken)
    {
        await ForEachBucketAsync(
            buckets,
            BucketComparison.NotCompared,
            bucket => BucketComparison.RunAsync(this, bucket, cancellationToken),
            cancellationToken
        );
        WarnOfHiddenKeys();
    }

    private void WarnOfHiddenKeys()
    {
        if (_mayHideKeys)
        {
            Progress.Report(
                count: null,
                "not checked",
                "hidden keys",
                "MinIO does not list a key such as a/b while an object or delete marker named a exists, so this command cannot find it. "
                    + "Before you retire MinIO, stop it and import from its drives, with --from and the same --endpoint-url (see docs/move-in/minio-online.md)."
            );
        }
    }

    private Task ForEachBucketAsync(
        IEnumerable<BucketMapping> buckets,
        string finding,
        Func<BucketMapping, Task> process,
        CancellationToken cancellationToken
    )
    {
        var parallel = new ParallelOptions
        {
            MaxDegreeOfParallelism = ParallelBuckets,
            CancellationToken = cancellationToken,
        };
        return Parallel.ForEachAsync(buckets, parallel, async (bucket, _) =>
        {
            try
            {
                await process(bucket);
            }
            catch (Exception e) when (RemoteFailures.IsFailure(e, cancellationToken))
            {
                Progress.Report(ImportCount.Failed, finding, $"bucket {bucket.Source}", RemoteFailures.Describe(e));
            }
        });
    }
}
