using System.Text.Json.Nodes;
using BleepStore.Provisioning.RootKeys;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.Storage.Pool.Disks;
using BleepStore.Tests.Cluster;
using BleepStore.Tests.Events.Brokers;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Provisioning.RootKeys;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Transfer.Backups;
using BleepStore.Transfer.Backups;
using Microsoft.AspNetCore.Http;

namespace BleepStore.Tests.Provisioning.Store;

/// <summary>A full restore does not succeed by giving up data that it could keep.</summary>
[Part(Parts.Slow)]
public sealed class RejectedRestoreTests : RestoreScenario
{
    [Fact]
    public async Task A_restore_to_memory_fails()
    {
        await BackUpEncryptedAsync("--with-root-key");
        var host = AddHost("new");
        host.Settings["storage.backend"] = "memory";

        await ExpectAsync(host, ExitCodes.Usage, "restore", Target);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_key_in_the_backup_or_in_a_retired_file_prevents_a_keyless_restore(bool isIncluded)
    {
        await BackUpEncryptedAsync(isIncluded ? ["--with-root-key"] : []);
        var host = AddHost("new");
        RootKeyFile.Restore(KeyOf(host), RootKey.Generate());
        if (!isIncluded)
        {
            var key = RootKeyFile.Read(KeyOf(Original))!;
            RootKeyFile.Restore(Path.Join(host.Home, $"retired-{key.Id}.key"), key);
        }

        await ExpectAsync(host, ExitCodes.StoreUnavailable, "restore", Target, "--without-root-key");

        File.Exists(host.Database).ShouldBeFalse();
    }

    [Fact]
    public async Task A_Raft_node_uses_its_key_file_instead_of_giving_up_encrypted_objects()
    {
        await BackUpEncryptedAsync();
        var host = AddHost("new");
        RootKeyFile.Restore(KeyOf(host), RootKeyFile.Read(KeyOf(Original))!);
        InProcessCluster.SetClustered(host, isClustered: true);
        host.Settings["cluster.data_dir"] = Path.Join(host.Home, "cluster");
        host.Settings["cluster.node_id"] = "n0";
        host.Settings["cluster.advertise_addr"] = $"127.0.0.1:{TestPorts.Allocate(3)}";
        host.Settings["cluster.secret"] = InProcessCluster.Secret;

        await host.RunSuccessfullyAsync("restore", Target, "--without-root-key");

        InProcessCluster.SetClustered(host, isClustered: false);
        await host.StartAsync();
        await host.ShouldHaveAsync("secret", Body);
    }

    [Fact]
    public async Task A_key_file_in_place_of_the_key_service_does_not_lead_to_a_keyless_restore()
    {
        var host = AddHost("new");
        await using var kms = await HttpReceiver.StartAsync(EchoKeyAsync);
        AwsKmsTests.Configure(Original.Settings, VaultServer.Root, kms.Urls.Single(), "alias/main");
        await BackUpEncryptedAsync();
        var file = PathOf("saved.key");
        RootKeyFile.Restore(file, RootKey.Generate());

        await ExpectAsync(
            host,
            ExitCodes.StoreUnavailable,
            "restore",
            Target,
            "--root-key",
            file,
            "--without-root-key"
        );

        File.Exists(host.Database).ShouldBeFalse();
    }

    [Fact]
    public async Task A_leftover_journal_does_not_resume_a_restore_into_a_finished_store()
    {
        var host = await InterruptPoolRestoreAsync();
        var journal = host.Database + ".restore-progress";
        var progress = await File.ReadAllBytesAsync(journal, Token);
        await host.RunSuccessfullyAsync("restore", Target);
        await host.StartAsync();
        await host.PutAsync("secret", [1]);
        await host.StopAsync();
        await File.WriteAllBytesAsync(journal, progress, Token);

        await ExpectAsync(host, ExitCodes.StoreUnavailable, "restore", Target);

        await host.StartAsync();
        await host.ShouldHaveAsync("secret", [1]);
    }

    [Fact]
    public async Task An_interrupted_restore_does_not_finish_without_one_of_its_disks()
    {
        var host = await InterruptPoolRestoreAsync();
        await File.WriteAllTextAsync(Path.Join(PathOf("disk2"), DiskIdentity.FileName), "corrupt", Token);

        await ExpectAsync(host, ExitCodes.StoreUnavailable, "restore", Target);

        RestoreJournal.ExistsFor(host.Database).ShouldBeTrue();
    }

    private static async Task EchoKeyAsync(HttpContext context)
    {
        var request = await JsonNode.ParseAsync(context.Request.Body, cancellationToken: context.RequestAborted);
        var key = (string?)(request!["Plaintext"] ?? request["CiphertextBlob"]);
        var response = new JsonObject { ["Plaintext"] = key, ["CiphertextBlob"] = key };
        await context.Response.WriteAsync(response.ToJsonString(), context.RequestAborted);
    }

    private async Task BackUpEncryptedAsync(params string[] options)
    {
        await Original.StartAsync();
        await PutEncryptedAsync("secret");
        var isProtected = !File.Exists(KeyOf(Original));
        await (options is [] && !isProtected ? BackUpWithoutKeyAsync(Original) : BackUpAsync(Original, options));
    }

    private async Task<TestDeployment> InterruptPoolRestoreAsync()
    {
        await BackUpEncryptedAsync("--with-root-key");
        var host = AddHost("new");
        host.Settings["storage.min_free"] = "0";
        for (var disk = 0; disk < 4; disk++)
        {
            host.Settings[$"storage.disks.{disk}"] = Directory.CreateDirectory(PathOf($"disk{disk}")).FullName;
        }

        // The restore writes the root key after the data, and fails if a directory is in the way.
        Directory.CreateDirectory(KeyOf(host));
        var (_, output) = await host.RunAsync("restore", Target);
        RestoreJournal.ExistsFor(host.Database).ShouldBeTrue(output);
        Directory.Delete(KeyOf(host));
        return host;
    }
}
