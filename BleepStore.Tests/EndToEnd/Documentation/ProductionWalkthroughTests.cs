using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.EndToEnd.Documentation;

/// <summary>Runs the production walkthrough and the recovery of a lost host as root, in private namespaces whose drives are loop devices.</summary>
[Part(Parts.Integrations)]
public sealed class ProductionWalkthroughTests
{
    // A loop device that is detached while open disappears with the last process.
    private const string Drives = """
        host=localhost
        for n in 1 2 3 4 5 6; do
            truncate --size 3G "$SCRATCH/drive$n"
            drive=$(losetup --find --show "$SCRATCH/drive$n")
            exec {held}< "$drive"
            losetup --detach "$drive"
            drives+=" $drive"
        done

        """;

    // The new host gives the service user another ID, and has only the saved files, the backups and the given drives.
    private const string LoseHost = """
        set -x
        cp -r /var/lib/bleepstore-saved /mnt/saved
        cp sample /mnt/sample
        export AWS_CA_BUNDLE=/mnt/saved/cert.pem
        lose_host() {
            signal_server KILL /var/lib/bleepstore/started.json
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
        var production = Guide.ReadScript("deploy/production.md").Split("bleepstore backup test ")[0];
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

    private static Task RunAsync(string script)
    {
        TestRequirement.Program("aws", "Debian's awscli");
        script.ShouldNotContain("drives=", Case.Sensitive, "The test must format only its own loop devices.");
        return PrivateHost.RunAsync(Drives + script);
    }
}
