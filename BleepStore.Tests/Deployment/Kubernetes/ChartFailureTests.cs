namespace BleepStore.Tests.Deployment.Kubernetes;

/// <summary>Breaks and repairs a cluster on a real kubelet.</summary>
[Part(Parts.KubernetesFailure)]
public sealed class ChartFailureTests(KubernetesNode node) : RunningChartTest(node), IClassFixture<KubernetesNode>
{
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
            await Node.FailAsync($"{Upgrade} --wait --timeout 1m");

            // A changed annotation makes the kubelet refresh the ConfigMap at once.
            await Node.RunAsync(
                """
                until kubectl logs bleepstore-2 | grep shutdown_timout; do sleep 2; done
                kubectl annotate pod bleepstore-0 refresh=now
                until kubectl exec bleepstore-0 -- grep -q shutdown_timout chart/bleepstore.yaml; do sleep 2; done
                """
            );
            (await Node.FailAsync("kubectl exec bleepstore-0 -- bleepstore restart check")).ShouldContain(
                "shutdown_timout"
            );
            await FollowAsync("A halted upgrade", minutes: 3);
        });

        (await ListPodIdsAsync())[..2].ShouldBe(original[..2]);
        await ShouldServeAsync();
        await Node.RunAsync("helm test bleepstore", minutes: 5);
    }

    [Fact]
    public async Task With_a_dead_node_an_update_halts_and_the_quorum_serves_also_after_a_cold_start()
    {
        await InstallAsync(Cluster);

        // This file keeps a node from starting.
        await Node.RunAsync(
            """
            kubectl exec bleepstore-0 -- sh -c 'echo "Stopped by a test." > data/cluster/store-conflict'
            kubectl delete pod bleepstore-0
            kubectl wait --for=create pod/bleepstore-0
            """
        );
        var original = await ListPodIdsAsync();
        (await Node.FailAsync($"{Upgrade} --set podLabels.changed=label")).ShouldContain("bleepstore-0 is not ready");
        (await ListPodIdsAsync()).ShouldBe(original);

        // This bypasses the chart's check. The third message comes after the time in which a cold start would have ended the wait.
        var last = original[2];
        await Node.RunAsync(
            $$"""
            kubectl rollout restart statefulset/bleepstore
            while [[ $(kubectl get pod bleepstore-2 -o jsonpath='{.metadata.uid}') == {{last}} ]]; do sleep 2; done
            until (( $(kubectl logs bleepstore-2 | grep -c 'Not ready until another node') > 2 )); do sleep 5; done
            """,
            minutes: 4
        );
        (await ListPodIdsAsync())[1].ShouldBe(original[1]);
        await ShouldServeAsync();

        await Node.RunAsync(
            $"""
            kubectl delete pods {OwnPods}
            until kubectl wait --for=condition=Ready pod/bleepstore-1 pod/bleepstore-2; do sleep 2; done
            """,
            minutes: 3
        );
        await ShouldServeAsync();
    }

    [Fact]
    public async Task A_cluster_recovers_from_a_lost_volume_and_then_from_a_lost_quorum()
    {
        await InstallAsync(Cluster);
        await FollowAsync("Replace a lost volume", minutes: 4);
        await ShouldServeAsync();

        await Node.RunAsync(
            """
            kubectl delete pvc data-bleepstore-1 data-bleepstore-2 --wait=false
            kubectl delete pod bleepstore-1 bleepstore-2
            """
        );
        await FollowAsync("Enter maintenance mode");
        await FollowAsync("Recover a lost quorum");
        await FollowAsync("Leave maintenance mode");
        await FollowAsync("Add the other pods", minutes: 6);

        await ShouldServeAsync();
        await Node.RunAsync("helm test bleepstore", minutes: 3);
    }
}
