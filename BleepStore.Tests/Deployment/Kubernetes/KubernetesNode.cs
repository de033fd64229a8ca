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

    /// <summary>The time limit of a script that names none.</summary>
    public const int DefaultMinutes = 2;

    private const string DescribePods = """
        set +e
        date
        cat /proc/loadavg
        kubectl get statefulsets,pods,pvc
        kubectl get events --field-selector type=Warning --sort-by=.lastTimestamp | tail -n 8 | cut -c -300
        for pod in $(kubectl get pods -o name); do
          echo "--- $pod"
          kubectl logs $pod --tail=30 2>&1 | cut -c -400
          kubectl logs $pod --previous --tail=5 2> /dev/null | cut -c -400 | sed 's/^/previous container: /'
        done
        tail -n 3 ../log/{kubelet,kube-controller-manager,python3} | cut -c -300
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
    /// <param name="script">The commands.</param>
    /// <param name="minutes">The time limit, which should be about twice the script's usual duration.</param>
    public async Task<string> RunAsync(string script, int minutes = DefaultMinutes)
    {
        // The trace shows which command failed or hung, and when it started.
        var result = await ExpectAsync("PS4='+ $SECONDS s: '; set -x\n" + script, minutes, succeeds: true);
        return result.StandardOutput.Trim();
    }

    /// <summary>Runs a Bash script that must fail, and returns its output and errors.</summary>
    public async Task<string> FailAsync(string script)
    {
        var result = await ExpectAsync(script, DefaultMinutes, succeeds: false);
        return result.StandardOutput + result.StandardError;
    }

    /// <summary>Writes a file in the working directory of the scripts.</summary>
    public Task WriteAsync(string name, string text) =>
        File.WriteAllTextAsync(Path.Join(WorkingDirectory, name), text, CancellationToken.None);

    /// <summary>Adds the previous release's image, and its chart as <see cref="PreviousChart"/>.</summary>
    public async Task AddPreviousReleaseAsync()
    {
        await AddImageAsync(PreviousRelease.Version, await PreviousRelease.GetExecutableAsync());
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
            Timeout = TimeSpan.FromMinutes(4),
        };

    private ToolCommand Enter(string script, int minutes) =>
        Command("exec", "bash", "-eo", "pipefail", "-c", script) with
        {
            WorkingDirectory = WorkingDirectory,
            Timeout = TimeSpan.FromMinutes(minutes),
        };

    private async Task<ToolResult> ExpectAsync(string script, int minutes, bool succeeds)
    {
        try
        {
            var result = await ToolProcess.RunAsync(Enter(script, minutes), CancellationToken.None);
            var hasSucceeded = result.ExitCode == 0;
            return hasSucceeded == succeeds ? result : throw new ToolFailedException(result.Describe());
        }
        catch (ToolFailedException e)
        {
            // The next test deletes the pods and their logs.
            var pods = await ToolProcess.RunAsync(Enter(DescribePods, DefaultMinutes), CancellationToken.None);
            throw new InvalidOperationException($"A script did not end as expected:\n{pods.StandardOutput}", e);
        }
    }

    private async Task AddImageAsync(string tag, string executable)
    {
        var archive = await release.ShareFileAsync($"node-image-{tag}.tar", path =>
            ControlAsync("build", tag, executable, path)
        );
        await ControlAsync("import", archive);
    }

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
            await AddImageAsync(BuildInformation.Version.Split('+')[0], Path.GetFullPath(server));
            await ReleaseBuild.RunAsync(charts, [], "cp", "-R", HelmRelease.Chart, ".");
            return;
        }

        await ControlAsync("import", await release.GetImageAsync("bleepstore"));
        await ReleaseBuild.RunAsync(charts, [], "tar", "-xzf", await release.GetChartAsync());
    }
}
