using BleepStore.Maintenance.Tiering;
using BleepStore.Metadata.Commands;
using BleepStore.S3.Content.Reading;
using BleepStore.S3.Rules.Expiration;
using BleepStore.S3.Rules.Tiering;
using BleepStore.Storage.Tiers;
using BleepStore.Tests.Maintenance.Lifecycle;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.Logging.Abstractions;
using static BleepStore.Tests.Maintenance.Tiering.TransitionRules;

namespace BleepStore.Tests.Maintenance.Tiering;

/// <summary>How often the search for due transitions reads a large bucket.</summary>
public sealed class TransitionSurveyTests : StoreTest<MemoryEngine>
{
    [Fact]
    public async Task A_large_bucket_is_read_once_a_day_until_a_transition_is_due()
    {
        var rules = Document(Rule(Current(1, "GLACIER"), AnySize));
        await ExecuteAsync(
            new SetBucketConfiguration
            {
                Time = Now(),
                Bucket = Bucket,
                BucketId = BucketId,
                Name = "lifecycle",
                Document = rules,
            }
        );
        for (var number = 0; number < 1300; number++)
        {
            await ExecuteAsync(Put($"key-{number}"));
        }

        // A listing is the only query of the survey that begins with the bucket's ID.
        var (clock, hours, hour) = (new FakeTimeProvider(Start.AddHours(1)), new SortedSet<int>(), 0);
        var metadata = FailingMetadataStore.When(Store, first =>
        {
            hours.UnionWith(first is long ? [hour] : []);
            return false;
        });
        await using var cold = new TestTier("cold", "GLACIER");
        var (tiers, settings) = (new StorageTiers([cold.Tier]), LifecycleSettings.Default);
        var (targets, backlog) = (
            new TransitionTargets(new StorageClassRules(tiers, metadata)),
            new TierBacklog(metadata, settings, clock)
        );
        var survey = new TransitionSurvey(
            metadata,
            new DueTransitions(metadata, new PartReader(metadata), targets, settings, clock),
            backlog,
            tiers,
            targets,
            clock,
            settings,
            NullLogger<TransitionSurvey>.Instance
        );

        for (; hour < 46; hour++)
        {
            await survey.RunAsync(Cancellation);
            clock.Advance(TimeSpan.FromHours(1));
        }

        hours.ToList().ShouldBe([0, 20, 44, 45]);
        (await backlog.ReadAsync(Cancellation))["cold"].Versions.ShouldBe(1300);
    }
}
