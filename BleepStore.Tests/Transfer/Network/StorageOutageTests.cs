using BleepStore.Maintenance.Integrity;
using BleepStore.Storage;
using BleepStore.Storage.Aws;
using BleepStore.Storage.Gateways;
using BleepStore.Storage.Tiers;
using BleepStore.Tests.Support.Servers;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Tests.Transfer.Network;

/// <summary>Gateway storage and tiers behind an unreliable line, as a backup, restore or move uses them.</summary>
public sealed class StorageOutageTests(TestServerFixture fixture) : IClassFixture<TestServerFixture>, IAsyncLifetime
{
    private static readonly TimeSpan Outage = TimeSpan.FromMinutes(5);
    private static readonly BlobAddress Address = new("files", "key", new BlobId(UInt128.One));
    private static int s_buckets;

    private readonly byte[] _data = SeededBytes.Create(1 << 20, seed: 1);
    private readonly RetryClock _time = new();
    private readonly UnreliableLine _line = new(fixture.Server.Endpoint);
    private readonly FolderTarget _target = new("unused");
    private readonly CheckRun _run = new("backup", DateTimeOffset.UnixEpoch);
    private GatewayObjectStorage _storage = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        var server = fixture.Server;
        var bucket = $"storage-{Interlocked.Increment(ref s_buckets)}";
        await server.Client.PutBucketAsync(bucket, Token);
        var access = new S3Access(_line.Url.ToString(), server.Region, server.AccessKey, server.SecretKey);
        var provider = new S3BlobProvider(access.Connect(TestTimeout.Limit, retries: 0), bucket, "");
        _storage = await GatewayObjectStorage.OpenAsync(provider, Token, time: _time);
    }

    public async ValueTask DisposeAsync()
    {
        await _storage.DisposeAsync();
        await _target.DisposeAsync();
        await _line.DisposeAsync();
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_command_waits_five_minutes_for_storage_and_says_so()
    {
        TargetProgress.Attach(_target, BackgroundCopy.BeginCommand(bytesPerSecond: 0), _run);
        var shown = new List<string>();
        BackgroundCopy.Current!.OnWaiting += () => shown.Add(_run.Activity);

        _line.After(_data.Length / 2, () => _line.CutFor(Outage, _time));
        var blob = await WriteAsync(_storage);
        _line.CutFor(Outage, _time);
        await ShouldReadAsync(blob);

        _time.GetElapsedTime(0).ShouldBeGreaterThan(2 * Outage);
        shown[0].ShouldStartWith("waiting for storage (");
        _run.Waiting.ShouldBeNull();
    }

    [Theory]
    [Part(Parts.Slow)]
    [InlineData(true, 7)]
    [InlineData(false, 0)]
    public async Task A_command_waits_only_once_and_only_for_storage_that_has_responded(bool hasResponded, int minutes)
    {
        var blob = await WriteAsync(_storage);
        TargetProgress.Attach(_target, BackgroundCopy.BeginCommand(bytesPerSecond: 0), _run);
        if (hasResponded)
            await ShouldReadAsync(blob);
        _line.Cut(() => true);

        await Should.ThrowAsync<StorageUnavailableException>(ShouldReadAsync(blob));
        await Should.ThrowAsync<StorageUnavailableException>(ShouldReadAsync(blob));

        _time.GetElapsedTime(0).TotalMinutes.ShouldBeInRange(minutes, minutes + 0.5);
        _run.Waiting.ShouldBeNull();
    }

    [Fact]
    public async Task The_rate_paces_both_directions_of_the_line()
    {
        var clock = new FastForwardTimeProvider();
        BackgroundCopy.Begin(BackgroundCopy.Move, new LineRate(_data.Length / 4, clock));

        var blob = await WriteAsync(_storage);
        clock.Elapsed.TotalSeconds.ShouldBe(4, tolerance: 0.1);
        await ShouldReadAsync(blob);

        clock.Elapsed.TotalSeconds.ShouldBeInRange(6.9, 8.1);
        clock.Delays.Max().ShouldBeLessThan(TimeSpan.FromSeconds(0.3));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_write_waits_for_a_tier_and_continues_only_if_it_is_still_owned(bool isOwned)
    {
        await using var tier = new TestTier("cold", "GLACIER");
        await tier.SetDownAsync(false);
        TargetProgress.Attach(_target, BackgroundCopy.BeginCommand(bytesPerSecond: 0), _run);
        await tier.SetDownAsync(true);

        var writing = WriteAsync(tier.Tier);
        await TestTimeout.UntilAsync(() => _run.Waiting is not null);
        tier.Verdict = isOwned ? TierVerdict.Usable : new("Another store has claimed it.", IsOwned: false);
        await tier.SetDownAsync(false);

        await (isOwned ? writing : (Task)Should.ThrowAsync<StorageUnavailableException>(writing));
        (await tier.Blobs.ListAsync(Token).AnyAsync(Token)).ShouldBe(isOwned);
    }

    private Task<StoredBlob> WriteAsync(IObjectStorage storage) =>
        storage.WriteAsync(Address, new MemoryStream(_data), _data.Length, Token).AsTask();

    private async Task ShouldReadAsync(StoredBlob blob)
    {
        await using var content = await _storage.OpenAsync(blob, 0, blob.Length, Token);
        var read = new byte[_data.Length];
        await content!.ReadExactlyAsync(read, Token);
        read.AsSpan().SequenceEqual(_data).ShouldBeTrue();
    }

    /// <summary>Skips the delays between attempts. The monitor's ticks take real time, or every request would seem unanswered.</summary>
    private sealed class RetryClock : TimeProvider
    {
        private readonly FastForwardTimeProvider _fast = new();

        public override long TimestampFrequency => _fast.TimestampFrequency;

        public override long GetTimestamp() => _fast.GetTimestamp();

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period) =>
            (dueTime == ProviderMonitor.Tick ? System : _fast).CreateTimer(callback, state, dueTime, period);
    }
}
