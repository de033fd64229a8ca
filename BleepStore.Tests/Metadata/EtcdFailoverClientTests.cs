using System.Collections.Immutable;
using BleepStore.Metadata.Etcd;
using BleepStore.Metadata.Etcd.Api;
using BleepStore.Metadata.Shared;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Support.Processes;
using Google.Protobuf;

namespace BleepStore.Tests.Metadata;

/// <summary>Tests etcd member selection while the nearest member is unavailable.</summary>
[Part(Parts.Cluster)]
public sealed class EtcdFailoverClientTests
{
    private static readonly ByteString Key = ByteString.CopyFromUtf8("who");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task An_unresponsive_member_fails_one_request_and_is_skipped_until_it_recovers()
    {
        await using var first = await EtcdServer.StartAsync();
        await using var second = await EtcdServer.StartAsync();
        await NameAsync(first, "first");
        await NameAsync(second, "second");
        // gRPC deadlines are absolute, so the fake clock starts at the real time.
        var time = new FakeTimeProvider(TimeProvider.System.GetUtcNow());
        using var members = new EtcdFailoverClient(new EtcdOptions([first.Endpoint, second.Endpoint]), time);
        (await AskAsync(members)).ShouldBe("first");

        first.Send(ProcessSignal.Stop);
        (await Should.ThrowAsync<RowStoreException>(() => AskAsync(members))).Fault.ShouldBe(RowStoreFault.Unavailable);
        time.SetUtcNow(TimeProvider.System.GetUtcNow());
        for (var i = 0; i < 5; i++)
        {
            (await AskAsync(members)).ShouldBe("second");
            time.Advance(TimeSpan.FromMinutes(1));
        }

        first.Send(ProcessSignal.Continue);
        await TestTimeout.StepUntilAsync(async () =>
        {
            time.Advance(TimeSpan.FromMinutes(1));
            return await AskAsync(members) == "first";
        });
    }

    [Fact]
    public async Task A_new_member_is_used_and_stays_in_use_when_the_list_changes_again()
    {
        await using var first = await EtcdServer.StartAsync();
        await using var added = await EtcdServer.StartAsync();
        await NameAsync(first, "first");
        await NameAsync(added, "added");
        await using var own = new SilentProxy(first.Endpoint.Port);
        var removed = new UriBuilder(first.Endpoint) { Port = TestPorts.Allocate(1) }.Uri;
        ImmutableArray<Uri> endpoints = [own.Endpoint, removed];
        using var members = new EtcdFailoverClient(
            new EtcdOptions([]) { GetEndpoints = () => endpoints },
            TimeProvider.System
        );
        (await AskAsync(members)).ShouldBe("first");

        endpoints = [own.Endpoint, added.Endpoint];
        var responses = await members.SendToAsync(
            [added.Endpoint, removed, own.Endpoint],
            (invoker, options) => new KV.KVClient(invoker).RangeAsync(new RangeRequest { Key = Key }, options),
            Token
        );

        responses.Select(response => response?.Kvs[0].Value.ToStringUtf8()).ShouldBe(["added", null, "first"]);
        own.DropEverything();
        await Should.ThrowAsync<RowStoreException>(() => AskAsync(members));
        (await AskAsync(members)).ShouldBe("added");

        endpoints = [own.Endpoint, removed, added.Endpoint];
        (await AskAsync(members)).ShouldBe("added");
    }

    [Fact]
    public void The_remaining_members_keep_their_channels()
    {
        var (kept, added) = (new Uri("http://127.0.0.1:1"), new Uri("http://127.0.0.1:2"));
        var options = new EtcdOptions([]);
        var before = new EtcdChannels([kept], options, previous: null, probe: null);

        var after = new EtcdChannels([added, kept], options, before, probe: null);

        using var keptChannel = before.Find(kept).ShouldNotBeNull();
        using var addedChannel = after.Find(added).ShouldNotBeNull();
        after.All.ShouldBe([addedChannel, keptChannel]);
    }

    [Fact]
    public async Task A_user_who_may_not_read_the_status_of_members_returns_to_the_nearest_one()
    {
        await using var etcd = await EtcdServer.StartWithAsync("--bcrypt-cost=4");
        await NameAsync(etcd, "only");
        await using var near = new SilentProxy(etcd.Endpoint.Port);
        await using var far = new SilentProxy(etcd.Endpoint.Port);
        var options = new EtcdOptions([near.Endpoint, far.Endpoint], "w", User: await etcd.RestrictAsync("w"));
        var time = new FakeTimeProvider(TimeProvider.System.GetUtcNow());
        using var members = new EtcdFailoverClient(options, time);
        near.DropEverything();
        await Should.ThrowAsync<RowStoreException>(() => AskAsync(members));
        time.Advance(TimeSpan.FromMinutes(1));
        (await AskAsync(members)).ShouldBe("only", "the login must not go to the silent member");
        near.Heal();
        near.Reset();

        var hasReturned = false;
        near.Responses = bytes =>
        {
            hasReturned |= bytes.IndexOf("only"u8) >= 0;
            return bytes.Length;
        };
        await TestTimeout.StepUntilAsync(async () =>
        {
            time.Advance(TimeSpan.FromMinutes(1));
            (await AskAsync(members)).ShouldBe("only");
            return hasReturned;
        });
    }

    private static async Task NameAsync(EtcdServer server, string name)
    {
        using var members = new EtcdFailoverClient(new EtcdOptions([server.Endpoint]), TimeProvider.System);
        var request = new TxnRequest
        {
            Success =
            {
                new RequestOp
                {
                    RequestPut = new PutRequest { Key = Key, Value = ByteString.CopyFromUtf8(name) },
                },
            },
        };
        await members.SendAsync(
            (invoker, options) => new KV.KVClient(invoker).TxnAsync(request, options),
            isCommit: true,
            Token
        );
    }

    private static async Task<string> AskAsync(EtcdFailoverClient members) =>
        (await members.RangeAsync(new RangeRequest { Key = Key }, Token))
            .Kvs.ShouldHaveSingleItem()
            .Value.ToStringUtf8();
}
