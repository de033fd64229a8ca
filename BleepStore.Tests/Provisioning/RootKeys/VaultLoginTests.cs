using System.Text.Json.Nodes;
using BleepStore.Configuration.Sections;
using BleepStore.S3.KeyServices.Vault;
using BleepStore.S3.Rules.Encryption;
using BleepStore.Tests.Support.Processes;
using static BleepStore.Tests.Provisioning.RootKeys.KeySteps;

namespace BleepStore.Tests.Provisioning.RootKeys;

/// <summary>Logins to a real Vault are rare, never lock a role, and cost a restart check nothing that the next start needs.</summary>
[Part(Parts.Services)]
public sealed class VaultLoginTests : IDisposable
{
    private const string Role = "auth/approle/role/server";

    private readonly TemporaryDirectory _directory = new();
    private readonly FakeTimeProvider _time = new(TimeProvider.System.GetUtcNow());

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string SecretFile => _directory.Join("secret");

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Keys_share_one_renewed_token_even_while_one_is_denied()
    {
        await using var vault = await StartWithAppRoleAsync();
        await NewSecretIdAsync(vault);
        var settings = new Dictionary<string, string>
        {
            ["encryption.kms.keys.0.id"] = "main",
            ["encryption.kms.keys.1.id"] = "other",
        };
        foreach (
            var (section, key) in new[]
            {
                (VaultServer.Root, "main"),
                ("encryption.kms.keys.0", "main"),
                ("encryption.kms.keys.1", "other"),
            }
        )
        {
            vault.Configure(settings, section, key).Remove(section + ".vault.token_file");
            settings[section + ".vault.approle.role_id"] = "server";
            settings[section + ".vault.approle.secret_id_file"] = SecretFile;
        }

        var encryption = Load(settings).Encryption;
        await vault.AllowAsync("main");
        await Task.WhenAll(WrapAsync(encryption.RootKeyService!), WrapAsync(encryption.KmsKeys[0].Service!));
        for (var check = 0; check < 3; check++)
        {
            await ShouldFailAsync(
                WrapAsync(encryption.KmsKeys[1].Service!),
                isDenied: true,
                "its policy does not allow"
            );
        }

        (await CountTokensAsync(vault)).ShouldBe(1);

        var logins = new VaultLogins(_time);
        var token = await logins.GetClient(AppRole(vault)).Session.GetAsync(Token);
        _time.Advance(TimeSpan.FromMinutes(1));
        await logins.RenewAsync(Token);
        (await vault.PostAsync("auth/token/lookup", new() { ["token"] = token }))["data"]!
            ["last_renewal"]
            .ShouldNotBeNull();
    }

    [Fact]
    public async Task A_wrong_secret_ID_does_not_lock_the_role_and_a_new_one_works_at_once()
    {
        await using var vault = await StartWithAppRoleAsync();
        await File.WriteAllTextAsync(SecretFile, "wrong", Token);
        var logins = new VaultLogins(_time);
        var service = ServiceOf(logins.GetClient(AppRole(vault)));

        for (var minute = 0; minute < 20; minute++)
        {
            await ShouldFailAsync(WrapAsync(service), isDenied: true, "rejected the login");
            await ShouldFailAsync(TryAsync(AppRole(vault), logins), isDenied: true, "rejected the login");
            _time.Advance(TimeSpan.FromMinutes(1));
        }

        await NewSecretIdAsync(vault);
        await WrapAsync(service);
    }

    [Fact]
    public async Task A_login_from_a_forbidden_address_is_retried_soon_unless_that_spends_a_limited_use()
    {
        await using var vault = await StartWithAppRoleAsync();
        await NewSecretIdAsync(vault);
        await vault.PostAsync(Role, new() { ["secret_id_bound_cidrs"] = "192.0.2.0/24" });
        var service = ServiceOf(new VaultLogins(_time).GetClient(AppRole(vault)));
        var limited = ServiceOf(new VaultLogins(_time).GetClient(AppRole(vault) with { HasLimitedUses = true }));
        await ShouldFailAsync(WrapAsync(limited), isDenied: true, "CIDR restrictions");

        // Five wrong secret IDs would lock the role.
        for (var attempt = 0; attempt < 7; attempt++)
        {
            await ShouldFailAsync(WrapAsync(service), isDenied: true, "CIDR restrictions");
            _time.Advance(TimeSpan.FromSeconds(15));
        }

        await vault.PostAsync(Role, new() { ["secret_id_bound_cidrs"] = "127.0.0.0/8" });
        await WrapAsync(service);
        await ShouldFailAsync(WrapAsync(limited), isDenied: true, "CIDR restrictions");
    }

    [Fact]
    public async Task An_empty_or_incomplete_token_file_does_not_replace_a_working_token()
    {
        await using var vault = await VaultServer.StartAsync("main");
        var token = await File.ReadAllTextAsync(vault.TokenFile, Token);
        var service = ServiceOf(
            new VaultLogins(_time).GetClient(AppRole(vault) with { Method = VaultMethod.TokenFile })
        );

        foreach (var content in new[] { token, "", token[..10], token[..10] })
        {
            await File.WriteAllTextAsync(SecretFile, content, Token);
            await WrapAsync(service);
        }
    }

    [Fact]
    public async Task A_trial_leaves_no_token_and_spends_no_limited_use()
    {
        await using var vault = await StartWithAppRoleAsync();
        await NewSecretIdAsync(vault);
        var logins = new VaultLogins(_time);
        await WrapAsync(ServiceOf(logins.GetClient(AppRole(vault))));

        (await TryAsync(AppRole(vault), logins)).Warning.ShouldNotBeNull().ShouldContain("secret-id/lookup");
        (await CountTokensAsync(vault)).ShouldBe(1);

        var limited = await NewSecretIdAsync(vault, new() { ["num_uses"] = 1, ["ttl"] = "1h" });
        (await TryAsync(AppRole(vault) with { HasLimitedUses = true }, logins))
            .Warning.ShouldNotBeNull()
            .ShouldContain("was not verified");
        await vault.PostAsync(
            "sys/policies/acl/lookup",
            new() { ["policy"] = $$"""path "{{Role}}/secret-id/lookup" { capabilities = ["update"] }""" }
        );
        var trial = await TryAsync(AppRole(vault), logins);
        trial.Warning.ShouldNotBeNull().ShouldContain("only 1 more login");
        trial.ExpiresAt.ShouldNotBeNull().ShouldBe(_time.GetUtcNow().AddHours(1), TimeSpan.FromMinutes(10));

        await vault.PostAsync("auth/approle/login", new() { ["role_id"] = "server", ["secret_id"] = limited });
        await ShouldFailAsync(TryAsync(AppRole(vault), logins), isDenied: true, "used up or destroyed");
    }

    [Fact]
    public async Task A_trial_finds_the_end_of_each_kind_of_token()
    {
        await using var vault = await VaultServer.StartAsync("main");
        await vault.PostAsync("sys/auth/token/tune", new() { ["default_lease_ttl"] = "1h", ["max_lease_ttl"] = "48h" });
        (JsonObject Settings, int? Hours)[] tokens =
        [
            (new() { ["period"] = "1h" }, null),
            (new() { ["period"] = "1h", ["explicit_max_ttl"] = "5h" }, 5),
            (new() { ["ttl"] = "2h", ["renewable"] = false }, 2),
            (new() { ["ttl"] = "1h", ["explicit_max_ttl"] = "3h" }, 3),
            (new() { ["ttl"] = "1h" }, 48),
        ];
        foreach (var (settings, hours) in tokens)
        {
            settings["policies"] = new JsonArray("bleepstore");
            var token = (string)(await vault.PostAsync("auth/token/create", settings))["auth"]!["client_token"]!;
            await File.WriteAllTextAsync(SecretFile, token, Token);

            var trial = await TryAsync(AppRole(vault) with { Method = VaultMethod.TokenFile }, new VaultLogins(_time));

            (trial.ExpiresAt is { } end ? (int?)Math.Round((end - _time.GetUtcNow()).TotalHours) : null).ShouldBe(
                hours,
                settings.ToJsonString()
            );
            (
                (int)(await vault.PostAsync("auth/token/lookup", new() { ["token"] = token }))["data"]!["ttl"]!
            ).ShouldBeLessThanOrEqualTo(7200);
        }
    }

    [Fact]
    public async Task An_unreachable_Kubernetes_API_is_an_outage_and_a_foreign_service_account_is_a_denial()
    {
        await using var vault = await VaultServer.StartAsync("main");
        await vault.PostAsync("sys/auth/kubernetes", new() { ["type"] = "kubernetes" });
        await vault.PostAsync(
            "auth/kubernetes/config",
            new()
            {
                ["kubernetes_host"] = $"https://127.0.0.1:{TestPorts.Allocate()}",
                ["kubernetes_ca_cert"] = await File.ReadAllTextAsync(vault.CaFile, Token),
                ["disable_local_ca_jwt"] = true,
            }
        );
        await File.WriteAllTextAsync(SecretFile, VaultClientTests.CreateServiceAccountToken(), Token);
        foreach (
            var (role, isDenied, reason) in new[]
            {
                ("server", false, "Kubernetes API"),
                ("other", true, "not authorized"),
            }
        )
        {
            await vault.PostAsync(
                $"auth/kubernetes/role/{role}",
                new()
                {
                    ["bound_service_account_names"] = role,
                    ["bound_service_account_namespaces"] = "storage",
                    ["audience"] = "vault",
                }
            );
            var login = AppRole(vault) with { Method = VaultMethod.Kubernetes, Mount = "kubernetes", Role = role };

            await ShouldFailAsync(WrapAsync(ServiceOf(new VaultLogins(_time).GetClient(login))), isDenied, reason);
        }
    }

    [Fact]
    public async Task The_previous_section_of_a_key_inherits_the_previous_Vault()
    {
        await using var old = await VaultServer.StartAsync("main", "documents");
        await using var vault = await VaultServer.StartAsync("main", "documents");
        var settings = new Dictionary<string, string>
        {
            ["encryption.kms.keys.0.id"] = "documents",
            ["encryption.kms.keys.0.vault.key"] = "documents",
        };
        var wrapped = await WrapAsync(
            Load(old.Configure(settings, VaultServer.Root, "main")).Encryption.KmsKeys[0].Service!
        );

        old.Configure(vault.Configure(settings, VaultServer.Root, "main"), VaultServer.Root + ".previous", "main");
        settings["encryption.kms.keys.0.previous.vault.key"] = "documents";
        var moving = Load(settings).Encryption.KmsKeys[0].Service!;

        (await moving.UnwrapAsync(wrapped, "store", Token)).ShouldNotBeEmpty();
        await old.SealAsync();
        await WrapAsync(moving);
    }

    private static KeyProtector ServiceOf(VaultClient client) => new(new VaultTransit(client, "transit", "main"));

    private static async Task<VaultServer> StartWithAppRoleAsync()
    {
        var vault = await VaultServer.StartAsync("main", "other");
        await vault.PostAsync("sys/auth/approle", new() { ["type"] = "approle" });
        await vault.PostAsync(Role, new() { ["role_id"] = "server", ["token_policies"] = "bleepstore,lookup" });
        return vault;
    }

    private static async Task<int> CountTokensAsync(VaultServer vault) =>
        (await vault.GetAsync("sys/leases/lookup/auth/approle/login?list=true"))["data"]!["keys"]!.AsArray().Count;

    private async Task<VaultTrial> TryAsync(VaultLogin login, VaultLogins running)
    {
        await using var trial = new VaultTrial(login, running, []);
        var client = new VaultLogins(_time).GetClient(login);
        client.Tokens = trial;
        await WrapAsync(ServiceOf(client));
        return trial;
    }

    private VaultLogin AppRole(VaultServer vault) =>
        new(
            new VaultConnection(new Uri(vault.Address), vaultNamespace: null, vault.CaFile),
            VaultMethod.AppRole,
            "approle",
            "server",
            KeyServiceReader.Secret("secret_id_file", SecretFile)
        );

    private async Task<string> NewSecretIdAsync(VaultServer vault, JsonObject? settings = null)
    {
        var secret = (string)(await vault.PostAsync(Role + "/secret-id", settings))["data"]!["secret_id"]!;
        await File.WriteAllTextAsync(SecretFile, secret, Token);
        return secret;
    }
}
