using BleepStore.Maintenance.Presence;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Postgres;
using BleepStore.Metadata.Records;
using BleepStore.Provisioning.Restart;
using BleepStore.Provisioning.Startup;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Provisioning.Restart;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Provisioning.Store;

/// <summary>A whole server meets the heartbeats of release 0.8.0 in its database.</summary>
[Part(Parts.Services)]
public sealed class OldServerStartupTests : IAsyncDisposable
{
    private readonly RestartBed _bed = new();
    private readonly string _schema = SharedEngines.NewName("old");
    private ServerRecord _old = new()
    {
        Boot = 0,
        Name = "old",
        Beat = 2,
        FeatureLevel = 5,
    };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _bed.DisposeAsync();

    [Fact]
    public async Task A_refused_start_changes_nothing_and_succeeds_once_the_old_server_has_stopped()
    {
        await using var database = await OpenDatabaseAsync();
        await RegisterAsync(database);

        var start = _bed.StartAsync();
        await TestTimeout.UntilAsync(async () =>
        {
            _old = _old with { Beat = _old.Beat + 1 };
            await database.ExecuteAsync(
                new ReportServer { Time = TimeProvider.System.GetUtcNow(), Server = _old },
                Token
            );
            return start.IsCompleted;
        });

        (await Should.ThrowAsync<CommandException>(start)).Message.ShouldContain("runs a release before 0.9.0");
        (await database.ListServersAsync(Token)).Servers.ShouldHaveSingleItem().Boot.ShouldBe(_old.Boot);
        (await database.ListStoreKeysAsync(Token)).ShouldBeEmpty();
        (await database.FindBucketAsync("files", Token)).ShouldBeNull();

        await database.ExecuteAsync(
            new RemoveServer { Time = TimeProvider.System.GetUtcNow(), Boot = _old.Boot },
            Token
        );
        await _bed.StartAsync();
        await _bed.PutAsync();
        (await _bed.CanReadAsync()).ShouldBeTrue();
    }

    [Fact]
    public async Task The_restart_check_names_an_old_server_that_has_started_later()
    {
        await using var database = await OpenDatabaseAsync();
        await _bed.StartAsync();
        (await _bed.CheckAsync()).Result.ShouldBe(RestartReport.Ok);

        await RegisterAsync(database);
        await _bed.Server.Services.GetRequiredService<Heartbeat>().RefreshPeersAsync(Token);

        await TestTimeout.UntilAsync(async () => (await _bed.CheckAsync()).Result == RestartReport.Fails);
        (await _bed.CheckAsync()).Failures.ShouldHaveSingleItem().Message.ShouldContain("runs a release before 0.9.0");
    }

    private async Task<IMetadataStore> OpenDatabaseAsync()
    {
        var postgres = await SharedServers.GetPostgresAsync();
        _bed.Settings["metadata.engine"] = "postgres";
        _bed.Settings["metadata.postgres.connection_string"] = postgres.ConnectionString;
        _bed.Settings["metadata.postgres.schema"] = _schema;
        return SharedEngines.Open(await PostgresRowStore.OpenAsync(postgres.ConnectionString, _schema, Token));
    }

    private async Task RegisterAsync(IMetadataStore database)
    {
        var start = new StartBoot
        {
            Time = TimeProvider.System.GetUtcNow(),
            Node = 0,
            RootHighestBoot = 0,
            Server = _old,
        };
        _old = _old with { Boot = await database.ExecuteAsync(start, Token) };
    }
}
