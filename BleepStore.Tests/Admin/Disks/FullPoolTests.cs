using Amazon.S3;
using BleepStore.Provisioning.Startup;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Local;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Tests.Storage;

namespace BleepStore.Tests.Admin.Disks;

/// <summary>A pool that linked copies have filled can be repaired, and a conversion does not create such a pool.</summary>
public sealed class FullPoolTests : IAsyncDisposable
{
    private const int Length = 1_200_000;
    private const long MinFree = 1 << 20;

    private readonly PoolDeployment _store = new(disks: 3, code: "2+1");
    private readonly List<string> _keys = ["source"];
    private long _capacity = 5 << 20;

    public FullPoolTests()
    {
        _store.Settings["storage.min_free"] = $"{MinFree}";

        // The directories share one device and its budget, so they report the same free space.
        _store.Configure = options =>
            options.ConfigureDisks = settings =>
                settings with
                {
                    FileSystemOf = _ => new FaultyFileSystem(new PhysicalFileSystem(), new RecordingFatalErrors())
                    {
                        FreeSpace = () => _capacity - MeasureFiles(),
                    },
                };
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _store.DisposeAsync();

    [Fact]
    [Part(Parts.Slow)]
    public async Task Linked_copies_are_repaired_in_the_space_that_is_reserved_for_them()
    {
        TestLinks.RequireHardLinks();
        _capacity = 1L << 30;
        await _store.StartAsync();
        await _store.PutAsync("source", Length);
        await CopyAsync(3);
        var reserved = MeasureFiles() * 3;
        _capacity = MeasureFiles() + reserved + MinFree;

        // Each disk adds the other disks' links to its own at its next measurement.
        await TestTimeout.UntilAsync(async () =>
            (await _store.ListAsync())["disks"]!
                .AsArray()
                .All(disk =>
                    disk!["reserved_bytes"]!.GetValue<long>() == reserved
                    && disk["available_bytes"]!.GetValue<long>() == 0
                )
        );
        (await _store.RunAsync(ExitCodes.Failure, "disk", "list", "--check")).ShouldMatch(
            "(?s)AVAILABLE +RESERVED.*reserved for linked copies"
        );
        await Should.ThrowAsync<AmazonS3Exception>(() => _store.PutAsync("rejected", Length));
        var shared = ListFiles().FindAll(path => Path.GetFileName(path).StartsWith("0200", StringComparison.Ordinal));
        using (var file = File.OpenHandle(shared[0], FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
        {
            await RandomAccess.WriteAsync(file, "damage"u8.ToArray(), 0, Token);
        }

        using var response = await _store.Server.Client.GetObjectAsync(PoolDeployment.Bucket, "source", Token);
        await response.ResponseStream.CopyToAsync(Stream.Null, Token);

        shared.Count.ShouldBe(_keys.Count);
        await TestTimeout.UntilAsync(() =>
            !shared.Exists(path => File.ReadAllBytes(path).AsSpan().StartsWith("damage"u8))
        );
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_directory_is_not_converted_while_its_linked_copies_would_fill_the_pool()
    {
        TestLinks.RequireHardLinks();
        _store.Disks[0] = Path.Join(_store.Data, "objects");
        _store.Settings["storage.disks.0"] = _store.Disks[0];
        var disks = _store
            .Settings.Where(setting =>
                setting.Key.StartsWith("storage.disks.", StringComparison.Ordinal) || setting.Key == "storage.code"
            )
            .ToList();
        disks.ForEach(setting => _store.Settings.Remove(setting.Key));
        await _store.StartAsync();
        await _store.PutAsync("source", Length);
        await CopyAsync(3);
        await _store.StopAsync(isClean: true);
        disks.ForEach(setting => _store.Settings.Add(setting.Key, setting.Value));

        var error = await Should.ThrowAsync<CommandException>(_store.StartAsync);

        error.Message.ShouldMatch("(?s)would reject writes.*after reserving 3.[0-9]+ MiB for linked copies");
        _store.Disks.ShouldAllBe(disk => !File.Exists(Path.Join(disk, DiskIdentity.FileName)));
        _capacity = 20 << 20;
        await _store.StartAsync();
        await _store.PutAsync("after", Length);
    }

    private async Task CopyAsync(int count)
    {
        for (var number = 0; number < count; number++)
        {
            _keys.Add($"copy{number}");
            await _store.Server.Client.CopyObjectAsync(
                PoolDeployment.Bucket,
                "source",
                PoolDeployment.Bucket,
                _keys[^1],
                Token
            );
        }
    }

    private List<string> ListFiles() =>
        [
            .. _store
                .Disks.SelectMany(Directory.GetDirectories)
                .Where(path => Path.GetFileName(path).Length == 2)
                .SelectMany(Directory.GetFiles),
        ];

    private long MeasureFiles() =>
        ListFiles()
            .Select(new PhysicalFileSystem().Identify)
            .OfType<FileIdentity>()
            .DistinctBy(file => file.Inode)
            .Sum(file => BlobLayout.InBlocks(file.Length));
}
