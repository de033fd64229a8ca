using System.Collections;
using System.IO.Compression;
using System.Runtime.InteropServices;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Tests.Deployment.Packaging;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Repository;

[assembly: AssemblyFixture(typeof(ReleaseBuild))]

namespace BleepStore.Tests.Deployment.Packaging;

/// <summary>
/// The output of <c>release.sh</c> for this host's Linux runtime and for Windows. It is built on first use, once per test run,
/// unless <c>BLEEPSTORE_TEST_RELEASE</c> names an existing output directory.
/// </summary>
public sealed class ReleaseBuild : IDisposable
{
    private static readonly bool IsArm = RuntimeInformation.OSArchitecture == Architecture.Arm64;

    private readonly Lazy<TemporaryDirectory> _home = new(() => new TemporaryDirectory());
    private readonly Dictionary<string, Task<string>> _steps = new(StringComparer.Ordinal);

    /// <summary>The Linux runtime that this host can run.</summary>
    public static string LinuxRuntime => IsArm ? "linux-arm64" : "linux-x64";

    /// <summary>A package folder for projects that use the released packages. It keeps this build out of the user's cache.</summary>
    public string PackageCache => _home.Value.Join("packages");

    /// <summary>Runs a build tool and returns its output. Unlike other commands, it keeps the user's package sources and caches.</summary>
    public static async Task<string> RunAsync(
        string directory,
        (string Name, string Value)[] variables,
        string program,
        params string[] arguments
    )
    {
        var environment = Environment
            .GetEnvironmentVariables()
            .Cast<DictionaryEntry>()
            .ToDictionary(entry => (string)entry.Key, entry => (string)entry.Value!);
        environment["MSBUILDDISABLENODEREUSE"] = "1";
        environment["AWS_EC2_METADATA_DISABLED"] = "true";
        environment["AWS_REGION"] = "us-east-1";
        foreach (var (name, value) in variables)
            environment[name] = value;
        var command = new ToolCommand(program, arguments)
        {
            WorkingDirectory = directory,
            Environment = environment,
            Timeout = TimeSpan.FromHours(1),
        };
        return (await ToolProcess.RunSuccessfullyAsync(command, CancellationToken.None)).StandardOutput;
    }

    /// <summary>Returns the directory with all released files, which is also a NuGet source.</summary>
    public Task<string> GetDirectoryAsync() =>
        Environment.GetEnvironmentVariable("BLEEPSTORE_TEST_RELEASE") is { Length: > 0 } existing
            ? Task.FromResult(Path.GetFullPath(existing))
            : OnceAsync("build", () => BuildAsync(_home.Value.Join("release")));

    /// <summary>Returns the archive of the image <c>bleepstore</c> or <c>bleepstore-minio</c> for this host.</summary>
    public async Task<string> GetImageAsync(string name) =>
        Path.Join(await GetDirectoryAsync(), $"{name}-image-{BuildInformation.Version}-{LinuxRuntime}.tar");

    public async Task<string> GetChartAsync() =>
        Path.Join(await GetDirectoryAsync(), $"bleepstore-{BuildInformation.Version}.tgz");

    /// <summary>Extracts a runtime's archive, and returns the directory that holds the executable. Tests share it, and must not change it.</summary>
    public Task<string> ExtractAsync(string runtime) => OnceAsync(runtime, async () =>
        {
            var name = $"bleepstore-{BuildInformation.Version}-{runtime}";
            var archive = Path.Join(await GetDirectoryAsync(), name);
            if (runtime.StartsWith("win-", StringComparison.Ordinal))
                await ZipFile.ExtractToDirectoryAsync(archive + ".zip", _home.Value.Path, CancellationToken.None);
            else
                await RunAsync(_home.Value.Path, [], "tar", "-xzf", archive + ".tar.gz");
            return _home.Value.Join(name);
        });

    /// <summary>Creates a file once per test run, and returns its path. The callback gets that path.</summary>
    public Task<string> ShareFileAsync(string name, Func<string, Task> create) => OnceAsync(name, async () =>
        {
            var path = _home.Value.Join(name);
            await create(path);
            return path;
        });

    public void Dispose()
    {
        if (_home.IsValueCreated)
            _home.Value.Dispose();
    }

    /// <summary>Creates a stand-in for Microsoft's base image, which tests cannot assume to be reachable: Debian without a .NET runtime.</summary>
    private static async Task<byte[]> CreateBaseLayerAsync(string directory)
    {
        const string Script = """
            sources=$(ls /etc/apt/sources.list.d/debian.sources /etc/apt/sources.list 2> /dev/null | head -n 1)
            mmdebstrap --quiet --variant=minbase --include=ca-certificates,libssl3 bookworm base.tar "$sources"
            """;
        await RunAsync(directory, [], "bash", "-ec", Script);
        return await File.ReadAllBytesAsync(Path.Join(directory, "base.tar"), CancellationToken.None);
    }

    private Task<string> OnceAsync(string step, Func<Task<string>> run)
    {
        lock (_steps)
        {
            return _steps.TryGetValue(step, out var started)
                ? started
                : _steps[step] = Task.Run(run, CancellationToken.None);
        }
    }

    /// <summary>Runs <c>release.sh</c> without a registry, and returns the output directory.</summary>
    internal static async Task<string> BuildAsync(string output)
    {
        TestRequirement.Program("mmdebstrap", "Debian's mmdebstrap");
        TestRequirement.Program("etcd", "Debian's etcd-server");
        TestRequirement.Program("helm", "conda-forge's kubernetes-helm");
        TestRequirement.Program("syft", "conda-forge's syft");
        using var work = new TemporaryDirectory();
        var etcd = (await RunAsync(work.Path, [], "bash", "-c", "command -v etcd")).Trim();
        var mirror = await EtcdMirror.CreateAsync(work.Path, IsArm ? "arm64" : "amd64", etcd);
        await using var registry = await BaseImageRegistry.StartAsync(await CreateBaseLayerAsync(work.Path));
        await RunAsync(
            work.Path,
            [("ETCD_RELEASES", mirror.Url), ("DOTNET_CONTAINER_INSECURE_REGISTRIES", registry.Authority)],
            RepositoryFiles.Absolute("release.sh"),
            "--sbom",
            "--runtimes",
            $"{LinuxRuntime} win-x64",
            "--base-image",
            registry.Image,
            output
        );
        return output;
    }
}
