using System.Text.Json.Nodes;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Tests.Configuration;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Repository;

namespace BleepStore.Tests.Deployment.Kubernetes;

/// <summary>Renders the chart without installing it. The API server is never started.</summary>
public sealed class HelmValuesTests(KubernetesApi api) : IClassFixture<KubernetesApi>
{
    // Helm reports all schema errors together, and the chart does the same with its own rules, so each case holds several mistakes.
    [Theory]
    [Part(Parts.Processes)]
    [InlineData(
        """
            mode: distributed
            persistance: {size: 1Gi}
            cluster: {replicas: 2}
            config: {sever: {region: eu-west-1}, server: {tls: true}}
            resources: {limit: {memory: 1Gi}}
            extraEnv: [{name: PASSWORD, value: 12345678}]
            users: [{name: app, secretKey: visible, buckets: {photos: all}}]
            buckets: [{name: photos, versionning: true}]
            networkPolicy: {consoleFrom: [{}]}
            """,
        "'/mode'",
        "'persistance' not allowed",
        "/cluster/replicas",
        "'sever' not allowed",
        "/config/server/tls",
        "'limit' not allowed",
        "want string",
        "'secretKey' not allowed",
        "'existingSecret'",
        "/users/0/buckets/photos",
        "'versionning' not allowed",
        "/networkPolicy/consoleFrom/0"
    )]
    [InlineData(
        """
            fullnameOverride: 3d-assets
            image: {repository: 'registry.example:5000/bleepstore:1.0'}
            cluster: {replicas: 5, postgres: {existingSecret: db}}
            stateless: {postgres: {existingSecret: db}}
            config: {data: /tmp, auth: {secret_key: visible}, server: {host: 127.0.0.1}}
            ingress: {s3: {host: a.example}, console: {host: a.example}}
            monitoring: {prometheusRule: {enabled: true}}
            backup: {s3: {endpoint: "https://b.example"}}
            """,
        "must start with a letter",
        "Set image.tag",
        "cluster.replicas has no effect",
        "cluster.postgres has no effect",
        "install with mode: stateless",
        "Remove config.data",
        "Remove config.auth.secret_key",
        "Remove config.server.host",
        "must differ",
        "requires monitoring.serviceMonitor",
        "require backup.s3.url",
        "requires backup.s3.existingSecret"
    )]
    [InlineData(
        """
            auth: {existingSecret: own}
            monitoring: {serviceMonitor: {enabled: true}}
            config: {encryption: {root_key_file: /mnt/root.key}}
            backup: {interval: 6h}
            """,
        "requires auth.metricsTokenKey",
        "Remove config.encryption.root_key_file",
        "backup.interval requires"
    )]
    [InlineData(
        """
            mode: cluster
            cluster: {replicas: 8}
            persistence: {existingClaim: shared, drives: {count: 2}}
            config: {storage: {disks: [/mnt/a]}}
            ports: {console: 9102}
            ingress: {s3: {host: a.example}}
            httpRoute: {console: {host: a.example}}
            tls: {existingSecret: own, certManager: {issuerRef: {name: ca}}}
            backup: {existingClaim: backups, s3: {url: "s3://backups"}}
            users: [{name: app, existingSecret: a}, {name: App, existingSecret: a}]
            """,
        "requires cluster.postgres",
        "requires single mode",
        "either persistence.drives or",
        "must not overlap",
        "must differ",
        "parentRefs together",
        "only one of tls.",
        "only one of backup.",
        "lists App twice",
        "same access key as app"
    )]
    [InlineData(
        """
            mode: cluster
            cluster: {postgres: {existingSecret: db}}
            config: {storage: {backend: aws}}
            backup: {s3: {url: "s3://backups", existingSecret: backup}}
            """,
        "Remove config.storage.backend",
        "would also apply to the storage backend"
    )]
    [InlineData(
        "{mode: stateless, persistence: {drives: {count: 4}}}",
        "requires stateless.postgres.existingSecret",
        "Set config.storage.backend",
        "persistence.drives requires"
    )]
    [InlineData(
        """
            buckets:
              - 0123
              - name: logs
                tags: {archived: no}
                lifecycle: [{Filter: {Prefix: 2024.10}}]
                policy: {Statement: [{Condition: {StringEquals: {team: 0123}}}]}
            users: [{name: app, existingSecret: a, groups: [1.10]}]
            config:
              auth: {oidc: {providers: [{client_ids: [0123]}]}, roles: [{tags: {site: no}}]}
              storage: {tiers: [{aws: {prefix: 2024.10}}]}
            """,
        "'/buckets/0'",
        "/tags/archived",
        "/Filter/Prefix",
        "/StringEquals/team",
        "/users/0/groups/0",
        "/client_ids/0",
        "/tags/site",
        "/aws/prefix"
    )]
    [InlineData("image: {tag: 0.8.0}", "0.9.0 or later")]
    public async Task Invalid_values_are_rejected(string values, params string[] messages)
    {
        var error = await Assert.ThrowsAsync<ToolFailedException>(() =>
            api.HelmAsync(values, "template", HelmRelease.Chart, "--values=-")
        );

        messages
            .Where(message => !error.Message.Contains(message, StringComparison.Ordinal))
            .ShouldBeEmpty(error.Message);
    }

    [Theory]
    [Part(Parts.Processes)]
    [InlineData("mode: cluster", "type: RollingUpdate", "subPath:")]
    [InlineData("{mode: cluster, cluster: {updateStrategy: OnDelete}}", "type: OnDelete", "partition:")]
    [InlineData("maintenance: {enabled: true}", "sleep infinity", "containerPort:")]
    [InlineData("{mode: cluster, maintenance: {singleNode: true}}", "replicas: 1", "id: bleepstore-1")]
    [InlineData("tls: {existingSecret: own}", "https://bleepstore-console:9001", "BLEEPSTORE_ROLLOUT_REVISION")]
    public async Task The_values_select_how_the_pods_run_and_are_replaced(string values, string present, string absent)
    {
        var rendered = await api.HelmAsync(values, "template", HelmRelease.Name, HelmRelease.Chart, "--values=-");

        rendered.ShouldContain(present, Case.Sensitive);
        rendered.ShouldNotContain(absent, Case.Sensitive);
    }

    [Theory]
    [Part(Parts.Processes)]
    [InlineData("podLabels: {team: storage}", "team: storage")]
    [InlineData("config: {server: {region: eu-west-1}}", "BLEEPSTORE__SERVER__REGION, value: \"eu-west-1\"")]
    public async Task The_test_pod_has_the_labels_and_the_region_of_the_servers(string values, string expected)
    {
        const string Only = "--show-only=templates/tests/status.yaml";

        var rendered = await api.HelmAsync(values, "template", HelmRelease.Name, HelmRelease.Chart, "--values=-", Only);

        rendered.ShouldContain(expected, Case.Sensitive);
    }

    [Fact]
    [Part(Parts.Processes)]
    public async Task OpenShift_assigns_the_user_and_groups()
    {
        var rendered = await api.HelmAsync(
            "{openshift: true, securityContext: {runAsUser: 1}, networkPolicy: {enabled: true}}",
            "template",
            HelmRelease.Chart,
            "--values=-"
        );

        rendered.ShouldNotMatch("runAsUser:|runAsGroup:|fsGroup:");
        rendered.ShouldMatch("(?s)port: 5353.*runAsNonRoot: true");
    }

    [Fact]
    [Part(Parts.Processes)]
    public async Task Declared_buckets_reach_the_server_intact()
    {
        const string Values = """
            config:
              server:
                buckets:
                  - plain
                  - name: photos
                    quota: {max_bytes: 10000000000}
                    lifecycle: [{Status: Enabled, Filter: {}, Expiration: {Days: 7}}]
                    policy:
                      Version: 2012-10-17
                      Statement: [{Effect: Allow, Principal: "*", Action: "s3:GetObject", Resource: "arn:aws:s3:::photos/${aws:username}/*"}]
            """;
        var rendered = await api.HelmAsync(
            Values,
            "template",
            HelmRelease.Name,
            HelmRelease.Chart,
            "-f",
            "-",
            "-s",
            "templates/configmap.yaml"
        );
        using var file = new TemporaryFile(rendered.Split("bleepstore.yaml: |")[1]);
        var secrets = new Dictionary<string, string>
        {
            ["BLEEPSTORE__AUTH__ACCESS_KEY"] = "root-key",
            ["BLEEPSTORE__AUTH__SECRET_KEY"] = "root-secret-key",
        };

        var server = ConfigurationLoader.Load(file.Path, secrets, new Dictionary<string, SourcedValue>()).Server;

        server.Buckets.ShouldBe(["plain"]);
        var documents = server.DeclaredBuckets.ShouldHaveSingleItem().Settings.Configurations;
        documents["quota"]!.ShouldContain("10000000000");
        documents["lifecycle"]!.ShouldContain("<Days>7</Days>");
        documents["policy"]!.ShouldContain("photos/${aws:username}/*");
    }

    [Fact]
    [Part(Parts.Processes)]
    public async Task The_buckets_of_a_user_give_the_same_policy_as_in_the_configuration_file()
    {
        const string Policy =
            "{Statement: {Effect: Deny, Action: '*', Resource: '*', Condition: {Bool: {'aws:SecureTransport': false}}}}";
        const string Access = "buckets: {photos: write, logs: read, docs: write}, policies: " + Policy;
        var rendered = await api.HelmAsync(
            $"users: [{{name: app, existingSecret: a, {Access}}}]",
            "template",
            HelmRelease.Chart,
            "-f",
            "-",
            "-s",
            "templates/configmap.yaml"
        );

        var chart = ReadPolicies(
            rendered
                .Split("bleepstore.yaml: |")[1]
                .Replace("_key_file: /app/secrets/a/", "_key: app-", StringComparison.Ordinal)
        );
        var file = ReadPolicies(
            $"auth: {{users: [{{access_key: app, secret_key: app-secret-key, account: root, {Access}}}]}}"
        );

        (chart.Length, file.Length, chart[1]).ShouldBe((2, 2, file[1]));

        static string[] ReadPolicies(string yaml)
        {
            using var file = new TemporaryFile(yaml);
            var secrets = new Dictionary<string, string>
            {
                ["BLEEPSTORE__AUTH__ACCESS_KEY"] = "root-key",
                ["BLEEPSTORE__AUTH__SECRET_KEY"] = "root-secret-key",
            };
            return
            [
                .. ConfigurationLoader
                    .Load(file.Path, secrets, new Dictionary<string, SourcedValue>())
                    .Auth.Users[0]
                    .Policies,
            ];
        }
    }

    [Fact]
    [Part(Parts.Processes)]
    public async Task An_empty_request_timeout_omits_the_timeouts_of_a_route()
    {
        const string Values = "httpRoute: {s3: {host: a.example, parentRefs: [{name: public}]}}";

        (await api.HelmAsync(Values, "template", HelmRelease.Chart, "--values=-")).ShouldContain(
            "\n      timeouts: {request: 0s}\n"
        );
        (
            await api.HelmAsync(
                Values,
                "template",
                HelmRelease.Chart,
                "--values=-",
                "--set=httpRoute.s3.requestTimeout="
            )
        ).ShouldNotContain("timeouts:");
    }

    [Fact]
    [Part(Parts.Processes)]
    public async Task A_cluster_with_PostgreSQL_can_have_more_than_seven_pods()
    {
        var rendered = await api.HelmAsync(
            "{mode: cluster, cluster: {replicas: 16, postgres: {existingSecret: db}}}",
            "template",
            HelmRelease.Chart,
            "--values=-"
        );

        rendered.ShouldMatch(
            @"(?s)bleepstore-15\..*engine: postgres.*replicas: 16.*CONNECTION_STRING\s+valueFrom:\s+secretKeyRef: \{name: ""db"", key: ""uri"""
        );
    }

    [Fact]
    [Part(Parts.Processes)]
    public async Task The_ingress_gets_a_snippet_for_underscores_only_on_request_and_keeps_the_users_snippet()
    {
        const string values =
            "ingress: {className: nginx, s3: {host: a.example}, annotations: {nginx.ingress.kubernetes.io/server-snippet: 'gzip off;'}}";

        (await api.HelmAsync(values, "template", HelmRelease.Chart, "--values=-")).ShouldNotContain(
            "underscores_in_headers"
        );
        (
            await api.HelmAsync(
                values,
                "template",
                HelmRelease.Chart,
                "--values=-",
                "--set=ingress.allowUnderscoresInHeaders=true"
            )
        ).ShouldMatch(@"server-snippet: \|-\s+underscores_in_headers on;\s+ignore_invalid_headers off;\s+gzip off;");
    }

    [Fact]
    [Part(Parts.Processes)]
    public async Task The_chart_passes_lint_and_deploys_the_current_version()
    {
        await api.HelmAsync(input: null, "lint", "--strict", HelmRelease.Chart);
        (await api.HelmAsync(input: null, "template", HelmRelease.Chart)).ShouldContain(
            $"image: \"bleepstore:{BuildInformation.Version.Split('+')[0]}\""
        );
    }

    [Fact]
    public void The_release_check_runs_every_command_block_of_the_Kubernetes_pages()
    {
        var tests = string.Concat(
            RepositoryFiles.Find(".cs", "BleepStore.Tests/Deployment/Kubernetes").Select(File.ReadAllText)
        );

        KubernetesGuide
            .ReadCommands()
            .Keys.Where(heading => !tests.Contains($"FollowAsync(\"{heading}\"", StringComparison.Ordinal))
            .ShouldBeEmpty();
    }

    [Fact]
    public void The_values_schema_lists_every_documented_configuration_section()
    {
        var schema = JsonNode.Parse(File.ReadAllText(Path.Join(HelmRelease.Chart, "values.schema.json")))!;
        var documented = File.ReadLines(RepositoryFiles.Absolute("docs/reference/configuration.md"))
            .Where(line => line is ['|', ' ', '`', >= 'a' and <= 'z', ..])
            .Select(line => line.Split('`', '.')[1])
            .Distinct(StringComparer.Ordinal);

        schema["properties"]!["config"]!["properties"]!
            .AsObject()
            .Select(section => section.Key)
            .ShouldBe(documented, ignoreOrder: true);
    }
}
