using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;
using BleepStore.Tests.Metadata;

namespace BleepStore.Tests.Provisioning.Store;

/// <summary>Only a server before 0.9.0 whose heartbeat advances prevents a start.</summary>
public sealed class OldServerCheckTests : IAsyncDisposable
{
    private static readonly ServerRecord Old = new()
    {
        Boot = 0,
        Node = "b",
        Beat = 7,
        FeatureLevel = 5,
    };

    private readonly IMetadataStore _metadata = SharedEngines.Open(new FaultyRowStore(seed: 1, isBad: false).Open());
    private readonly FastForwardTimeProvider _time = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _metadata.DisposeAsync();

    [Theory]
    [InlineData(0, "b", "a")]
    [InlineData(5, "b", "a")]
    [InlineData(5, null, null)]
    public async Task An_old_server_that_sends_heartbeats_prevents_the_start(int level, string? node, string? own)
    {
        var old = await RegisterAsync(Old with { FeatureLevel = level, Node = node });

        var error = await Should.ThrowAsync<CommandException>(() => CheckWhileAsync(own, () => BeatAsync(old)));

        error.ExitCode.ShouldBe(ExitCodes.StoreUnavailable);
        error.Message.ShouldContain(old.DisplayName);
        error.Message.ShouldContain("Upgrade every server to 0.9.0 first, or stop all servers");
    }

    [Fact]
    public async Task An_old_server_that_restarts_during_the_wait_prevents_the_start()
    {
        await RegisterAsync(Old);

        await Should.ThrowAsync<CommandException>(() => CheckWhileAsync("a", () => RegisterAsync(Old)));
    }

    [Fact]
    public async Task The_wait_ends_once_the_killed_node_has_started_on_this_release()
    {
        await RegisterAsync(Old);

        await Should.NotThrowAsync(() =>
            CheckWhileAsync("a", () => RegisterAsync(Old with { FeatureLevel = ServerFeatures.Current }))
        );
    }

    [Theory]
    [InlineData(7, 7, 13)]
    [InlineData(7, 25, 25)]
    [InlineData(1, 0, 30)]
    public async Task A_killed_server_delays_the_start_for_as_long_as_a_running_one_can_be_silent(
        int beat,
        int lease,
        int seconds
    )
    {
        await RegisterAsync(Old with { Beat = beat, Lease = TimeSpan.FromSeconds(lease) });
        var messages = new List<string>();

        await new OldServerCheck(_metadata, _time).RequireNoneAsync("a", messages.Add, Token);

        _time.Elapsed.ShouldBe(TimeSpan.FromSeconds(seconds));
        messages.ShouldHaveSingleItem().ShouldContain("node b");
    }

    [Theory]
    [InlineData(6, "a")]
    [InlineData(5, "b")]
    public async Task Neither_release_0_9_0_nor_the_earlier_server_of_this_node_delays_the_start(int level, string own)
    {
        await RegisterAsync(Old with { FeatureLevel = level });

        await new OldServerCheck(_metadata, _time).RequireNoneAsync(own, _ => { }, Token);

        _time.Delays.ShouldBeEmpty();
    }

    // Lets the check poll once, after the change.
    private async Task CheckWhileAsync(string? node, Func<Task> change)
    {
        var time = new ObservedTimeProvider(DateTimeOffset.UnixEpoch);
        var check = new OldServerCheck(_metadata, time).RequireNoneAsync(node, _ => { }, Token);
        await TestTimeout.UntilAsync(() => time.WaitingTimers > 0 || check.IsCompleted);
        await change();
        time.Advance(TimeSpan.FromSeconds(1));
        await check.WaitAsync(TestTimeout.Limit, Token);
    }

    private async Task<ServerRecord> RegisterAsync(ServerRecord server)
    {
        var start = new StartBoot
        {
            Time = TimeProvider.System.GetUtcNow(),
            Node = 0,
            RootHighestBoot = 0,
            Server = server,
        };
        return server with { Boot = await _metadata.ExecuteAsync(start, Token) };
    }

    private async Task BeatAsync(ServerRecord server) =>
        await _metadata.ExecuteAsync(
            new ReportServer
            {
                Time = TimeProvider.System.GetUtcNow(),
                Server = server with { Beat = server.Beat + 1 },
            },
            Token
        );
}
