using BleepStore.Storage;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Local;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Disks;

namespace BleepStore.Tests.Storage.Pool;

/// <summary>A disk serves cached frames on the caller's thread, with the same checks as any other read.</summary>
public sealed class CachedReadTests : IAsyncLifetime
{
    private const int Frame = BlobLayout.FrameSize;
    private const int Length = (20 * Frame) + 77;
    private const int Seed = 20_261_229;

    private readonly LocalDiskRig _rig = new();
    private readonly Shard _shard = new(new BlobId(node: 0, boot: 1, sequence: 1), "", Length);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private FaultyFileSystem Files => _rig.FilesOf("d");

    private string FilePath =>
        Directory.GetFiles(_rig.PathOf("d"), _shard.Id.ToString(), SearchOption.AllDirectories).Single();

    public async ValueTask InitializeAsync()
    {
        await _rig.StartAsync("d");
        await _rig["d"].WriteAsync(_shard.Id, new TestSource(Length), Length, isRepair: false, Token);
        Files.Cached = static length => length;
    }

    public ValueTask DisposeAsync() => _rig.DisposeAsync();

    [Fact]
    public async Task Cached_frames_need_no_disk_thread()
    {
        await using var content = await OpenPastBufferAsync();
        Files.ResetCounts();
        var buffer = new byte[8 * Frame];

        (await content.ReadAsync(buffer, Token)).ShouldBe(buffer.Length);

        Files.Count(FileOperation.Read).ShouldBe(0);
        buffer.AsSpan().SequenceEqual(TestBytes.Make(buffer.Length, DiskReadStream.BufferSize)).ShouldBeTrue();
    }

    [Fact]
    public async Task Any_range_is_intact_whatever_the_cache_holds()
    {
        var random = new Random(Seed);
        Files.Cached = length => random.Next(3) == 0 ? length : random.Next(length);
        for (var round = 0; round < 200; round++)
        {
            var offset = random.Next(2) == 0 ? random.Next(Length) : random.Next(20) * Frame;
            var actual = new byte[random.Next(2) == 0 ? Length - offset : random.Next(Length - offset)];
            await using var content = (
                await _rig["d"].OpenAsync(_shard, offset, actual.Length, Token)
            ).ShouldNotBeNull();
            for (var position = 0; position < actual.Length; )
            {
                var size = Math.Min(random.Next(2) == 0 ? Frame : random.Next(1, 5 * Frame), actual.Length - position);
                position += await content.ReadAtLeastAsync(
                    actual.AsMemory(position, size),
                    1,
                    cancellationToken: Token
                );
            }

            (await content.ReadAsync(new byte[Frame], Token)).ShouldBe(0);
            actual
                .AsSpan()
                .SequenceEqual(TestBytes.Make(actual.Length, offset))
                .ShouldBeTrue($"Seed {Seed}, round {round}");
        }
    }

    [Fact]
    public async Task A_corrupt_cached_frame_is_reported_after_the_intact_ones()
    {
        using (var file = File.OpenHandle(FilePath, FileMode.Open, FileAccess.Write))
        {
            await RandomAccess.WriteAsync(file, new byte[100], (6 * Frame) + 5, Token);
        }

        await using var content = await OpenPastBufferAsync();
        var buffer = new byte[8 * Frame];

        (await content.ReadAsync(buffer, Token)).ShouldBe(2 * Frame);

        await Should.ThrowAsync<BlobCorruptException>(() => content.ReadAsync(buffer, Token).AsTask());
        _rig["d"].Status.Errors.Checksum.ShouldBe(1);
    }

    [Fact]
    public async Task A_verification_drops_the_cached_pages_but_a_read_or_a_link_does_not()
    {
        TestLinks.RequireHardLinks();
        Files.Forgotten.Clear();
        await (await OpenPastBufferAsync()).DisposeAsync();
        (
            await _rig["d"].TryLinkAsync(_shard, new BlobIdSource(node: 0, boot: 2).NextLink(_shard.Id), Token)
        ).ShouldBeTrue();
        Files.Forgotten.ShouldBeEmpty();

        (await _rig["d"].VerifyAsync(_shard, Token)).ShouldBe(ShardState.Intact);

        Files.Forgotten.ShouldBe([_shard.Id.ToString()]);
        UncachedReads.AreRequired.ShouldBeFalse();
    }

    [Fact]
    public async Task A_cached_read_that_hangs_takes_the_disk_offline_and_stops_further_reads()
    {
        await using var hung = await OpenPastBufferAsync();
        await using var later = await OpenPastBufferAsync();
        using var resume = new ManualResetEventSlim();
        var calls = 0;
        Files.Cached = length =>
        {
            Interlocked.Increment(ref calls);
            resume.Wait(Token);
            return length;
        };
        var read = Task.Run(async () => await hung.ReadAsync(new byte[Frame], Token), Token);
        await TestTimeout.UntilAsync(() => Volatile.Read(ref calls) == 1);

        await _rig.ProbeUntilAsync(() => !_rig["d"].Status.IsOnline);

        await Should.ThrowAsync<StorageUnavailableException>(() => later.ReadAsync(new byte[Frame], Token).AsTask());
        calls.ShouldBe(1);
        resume.Set();
        await read;
    }

    [Fact]
    public void A_real_file_returns_what_was_just_written_if_the_system_can_tell()
    {
        using var file = new PhysicalFileSystem().CreateFile(_rig.PathOf("file"), preallocateBytes: 0);
        var expected = TestBytes.Make(Frame);
        file.Write(expected, 0);
        var buffer = new byte[2 * Frame];

        var count = file.ReadCached(buffer, 100);

        var isSupported =
            OperatingSystem.IsLinux()
            && new DriveInfo(_rig.PathOf("file")).DriveFormat is "ext2" or "ext3" or "ext4" or "xfs";
        count.ShouldBeOneOf(isSupported ? [Frame - 100] : [0, Frame - 100]);
        buffer.AsSpan(0, count).SequenceEqual(expected.AsSpan(100, count)).ShouldBeTrue();
    }

    private async Task<Stream> OpenPastBufferAsync()
    {
        var content = (await _rig["d"].OpenAsync(_shard, 0, Length, Token)).ShouldNotBeNull();
        await content.ReadExactlyAsync(new byte[DiskReadStream.BufferSize], Token);
        return content;
    }
}
