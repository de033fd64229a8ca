using System.Text.Json.Nodes;
using BleepStore.Api.Configuration;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Tests.Api.Configuration;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Repository;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Deployment.Kubernetes;

/// <summary>Installs the chart on a real API server, and starts real servers from the installed resources.</summary>
public sealed class HelmChartTests(KubernetesApi api) : IClassFixture<KubernetesApi>
{
    // Too large to be stored inline in the metadata.
    private static readonly string Content = new('x', 20_000);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_single_node_keeps_its_secrets_and_data_through_an_upgrade_and_a_reinstall()
    {
        var release = await api.CreateReleaseAsync("single");
        await release.ApplyAsync();
        var secrets = await ReadSecretsAsync(release);
        await using var pod = new LocalPod(release, "statefulsets", 0);
        await pod.StartAsync();
        await WriteAsync(pod);
        (await pod.ExecAsync("health")).ShouldContain("metadata");

        const string Values = "config: {queue: {max_pending: 20000000}, console: {enabled: false}, auth: {signature_v2: off}}";
        var template = await ReadTemplateAsync(release);
        await release.ApplyAsync(Values);
        (await ReadTemplateAsync(release)).ShouldNotBe(template, "a changed setting restarts the pod");
        await release.UninstallAsync();
        await release.ApplyAsync(Values);

        (await ReadSecretsAsync(release)).ShouldBe(secrets);
        await pod.StartAsync();
        (await ReadAsync(pod)).ShouldBe(Content);
    }

    [Fact]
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
        var rendered = await api.HelmAsync(Values, "template", HelmRelease.Name, HelmRelease.Chart, "-f", "-", "-s", "templates/configmap.yaml");
        using var file = new TemporaryFile(rendered.Split("bleepstore.yaml: |")[1]);
        var secrets = new Dictionary<string, string> { ["BLEEPSTORE__AUTH__ACCESS_KEY"] = "root-key", ["BLEEPSTORE__AUTH__SECRET_KEY"] = "root-secret-key" };

        var server = ConfigurationLoader.Load(file.Path, secrets, new Dictionary<string, SourcedValue>()).Server;

        server.Buckets.ShouldBe(["plain"]);
        var documents = server.DeclaredBuckets.ShouldHaveSingleItem().Settings.Configurations;
        documents["quota"]!.ShouldContain("10000000000");
        documents["lifecycle"]!.ShouldContain("<Days>7</Days>");
        documents["policy"]!.ShouldContain("photos/${aws:username}/*");
    }

    [Fact]
    public async Task An_upgrade_that_would_abandon_the_data_or_replace_a_secret_is_rejected()
    {
        var release = await api.CreateReleaseAsync("guards");
        await release.ApplyAsync("persistence: {existingClaim: restored}");
        await ShouldFailAsync(release.ApplyAsync("mode: cluster"), "installed as bleepstore with mode=single");
        await ShouldFailAsync(release.ApplyAsync("{fullnameOverride: other, auth: {existingSecret: a}, keys: {existingSecret: b}}"), "installed as bleepstore");

        // GitOps tools apply the output of "helm template", which has new random values each time.
        var rendered = await api.HelmAsync(input: null, "template", HelmRelease.Name, HelmRelease.Chart, "-n", release.Namespace, "-s", "templates/secrets.yaml");
        var keys = rendered.Split("---").Single(document => document.Contains("root-key", StringComparison.Ordinal));
        await ShouldFailAsync(release.SendAsync(HttpMethod.Put, "secrets", "/bleepstore-keys", keys), "immutable");
        keys.ShouldContain("argocd.argoproj.io/sync-options: Prune=false");

        await release.SendAsync(HttpMethod.Delete, "secrets", "/bleepstore-keys");
        await ShouldFailAsync(release.ApplyAsync(), "Secret bleepstore-keys was not found");
    }

    [Fact]
    public async Task A_cluster_forms_from_its_pod_names_and_is_resized_one_node_at_a_time()
    {
        var release = await api.CreateReleaseAsync("cluster");
        await release.ApplyAsync("mode: cluster");
        var set = (await release.GetAsync("statefulsets"))["spec"]!;
        ((string?)set["podManagementPolicy"]).ShouldBe("Parallel");
        ((bool?)(await release.GetAsync("services", (string)set["serviceName"]!))["spec"]!["publishNotReadyAddresses"]).ShouldBe(true);
        var budget = (await release.GetAsync("poddisruptionbudgets"))["spec"]!;
        ((int?)budget["maxUnavailable"], $"{budget["selector"]}").ShouldBe((1, $"{set["selector"]}"));
        var antiAffinity = set["template"]!["spec"]!["affinity"]!["podAntiAffinity"]!["requiredDuringSchedulingIgnoredDuringExecution"]![0]!;
        $"{antiAffinity["labelSelector"]}".ShouldBe($"{set["selector"]}");

        await using LocalPod first = new(release, "statefulsets", 0), second = new(release, "statefulsets", 1), third = new(release, "statefulsets", 2);
        await Task.WhenAll(first.StartAsync(), second.StartAsync(), third.StartAsync());
        await WriteAsync(first);
        (await ReadAsync(third)).ShouldBe(Content);

        await ShouldFailAsync(release.ApplyAsync("{mode: cluster, cluster: {replicas: 5}}"), "one at a time");
        var port = (await release.GetAsync("services", "bleepstore-headless"))["spec"]!["ports"]![1]!["port"];
        await release.ApplyAsync("{mode: cluster, cluster: {replicas: 4}}");
        (await ReadTemplateAsync(release)).ShouldBe($"{set["template"]}", "scaling does not restart the other pods");
        await using var fourth = new LocalPod(release, "statefulsets", 3);
        await Task.WhenAll(fourth.StartAsync(), first.ExecAsync("cluster", "add", $"bleepstore-3.bleepstore-headless.cluster.svc.cluster.local:{port}"));
        (await ReadAsync(fourth)).ShouldBe(Content);

        await first.ExecAsync("cluster", "remove", "bleepstore-3");
        await release.ApplyAsync("mode: cluster");
        (await ReadAsync(second)).ShouldBe(Content);
    }

    [Fact]
    [Release]
    public async Task A_cluster_is_converted_to_PostgreSQL_by_an_upgrade_and_then_grows_by_several_pods()
    {
        const string Values = "{mode: cluster, config: {metadata: {postgres: {schema: helm_cluster}}}, cluster: {postgres: {existingSecret: db}, replicas: 3}}";
        var postgres = await SharedServers.GetPostgresAsync();
        var release = await api.CreateReleaseAsync("converted");
        await release.SendAsync(HttpMethod.Post, "secrets", "", $"metadata: {{name: db}}\nstringData: {{uri: 'postgresql://bleep@{postgres.Address}/postgres'}}");
        await release.ApplyAsync("mode: cluster");
        await using LocalPod first = new(release, "statefulsets", 0), second = new(release, "statefulsets", 1), third = new(release, "statefulsets", 2);
        await Task.WhenAll(first.StartAsync(), second.StartAsync(), third.StartAsync());
        await WriteAsync(first);

        await ShouldFailAsync(release.ApplyAsync(Values.Replace("replicas: 3", "replicas: 4", StringComparison.Ordinal)), "in one upgrade");
        await release.ApplyAsync(Values);
        await Task.WhenAll(first.StartAsync(), second.StartAsync(), third.StartAsync());
        await first.ExecAsync("cluster", "conversion", "confirm");
        (await ReadAsync(third)).ShouldBe(Content);

        await release.ApplyAsync(Values.Replace("replicas: 3", "replicas: 8", StringComparison.Ordinal));
        var port = (await release.GetAsync("services", "bleepstore-headless"))["spec"]!["ports"]![1]!["port"];
        await first.ExecAsync("cluster", "add", $"bleepstore-3.bleepstore-headless.converted.svc.cluster.local:{port}");
        await using var fourth = new LocalPod(release, "statefulsets", 3);
        await fourth.StartAsync();
        (await ReadAsync(fourth)).ShouldBe(Content);
        await ShouldFailAsync(release.ApplyAsync(Values), "one at a time");
    }

    [Fact]
    public async Task A_cluster_with_PostgreSQL_can_have_more_than_seven_pods()
    {
        TestRequirement.Program("helm", "conda-forge's kubernetes-helm");
        var rendered = await api.HelmAsync("{mode: cluster, cluster: {replicas: 16, postgres: {existingSecret: db}}}", "template", HelmRelease.Chart, "--values=-");

        rendered.ShouldMatch(@"(?s)bleepstore-15\..*engine: postgres.*replicas: 16.*CONNECTION_STRING\s+valueFrom:\s+secretKeyRef: \{name: ""db"", key: ""uri""");
    }

    [Fact]
    public async Task Stateless_pods_share_one_store_and_use_existing_secrets()
    {
        var postgres = await SharedServers.GetPostgresAsync();
        await using var upstream = await TestServer.StartAsync(options => options.Set("server.buckets", "blobs"));
        var release = await api.CreateReleaseAsync("stateless");
        await release.SendAsync(HttpMethod.Post, "secrets", "", $$"""
            metadata: {name: own}
            stringData:
              access-key: operator
              secret-key: "a-${literal}-secret"
              root-key: {{new string('a', 64)}}
              uri: postgresql://bleep@127.0.0.1:{{postgres.Port}}/postgres
              upstream: {{upstream.SecretKey}}
            """);
        await release.ApplyAsync($$"""
            mode: stateless
            auth: {existingSecret: own}
            keys: {existingSecret: own}
            stateless: {postgres: {existingSecret: own} }
            extraEnv: [{name: UPSTREAM, valueFrom: {secretKeyRef: {name: own, key: upstream} } }]
            config:
              metadata: {postgres: {schema: helm} }
              storage:
                backend: aws
                aws: {bucket: blobs, region: us-east-1, endpoint_url: "{{upstream.Endpoint}}", access_key_id: {{upstream.AccessKey}}, secret_access_key: "${UPSTREAM}"}
            """);
        await ShouldFailAsync(release.GetAsync("secrets", "bleepstore-keys"), "not found");

        await using LocalPod first = new(release, "deployments", 0), second = new(release, "deployments", 1);
        await Task.WhenAll(first.StartAsync(), second.StartAsync());
        await WriteAsync(first);
        (await ReadAsync(second)).ShouldBe(Content);
        await first.StartAsync();
        (await ReadAsync(first)).ShouldBe(Content);
        (await first.ExecAsync("health")).ShouldNotContain("degraded");
    }

    [Fact]
    public async Task Ingress_and_monitoring_resources_match_the_services_and_the_server()
    {
        var release = await api.CreateReleaseAsync("public");
        await release.ApplyAsync("""
            ingress:
              className: traefik
              s3: {host: s3.example.com, tlsSecret: tls, virtualHosts: true}
              console: {host: console.example.com, tlsSecret: tls}
            monitoring: {serviceMonitor: {enabled: true, labels: {release: a}}, prometheusRule: {enabled: true}, dashboard: {enabled: true}}
            image: {pullSecrets: [{name: registry}]}
            podLabels: {team: storage}
            nodeSelector: {disk: ssd}
            tolerations: [{operator: Exists}]
            extraVolumes: [{name: backup, emptyDir: {}}]
            extraVolumeMounts: [{name: backup, mountPath: /backup}]
            """);
        foreach (var (name, port) in new[] { ("bleepstore", "s3"), ("bleepstore-console", "console") })
        {
            var backend = (await release.GetAsync("ingresses", name))["spec"]!["rules"]![0]!["http"]!["paths"]![0]!["backend"]!["service"]!;
            var target = (await release.GetAsync("services", (string)backend["name"]!))["spec"]!["ports"]!.AsArray().ShouldHaveSingleItem()!;
            ($"{target["name"]}", $"{target["targetPort"]}").ShouldBe(($"{backend["port"]!["name"]}", port));
        }

        ((string)(await release.GetAsync("configmaps"))["data"]!["bleepstore.yaml"]!).ShouldContain("s3_url: https://s3.example.com");
        var monitor = (await release.GetAsync("servicemonitors"))["spec"]!;
        var selector = string.Join(',', monitor["selector"]!["matchLabels"]!.AsObject().Select(label => $"{label.Key}={label.Value}"));
        (await release.SendAsync(HttpMethod.Get, "services", "?labelSelector=" + selector))["items"]!.AsArray().Count.ShouldBe(1, "each pod is scraped once");
        var endpoint = monitor["endpoints"]![0]!;
        foreach (var rule in (await release.GetAsync("prometheusrules"))["spec"]!["groups"]!.AsArray().SelectMany(group => group!["rules"]!.AsArray()))
            ((string)rule!["expr"]!).ShouldContain($"job=\"{endpoint["relabelings"]![0]!["replacement"]}\"");

        await using var pod = new LocalPod(release, "statefulsets", 0);
        await pod.StartAsync();

        // The forwarding header makes the server treat the scraper as remote.
        using var scraper = new HttpClient { BaseAddress = pod.S3Url, DefaultRequestHeaders = { { "X-Forwarded-For", "192.0.2.1" } } };
        await ShouldFailAsync(scraper.GetStringAsync((string?)endpoint["path"], Token), "401");
        scraper.DefaultRequestHeaders.Authorization = new("Bearer", await release.FindSecretAsync(endpoint["authorization"]!["credentials"]!));
        (await scraper.GetStringAsync((string?)endpoint["path"], Token)).ShouldContain("bleepstore_buckets_total");
    }

    [Theory]
    [InlineData("mode: distributed", "mode")]
    [InlineData("persistance: {size: 1Gi}", "persistance")]
    [InlineData("cluster: {replicas: 2}", "replicas")]
    [InlineData("{mode: cluster, cluster: {replicas: 8}}", "requires cluster.postgres")]
    [InlineData("cluster: {postgres: {existingSecret: db}}", "cluster.postgres has no effect")]
    [InlineData("{mode: cluster, cluster: {postgres: {existingSecret: db}}, config: {storage: {backend: aws}}}", "Remove config.storage.backend")]
    [InlineData("mode: stateless", "requires stateless.postgres.existingSecret")]
    [InlineData("{mode: stateless, stateless: {postgres: {existingSecret: db}}}", "Set config.storage.backend")]
    [InlineData("{mode: cluster, persistence: {existingClaim: shared}}", "requires single mode")]
    [InlineData("config: {data: /tmp}", "Remove config.data")]
    [InlineData("config: {auth: {secret_key: visible}}", "Remove config.auth.secret_key")]
    [InlineData("ingress: {s3: {host: a.example}, console: {host: a.example}}", "must differ")]
    [InlineData("monitoring: {prometheusRule: {enabled: true}}", "requires monitoring.serviceMonitor")]
    [InlineData("config: {sever: {region: eu-west-1}}", "'sever' not allowed")]
    [InlineData("config: {server: {tls: true}}", "/config/server/tls")]
    [InlineData("config: {server: {host: 127.0.0.1}}", "Remove config.server.host")]
    [InlineData("resources: {limit: {memory: 1Gi}}", "'limit' not allowed")]
    [InlineData("extraEnv: [{name: PASSWORD, value: 12345678}]", "want string")]
    [InlineData("fullnameOverride: 3d-assets", "must start with a letter")]
    [InlineData("image: {repository: 'registry.example:5000/bleepstore:1.0'}", "Set image.tag")]
    [InlineData("{mode: cluster, ports: {console: 9102}}", "must not overlap")]
    [InlineData("cluster: {replicas: 5}", "install with mode: cluster")]
    [InlineData("stateless: {postgres: {existingSecret: db}}", "install with mode: stateless")]
    public async Task Invalid_values_are_rejected(string values, string message)
    {
        TestRequirement.Program("helm", "conda-forge's kubernetes-helm");
        await ShouldFailAsync(api.HelmAsync(values, "template", HelmRelease.Chart, "--values=-"), message);
    }

    [Fact]
    public async Task The_ingress_gets_a_snippet_for_underscores_only_on_request_and_keeps_the_users_snippet()
    {
        TestRequirement.Program("helm", "conda-forge's kubernetes-helm");
        const string values = "ingress: {className: nginx, s3: {host: a.example}, annotations: {nginx.ingress.kubernetes.io/server-snippet: 'gzip off;'}}";

        (await api.HelmAsync(values, "template", HelmRelease.Chart, "--values=-")).ShouldNotContain("underscores_in_headers");
        (await api.HelmAsync(values, "template", HelmRelease.Chart, "--values=-", "--set=ingress.allowUnderscoresInHeaders=true"))
            .ShouldMatch(@"server-snippet: \|-\s+underscores_in_headers on;\s+ignore_invalid_headers off;\s+gzip off;");
    }

    [Fact]
    public async Task The_chart_passes_lint_and_deploys_the_current_version()
    {
        await api.HelmAsync(input: null, "lint", "--strict", HelmRelease.Chart);
        (await api.HelmAsync(input: null, "template", HelmRelease.Chart)).ShouldContain($"image: \"bleepstore:{BuildInformation.Version.Split('+')[0]}\"");
    }

    [Fact]
    public void The_values_schema_lists_every_documented_configuration_section()
    {
        var schema = JsonNode.Parse(File.ReadAllText(Path.Join(HelmRelease.Chart, "values.schema.json")))!;
        var documented = File.ReadLines(RepositoryFiles.Absolute("docs/reference/configuration.md"))
            .Where(line => line is ['|', ' ', '`', >= 'a' and <= 'z', ..])
            .Select(line => line.Split('`', '.')[1])
            .Distinct(StringComparer.Ordinal);

        schema["properties"]!["config"]!["properties"]!.AsObject().Select(section => section.Key).ShouldBe(documented, ignoreOrder: true);
    }

    private static async Task ShouldFailAsync(Task action, string message) => (await Assert.ThrowsAnyAsync<Exception>(() => action)).Message.ShouldContain(message);

    private static async Task<string> ReadTemplateAsync(HelmRelease release) => $"{(await release.GetAsync("statefulsets"))["spec"]!["template"]}";

    private static async Task<string> ReadSecretsAsync(HelmRelease release)
        => $"{(await release.GetAsync("secrets", "bleepstore-auth"))["data"]}{(await release.GetAsync("secrets", "bleepstore-keys"))["data"]}";

    private static async Task WriteAsync(LocalPod pod)
    {
        await pod.S3.PutBucketAsync("photos", Token);
        await pod.S3.PutObjectAsync(new() { BucketName = "photos", Key = "key", ContentBody = Content, ServerSideEncryptionMethod = "AES256" }, Token);
    }

    private static async Task<string> ReadAsync(LocalPod pod)
    {
        using var response = await pod.S3.GetObjectAsync("photos", "key", Token);
        using var reader = new StreamReader(response.ResponseStream);
        return await reader.ReadToEndAsync(Token);
    }
}
