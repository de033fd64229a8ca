using System.Net;
using BleepStore.Tests.Faults.Crash;
using static BleepStore.Tests.Maintenance.Tiering.TransitionRules;

namespace BleepStore.Tests.Faults.Tiering;

/// <summary>Kills a real server at each step of a transition and of a recall.</summary>
[Part(Parts.Faults)]
[LongRun]
public sealed class TierKillTests
{
    // In this order, each kill leaves work for the next one.
    private static readonly string[] Steps = ["tier.copied:1", "tier.verified:1", "tier.part_moved:1", "tier.moved:1"];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_kill_at_any_step_loses_nothing_and_leaks_nothing()
    {
        await using var site = new TieredSite();
        var client = site.Bucket.Client;
        byte[][] parts =
        [
            SeededBytes.Create(5 << 20, seed: 1),
            SeededBytes.Create(5 << 20, seed: 2),
            SeededBytes.Create(300_000, seed: 3),
        ];
        await site.StartAsync(Steps[0]);
        await client.CreateBucketAsync(Token);
        (await client.PutAsync("whole", parts[2], Token)).Expect(HttpStatusCode.OK);
        (await client.PutInPartsAsync("parts", parts, Token)).Expect(HttpStatusCode.OK);

        await Record.ExceptionAsync(() => site.SetRulesAsync(Rule(Current(1, "STANDARD_IA"))));
        foreach (var step in Steps.Skip(1))
        {
            await WaitForKillAsync();
            site.Launch(step);
        }

        await WaitForKillAsync();
        await site.StartAsync();
        await VerifyAsync("STANDARD_IA", primary: 0, warm: 4);

        await site.SetRulesAsync();
        await site.Server.StopAsync(Token);
        foreach (var step in Steps.Where((_, index) => RunLength.IsRelease || index == 2))
        {
            await site.StartAsync(step);
            (await site.TryRunAsync("tier", "recall", "warm")).ExitCode.ShouldNotBe(ExitCodes.Success);
            await WaitForKillAsync();
        }

        await site.StartAsync();
        await site.EmptyAsync("warm");
        await VerifyAsync(storageClass: null, primary: 4, warm: 0);
        await site.RunAsync("check", "--online");

        async Task WaitForKillAsync() =>
            (await site.Server.WaitForExitAsync(TestTimeout.Limit, Token)).ShouldBe(128 + 9, site.Server.Log.Tail(15));

        async Task VerifyAsync(string? storageClass, int primary, int warm)
        {
            await TestTimeout.UntilAsync(() =>
                (site.CountLargeBlobs("data/objects"), site.CountLargeBlobs("warm")) == (primary, warm)
            );
            foreach (
                var (key, content) in new[] { ("whole", parts[2]), ("parts", parts.SelectMany(part => part).ToArray()) }
            )
            {
                var response = (await client.SendAsync("GET", $"/{CrashClient.Bucket}/{key}", [], Token)).Expect(
                    HttpStatusCode.OK
                );
                response.Body.AsSpan().SequenceEqual(content).ShouldBeTrue(key);
                response.Headers.GetValueOrDefault("x-amz-storage-class").ShouldBe(storageClass);
            }
        }
    }
}
