using BleepStore.Tests.EndToEnd.Clients;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Minio;

/// <summary>MinIO's own client, and the scripts in the <c>bleepstore-minio</c> image, against a server in the MinIO mode.</summary>
[Part(Parts.Clients)]
public sealed class MinioClientTests(MinioModeFixture fixture) : IClassFixture<MinioModeFixture>
{
    [Fact]
    public async Task Mc_runs_the_commands_of_a_typical_setup_script()
    {
        if ((await RunAsync(McSteps.Locate)).ExitCode != 0)
        {
            TestRequirement.Missing("MinIO's mc is not installed (minio-client on conda-forge).");
        }

        var result = await RunAsync(
            $$"""
            {{McSteps.Locate}}
            export MC_HOST_store="http://$MINIO_ROOT_USER:$MINIO_ROOT_PASSWORD@$ADDRESS"
            mc() { "$client" "$@"; }
            mc ready store
            mc mb --region eu-west-3 store/files
            mc mb --ignore-existing store/files
            mc ilm rule add --noncurrent-expire-newer 3 store/files
            rule=(store/files arn:minio:sqs::scan:webhook --event put --suffix .jpg)
            mc event add "${rule[@]}"
            mc event add --ignore-existing "${rule[@]}"
            mc event rm "${rule[@]}"
            test -z "$(mc event ls store/files)"
            "$client" watch --json store/files > watched &
            trap 'kill $! || true' EXIT # The watcher may have ended with its bucket.
            echo text > file
            until grep -q 'files/a b' watched; do kill -0 $!; mc cp --quiet --tags 'color=dark red' file 'store/files/a b'; done
            mc cp --quiet file store/files/plain
            test "$(mc find store/files --tags 'color=dark r.*')" = 'store/files/a b'
            mc cp --quiet file store/files/old/one
            mc rm --force --purge store/files/old
            test "$(mc find store/files --name one)" = ''
            mc rb --force store/files

            # The client does not sort the values of a repeated parameter when it signs a request, which AWS requires.
            export MC_HOST_aws="http://$MINIO_ROOT_USER:$MINIO_ROOT_PASSWORD@{{fixture.Aws.Endpoint.Authority}}"
            mc watch aws 2>&1 | grep 'signature we calculated'
            """
        );
        result.ExitCode.ShouldBe(0, result.Describe());
    }

    [Theory]
    [InlineData("mc ready local", 0)]
    [InlineData("curl -f http://$ADDRESS/minio/health/live", 0)]
    [InlineData("curl -f http://$ADDRESS/other", 2)]
    [InlineData("mc mb local/ready", 2)]
    public async Task The_images_health_checks_query_the_server(string command, int exitCode)
    {
        var scripts = Path.Join(RepositoryPaths.Root, "BleepStore.Minio", "Image");
        var result = await RunAsync(
            $"""PATH="{Path.GetDirectoryName(RepositoryPaths.ServerExecutable)}:$PATH" sh "{scripts}"/{command}"""
        );
        result.ExitCode.ShouldBe(exitCode, result.Describe());
    }

    private async Task<ToolResult> RunAsync(string script)
    {
        using var home = new TemporaryDirectory();
        var command = new ToolCommand("bash", "-e", "-c", script)
        {
            WorkingDirectory = home.Path,
            Timeout = TestTimeout.Limit,
            Environment = new Dictionary<string, string>(StringComparer.Ordinal)
            {
                ["PATH"] = Environment.GetEnvironmentVariable("PATH") ?? "",
                ["DOTNET_ROOT"] = Environment.GetEnvironmentVariable("DOTNET_ROOT") ?? "",
                ["HOME"] = home.Path,
                ["BLEEPSTORE_RUNTIME_DIR"] = home.Path,
                ["ADDRESS"] = fixture.Minio.Endpoint.Authority,
                ["BLEEPSTORE__SERVER__COMPATIBILITY"] = "minio",
                ["MINIO_ADDRESS"] = $":{fixture.Minio.Endpoint.Port}",
                ["MINIO_ROOT_USER"] = fixture.Minio.AccessKey,
                ["MINIO_ROOT_PASSWORD"] = fixture.Minio.SecretKey,
            },
        };
        return await ToolProcess.RunAsync(command, TestContext.Current.CancellationToken);
    }
}
