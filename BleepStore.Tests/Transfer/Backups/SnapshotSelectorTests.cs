using System.Globalization;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>What <c>--snapshot</c> selects after backups with a wrong clock.</summary>
public sealed class SnapshotSelectorTests : BackupTest
{
    // In the order of writing. The second clock was a year ahead, and the fifth had been reset.
    private static readonly string[] Clocks =
    [
        "2030-01-01T03:00:00Z",
        "2031-01-02T03:00:00Z",
        "2030-01-03T03:00:00Z",
        "2030-01-04T03:00:00Z",
        "2000-01-01T00:00:00Z",
        "2030-01-06T03:00:00Z",
    ];

    [Fact]
    public async Task A_time_or_date_selects_by_the_clock_and_the_default_by_the_order_of_writing()
    {
        foreach (var clock in Clocks)
        {
            await BackUpAsync(time: new FakeTimeProvider(DateTimeOffset.Parse(clock, CultureInfo.InvariantCulture)));
        }

        var names = await Repository.ListSnapshotsAsync(Token);
        (string?, int)[] cases =
        [
            (null, 5),
            ("2030-01-02T12:00:00Z", 0),
            ("2030-01-03T12:00:00Z", 2),
            ("2030-01-04T03:00:00Z", 3),
            ("2030-01-05T12:00:00Z", 3),
            ("2030-01-03", 2),
            ("2030-01", 5),
            (names[1], 1),
            (names[4].ToUpperInvariant(), 4),
        ];

        foreach (var (selector, index) in cases)
        {
            (await Repository.SelectSnapshotAsync(selector, Token)).ShouldBe(names[index], selector);
        }

        await Should.ThrowAsync<BackupTargetException>(() => Repository.SelectSnapshotAsync("1999-01-01", Token));
    }
}
