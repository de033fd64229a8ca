using System.Text;
using System.Text.Json.Nodes;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Rules.Encryption;
using BleepStore.Tests.Admin.Disks;
using BleepStore.Tests.Cluster;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Targets;
using Microsoft.Extensions.DependencyInjection;
using static BleepStore.Tests.Provisioning.RootKeys.KeySteps;

namespace BleepStore.Tests.Provisioning.RootKeys;

/// <summary>A store with a key service keeps no plaintext key, and its copies open only through the service.</summary>
[Part(Parts.Services)]
public sealed class KeyProtectTests
{
    private const string Material = "encryption.kms.keys.0.material";

    private static readonly string[] Objects = ["s3/old", "imported/old", "s3/new", "imported/new", "generated/new"];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.Smoke)]
    public async Task A_converted_pool_and_its_new_backups_contain_no_plaintext_key()
    {
        await using var vault = await VaultServer.StartAsync("main", "imported", "generated");
        await using var pool = new PoolDeployment(disks: 3, "2+1");
        var (oldBackups, copies) = (pool.CreateDirectory("old"), pool.CreateDirectory("copies"));
        var material = SeededBytes.Create(32, seed: 59);
        (pool.Settings["encryption.kms.keys.0.id"], pool.Settings[Material]) = (
            "imported",
            Convert.ToBase64String(material)
        );
        await pool.StartAsync();
        (await TryPutAsync(pool.Server.Client, Objects[..2])).ShouldBe(Ok);
        await pool.RunAsync(ExitCodes.Success, "backup", oldBackups, "--with-root-key");
        await pool.RunAsync(ExitCodes.Success, "backup", oldBackups);
        await pool.StopAsync(isClean: true);
        var keyFile = Path.Join(pool.Data, "root.key");
        List<byte[]> keys = [material, Convert.FromHexString((await File.ReadAllTextAsync(keyFile, Token)).Trim())];
        Search(keys, pool.Disks).ShouldNotBeEmpty();
        Search(keys, oldBackups).ShouldNotBeEmpty();

        vault.ConfigureKms(vault.Configure(pool.Settings, VaultServer.Root, "main"), "imported", "generated");
        await pool.StartAsync();
        FindProblem(pool.Server).ShouldNotBeNull().ShouldContain("key protect");
        var report = JsonNode.Parse(
            await pool.RunAsync(ExitCodes.Success, "key", "protect", "--backup", oldBackups, "--json")
        )!;

        TextsOf(report["plaintext"], "location").ShouldBe([keyFile, "the setting " + Material]);
        report["backups"]!
            .AsArray()
            .Select(use => $"{use!["key"]} {use["holds_key"]} {use["snapshots"]!.AsArray().Count}")
            .ShouldBe(["root key true 1", "root key false 1", "KMS key imported false 2"], ignoreOrder: true);
        File.Delete(keyFile);
        pool.Settings.Remove(Material);
        await pool.StopAsync(isClean: false);
        await pool.StartAsync();
        (await pool.RunAsync(ExitCodes.Success, "key", "protect")).ShouldContain("No plaintext copy");
        (await TryPutAsync(pool.Server.Client, Objects[2..])).ShouldBe(Ok);
        await pool.RunAsync(ExitCodes.Success, "backup", Path.Join(copies, "backups"), "--with-root-key");
        keys.AddRange(await ListKeysInMemoryAsync(pool.Server.Services));
        await File.WriteAllLinesAsync(Path.Join(copies, "log"), pool.Server.Log.Lines, Token);
        await pool.StopAsync(isClean: true);
        await pool.RunAsync(
            ExitCodes.Success,
            "meta",
            "export",
            Path.Join(copies, "export.json"),
            "--include-credentials"
        );
        await SaveKeyRowsAsync(Path.Join(copies, "backups"), Path.Join(copies, "rows"));

        Search(keys, [pool.Data, copies, .. pool.Disks]).ShouldBeEmpty();
        Directory.Delete(pool.Data, recursive: true);
        await pool.RunAsync(ExitCodes.Success, "disk", "restore-metadata");
        await pool.StartAsync();
        (await TryGetAsync(pool.Server.Client, Objects)).ShouldBe(Ok);
        File.Exists(keyFile).ShouldBeFalse();
    }

    [Fact]
    public async Task Destroying_a_service_key_makes_only_its_objects_unreadable_also_in_a_restored_backup()
    {
        await using var vault = await VaultServer.StartAsync("main", "kept", "destroyed");
        await using var source = new PoolDeployment(disks: 3, "2+1");
        await using var restored = new PoolDeployment(disks: 3, "2+1");
        vault.ConfigureKms(vault.Configure(source.Settings, VaultServer.Root, "main"), "kept", "destroyed");
        vault.ConfigureKms(vault.Configure(restored.Settings, VaultServer.Root, "main"), "kept", "destroyed");
        var backups = source.CreateDirectory("backups");
        await source.StartAsync();
        (await TryPutAsync(source.Server.Client, "s3/a", "kept/a", "destroyed/a")).ShouldBe(Ok);
        await source.RunAsync(ExitCodes.Success, "backup", backups);

        await vault.DestroyAsync("destroyed");
        await CheckAsync(source.Server);
        (await restored.RunAsync(ExitCodes.Failure, "backup", "verify", backups)).ShouldContain("KMS key destroyed");
        (await restored.RunAsync(ExitCodes.Failure, "restore", backups)).ShouldContain("KMS key destroyed");
        (await restored.RunAsync(ExitCodes.Failure, "check", "--deep")).ShouldContain(
            "an SSE-KMS key is not available"
        );
        await restored.StartAsync();

        // A new key of the same name must not lead to new material.
        await vault.PostAsync("transit/keys/destroyed");
        foreach (var server in new[] { source.Server, restored.Server })
        {
            await CheckAsync(server);
            (await TryGetAsync(server.Client, "s3/a", "kept/a")).ShouldBe(Ok);
            (await TryGetAsync(server.Client, "destroyed/a")).ShouldBe(Disabled);
            (await TryPutAsync(server.Client, "destroyed/b")).ShouldBe(Disabled);
            await server.Client.DeleteObjectAsync(Bucket, "destroyed/a", Token);
        }
    }

    [Fact]
    public async Task The_wrapped_keys_move_with_an_export_and_with_a_bucket_restore()
    {
        await using var vault = await VaultServer.StartAsync("main", "documents");
        using var home = new TemporaryDirectory();
        await using var store = new TestDeployment(Directory.CreateDirectory(home.Join("data")).FullName);
        vault.ConfigureKms(vault.Configure(store.Settings, VaultServer.Root, "main"), "documents");
        await using var other = store.At(Directory.CreateDirectory(home.Join("other")).FullName);
        await store.StartAsync();
        (await TryPutAsync(store.Server.Client, "s3/a", "documents/a")).ShouldBe(Ok);
        await store.StopAsync();

        await store.RunSuccessfullyAsync("meta", "export", home.Join("export.json"), "--include-credentials");
        store.Settings["metadata.sqlite.path"] = Path.Join(
            Directory.CreateDirectory(home.Join("imported")).FullName,
            "metadata.db"
        );
        await store.RunSuccessfullyAsync("meta", "import", home.Join("export.json"));
        await store.RunSuccessfullyAsync("backup", home.Join("backups"));
        await store.StartAsync();
        await other.StartAsync();
        await other.RunSuccessfullyAsync("restore", home.Join("backups"), "--bucket", Bucket);

        (await TryGetAsync(store.Server.Client, "s3/a", "documents/a")).ShouldBe(Ok);
        (await TryGetAsync(other.Server.Client, "s3/a", "documents/a")).ShouldBe(Ok);
        Directory.GetFiles(home.Path, "*.key", SearchOption.AllDirectories).ShouldBeEmpty();
    }

    [Fact]
    [Part(Parts.LongClusters)]
    public async Task The_wrapped_keys_move_into_a_cluster_and_back()
    {
        await using var vault = await VaultServer.StartAsync("main", "documents");
        await using var cluster = new InProcessCluster(count: 1);
        var node = cluster.Nodes[0];
        vault.ConfigureKms(vault.Configure(node.Settings, VaultServer.Root, "main"), "documents");
        InProcessCluster.SetClustered(node, isClustered: false);
        await node.StartAsync();
        (await TryPutAsync(node.Server.Client, "s3/a", "documents/a")).ShouldBe(Ok);

        InProcessCluster.SetClustered(node, isClustered: true);
        await node.StartAsync();
        await node.RunSuccessfullyAsync("key", "rotate");
        await node.StopAsync();
        await node.RunSuccessfullyAsync("cluster", "to-standalone");
        InProcessCluster.SetClustered(node, isClustered: false);
        await node.StartAsync();

        (await TryGetAsync(node.Server.Client, "s3/a", "documents/a")).ShouldBe(Ok);
        Directory.GetFiles(node.Home, "root.key*").ShouldBeEmpty();
    }

    private static async Task<List<byte[]>> ListKeysInMemoryAsync(IServiceProvider services)
    {
        var (rootKey, storeKeys) = (services.GetRequiredService<RootKey>(), services.GetRequiredService<StoreKeys>());
        List<byte[]> keys =
        [
            rootKey.FindMaterial(rootKey.Id)!,
            await storeKeys.GetAsync("1", Token),
            await storeKeys.GetAsync("2", Token),
        ];
        foreach (var key in services.GetRequiredService<EncryptionSettings>().KmsKeys.Keys)
        {
            keys.Add(
                (
                    await services.GetRequiredService<KmsKeyCache>().GetAsync(key, mayCreate: false, Token)
                ).ShouldHaveSingleItem()
            );
        }

        return keys;
    }

    // A backup compresses its rows, which would hide a key from the search.
    private static async Task SaveKeyRowsAsync(string backups, string path)
    {
        await using var target = BackupTargets.Open(backups, () =>
            throw new InvalidOperationException("The target is a directory.")
        );
        var repository = new BackupRepository(target);
        var manifest = await repository.ReadManifestAsync((await repository.ListSnapshotsAsync(Token)).Single(), Token);
        var rows = await repository
            .ReadRowsAsync(manifest.Metadata, Token)
            .Select(row => row.Record)
            .OfType<StoreKeyRecord>()
            .ToListAsync(Token);
        rows.Select(row => row.Id).ShouldBe([0, 1, 2]);
        await File.WriteAllBytesAsync(path, rows.SelectMany(row => row.WrappedKey.ToArray()).ToArray(), Token);
    }

    private static List<string> Search(List<byte[]> keys, params string[] directories)
    {
        var texts = keys.SelectMany(key =>
            new[] { Convert.ToHexString(key), Convert.ToHexStringLower(key), Convert.ToBase64String(key).TrimEnd('=') }
        );
        byte[][] forms = [.. keys, .. texts.Select(Encoding.ASCII.GetBytes)];
        return
        [
            .. directories
                .SelectMany(directory => Directory.GetFiles(directory, "*", SearchOption.AllDirectories))
                .Where(file =>
                    File.ReadAllBytes(file) is var content
                    && Array.Exists(forms, form => content.AsSpan().IndexOf(form) >= 0)
                ),
        ];
    }
}
