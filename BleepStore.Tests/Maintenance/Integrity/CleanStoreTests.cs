using System.Globalization;
using BleepStore.Metadata;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Maintenance.Integrity;

/// <summary>A check of an intact store finds nothing and changes nothing. A store that is in use is rejected.</summary>
[Part(Parts.Slow)]
public sealed class CleanStoreTests : IDisposable
{
    private readonly IntegrityFixture _bed = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _bed.Dispose();

    [Fact]
    public async Task A_store_is_clean_after_any_workload()
    {
        var seed = Seeds.Of("BLEEPSTORE_SEED", 20261126);
        TestContext.Current.SendDiagnosticMessage($"seed {seed}");
        var random = new Random(seed);
        await _bed.ServeAsync(async client =>
        {
            await IntegrityFixture.PutPartsAsync(client, "whole", 2, listed: [1, 2]);
            await IntegrityFixture.PutPartsAsync(client, "unlisted", 3, listed: [1, 3]);
            await IntegrityFixture.PutPartsAsync(client, "replaced", 2, listed: [1, 2]);
            await IntegrityFixture.PutPartsAsync(client, "open", 2);
            await client.CopyObjectAsync(IntegrityFixture.Bucket, "whole", IntegrityFixture.Bucket, "copy", Token);
            for (var i = 0; i < 300; i++)
            {
                var key = string.Create(CultureInfo.InvariantCulture, $"key-{random.Next(40)}");
                if (random.Next(4) == 0)
                {
                    await client.DeleteObjectAsync(IntegrityFixture.Bucket, key, Token);
                }
                else
                {
                    await IntegrityFixture.PutAsync(
                        client,
                        key,
                        i,
                        random.Next(3) switch
                        {
                            0 => 0,
                            1 => random.Next(5000),
                            _ => random.Next(300_000),
                        }
                    );
                }
            }

            await IntegrityFixture.PutAsync(client, "replaced");
        });
        (await _bed.CheckAsync("check")).ShouldBeClean();
        (await _bed.CheckAsync("check", "--deep")).ShouldBeClean();
        (await _bed.CheckAsync("check", "--deep", "--checksums")).ShouldBeClean();
        (await _bed.CheckAsync("check", "--repair")).ShouldBeClean();
    }

    [Theory]
    [InlineData("check")]
    [InlineData("check --deep")]
    [InlineData("check --deep --checksums")]
    public async Task A_check_changes_no_file(string command)
    {
        await _bed.ServeAsync(async client =>
        {
            await IntegrityFixture.PutAsync(client, "a");
            await IntegrityFixture.PutPartsAsync(client, "b", 2);
        });
        await _bed.AddOrphanAsync(boot: 1);
        await File.WriteAllTextAsync(Path.Combine(_bed.Objects, ".tmp", "half-written"), "x", Token);
        var before = _bed.Snapshot();
        var words = command.Split(' ');
        (await _bed.CheckAsync(words[0], words[1..])).ExitCode.ShouldBe(ExitCodes.Success);
        _bed.Snapshot().ShouldBe(before);
    }

    [Fact]
    public async Task The_store_of_a_killed_process_is_read_with_its_WAL_which_is_preserved()
    {
        using var copy = new IntegrityFixture();
        await _bed.ServeAsync(async client =>
        {
            await IntegrityFixture.PutAsync(client, "a");
            // Simulate a kill: no checkpoint and no clean shutdown.
            CopyDirectory(_bed.Data, copy.Data);
        });
        File.Exists(copy.Database + "-wal").ShouldBeTrue();
        var before = copy.Snapshot();
        (await copy.CheckAsync("check")).ShouldBeClean();
        var scrubbed = await copy.CheckAsync("check", "--deep");
        scrubbed.ShouldBeClean();
        scrubbed.Summary["records"]!.GetValue<int>().ShouldBe(1);
        copy.Snapshot().ShouldBe(before);
    }

    [Theory]
    [InlineData("check")]
    [InlineData("check", "--repair")]
    public async Task A_store_in_use_is_rejected_with_the_lock_holder_and_a_remedy(
        string command,
        params string[] arguments
    )
    {
        await using var server = await _bed.StartAsync();
        var (exitCode, output, errors) = await _bed.RunAsync(command, arguments);
        exitCode.ShouldBe(ExitCodes.StoreUnavailable);
        output.ShouldBeEmpty();
        var line = errors.TrimEnd().Split('\n').ShouldHaveSingleItem();
        line.ShouldContain(Environment.ProcessId.ToString(CultureInfo.InvariantCulture));
        line.ShouldContain("bleepstore check");
    }

    [Theory]
    [InlineData("check")]
    [InlineData("check", "--repair")]
    public async Task A_check_does_not_create_a_missing_store(string command, params string[] arguments)
    {
        var (exitCode, _, errors) = await _bed.RunAsync(command, arguments);
        exitCode.ShouldBe(ExitCodes.StoreUnavailable);
        errors.ShouldContain("There is no store");
        Directory.Exists(_bed.Data).ShouldBeFalse();
    }

    [Theory]
    [InlineData("check", "--rate", "fast", "bleepstore: --rate = fast: must be a number of bytes per second")]
    [InlineData("check", "--config", "/nowhere.yaml", "bleepstore: --config = /nowhere.yaml: no such file.")]
    [InlineData("check", "--rapair", "", "bleepstore: ")]
    public async Task An_invalid_command_line_prints_one_line_and_exits_2(
        string command,
        string option,
        string value,
        string line
    )
    {
        var (exitCode, _, errors) = await _bed.RunAsync(command, value.Length > 0 ? [option, value] : [option]);
        exitCode.ShouldBe(ExitCodes.Usage);
        errors.TrimEnd().Split('\n').ShouldHaveSingleItem().ShouldStartWith(line);
    }

    private static void CopyDirectory(string from, string to)
    {
        foreach (var directory in Directory.GetDirectories(from, "*", SearchOption.AllDirectories).Prepend(from))
        {
            Directory.CreateDirectory(Path.Combine(to, Path.GetRelativePath(from, directory)));
        }

        foreach (
            var file in Directory
                .GetFiles(from, "*", SearchOption.AllDirectories)
                .Where(file => Path.GetFileName(file) is not ("lock" or "store.lock" or "reserve"))
        )
        {
            File.Copy(file, Path.Combine(to, Path.GetRelativePath(from, file)));
        }
    }
}

/// <summary>Shortcuts to the services of a test server.</summary>
internal static class ServerParts
{
    public static async Task<(long Objects, long Bytes)> CountAsync(this IServiceProvider services)
    {
        var counters = await services
            .GetRequiredService<IMetadataStore>()
            .CountAllAsync(TestContext.Current.CancellationToken);
        return (counters.Objects, counters.Bytes);
    }
}
