using BleepStore.Tests.Faults.Crash.Recording;

namespace BleepStore.Tests.Faults.Crash;

/// <summary>Files that a killed startup created are visible to the next start, but not yet durable.</summary>
[Part(Parts.Faults)]
public sealed class StartCrashTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("store")]
    [InlineData("store/metadata")]
    [InlineData("keys/root.key")]
    [InlineData("objects")]
    [InlineData("objects/.tmp")]
    [InlineData("objects/store.json")]
    public async Task Files_from_a_killed_startup_are_made_durable_before_the_next_start_relies_on_them(string path)
    {
        using var directory = new TemporaryDirectory();
        var recording = await ServerRecording.MakeOfStartsAsync(directory.Path, path, Token);
        var model = new CrashModel();
        recording.Trace.ForEach(model.Apply);
        var disk = Directory.CreateDirectory(Path.Combine(directory.Path, "disk")).FullName;
        new PowerLoss(NameSurvival.None, ContentSurvival.None, seed: 0).SaveTo(disk, model);
        await new CrashDisk(disk, recording.History, recording.Trace[^1].End).CheckAsync(Token);
    }
}
