using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json.Nodes;
using BleepStore.Tests.EndToEnd.Clients;
using BleepStore.Tests.Events.Brokers;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Deployment.Kubernetes;

/// <summary>A real kube-apiserver, started on first use. It has no controllers or nodes, so it validates and stores resources but runs no pods.</summary>
public sealed class KubernetesApi : IAsyncDisposable
{
    // These Go programs spend much of their short lives in garbage collection.
    private static readonly Dictionary<string, string> GoSettings = new() { ["GOGC"] = "400" };

    // The API server starts faster without the groups that the chart does not use.
    private static readonly string[] UnusedGroups =
    [
        "autoscaling/v1",
        "autoscaling/v2",
        "batch/v1",
        "certificates.k8s.io/v1",
        "events.k8s.io/v1",
        "resource.k8s.io/v1",
    ];

    private readonly TemporaryDirectory _directory = new();
    private readonly string _token = RandomNumberGenerator.GetHexString(32);
    private readonly Uri _url = new($"https://127.0.0.1:{TestPorts.Allocate()}");
    private readonly (string Certificate, string Key) _tls;
    private readonly X509Certificate2 _authority;
    private readonly HttpClient _http;
    private EtcdServer? _etcd;
    private DaemonProcess? _process;
    private Task? _started;

    public KubernetesApi()
    {
        _tls = SelfSignedCertificate.Create(_directory.Path, TimeProvider.System);
        _authority = X509CertificateLoader.LoadCertificateFromFile(_tls.Certificate);
        var trust = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
            CustomTrustStore = { _authority },
        };
        _http = new HttpClient(
            new SocketsHttpHandler { UseProxy = false, SslOptions = { CertificateChainPolicy = trust } }
        )
        {
            BaseAddress = _url,
        };
        _http.DefaultRequestHeaders.Authorization = new("Bearer", _token);
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Creates a namespace that enforces the restricted Pod Security Standard, and returns a release in it that is not yet installed.</summary>
    internal async Task<HelmRelease> CreateReleaseAsync(string name)
    {
        await (_started ??= StartAsync());
        await SendAsync(
            HttpMethod.Post,
            "/api/v1/namespaces",
            $$"""metadata: {name: {{name}}, labels: {pod-security.kubernetes.io/enforce: restricted} }"""
        );
        return new HelmRelease(this, name);
    }

    /// <summary>Sends YAML or JSON, and throws an <see cref="HttpRequestException"/> with the server's message if it is rejected.</summary>
    internal async Task<JsonNode> SendAsync(HttpMethod method, string path, string? body = null)
    {
        using var request = new HttpRequestMessage(method, path)
        {
            Content = body is null ? null : new StringContent(body, Encoding.UTF8, "application/yaml"),
        };
        using var response = await _http.SendAsync(request, Token);
        return response.IsSuccessStatusCode
            ? (await response.Content.ReadFromJsonAsync<JsonNode>(Token))!
            : throw new HttpRequestException(await response.Content.ReadAsStringAsync(Token));
    }

    /// <summary>Runs Helm against this server, without the user's kubeconfig, and returns its output.</summary>
    internal async Task<string> HelmAsync(string? input, params IReadOnlyList<string> arguments)
    {
        TestRequirement.Program("helm", "conda-forge's kubernetes-helm");
        var environment = new Dictionary<string, string>(GoSettings)
        {
            ["HOME"] = _directory.Path,
            ["KUBECONFIG"] = Path.Join(_directory.Path, "none"),
            ["HELM_KUBEAPISERVER"] = _url.AbsoluteUri,
            ["HELM_KUBETOKEN"] = _token,
            ["HELM_KUBECAFILE"] = _tls.Certificate,
        };
        return (
            await ToolProcess.RunSuccessfullyAsync(
                new ToolCommand("helm", arguments) { Environment = environment, StandardInput = input },
                Token
            )
        ).StandardOutput;
    }

    public async ValueTask DisposeAsync()
    {
        if (_process is not null)
            await _process.DisposeAsync();
        if (_etcd is not null)
            await _etcd.DisposeAsync();
        _http.Dispose();
        _authority.Dispose();
        _directory.Dispose();
    }

    private async Task StartAsync()
    {
        TestRequirement.Program("kube-apiserver", "conda-forge's kubernetes-server");
        var tokens = Path.Join(_directory.Path, "tokens.csv");
        await File.WriteAllTextAsync(tokens, $"{_token},admin,1,system:masters", Token);

        // The API server compacts etcd, so it cannot share one with other tests.
        _etcd = await EtcdServer.StartAsync();
        _process = new DaemonProcess(
            new ToolCommand(
                "kube-apiserver",
                [
                    $"--etcd-servers=http://{_etcd.Endpoint.Authority}",
                    "--bind-address=127.0.0.1",
                    "--advertise-address=127.0.0.1",
                    $"--secure-port={_url.Port}",
                    $"--tls-cert-file={_tls.Certificate}",
                    $"--tls-private-key-file={_tls.Key}",
                    $"--token-auth-file={tokens}",
                    "--endpoint-reconciler-type=none",
                    "--service-cluster-ip-range=10.96.0.0/24",
                    "--enable-priority-and-fairness=false",
                    $"--service-account-issuer={_url}",
                    $"--service-account-key-file={_tls.Certificate}",
                    $"--service-account-signing-key-file={_tls.Key}",
                    "--watch-cache=false",
                    "--runtime-config=" + string.Join(',', UnusedGroups.Select(group => group + "=false")),
                ]
            )
            {
                Environment = GoSettings,
            }
        );
        await _process.WaitForPortAsync(_url.Port, Token);
        await WaitForAsync("/readyz");

        // These stand in for the definitions of the Prometheus Operator, cert-manager and the Gateway API, and accept any fields.
        (string Group, string Kind)[] types =
        [
            ("monitoring.coreos.com", "ServiceMonitor"),
            ("monitoring.coreos.com", "PrometheusRule"),
            ("cert-manager.io", "Certificate"),
            ("gateway.networking.k8s.io", "HTTPRoute"),
        ];
        foreach (var (group, kind) in types)
        {
            var plural = kind.ToLowerInvariant() + "s";
            await SendAsync(
                HttpMethod.Post,
                "/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
                $$"""
                metadata: {name: {{plural}}.{{group}}, annotations: {api-approved.kubernetes.io: unapproved} }
                spec:
                  group: {{group}}
                  scope: Namespaced
                  names: {kind: {{kind}}, plural: {{plural}} }
                  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true} } }]
                """
            );
            await WaitForAsync("/apis", plural);
        }
    }

    private Task WaitForAsync(string path, string text = "") =>
        _process!.WaitUntilAsync(
            async () =>
            {
                // Helm finds resource types in this format of the discovery document.
                using var request = new HttpRequestMessage(HttpMethod.Get, path);
                request.Headers.Add("Accept", "application/json;g=apidiscovery.k8s.io;v=v2;as=APIGroupDiscoveryList");
                using var response = await _http.SendAsync(request, Token);
                return response.IsSuccessStatusCode
                    && (await response.Content.ReadAsStringAsync(Token)).Contains(text, StringComparison.Ordinal);
            },
            Token
        );
}
