using BleepStore.Admin.Disks;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Tests.Admin.Disks;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Faults;

/// <summary>One of a pool's three disks is a real ext4 or XFS file system that hangs or fails. The server uses its default timeouts.</summary>
[Part(Parts.LongFaults)]
public sealed class SickDiskTests : IAsyncDisposable
{
    private readonly PoolDeployment _store = new(disks: 3, "1+2");
    private readonly List<string> _keys = [];
    private LoopDisk _disk = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private DiskStatus Status => _store.Pool.Status.Disks.Single(disk => disk.Status.Path == _store.Disks[0]).Status;

    public async ValueTask DisposeAsync()
    {
        await (_disk?.DisposeAsync() ?? ValueTask.CompletedTask);
        await _store.DisposeAsync();
    }

    [Theory]
    [InlineData("ext4")]
    [InlineData("xfs")]
    public async Task A_hung_disk_fails_no_request_and_is_refilled_when_it_responds(string type)
    {
        await StartAsync(type);
        await _disk.FreezeAsync();

        await WriteAndReadAsync();
        await TestTimeout.UntilAsync(() =>
            Status.Problem?.Contains("has not responded", StringComparison.Ordinal) == true
        );
        await ShouldBeDegradedAsync();

        await _disk.ThawAsync();
        await ShouldRecoverAsync();
    }

    [Theory]
    [InlineData("ext4")]
    [InlineData("xfs")]
    public async Task A_file_system_that_shut_down_is_released_and_used_again_after_a_remount(string type)
    {
        await StartAsync(type);
        await _disk.ShutDownAsync();

        await WriteAndReadAsync();
        await ShouldBeDegradedAsync();

        await TestTimeout.UntilAsync(_disk.TryUnmountAsync);
        await _disk.MountAsync();
        await ShouldRecoverAsync();
    }

    [Theory]
    [InlineData("ext4")]
    [InlineData("xfs")]
    public async Task A_read_only_disk_serves_reads_as_the_last_disk_and_after_a_restart(string type)
    {
        await StartAsync(type);
        await _disk.TurnReadOnlyAsync();
        (await _store.RunAsync(ExitCodes.Failure, "disk", "list", "--check")).ShouldContain("is read-only");

        await UnmountOtherDisksAsync();
        await _store.ShouldHaveAsync([.. _keys]);
        foreach (var isReadOnlyServer in new[] { "false", "true" })
        {
            await _store.StopAsync(isClean: true);
            _store.Settings["server.read_only"] = isReadOnlyServer;
            await _store.StartAsync();
            await _store.ShouldHaveAsync([.. _keys]);
        }
    }

    [Theory]
    [InlineData("ext4")]
    [InlineData("xfs")]
    public async Task A_device_that_fails_writes_fails_no_request(string type)
    {
        await StartAsync(type);
        _disk.RejectWrites();

        await WriteAndReadAsync();

        await TestTimeout.UntilAsync(() => Status is { IsWritable: false, Errors.Write: > 0 });
        await ShouldBeDegradedAsync();
    }

    [Theory]
    [InlineData("ext4")]
    [InlineData("xfs")]
    public async Task A_dead_device_fails_no_request_and_is_replaced(string type)
    {
        await StartAsync(type);
        await _disk.KillAsync();

        await _store.ShouldHaveAsync([.. _keys]);
        await WriteAndReadAsync();
        await TestTimeout.UntilAsync(() => Status is { IsWritable: false, Errors: { Read: > 0 } or { Write: > 0 } });
        await ShouldBeDegradedAsync();

        await _disk.DisposeAsync();
        _disk = await LoopDisk.CreateAsync(type, _store.Disks[0]);
        await _store.RunAsync(ExitCodes.Success, "disk", "replace", _store.Disks[0], "--wait", "--timeout", "100s");
        await ShouldRecoverAsync();
    }

    private async Task StartAsync(string type)
    {
        _disk = await LoopDisk.CreateAsync(type, _store.Disks[0]);
        await _store.StartAsync();
        await WriteAndReadAsync();
        await WaitUntilHealthyAsync();
    }

    private async Task WriteAndReadAsync()
    {
        foreach (var length in new[] { 20_000, 600_000, 30_000, 700_000 })
        {
            _keys.Add($"k{_keys.Count}");
            await _store.PutAsync(_keys[^1], length);
        }

        await _store.ShouldHaveAsync([.. _keys]);
    }

    private async Task ShouldBeDegradedAsync()
    {
        await _store.RunAsync(ExitCodes.Failure, "disk", "list", "--check");
        await TestTimeout.UntilAsync(async () =>
            (await _store.GetAsync("/health")).Contains("The disk pool is degraded", StringComparison.Ordinal)
        );
        await _store.GetAsync("/readyz");
    }

    private Task WaitUntilHealthyAsync() =>
        TestTimeout.UntilAsync(async () =>
            (await _store.Server.Services.GetRequiredService<DiskReporter>().ReadAsync(Token)).Problems.Length == 0
        );

    private async Task ShouldRecoverAsync()
    {
        await WaitUntilHealthyAsync();
        await UnmountOtherDisksAsync();
        await _store.ShouldHaveAsync([.. _keys]);
    }

    private async Task UnmountOtherDisksAsync()
    {
        Array.ForEach(_store.Disks[1..], _store.Unmount);
        await _store.Server.Services.GetRequiredService<LocalDiskSet>().RefreshAsync(testsWrites: false, Token);
    }
}
