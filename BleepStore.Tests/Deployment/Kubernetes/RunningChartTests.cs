using BleepStore.S3.Wire.Protocol;
using BleepStore.Tests.EndToEnd.Upgrades;

namespace BleepStore.Tests.Deployment.Kubernetes;

/// <summary>Follows the manual's Kubernetes pages on a real kubelet, with a client that never retries.</summary>
[Release]
public sealed class RunningChartTests(KubernetesNode node) : IClassFixture<KubernetesNode>, IAsyncLifetime
{
    private const string Cluster = "mode: cluster\ncluster: {antiAffinity: preferred}\n";
    private const string Client = "/usr/bin/python3 client.py";
    private const string Upgrade = "helm upgrade bleepstore deploy/helm/bleepstore --values values.yaml";
    private const string OwnPods = "-l app.kubernetes.io/instance=bleepstore";

    public async ValueTask InitializeAsync()
    {
        await node.StartAsync();

        // The StatefulSet would give the previous test's pods their whole drain delay.
        await node.RunAsync(
            """
            kubectl delete statefulsets --all --cascade=orphan
            kubectl delete pods --all --grace-period=1
            helm uninstall bleepstore --ignore-not-found
            kubectl delete controllerrevisions,pvc,secrets --all
            rm -f written
            """
        );
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    [Fact]
    public async Task A_confined_pod_uses_existing_secrets_and_keeps_its_data_through_maintenance()
    {
        await FollowAsync("Argo CD and `helm template`");
        await FollowAsync("Users and buckets");
        await InstallAsync(
            """
            auth: {existingSecret: bleepstore-auth}
            keys: {existingSecret: bleepstore-keys}
            users: [{name: app, existingSecret: app-s3, buckets: {photos: write}}]
            """
        );
        var process = await node.RunAsync("kubectl exec bleepstore-0 -- cat /proc/1/status /proc/1/mounts");
        process.ShouldContain("Uid:\t1654\t");
        process.ShouldContain("CapBnd:\t0000000000000000");
        process.ShouldContain("NoNewPrivs:\t1");
        process.ShouldContain(" / overlay ro,");

        await FollowAsync("Enter maintenance mode");
        await node.RunAsync("kubectl exec bleepstore-0 -- bleepstore check --deep");
        (await node.FailAsync($"{Client} verify")).ShouldContain("Connect");
        await FollowAsync("Leave maintenance mode");

        await ShouldServeAsync();
    }

    [Fact]
    public async Task Helm_fails_if_the_pods_of_a_cluster_cannot_start()
    {
        await WriteValuesAsync(Cluster);

        await node.FailAsync($"{Upgrade} --install --set image.tag=missing,image.pullPolicy=Never --wait --timeout 10s");

        await node.RunAsync("kubectl wait --for=create pod/bleepstore-2");
    }

    [Fact]
    public async Task A_cluster_of_the_previous_release_is_upgraded_without_a_failed_request()
    {
        await node.AddPreviousReleaseAsync();
        await WriteValuesAsync(Cluster);
        await node.RunAsync(
            $"""
            helm install bleepstore {KubernetesNode.PreviousChart} --values values.yaml
            until kubectl exec bleepstore-0 -- bleepstore cluster status --wait; do sleep 1; done
            kubectl wait --for=condition=Ready pods {OwnPods} --timeout=5m
            """
        );
        (await ListImagesAsync()).ShouldBe([$"bleepstore:{PreviousRelease.Version}"]);

        // A stopping server of that release does not close the connections that a client keeps alive.
        await UnderLoadAsync(() => FollowAsync("Upgrade"), "reconnect");

        await ShouldServeAsync();
        (await ListImagesAsync()).ShouldBe([$"bleepstore:{BuildInformation.Version.Split('+')[0]}"]);
    }

    [Fact]
    public async Task A_setting_and_the_number_of_pods_change_without_a_failed_request()
    {
        const string Setting = "config: {queue: {max_pending: 20000000}}\n";
        await InstallAsync(Cluster);
        var original = await ListPodIdsAsync();

        await WriteValuesAsync(Cluster + Setting);
        await UnderLoadAsync(() => FollowAsync("Upgrade"));
        var replaced = await ListPodIdsAsync();
        replaced.Intersect(original, StringComparer.Ordinal).ShouldBeEmpty();

        await WriteValuesAsync("mode: cluster\ncluster: {antiAffinity: preferred, replicas: 4}\n" + Setting);
        await UnderLoadAsync(() => FollowAsync("Add a pod"));
        (await ListPodIdsAsync()).Length.ShouldBe(4);

        // Only connections that are opened now can lead to the fourth pod.
        await WriteValuesAsync(Cluster + Setting);
        await UnderLoadAsync(() => FollowAsync("Remove a pod"));
        (await ListPodIdsAsync()).ShouldBe(replaced);
        await ShouldServeAsync();
    }

    [Fact]
    public async Task A_bad_setting_stops_at_the_first_pod_is_seen_by_the_restart_check_and_is_rolled_back()
    {
        await InstallAsync(Cluster);
        var output = await FollowAsync("Check a configuration");
        output.ShouldContain("SHA-256 " + output.Split(' ')[0]);
        var original = await ListPodIdsAsync();

        await UnderLoadAsync(async () =>
        {
            await WriteValuesAsync(Cluster + "config: {server: {shutdown_timout: 20s}}");
            await node.FailAsync($"{Upgrade} --wait --timeout 1m");

            // A changed annotation makes the kubelet refresh the ConfigMap at once.
            await node.RunAsync(
                """
                until kubectl logs bleepstore-2 | grep shutdown_timout; do sleep 1; done
                kubectl annotate pod bleepstore-0 refresh=now
                until kubectl exec bleepstore-0 -- grep -q shutdown_timout chart/bleepstore.yaml; do sleep 1; done
                """
            );
            (await node.FailAsync("kubectl exec bleepstore-0 -- bleepstore restart check")).ShouldContain(
                "shutdown_timout"
            );
            await FollowAsync("A halted upgrade");
        });

        (await ListPodIdsAsync())[..2].ShouldBe(original[..2]);
        await ShouldServeAsync();
    }

    [Fact]
    public async Task With_a_dead_node_an_update_halts_and_the_quorum_serves_also_after_a_cold_start()
    {
        await InstallAsync(Cluster);

        // This file keeps a node from starting.
        await node.RunAsync(
            """
            kubectl exec bleepstore-0 -- sh -c 'echo "Stopped by a test." > data/cluster/store-conflict'
            kubectl delete pod bleepstore-0
            kubectl wait --for=create pod/bleepstore-0
            """
        );
        var original = await ListPodIdsAsync();
        (await node.FailAsync($"{Upgrade} --set podLabels.changed=label")).ShouldContain("bleepstore-0 is not ready");
        (await ListPodIdsAsync()).ShouldBe(original);

        // This bypasses the chart's check. The third message comes after the time in which a cold start would have ended the wait.
        await node.RunAsync(
            $$"""
            kubectl rollout restart statefulset/bleepstore
            while [[ $(kubectl get pod bleepstore-2 -o jsonpath='{.metadata.uid}') == {{original[2]}} ]]; do sleep 1; done
            until (( $(kubectl logs bleepstore-2 | grep -c 'Not ready until another node') > 2 )); do sleep 1; done
            """
        );
        (await ListPodIdsAsync())[1].ShouldBe(original[1]);
        await ShouldServeAsync();

        await node.RunAsync(
            $"""
            kubectl delete pods {OwnPods}
            until kubectl wait --for=condition=Ready pod/bleepstore-1 pod/bleepstore-2; do sleep 1; done
            """
        );
        await ShouldServeAsync();
    }

    [Theory]
    [InlineData("")]
    [InlineData(Cluster)]
    public async Task The_volumes_grow_in_size_and_in_number(string mode)
    {
        await InstallAsync(mode + "persistence: {size: 3Gi, drives: {count: 2, size: 3Gi}}");
        var original = await ListPodIdsAsync();

        await WriteValuesAsync(mode + "persistence: {size: 40Gi, drives: {count: 2, size: 3Gi}}");
        (await node.FailAsync(Upgrade)).ShouldContain("nothing was changed");
        await FollowAsync("Grow the volumes");
        (await ListPodIdsAsync()).ShouldBe(original);
        (await node.RunAsync("kubectl get pvc data-bleepstore-0 -o jsonpath={.spec.resources}")).ShouldContain("40Gi");

        await WriteValuesAsync(mode + "persistence: {size: 40Gi, drives: {count: 3, size: 3Gi}}");
        await FollowAsync("Several drives");

        (await node.RunAsync("kubectl exec bleepstore-0 -- bleepstore disk list")).ShouldContain(
            $"on {3 * original.Length} disks"
        );
        await ShouldServeAsync();
    }

    [Fact]
    public async Task A_cluster_recovers_from_a_lost_volume_and_then_from_a_lost_quorum()
    {
        await InstallAsync(Cluster);
        await FollowAsync("Replace a lost volume");
        await ShouldServeAsync();

        await node.RunAsync(
            """
            kubectl delete pvc data-bleepstore-1 data-bleepstore-2 --wait=false
            kubectl delete pod bleepstore-1 bleepstore-2
            """
        );
        await FollowAsync("Enter maintenance mode");
        await FollowAsync("Recover a lost quorum");
        await FollowAsync("Leave maintenance mode");
        await FollowAsync("Add the other pods");

        await ShouldServeAsync();
        await node.RunAsync("helm test bleepstore");
    }

    [Theory]
    [InlineData("")]
    [InlineData(Cluster)]
    public async Task A_store_is_restored_to_new_volumes(string mode)
    {
        await node.RunAsync(
            """
            kubectl create -f - <<END
            apiVersion: v1
            kind: PersistentVolumeClaim
            metadata: {name: backups}
            spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 3Gi}}}
            END
            """
        );
        await InstallAsync(mode + "backup: {existingClaim: backups}");

        // The first scheduled backup may still hold the target's lock.
        await node.RunAsync(
            $"""
            until kubectl exec bleepstore-0 -- bleepstore backup /app/backup; do sleep 1; done
            helm uninstall bleepstore
            kubectl delete pvc {OwnPods}
            """
        );

        await FollowAsync("Restore a backup");
        if (mode == Cluster)
            await FollowAsync("Add the other pods");
        await node.RunAsync("kubectl exec bleepstore-0 -- bleepstore storage claim --all");

        await ShouldServeAsync();
        await node.RunAsync("helm test bleepstore");
    }

    private Task<string> FollowAsync(string heading) => node.RunAsync(KubernetesGuide.ReadCommands()[heading]);

    // A released chart names the registry to which the image is pushed later.
    private Task WriteValuesAsync(string values) =>
        node.WriteAsync("values.yaml", "image: {repository: bleepstore}\nbuckets: [photos]\n" + values);

    private async Task InstallAsync(string values)
    {
        await WriteValuesAsync(values);
        await FollowAsync("Install");
        await node.RunAsync($"{Client} put");
    }

    private Task<string[]> ListPodIdsAsync() => ListPodFieldsAsync(".metadata.uid");

    private async Task<string[]> ListImagesAsync() =>
        [.. (await ListPodFieldsAsync(".spec.containers[0].image")).Distinct(StringComparer.Ordinal)];

    private async Task<string[]> ListPodFieldsAsync(string path) =>
        (await node.RunAsync($"kubectl get pods {OwnPods} -o jsonpath=" + "'{.items[*]" + path + "}'")).Split(' ');

    // A Service learns of a ready pod a moment after the pod's status shows it.
    private async Task ShouldServeAsync() =>
        await node.RunAsync(
            $"""
            until curl --silent --fail --max-time 5 http://bleepstore:9000/readyz; do sleep 1; done
            {Client} put
            {Client} verify
            """
        );

    private async Task UnderLoadAsync(Func<Task> change, string options = "")
    {
        await node.RunAsync("rm -f loading stop");
        var load = node.RunAsync($"{Client} load {options}");
        try
        {
            await await Task.WhenAny(load, node.RunAsync("until [[ -e loading || -e stop ]]; do sleep 0.1; done"));
            await change();
        }
        finally
        {
            await node.WriteAsync("stop", "");
        }

        await load;
    }
}
