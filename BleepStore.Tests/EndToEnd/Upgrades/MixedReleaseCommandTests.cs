using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.EndToEnd.Upgrades;

/// <summary>The CLI of the previous release administers this build's server, and the reverse.</summary>
[Part(Parts.Upgrades)]
public sealed class MixedReleaseCommandTests
{
    /// <summary>Each command, and a part of its output.</summary>
    private static readonly (string Command, string Output)[] Steps =
    [
        ("config apply store.yaml", "2 created"),
        ("user create ann", "user/ann"),
        ("user key create ann", "secret_key"),
        ("user policy attach ann AmazonS3ReadOnlyAccess", ""),
        ("policy check ann s3:GetObject photos/a", "Allowed"),
        ("user list", "user/ann"),
        ("bucket quota set photos --max-bytes 5GiB", "5368709120"),
        ("bucket rewind photos --to 0s --dry-run", "keys checked"),
        ("replication status", "No bucket has replication rules"),
        ("disk drain d4 --dry-run", "Nothing was changed"),
        ("storage status", "\"owned\": true"),
        ("orphans purge --dry-run", "summary"),
        ("backup backups", "backups"),
        ("backup status", "done"),
        ("restore backups --bucket photos --to-bucket copy", "Restored 0 versions"),
        ("check --deep", "check:"),
        ("config export", "photos"),
        ("restart check", "A restart would succeed"),
        ("status --wait --timeout 30s", ""),
    ];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Commands_work_with_a_server_of_the_other_release(bool isServerNewer)
    {
        var previous = await PreviousRelease.GetExecutableAsync();
        using var home = new TemporaryDirectory();
        await File.WriteAllTextAsync(
            home.Join("store.yaml"),
            "server: {buckets: [logs, {name: photos, versioning: true}]}",
            Token
        );
        var disks = Enumerable
            .Range(1, 4)
            .Select(number => Directory.CreateDirectory(home.Join($"d{number}")).FullName);
        var options = new ServerProcessOptions
        {
            Executable = isServerNewer ? RepositoryPaths.ServerExecutable : previous,
            Environment = new Dictionary<string, string?>
            {
                ["BLEEPSTORE__SERVER__ADMIN_PORT"] = "0",
                ["BLEEPSTORE__STORAGE__DISKS"] = string.Join(',', disks),
                ["BLEEPSTORE__STORAGE__CODE"] = "2+1",
            },
        };
        await using var server = await ServerProcess.StartAsync(options, Token);
        var cli = isServerNewer ? previous : RepositoryPaths.ServerExecutable;
        var failures = new List<string>();

        foreach (var (command, output) in Steps)
        {
            var result = await ToolProcess.RunAsync(
                new ToolCommand(cli, [.. command.Split(' '), "--url", $"{server.AdminUrl}"])
                {
                    WorkingDirectory = home.Path,
                },
                Token
            );
            if (result.ExitCode != 0 || !result.StandardOutput.Contains(output, StringComparison.OrdinalIgnoreCase))
            {
                failures.Add(result.Describe());
            }
        }

        failures.ShouldBeEmpty();
    }
}
