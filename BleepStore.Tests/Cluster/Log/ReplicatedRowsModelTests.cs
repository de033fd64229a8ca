using System.Globalization;
using System.Text;
using BleepStore.Cluster.Log;
using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Shared.Rows;

namespace BleepStore.Tests.Cluster.Log;

/// <summary>
/// Three nodes commit and compact the log while one at a time is stopped, loses unsynced writes or is wiped. Sometimes all nodes lose power.
/// Every node must always match a reference dictionary. <c>BLEEPSTORE_LONG=1</c> runs a thousand seeds.
/// </summary>
[Part(Parts.Slow)]
[LongRun]
public sealed class ReplicatedRowsModelTests : IAsyncDisposable
{
    private const int Count = 3;
    private const int Steps = 60;

    private readonly ReplicaNodes _machines = new();
    private readonly TemporaryDirectory _disks = new();
    private readonly ReplicatedRowStore?[] _stores = new ReplicatedRowStore?[Count];
    private readonly long[] _synced = new long[Count];
    private readonly SortedDictionary<string, string> _model = new(StringComparer.Ordinal);
    private long _last;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public static TheoryData<int> Seeds =>
        [
            .. Enumerable.Range(
                1,
                Environment.GetEnvironmentVariable("BLEEPSTORE_LONG") == "1"
                    ? 1000
                    : RunLength.Of(usual: 5, release: 12)
            ),
        ];

    public async ValueTask DisposeAsync()
    {
        await _machines.DisposeAsync();
        _disks.Dispose();
    }

    [Theory]
    [MemberData(nameof(Seeds))]
    public async Task Every_node_has_the_same_rows_after_any_fault(int seed)
    {
        var random = new Random(seed);
        for (var machine = 0; machine < Count; machine++)
            _stores[machine] = _machines.Start(machine);
        for (var step = 0; step < Steps; step++)
        {
            var machine = random.Next(Count);
            var away = Array.FindIndex(_stores, store => store is null);
            switch (random.Next(10))
            {
                case 0 when away < 0:
                    await StopAsync(machine, hasLostPower: random.Next(2) == 0);
                    break;
                case 1 when away < 0:
                    await EmptyAsync(machine);
                    break;
                case 0 or 1:
                    _stores[away] = _machines.Start(away);
                    await ShouldHaveAllAsync(away);
                    break;
                case 2 when away < 0 && random.Next(3) == 0:
                    await LoseAllPowerAsync(machine);
                    break;
                case 2 or 3 when _stores[machine] is not null:
                    await SaveDiskAsync(machine);
                    break;
                case 2 or 3 or 6:
                    await ForgetAsync(isLong: random.Next(2) == 0);
                    break;
                case 4:
                    _machines.Log.Interrupt();
                    break;
                case 5 when _stores[machine] is not null:
                    await ShouldHaveAllAsync(machine);
                    break;
                default:
                    await CommitAsync(_stores[machine] ?? _stores[(machine + 1) % Count]!, random);
                    break;
            }
        }

        for (var machine = 0; machine < Count; machine++)
        {
            _stores[machine] ??= _machines.Start(machine);
            await ShouldHaveAllAsync(machine);
        }
    }

    private static string DiskOf(string folder, string disks) => Path.Join(disks, Path.GetFileName(folder));

    private static void Copy(string from, string to)
    {
        if (Directory.Exists(to))
            Directory.Delete(to, recursive: true);
        Directory.CreateDirectory(to);
        foreach (
            var file in Directory
                .GetFiles(from, "rows-*")
                .Where(file => !file.EndsWith("-shm", StringComparison.Ordinal))
        )
        {
            File.Copy(file, Path.Join(to, Path.GetFileName(file)));
        }
    }

    /// <summary>Simulates a power failure by reverting the disk to its last sync.</summary>
    private async Task StopAsync(int machine, bool hasLostPower)
    {
        await _machines.StopAsync(machine);
        _stores[machine] = null;
        var folder = _machines.FolderOf(machine);
        if (!hasLostPower)
            return;
        if (_synced[machine] > 0)
            Copy(DiskOf(folder, _disks.Path), folder);
        else
            Directory.Delete(folder, recursive: true);
    }

    private async Task EmptyAsync(int machine)
    {
        await StopAsync(machine, hasLostPower: false);
        Directory.Delete(_machines.FolderOf(machine), recursive: true);
        _synced[machine] = 0;
    }

    /// <summary>All nodes lose power, and one node loses its disks.</summary>
    private async Task LoseAllPowerAsync(int lost)
    {
        await EmptyAsync(lost);
        for (var machine = 0; machine < Count; machine++)
        {
            if (machine != lost)
                await StopAsync(machine, hasLostPower: true);
        }

        for (var machine = 0; machine < Count; machine++)
        {
            if (machine != lost)
                _stores[machine] = _machines.Start(machine);
        }

        await ShouldHaveAllAsync((lost + 1) % Count);
        await ShouldHaveAllAsync((lost + 2) % Count);
    }

    private async Task SaveDiskAsync(int machine)
    {
        if (_last == 0)
            return;
        var copy = _stores[machine]!.Replica;
        await copy.View.WaitForFileAsync(_last, Token);
        _synced[machine] = copy.Sync();
        _synced[machine].ShouldBe(_last);
        Copy(_machines.FolderOf(machine), DiskOf(_machines.FolderOf(machine), _disks.Path));
    }

    /// <summary>Compacts the log based on the progress of the available nodes, as a node would.</summary>
    private async Task ForgetAsync(bool isLong)
    {
        var answering = Enumerable.Range(0, Count).Where(machine => _stores[machine] is not null).ToArray();
        var end = LogCompactor.GetCompactionPoint(
            _synced[answering[0]],
            [
                .. Enumerable
                    .Range(0, Count)
                    .Where(machine => machine != answering[0])
                    .Select(machine => new ReplicaProgress(
                        _stores[machine] is null ? 0 : _synced[machine],
                        IsVoter: true
                    )),
            ],
            isLong
        );
        if (end > 0)
            await _machines.Log.CompactAsync(end, Token);
    }

    private async Task CommitAsync(ReplicatedRowStore store, Random random)
    {
        var changes = new Dictionary<RowKey, RowChange>();
        for (var i = random.Next(1, 5); i > 0; i--)
        {
            var name = random.Next(40).ToString("d2", CultureInfo.InvariantCulture);
            if (random.Next(4) == 0)
            {
                _model.Remove(name);
                changes[RowKeys.Bucket(name)] = default;
            }
            else
            {
                _model[name] = new string((char)random.Next('a', 'z'), random.Next(0, 2000));
                changes[RowKeys.Bucket(name)] = new RowChange(Encoding.UTF8.GetBytes(_model[name]));
            }
        }

        _last = await store.CommitAsync([.. changes]);
        if (random.Next(3) == 0)
        {
            // The lane exists, so every replica must skip this commit.
            var conflicting = ReplicaCommits.Swap(expected: null, "skipped") with
            {
                Conditions = [new RowCondition(RowKeys.Lane(0), Expected: null)],
            };
            (await store.TryCommitAsync(conflicting, Token)).ShouldBeFalse();
            _last = (await store.ReadHeadAsync(Token))!.Version;
        }
    }

    private async Task ShouldHaveAllAsync(int machine)
    {
        var store = _stores[machine]!;
        var retries = new RowStoreRetryPolicy(TimeProvider.System, TimeSpan.FromSeconds(20));
        var names = _model.Keys.ToArray();
        var rows = await retries.ReadAsync(
            token => store.ReadAsync([.. names.Select(RowKeys.Bucket)], withCompanions: false, token),
            Token
        );
        rows.Select(row => Encoding.UTF8.GetString(row.Value!.Value.Span)).ShouldBe(_model.Values);
        var page = await retries.ReadAsync(
            token => store.ScanAsync(RowKeys.Bucket(""), RowKeys.Bucket("z"), 1000, token),
            Token
        );
        page.Rows.Select(row =>
                (Encoding.UTF8.GetString(row.Key.Bytes.AsSpan(1)), Encoding.UTF8.GetString(row.Value.Span))
            )
            .ShouldBe(_model.Select(row => (row.Key, row.Value)));
    }
}
