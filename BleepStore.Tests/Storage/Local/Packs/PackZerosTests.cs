using BleepStore.Storage;
using BleepStore.Storage.Local.Packs;

namespace BleepStore.Tests.Storage.Local.Packs;

/// <summary>A series of small appends overwrites zeros, which a power loss at any sector cannot turn into damage of earlier blobs.</summary>
public sealed class PackZerosTests : IAsyncDisposable
{
    private const int Length = 5000;
    private const int Seed = 20_261_230;
    private const int Series = PackAppender.SmallBatchesBeforeZeros;

    private readonly LocalStore _store = new(packs: new PackOptions { UpkeepInterval = null });
    private readonly List<StoredBlob> _blobs = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string PackPath => _store.PackFiles().Single();

    public ValueTask DisposeAsync() => _store.DisposeAsync();

    [Fact]
    public async Task Small_appends_stop_changing_the_length_and_a_closed_pack_has_no_zeros()
    {
        await WriteAsync(Series);
        var length = new FileInfo(PackPath).Length;

        await WriteAsync(10);

        new FileInfo(PackPath).Length.ShouldBe(length);
        await _store.RestartAsync();
        new FileInfo(PackPath).Length.ShouldBe(PackLayout.FirstEntry + _blobs.Sum(blob => blob.StoredLength));
    }

    [Fact]
    public async Task Zeros_that_do_not_fit_fail_no_write()
    {
        await WriteAsync(Series - 1);
        _store.FileSystem.Fail(FileOperation.Write, 2, DiskErrors.Full);

        await WriteAsync(3);

        await _store.RestartAsync();
        await ShouldHaveAllAsync("a full disk");
    }

    [Fact]
    public async Task A_pack_that_a_crash_left_with_zeros_is_intact()
    {
        await WriteAsync(Series + 1);

        await CrashAsync(await ReadPackAsync());

        await ShouldHaveAllAsync("a crash");
        _store.Packs.Directory.All().Single().ReadTable().ShouldNotBeNull().IsCorrupt.ShouldBeFalse();
    }

    [Theory]
    [Part(Parts.Slow)]
    [InlineData(Series - 1)]
    [InlineData(Series + 1)]
    public async Task A_power_loss_during_an_append_loses_no_acknowledged_blob(int acknowledged)
    {
        await WriteAsync(acknowledged);
        var synced = await ReadPackAsync();
        await _store.WriteAsync(Length);
        var written = await ReadPackAsync();
        var random = new Random(Seed);
        for (var round = 0; round < 20; round++)
        {
            // Each sector has its old or its new content, and the file has any length that it has had since the last sync.
            var disk = new byte[random.Next(synced.Length, written.Length + 1)];
            synced.CopyTo(disk, 0);
            for (var at = 0; at < disk.Length; at += PackLayout.Sector)
            {
                if (random.Next(2) == 0)
                {
                    Array.Copy(written, at, disk, at, Math.Min(PackLayout.Sector, disk.Length - at));
                }
            }

            await CrashAsync(disk);

            await ShouldHaveAllAsync($"seed {Seed}, round {round}");
        }
    }

    private async Task WriteAsync(int count)
    {
        for (var i = 0; i < count; i++)
        {
            _blobs.Add(await _store.WriteAsync(Length));
        }
    }

    private async Task<byte[]> ReadPackAsync()
    {
        await using var file = new FileStream(
            PackPath,
            FileMode.Open,
            FileAccess.Read,
            FileShare.ReadWrite | FileShare.Delete
        );
        var bytes = new byte[file.Length];
        await file.ReadExactlyAsync(bytes, Token);
        return bytes;
    }

    private async Task CrashAsync(byte[] pack)
    {
        await _store.Storage.DisposeAsync();
        File.Delete(Path.ChangeExtension(PackPath, ".idx"));
        await File.WriteAllBytesAsync(PackPath, pack, Token);
        await _store.RestartAsync();
    }

    private async Task ShouldHaveAllAsync(string after)
    {
        _blobs.Except(await _store.ListAsync()).ShouldBeEmpty(after);
        var expected = TestBytes.Make(Length);
        foreach (var blob in _blobs)
        {
            (await _store.ReadAsync(blob, 0, Length)).AsSpan().SequenceEqual(expected).ShouldBeTrue(after);
        }
    }
}
