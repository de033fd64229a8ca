using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Maintenance.Background;
using BleepStore.Maintenance.Presence;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Shared;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.Storage;
using BleepStore.Tests.Configuration;
using BleepStore.Tests.Metadata;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Tests.Maintenance.Presence;

/// <summary>Servers compare their settings and share the leader's jobs, with heartbeats that the tests send by hand.</summary>
public sealed class AgreementTests : StoreTest<ObservedEngine>
{
    private const string Ldap =
        "auth: {ldap: {servers: 'ldaps://a', bind_dn: cn=a, user_base_dn: dc=a, user_filter: '(uid=%s)', bind_password: hunter2}}";
    private const string Hook = "{name: hook, type: webhook, url: 'https://example.com/hunter2'}";
    private const string Other = "{name: other, type: webhook, url: 'https://example.com/other'}";
    private const string Key = "material: aHVudGVyMmh1bnRlcjJodW50ZXIyaHVudGVyMjAwMDA=";
    private const string OtherKey = "material: AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA=";
    private const string Tier = "storage: {tiers: [{name: cold, backend: aws, aws: {bucket: cold}, classes: GLACIER}]}";
    private const string Minio = "server: {compatibility: minio}";

    private readonly FakeTimeProvider _time = new();
    private readonly RootKey _key = RootKey.Generate();
    private readonly List<Server> _running = [];

    [Theory]
    [InlineData("", Minio, "server.compatibility")]
    [InlineData(
        "",
        Ldap,
        "auth.ldap.bind_dn auth.ldap.bind_password auth.ldap.servers auth.ldap.user_base_dn auth.ldap.user_filter"
    )]
    [InlineData("", Tier, "storage.delete_grace_period storage.tiers")]
    [InlineData(
        Tier,
        "storage: {tiers: [{name: COLD, backend: aws, aws: {bucket: cold}, classes: GLACIER_IR}]}",
        "storage.tiers.classes"
    )]
    [InlineData("", $"queue: {{targets: [{Hook}]}}", "queue.targets")]
    [InlineData(
        $"queue: {{targets: [{Hook}]}}",
        "queue: {targets: [{name: hook, type: webhook, url: 'https://example.com/'}]}",
        "queue.targets.url"
    )]
    [InlineData($"queue: {{targets: [{Hook}, {Other}]}}", $"queue: {{targets: [{Other}, {Hook}]}}", "")]
    [InlineData(
        $"encryption: {{kms: {{keys: [{{id: a, {Key}}}]}}}}",
        $"encryption: {{kms: {{keys: [{{id: a, {OtherKey}}}]}}}}",
        "encryption.kms.keys.material"
    )]
    [InlineData("", "server: {port: 1, region: us-east-1}\nlogging: {level: debug}\nlimits: {upload_lease: 168h}", "")]
    [InlineData("", "server: {domains: [s3.example.com]}", "server.domains")]
    [InlineData("server: {domains: [a.example, b.example]}", "server: {domains: [b.example, a.example]}", "")]
    [InlineData("", "server: {trusted_proxies: [10.0.0.1]}", "server.trusted_proxies")]
    [InlineData("", "limits: {accounts: [{id: ann, requests_per_second: 5}]}", "limits.accounts")]
    [InlineData(
        "queue: {targets: [{name: a, type: kafka}]}",
        "queue: {targets: [{name: a, type: kafka, properties: {linger.ms: 1}}]}",
        "queue.targets.properties"
    )]
    [InlineData("", "data: elsewhere\nstorage: {min_free: 1GiB}\nconsole: {url: 'https://b.example'}", "")]
    [InlineData("", "server: {buckets: [photos]}\nauth: {users: [{access_key: ann, secret_key: ann-secret}]}", "")]
    public void Names_the_settings_that_must_match(string first, string second, string expected)
    {
        var (own, other) = (SettingHashes.Compute(Select(first), _key), SettingHashes.Compute(Select(second), _key));

        string.Join(' ', own.ListDifferences(other.Text)).ShouldBe(expected);
        own.DiffersFrom(other.Stamp).ShouldBe(expected.Length > 0);
    }

    [Fact]
    public void A_new_setting_is_compared_unless_only_one_release_knows_it()
    {
        var known = Load("").Effective;

        SettingHashes Compute(string value, string release) =>
            SettingHashes.Compute(
                SharedSettings.Select(known.Add(new("future.list.0.field", value, null, false))),
                _key,
                release
            );

        Compute("a", "9.0").ListDifferences(Compute("b", "9.1").Text).ShouldBe(["future.list.field"]);
        var current = SettingHashes.Compute(SharedSettings.Select(known), _key);
        current.ListDifferences(Compute("a", "9.0").Text).ShouldBeEmpty();
        Compute("a", "9.0").ListDifferences(current.Text).ShouldBeEmpty();
    }

    [Fact]
    public void The_values_that_earlier_releases_compare_keep_their_form()
    {
        var values = Select(
            $"""
            {Ldap}
            {Tier}
            queue: {"{"}targets: [{Other}, {Hook}]{"}"}
            """
        );

        values["auth.ldap.bind_password"].ShouldBe("hunter2");
        values["auth.ldap.mappings"].ShouldBe("");
        values["queue.targets"].ShouldBe("hook\nother");
        values["queue.targets.url"].ShouldBe("hook=https://example.com/hunter2\nother=https://example.com/other");
        values["storage.tiers.classes"].ShouldBe("cold=glacier");
        values["storage.tiers.aws.bucket"].ShouldBe("cold=cold");
        values["encryption.kms.keys.0.id"].ShouldBe("");
    }

    [Fact]
    public async Task A_rotated_secret_is_a_difference_only_while_the_files_differ()
    {
        using var files = new TemporaryDirectory();
        await File.WriteAllTextAsync(files.Join("a"), "the-first-admin-token", Cancellation);
        await File.WriteAllTextAsync(files.Join("b"), "the-second-admin-token", Cancellation);
        await using var running = await StartAsync("a", $"server: {{admin_token_file: '{files.Join("a")}'}}");
        await using var restarted = await StartAsync("b", $"server: {{admin_token_file: '{files.Join("b")}'}}");
        await RunAsync(TimeSpan.FromSeconds(9));
        running.Settings.ListFindings().ShouldHaveSingleItem().Message.ShouldContain("node b: server.admin_token.");

        File.Copy(files.Join("b"), files.Join("a"), overwrite: true);
        await RunAsync(TimeSpan.FromSeconds(9));

        _running.ShouldAllBe(server => !server.Settings.ListFindings().Any());
    }

    [Fact]
    public void Every_hash_depends_on_the_root_key_and_other_keys_or_releases_are_not_compared()
    {
        var (own, other) = (
            SettingHashes.Compute(Select(Ldap), _key),
            SettingHashes.Compute(Select(Ldap), RootKey.Parse(new string('1', 64), "test"))
        );

        own.Text.ShouldNotContain("hunter2");
        own.Text.Split(' ').Intersect(other.Text.Split(' ')).ShouldBeEmpty();
        own.DiffersFrom(other.Stamp + (1L << 50)).ShouldBeFalse();
        own.DiffersFrom(new ServerRecord { Boot = 1 }.SettingsStamp).ShouldBeFalse();
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_difference_degrades_every_server_once_the_rollout_has_ended_and_clears_with_its_cause()
    {
        await using var first = await StartAsync("a");
        await using var odd = await StartAsync("b", Minio);
        await RunAsync(RolloutWatch.QuietTime - TimeSpan.FromMinutes(1));
        await using var third = await StartAsync("c");
        await RunAsync(RolloutWatch.QuietTime - TimeSpan.FromMinutes(1));

        _running.ShouldAllBe(server => server.Settings.FindProblem() == null);
        first.Settings.ListFindings().ShouldHaveSingleItem().Message.ShouldContain("node b: server.compatibility.");

        await RunAsync(TimeSpan.FromSeconds(70));
        third.Settings.FindProblem().ShouldNotBeNull().ShouldContain("node b: server.compatibility.");
        odd.Settings.FindProblem().ShouldNotBeNull().ShouldContain("node a, node c: server.compatibility.");
        (await ReadAsync(first)).Count(server => server.SettingHashes is not null).ShouldBe(2);

        await StopAsync(odd);
        await RunAsync(TimeSpan.FromSeconds(6));
        (first.Settings.FindProblem(), first.Settings.ListFindings().Count()).ShouldBe((null, 0));
        (await ReadAsync(first)).ShouldAllBe(server => server.SettingHashes == null);
    }

    [Fact]
    public void Servers_that_keep_starting_hide_a_difference_for_an_hour_at_most()
    {
        var rollout = new RolloutWatch(_time);
        for (var minute = 0u; minute <= 60; minute++)
        {
            rollout.Observe([new ServerRecord { Boot = minute }], differs: true).ShouldBe(minute == 60);
            _time.Advance(TimeSpan.FromMinutes(1));
        }
    }

    [Fact]
    public async Task Every_server_reports_the_last_pass_of_the_leader_also_after_a_takeover()
    {
        await using var leader = await StartAsync("a");
        await using var next = await StartAsync("b");
        using var failing = leader.Track("repair");
        using var waiting = next.Track("repair");
        failing.Fail("No space");
        await RunAsync(JobState.FailingTime);
        failing.Fail("No space");
        await RunAsync(TimeSpan.FromSeconds(6));

        var seen = next.Jobs.List().Single();
        (seen.Health, seen.LastError, seen.ConsecutiveFailures, seen.Server).ShouldBe(
            (JobHealth.Failing, "No space", 2, "node a")
        );
        new JobsCondition(next.Jobs).FindProblem().ShouldNotBeNull().ShouldContain("repair");

        await StopAsync(leader);
        await RunAsync(TimeSpan.FromMinutes(1));
        waiting.End(hasMore: true);
        (next.Heartbeat.IsLeader, next.Jobs.List().Single().Health).ShouldBe((true, JobHealth.Failing));
        waiting.End();
        next.Jobs.List().Single().Health.ShouldBe(JobHealth.Ok);
    }

    [Fact]
    public async Task A_job_that_the_leader_lacks_is_unattended_at_once_and_failing_after_the_rollout()
    {
        await using var leader = await StartAsync("a");
        await using var other = await StartAsync("b");
        using var collection = leader.Track("garbage_collection");
        using var sync = other.Track(DirectorySync.JobName);

        await RunAsync(TimeSpan.FromSeconds(6));
        (other.Jobs.List()[0].IsUnattended, other.Jobs.List()[0].IsDegraded).ShouldBe((true, false));
        await RunAsync(RolloutWatch.QuietTime);
        other.Jobs.List()[0].IsDegraded.ShouldBeTrue();
        other.Jobs.List()[0].LastError.ShouldNotBeNull().ShouldContain("node a");
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_leader_that_reports_no_settings_or_jobs_raises_no_alarm()
    {
        await using var leader = await StartAsync("a", reportsNothing: true);
        await using var other = await StartAsync("b", Ldap);
        using var sync = other.Track(DirectorySync.JobName);

        await RunAsync(RolloutWatch.QuietTime + TimeSpan.FromSeconds(30));

        (other.Settings.FindProblem(), other.Settings.ListFindings().Count()).ShouldBe((null, 0));
        (other.Jobs.List().Single().Health, other.Jobs.List().Single().IsUnattended).ShouldBe(
            (JobHealth.Standby, false)
        );
    }

    [Fact]
    public async Task A_server_that_no_longer_sees_the_leader_stops_reporting_its_jobs_as_healthy()
    {
        await using var leader = await StartAsync("a");
        await using var other = await StartAsync("b");
        using var running = leader.Track("repair");
        using var waiting = other.Track("repair");
        running.End();
        await RunAsync(TimeSpan.FromSeconds(6));
        other.Jobs.List().Single().Health.ShouldBe(JobHealth.Ok);

        _time.Advance(TimeSpan.FromMinutes(1));

        other.Jobs.List().Single().Health.ShouldBe(JobHealth.Standby);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task Fewer_than_a_tenth_of_an_idle_leaders_heartbeats_carry_its_jobs()
    {
        await using var leader = await StartAsync("a");
        await using var other = await StartAsync("b");
        using var job = leader.Track("garbage_collection");
        await RunAsync(TimeSpan.FromSeconds(30));

        var reports = 0;
        for (var beat = 0; beat < 80; beat++)
        {
            job.End();
            await RunAsync(TimeSpan.FromSeconds(3));
            reports += (await ReadAsync(other)).Count(server => server.Jobs is not null);
        }

        reports.ShouldBeInRange(1, 7);
        other
            .Jobs.List()
            .Single()
            .LastSuccess.ShouldNotBeNull()
            .ShouldBeGreaterThanOrEqualTo(_time.GetUtcNow().AddMinutes(-2));
    }

    private static Dictionary<string, string> Select(string yaml) => SharedSettings.Select(Load(yaml).Effective);

    private static BleepStoreOptions Load(string yaml)
    {
        using var file = new TemporaryFile(yaml);
        return ConfigurationLoader.Load(
            file.Path,
            new Dictionary<string, string>(),
            new Dictionary<string, SourcedValue>()
        );
    }

    private static async Task<ServerRecord[]> ReadAsync(Server server) =>
        [.. (await server.Store.ListServersAsync(Cancellation)).Servers];

    private async Task RunAsync(TimeSpan duration)
    {
        for (var end = _time.GetUtcNow() + duration; _time.GetUtcNow() < end; )
        {
            _time.Advance(TimeSpan.FromSeconds(3));
            foreach (var server in _running)
            {
                await server.Heartbeat.SendHeartbeatAsync(Cancellation);
            }
        }
    }

    private async Task StopAsync(Server server)
    {
        _running.Remove(server);
        await server.Heartbeat.StopAsync(Cancellation);
    }

    private async Task<Server> StartAsync(string node, string yaml = "", bool reportsNothing = false)
    {
        _time.Advance(TimeSpan.FromTicks(1));
        var store = Engine.Open(new SharedStoreOptions { Time = _time });
        var start = new StartBoot
        {
            Time = _time.GetUtcNow(),
            Node = 0,
            RootHighestBoot = 0,
            Server = new ServerRecord
            {
                Boot = 0,
                Beat = 1,
                Node = node,
            },
        };
        var boot = new NodeBoot(0, await store.ExecuteAsync(start, Cancellation)) { ClusterNode = node };
        var runner = new JobRunner(_time);
        var jobs = new StoreJobs(runner);
        var settings = new SettingsAgreement(
            SharedSettings.Follow(Load(yaml)),
            _key,
            _time,
            NullLogger<SettingsAgreement>.Instance
        );
        IHeartbeatPart[] parts = reportsNothing ? [] : [jobs, settings];
        var rejoiner = new Rejoiner(store, boot, new BlobIdSource(0, boot.Boot), _time);
        var heartbeat = new Heartbeat(
            store,
            new ReaderRegistry(),
            boot,
            rejoiner,
            _time,
            NullLogger<Heartbeat>.Instance,
            parts: parts
        );
        await heartbeat.SendHeartbeatAsync(Cancellation);
        _running.Add(new Server(store, heartbeat, runner, jobs, settings));
        return _running[^1];
    }

    private sealed record Server(
        IMetadataStore Store,
        Heartbeat Heartbeat,
        JobRunner Runner,
        StoreJobs Jobs,
        SettingsAgreement Settings
    ) : IAsyncDisposable
    {
        public JobState Track(string name)
        {
            var state = Runner.Track(name);
            state.Job = Job.Every(name, TimeSpan.FromMinutes(1), () => { }) with { Leadership = Heartbeat };
            return state;
        }

        public ValueTask DisposeAsync()
        {
            Heartbeat.Dispose();
            return Store.DisposeAsync();
        }
    }
}
