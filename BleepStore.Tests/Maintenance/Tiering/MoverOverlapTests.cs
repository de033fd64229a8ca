using BleepStore.Maintenance.Tiering;
using BleepStore.S3.Rules.Expiration;
using BleepStore.Tests.S3.BucketConfigurations;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;
using static BleepStore.Tests.Maintenance.Tiering.TransitionRules;

namespace BleepStore.Tests.Maintenance.Tiering;

/// <summary>The mover does not wait while work is due. A day has its real length, so only the test starts a survey.</summary>
public sealed class MoverOverlapTests : IAsyncLifetime
{
    private const string Due =
        "<Transition><Date>2020-01-01T00:00:00Z</Date><StorageClass>STANDARD_IA</StorageClass></Transition>";

    private readonly TestTier _tier = new("warm", "STANDARD_IA");
    private readonly TaskCompletionSource _writes = new();
    private S3TestHost _host = null!;
    private TestBucket _bucket = null!;
    private GatedStorage _gate = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _tier.Blobs = _gate = new GatedStorage(_tier.Blobs) { Gate = _writes.Task };
        await _tier.SetDownAsync(false);
        _host = await S3TestHost.StartAsync(TestEngines.Memory, services =>
        {
            TestTier.AddTo(services, _tier);
            services.AddSingleton(new LifecycleSettings(IsEnabled: true, TimeSpan.FromDays(1)));
        });
        _bucket = await TestBucket.CreateAsync(_host);
    }

    public ValueTask DisposeAsync() => _host.DisposeAsync();

    [Fact]
    public async Task Large_blobs_are_written_while_others_are_read_back_within_their_limits()
    {
        const int objects = MoveBudget.LargeCopies + 2;
        var reads = new TaskCompletionSource();
        var readers = 0;
        _gate.Opening = _ =>
        {
            Interlocked.Increment(ref readers);
            return reads.Task.WaitAsync(Token);
        };
        for (var number = 0; number < objects; number++)
        {
            await _bucket.PutAsync($"key{number}", TestBucket.Bytes((1 << 20) + 1, number));
        }

        await SurveyAsync();
        await TestTimeout.UntilAsync(() => _gate.Waits >= MoveBudget.LargeWrites);
        await SurveyAsync();
        _gate.Waits.ShouldBe(MoveBudget.LargeWrites);

        _writes.SetResult();
        await TestTimeout.UntilAsync(() => Volatile.Read(ref readers) >= MoveBudget.LargeCopies);
        await SurveyAsync();
        _gate.Waits.ShouldBe(MoveBudget.LargeCopies);

        reads.SetResult();
        await UntilMovedAsync(objects);
    }

    [Fact]
    public async Task A_version_that_a_survey_finds_during_a_pass_does_not_wait_for_the_next_survey()
    {
        await _bucket.PutAsync("scanned", TestBucket.Bytes(200_000));
        await SurveyAsync();
        await TestTimeout.UntilAsync(() => _gate.Waits == 1);
        await _bucket.PutAsync("later", TestBucket.Bytes(200_000));
        await SurveyAsync();

        _writes.SetResult();

        await UntilMovedAsync(2);
    }

    // The rule is set this late so that the server's own first survey cannot start a pass with only some of the objects.
    private async Task SurveyAsync()
    {
        (await _bucket.PutDocumentAsync("lifecycle", Document(Rule(Due)))).Status.ShouldBe(200);
        await _host.Services.GetRequiredService<JobRunner>().RunJobAsync("transition_survey");
    }

    private Task UntilMovedAsync(int objects) =>
        TestTimeout.UntilAsync(
            async () =>
                await _tier.Blobs.ListAsync(Token).CountAsync(Token) == objects
                && (await _host.Services.GetRequiredService<TierBacklog>().ReadAsync(Token)).Count == 0,
            $"{objects} blobs in the tier, and no backlog"
        );
}
