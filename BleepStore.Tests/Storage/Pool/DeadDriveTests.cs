using BleepStore.Storage;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;

namespace BleepStore.Tests.Storage.Pool;

/// <summary>A mounted drive is offline exactly if its uncached reads keep failing.</summary>
public sealed class DeadDriveTests : IAsyncDisposable
{
    private const int Length = 300_000;

    private readonly LocalDiskRig _rig = new();
    private readonly List<Shard> _shards = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private FaultyFileSystem Files => _rig.FilesOf("d");

    public ValueTask DisposeAsync() => _rig.DisposeAsync();

    [Theory]
    [InlineData("write", 0, false)]
    [InlineData("write", 12, false)]
    [InlineData("write", 12, true)]
    [InlineData("read", 12, false)]
    [InlineData("read with working writes", 12, true)]
    [InlineData("read while read-only", 12, false)]
    [InlineData("check", 12, false)]
    [InlineData("restart", 12, true)]
    public async Task A_dead_drive_stays_offline_until_it_returns_with_its_shards(
        string use,
        int shards,
        bool staysCached
    )
    {
        await StartAsync(shards);
        if (use == "read while read-only")
        {
            await MakeReadOnlyAsync();
        }

        Files.Die(staysCached);
        if (use == "read with working writes")
        {
            Files.Intercept = null;
        }

        await UseAsync(use);
        for (var probe = 0; probe < 40; probe++)
        {
            await ProbeAsync(1);
            _rig["d"].Status.IsOnline.ShouldBeFalse($"probe {probe}");
        }

        Files.Revive();
        await _rig.ProbeUntilAsync(() => _rig["d"].Status.IsWritable);
        foreach (var shard in _shards)
        {
            (await _rig["d"].VerifyAsync(shard, Token)).ShouldBe(ShardState.Intact);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_drive_with_bad_blocks_keeps_serving_and_then_sleeps(bool isReadOnly)
    {
        await StartAsync(shards: 12);
        if (isReadOnly)
        {
            await MakeReadOnlyAsync();
        }

        var bad = _shards[..7].ConvertAll(shard => shard.Id.ToString());
        Files.IsUnreadable = path => bad.Contains(Path.GetFileName(path));
        foreach (var shard in _shards[..7])
        {
            await Record.ExceptionAsync(async () => await _rig["d"].VerifyAsync(shard, Token));
            await ProbeAsync(1);
            _rig["d"].Status.IsOnline.ShouldBeTrue();
        }

        (await _rig["d"].VerifyAsync(_shards[^1], Token)).ShouldBe(ShardState.Intact);
        await ProbeAsync(DiskHealth.IdleSeconds + 1);
        Files.Forgotten.Clear();
        await ProbeAsync(20);
        Files.Forgotten.ShouldBeEmpty();
    }

    private async Task StartAsync(int shards)
    {
        await _rig.StartAsync("d", "other");
        for (var number = 1u; number <= shards; number++)
        {
            _shards.Add(await WriteAsync(number));
        }
    }

    private async Task<Shard> WriteAsync(uint number)
    {
        var id = new BlobId(0, 1, number);
        var locator = await _rig["d"].WriteAsync(id, new TestSource(Length), Length, isRepair: false, Token);
        return new Shard(id, locator, Length);
    }

    private async Task MakeReadOnlyAsync()
    {
        Files.Intercept = operation =>
            operation is FileOperation.Create ? new UnauthorizedAccessException("Read-only file system") : null;
        await _rig.Set.RefreshAsync(testsWrites: true, Token);
        await ProbeAsync(2);
        _rig["d"].Status.WriteProblem.ShouldNotBeNull();
    }

    private Task UseAsync(string use) =>
        use switch
        {
            "write" => Should.ThrowAsync<StorageUnavailableException>(() => WriteAsync(100)),
            "check" => _rig.Set.RefreshAsync(testsWrites: true, Token),
            "restart" => _rig.StartAsync("d", "other"),
            _ => Record.ExceptionAsync(async () => await _rig["d"].VerifyAsync(_shards[0], Token)).AsTask(),
        };

    private async Task ProbeAsync(int count)
    {
        for (var probe = 0; probe < count; probe++)
        {
            var session = _rig["d"].Session;
            await _rig.Set.ProbeAsync();
            if (session is { Health.Problem: not null })
            {
                await session.CloseAsync();
            }
        }
    }
}
