using BleepStore.S3.Wire.Protocol;
using BleepStore.Tests.Deployment.Packaging;
using BleepStore.Tests.EndToEnd.Upgrades;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Repository;

namespace BleepStore.Tests.Deployment.Kubernetes;

/// <summary>
/// A real one-node Kubernetes with the released image and chart, started on first use. It runs in private namespaces without a route out,
/// and its commands get neither the user's environment nor the user's kubeconfig.
/// </summary>
public sealed class KubernetesNode(ReleaseBuild release) : IAsyncDisposable
{
    /// <summary>The directory of the previous release's chart, relative to the working directory.</summary>
    public const string PreviousChart = "previous/deploy/helm/bleepstore";

    private const string DescribePods = """
        kubectl get pods,pvc
        kubectl get events --field-selector type=Warning --sort-by=.lastTimestamp | tail -n 8 | cut -c -300
        for pod in $(kubectl get pods -o name); do
          echo "--- $pod"
          kubectl logs $pod --tail=20 2>&1 | cut -c -400 || true
        done
        """;

    private static readonly string Script = RepositoryFiles.Absolute(
        "BleepStore.Tests/Deployment/Kubernetes/node/cluster.sh"
    );

    private readonly TemporaryDirectory _home = new();
    private Task? _started;

    private static string Cache =>
        Environment.GetEnvironmentVariable("BLEEPSTORE_TEST_KUBERNETES_CACHE") is { Length: > 0 } cache
            ? cache
            : RepositoryFiles.Absolute("BleepStore.Tests/bin/tools/kubernetes-node");

    // Of the host's directories, the node can write only to its state.
    private string WorkingDirectory => _home.Join("state", "tmp");

    public Task StartAsync() => _started ??= CreateAsync();

    /// <summary>Runs a Bash script on the node, fails at its first failing command, and returns its output.</summary>
    public async Task<string> RunAsync(string script)
    {
        try
        {
            var result = await ToolProcess.RunSuccessfullyAsync(Enter(script), CancellationToken.None);
            return result.StandardOutput.Trim();
        }
        catch (ToolFailedException e)
        {
            // The next test deletes the pods and their logs.
            var pods = await ToolProcess.RunAsync(Enter(DescribePods), CancellationToken.None);
            throw new InvalidOperationException($"A script failed with these pods:\n{pods.StandardOutput}", e);
        }
    }

    /// <summary>Runs a Bash script that must fail, and returns its output and errors.</summary>
    public async Task<string> FailAsync(string script)
    {
        var result = await ToolProcess.RunAsync(Enter(script), CancellationToken.None);
        result.ExitCode.ShouldNotBe(0, result.Describe());
        return result.StandardOutput + result.StandardError;
    }

    /// <summary>Writes a file in the working directory of the scripts.</summary>
    public Task WriteAsync(string name, string text) =>
        File.WriteAllTextAsync(Path.Join(WorkingDirectory, name), text, CancellationToken.None);

    /// <summary>Adds the previous release's image, and its chart as <see cref="PreviousChart"/>.</summary>
    public async Task AddPreviousReleaseAsync()
    {
        await ControlAsync("build", PreviousRelease.Version, await PreviousRelease.GetExecutableAsync());
        var archive = _home.Join("previous.tar");
        string[] export = ["archive", "--prefix=previous/", "--output", archive, PreviousRelease.Commit, "deploy/helm"];
        await ReleaseBuild.RunAsync(RepositoryPaths.Root, [], "git", export);
        await ReleaseBuild.RunAsync(WorkingDirectory, [], "tar", "-xf", archive);
    }

    public async ValueTask DisposeAsync()
    {
        if (Directory.Exists(_home.Join("state")))
            await ControlAsync("down");
        _home.Dispose();
    }

    private ToolCommand Command(params string[] arguments) =>
        new(Script, arguments)
        {
            WorkingDirectory = _home.Path,
            Environment = new Dictionary<string, string>
            {
                ["PATH"] = "/usr/bin:/bin:" + Environment.GetEnvironmentVariable("PATH"),
                ["K8S_CACHE"] = Cache,
                ["K8S_STATE"] = _home.Join("state"),
                ["AWS_EC2_METADATA_DISABLED"] = "true",
            },
            Timeout = TimeSpan.FromMinutes(15),
        };

    private ToolCommand Enter(string script) =>
        Command("exec", "bash", "-eo", "pipefail", "-c", script) with
        {
            WorkingDirectory = WorkingDirectory,
        };

    private async Task ControlAsync(params string[] arguments) =>
        await ToolProcess.RunSuccessfullyAsync(Command(arguments), CancellationToken.None);

    private async Task CreateAsync()
    {
        // No package can supply cgroup v1, so a host without it skips these tests even in CI.
        Assert.SkipUnless(OperatingSystem.IsLinux(), "The Kubernetes node runs only on Linux.");
        var check = await ToolProcess.RunAsync(Command("check"), CancellationToken.None);
        if (check.ExitCode == 1)
            Assert.Skip(check.StandardOutput.Trim());

        // Only this step has the user's environment, for the package sources.
        await ReleaseBuild.RunAsync(_home.Path, [("K8S_CACHE", Cache)], Script, "prepare");
        await ControlAsync("up");
        File.Copy(Path.Join(Path.GetDirectoryName(Script), "client.py"), Path.Join(WorkingDirectory, "client.py"));

        // The manual's commands name the chart by its path in the repository.
        var charts = Directory.CreateDirectory(Path.Join(WorkingDirectory, "deploy", "helm")).FullName;
        if (Environment.GetEnvironmentVariable("BLEEPSTORE_TEST_KUBERNETES_SERVER") is { Length: > 0 } server)
        {
            await ControlAsync("build", BuildInformation.Version.Split('+')[0], Path.GetFullPath(server));
            await ReleaseBuild.RunAsync(charts, [], "cp", "-R", HelmRelease.Chart, ".");
            return;
        }

        await ControlAsync("import", await release.GetImageAsync("bleepstore"));
        await ReleaseBuild.RunAsync(charts, [], "tar", "-xzf", await release.GetChartAsync());
    }
}
