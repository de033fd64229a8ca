using System.Runtime.InteropServices;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Repository;

namespace BleepStore.Tests.Deployment.Packaging;

/// <summary>The extracted <c>linux-arm64</c> archive, and the emulator that runs it. It is built unless <c>BLEEPSTORE_TEST_RELEASE</c> has it.</summary>
public sealed class Arm64Archive : IAsyncLifetime
{
    private static readonly string Name = $"bleepstore-{BuildInformation.Version}-linux-arm64";
    private static readonly string Qemu = RepositoryFiles.Absolute(
        "BleepStore.Tests/bin/tools/qemu/usr/bin/qemu-aarch64"
    );
    private static readonly string Libraries = RepositoryFiles.Absolute("BleepStore.Tests/bin/tools/arm64");

    private readonly TemporaryDirectory _directory = new();

    /// <summary>The command that precedes <see cref="Executable"/>.</summary>
    public static string[] Launcher =>
        [Qemu, "-cpu", "neoverse-n1", "-L", Libraries, "-E", "DOTNET_EnableWriteXorExecute=0"];

    public string Executable => _directory.Join(Name, "bleepstore");

    public async ValueTask InitializeAsync()
    {
        if (RuntimeInformation.OSArchitecture != Architecture.X64 || !File.Exists(Qemu) || !Directory.Exists(Libraries))
        {
            TestRequirement.Missing(
                "The test needs an x64 host, qemu and the arm64 libraries. Run ./test.sh --release --part arm64."
            );
        }

        var file = Name + ".tar.gz";
        var release = Environment.GetEnvironmentVariable("BLEEPSTORE_TEST_RELEASE");
        if (string.IsNullOrEmpty(release) || !File.Exists(Path.Join(release, file)))
        {
            release = _directory.Join("release");
            string[] arguments = ["--archives-only", "--runtimes", "linux-arm64", release];
            await ReleaseBuild.RunAsync(_directory.Path, [], RepositoryFiles.Absolute("release.sh"), arguments);
        }

        await ReleaseBuild.RunAsync(_directory.Path, [], "tar", "-xzf", Path.GetFullPath(Path.Join(release, file)));
    }

    public ValueTask DisposeAsync()
    {
        _directory.Dispose();
        return ValueTask.CompletedTask;
    }
}
