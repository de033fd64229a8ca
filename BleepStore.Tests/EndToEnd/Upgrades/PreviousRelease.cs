using BleepStore.Configuration.Sources;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.EndToEnd.Upgrades;

/// <summary>Builds the previous release from the repository's history, and keeps the result for later runs.</summary>
internal static class PreviousRelease
{
    public const string Version = "0.9.0";
    public const string Commit = "8a43e48e8d789130b28d0f6caf5da82dded359e9";

#pragma warning disable VSTHRD011 // The factory only queues work to the thread pool, so it cannot deadlock.
    private static readonly Lazy<Task<string>> Executable = new(() =>
        Task.Run(() => BuildAsync(Commit), CancellationToken.None)
    );
#pragma warning restore VSTHRD011

    /// <summary>Builds the release on first use.</summary>
    public static Task<string> GetExecutableAsync() => Executable.Value;

    /// <summary>Builds the release at a commit, unless an earlier run has built it.</summary>
    public static async Task<string> BuildAsync(string commit)
    {
        var output = Path.Combine(RepositoryPaths.Root, "BleepStore.Tests", "bin", "releases", commit);
        if (!Directory.Exists(output))
        {
            if (
                (await ToolProcess.RunAsync(Command("git", "cat-file", "-e", commit), CancellationToken.None)).ExitCode
                != 0
            )
            {
                TestRequirement.Missing($"The checkout lacks commit {commit}. Run git fetch --unshallow.");
            }

            using var directory = new TemporaryDirectory();
            var (archive, partial) = (directory.Join("source.tar"), output + ".partial");
            foreach (
                var command in (ToolCommand[])
                    [
                        Command("git", "archive", "--output", archive, commit),
                        Command("tar", "--extract", "--file", archive, "--directory", directory.Path),
                        Command(
                            "dotnet",
                            "publish",
                            directory.Join("BleepStore.Api"),
                            // It brings the runtime that it was released for, which may no longer be installed.
                            "--use-current-runtime",
                            "--self-contained",
                            "-p:RestoreLockedMode=false",
                            "-p:RunAnalyzers=false",
                            "-p:NuGetAudit=false",
                            "-p:TreatWarningsAsErrors=false",
                            "--disable-build-servers",
                            "--output",
                            partial
                        ),
                    ]
            )
            {
                await ToolProcess.RunSuccessfullyAsync(command, CancellationToken.None);
            }

            TestFiles.Move(partial, output);
        }

        return Path.Combine(output, "bleepstore");
    }

    // The build needs the user's NuGet settings and package cache.
    private static ToolCommand Command(string program, params string[] arguments) =>
        new(program, arguments)
        {
            WorkingDirectory = RepositoryPaths.Root,
            Environment = EnvironmentSettings.GetProcessVariables(),
            Timeout = TimeSpan.FromMinutes(30),
        };
}
