using System.Text;
using BleepStore.Cluster;
using BleepStore.Cluster.Log;
using BleepStore.Metadata.RecordEncoding;
using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Shared.Rows;
using BleepStore.Tests.Metadata;

namespace BleepStore.Tests.Cluster.Log;

/// <summary>Tests that corruption in one node's metadata is never served or copied, and is repaired from a peer.</summary>
public sealed class ReplicaCorruptionTests : IAsyncDisposable
{
    private const int Rows = 600;

    private readonly ReplicaNodes _nodes = new();
    private readonly RowStoreRetryPolicy _retries = new(TimeProvider.System, TimeSpan.FromSeconds(30));

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string FirstFile => Path.Join(_nodes.FolderOf(0), "rows-1.db");

    public ValueTask DisposeAsync() => _nodes.DisposeAsync();

    [Theory]
    [InlineData("key-550")]
    [InlineData("value-550")]
    public async Task A_flipped_key_or_value_is_repaired_from_a_peer(string text)
    {
        await FillAndStopFirstNodeAsync();
        BitFlips.InText(FirstFile, text);

        await AssertIntactAsync(_nodes.Start(0));
        Directory.GetFiles(_nodes.FolderOf(0), "rows-1*").ShouldBeEmpty();
    }

    [Fact]
    public async Task Corruption_in_a_row_that_no_request_reads_is_found()
    {
        await FillAndStopFirstNodeAsync();
        BitFlips.InText(FirstFile, "value-550");

        var node = _nodes.Start(0, mostCommits: 1000);
        await TestTimeout.UntilAsync(() => !File.Exists(FirstFile));
        await AssertIntactAsync(node);
    }

    [Fact]
    public async Task A_verification_reports_a_corrupt_page_and_the_replica_is_replaced()
    {
        await FillAndStopFirstNodeAsync();
        var node = _nodes.Start(0);
        await AssertIntactAsync(node);
        await node.VerifyAsync(Token);
        BitFlips.InText(FirstFile, "value-550");

        await Should.ThrowAsync<BleepStore.Metadata.MetadataUnavailableException>(() =>
            node.VerifyAsync(Token).AsTask()
        );

        await TestTimeout.UntilAsync(() => !File.Exists(FirstFile));
        await AssertIntactAsync(node);
        await node.VerifyAsync(Token);
    }

    [Fact]
    public async Task A_corrupt_replica_stays_out_of_service_and_on_disk_until_a_peer_returns()
    {
        await FillAndStopFirstNodeAsync();
        await _nodes.StopAsync(1);
        BitFlips.InText(FirstFile, "value-550");
        var node = _nodes.Start(0, mostCommits: 1000);
        await TestTimeout.UntilAsync(() => node.Replica.IsCorrupt);
        node.Replica.View.File.ShouldBeNull();
        node.Replica.Sync().ShouldBe(0, "the log must not be compacted on behalf of a corrupt replica");
        await _nodes.StopAsync(0);
        Should
            .Throw<ClusterChangeException>(new ReplicaDirectory(_nodes.FolderOf(0)).Recover)
            .Message.ShouldContain("corrupt");

        node = _nodes.Start(0);
        await TestTimeout.UntilAsync(() => node.Replica.IsCorrupt);
        (await Should.ThrowAsync<RowStoreException>(() => node.ReadHeadAsync(Token).AsTask())).Message.ShouldContain(
            "corrupt"
        );
        File.Exists(FirstFile).ShouldBeTrue();

        _nodes.Start(1);
        await AssertIntactAsync(node);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_failed_transfer_is_repeated_with_another_peer(bool isSourceCorrupt)
    {
        await _nodes.Log.CompactAsync(await CommitAsync(await FillAndStopFirstNodeAsync(), 0, 1), Token);
        var source = _nodes.Start(0);
        await source.PrepareAsync(Token);
        var file = source.Replica.View.File!.Path;
        if (isSourceCorrupt)
            BitFlips.InText(file, "value-550");
        else
            _nodes.CorruptSender = source;

        await AssertIntactAsync(_nodes.Start(2));
        await AssertIntactAsync(source);
        _nodes.Said.ShouldContain(line => line.Contains("trying the next node", StringComparison.Ordinal));
        File.Exists(file).ShouldBe(!isSourceCorrupt);
    }

    [Fact]
    [Part(Parts.Processes)]
    public async Task The_only_replica_can_be_salvaged_with_sqlite3()
    {
        await FillAndStopFirstNodeAsync();
        await _nodes.StopAsync(1);
        BitFlips.InText(FirstFile, "key-550");
        var node = _nodes.Start(0, mostCommits: 1000);
        await TestTimeout.UntilAsync(() => node.Replica.IsCorrupt);
        await _nodes.StopAsync(0);

        await SqliteChecksumTests.RunSqliteAsync(_nodes.FolderOf(0), "REINDEX; VACUUM", FirstFile);
        File.Delete(FirstFile + ".corrupt");

        node = _nodes.Start(0);
        var found = await _retries.ReadAsync(
            token => node.ReadAsync([RowKeys.Bucket("key-551")], withCompanions: false, token),
            Token
        );
        Encoding.UTF8.GetString(found[0].Value.GetValueOrDefault().Span).ShouldBe("value-551");
    }

    [Fact]
    public async Task A_corrupt_commit_is_not_applied()
    {
        var peer = _nodes.Start(1);
        _nodes.Log.Corrupt(await CommitAsync(peer, 0, Rows));
        await CommitAsync(peer, 0, 1);

        await AssertIntactAsync(_nodes.Start(0));
    }

    [Fact]
    public async Task A_corrupt_WAL_does_not_mix_old_pages_into_a_newer_file()
    {
        var peer = _nodes.Start(1);
        await CommitAsync(peer, 0, 100);
        await CommitAsync(peer, 100, Rows - 100);
        peer.Replica.Sync();
        Directory.CreateDirectory(_nodes.FolderOf(0));
        File.Copy(peer.Replica.View.File!.Path, FirstFile);
        File.Copy(peer.Replica.View.File.Path + "-wal", FirstFile + "-wal");
        ReplicaFile.HasStaleWal(FirstFile).ShouldBeFalse();
        BitFlips.InText(FirstFile + "-wal", "value-550");

        await AssertIntactAsync(_nodes.Start(0));
        File.Exists(FirstFile).ShouldBeFalse();
    }

    [Fact]
    public async Task The_WAL_of_an_earlier_copy_is_overwritten_by_the_next_copy_and_never_applied()
    {
        var peer = _nodes.Start(1);
        var node = _nodes.Start(0);
        await CommitAsync(node, 0, 100);
        File.Copy(FirstFile + "-wal", FirstFile + "-first");
        await CommitAsync(node, 100, Rows - 100);
        await AssertIntactAsync(node);
        await AssertIntactAsync(peer);
        await _nodes.StopAsync(0);
        new FileInfo(FirstFile + "-wal").Length.ShouldBe(0);
        var closed = await File.ReadAllBytesAsync(FirstFile, Token);
        File.Copy(FirstFile + "-first", FirstFile + "-wal", overwrite: true);
        var directory = new ReplicaDirectory(_nodes.FolderOf(0));

        directory.HasRows.ShouldBeTrue();
        Should.Throw<ClusterChangeException>(directory.Recover).Message.ShouldContain("is older than its database");

        (await File.ReadAllBytesAsync(FirstFile, Token)).ShouldBe(closed);
        await AssertIntactAsync(_nodes.Start(0));
    }

    [Fact]
    public async Task A_replica_from_an_older_release_gets_checksums()
    {
        await FillAndStopFirstNodeAsync();
        await _nodes.StopAsync(1);
        using (var old = SqliteDatabase.Open(FirstFile + ".old", TimeSpan.Zero))
        {
            old.Prepare("ATTACH ? AS source").Bind(FirstFile).Run();
            old.Execute(
                BleepStore.Metadata.Sqlite.RowQueries.Schema
                    + "INSERT INTO rows SELECT * FROM source.rows; CREATE TABLE place AS SELECT * FROM source.place; PRAGMA user_version=1"
            );
        }

        File.Move(FirstFile + ".old", FirstFile, overwrite: true);
        await AssertIntactAsync(_nodes.Start(0));

        using var upgraded = SqliteDatabase.Open(FirstFile, TestTimeout.Limit);
        (ChecksumVfs.IsEnabled(upgraded), upgraded.QueryInt64("PRAGMA user_version")).ShouldBe((true, 2));
    }

    [Fact]
    public void Every_flipped_bit_of_a_commit_is_detected_and_commits_from_older_releases_are_accepted()
    {
        var record = (
            CommitRecord.StartEpoch("head"u8.ToArray()) with
            {
                Conditions = [new(RowKeys.Lane(0), "lane"u8.ToArray())],
                Changes = ChangesOf(0, 3),
            }
        ).Encode(new RecordWriter());
        for (var bit = 0; bit < record.Length * 8; bit++)
        {
            var flipped = record.ToArray();
            flipped[bit / 8] ^= (byte)(1 << (bit % 8));
            Should.Throw<CorruptRecordException>(() => RowRecord.Verify(flipped), $"bit {bit}");
        }

        byte[] old = [1, 3, 1, (byte)'h', 5, 1, (byte)'v', 7, 1, (byte)'k'];
        CommitRecord
            .Decode(old)
            .Changes.ShouldHaveSingleItem()
            .Value.Value.GetValueOrDefault()
            .ToArray()
            .ShouldBe("v"u8.ToArray());
    }

    private static KeyValuePair<RowKey, RowChange>[] ChangesOf(int first, int count) =>
        [
            .. Enumerable
                .Range(first, count)
                .Select(number =>
                    KeyValuePair.Create(
                        RowKeys.Bucket($"key-{number:d3}"),
                        new RowChange(Encoding.UTF8.GetBytes($"value-{number:d3}"))
                    )
                ),
        ];

    private async Task<long> CommitAsync(ReplicatedRowStore node, int first, int count)
    {
        var position = await node.CommitAsync(ChangesOf(first, count));
        await _retries.ReadAsync(token => node.Replica.View.WaitForFileAsync(position, token), Token);
        return position;
    }

    /// <summary>Returns the second node, which keeps running.</summary>
    private async Task<ReplicatedRowStore> FillAndStopFirstNodeAsync()
    {
        var peer = _nodes.Start(1);
        await CommitAsync(peer, 0, Rows);
        await AssertIntactAsync(_nodes.Start(0));
        await _nodes.StopAsync(0);
        return peer;
    }

    private async Task AssertIntactAsync(ReplicatedRowStore node)
    {
        var expected = ChangesOf(0, Rows);
        var found = await _retries.ReadAsync(
            token => node.ReadAsync([.. expected.Select(row => row.Key)], withCompanions: false, token),
            Token
        );
        found
            .Select(row => Encoding.UTF8.GetString(row.Value.GetValueOrDefault().Span))
            .ShouldBe(expected.Select(row => Encoding.UTF8.GetString(row.Value.Value!.Value.Span)));
    }
}
