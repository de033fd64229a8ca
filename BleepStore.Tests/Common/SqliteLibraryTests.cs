using BleepStore.Tests.Deployment.Packaging;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Common;

/// <summary>Starts the server beside other SQLite libraries than the bundled one.</summary>
[Part(Parts.Processes)]
public sealed class SqliteLibraryTests : IDisposable
{
    private const string BundledFile = "libe_sqlite3.so";
    private const string SystemFile = "libsqlite3.so.0";

    private readonly TemporaryDirectory _directory = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private ServerProcessOptions Options =>
        new() { Environment = new Dictionary<string, string?> { ["LD_LIBRARY_PATH"] = _directory.Path } };

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task A_newer_system_library_is_not_used()
    {
        await CompileSystemLibraryAsync(version: "3099000");

        await using var server = await ServerProcess.StartAsync(Options, Token);

        (await File.ReadAllTextAsync($"/proc/{server.Id}/maps", Token)).ShouldNotContain(SystemFile);
    }

    [Fact]
    public async Task If_the_bundled_library_cannot_load_an_old_system_library_is_named_and_a_recent_one_is_used()
    {
        await CompileSystemLibraryAsync(version: "3026000");
        var bundled = CopyServer();
        File.Move(bundled, _directory.Join("recent"));
        await File.WriteAllTextAsync(bundled, "truncated", Token);

        await using var server = ServerProcess.Launch(
            Options with
            {
                Executable = _directory.Join("server", "bleepstore"),
            }
        );

        (await server.WaitForExitAsync(TestTimeout.Limit, Token)).ShouldBe(ExitCodes.StoreUnavailable);
        server.Log.ToString().ShouldContain($"{BundledFile}: file too short");
        server.Log.ToString().ShouldContain("version 3.26.0, which is too old");

        File.Move(_directory.Join("recent"), _directory.Join(SystemFile), overwrite: true);
        await server.RestartAsync(Token);
        (await File.ReadAllTextAsync($"/proc/{server.Id}/maps", Token)).ShouldContain(SystemFile);
    }

    private async Task CompileSystemLibraryAsync(string version)
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "Only Linux falls back to the system's SQLite.");
        TestRequirement.Program("gcc", "Debian's gcc");
        var source = _directory.Join("sqlite.c");
        await File.WriteAllTextAsync(
            source,
            $$"""
            int sqlite3_libversion_number(void) { return {{version}}; }
            void {{SqliteSession.Export}}(void) { }
            """,
            Token
        );
        var compile = new ToolCommand("gcc", "-shared", "-fPIC", "-o", _directory.Join(SystemFile), source)
        {
            Environment = new Dictionary<string, string>
            {
                ["PATH"] = Environment.GetEnvironmentVariable("PATH") ?? "",
            },
        };
        await ToolProcess.RunSuccessfullyAsync(compile, Token);
    }

    /// <summary>Copies the portable build, and returns the path of the copy's SQLite library.</summary>
    private string CopyServer()
    {
        var build = Path.Join(RepositoryPaths.Root, "BleepStore.Api", "bin", RepositoryPaths.Configuration, "net11.0");
        var native = Path.Join("runtimes", ReleaseBuild.LinuxRuntime, "native");
        Directory.CreateDirectory(_directory.Join("server", native));
        foreach (var file in Directory.GetFiles(build).Append(Path.Join(build, native, BundledFile)))
        {
            File.Copy(file, _directory.Join("server", Path.GetRelativePath(build, file)));
        }

        return _directory.Join("server", native, BundledFile);
    }
}
