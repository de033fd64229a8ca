using System.Collections.Concurrent;
using BleepStore.Storage.Local;
using BleepStore.Storage.Local.Packs;

namespace BleepStore.Tests.Storage.Local;

/// <summary>The deletions of a pack start together, and only a few files are in progress at a time.</summary>
public sealed class LocalDeletionsTests
{
    [Theory]
    [InlineData(3, 0, 200)]
    [InlineData(1, 5, 101)]
    [InlineData(0, 5, 2)]
    public async Task A_pack_counts_as_one_file(int packs, int files, int atOnce)
    {
        var packed = Enumerable
            .Range(0, 100 * packs)
            .Select(number => new PackLocator((ulong)(number % packs), (number + 1) * 4096L).ToString());
        string[] locators = [.. Enumerable.Repeat("", files), .. packed];
        var started = new ConcurrentQueue<string>();
        var gate = new TaskCompletionSource();

        var deleting = LocalDeletions.RunAsync(
            locators,
            static locator => locator,
            new ParallelOptions { MaxDegreeOfParallelism = 2 },
            async (locator, token) =>
            {
                started.Enqueue(locator);
                await gate.Task.WaitAsync(token);
            }
        );

        await TestTimeout.UntilAsync(() => started.Count >= atOnce);
        started.Count.ShouldBe(atOnce);
        gate.SetResult();
        await deleting;
        started.ShouldBe(locators, ignoreOrder: true);
    }
}
