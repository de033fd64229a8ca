using BleepStore.Provisioning.Startup;

namespace BleepStore.Tests.Maintenance.Ownership;

/// <summary>
/// Applies operator mistakes in a seeded random order between writes, undoes each one, and checks that the store and its backup still have every
/// object that was acknowledged in the history that is kept.
/// </summary>
[Part(Parts.Slow)]
public sealed class RandomOperatorTests(ITestOutputHelper output) : IAsyncLifetime
{
    private static readonly int[] Sizes = [100, 20_000, 300_000];

    private readonly TemporaryDirectory _directory = new();
    private Dictionary<string, byte[]> _expected = [];
    private TestDeployment _store = null!;
    private Random _random = null!;
    private int _paths;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string Backup => Path.Join(_directory.Path, "backup");

    public ValueTask InitializeAsync()
    {
        _store = new TestDeployment(NewPath());
        return ValueTask.CompletedTask;
    }

    public async ValueTask DisposeAsync()
    {
        await _store.DisposeAsync();
        _directory.Dispose();
    }

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task No_sequence_of_undone_mistakes_loses_an_acknowledged_object()
    {
        var seed = Seeds.Of("BLEEPSTORE_SEED", usual: 24);
        _random = new Random(seed);
        Func<Task>[] kinds =
        [
            RestoreOldMetadataAsync,
            RollBackDirectoryAsync,
            CloneAsync,
            UnmountAsync,
            ChangeKeysAsync,
            InterruptBackupAsync,
            InterruptImportAsync,
        ];
        var mistakes = Enumerable
            .Repeat(kinds, Environment.GetEnvironmentVariable("BLEEPSTORE_LONG") == "1" ? 30 : 3)
            .SelectMany(all => all)
            .ToArray();
        _random.Shuffle(mistakes);
        await _store.StartAsync();
        foreach (var mistake in mistakes)
        {
            output.WriteLine($"seed {seed}: {mistake.Method.Name}");
            await WriteAsync(_store, _expected);
            await mistake();
            await VerifyAsync(_store);
        }

        await VerifyBackupAsync();
        await _store.RunSuccessfullyAsync("check", "--deep");
    }

    private async Task RestoreOldMetadataAsync()
    {
        var copy = NewPath();
        _store.CopyDatabase(copy);
        await WriteAsync(_store, _expected);
        await _store.SwapDatabaseAsync(copy);
        await MisuseAsync(_store);
        await _store.SwapDatabaseAsync(copy);
    }

    private async Task RollBackDirectoryAsync()
    {
        var (copy, atCopy) = (NewPath(), new Dictionary<string, byte[]>(_expected));
        await _store.StopAsync();
        TestDeployment.CopyDirectory(_store.Home, copy);
        await _store.StartAsync();
        await WriteAsync(_store, _expected);
        await VerifyBackupAsync();

        var (newer, atNewer) = (NewPath(), _expected);
        TestFiles.Move(_store.Home, newer);
        TestFiles.Move(copy, _store.Home);
        _expected = atCopy;
        await _store.StartAsync();
        await WriteAsync(_store, _expected);
        await VerifyBackupAsync();
        if (_random.Next(2) == 0)
        {
            Directory.Delete(_store.Home, recursive: true);
            TestFiles.Move(newer, _store.Home);
            _expected = atNewer;
        }
    }

    private async Task CloneAsync()
    {
        await _store.StopAsync();
        await using var clone = SharingStorage();
        TestDeployment.CopyDirectory(_store.Home, clone.Home);
        await MisuseAsync(clone);
    }

    private async Task UnmountAsync()
    {
        var disk = NewPath();
        await _store.StopAsync();
        TestFiles.Move(_store.Objects, disk);
        Directory.CreateDirectory(_store.Objects);
        await Should.ThrowAsync<CommandException>(_store.StartAsync);
        Directory.Delete(_store.Objects);
        TestFiles.Move(disk, _store.Objects);
    }

    private async Task ChangeKeysAsync()
    {
        await _store.RunSuccessfullyAsync("key", "rotate");
        _store.Settings["auth.access_key"] = $"admin{_random.Next(3)}";
        _store.Settings["auth.secret_key"] = $"a-new-secret-{_random.Next()}";
    }

    // A backup writes its manifest last, so an interrupted one leaves some of its other files and no manifest.
    private async Task InterruptBackupAsync()
    {
        await _store.StopAsync();
        await _store.RunSuccessfullyAsync("backup", Backup, "--with-root-key");
        var before = Directory.GetFiles(Backup, "*", SearchOption.AllDirectories);
        await _store.StartAsync();
        await WriteAsync(_store, _expected);
        await _store.StopAsync();
        await _store.RunSuccessfullyAsync("backup", Backup, "--with-root-key");
        var loss = new Random(_random.Next());
        foreach (
            var file in Directory
                .GetFiles(Backup, "*", SearchOption.AllDirectories)
                .Except(before)
                .Order(StringComparer.Ordinal)
        )
        {
            if (Directory.GetParent(file)!.Name == "snapshots" || loss.Next(2) == 0)
            {
                File.Delete(file);
            }
        }

        await VerifyBackupAsync();
    }

    private async Task InterruptImportAsync()
    {
        var (export, truncated) = (NewPath(), NewPath());
        await _store.StopAsync();
        await _store.RunSuccessfullyAsync("meta", "export", export, "--include-credentials");
        var bytes = await File.ReadAllBytesAsync(export, Token);
        await File.WriteAllBytesAsync(truncated, bytes[..(bytes.Length * _random.Next(10, 99) / 100)], Token);
        await using var rehearsal = SharingStorage();
        (await rehearsal.RunAsync("meta", "import", truncated)).ExitCode.ShouldNotBe(ExitCodes.Success);
        await rehearsal.RunSuccessfullyAsync("meta", "import", export);
        await MisuseAsync(rehearsal);
    }

    /// <summary>Deletes and overwrites objects through metadata that does not own the storage.</summary>
    private async Task MisuseAsync(TestDeployment wrong)
    {
        await wrong.StartAsync();
        foreach (var key in _expected.Keys)
        {
            await wrong.DeleteAsync(key);
        }

        await WriteAsync(wrong, []);
        await wrong.RunMaintenanceAsync();
        (await wrong.GetHealthAsync()).ShouldBe("degraded");
    }

    private async Task WriteAsync(TestDeployment store, Dictionary<string, byte[]> acknowledged)
    {
        var deleted = $"key{_random.Next(12)}";
        await store.DeleteAsync(deleted);
        acknowledged.Remove(deleted);
        foreach (var size in Sizes)
        {
            var (key, body) = ($"key{_random.Next(12)}", new byte[size]);
            _random.NextBytes(body);
            await store.PutAsync(key, body);
            acknowledged[key] = body;
        }
    }

    private async Task VerifyAsync(TestDeployment store)
    {
        await store.StartAsync();
        await store.RunMaintenanceAsync();
        (await store.GetHealthAsync()).ShouldBe("ok");
        var listing = await store.Server.Client.ListObjectsAsync(TestDeployment.Bucket, Token);
        listing.S3Objects.Select(entry => entry.Key).ShouldBe(_expected.Keys, ignoreOrder: true);
        foreach (var (key, body) in _expected)
        {
            await store.ShouldHaveAsync(key, body);
        }
    }

    private async Task VerifyBackupAsync()
    {
        await _store.StopAsync();
        var report = await _store.RunSuccessfullyAsync("backup", Backup, "--with-root-key", "--keep", "2");

        // A directory that was rolled back is an unclaimed copy, whose snapshot a restore does not choose by itself.
        var snapshot = report
            .Split('\n')
            .First(line => line.StartsWith("snapshot ", StringComparison.Ordinal))
            .Split(' ')[1];
        await using var restored = _store.At(NewPath());
        await restored.RunSuccessfullyAsync("restore", Backup, "--snapshot", snapshot);
        await VerifyAsync(restored);
        await restored.StopAsync();
        Directory.Delete(restored.Home, recursive: true);
    }

    private TestDeployment SharingStorage()
    {
        var other = _store.At(NewPath());
        other.Settings["storage.local.root_dir"] = _store.Objects;
        return other;
    }

    private string NewPath() => Path.Join(_directory.Path, $"{++_paths}");
}
