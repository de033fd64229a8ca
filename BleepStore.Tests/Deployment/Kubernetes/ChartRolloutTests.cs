using BleepStore.S3.Wire.Protocol;
using BleepStore.Tests.EndToEnd.Upgrades;

namespace BleepStore.Tests.Deployment.Kubernetes;

/// <summary>Upgrades and resizes a cluster on a real kubelet.</summary>
[Part(Parts.KubernetesRollout)]
public sealed class ChartRolloutTests(KubernetesNode node) : RunningChartTest(node), IClassFixture<KubernetesNode>
{
    [Fact]
    public async Task A_setting_and_the_number_of_pods_change_without_a_failed_request()
    {
        const string Setting = "config: {queue: {max_pending: 20000000}}\n";
        await InstallAsync(Cluster);
        var original = await ListPodIdsAsync();

        await WriteValuesAsync(Cluster + Setting);
        await UnderLoadAsync(() => FollowAsync("Upgrade", minutes: 8));
        var replaced = await ListPodIdsAsync();
        replaced.Intersect(original, StringComparer.Ordinal).ShouldBeEmpty();

        await WriteValuesAsync("mode: cluster\ncluster: {antiAffinity: preferred, replicas: 4}\n" + Setting);
        await UnderLoadAsync(() => FollowAsync("Add a pod", minutes: 3));
        (await ListPodIdsAsync()).Length.ShouldBe(4);

        // Only connections that are opened now can lead to the fourth pod.
        await WriteValuesAsync(Cluster + Setting);
        await UnderLoadAsync(() => FollowAsync("Remove a pod", minutes: 4));
        (await ListPodIdsAsync()).ShouldBe(replaced);
        await ShouldServeAsync();
    }

    [Fact]
    public async Task A_cluster_of_the_previous_release_is_upgraded_without_a_failed_request()
    {
        await Node.AddPreviousReleaseAsync();
        await WriteValuesAsync(Cluster);
        await Node.RunAsync(
            $"""
            helm install bleepstore {KubernetesNode.PreviousChart} --values values.yaml
            kubectl wait --for=jsonpath=.status.readyReplicas=3 statefulset/bleepstore --timeout=3m
            kubectl exec bleepstore-0 -- bleepstore cluster status --wait
            """,
            minutes: 4
        );
        (await ListImagesAsync()).ShouldBe([$"bleepstore:{PreviousRelease.Version}"]);

        await UnderLoadAsync(() => FollowAsync("Upgrade", minutes: 8));

        await ShouldServeAsync();
        (await ListImagesAsync()).ShouldBe([$"bleepstore:{BuildInformation.Version.Split('+')[0]}"]);
    }

    [Fact]
    public async Task Every_pod_is_evicted_as_soon_as_the_budget_allows_without_a_failed_request()
    {
        const string Evictions = """
            for pod in bleepstore-{0,1,2}; do
              echo '{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "'$pod'"}}' > eviction.json
              uid=$(kubectl get pod $pod -o jsonpath='{.metadata.uid}')
              until kubectl create --raw /api/v1/namespaces/default/pods/$pod/eviction -f eviction.json; do sleep 2; done
            done
            while [[ $(kubectl get pod $pod -o jsonpath='{.metadata.uid}') == "$uid" ]]; do sleep 2; done
            kubectl rollout status statefulset/bleepstore
            """;
        await InstallAsync(Cluster);
        var original = await ListPodIdsAsync();

        await UnderLoadAsync(() => Node.RunAsync(Evictions, minutes: 8));

        (await ListPodIdsAsync()).Intersect(original, StringComparer.Ordinal).ShouldBeEmpty();
        await ShouldServeAsync();
    }

    [Fact]
    public async Task Helm_fails_if_the_pods_of_a_cluster_cannot_start()
    {
        await WriteValuesAsync(Cluster);

        await Node.FailAsync(
            $"{Upgrade} --install --set image.tag=missing,image.pullPolicy=Never --wait --timeout 10s"
        );

        await Node.RunAsync("kubectl wait --for=create pod/bleepstore-2");
    }
}
