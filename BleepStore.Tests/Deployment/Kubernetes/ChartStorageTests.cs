namespace BleepStore.Tests.Deployment.Kubernetes;

/// <summary>Checks, grows and restores volumes on a real kubelet.</summary>
[Part(Parts.KubernetesStorage)]
public sealed class ChartStorageTests(KubernetesNode node) : RunningChartTest(node), IClassFixture<KubernetesNode>
{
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
        var process = await Node.RunAsync("kubectl exec bleepstore-0 -- cat /proc/1/status /proc/1/mounts");
        process.ShouldContain("Uid:\t1654\t");
        process.ShouldContain("CapBnd:\t0000000000000000");
        process.ShouldContain("NoNewPrivs:\t1");
        process.ShouldContain(" / overlay ro,");

        await FollowAsync("Enter maintenance mode");
        await Node.RunAsync("kubectl exec bleepstore-0 -- bleepstore check --deep");
        (await Node.FailAsync($"{Client} verify")).ShouldContain("Connect");
        await FollowAsync("Leave maintenance mode");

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
        (await Node.FailAsync(Upgrade)).ShouldContain("nothing was changed");
        await FollowAsync("Grow the volumes");
        (await ListPodIdsAsync()).ShouldBe(original);
        (await Node.RunAsync("kubectl get pvc data-bleepstore-0 -o jsonpath={.spec.resources}")).ShouldContain("40Gi");

        await WriteValuesAsync(mode + "persistence: {size: 40Gi, drives: {count: 3, size: 3Gi}}");
        await FollowAsync("Several drives", minutes: 6);

        (await Node.RunAsync("kubectl exec bleepstore-0 -- bleepstore disk list")).ShouldContain(
            $"on {3 * original.Length} disks"
        );
        await ShouldServeAsync();
    }

    [Theory]
    [InlineData("")]
    [InlineData(Cluster)]
    public async Task A_store_is_restored_to_new_volumes(string mode)
    {
        await Node.RunAsync(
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
        await Node.RunAsync(
            $"""
            until kubectl exec bleepstore-0 -- bleepstore backup /app/backup; do sleep 5; done
            helm uninstall bleepstore
            kubectl delete pvc {OwnPods}
            """
        );

        await FollowAsync("Restore a backup", minutes: 3);
        if (mode == Cluster)
            await FollowAsync("Add the other pods", minutes: 6);
        await Node.RunAsync("kubectl exec bleepstore-0 -- bleepstore storage claim --all");

        await ShouldServeAsync();
        await Node.RunAsync("helm test bleepstore", minutes: 3);
    }
}
