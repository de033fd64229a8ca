using BleepStore.Metadata;
using BleepStore.Metadata.Postgres;
using BleepStore.Metadata.Shared;
using BleepStore.Metadata.Shared.Rows;
using BleepStore.Tests.Metadata.Servers;

namespace BleepStore.Tests.Metadata;

/// <summary>Tests replication and failover with a real streaming standby.</summary>
[Part(Parts.Services)]
[RealDeadlines]
public sealed class PostgresFailoverTests : StoreTest<MemoryEngine>
{
    private readonly List<string> _fatal = [];

    [Fact]
    public async Task Without_its_synchronous_standby_a_write_is_neither_acknowledged_nor_visible_and_promotion_loses_nothing()
    {
        await using var primary = await PostgresServer.StartAsync(isDurable: false, Cancellation);
        await using var standby = await StartSynchronousStandbyAsync(primary);
        await using var store = await OpenAsync(
            $"postgres://bleep@{primary.Address},{standby.Address}/postgres?options=-c%20synchronous_commit%3Doff%20-c%20statement_timeout%3D4s"
        );
        await store.ExecuteAsync(NewBucket(Bucket), Cancellation);
        await store.ExecuteAsync(Put("before"), Cancellation);
        await standby.KillAsync();

        var opening = OpenAsync(primary.ConnectionString);
        var error = await Should.ThrowAsync<MetadataUnavailableException>(async () =>
            await store.ExecuteAsync(Put("during"), Cancellation)
        );
        await using (var opened = await opening)
            (await opened.FindObjectAsync(BucketId, "before", Cancellation)).ShouldNotBeNull();
        error.OutcomeUnknown.ShouldBeTrue();
        error.Message.ShouldContain("standby");
        (await store.FindObjectAsync(BucketId, "during", Cancellation)).ShouldBeNull();

        await primary.KillAsync();
        await standby.RestartAsync(Cancellation);
        await standby.QueryAsync("SELECT pg_promote()");
        await TestTimeout.UntilAsync(async () =>
            await Record.ExceptionAsync(async () => await store.CheckHealthAsync(Cancellation)) is null
        );
        (await store.FindObjectAsync(BucketId, "before", Cancellation)).ShouldNotBeNull();

        // The former primary returns, still writable and first in the list.
        await primary.RestartAsync(Cancellation);
        (await store.ExecuteAsync(Put("after"), Cancellation)).IsDone.ShouldBeTrue();
        (await store.FindObjectAsync(BucketId, "during", Cancellation)).ShouldBeNull();
        _fatal.ShouldBeEmpty();
    }

    [Theory]
    [InlineData("pg_cancel_backend")]
    [InlineData("pg_terminate_backend")]
    [InlineData("restart")]
    public async Task Nothing_is_acknowledged_from_a_commit_whose_replication_wait_was_interrupted(string interruption)
    {
        await using var primary = await PostgresServer.StartAsync(isDurable: false, Cancellation);
        await primary.QueryAsync(
            "ALTER ROLE bleep SET synchronous_commit = local",
            "ALTER ROLE bleep SET client_min_messages = error"
        );
        await using var standby = await StartSynchronousStandbyAsync(primary);
        await using var store = await OpenAsync(primary.ConnectionString, TestTimeout.Limit);
        await store.ExecuteAsync(NewBucket(Bucket), Cancellation);
        await store.ExecuteAsync(Initiate("key", "upload"), Cancellation);
        await ExecuteAsync(Initiate("key", "upload"));
        var part = Part("key", "upload", 1);
        await store.ExecuteAsync(part, Cancellation);
        await ExecuteAsync(part);
        var complete = await CompleteAsync("key", "upload", 1) with { Event = Event("completed") };
        await using var other = await OpenAsync(primary.ConnectionString, TestTimeout.Limit);
        await standby.KillAsync();

        var write = store.ExecuteAsync(complete, Cancellation).AsTask();
        await ShouldWaitAsync(primary, write);
        await (
            interruption == "restart"
                ? primary.RestartAsync(Cancellation)
                : primary.QueryAsync($"SELECT {interruption}(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'")
        );
        await TestTimeout.UntilAsync(async () =>
            await other.FindObjectAsync(BucketId, "key", Cancellation) is not null
        );
        Task[] dependents =
        [
            write,
            other.ExecuteAsync(complete, Cancellation).AsTask(),
            other.FindCompletedUploadAsync("upload", Cancellation).AsTask(),
            other.ReadOutboxAsync(0, 10, Cancellation).AsTask(),
            other.ListServersAsync(Cancellation).AsTask(),
        ];
        await ShouldWaitAsync(primary, dependents);

        await standby.RestartAsync(Cancellation);
        await Task.WhenAll(dependents);
        (await store.ReadOutboxAsync(0, 10, Cancellation)).ShouldHaveSingleItem();
        _fatal.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_lagging_standby_serves_no_reads_and_its_promotion_stops_the_server()
    {
        await using var primary = await PostgresServer.StartAsync(isDurable: false, Cancellation);
        await using (var first = await OpenAsync(primary.ConnectionString))
            await first.ExecuteAsync(NewBucket(Bucket), Cancellation);
        await using var standby = await primary.StartStandbyAsync(Cancellation);
        var hosts =
            $"Host={standby.Address},{primary.Address};Username=bleep;Database=postgres;Target Session Attributes=any";
        await using var store = await OpenAsync(hosts);
        await standby.KillAsync();
        await store.ExecuteAsync(Put("lost") with { Event = Event("lost") }, Cancellation);
        await primary.KillAsync();
        await standby.RestartAsync(Cancellation);

        await Should.ThrowAsync<MetadataUnavailableException>(async () =>
            await store.FindObjectAsync(BucketId, "lost", Cancellation)
        );
        (await Should.ThrowAsync<RowStoreException>(() => OpenAsync(standby.ConnectionString))).Message.ShouldContain(
            "is a standby"
        );
        await using (
            var reader = await PostgresRowStore.OpenAsync(
                standby.ConnectionString,
                "store",
                Cancellation,
                isReadOnly: true
            )
        )
            (await reader.ReadDurableAsync([RowKeys.Bucket(Bucket)], Cancellation))[0].Value.ShouldNotBeNull();

        await standby.QueryAsync("SELECT pg_promote()");
        await Should.ThrowAsync<MetadataUnavailableException>(async () =>
            await store.ExecuteAsync(Put("rejected"), Cancellation)
        );
        _fatal.ShouldHaveSingleItem().ShouldContain("went back in time");
        await using var restarted = await OpenAsync(hosts);
        await restarted.ExecuteAsync(Put("new") with { Event = Event("new") }, Cancellation);
        (await restarted.ReadOutboxAsync(0, 10, Cancellation)).ShouldHaveSingleItem().Key.ShouldBe("new");
    }

    private static async Task<PostgresServer> StartSynchronousStandbyAsync(PostgresServer primary)
    {
        var standby = await primary.StartStandbyAsync(Cancellation);
        await primary.QueryAsync("ALTER SYSTEM SET synchronous_standby_names = '*'", "SELECT pg_reload_conf()");
        await TestTimeout.UntilAsync(async () =>
            await primary.QueryAsync("SELECT sync_state FROM pg_stat_replication") is "sync"
        );

        // The checkpointer is the process that puts the setting into effect.
        await primary.QueryAsync("CHECKPOINT");
        return standby;
    }

    /// <summary>Asserts that every request blocks in PostgreSQL instead of completing.</summary>
    private static async Task ShouldWaitAsync(PostgresServer primary, params Task[] requests)
    {
        await TestTimeout.UntilAsync(async () =>
            requests.Any(request => request.IsCompleted)
            || await primary.QueryAsync(
                "SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep' OR wait_event_type = 'Lock'"
            )
                as long?
                >= requests.Length
        );
        Array.FindIndex(requests, request => request.IsCompleted).ShouldBe(-1);
    }

    private async Task<SharedMetadataStore> OpenAsync(string connectionString, TimeSpan? retryTimeout = null) =>
        await SharedMetadataStore.OpenAsync(
            await PostgresRowStore.OpenAsync(connectionString, "store", Cancellation),
            new SharedStoreOptions { RetryTimeout = retryTimeout ?? TimeSpan.FromMilliseconds(300) },
            crashPoint: null,
            _fatal.Add,
            Cancellation
        );
}
