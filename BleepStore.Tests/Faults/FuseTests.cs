using BleepStore.Tests.Storage;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Faults;

/// <summary>On the FUSE file systems that self-hosters use, the server either works or refuses to start with the cause.</summary>
[Part(Parts.LongFaults)]
public sealed class FuseTests : IAsyncDisposable
{
    private const string NetworkWarning = "is on a network file system";
    private const string Exfat = """
        truncate --size 1G image && mkfs.exfat image
        device=$(losetup --find --show image)
        trap 'losetup --detach $device' EXIT
        mount.exfat-fuse $device mount
        """;

    private readonly TemporaryDirectory _directory = new();
    private bool _isMounted;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string Mount => _directory.Join("mount");

    [Theory]
    [InlineData("exfat-fuse", Exfat, false)]
    [InlineData("mergerfs", "mergerfs -o cache.files=off,minfreespace=1M $PWD/branch mount", false)]
    [InlineData("rclone", "rclone mount --daemon --vfs-cache-mode writes --cache-dir cache branch mount", true)]
    public async Task Objects_of_every_size_are_stored(string package, string mount, bool isNetwork)
    {
        await MountAsync(package, mount);

        await using var server = await ServerProcess.StartAsync(
            OptionsWith("STORAGE__LOCAL__ROOT_DIR", "objects"),
            Token
        );

        using var client = ProcessClient.Connect(server);
        await client.PutBucketAsync(ProcessClient.Bucket, Token);
        foreach (var length in (int[])[100_000, 1_000_000])
        {
            await ProcessClient.PutAsync(client, "key", length);
            using var response = await client.GetObjectAsync(ProcessClient.Bucket, "key", Token);
            using var content = new MemoryStream();
            await response.ResponseStream.CopyToAsync(content, Token);
            content.ToArray().SequenceEqual(TestBytes.Make(length)).ShouldBeTrue();
        }

        (await server.StopAsync(Token)).ShouldBe(0);
        server.Log.ToString().Contains(NetworkWarning, StringComparison.Ordinal).ShouldBe(isNetwork);
    }

    [Theory]
    [InlineData("rclone", "rclone mount --daemon branch mount", "STORAGE__LOCAL__ROOT_DIR", "which the store needs")]
    [InlineData(
        "mergerfs",
        "mergerfs -o cache.files=off,minfreespace=1M $PWD/branch mount",
        "METADATA__SQLITE__PATH",
        "No such device"
    )]
    public async Task A_refusal_names_the_path_and_the_cause(string package, string mount, string setting, string cause)
    {
        await MountAsync(package, mount);

        await using var server = ServerProcess.Launch(OptionsWith(setting, "store"));

        (await server.WaitForExitAsync(TestTimeout.Limit, Token)).ShouldBe(ExitCodes.StoreUnavailable);
        server.Log.ToString().ShouldContain(Path.Join(Mount, "store"));
        server.Log.ToString().ShouldContain(cause);
    }

    public async ValueTask DisposeAsync()
    {
        if (_isMounted)
        {
            await RunAsync("umount --lazy mount");
        }

        _directory.Dispose();
    }

    private ServerProcessOptions OptionsWith(string setting, string name) =>
        new()
        {
            Environment = new Dictionary<string, string?>(StringComparer.Ordinal)
            {
                [$"BLEEPSTORE__{setting}"] = Path.Join(Mount, name),
                ["BLEEPSTORE__STORAGE__MIN_FREE"] = "0",
            },
        };

    private async Task MountAsync(string package, string command)
    {
        if (!Environment.IsPrivilegedProcess || !File.Exists("/dev/fuse"))
        {
            TestRequirement.Missing("Requires root on Linux to mount a FUSE file system.");
        }

        TestRequirement.Program(package == "exfat-fuse" ? "mount.exfat-fuse" : package, $"Debian's {package}");
        await RunAsync($"mkdir branch mount\n{command}");
        _isMounted = true;
    }

    // A daemon that kept the output open would keep the command from ending.
    private Task<ToolResult> RunAsync(string script) =>
        ToolProcess.RunSuccessfullyAsync(
            new ToolCommand("/bin/bash", "-c", $"(set -e\n{script}\n) > log 2>&1; code=$?; cat log; exit $code")
            {
                WorkingDirectory = _directory.Path,
                Environment = new Dictionary<string, string>(StringComparer.Ordinal)
                {
                    ["PATH"] = "/usr/sbin:/usr/bin:/sbin:/bin",
                    ["HOME"] = _directory.Path,
                },
            },
            CancellationToken.None
        );
}
