using BleepStore.Tests.Transfer.Moves;

namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>Retention that comes due while another host restores the snapshot that it would remove.</summary>
internal static class RetentionEvents
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static async Task OverlapRestoreAsync(World world)
    {
        await world.FinishSlowUploadAsync();
        var snapshot = await BackupEvents.TakeAsync(world);
        var old = world.Store.Settings;
        var settings = world.Relocate(old, SuccessorEvents.DrawLayout(world)) with
        {
            BackupTarget = old.BackupTarget,
            EncryptsByDefault = old.EncryptsByDefault,
        };
        var drill = world.AddSite("drill", settings);

        await RestoreAsync(world, drill, snapshot, async () =>
        {
            await world.MidwayAsync();

            // Each backup keeps two snapshots, so the second would remove the one that is being restored.
            await BackupEvents.TakeAsync(world);
            await BackupEvents.TakeAsync(world);
            RequireListed(world, snapshot, isListed: true, "retention keeps a snapshot that is being restored");
        });

        await drill.StartAsync();
        await new Comparison(world, drill).CompareAllAsync(snapshot.Model);
        await drill.StopAsync();

        // A snapshot that holds the root key is kept until a later one does.
        await world.Store.RunAsync("backup", "prune", "--keep", "2");
        if (snapshot.RootKey is not null)
        {
            RequireListed(world, snapshot, isListed: false, "retention continues after a restore");
        }
    }

    /// <summary>Runs a restore, and pauses it after it has chosen its snapshot and before it reads any object data.</summary>
    private static async Task RestoreAsync(World world, Site site, Snapshot snapshot, Func<Task> meanwhile)
    {
        string[] key = snapshot.RootKey is null ? [] : ["--root-key", world.NewPath("saved-key")];
        await (snapshot.RootKey is { } saved ? File.WriteAllBytesAsync(key[1], saved, Token) : Task.CompletedTask);
        var paused = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var resumed = new ManualResetEventSlim();
        site.OnOutput = text =>
        {
            if (text.StartsWith($"snapshot {snapshot.Name} in", StringComparison.Ordinal) && paused.TrySetResult())
            {
                resumed.Wait(Token);
            }
        };
        var restore = site.RunAsync(["restore", site.Settings.BackupTarget, "--snapshot", snapshot.Name, .. key]);
        try
        {
            await await Task.WhenAny(paused.Task, restore);
            BrokenClaimException.Require(paused.Task.IsCompleted, "a restore names its snapshot", snapshot.Name);
            await meanwhile();
        }
        finally
        {
            resumed.Set();
            await ((Task)restore).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        await restore;
    }

    private static void RequireListed(World world, Snapshot snapshot, bool isListed, string claim)
    {
        var names = MovingStore.ListSnapshots(world.Store.Settings.BackupTarget);
        BrokenClaimException.Require(
            names.Contains(snapshot.Name, StringComparer.Ordinal) == isListed,
            claim,
            string.Join('\n', names)
        );
    }
}
