using BleepStore.Events;
using BleepStore.Tests.Configuration;
using BleepStore.Tests.Events.Brokers;
using BleepStore.Tests.Support.Processes;
using NATS.Client.Core;
using NATS.Client.JetStream;
using NATS.Client.JetStream.Models;

namespace BleepStore.Tests.Events;

/// <summary>The sink for NATS.</summary>
[Part(Parts.Services)]
public sealed class NatsSinkTests(SharedBrokers brokers) : EventSinkContract(brokers)
{
    protected override string Kind => "nats";

    protected override string RefusedConnection => "the connection failed";

    protected override async Task<IBroker> StartBrokerAsync() => await NatsBroker.StartAsync(Token);

    protected override IReadOnlyDictionary<string, string> SettingsAt(int port, string password) =>
        new Dictionary<string, string> { ["url"] = $"nats://ann:{password}@127.0.0.1:{port}" };

    [Fact]
    public async Task A_resent_event_is_stored_once()
    {
        var broker = await GetBrokerAsync();
        await using var sink = Sinks.Create(Kind, broker.SettingsFor("again"));
        await sink.PublishAsync(Sinks.Message("evt_1", "photos/a", "{}"), Token);
        await sink.PublishAsync(Sinks.Message("evt_1", "photos/a", "{}"), Token);
        (await broker.ReadAsync("again", Token)).ShouldHaveSingleItem();
    }

    [Fact]
    public async Task An_existing_stream_that_covers_the_subjects_is_used()
    {
        var broker = await GetBrokerAsync();
        await using var first = Sinks.Create(Kind, broker.SettingsFor("there"));
        await first.PublishAsync(Sinks.Message("evt_1", "photos/a", "{}"), Token);
        await using var second = Sinks.Create(
            Kind,
            new Dictionary<string, string>(broker.SettingsFor("there")) { ["stream"] = "another" }
        );
        await second.PublishAsync(Sinks.Message("evt_2", "photos/a", "{}"), Token);
        (await broker.ReadAsync("there", Token)).Select(each => each.Id).ShouldBe(["evt_1", "evt_2"]);
    }

    [Fact]
    public async Task Events_are_delivered_over_mutual_TLS()
    {
        using var authority = new TestAuthority();
        await using var broker = await NatsBroker.StartAsync(
            Token,
            "--tlsverify",
            "--tlscert",
            authority.ServerCertificateFile,
            "--tlskey",
            authority.ServerKeyFile,
            "--tlscacert",
            authority.CaFile
        );
        var settings = authority.AddTo(
            new Dictionary<string, string> { ["url"] = broker.Url.Replace("nats:", "tls:", StringComparison.Ordinal) }
        );
        await using var sink = Sinks.Create(Kind, settings);
        await PublishUntilConfirmedAsync(sink, Sinks.Message("evt_1", "photos/a", "{}"));

        await using var anonymous = Sinks.Create(
            Kind,
            settings.Where(setting => setting.Key is "url" or "ca_file").ToDictionary()
        );
        await Should.ThrowAsync<EventSinkUnavailableException>(() =>
            anonymous.PublishAsync(Sinks.Message("evt_2", "photos/a", "{}"), Token)
        );
    }

    [Fact]
    public async Task Limits_are_applied_to_the_named_stream_only_and_a_full_stream_pauses_delivery()
    {
        var broker = (NatsBroker)await GetBrokerAsync();
        await using var first = Sinks.Create(
            Kind,
            new Dictionary<string, string>(broker.SettingsFor("limits")) { ["max_bytes"] = "100000" }
        );
        await first.PublishAsync(Sinks.Message("evt_1", "photos/a", "{}"), Token);
        await using var second = Sinks.Create(
            Kind,
            new Dictionary<string, string>(broker.SettingsFor("limits"))
            {
                ["max_age"] = "110000",
                ["max_messages"] = "2",
                ["discard"] = "new",
            }
        );
        await second.PublishAsync(Sinks.Message("evt_2", "photos/a", "{}"), Token);
        await using var other = Sinks.Create(
            Kind,
            new Dictionary<string, string>(broker.SettingsFor("limits"))
            {
                ["stream"] = "other",
                ["max_messages"] = "1",
            }
        );

        (
            await Should.ThrowAsync<EventSinkUnavailableException>(() =>
                second.PublishAsync(Sinks.Message("evt_3", "photos/a", "{}"), Token)
            )
        ).Message.ShouldContain("maximum messages");
        (
            await Should.ThrowAsync<EventSinkUnavailableException>(() =>
                other.PublishAsync(Sinks.Message("evt_3", "photos/a", "{}"), Token)
            )
        ).Message.ShouldContain("already captures");
        var stream = await ReadConfigurationAsync(broker, "limits");
        (stream.MaxBytes, stream.MaxMsgs, stream.MaxAge).ShouldBe((100_000, 2, TimeSpan.FromSeconds(110)));
    }

    [Fact]
    [RealDeadlines]
    public async Task A_stream_is_created_with_the_configured_replicas()
    {
        string[] routes = [.. Enumerable.Range(0, 3).Select(_ => $"nats://127.0.0.1:{TestPorts.Allocate()}")];
        Task<NatsBroker> StartAsync(int node) =>
            NatsBroker.StartAsync(
                Token,
                "--name",
                $"n{node}",
                "--cluster_name",
                "test",
                "--cluster",
                routes[node],
                "--routes",
                string.Join(',', routes)
            );
        await using NatsBroker first = await StartAsync(0),
            second = await StartAsync(1),
            third = await StartAsync(2);
        await using var sink = Sinks.Create(
            Kind,
            new Dictionary<string, string>
            {
                ["url"] = $"{first.Url},{second.Url}",
                ["replicas"] = "3",
                ["max_age"] = "60000",
            }
        );

        await PublishUntilConfirmedAsync(sink, Sinks.Message("evt_1", "photos/a", "{}"));

        (await ReadConfigurationAsync(third, "bleepstore")).NumReplicas.ShouldBe(3);
    }

    [Fact]
    public async Task A_stream_with_some_of_the_subjects_gets_those_and_the_other_events_are_rejected()
    {
        var broker = (NatsBroker)await GetBrokerAsync();
        await CreateStreamAsync(broker, "some", "some.object.>");
        await using var sink = Sinks.Create(Kind, broker.SettingsFor("some"));

        var error = await Should.ThrowAsync<EventRefusedException>(() =>
            sink.PublishAsync(Sinks.Message("evt_1", "photos", "{}", "bucket.created"), Token)
        );
        await sink.PublishAsync(Sinks.Message("evt_2", "photos/a", "{}"), Token);

        error.Message.ShouldContain("some.bucket.created");
        (await broker.ReadAsync("some", Token)).ShouldHaveSingleItem().Id.ShouldBe("evt_2");
    }

    [Fact]
    public async Task A_user_who_may_only_publish_needs_a_prepared_stream_and_no_stream_settings()
    {
        using var file = new TemporaryFile(DeclareUser("'bleepstore.>'"));
        await using var broker = await NatsBroker.StartAsync(Token, "--config", file.Path);
        await using var sink = Sinks.Create(Kind, AsUser(broker));
        await using var limited = Sinks.Create(
            Kind,
            new Dictionary<string, string>(AsUser(broker)) { ["max_messages"] = "9" }
        );
        var message = Sinks.Message("evt_1", "photos/a", "{}");

        var early = await Should.ThrowAsync<EventSinkUnavailableException>(() => sink.PublishAsync(message, Token));
        await CreateStreamAsync(broker, "bleepstore", "bleepstore.>");
        await sink.PublishAsync(message, Token);
        var unapplied = await Should.ThrowAsync<EventSinkUnavailableException>(() =>
            limited.PublishAsync(message, Token)
        );

        early.Message.ShouldContain("no available stream captures the subject bleepstore.object.created");
        unapplied.Message.ShouldMatch(@"'max_messages'.*\$JS\.API\.STREAM\.NAMES");
        (await broker.ReadAsync("bleepstore", Token)).ShouldHaveSingleItem();
    }

    [Fact]
    public async Task The_documented_permissions_suffice_to_create_and_update_the_stream()
    {
        using var file = new TemporaryFile(
            DeclareUser(
                "'bleepstore.>', '$JS.API.STREAM.NAMES', '$JS.API.STREAM.CREATE.bleepstore', "
                    + "'$JS.API.STREAM.INFO.bleepstore', '$JS.API.STREAM.UPDATE.bleepstore'"
            )
        );
        await using var broker = await NatsBroker.StartAsync(Token, "--config", file.Path);

        foreach (var limit in (string[])["8", "9"])
        {
            await using var sink = Sinks.Create(
                Kind,
                new Dictionary<string, string>(AsUser(broker)) { ["max_messages"] = limit }
            );
            await sink.PublishAsync(Sinks.Message("evt_" + limit, "photos/a", "{}"), Token);
        }

        (await ReadConfigurationAsync(broker, "bleepstore")).MaxMsgs.ShouldBe(9);
    }

    [Fact]
    [RealDeadlines]
    public async Task A_subject_that_the_user_may_not_publish_to_is_named()
    {
        using var file = new TemporaryFile(DeclareUser("'$JS.API.>'"));
        await using var broker = await NatsBroker.StartAsync(Token, "--config", file.Path);
        await using var sink = Sinks.Create(Kind, AsUser(broker));

        var error = await Should.ThrowAsync<EventSinkUnavailableException>(() =>
            sink.PublishAsync(Sinks.Message("evt_1", "photos/a", "{}"), Token)
        );

        error.Message.ShouldMatch("lacks a permission.*bleepstore.object.created");
    }

    // A client without credentials is the operator.
    private static string DeclareUser(string subjects) =>
        $$"""
            no_auth_user: operator
            authorization {
              users: [
                {user: operator, password: secret}
                {user: store, password: secret, permissions: {publish: [{{subjects}}], subscribe: ['_INBOX.>']} }
              ]
            }

            """;

    private static Dictionary<string, string> AsUser(NatsBroker broker) =>
        new() { ["url"] = broker.Url.Replace("//", "//store:secret@", StringComparison.Ordinal) };

    private static NatsConnection Connect(NatsBroker broker) =>
        new(
            new NatsOpts
            {
                Url = broker.Url,
                ConnectTimeout = TestTimeout.Limit,
                RequestTimeout = TestTimeout.Limit,
            }
        );

    private static async Task CreateStreamAsync(NatsBroker broker, string stream, string subjects)
    {
        await using var connection = Connect(broker);
        await new NatsJSContext(connection).CreateStreamAsync(new StreamConfig(stream, [subjects]), Token);
    }

    private static async Task<StreamConfig> ReadConfigurationAsync(NatsBroker broker, string stream)
    {
        await using var connection = Connect(broker);
        return (await new NatsJSContext(connection).GetStreamAsync(stream, cancellationToken: Token)).Info.Config;
    }
}
