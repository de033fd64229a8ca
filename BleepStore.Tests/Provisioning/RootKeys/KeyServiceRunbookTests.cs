using BleepStore.Provisioning.Startup;
using BleepStore.Tests.EndToEnd.Documentation;
using BleepStore.Tests.Maintenance.Ownership;
using BleepStore.Tests.Support.Processes;
using static BleepStore.Tests.Provisioning.RootKeys.KeySteps;

namespace BleepStore.Tests.Provisioning.RootKeys;

/// <summary>Follows the key service guide: its Vault commands and configuration as written, and then each row of its recovery table.</summary>
[Part(Parts.Clients)]
public sealed class KeyServiceRunbookTests
{
    private const string Page = "operate/key-service.md";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_setup_and_every_recovery_procedure_work()
    {
        await using var vault = await VaultServer.StartEmptyAsync();
        using var home = new TemporaryDirectory();
        await SetUpAsync(vault, home);
        await using var store = new TestDeployment(Directory.CreateDirectory(home.Join("data")).FullName);
        store.Configure = options => options.ConfigFile = home.Join("bleepstore.yaml");
        await store.StartAsync();
        (await TryPutAsync(store.Server.Client, "s3/a", "documents/a")).ShouldBe(Ok);
        string[] restore = ["restore", home.Join("backups"), "--config", home.Join("bleepstore.yaml")];
        await store.RunSuccessfullyAsync("backup", home.Join("backups"));
        await store.StopAsync();

        // The service is unavailable. The host is lost, too.
        Directory.Delete(store.Home, recursive: true);
        await vault.SealAsync();
        (await store.RunAsync(restore)).Output.ShouldContain("nothing was restored");
        await vault.UnsealAsync();
        await store.RunSuccessfullyAsync(restore);
        await vault.SealAsync();
        StartupRetry.IsTransient(await Should.ThrowAsync<CommandException>(store.StartAsync)).ShouldBeTrue();
        await vault.UnsealAsync();

        // The token is rejected.
        var token = await File.ReadAllTextAsync(home.Join("vault-token"), Token);
        await File.WriteAllTextAsync(home.Join("vault-token"), "hvs.wrong", Token);
        await ShouldNotStartAsync(store, "rejected the token");
        await File.WriteAllTextAsync(home.Join("vault-token"), token, Token);

        // A key version was retired too early.
        await vault.PostAsync("transit/keys/bleepstore/rotate");
        await vault.PostAsync("transit/keys/bleepstore/config", new() { ["min_decryption_version"] = 2 });
        await ShouldNotStartAsync(store, "min_decryption_version");
        await vault.PostAsync("transit/keys/bleepstore/config", new() { ["min_decryption_version"] = 1 });
        await store.StartAsync();
        await store.RunSuccessfullyAsync("key", "rewrap");
        await vault.PostAsync("transit/keys/bleepstore/config", new() { ["min_decryption_version"] = 2 });
        await store.StartAsync();

        // A service key is lost, and there is a backup of it.
        await vault.PostAsync(
            "transit/keys/documents/config",
            new() { ["exportable"] = true, ["allow_plaintext_backup"] = true }
        );
        var backup = (string)(await vault.GetAsync("transit/backup/documents"))["data"]!["backup"]!;
        await vault.DestroyAsync("documents");
        await CheckAsync(store.Server);
        (await TryGetAsync(store.Server.Client, "documents/a")).ShouldBe(Disabled);
        await vault.PostAsync("transit/restore/documents", new() { ["backup"] = backup });

        // The root key's service key is lost while a server runs.
        await vault.DestroyAsync("bleepstore");
        await CheckAsync(store.Server);
        (await store.RunSuccessfullyAsync("key", "show")).ShouldContain("has no key transit/bleepstore");
        await vault.PostAsync("transit/keys/bleepstore");
        (await store.RunAsync("key", "rewrap")).ExitCode.ShouldBe(ExitCodes.Failure);
        await store.RunSuccessfullyAsync("key", "rewrap", "--from-memory");
        await store.StartAsync();
        (await TryGetAsync(store.Server.Client, "s3/a", "documents/a")).ShouldBe(Ok);

        store.Configure = null;
        await ShouldNotStartAsync(store, "encryption.root_key_service is not set");
        Directory.GetFiles(store.Home, "*.key").ShouldBeEmpty();
    }

    private static async Task ShouldNotStartAsync(TestDeployment store, string reason)
    {
        var error = await Should.ThrowAsync<CommandException>(store.StartAsync);
        error.Message.ShouldContain(reason);
        (error.ExitCode, StartupRetry.IsTransient(error)).ShouldBe((ExitCodes.StoreUnavailable, false));
    }

    private static async Task SetUpAsync(VaultServer vault, TemporaryDirectory home)
    {
        await ToolProcess.RunSuccessfullyAsync(
            new ToolCommand("bash", "-ec", Guide.ListBlocks(Page, "sh").First())
            {
                WorkingDirectory = home.Path,
                Environment = new Dictionary<string, string>
                {
                    ["PATH"] = Environment.GetEnvironmentVariable("PATH")!,
                    ["HOME"] = home.Path,
                    ["DBUS_SESSION_BUS_ADDRESS"] = "disabled:",
                    ["VAULT_ADDR"] = vault.Address,
                    ["VAULT_CACERT"] = vault.CaFile,
                    ["VAULT_TOKEN"] = vault.RootToken,
                },
            },
            Token
        );
        var configuration = Guide
            .ListBlocks(Page, "yaml")
            .Single()
            .Replace(
                "\"https://vault.example.com:8200\"",
                $"\"{vault.Address}\", ca_file: {vault.CaFile}",
                StringComparison.Ordinal
            )
            .Replace("/etc/bleepstore", home.Path, StringComparison.Ordinal);
        configuration.ShouldNotContain("example.com");
        await File.WriteAllTextAsync(home.Join("bleepstore.yaml"), configuration, Token);
    }
}
