using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;
using BleepStore.Tests.Minio;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Provisioning.Store;

/// <summary>A server does not start if the store or its place shows a mistake, and <c>config check</c> gives the same verdict.</summary>
public sealed class StartupRefusalTests : IDisposable
{
    private const string Deny =
        "{Effect: Deny, Principal: '*', Action: 's3:DeleteObject', Resource: 'arn:aws:s3:::files/*'}";
    private const string Allow =
        "{Effect: Allow, Principal: '*', Action: 's3:GetObject', Resource: 'arn:aws:s3:::files/*'}";

    private readonly TemporaryDirectory _directory = new();
    private readonly Lazy<string> _address = new(() => $"127.0.0.1:{TestPorts.Allocate(3)}");

    private string Data => _directory.Join("data");

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task A_store_does_not_start_without_its_file_until_an_empty_file_confirms_the_removal()
    {
        await RunAsync("encryption: {default: sse-s3}");

        var error = await Should.ThrowAsync<ConfigurationException>(() => RunAsync(yaml: null));
        var checkError = await Should.ThrowAsync<ConfigurationException>(() => CheckAsync(yaml: null));
        await RunAsync(yaml: null, options => options.Set("server.read_only", "true"));
        await RunAsync("");
        await RunAsync(yaml: null);

        error.Message.ShouldContain("bleepstore.yaml: encryption.default.");
        checkError.Message.ShouldBe(error.Message);
    }

    [Fact]
    public async Task A_file_whose_settings_have_moved_to_another_source_is_not_missed()
    {
        await RunAsync("encryption: {default: sse-s3}");

        await Should.NotThrowAsync(() => RunAsync(yaml: null, options => options.Set("encryption.default", "sse-s3")));
    }

    [Fact]
    public async Task The_check_names_what_it_cannot_decide_while_the_server_runs()
    {
        await using var server = await StartAsync(yaml: null);

        (await CheckAsync("server: {compatibility: minio}")).ShouldHaveSingleItem().ShouldContain("server.public_acls");
    }

    [Theory]
    [InlineData("server: {buckets: [{name: files, versioning: true}]}", "declared buckets")]
    [InlineData(
        "cluster: {enabled: true, secret: 0123456789abcdef0123456789abcdef, node_id: a, advertise_addr: 'a:1'}",
        "BLEEPSTORE_NEW_CLUSTER=true"
    )]
    public async Task The_check_names_what_it_cannot_decide_before_the_first_start(string yaml, string check) =>
        (await CheckAsync(yaml)).ShouldHaveSingleItem().ShouldContain(check);

    [Theory]
    [InlineData("encryption: sse-s3", "encryption")]
    [InlineData("policy: {Version: '2012-10-17', Statement: [" + Deny + "]}", "policy")]
    [InlineData("policy: {Version: '2012-10-17', Statement: [" + Allow + "]}", null)]
    public async Task A_protection_for_the_bucket_of_another_account_is_an_error(string setting, string? rejected)
    {
        const string Tenant = "auth: {users: [{access_key: tenant, secret_key: tenant-secret}]}\n";
        await using (var server = await StartAsync(Tenant))
        {
            await server.SendAsync("PUT", "/files", signer: new TestSigner("tenant", "tenant-secret", server.Region));
        }

        var yaml = $"{Tenant}server: {{buckets: [{{name: files, {setting} }}]}}";
        var checkError = await Record.ExceptionAsync(() => CheckAsync(yaml));
        var error = await Record.ExceptionAsync(() => RunAsync(yaml));

        (error?.Message.Split(' ')[0]).ShouldBe(rejected is null ? null : "server.buckets.0." + rejected);
        (checkError?.Message).ShouldBe(error?.Message);
    }

    [Fact]
    public async Task A_skipped_policy_is_an_error_only_if_the_bucket_would_lack_its_Deny()
    {
        await RunAsync(Declare(Allow + ", " + Deny));
        await RunAsync(Declare(Allow + ", " + Deny));

        var stricter = Declare(Allow + ", " + Deny.Replace("Delete", "Put", StringComparison.Ordinal));
        (await Should.ThrowAsync<ConfigurationException>(() => RunAsync(stricter))).Message.ShouldContain(
            "Deny statements"
        );

        static string Declare(string statements) =>
            $"server: {{buckets: [{{name: files, public_access_block: true, policy: {{Version: '2012-10-17', Statement: [{statements}]}} }}]}}";
    }

    [Theory]
    [InlineData("EventBridgeConfiguration: {}", "events to EventBridge")]
    [InlineData(
        "QueueConfigurations: [{QueueArn: 'arn:aws:sqs:us-east-1:000000000000:hook', Events: ['s3:IntelligentTiering']}]",
        "s3:IntelligentTiering"
    )]
    public async Task A_declared_notification_that_is_never_sent_is_an_error(string rules, string unsent)
    {
        const string Target =
            "queue: {targets: [{name: hook, type: webhook, url: 'http://127.0.0.1:1/', allow_private: true}]}\n";
        var yaml = Target + "server: {buckets: [{name: files, notifications: {" + rules + "}}]}";

        var error = await Should.ThrowAsync<ConfigurationException>(() => RunAsync(yaml));

        error.Message.ShouldContain("never sends " + unsent);
    }

    [Theory]
    [InlineData("{}", ", Account: '111122223333'", "does not own the destination bucket copy")]
    [InlineData("{Tag: {Key: a, Value: b}}, DeleteReplication: {Status: Disabled}", "", "no delete marker has")]
    public async Task A_declared_replication_element_without_effect_is_an_error(
        string filter,
        string account,
        string expected
    )
    {
        var yaml =
            "server: {buckets: [{name: copy, versioning: true}, {name: files, versioning: true, replication: [{Status: Enabled, "
            + $"Filter: {filter}, DeleteMarkerReplication: {{Status: Enabled}}, Destination: {{Bucket: 'arn:aws:s3:::copy'{account} }} }}]}}]}}";

        var error = await Should.ThrowAsync<ConfigurationException>(() => RunAsync(yaml));

        error.Message.ShouldContain(expected);
    }

    [Fact]
    public void No_store_is_created_on_an_unmounted_drive_unless_a_file_allows_it()
    {
        var options = Load(yaml: null);

        Should
            .Throw<CommandException>(() => NewStoreChecks.RequireMounts(options, _ => "absent."))
            .Message.ShouldContain("new-disk");
        Directory.CreateDirectory(Data);
        File.WriteAllText(Path.Join(Data, "new-disk"), "");
        Should.NotThrow(() => NewStoreChecks.RequireMounts(options, _ => "absent."));
    }

    [Theory]
    [InlineData("nfs4", false, true)]
    [InlineData("cifs", false, true)]
    [InlineData("nfs4", true, false)]
    [InlineData("9p", false, false)]
    [InlineData("ext4", false, false)]
    public void No_store_is_created_on_NFS_or_SMB_unless_a_setting_accepts_the_risk(
        string kind,
        bool isAccepted,
        bool isRejected
    )
    {
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Only Linux has a mount table.");
        var options = Load($"metadata: {{allow_network_file_system: {isAccepted}}}");

        var error = Record.Exception(() =>
            NewStoreChecks.RequireLocalMetadata(options, [$"1 0 0:1 / / rw - {kind} source rw"])
        );

        (error is CommandException { ExitCode: ExitCodes.Usage }).ShouldBe(isRejected);
    }

    [Fact]
    [Part(Parts.Cluster)]
    public async Task A_node_without_peers_creates_a_store_only_on_request()
    {
        var error = await Should.ThrowAsync<CommandException>(() => RunNodeAsync(isRequested: false));
        await RunNodeAsync(isRequested: true);
        await RunNodeAsync(isRequested: false);

        error.ExitCode.ShouldBe(ExitCodes.Usage);
        error.Message.ShouldContain("BLEEPSTORE_NEW_CLUSTER=true");

        Task RunNodeAsync(bool isRequested) =>
            RunNodeWithAsync(options =>
                options.Variables[EnvironmentSettings.NewClusterVariable] = isRequested ? "true" : ""
            );
    }

    [Fact]
    [Part(Parts.Cluster)]
    public async Task A_cluster_that_an_empty_variable_left_on_its_key_file_opens_without_that_variable()
    {
        await RunNodeWithAsync(options => options.Set("encryption.root_key_file", Path.Join(Data, "root.key")));

        await Should.NotThrowAsync(() => RunNodeWithAsync(static _ => { }));
    }

    private Task RunNodeWithAsync(Action<TestServerOptions> configure)
    {
        TestRequirement.Program("etcd", "the etcd-server");
        Directory.CreateDirectory(Data);
        return RunAsync(yaml: null, options =>
        {
            options
                .Set("metadata.engine", "raft")
                .Set("cluster.data_dir", Path.Join(Data, "cluster"))
                .Set("cluster.secret", new string('s', 32))
                .Set("cluster.node_id", "a")
                .Set("cluster.bind_addr", "127.0.0.1")
                .Set("cluster.advertise_addr", _address.Value);
            configure(options);
        });
    }

    private string? Write(string? yaml)
    {
        if (yaml is null)
        {
            return null;
        }

        File.WriteAllText(_directory.Join("bleepstore.yaml"), yaml);
        return _directory.Join("bleepstore.yaml");
    }

    private BleepStoreOptions Load(string? yaml) =>
        ConfigurationLoader.Load(
            Write(yaml),
            new Dictionary<string, string>(),
            new Dictionary<string, SourcedValue> { ["data"] = new(Data, "test") }
        );

    private Task<string[]> CheckAsync(string? yaml) =>
        StoredSettingsCheck.RunAsync(
            Load(yaml),
            new Dictionary<string, string>(),
            TestContext.Current.CancellationToken
        );

    private Task<TestServer> StartAsync(string? yaml, Action<TestServerOptions>? configure = null) =>
        TestServer.StartAsync(options =>
        {
            options.DataDirectory = Data;
            options.ConfigFile = Write(yaml);
            configure?.Invoke(options);
        });

    private async Task RunAsync(string? yaml, Action<TestServerOptions>? configure = null)
    {
        await using var server = await StartAsync(yaml, configure);
    }
}
