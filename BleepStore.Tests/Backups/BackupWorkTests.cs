using Amazon.S3.Model;
using BleepStore.Api.Authentication.Signatures;
using BleepStore.Api.Maintenance.Background;
using BleepStore.Api.Maintenance.Backups;
using BleepStore.Api.Maintenance.Backups.Targets;
using BleepStore.Api.Maintenance.Integrity;
using BleepStore.Metadata;
using BleepStore.Storage;
using BleepStore.Tests.Api;
using BleepStore.Tests.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Tests.Backups;

/// <summary>Backups of a running server to a target that can be cut off and looked into.</summary>
public sealed class BackupWorkTests : IAsyncLifetime
{
    private const string Bucket = "photos";

    private readonly CutTarget _target = new();
    private TestServer _server = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => _server = await TestServer.StartAsync(options => options.Set("server.buckets.0", Bucket));

    public async ValueTask DisposeAsync()
    {
        await _server.DisposeAsync();
        await _target.DisposeAsync();
    }

    [Fact]
    public async Task The_next_run_copies_only_what_is_new()
    {
        await PutAsync("a", 20_000);
        await PutAsync("small", 10);
        (await BackUpAsync()).Tally().BytesRead.ShouldBe(20_000);
        await PutAsync("b", 30_000);
        var second = await BackUpAsync();
        second.Tally().BytesRead.ShouldBe(30_000);
        second.Tally().Blobs.ShouldBe(1);
        (await BackUpAsync()).Tally().BytesRead.ShouldBe(0);
        await VerifyAsync(snapshots: 3);
    }

    [Fact]
    public async Task Cut_off_at_any_write_it_leaves_the_snapshots_before_whole_and_goes_on_where_it_was()
    {
        await PutAsync("before", 50_000);
        await BackUpAsync();
        var large = BackupPack.DataSize + 100_000;
        await PutAsync("large", large);
        await PutAsync("after", 60_000);
        for (var writes = 0; ; writes++)
        {
            _target.CutAfter(writes);
            var isWhole = true;
            try
            {
                await BackUpAsync();
            }
            catch (BackupTargetException)
            {
                isWhole = false;
            }

            _target.CutAfter(int.MaxValue);
            await VerifyAsync(snapshots: isWhole ? 2 : 1);
            if (isWhole)
            {
                writes.ShouldBeGreaterThan(3);
                break;
            }
        }

        // All that an interrupted run copied was taken over.
        _target.Files.Where(file => file.Key.StartsWith("packs/", StringComparison.Ordinal)).Sum(file => file.Value.Length).ShouldBeLessThan(50_000 + large + 60_000 + 4096);
    }

    [Fact]
    public async Task Deleted_while_it_runs_a_blob_stays_until_it_is_copied_and_others_go_at_once()
    {
        await PutAsync("a", 20_000);
        var metadata = _server.Services.GetRequiredService<IMetadataStore>();
        var left = new List<int>();
        _target.Writing = async name =>
        {
            if (!name.StartsWith("packs/", StringComparison.Ordinal))
            {
                return;
            }

            await PutAsync("new", 30_000);
            foreach (var key in (string[])["a", "new"])
            {
                await _server.Client.DeleteObjectAsync(Bucket, key, Token);
            }

            await CollectAsync();
            left.Add((await metadata.ReadGarbageAsync(after: null, long.MaxValue, 100, Token)).Length);
        };

        await BackUpAsync();

        left.ShouldBe([1]);
        await VerifyAsync(snapshots: 1);
        await CollectAsync();
        (await metadata.ReadGarbageAsync(after: null, long.MaxValue, 100, Token)).ShouldBeEmpty();
    }

    [Fact]
    public async Task Pruned_to_the_latest_snapshots_it_keeps_what_they_need_and_no_more()
    {
        for (var round = 0; round < 4; round++)
        {
            await PutAsync($"kept-{round}", 5_000, seed: round);
            await PutAsync("replaced", 400_000, seed: 100 + round);
            await BackUpAsync();
        }

        await BackUpAsync(new BackupSettings(Keep: 2));
        await VerifyAsync(snapshots: 2);
        var packs = _target.Files.Where(file => file.Key.StartsWith("packs/", StringComparison.Ordinal)).ToList();
        packs.Sum(file => file.Value.Length).ShouldBeInRange(420_000, 450_000, "one of the replaced bodies is left, with the kept ones moved together");
        _target.Files.Keys.Count(name => name.StartsWith("metadata/", StringComparison.Ordinal)).ShouldBe(1, "both snapshots have the same rows");
    }

    [Fact]
    public async Task Damage_in_the_backup_is_told_by_object_and_a_repair_lets_the_next_run_copy_it_anew()
    {
        await PutAsync("a", 20_000);
        await PutAsync("b", 30_000);
        await BackUpAsync();
        var pack = _target.Files.Single(file => file.Key.StartsWith("packs/", StringComparison.Ordinal)).Value;
        pack[100] ^= 1;
        var found = await ReadAllAsync(mayRepair: true);
        found.Findings().ShouldHaveSingleItem().Place.ShouldBe(new Place(Bucket, "a", "null"));
        (await BackUpAsync()).Tally().BytesRead.ShouldBe(20_000);
        (await ReadAllAsync(mayRepair: false)).Findings().ShouldBeEmpty();
    }

    [Fact]
    public async Task A_target_that_has_another_store_is_refused()
    {
        await BackUpAsync();
        await using var other = await TestServer.StartAsync(options => options.Set("server.buckets.0", Bucket));
        (await Should.ThrowAsync<BackupTargetException>(() => BackUpAsync(server: other))).Message.ShouldContain("name another folder or prefix");
    }

    [Fact]
    public async Task A_bucket_of_the_store_itself_is_refused_whatever_its_server_is_called()
    {
        var access = new S3Access($"http://localhost:{_server.Endpoint.Port}", _server.Region, _server.AccessKey, _server.SecretKey, SessionToken: null);
        await using var itself = new S3Target($"s3://{Bucket}/backup", access);
        (await Should.ThrowAsync<BackupTargetException>(() => BackUpAsync(target: itself))).Message.ShouldContain("this very store");
    }

    [Fact]
    public async Task Another_server_takes_a_backup()
    {
        await using var other = await TestServer.StartAsync(options => options.Set("server.buckets.0", "backups"));
        await using var target = new S3Target("s3://backups", new S3Access(other.Endpoint.ToString(), other.Region, other.AccessKey, other.SecretKey, SessionToken: null));
        await PutAsync("a", 20_000);
        await BackUpAsync(target: target);
        var run = new CheckRun("verify", TimeProvider.System.GetUtcNow());
        await new BackupVerification(new BackupRepository(target)).RunAsync(mayRepair: false, run, Token);
        run.Findings().ShouldBeEmpty();
        run.Tally().Blobs.ShouldBe(1);
    }

    private async Task CollectAsync()
    {
        // What was found held has its turn again after a while.
        var collector = ActivatorUtilities.CreateInstance<GarbageCollector>(_server.Services);
        while (await collector.CollectBatchAsync(Token))
        {
        }
    }

    private async Task PutAsync(string key, int length, int seed = 1)
    {
        using var content = new MemoryStream(TestBucket.Bytes(length, seed));
        await _server.Client.PutObjectAsync(new PutObjectRequest { BucketName = Bucket, Key = key, InputStream = content }, Token);
    }

    private async Task<CheckRun> BackUpAsync(BackupSettings? settings = null, TestServer? server = null, IBackupTarget? target = null)
    {
        var services = (server ?? _server).Services;
        var work = new BackupWork(
            services.GetRequiredService<IMetadataStore>(),
            services.GetRequiredService<IObjectStorage>(),
            services.GetRequiredService<ReaderRegistry>(),
            services.GetRequiredService<RootKey>(),
            TimeProvider.System);
        var run = new CheckRun("backup", TimeProvider.System.GetUtcNow());
        await work.RunAsync(target ?? _target, settings ?? new BackupSettings(), run, Token);
        run.Findings().ShouldBeEmpty();
        return run;
    }

    private async Task VerifyAsync(int snapshots)
    {
        (await new BackupRepository(_target).ListSnapshotsAsync(Token)).Length.ShouldBe(snapshots);
        (await ReadAllAsync(mayRepair: false)).Findings().ShouldBeEmpty();
    }

    private async Task<CheckRun> ReadAllAsync(bool mayRepair)
    {
        var run = new CheckRun("verify", TimeProvider.System.GetUtcNow());
        await new BackupVerification(new BackupRepository(_target)).RunAsync(mayRepair, run, Token);
        return run;
    }
}
