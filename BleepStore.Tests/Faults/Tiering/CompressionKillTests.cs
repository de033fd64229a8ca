namespace BleepStore.Tests.Faults.Tiering;

/// <summary>Kills a real server at each step of compression, and then loses the metadata drive, replaces a disk and restores a backup.</summary>
[Part(Parts.Faults)]
public sealed class CompressionKillTests
{
    [Fact]
    [Part(Parts.Lengthy)]
    public async Task Kills_a_lost_metadata_drive_a_replaced_disk_and_a_restore_lose_nothing()
    {
        await using var journey = new CompressionJourney(executable: null);
        await journey.RunAsync();
    }
}
