using BleepStore.S3.Pipeline.Admission;
using BleepStore.Storage;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Local;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Tests.Admin.Disks;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Storage.Pool;

/// <summary>Large shards bypass the page cache unless they are likely to be read from it. Their files are the same either way.</summary>
public sealed class DirectWriteTests : IAsyncLifetime
{
    private const int Block = DirectBuffers.BufferBytes;
    private const int Large = DirectDiskRig.Large;
    private const int Blocks = DirectDiskRig.Blocks;

    private DirectDiskRig _rig = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => _rig = await DirectDiskRig.StartAsync();

    public ValueTask DisposeAsync() => _rig.DisposeAsync();

    [Theory]
    [InlineData(Large - 1)]
    [InlineData(Large)]
    [InlineData(Large + 1)]
    [InlineData(Large + 4096)]
    [InlineData(Large + BlobWriter.BufferSize - 10)]
    public Task A_file_is_the_same_as_one_that_found_no_free_buffer(int length) => ShouldMatchCachedFileAsync(length);

    [Fact]
    [Part(Parts.Slow)]
    public Task A_file_with_a_second_page_of_checksums_is_the_same() => ShouldMatchCachedFileAsync((65 << 20) + 3);

    [Fact]
    public async Task An_occasional_upload_stays_cached_except_for_its_parity()
    {
        await _rig.WriteAsync(Large, id: _rig.NextId(isParity: false));
        await _rig.WriteAsync((int)RecentWrites.SmallBlobBytes / 4);
        _rig.Files.DirectOffsets.ShouldBeEmpty();

        await _rig.WriteAsync(Large);

        _rig.Files.DirectOffsets.Count.ShouldBe(Blocks);
    }

    [Fact]
    public async Task Data_shards_bypass_the_cache_while_uploads_overrun_it()
    {
        _rig.Cache.Add(DirectDiskRig.CacheBytes, static () => { });

        await _rig.ShouldBeIntactAsync(await _rig.WriteAsync(Large, id: _rig.NextId(isParity: false)));
        _rig.Files.DirectOffsets.Count.ShouldBe(Blocks);

        _rig.Time.Advance(RecentWrites.MinUsefulTime);
        await _rig.WriteAsync(Large, id: _rig.NextId(isParity: false));
        _rig.Files.DirectOffsets.Count.ShouldBe(Blocks);
    }

    [Fact]
    public async Task Data_shards_bypass_the_cache_while_a_disk_writes_many_files()
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Token);
        var stalled = new List<Task>();
        while (stalled.Count < DirectWrites.MaxCachedWrites)
        {
            var started = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            var source = new TestSource(Large)
            {
                BeforeRead = async (_, _) =>
                {
                    started.SetResult();
                    await new TaskCompletionSource().Task.WaitAsync(stop.Token);
                },
            };
            stalled.Add(_rig.WriteAsync(Large, source, _rig.NextId(isParity: false)));
            await started.Task.WaitAsync(TestTimeout.Limit, Token);
        }

        await _rig.WriteAsync(Large, id: _rig.NextId(isParity: false));
        _rig.Files.DirectOffsets.Count.ShouldBe(Blocks);

        await stop.CancelAsync();
        await Should.ThrowAsync<OperationCanceledException>(() => Task.WhenAll(stalled));
        _rig.Time.Advance(DirectWrites.CalmTime);
        await _rig.WriteAsync(Large, id: _rig.NextId(isParity: false));
        _rig.Files.DirectOffsets.Count.ShouldBe(Blocks);
    }

    [Fact]
    public async Task A_long_upload_counts_as_load_while_its_blocks_arrive()
    {
        var firstBlock = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Token);
        var (started, advanced) = (0, 0);
        var uploads = Enumerable
            .Range(0, DirectWrites.MaxCachedWrites)
            .Select(_ => new TestSource(Large) { BeforeRead = PauseAsync })
            .Select(source => _rig.WriteAsync(Large, source, _rig.NextId(isParity: false)))
            .ToList();
        await TestTimeout.UntilAsync(() => Volatile.Read(ref started) == uploads.Count);
        _rig.Time.Advance(DirectWrites.CalmTime);
        firstBlock.SetResult();
        await TestTimeout.UntilAsync(() => Volatile.Read(ref advanced) == uploads.Count);

        await _rig.WriteAsync(Large, id: _rig.NextId(isParity: false));

        _rig.Files.DirectOffsets.Count.ShouldBe(Blocks);
        await stop.CancelAsync();
        await Should.ThrowAsync<OperationCanceledException>(() => Task.WhenAll(uploads));

        async ValueTask PauseAsync(long position, CancellationToken cancellationToken)
        {
            if (position == 0)
            {
                Interlocked.Increment(ref started);
                await firstBlock.Task.WaitAsync(cancellationToken);
            }
            else if (position >= BlobWriter.BufferSize)
            {
                Interlocked.Increment(ref advanced);
                await Task.Delay(Timeout.Infinite, stop.Token);
            }
        }
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(2, 0)]
    [InlineData(0, Block / 2)]
    [InlineData(1, 4096)]
    public async Task A_refused_or_short_write_continues_through_the_cache(int block, int written)
    {
        _rig.Files.DirectLength = (offset, length) => offset == block * Block ? written : length;

        await _rig.ShouldBeIntactAsync(await _rig.WriteAsync(Large + 77));

        _rig.Files.Count(FileOperation.WriteDirect).ShouldBe(block + 1);
        _rig.Disk.Status.Errors.Write.ShouldBe(0);
    }

    [Fact]
    public async Task A_slow_disk_returns_to_direct_writes_within_a_file_once_a_trial_is_fast()
    {
        _rig.Files.DirectLength = (offset, length) =>
        {
            _rig.Time.Advance(offset == 0 ? DirectWrites.FastTime : TimeSpan.Zero);
            return length;
        };
        var source = new TestSource(Large)
        {
            BeforeRead = (position, _) =>
            {
                _rig.Time.Advance(position == Block ? DirectWrites.TrialInterval : TimeSpan.Zero);
                return ValueTask.CompletedTask;
            },
        };

        await _rig.ShouldBeIntactAsync(await _rig.WriteAsync(Large, source));

        _rig.Files.DirectOffsets.ShouldBe(Enumerable.Range(0, Blocks).Except([1]).Select(block => (long)block * Block));
    }

    [Fact]
    public async Task An_error_fails_the_shard_and_counts_against_the_disk()
    {
        _rig.Files.Fail(FileOperation.WriteDirect, 2, DiskErrors.Input);
        await Should.ThrowAsync<StorageUnavailableException>(() => _rig.WriteAsync(Large));
        _rig.Disk.Status.Errors.Write.ShouldBe(1);

        _rig.Files.Fail(FileOperation.WriteDirect, 2, DiskErrors.Full);
        await Should.ThrowAsync<StorageFullException>(() => _rig.WriteAsync(Large));

        _rig.Disk.Status.Errors.Write.ShouldBe(1, "a full disk is not faulty");
        await ShouldHoldNothingAsync();
    }

    [Theory]
    [InlineData(Block + 10)]
    [InlineData(2 * Block)]
    [InlineData(Large - 1)]
    [InlineData(Large + 1)]
    public async Task A_source_of_the_wrong_length_stores_nothing(int length)
    {
        await Should.ThrowAsync<EndOfStreamException>(() => _rig.WriteAsync(Large, new TestSource(length)));

        _rig.Files.DirectOffsets.Count.ShouldBe(length / Block);
        await ShouldHoldNothingAsync();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_buffer_is_not_reused_until_its_abandoned_write_returns(bool isCanceled)
    {
        using var cancel = CancellationTokenSource.CreateLinkedTokenSource(Token);
        using var gate = new WriteGate(_rig.Files);
        var write = _rig
            .Disk.WriteAsync(_rig.NextId(), new TestSource(Large), Large, isRepair: false, cancel.Token)
            .AsTask();
        await TestTimeout.UntilAsync(() => gate.Blocked == 1);

        await (isCanceled ? cancel.CancelAsync() : _rig.Disks.ProbeUntilAsync(() => !_rig.Disk.Status.IsOnline));
        await Should.ThrowAsync<Exception>(() => write);

        _rig.OverwriteFreeBuffers().ShouldBe(DirectDiskRig.Buffers - 1);
        gate.Open();
        await _rig.WaitForAllBuffersAsync();
    }

    [Fact]
    public async Task Blocked_direct_writes_hold_up_neither_reads_nor_other_disks()
    {
        const int Threads = 16;
        const int Length = 2 << 20;
        var earlier = await _rig.WriteAsync(Length);
        using var gate = new WriteGate(_rig.Files);
        var writes = Enumerable.Range(0, Threads + 2).Select(_ => _rig.WriteAsync(Length)).ToList();
        await TestTimeout.UntilAsync(() => gate.Blocked >= Threads);

        await _rig.ShouldBeIntactAsync(earlier).WaitAsync(TestTimeout.Limit, Token);
        await _rig.ShouldBeIntactAsync(await _rig.WriteAsync(Large, disk: _rig.OtherDisk), _rig.OtherDisk);

        _rig.OtherFiles.DirectOffsets.Count.ShouldBe(Blocks);
        writes.ShouldAllBe(write => !write.IsCompleted);
        gate.Open();
        foreach (var shard in await Task.WhenAll(writes))
        {
            await _rig.ShouldBeIntactAsync(shard);
        }
    }

    [Theory]
    [Part(Parts.Slow)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_server_sets_memory_aside_for_direct_writes_unless_they_are_turned_off(bool isDefault)
    {
        var files = new FaultyFileSystem(new PhysicalFileSystem(), new RecordingFatalErrors());
        await using var store = new PoolDeployment(disks: 3, "2+1");
        store.Configure = options => options.ConfigureDisks = settings => settings with { FileSystemOf = _ => files };
        store.Settings["limits.request_memory"] = "256MiB";
        if (!isDefault)
        {
            store.Settings["storage.direct_writes"] = "false";
        }

        await store.StartAsync();
        await store.PutAsync("key", 5_000_001);

        await store.ShouldHaveAsync("key");
        var isOn = isDefault && OperatingSystem.IsLinux();
        (files.Count(FileOperation.WriteDirect) > 0).ShouldBe(isOn);
        var runningMiB = isOn ? 192 - 16 : 192;
        store.Server.Services.GetRequiredService<MemoryBudget>().MaxDocumentBytes.ShouldBe((runningMiB << 20) / 2);
    }

    private async Task ShouldMatchCachedFileAsync(int length)
    {
        var id = _rig.NextId();
        var rented = _rig.RentAll();
        await _rig.WriteAsync(length, id: id, disk: _rig.OtherDisk);
        rented.ForEach(buffer => buffer.Dispose());

        var shard = await _rig.WriteAsync(length, new TestSource(length, pieceSize: 100_003), id);

        _rig.OtherFiles.DirectOffsets.ShouldBeEmpty();
        _rig.Files.DirectOffsets.Count.ShouldBe(length / Block);
        await _rig.ShouldBeIntactAsync(shard);
        await _rig.Disks.StopAsync();
        var direct = await ReadFileAsync("a");
        var cached = await ReadFileAsync("b");
        direct.SequenceEqual(cached).ShouldBeTrue();

        Task<byte[]> ReadFileAsync(string disk) =>
            File.ReadAllBytesAsync(
                Directory.GetFiles(_rig.Disks.PathOf(disk), id.ToString(), SearchOption.AllDirectories).Single(),
                Token
            );
    }

    private async Task ShouldHoldNothingAsync()
    {
        await _rig.WaitForAllBuffersAsync();
        (await _rig.Disk.ListAsync(Token).ToListAsync(Token)).ShouldBeEmpty();
    }

    /// <summary>Blocks a disk's direct writes until it is opened.</summary>
    private sealed class WriteGate : IDisposable
    {
        private readonly TaskCompletionSource _opened = new();
        private int _blocked;

        public WriteGate(FaultyFileSystem files) =>
            files.DirectLength = (_, length) =>
            {
                Interlocked.Increment(ref _blocked);
                ((IAsyncResult)_opened.Task).AsyncWaitHandle.WaitOne();
                return length;
            };

        public int Blocked => Volatile.Read(ref _blocked);

        public void Open() => _opened.TrySetResult();

        public void Dispose() => Open();
    }
}
