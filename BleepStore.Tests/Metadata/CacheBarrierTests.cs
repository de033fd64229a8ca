using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Shared;

namespace BleepStore.Tests.Metadata;

/// <summary>An acknowledged change to a bucket or identity is visible on every server.</summary>
public sealed class CacheBarrierTests : StoreTest<ObservedEngine>
{
    private readonly TimerCounter _time = new();
    private readonly TimeSpan _ttl = TimeSpan.FromHours(1);

    [Fact]
    public async Task A_bucket_change_waits_for_other_caches_but_object_writes_do_not()
    {
        await using var reader = await StartServerAsync();
        await using var writer = await StartServerAsync();
        await reader.FindBucketAsync(Bucket, Cancellation);

        await ShouldWaitAsync(writer, ChangeOwner());

        (await reader.FindBucketAsync(Bucket, Cancellation))!.Acl.OwnerId.ShouldBe("other");
    }

    [Fact]
    public async Task A_revoked_key_is_rejected_everywhere()
    {
        await using var reader = await StartServerAsync();
        await using var writer = await StartServerAsync();
        var credential = new CredentialRecord
        {
            AccessKey = "AK",
            WrappedSecret = new byte[] { 1 },
            AccountId = "a",
            PrincipalId = "a",
            DisplayName = "a",
        };
        await writer.ExecuteAsync(new PutCredential { Time = Now(), Credential = credential }, Cancellation);
        (await reader.FindCredentialAsync("AK", Cancellation)).ShouldNotBeNull();

        await ShouldWaitAsync(writer, new DeleteCredential { Time = Now(), AccessKey = "AK" });

        (await reader.FindCredentialAsync("AK", Cancellation)).ShouldBeNull();
    }

    [Fact]
    public async Task A_repeated_revocation_waits_although_it_changes_nothing()
    {
        await using var first = await StartServerAsync();
        await using var second = await StartServerAsync();
        var key = new CredentialRecord
        {
            AccessKey = "AK",
            WrappedSecret = new byte[] { 1 },
            AccountId = "a",
            PrincipalId = "a",
            DisplayName = "a",
        };
        await first.ExecuteAsync(new PutCredential { Time = Now(), Credential = key }, Cancellation);
        await ShouldWaitAsync(first, new DeleteCredential { Time = Now(), AccessKey = "AK" });

        await ShouldWaitAsync(second, new AwaitCredentialCaches { Time = Now(), AccessKey = "AK" });
    }

    [Fact]
    public async Task A_deleted_bucket_does_not_exist_again_while_another_server_has_it_cached()
    {
        var id = await CreateBucketAsync("again");

        var found = await RecreateAsync(
            server => server.FindBucketAsync("again", Cancellation),
            new DeleteBucket
            {
                Time = Now(),
                Bucket = "again",
                BucketId = id,
            },
            NewBucket("again")
        );

        found.ShouldNotBeNull().BucketId.ShouldBeGreaterThan(id);
    }

    [Fact]
    public async Task A_deleted_access_key_does_not_exist_again_while_another_server_has_it_cached()
    {
        var credential = new CredentialRecord
        {
            AccessKey = "AK",
            WrappedSecret = new byte[] { 1 },
            AccountId = "a",
            PrincipalId = "a",
            DisplayName = "old",
        };
        await ExecuteAsync(new PutCredential { Time = Now(), Credential = credential });

        var found = await RecreateAsync(
            server => server.FindCredentialAsync("AK", Cancellation),
            new DeleteCredential { Time = Now(), AccessKey = "AK" },
            new PutCredential { Time = Now(), Credential = credential with { DisplayName = "new" } }
        );

        found.ShouldNotBeNull().DisplayName.ShouldBe("new");
    }

    [Fact]
    public async Task A_permission_change_that_is_retried_on_another_server_also_waits()
    {
        await ExecuteAsync(
            new CreateIdentity
            {
                Time = Now(),
                Identity = new IdentityRecord
                {
                    AccountId = "a",
                    Kind = IdentityKind.User,
                    Name = "user",
                    Id = "id",
                },
            }
        );
        await using var first = await StartServerAsync();
        await using var second = await StartServerAsync();
        await second.FindIdentityAsync("a", IdentityKind.User, "user", Cancellation);
        var attach = new ChangeIdentity
        {
            Time = Now(),
            AccountId = "a",
            Kind = IdentityKind.User,
            Name = "user",
            Change = new AttachPolicy("deny", PolicyName: null, Limit: 10),
        };
        var original = await CommitAsync(first, attach);

        await ShouldWaitAsync(second, attach);

        (await original).ShouldBe(IdentityStatus.Done);
        (await second.FindIdentityAsync("a", IdentityKind.User, "user", Cancellation))!.AttachedPolicies.ShouldContain(
            "deny"
        );
    }

    [Fact]
    public async Task A_slow_read_does_not_extend_the_life_of_a_stale_row()
    {
        await using var reader = await StartServerAsync();
        var connection = Engine.Connections[^1];
        await using var writer = await StartServerAsync();
        connection.BeforeResponse = _ => ShouldWaitAsync(writer, ChangeOwner());
        (await reader.FindBucketAsync(Bucket, Cancellation))!.Acl.OwnerId.ShouldBe("owner");
        connection.BeforeResponse = _ => Task.CompletedTask;

        (await reader.FindBucketAsync(Bucket, Cancellation))!.Acl.OwnerId.ShouldBe("other");
    }

    [Fact]
    public async Task The_only_server_never_waits()
    {
        await using var server = await StartServerAsync();

        (
            await server.ExecuteAsync(ChangeOwner(), Cancellation).AsTask().WaitAsync(TestTimeout.Limit, Cancellation)
        ).IsDone.ShouldBeTrue();
    }

    private SetBucketAcl ChangeOwner() =>
        new()
        {
            Time = Now(),
            Bucket = Bucket,
            BucketId = BucketId,
            Acl = PrivateAcl("other"),
        };

    private async Task<IMetadataStore> StartServerAsync()
    {
        var server = Engine.Open(new SharedStoreOptions { Time = _time, CacheTtl = _ttl });
        await server.ExecuteAsync(
            new StartBoot
            {
                Time = Now(),
                Node = 0,
                RootHighestBoot = 0,
                Server = new ServerRecord { Boot = 0, Beat = 1 },
            },
            Cancellation
        );
        return server;
    }

    // Deletes a row that one server has cached, and creates it again through a third one. Returns what the first server finds afterward.
    private async Task<TRow?> RecreateAsync<TRow, TDeleted, TCreated>(
        Func<IMetadataStore, ValueTask<TRow?>> find,
        MetadataCommand<TDeleted> delete,
        MetadataCommand<TCreated> create
    )
        where TRow : class
    {
        await using var reader = await StartServerAsync();
        await using var creator = await StartServerAsync();
        await using var deleter = await StartServerAsync();
        await find(reader);
        var deletion = await CommitAsync(deleter, delete);
        var creation = creator.ExecuteAsync(create, Cancellation).AsTask();

        // Commands run in order, so the creation has been tried when a later write returns.
        (await creator.ExecuteAsync(Put("key"), Cancellation)).IsDone.ShouldBeTrue();
        _time.Advance(_ttl * 0.99);
        (await creator.ExecuteAsync(Put("key"), Cancellation)).IsDone.ShouldBeTrue();
        var early = await find(creator);
        _time.Advance(_ttl * 0.05);
        await TestTimeout.UntilAsync(async () => await find(creator) is not null);
        var found = await find(reader);
        await TestTimeout.StepUntilAsync(() =>
        {
            _time.Advance(_ttl);
            return deletion.IsCompleted && creation.IsCompleted;
        });

        early.ShouldBeNull();
        return found;
    }

    private async Task ShouldWaitAsync<T>(IMetadataStore server, MetadataCommand<T> command)
    {
        var change = await CommitAsync(server, command);
        (await server.ExecuteAsync(Put("key"), Cancellation)).IsDone.ShouldBeTrue();
        _time.Advance(_ttl * 0.99);
        change.IsCompleted.ShouldBeFalse();
        _time.Advance(_ttl * 0.05);
        await change.WaitAsync(TestTimeout.Limit, Cancellation);
    }

    // Returns once the command has committed and its acknowledgment is waiting for a timer.
    private async Task<Task<T>> CommitAsync<T>(IMetadataStore server, MetadataCommand<T> command)
    {
        var timers = _time.Count;
        var change = server.ExecuteAsync(command, Cancellation).AsTask();
        await TestTimeout.UntilAsync(() => _time.Count > timers || change.IsCompleted);
        return change;
    }

    private sealed class TimerCounter : FakeTimeProvider
    {
        private int _count;

        public int Count => Volatile.Read(ref _count);

        public override ITimer CreateTimer(TimerCallback callback, object? state, TimeSpan dueTime, TimeSpan period)
        {
            var timer = base.CreateTimer(callback, state, dueTime, period);
            Interlocked.Increment(ref _count);
            return timer;
        }
    }
}
