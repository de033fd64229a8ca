using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Transfer.Replication;
using Microsoft.Extensions.DependencyInjection;
using static BleepStore.Tests.Transfer.Replication.ReplicationSource;

namespace BleepStore.Tests.Transfer.Replication;

/// <summary>A scan, survey or queue does not act on an outdated request or state. No worker runs.</summary>
public sealed class OutdatedScanTests : IAsyncLifetime
{
    private readonly ScriptedDestination _destination = new();
    private ReplicationSource _source = null!;
    private ReplicationQueue _queue;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _source = await StartAsync(options =>
            options.ConfigureServices = services =>
            {
                _destination.Register(services);
                services.Remove(services.Single(service => service.ImplementationType == typeof(ReplicationWorker)));
            }
        );
        await _source.PutAsync("early");
        await _source.PutRulesAsync(Rule());
        var bucket = (await _source.Metadata.FindBucketAsync(Bucket, Token))!;
        _queue = new ReplicationQueue(bucket.BucketId, ReplicationPlan.Of(bucket)!.Destinations[0].Id);
    }

    public ValueTask DisposeAsync() => _source.DisposeAsync();

    [Fact]
    public async Task A_backfill_that_is_requested_during_another_scan_still_queues_the_existing_versions()
    {
        await UpdateAsync(progress => progress with { Scan = new(1) { IsRecovery = true } });
        var context = InterruptOnce(() =>
            UpdateAsync(progress => progress with { Scan = new(2) { IsBackfill = true } })
        );
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Token);

        var scanning = new VersionScanner(context, Bucket, _queue, new OutageGate(context, Bucket, _queue)).RunAsync(
            stop.Token
        );
        await TestTimeout.UntilAsync(async () => (await ReadProgressAsync()).Scan is null);
        await stop.CancelAsync();
        await scanning.ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext
        );

        var version = (await _source.Metadata.FindObjectAsync(_queue.BucketId, "early", Token))!;
        version.Replication.ShouldNotBeNull().Find(_queue.DestinationId).ShouldNotBeNull();
    }

    [Fact]
    public async Task The_queue_of_a_deleted_bucket_does_not_use_the_rules_of_its_successor()
    {
        var context = _source.Server.Services.GetRequiredService<ReplicationContext>();
        var former = _queue with { BucketId = _queue.BucketId - 1 };

        await Should.ThrowAsync<IOException>(async () => await context.GetRouteAsync(Bucket, former, Token));
    }

    [Fact]
    public async Task A_write_after_a_pause_is_not_sent_by_a_runner_that_has_not_been_stopped_yet()
    {
        var listings = 0;
        var metadata = OverriddenCalls.Around(_source.Metadata, (name, arguments) =>
        {
            if (name == nameof(IMetadataStore.ListPropertiesAsync) && Equals(arguments[0], _queue.New))
            {
                Interlocked.Increment(ref listings);
            }

            return null;
        });
        var context = ActivatorUtilities.CreateInstance<ReplicationContext>(_source.Server.Services, metadata);
        var runner = new QueueRunner(context, _queue, await ReadProgressAsync());
        await UpdateAsync(progress => progress with { IsPaused = true, Scan = null });
        await _source.PutAsync("late");
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Token);

        var running = runner.RunAsync(stop.Token);
        await TestTimeout.UntilAsync(() => Volatile.Read(ref listings) > 1 || !_destination.Delivered.IsEmpty);
        await stop.CancelAsync();
        await running;

        _destination.Delivered.ShouldBeEmpty();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_survey_does_not_count_if_the_rules_or_the_generation_changed_meanwhile(bool changesRules)
    {
        await UpdateAsync(progress => progress with { Survey = null });
        var context = InterruptOnce(() =>
            changesRules
                ? _source.PutRulesAsync(Rule(more: "<DeleteReplication><Status>Enabled</Status></DeleteReplication>"))
                : UpdateAsync(progress => progress with { Generation = progress.Generation + 1 })
        );
        var survey = new KeySurvey(context, Bucket, _queue, new OutageGate(context, Bucket, _queue));

        await survey.AdvanceAsync(Token);

        (await ReadProgressAsync()).Survey.ShouldBeNull();
        await survey.AdvanceAsync(Token);
        (await ReadProgressAsync()).Survey.ShouldNotBeNull().IsDone.ShouldBeTrue();
    }

    /// <summary>Runs an action when the destination is first opened, which is after the progress and the rules have been read.</summary>
    private ReplicationContext InterruptOnce(Func<Task> action)
    {
        var services = _source.Server.Services;
        var opened = 0;
        DestinationOpener open = async (arn, source, cancellationToken) =>
        {
            if (Interlocked.Increment(ref opened) == 1)
            {
                await action();
            }

            return await services.GetRequiredService<DestinationOpener>()(arn, source, cancellationToken);
        };
        return ActivatorUtilities.CreateInstance<ReplicationContext>(services, open);
    }

    private async Task<ReplicationProgress> ReadProgressAsync() =>
        ReplicationProgress.Parse(await _source.Metadata.FindPropertyAsync(_queue.Progress, Token))!;

    private async Task UpdateAsync(Func<ReplicationProgress, ReplicationProgress> change)
    {
        var update = new UpdateReplicationProgress(Bucket, _queue, progress => change(progress!))
        {
            Time = TimeProvider.System.GetUtcNow(),
        };
        await _source.Metadata.ExecuteAsync(update, Token);
    }
}
