using System.Collections.Concurrent;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>Retention reads little, and the files that make this possible cannot cause a loss.</summary>
public sealed class RetentionCostTests : BackupTest
{
    [Fact]
    public async Task An_unchanged_backup_reads_no_pack()
    {
        for (var round = 0; round < 3; round++)
        {
            await PutAsync($"key-{round}");
            await BackUpAsync();
        }

        (await ListReadsAsync("packs/", new BackupSettings(Keep: 30))).ShouldBeEmpty();
        FilesIn("catalog").ShouldHaveSingleItem();
    }

    [Fact]
    public async Task Retention_reads_only_the_rows_of_the_parent_and_the_oldest_kept_snapshot_even_after_compactions()
    {
        var settings = new BackupSettings(Keep: 5);
        for (var round = 0; round < 7; round++)
        {
            await PutAsync("replaced", seed: round);
            await PutAsync($"stays-{round}", 5_000, round);
            await BackUpAsync(settings);
        }

        FilesIn("packs").ShouldContain(file => Path.GetFileName(file).Length == 32);
        var chunks = FilesIn("metadata");
        (await ListReadsAsync("metadata/", settings)).ShouldBe([chunks[1], chunks[^1]]);
        await VerifyAsync(snapshots: 5);
    }

    [Fact]
    public async Task Compaction_waits_for_free_space_and_caches_its_new_pack()
    {
        await PutAsync("stays", 5_000);
        await PutAsync("replaced");
        await BackUpAsync();
        await PutAsync("replaced", seed: 2);
        await BackUpAsync();
        Target.Writing = name =>
            name.StartsWith("packs/", StringComparison.Ordinal)
                ? throw BackupTargetException.Full("No space.")
                : Task.CompletedTask;
        (await PruneAsync(keep: 1)).Removed.ShouldHaveSingleItem();

        Target.Writing = null;
        (await PruneAsync(keep: 1)).FreedBytes.ShouldBeGreaterThan(20_000);

        (await ListReadsAsync("packs/", new BackupSettings())).ShouldBeEmpty();
    }

    [Fact]
    public async Task A_pack_whose_index_differs_from_the_cache_is_not_deleted()
    {
        await PutAsync("a");
        await BackUpAsync();
        await PutAsync("a", seed: 2);
        await BackUpAsync();
        var packs = FilesIn("packs");

        // The listing does not show this change.
        Target.Files[packs[1]].CopyTo(Target.Files[packs[0]], 0);
        await BackUpAsync(new BackupSettings(Keep: 1), findings: 1);

        FilesIn("packs").ShouldContain(packs[0]);
        await BackUpAsync(new BackupSettings(Keep: 1));
        await VerifyAsync(snapshots: 1);
    }

    [Theory]
    [Part(Parts.Lengthy)]
    [InlineData(1)]
    [InlineData(2)]
    public async Task Kept_snapshots_survive_interruptions_and_damaged_or_outdated_derived_files(int seed)
    {
        var random = new Random(seed);
        var earlier = new List<KeyValuePair<string, byte[]>>();
        await BackUpAsync();
        for (var round = 0; round < 40; round++)
        {
            for (var change = 0; change < 4; change++)
            {
                await PutAsync($"key-{random.Next(12)}", random.Next(5_000, 20_000), random.Next());
            }

            earlier.AddRange(
                FilesIn("usage")
                    .Concat(FilesIn("catalog"))
                    .Select(file => KeyValuePair.Create(file, Target.Files[file]))
            );
            var (name, content) = earlier[^random.Next(1, Math.Min(earlier.Count, 15))];
            await Target.WriteAsync(name, content.AsMemory(0, content.Length - random.Next(2)), Token);
            Target.FailAfter(random.Next(45));
            var failure = await Record.ExceptionAsync(() => BackUpAsync(new BackupSettings(Keep: 4)));
            Target.FailAfter(int.MaxValue);

            failure?.ShouldBeOfType<BackupTargetException>(failure.ToString());
            (await ReadAllAsync(mayRepair: false)).Findings().ShouldBeEmpty($"round {round}");
        }

        await BackUpAsync(new BackupSettings(Keep: 1));
        await VerifyAsync(snapshots: 1);
        FilesIn("usage").ShouldHaveSingleItem();
        FilesIn("copies").Length.ShouldBe(2);
    }

    private async Task<string[]> ListReadsAsync(string prefix, BackupSettings settings)
    {
        var reads = new ConcurrentBag<string>();
        Target.Reading = (name, _) =>
        {
            reads.Add(name);
            return Task.CompletedTask;
        };
        await BackUpAsync(settings);
        return
        [
            .. reads
                .Where(name => name.StartsWith(prefix, StringComparison.Ordinal))
                .Distinct()
                .Order(StringComparer.Ordinal),
        ];
    }
}
