namespace BleepStore.Tests.Deployment.Kubernetes;

/// <summary>The user's values reach the pods together with the chart's own, and Prometheus gets a token that every pod accepts.</summary>
public sealed class ChartSettingsTests(KubernetesApi api) : IClassFixture<KubernetesApi>
{
    private const string Target = "config: {backup: {target: /mnt}}";
    private const string Entries = """
        backup:
          existingClaim: a
          passwordSecret: all
          targets:
            - {interval: 6h, existingClaim: b}
            - {interval: 7d, keep: 4, passwordSecret: own, s3: {url: 's3://c', endpoint: 'https://d', existingSecret: e}}
        """;
    private const string Monitor = "monitoring: {serviceMonitor: {enabled: true}}";

    [Theory]
    [Part(Parts.Processes)]
    [InlineData(Target, @"backup:\s+target: /mnt\s+logging:")]
    [InlineData(Target + "\nbackup: {interval: 1d}", @"backup:\s+interval: 1d\s+target: /mnt")]
    [InlineData(Target + "\nbackup: {interval: 6h, keep: 30}", @"interval: 6h\s+keep: 30\s+target: /mnt")]
    [InlineData(Target + "\ndefaultsVersion: null\nbackup: {interval: 1d, keep: 30}", @"backup:\s+target: /mnt")]
    [InlineData(Target + "\ndefaultsVersion: null\nbackup: {interval: 6h, keep: 30}", @"interval: 6h\s+target: /mnt")]
    [InlineData("backup: {existingClaim: a}", @"interval: 1d\s+keep: 30\s+target: /app/backup")]
    [InlineData("backup: {existingClaim: a, keep: 5}\nconfig: {backup: {keep: 0}}", @"keep: 0\s+target: /app/backup")]
    [InlineData(Entries, @"keep: 30\s+password_file: /app/secrets/all/password\s+target: /app/backup\s")]
    [InlineData(Entries, @"- interval: 6h\s+target: /app/backups/b\s+- access_key_id_file: /app/secrets/e/access-key")]
    [InlineData(
        Entries,
        @"endpoint_url: https://d\s+interval: 7d\s+keep: 4\s+password_file: /app/secrets/own/password"
    )]
    [InlineData(Entries, @"(?s)/app/secrets/all, .*/app/secrets/e, .*/app/secrets/own, .*mountPath: /app/backups/b}")]
    [InlineData(
        "ingress: {s3: {host: a.example, virtualHosts: true}}\nconfig: {server: {domains: 'b.example, c.example'}}",
        @"domains:\s+- b.example\s+- c.example\s+- a.example"
    )]
    [InlineData(
        "mode: cluster\naffinity: {podAntiAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: own}]}}",
        @"topologyKey: kubernetes.io/hostname\s+- topologyKey: own"
    )]
    [InlineData(
        "ingress: {s3: {host: a.example}}\nconfig: {server: {tls: {cert: a, key: b}}}",
        "backend-protocol: HTTPS"
    )]
    [InlineData(Monitor, "credentials: .*key: metrics-token")]
    [InlineData(Monitor + "\nimage: {tag: 0.9.0}", "credentials: .*key: metrics-token")]
    [InlineData(Monitor + "\nauth: {existingSecret: a, metricsTokenKey: own}", "credentials: .*key: .own.")]
    public async Task The_values_reach_the_manifests(string values, string expected) =>
        (await api.HelmAsync(values, "template", HelmRelease.Name, HelmRelease.Chart, "--values=-")).ShouldMatch(
            expected
        );
}
