using System.Text;
using BleepStore.Cluster.Log;
using BleepStore.Metadata.Etcd;
using BleepStore.Tests.Metadata.Servers;

namespace BleepStore.Tests.Cluster.Log;

/// <summary>The contract of the cluster's commit log.</summary>
public abstract class CommitLogContract : IAsyncLifetime
{
    private ICommitLog _log = null!;

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync() => _log = await OpenAsync();

    public virtual ValueTask DisposeAsync()
    {
        _log.Dispose();
        GC.SuppressFinalize(this);
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task An_epoch_starts_only_after_the_entry_that_it_expects()
    {
        (await _log.FindHeadAsync(Cancellation)).ShouldBeNull();
        var first = (await AppendAsync(0, "a"))!.Value;
        (await AppendAsync(0, "again")).ShouldBeNull();
        var second = (await AppendAsync(first, "b"))!.Value;
        (await AppendAsync(first, "late")).ShouldBeNull();

        second.ShouldBeGreaterThan(first);
        var head = (await _log.FindHeadAsync(Cancellation))!;
        (head.Version, Encoding.UTF8.GetString(head.Value.Span)).ShouldBe((second, "head of b"));
        (await _log.FindAsync(first, Cancellation))!.Value.Number.ShouldBe(1);
        (await _log.FindAsync(second + 1, Cancellation)).ShouldBeNull();
    }

    [Fact]
    public async Task A_commit_is_appended_after_any_later_entry_of_its_epoch()
    {
        (await _log.TryAppendAsync(0, Entry("empty log", epoch: 0), Cancellation)).ShouldBeNull();
        var first = (await _log.TryStartEpochAsync(0, Entry("a", epoch: 7), Cancellation))!.Value;
        var second = (await _log.TryAppendAsync(first, Entry("b", epoch: 7), Cancellation))!.Value;
        var third = (await _log.TryAppendAsync(first, Entry("c", epoch: 7), Cancellation))!.Value;
        (await _log.TryAppendAsync(third + 1, Entry("restored log", epoch: 7), Cancellation)).ShouldBeNull();
        (await _log.TryAppendAsync(third, Entry("other log", epoch: 8), Cancellation)).ShouldBeNull();

        third.ShouldBeGreaterThan(second);
        (await _log.FindHeadAsync(Cancellation))!.Version.ShouldBe(third);
        var fourth = (await _log.TryStartEpochAsync(third, Entry("d", epoch: 8), Cancellation))!.Value;
        (await _log.TryAppendAsync(fourth, Entry("former epoch", epoch: 7), Cancellation)).ShouldBeNull();
    }

    [Fact]
    public async Task A_follower_receives_every_existing_and_future_commit_once_and_in_order()
    {
        var position = (await AppendAsync(0, "0"))!.Value;
        var start = position;
        for (var i = 1; i < 20; i++)
            position = (await AppendAsync(position, $"{i}"))!.Value;

        var writing = Task.Run(
            async () =>
            {
                for (var i = 20; i < 40; i++)
                    position = (await AppendAsync(position, $"{i}"))!.Value;
            },
            Cancellation
        );
        var found = new List<LogEntry>();
        await foreach (var commits in _log.FollowAsync(start, Cancellation))
        {
            found.AddRange(commits);
            if (found.Count >= 39)
                break;
        }

        await writing;
        found
            .Select(commit => Encoding.UTF8.GetString(commit.Record.Span))
            .ShouldBe(Enumerable.Range(1, 39).Select(i => $"{i}"));
        found.Select(commit => commit.Number).ShouldBe(Enumerable.Range(2, 39).Select(i => (long)i));
        found[^1].Position.ShouldBe(position);
    }

    [Fact]
    public async Task Compacted_entries_are_reported_as_compacted_and_later_entries_remain()
    {
        var first = (await AppendAsync(0, "a"))!.Value;
        var second = (await AppendAsync(first, "b"))!.Value;
        await AppendAsync(second, "c");
        await _log.CompactAsync(second, Cancellation);
        await _log.CompactAsync(first, Cancellation);

        await Should.ThrowAsync<LogCompactedException>(async () => await _log.FindAsync(first, Cancellation));
        await Should.ThrowAsync<LogCompactedException>(async () => await FirstAfterAsync(0));
        (await _log.FindAsync(second, Cancellation))!.Value.Number.ShouldBe(2);
        (await FirstAfterAsync(second)).ShouldBe("c");
    }

    private protected abstract Task<ICommitLog> OpenAsync();

    private static NewEntry Entry(string record, long epoch) =>
        new(Encoding.UTF8.GetBytes("head of " + record), epoch, Encoding.UTF8.GetBytes(record));

    private async Task<string?> FirstAfterAsync(long position)
    {
        await foreach (var commits in _log.FollowAsync(position, Cancellation))
            return Encoding.UTF8.GetString(commits[0].Record.Span);
        return null;
    }

    private async Task<long?> AppendAsync(long expected, string record) =>
        await _log.TryStartEpochAsync(expected, Entry(record, epoch: 1), Cancellation);
}

/// <summary>Runs the contract on the in-memory log that other tests use.</summary>
public sealed class MemoryLogTests : CommitLogContract
{
    private protected override Task<ICommitLog> OpenAsync() => Task.FromResult<ICommitLog>(new MemoryLog());
}

/// <summary>Runs the contract on a dedicated etcd, because compaction affects the whole server.</summary>
[Part(Parts.Services)]
public sealed class EtcdLogTests : CommitLogContract
{
    private EtcdServer? _server;

    public override async ValueTask DisposeAsync()
    {
        await base.DisposeAsync();
        if (_server is not null)
            await _server.DisposeAsync();
    }

    private protected override async Task<ICommitLog> OpenAsync()
    {
        _server = await EtcdServer.StartAsync();
        return new EtcdLog(new EtcdOptions([_server.Endpoint]), TimeProvider.System);
    }
}
