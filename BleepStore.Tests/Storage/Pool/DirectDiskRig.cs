using System.Buffers;
using BleepStore.Storage;
using BleepStore.Storage.Local;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Coding;
using BleepStore.Storage.Pool.Disks;

namespace BleepStore.Tests.Storage.Pool;

/// <summary>
/// Two disks that share a pool of direct buffers and have a page cache limit of their own. The clock stands still, so both disks are fast.
/// </summary>
internal sealed class DirectDiskRig : IAsyncDisposable
{
    /// <summary>The length of a large shard. It is a whole number of blocks.</summary>
    public const int Large = 4 << 20;

    public const int Blocks = Large / DirectBuffers.BufferBytes;
    public const int CacheBytes = 20 * Large;
    public const int Buffers = 24;

    private readonly BlobIdSource _ids = new(node: 0, boot: 1);
    private readonly DirectBuffers _buffers;

    private DirectDiskRig()
    {
        _buffers = new DirectBuffers(Buffers * DirectBuffers.BufferBytes, Time);
        Cache = new RecentWrites(CacheBytes, Time);
        Disks.Configure = settings => settings with { DirectBuffers = _buffers, RecentWrites = Cache, Time = Time };
    }

    public FakeTimeProvider Time { get; } = new();

    public RecentWrites Cache { get; }

    public LocalDiskRig Disks { get; } = new();

    public LocalDisk Disk => Disks["a"];

    public LocalDisk OtherDisk => Disks["b"];

    public FaultyFileSystem Files => Disks.FilesOf("a");

    public FaultyFileSystem OtherFiles => Disks.FilesOf("b");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Starts disks that accept direct writes on every operating system.</summary>
    public static async Task<DirectDiskRig> StartAsync()
    {
        var rig = new DirectDiskRig();
        rig.Files.DirectLength = static (_, length) => length;
        rig.OtherFiles.DirectLength = static (_, length) => length;
        await rig.Disks.StartAsync("a", "b");
        return rig;
    }

    public BlobId NextId(bool isParity = true) => Shard.IdOf(_ids.Next(), new ErasureCode(4, 2), isParity ? 5 : 0);

    /// <summary>Writes a shard. The default is a parity shard on <see cref="Disk"/>.</summary>
    public async Task<Shard> WriteAsync(int length, Stream? source = null, BlobId? id = null, LocalDisk? disk = null)
    {
        var shard = id ?? NextId();
        var locator = await (disk ?? Disk).WriteAsync(
            shard,
            source ?? new TestSource(length),
            length,
            isRepair: false,
            Token
        );
        return new Shard(shard, locator, length);
    }

    public async Task ShouldBeIntactAsync(Shard shard, LocalDisk? disk = null)
    {
        await using var content = (await (disk ?? Disk).OpenAsync(shard, 0, shard.Length, Token)).ShouldNotBeNull();
        var bytes = new byte[shard.Length];
        await content.ReadExactlyAsync(bytes, Token);
        bytes.AsSpan().SequenceEqual(TestBytes.Make(shard.Length)).ShouldBeTrue();
    }

    /// <summary>Rents all free buffers and overwrites them, as other uploads would.</summary>
    public List<IMemoryOwner<byte>> RentAll()
    {
        var rented = new List<IMemoryOwner<byte>>();
        while (_buffers.TryRent() is { } buffer)
        {
            buffer.Memory.Span.Fill(0xEE);
            rented.Add(buffer);
        }

        return rented;
    }

    /// <summary>Overwrites the free buffers, and returns their number.</summary>
    public int OverwriteFreeBuffers()
    {
        var rented = RentAll();
        rented.ForEach(buffer => buffer.Dispose());
        return rented.Count;
    }

    public Task WaitForAllBuffersAsync() => TestTimeout.UntilAsync(() => OverwriteFreeBuffers() == Buffers);

    public async ValueTask DisposeAsync()
    {
        await Disks.DisposeAsync();

        // The pool frees its memory only as time passes, and only if every buffer was returned.
        await TestTimeout.StepUntilAsync(() =>
        {
            Time.Advance(DirectBuffers.IdleTime);
            return _buffers.AllocatedBytes == 0;
        });
    }
}
