using BleepStore.S3.Wire.Protocol;
using BleepStore.Tests.Minio.Drives;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Repository;

namespace BleepStore.Tests.Deployment.Packaging;

/// <summary>Runs the released images under podman, in each way that the documentation describes.</summary>
[Part(Parts.Packages)]
public sealed class RunningImageTests(ReleaseBuild release, PodmanHost host) : IClassFixture<PodmanHost>, IAsyncLifetime
{
    private const string Published = "http://127.0.0.1:9000";
    private const string ComposeCredentials = "admin:secret-of-this-test";
    private const string ComposeContainer = "bleepstore-bleepstore-1";

    // Sends an upload slowly until the server has received SIGTERM and stopped reporting ready, and then sends the rest.
    // After podman kill, the restart policy would start the container again.
    private const string UploadDuringShutdown = """
        container=$1 && shift
        {
            sent=0
            until [[ -e stopping ]]; do printf '%1000s' && sent=$((sent + 1000)) && sleep 0.1; done
            printf "%$((3000000 - sent))s"
        } | "$@" --verbose --upload-file - -H 'Content-Length: 3000000' -H 'Transfer-Encoding:' --expect100-timeout 100 2> upload.log &
        until grep -qs '^< HTTP/1.1' upload.log; do sleep 0.1; done
        upload=$!
        podman stop --time 100 "$container" &
        while curl --silent --fail http://127.0.0.1:9000/readyz; do sleep 0.1; done
        touch stopping
        wait $upload || { cat upload.log && exit 1; }
        wait $!
        """;

    // Runs MinIO on the directory $0 for the duration of one request.
    private const string CurlWithMinio = """
        export MINIO_ROOT_USER=admin MINIO_ROOT_PASSWORD=change-this-secret MINIO_BROWSER=off MINIO_UPDATE=off
        minio server "$0" --address 127.0.0.1:9000 > minio.log 2>&1 &
        trap 'kill $!; wait' EXIT
        "$@" --retry-connrefused
        """;

    // Too large to be stored in the metadata or in a pack file.
    private static readonly string Content = Convert.ToHexString(SeededBytes.Create(300_000, seed: 1));

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        TestRequirement.Program("docker-compose", "conda-forge's docker-compose");
        await host.StartAsync();
        await host.LoadAsync(await release.GetImageAsync("bleepstore"));
        await host.LoadAsync(await release.GetImageAsync("bleepstore-minio"));
        await File.WriteAllTextAsync(Path.Join(host.Directory, "content"), Content, Token);
    }

    public async ValueTask DisposeAsync() => await host.ResetAsync();

    [Fact]
    public async Task The_Compose_file_keeps_its_data_through_SIGTERM_a_new_container_and_SIGKILL()
    {
        await File.WriteAllTextAsync(
            Path.Join(host.Directory, "compose.env"),
            "BLEEPSTORE_SECRET_KEY=secret-of-this-test\n",
            Token
        );
        string[] compose =
        [
            "docker-compose",
            "--file",
            RepositoryFiles.Absolute("deploy/compose.yaml"),
            "--env-file",
            "compose.env",
        ];
        await UpAsync(compose, ComposeContainer);
        await host.RunAsync([.. compose, "exec", "bleepstore", "bleepstore", "bucket", "create", "photos"]);
        await PutAsync(ComposeCredentials, Published + "/photos/a");
        (await host.RunAsync("curl", "--fail", "--compressed", "http://127.0.0.1:9001/console/")).ShouldContain(
            "BleepStore"
        );
        await ShouldBeConfinedAsync(ComposeContainer);

        await host.RunAsync([
            "bash",
            "-ec",
            UploadDuringShutdown,
            "bash",
            ComposeContainer,
            .. Curl(ComposeCredentials, Published + "/photos/late"),
        ]);
        (await host.RunAsync("podman", "wait", ComposeContainer)).ShouldBe("0");
        await host.RunAsync([.. compose, "down"]);
        await UpAsync(compose, ComposeContainer);
        (await host.RunAsync([.. Curl(ComposeCredentials, Published + "/photos/late"), "--head"])).ShouldContain(
            "Content-Length: 3000000"
        );

        await PutAsync(ComposeCredentials, Published + "/photos/b");
        await host.RunAsync([.. compose, "stop", "--timeout", "0"]);
        (await host.RunAsync("podman", "wait", ComposeContainer)).ShouldBe("137");
        await UpAsync(compose, ComposeContainer);
        await ShouldReadAsync(ComposeCredentials, Published + "/photos/a");
        await ShouldReadAsync(ComposeCredentials, Published + "/photos/b");

        await host.RunAsync([.. compose, "stop"]);
        await host.RunAsync([.. compose, "run", "--rm", "bleepstore", "check", "--deep"]);
    }

    [Fact]
    public async Task The_MinIO_image_runs_the_documented_Compose_file_and_serves_mc()
    {
        TestRequirement.Program("mc", "conda-forge's minio-client");
        await File.WriteAllTextAsync(Path.Join(host.Directory, "minio.yaml"), ComposeGuide.Yaml, Token);
        string[] compose = ["docker-compose", "--file", "minio.yaml", "--project-name", "moved"];
        await UpAsync(compose, "moved-minio-1");
        await host.RunAsync([.. compose, "exec", "minio", "curl", "-f", "http://localhost:9000/minio/health/live"]);
        await host.RunAsync([.. compose, "exec", "minio", "bleepstore", "bucket", "create", "photos"]);
        (await host.RunAsync("curl", "--fail", "--compressed", "http://127.0.0.1:9001/console/")).ShouldContain(
            "BleepStore"
        );
        await host.RunAsync("mc", "alias", "set", "moved", Published, "admin", "change-this-secret");
        await host.RunAsync("mc", "cp", "content", "moved/photos/a");

        await StopAsync("moved-minio-1");
        await host.RunAsync([.. compose, "down"]);
        await UpAsync(compose, "moved-minio-1");

        (await host.RunAsync("mc", "cat", "moved/photos/a")).ShouldBe(Content);
    }

    [Fact]
    public async Task The_documented_Compose_steps_import_a_volume_on_which_MinIO_still_starts()
    {
        const string credentials = "admin:change-this-secret";
        TestRequirement.Program("minio", "conda-forge's minio-server");
        await File.WriteAllTextAsync(Path.Join(host.Directory, "minio.yaml"), ComposeGuide.Yaml, Token);
        string[] compose = ["docker-compose", "--file", "minio.yaml", "--project-name", "moved"];
        await host.RunAsync([.. compose, "create", "--pull", "never"]);
        var volume = await host.RunAsync("podman", "volume", "inspect", "--format", "{{.Mountpoint}}", "moved_data");
        await WithMinioAsync([.. Curl(credentials, Published + "/photos"), "--request", "PUT"]);
        await WithMinioAsync([.. Curl(credentials, Published + "/photos/a"), "--upload-file", "content"]);

        await Task.WhenAll(host.RunAsync([.. compose, .. ComposeGuide.Steps[0]]), CheckHealthAsync());
        foreach (var step in ComposeGuide.Steps[1..])
            await host.RunAsync([.. compose, .. step]);

        await ShouldReadAsync(credentials, Published + "/photos/a");
        await host.RunAsync([.. compose, "down"]);
        (await WithMinioAsync(Curl(credentials, Published + "/photos/a"))).ShouldBe(Content);

        Task<string> WithMinioAsync(string[] curl) => host.RunAsync(["bash", "-ec", CurlWithMinio, volume, .. curl]);

        // Without systemd, podman does not schedule the check for which the first step waits.
        async Task CheckHealthAsync()
        {
            await host.UntilAsync("moved-minio-1", "curl", "--fail", Published + "/readyz");
            await host.RunAsync("podman", "healthcheck", "run", "moved-minio-1");
        }
    }

    [Fact]
    public async Task The_images_that_the_release_workflow_pushes_can_be_pulled_and_run()
    {
        TestRequirement.Program("docker-registry", "Debian's docker-registry");
        var configuration =
            $"{{version: 0.1, storage: {{filesystem: {{rootdirectory: registry}}}}, http: {{addr: '{PodmanHost.Registry}'}}}}";
        await File.WriteAllTextAsync(Path.Join(host.Directory, "registry.yaml"), configuration, Token);
        await host.RunAsync("bash", "-c", "docker-registry serve registry.yaml > registry.log 2>&1 &");
        await host.UntilAsync("", "curl", "--fail", $"http://{PodmanHost.Registry}/v2/");

        var digests = await host.RunAsync(
            RepositoryFiles.Absolute(".github/push-images.sh"),
            await release.GetDirectoryAsync(),
            BuildInformation.Version,
            PodmanHost.Registry
        );

        foreach (var name in (string[])["bleepstore", "bleepstore-minio"])
        {
            var image = $"{PodmanHost.Registry}/{name}:{BuildInformation.Version}";
            (
                await host.RunAsync("podman", "run", "--rm", "--pull=always", "--network=none", image, "--version")
            ).ShouldContain(BuildInformation.Version);

            // An attestation is found by the digest that the registry reports for the tag.
            var digest = await host.RunAsync(
                "curl",
                "--fail",
                "--silent",
                "--output",
                "/dev/null",
                "--write-out",
                "%header{docker-content-digest}",
                "--header",
                "Accept: application/vnd.oci.image.index.v1+json, application/vnd.docker.distribution.manifest.list.v2+json",
                $"http://{PodmanHost.Registry}/v2/{name}/manifests/{BuildInformation.Version}"
            );
            digests.Split('\n').ShouldContain($"{digest["sha256:".Length..]}  {PodmanHost.Registry}/{name}");
        }
    }

    private static string[] Curl(string credentials, string url) =>
        [
            "curl",
            "--silent",
            "--show-error",
            "--fail",
            "--retry",
            "6",
            "--aws-sigv4",
            "aws:amz:us-east-1:s3",
            "--user",
            credentials,
            "--header",
            "x-amz-content-sha256: UNSIGNED-PAYLOAD",
            url,
        ];

    private Task<string> PutAsync(string credentials, string url) =>
        host.RunAsync([.. Curl(credentials, url), "--upload-file", "content"]);

    private async Task ShouldReadAsync(string credentials, string url) =>
        (await host.RunAsync(Curl(credentials, url))).ShouldBe(Content);

    // Podman schedules health checks with systemd, so run the container's check here instead of passing --wait.
    private async Task UpAsync(string[] compose, string container)
    {
        await host.RunAsync([.. compose, "up", "--detach", "--pull", "never"]);
        await host.UntilAsync(container, "podman", "healthcheck", "run", container);
    }

    private async Task StopAsync(string container)
    {
        await host.RunAsync("podman", "stop", "--time", "100", container);
        (await host.InspectAsync(container, "{{.State.ExitCode}}")).ShouldBe(
            "0",
            await host.RunAsync("sh", "-c", "podman logs --tail 20 \"$0\" 2>&1", container)
        );
    }

    private async Task ShouldBeConfinedAsync(string container)
    {
        var process = await host.RunAsync("podman", "exec", container, "cat", "/proc/1/status", "/proc/1/mounts");
        process.ShouldContain("Uid:\t1654\t");
        process.ShouldContain("CapBnd:\t0000000000000000");
        process.ShouldContain("NoNewPrivs:\t1");
        process.ShouldContain(" / overlay ro,");
    }
}
