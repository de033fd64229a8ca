using BleepStore.S3.Content.Writing;
using BleepStore.Storage;

namespace BleepStore.Tests.S3.Content;

/// <summary>Free space is reserved on both the object data and the metadata file system.</summary>
public sealed class FreeSpaceGuardTests
{
    private const long GiB = 1L << 30;

    [Theory]
    [InlineData(2 * GiB, 10 * GiB, null, GiB, true)]
    [InlineData(2 * GiB, 10 * GiB, null, GiB + 1, false)]
    [InlineData(30 * GiB, 1000 * GiB, null, 10 * GiB, true)]
    [InlineData(30 * GiB, 1000 * GiB, null, 11 * GiB, false)]
    [InlineData(10, 100, 0L, 10, true)]
    [InlineData(10, 100, 0L, 11, false)]
    [InlineData(10, 100, 5L, 6, false)]
    public void Writes_are_allowed_only_if_the_reserve_remains_free(
        long free,
        long total,
        long? minFree,
        long bytes,
        bool allowed
    ) =>
        Guard(() => new DiskSpace(free, total), () => new DiskSpace(null, Total: null), minFree)
            .CanAddBytes(bytes)
            .ShouldBe(allowed);

    [Fact]
    public void A_full_metadata_disk_stops_additions_too() =>
        Guard(() => new DiskSpace(100 * GiB, 200 * GiB), () => new DiskSpace(GiB - 1, 10 * GiB), minFree: null)
            .CanAddBytes(1)
            .ShouldBeFalse();

    [Fact]
    public void Unbounded_storage_always_has_free_space() =>
        Guard(() => default, () => default, minFree: null).CanAddBytes(long.MaxValue).ShouldBeTrue();

    [Fact]
    public void Free_space_is_checked_once_a_second()
    {
        var time = new FakeTimeProvider();
        var looks = 0;
        var free = 100L;
        var guard = new FreeSpaceGuard(
            () =>
            {
                looks++;
                return new DiskSpace(free, 100);
            },
            () => default,
            minFree: 0,
            time
        );
        guard.CanAddBytes(50).ShouldBeTrue();
        free = 0;
        guard.CanAddBytes(50).ShouldBeTrue();
        looks.ShouldBe(1);
        time.Advance(TimeSpan.FromSeconds(1));
        guard.CanAddBytes(50).ShouldBeFalse();
        looks.ShouldBe(2);
    }

    [Fact]
    public void Admitted_bytes_count_against_free_space_until_the_next_check()
    {
        var free = 100L;
        var guard = new FreeSpaceGuard(
            () => new DiskSpace(free, 1000),
            () => default,
            minFree: 20,
            new FakeTimeProvider()
        );
        guard.Reserve(50, tier: null).Dispose();
        free = 50;
        guard.CanAddBytes(31).ShouldBeFalse();
        guard.Reserve(30, tier: null).Dispose();
        free = 20;
        guard.CanAddBytes(1).ShouldBeFalse();
        free = 100;
        guard.CanAddBytes(80).ShouldBeTrue();
    }

    [Fact]
    public void A_write_in_flight_keeps_its_space_through_later_measurements()
    {
        var guard = Guard(() => new DiskSpace(100, 1000), () => default, minFree: 20);
        using (guard.Reserve(50, tier: null, Stream.Null))
        {
            Should.Throw<StorageFullException>(() => guard.Reserve(31, tier: null));
            guard.AvailableBytes.ShouldBe(30);
        }

        guard.AvailableBytes.ShouldBe(80);
    }

    [Fact]
    public void A_stalled_upload_holds_only_its_start()
    {
        var guard = Guard(() => new DiskSpace(GiB, GiB), () => default, minFree: 0);
        using var stalled = guard.Reserve(GiB, tier: null, Stream.Null);
        guard.AvailableBytes.ShouldBe(GiB - (32 << 20));
    }

    [Theory]
    [InlineData(null)]
    [InlineData(GiB / 2)]
    public async Task Long_uploads_stop_just_before_the_reserve(long? length)
    {
        var free = 2 * GiB;
        var guard = Guard(() => new DiskSpace(free, 10 * GiB), () => default, minFree: GiB);
        await using var endless = new EndlessStream();
        var uploads = Enumerable.Range(0, 4).Select(_ => guard.Reserve(length, tier: null, endless)).ToList();
        var buffer = new byte[1 << 20];

        await Should.ThrowAsync<StorageFullException>(async () =>
        {
            for (var turn = 0; free > 0; turn++)
                free -= await uploads[turn % uploads.Count]
                    .Content.ReadAsync(buffer, TestContext.Current.CancellationToken);
        });

        free.ShouldBeInRange(GiB, GiB + (12 << 20));
        uploads.ForEach(upload => upload.Dispose());
        guard.AvailableBytes.ShouldBe(free - GiB);
    }

    private static FreeSpaceGuard Guard(Func<DiskSpace> blobs, Func<DiskSpace> metadata, long? minFree) =>
        new(blobs, metadata, minFree, TimeProvider.System);

    private sealed class EndlessStream : ReadOnlyStream
    {
        public override int Read(Span<byte> buffer) => buffer.Length;
    }
}
