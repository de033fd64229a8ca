using System.Net;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using BleepStore.Tests.Cluster;
using BleepStore.Tests.Faults.Crash;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Repository;
using BleepStore.Tests.Support.Servers;
using BleepStore.Tests.Transfer.Replication;

namespace BleepStore.Tests.Admin.Observability;

/// <summary>Checks the Prometheus alert rules and the Grafana dashboard with promtool and against a running server.</summary>
[Part(Parts.Processes)]
public sealed class AlertAndDashboardTests
{
    private static readonly string Rules = RepositoryFiles.Absolute("deploy/helm/bleepstore/monitoring/alerts.yaml");
    private static readonly string Dashboard = RepositoryFiles.Absolute(
        "deploy/helm/bleepstore/monitoring/dashboard.json"
    );

    // Each row is one input series of an alert, as 90 minutes of samples in promtool's notation.
    private static readonly (string Alert, string Metric, string Labels, string Healthy, string Failing)[] Scenarios =
    [
        ("Down", "up", "", "1x87 0 0 0", "0x90"),
        ("Restarting", "process_start_time_seconds", "", "1x80 2x9", "1+60x90"),
        ("Unhealthy", "bleepstore_health_check_status", "", "0x89 2", "2x90"),
        ("Degraded", "bleepstore_health_check_status", "", "0x85 1x4", "1x90"),
        ("HeldBack", "bleepstore_health_check_status", "check='storage_ownership'", "0x87 1 1 1", "1x90"),
        (
            "StatusError",
            "bleepstore_status_findings",
            "code='storage_full',level='error',check='none'",
            "0x85 1x4",
            "1x90"
        ),
        (
            "StatusError",
            "bleepstore_status_findings",
            "code='backup_failed',level='error',check='backup'",
            "1x90",
            "0x90"
        ),
        (
            "StatusWarning",
            "bleepstore_status_findings",
            "code='access_key_expiring',level='warning',check='none'",
            "0x60 1x29",
            "2x90"
        ),
        ("JobFailing", "bleepstore_job_degraded", "name='garbage_collection'", "0x85 1x4", "1x90"),
        ("HighErrorRate", "bleepstore_http_requests_total", "status='200'", "0+1000x90", "0+1000x90"),
        ("HighErrorRate", "bleepstore_http_requests_total", "status='501'", "0+100x90", "0x90"),
        ("HighErrorRate", "bleepstore_http_requests_total", "status='503'", "0+5x90", "0+20x90"),
        ("DiskFilling", "bleepstore_storage_free_bytes", "", "10000-1x90", "1000-1x90"),
        ("DiskFull", "bleepstore_http_requests_total", "status='200'", "0+1000x90", "0+1000x90"),
        ("DiskFull", "bleepstore_http_requests_total", "status='507'", "5x90", "0+1x90"),
        ("MetadataDiskLow", "bleepstore_metadata_disk_available_bytes", "instance='small'", "200x90", "50x90"),
        ("MetadataDiskLow", "bleepstore_metadata_disk_capacity_bytes", "instance='small'", "1000x90", "1000x90"),
        ("MetadataDiskLow", "bleepstore_metadata_disk_available_bytes", "instance='large'", "1e11x90", "1e11x90"),
        ("MetadataDiskLow", "bleepstore_metadata_disk_capacity_bytes", "instance='large'", "4e12x90", "4e12x90"),
        ("CertificateExpiring", "bleepstore_certificate_expiry_timestamp_seconds", "", "1300000x90", "1000000x90"),
        ("CertificateExpired", "bleepstore_certificate_expiry_timestamp_seconds", "", "1300000x90", "5000x90"),
        ("RestartWouldFail", "bleepstore_restart_check_failed", "step='root_key'", "0x87 1 1 1", "1x90"),
        (
            "VaultCredentialExpiring",
            "bleepstore_vault_credential_expiry_timestamp_seconds",
            "",
            "1300000x90",
            "1000000x90"
        ),
        ("CorruptData", "bleepstore_corrupt_blobs_total", "", "1x90", "0x80 1x9"),
        ("BackupFailed", "bleepstore_backup_last_run_failed", "", "0x90", "1x90"),
        ("BackupOverdue", "bleepstore_backup_age_seconds", "instance='leader'", "86400+60x90", "172800+60x90"),
        ("BackupOverdue", "bleepstore_backup_age_seconds", "target='weekly'", "900000+60x90", "900000+60x90"),
        ("BackupOverdue", "bleepstore_backup_interval_seconds", "target='weekly'", "604800x90", "604800x90"),
        ("BackupOverdue", "bleepstore_backup_age_seconds", "instance='former-leader'", "900000+60x90", "900000+60x90"),
        ("EventBacklog", "bleepstore_queue_pending", "instance='a'", "6000x90", "20000x90"),
        ("EventBacklog", "bleepstore_queue_pending", "instance='b'", "6000x90", "20000x90"),
        (
            "ReplicationBehind",
            "bleepstore_replication_recovery_point_timestamp_seconds",
            "bucket='a'",
            "0+55x90",
            "0+60x50 3000x39"
        ),
        ("TierUnavailable", "bleepstore_tier_available", "tier='cold'", "1x85 0x4", "0x90"),
        ("DeadLetters", "bleepstore_queue_dead_letter", "", "0x90", "1x90"),
        ("FileDescriptorsLow", "process_open_fds", "", "700x90", "900x90"),
        ("FileDescriptorsLow", "process_max_fds", "", "1024x90", "1024x90"),
        ("DiskOffline", "bleepstore_disk_online", "location='/a'", "1x87 0 0 0", "0x90"),
        ("DiskOffline", "bleepstore_disk_online", "location='/b'", "1x90", "1x90"),
        ("DiskReadOnly", "bleepstore_disk_read_only", "", "0x87 1 1 1", "1x90"),
        ("DiskErrors", "bleepstore_disk_errors_total", "type='read'", "3x90", "0x80 1x9"),
        ("DiskSpaceLow", "bleepstore_disk_available_bytes", "", "200x90", "50x90"),
        ("DiskSpaceLow", "bleepstore_disk_capacity_bytes", "", "1000x90", "1000x90"),
        ("ObjectsUnderReplicated", "bleepstore_pool_under_replicated_blobs", "", "0x80 5x9", "5x90"),
        ("ObjectsUnreadable", "bleepstore_pool_unreadable_blobs", "", "0x89 1", "1x90"),
        ("NoQuorum", "bleepstore_cluster_has_quorum", "", "1x89 0", "0x90"),
        ("NodeUnreachable", "bleepstore_cluster_members", "", "3x90", "3x90"),
        ("NodeUnreachable", "bleepstore_cluster_members_reachable", "", "3x87 2 2 2", "2x90"),
        ("MetadataLag", "bleepstore_cluster_metadata_lag", "", "20x90", "0+100x90"),
        ("UnderReplicated", "bleepstore_cluster_missing_replicas", "", "0x80 5x9", "0x90"),
        ("UnderReplicated", "bleepstore_cluster_corrupt_replicas", "", "0x90", "1x90"),
        ("ReplicaCorruption", "bleepstore_cluster_repaired_replicas_total", "reason='missing'", "0+1x90", "0x90"),
        ("ReplicaCorruption", "bleepstore_cluster_repaired_replicas_total", "reason='corrupt'", "0x90", "0x80 1x9"),
        ("DataLost", "bleepstore_cluster_lost_blobs", "", "0x90", "1x90"),
        ("ScrubOverdue", "bleepstore_cluster_scrub_age_seconds", "", "2700000+60x90", "4000000+60x90"),
    ];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Each_alert_fires_for_its_fault_and_not_for_a_healthy_store_or_another_job()
    {
        var alerts = Matches(await File.ReadAllTextAsync(Rules, Token), @"(?<=alert: BleepStore)\w+")
            .Union(Scenarios.Select(row => row.Alert))
            .Except(["Absent"]);
        var inputs = Scenarios.SelectMany(row =>
            new[]
            {
                (Job: "bleepstore-healthy", Values: row.Healthy),
                (Job: "bleepstore", Values: row.Failing),
                (Job: "other", Values: row.Failing),
            }.Select(input => ($"{row.Metric}{{job='{input.Job}-{row.Alert}',{row.Labels}}}", input.Values))
        );
        object[] tests =
        [
            Expect(inputs, alerts.Select(alert => $"{{alertname='BleepStore{alert}',job='bleepstore-{alert}'}}")),
            Expect([("up{job='other'}", "1x90")], ["{alertname='BleepStoreAbsent'}"]),
            Expect(Search("disks", isAdvancing: "1x90"), []),
            Expect(Search("backup", isAdvancing: "1x90"), ["{alertname='BleepStoreDegraded',job='bleepstore'}"]),
            Expect(
                Search("disks", isAdvancing: "1x60 0x29"),
                [
                    "{alertname='BleepStoreDegraded',job='bleepstore'}",
                    "{alertname='BleepStoreStatusError',job='bleepstore'}",
                ]
            ),
        ];

        await PromtoolAsync("test", new { rule_files = new[] { Rules }, tests });

        static (string Series, string Values)[] Search(string degraded, string isAdvancing) =>
            [
                ("up{job='bleepstore'}", "1x90"),
                ($"bleepstore_health_check_status{{job='bleepstore',check='{degraded}'}}", "1x90"),
                (
                    "bleepstore_status_findings{job='bleepstore',code='redundancy_unverified',level='error',check='none'}",
                    "1x90"
                ),
                ("bleepstore_pool_search_advancing{job='bleepstore'}", isAdvancing),
            ];

        static object Expect(IEnumerable<(string Series, string Values)> inputs, IEnumerable<string> firing) =>
            new
            {
                interval = "1m",
                input_series = inputs.Select(input => new { series = input.Series, values = input.Values }),
                promql_expr_test = new[]
                {
                    new
                    {
                        expr = "count by (alertname, job) (ALERTS{alertstate='firing'})",
                        eval_time = "90m",
                        exp_samples = firing.Select(labels => new { labels, value = 1 }),
                    },
                },
            };
    }

    [Fact]
    public async Task Every_dashboard_query_is_valid_PromQL()
    {
        var rules = QueriesOf(JsonNode.Parse(await File.ReadAllTextAsync(Dashboard, Token))!)
            .Select(
                (query, index) =>
                    new
                    {
                        record = $"query{index}",
                        expr = query.Replace("$__rate_interval", "5m", StringComparison.Ordinal),
                    }
            )
            .ToArray();

        rules.ShouldNotBeEmpty();
        await PromtoolAsync("check", new { groups = new[] { new { name = "dashboard", rules } } });
    }

    [Fact]
    public async Task The_server_exports_every_metric_and_label_that_the_rules_and_the_dashboard_use()
    {
        var text = await File.ReadAllTextAsync(Rules, Token) + await File.ReadAllTextAsync(Dashboard, Token);

        // The expiry of a Vault credential needs Vault, so RestartCheckTests covers it.
        var metrics = Matches(text, @"\b(bleepstore|process)_(?!vault_)\w+").Select(name => $@"\n{name}[ {{]");
        var labels = Matches(text, @"(?<=\{\{|\$labels\.|by \((\w+, )*)\w+|\w+(?=(=~?|!=)\\?"")")
            .Except(["job", "instance", "namespace"])
            .Select(name => $"[{{,]{name}=");
        var missing = metrics.Concat(labels).ToList();
        missing.ShouldNotBeEmpty();

        // Some series appear only in a cluster, after a backup, with a replication rule or a tier, or after an attempt to deliver an event.
        ThreeNodeCluster.RequireEtcd();
        using var backup = new TemporaryDirectory();
        await using var webhook = await TestServer.StartAsync(options => options.Set("server.buckets", "tier"));
        var settings = new Dictionary<string, string?>
        {
            ["BLEEPSTORE__METADATA__SQLITE__PATH"] = null,
            ["BLEEPSTORE__CLUSTER__ENABLED"] = "true",
            ["BLEEPSTORE__CLUSTER__NODE_ID"] = "a",
            ["BLEEPSTORE__CLUSTER__SECRET"] = new string('s', 32),
            ["BLEEPSTORE__CLUSTER__BIND_ADDR"] = "127.0.0.1",
            ["BLEEPSTORE__CLUSTER__ADVERTISE_ADDR"] = $"127.0.0.1:{TestPorts.Allocate(3)}",
            ["BLEEPSTORE__BACKUP__TARGET"] = backup.Path,
            ["BLEEPSTORE__BACKUP__INTERVAL"] = "1d",
            ["BLEEPSTORE__STORAGE__TIERS__0__NAME"] = "cold",
            ["BLEEPSTORE__STORAGE__TIERS__0__CLASSES"] = "GLACIER",
            ["BLEEPSTORE__STORAGE__TIERS__0__BACKEND"] = "aws",
            ["BLEEPSTORE__STORAGE__TIERS__0__AWS__BUCKET"] = "tier",
            ["BLEEPSTORE__STORAGE__TIERS__0__AWS__ENDPOINT_URL"] = webhook.Endpoint.AbsoluteUri,
            ["BLEEPSTORE__STORAGE__TIERS__0__AWS__ACCESS_KEY_ID"] = webhook.AccessKey,
            ["BLEEPSTORE__STORAGE__TIERS__0__AWS__SECRET_ACCESS_KEY"] = webhook.SecretKey,
            ["BLEEPSTORE__QUEUE__ENABLED"] = "true",
            ["BLEEPSTORE__QUEUE__BACKEND"] = "webhook",
            ["BLEEPSTORE__QUEUE__WEBHOOK__URL"] = webhook.Endpoint.AbsoluteUri,
            ["BLEEPSTORE__QUEUE__WEBHOOK__ALLOW_PRIVATE"] = "true",
        };
        await using var server = await ServerProcess.StartAsync(
            new ServerProcessOptions { Environment = settings },
            Token
        );
        using var client = new CrashClient { Endpoint = server.S3Url };
        await client.CreateBucketAsync(Token);
        await client.PutAsync("key", [1], Token);
        foreach (var bucket in (string[])["/source", "/copy"])
        {
            (await client.SendAsync("PUT", bucket, [], Token, ("x-amz-bucket-object-lock-enabled", "true"))).Expect(
                HttpStatusCode.OK
            );
        }

        var rules = Encoding.UTF8.GetBytes(ReplicationSource.Document(ReplicationSource.Rule()));
        (await client.SendAsync("PUT", "/source?replication", rules, Token)).Expect(HttpStatusCode.OK);

        using var http = new HttpClient { BaseAddress = server.S3Url };
        var failure = await Record.ExceptionAsync(() =>
            TestTimeout.UntilAsync(async () =>
            {
                var scrape = await http.GetStringAsync("/metrics", Token);
                missing.RemoveAll(pattern => Matches(scrape, pattern).Any());
                return missing.Count == 0;
            })
        );
        missing.ShouldBeEmpty(failure?.Message);
    }

    private static IEnumerable<string> Matches(string text, string pattern) =>
        Regex
            .Matches(text, pattern, RegexOptions.ExplicitCapture, TestTimeout.Limit)
            .Select(match => match.Value)
            .Distinct();

    private static IEnumerable<string> QueriesOf(JsonNode panel) =>
        panel["panels"]?.AsArray().SelectMany(child => QueriesOf(child!))
        ?? panel["targets"]!.AsArray().Select(target => (string)target!["expr"]!);

    private static async Task PromtoolAsync(string verb, object document)
    {
        TestRequirement.Program("promtool", "Debian's prometheus");
        using var directory = new TemporaryDirectory();
        var file = Path.Join(directory.Path, "input.yaml");
        await File.WriteAllTextAsync(file, JsonSerializer.Serialize(document), Token);
        await ToolProcess.RunSuccessfullyAsync(new ToolCommand("promtool", verb, "rules", file), Token);
    }
}
