namespace BleepStore.Tests.Deployment.Kubernetes;

/// <summary>
/// Follows the manual's Kubernetes pages on a real kubelet, with a client that never retries. The tests mostly wait, so each derived class
/// has its own node and can run beside the others. Every test starts without a release, volumes or Secrets.
/// </summary>
public abstract class RunningChartTest(KubernetesNode node) : IAsyncLifetime
{
    private protected const string Cluster = "mode: cluster\ncluster: {antiAffinity: preferred}\n";
    private protected const string Client = "/usr/bin/python3 client.py";
    private protected const string Upgrade = "helm upgrade bleepstore deploy/helm/bleepstore --values values.yaml";
    private protected const string OwnPods = "-l app.kubernetes.io/instance=bleepstore";

    private protected KubernetesNode Node { get; } = node;

    public async ValueTask InitializeAsync()
    {
        await Node.StartAsync();

        // The StatefulSet would give the previous test's pods their whole drain delay.
        await Node.RunAsync(
            """
            kubectl delete statefulsets --all --cascade=orphan
            kubectl delete pods --all --grace-period=1
            helm uninstall bleepstore --ignore-not-found
            kubectl delete controllerrevisions,pvc,secrets --all
            rm -f written
            """
        );
    }

    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return ValueTask.CompletedTask;
    }

    private protected Task<string> FollowAsync(string heading, int minutes = KubernetesNode.DefaultMinutes) =>
        Node.RunAsync(KubernetesGuide.ReadCommands()[heading], minutes);

    // A released chart names the registry to which the image is pushed later.
    private protected Task WriteValuesAsync(string values) =>
        Node.WriteAsync("values.yaml", "image: {repository: bleepstore}\nbuckets: [photos]\n" + values);

    private protected async Task InstallAsync(string values)
    {
        await WriteValuesAsync(values);
        await FollowAsync("Install", minutes: 4);
        await Node.RunAsync($"{Client} put");
    }

    private protected Task<string[]> ListPodIdsAsync() => ListPodFieldsAsync(".metadata.uid");

    private protected async Task<string[]> ListImagesAsync() =>
        [.. (await ListPodFieldsAsync(".spec.containers[0].image")).Distinct(StringComparer.Ordinal)];

    private async Task<string[]> ListPodFieldsAsync(string path) =>
        (await Node.RunAsync($"kubectl get pods {OwnPods} -o jsonpath=" + "'{.items[*]" + path + "}'")).Split(' ');

    // A Service learns of a ready pod a moment after the pod's status shows it.
    private protected async Task ShouldServeAsync() =>
        await Node.RunAsync(
            $"""
            until curl --silent --fail --max-time 5 http://bleepstore:9000/readyz; do sleep 2; done
            {Client} put
            {Client} verify
            """,
            minutes: 3
        );

    private protected async Task UnderLoadAsync(Func<Task> change)
    {
        await Node.RunAsync("rm -f loading stop");
        var load = Node.RunAsync($"{Client} load", minutes: 10);
        try
        {
            await await Task.WhenAny(load, Node.RunAsync("until [[ -e loading || -e stop ]]; do sleep 0.5; done"));
            await change();
        }
        finally
        {
            // After a failed change too, so that the client does not write during the next test.
            await Node.WriteAsync("stop", "");
            await Task.WhenAny(load);
        }

        await load;
    }
}
