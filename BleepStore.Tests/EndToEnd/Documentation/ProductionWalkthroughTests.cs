using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Repository;

namespace BleepStore.Tests.EndToEnd.Documentation;

/// <summary>Runs the production walkthrough and the recovery of a lost host as root, in private namespaces whose drives are loop devices.</summary>
[Part(Parts.Integrations)]
public sealed class ProductionWalkthroughTests
{
    // Every directory that the walkthrough changes is private. A loop device that is detached while open disappears with the last process.
    private const string Host = """
        set -e
        ip link set lo up
        for directory in /etc /opt /usr/local/bin; do
            mkdir -p "$TMPDIR/changes$directory" "$TMPDIR/scratch$directory"
            mount -t overlay overlay -o "lowerdir=$directory,upperdir=$TMPDIR/changes$directory,workdir=$TMPDIR/scratch$directory" $directory
        done
        mkdir -p /opt/bleepstore /etc/systemd/system
        mount --bind "$SERVER_DIRECTORY" /opt/bleepstore
        host=localhost
        for n in 1 2 3 4 5 6; do
            truncate --size 3G "$TMPDIR/drive$n"
            drive=$(losetup --find --show "$TMPDIR/drive$n")
            exec {held}< "$drive"
            losetup --detach "$drive"
            drives+=" $drive"
        done
        for directory in /mnt /run /var/lib /var/tmp; do mount -t tmpfs -o size=4G,mode=755 tmpfs $directory; done
        chmod 1777 /var/tmp
        unset TMPDIR

        dotnet() { test -x /opt/bleepstore/bleepstore; }
        setting() { sed -n "s/^$1=//p" /etc/systemd/system/bleepstore.service; }
        systemctl() (
            [[ $* == 'enable --now bleepstore' ]]
            cd "$(setting WorkingDirectory)"
            umask "$(setting UMask)"
            runuser -u "$(setting User)" -- $(setting ExecStart) --ready-file started.json >&2 &
            until [[ -s started.json ]]; do kill -0 $!; sleep 0.5; done
        )

        """;

    // The new host gives the service user another ID, and has only the saved files, the backups and the given drives.
    private const string LoseHost = """
        set -x
        cp -r /var/lib/bleepstore-saved /mnt/saved
        cp sample /mnt/sample
        export AWS_CA_BUNDLE=/mnt/saved/cert.pem
        lose_host() {
            pid=$(grep -oP '"pid": ?\K[0-9]+' /var/lib/bleepstore/started.json)
            kill -KILL "$pid"
            while [[ -e /proc/$pid/fd/0 ]]; do sleep 0.2; done
            cd /
            rm -r /var/lib/bleepstore
            chown -R 54321 /mnt/d? /mnt/backups/store
        }
        compare() {
            aws --endpoint-url "https://$host:9000" s3 cp "s3://photos/$1" - | cmp - /mnt/sample
        }
        aws --endpoint-url "https://$host:9000" s3 cp sample s3://photos/later --sse AES256

        """;

    [Fact]
    public Task The_walkthrough_leads_from_empty_drives_to_a_tested_restore() =>
        RunAsync(Guide.ReadScript("deploy/production.md"));

    [Fact]
    public Task A_lost_host_is_back_after_five_commands_with_or_without_its_drives()
    {
        const string page = "operate/lost-host.md";
        var production = Guide
            .ReadScript("deploy/production.md")
            .Split("install -d -o bleepstore -g bleepstore -m 700 /var/tmp")[0];
        var steps = Guide.ReadScript(page).Split('\n', StringSplitOptions.RemoveEmptyEntries)[1..];
        var fromDrives = Array.FindAll(steps, step => !step.Contains("bleepstore restore ", StringComparison.Ordinal));
        var fromBackup = Array.FindAll(steps, step => !step.Contains("restore-metadata", StringComparison.Ordinal));
        fromDrives.Length.ShouldBe(5);
        fromBackup.Length.ShouldBe(5);
        steps.ShouldAllBe(step =>
            !step.Split(" 2>&1)")[0].Contains("&&", StringComparison.Ordinal)
            && !step.Contains(';', StringComparison.Ordinal)
        );

        string[] script =
        [
            production + LoseHost,
            "lose_host",
            .. fromDrives,
            "compare later",
            "runuser -u bleepstore -- bleepstore backup --config /var/lib/bleepstore/bleepstore.yaml",
            "lose_host",
            "find /mnt/d? -mindepth 1 -delete",
            .. fromBackup,
            "compare sample",
            "compare later",
            "bleepstore status --wait --config /var/lib/bleepstore/bleepstore.yaml",
        ];
        return RunAsync(string.Join('\n', script));
    }

    private static async Task RunAsync(string script)
    {
        TestRequirement.Program("aws", "Debian's awscli");
        if (!OperatingSystem.IsLinux() || !Environment.IsPrivilegedProcess)
            TestRequirement.Missing("The walkthrough must run as root on Linux.");
        script.ShouldNotContain("drives=", Case.Sensitive, "The test must format only its own loop devices.");
        using var directory = new TemporaryDirectory();

        var command = new ToolCommand(
            "unshare",
            "--net",
            "--mount",
            "--pid",
            "--fork",
            "--mount-proc",
            "--kill-child",
            "bash",
            "-c",
            Host + script
        )
        {
            WorkingDirectory = RepositoryFiles.Root,
            Environment = new Dictionary<string, string>(StringComparer.Ordinal)
            {
                ["PATH"] = "/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin",
                ["HOME"] = directory.Path,
                ["TMPDIR"] = directory.Path,
                ["DOTNET_ROOT"] = Environment.GetEnvironmentVariable("DOTNET_ROOT") ?? "",
                ["DOTNET_EnableDiagnostics"] = "0",
                ["SERVER_DIRECTORY"] = Path.GetDirectoryName(RepositoryPaths.ServerExecutable)!,
                ["AWS_EC2_METADATA_DISABLED"] = "true",
            },
        };
        var result = await ToolProcess.RunAsync(command, TestContext.Current.CancellationToken);

        result.ExitCode.ShouldBe(0, result.Describe());
    }
}
