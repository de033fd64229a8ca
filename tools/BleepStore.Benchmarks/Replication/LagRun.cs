using System.Diagnostics;
using System.Globalization;
using System.Text.Json;
using BleepStore.Benchmarks.Load;
using BleepStore.Benchmarks.Scale;
using BleepStore.Benchmarks.Workloads;

namespace BleepStore.Benchmarks.Replication;

/// <summary>The age of the recovery point under a fixed rate of uploads.</summary>
/// <param name="MaxRate">The maximum PUT rate. The run asked for half of it.</param>
/// <param name="Rate">The PUT rate that the run achieved.</param>
internal sealed record LagResult(double MaxRate, double Rate, TimeSpan Median, TimeSpan Max);

/// <summary>Measures how far the recovery point that a BleepStore server reports is behind its clock.</summary>
internal sealed class LagRun(ScaleServer source, Payload payload, TimeSpan duration) : IDisposable
{
    private static readonly TimeSpan SampleInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromMinutes(10);

    private readonly HttpClient _admin = AdminApi.CreateClient(source);
    private DateTimeOffset _recoveryPoint;
    private long _keys;

    /// <summary>Finds the maximum PUT rate of a bucket, and then uploads to the replicated bucket at half of that rate.</summary>
    public async Task<LagResult> MeasureAsync(ScaleServer reference, CancellationToken cancellationToken)
    {
        var maxRate = (await UploadAsync(reference, duration / 3, rate: null, cancellationToken)).OperationsPerSecond;
        await CatchUpAsync(cancellationToken);
        var load = UploadAsync(source, duration, maxRate / 2, cancellationToken);
        var samples = new List<TimeSpan>();
        do
        {
            await Task.Delay(SampleInterval, cancellationToken);
            await RefreshAsync(cancellationToken);
            samples.Add(TimeProvider.System.GetUtcNow() - _recoveryPoint);
        } while (!load.IsCompleted);

        var rate = (await load).OperationsPerSecond;
        await CatchUpAsync(cancellationToken);
        samples.Sort();
        return new LagResult(maxRate, rate, samples[samples.Count / 2], samples[^1]);
    }

    public void Dispose() => _admin.Dispose();

    private Task<LoadResult> UploadAsync(
        ScaleServer server,
        TimeSpan time,
        double? rate,
        CancellationToken cancellationToken
    ) =>
        SitePair.UploadAsync(
            server,
            payload,
            () => string.Create(CultureInfo.InvariantCulture, $"lag/{Interlocked.Increment(ref _keys):d9}"),
            new LoadSettings
            {
                Connections = SitePair.Connections,
                Warmup = TimeSpan.Zero,
                Duration = time,
                MinRequests = 1,
                Rate = rate,
            },
            cancellationToken
        );

    private async Task CatchUpAsync(CancellationToken cancellationToken)
    {
        var now = TimeProvider.System.GetUtcNow();
        var started = Stopwatch.GetTimestamp();
        while (_recoveryPoint < now)
        {
            if (Stopwatch.GetElapsedTime(started) > CatchUpTimeout)
            {
                throw new LoadException("Replication did not catch up.");
            }

            await Task.Delay(SampleInterval, cancellationToken);
            await RefreshAsync(cancellationToken);
        }
    }

    private async Task RefreshAsync(CancellationToken cancellationToken)
    {
        var view = await _admin.GetFromJsonAsync<JsonElement>(
            new Uri("/admin/replication", UriKind.Relative),
            cancellationToken
        );
        if (
            view.GetProperty("destinations")[0].TryGetProperty("recovery_point", out var point)
            && point.ValueKind == JsonValueKind.String
        )
        {
            _recoveryPoint = point.GetDateTimeOffset();
        }
    }
}
