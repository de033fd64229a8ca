using System.Buffers.Text;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using BleepStore.Configuration;
using BleepStore.S3.KeyServices.Vault;
using BleepStore.S3.Rules.Encryption;
using BleepStore.Tests.Events.Brokers;
using BleepStore.Tests.Support.Processes;
using Microsoft.AspNetCore.Http;
using static BleepStore.Tests.Provisioning.RootKeys.KeySteps;

namespace BleepStore.Tests.Provisioning.RootKeys;

/// <summary>The Vault client logs in, names each mistake, and tells an outage from a denial.</summary>
public sealed class VaultClientTests : IDisposable
{
    private const string Section = VaultServer.Root + ".vault.";

    private readonly TemporaryDirectory _directory = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [Fact]
    [Part(Parts.Services)]
    public async Task Each_mistake_gets_its_own_error_and_creates_no_key()
    {
        await using var vault = await VaultServer.StartAsync("main", "other");
        var service = Load(With()).Encryption.RootKeyService!;
        var wrapped = await WrapAsync(service);

        await ShouldFailAsync(
            WrapAsync(With(("address", $"https://127.0.0.1:{TestPorts.Allocate()}"))),
            isDenied: false,
            "Check the address"
        );
        await ShouldFailAsync(WrapAsync(With(("ca_file", ""))), isDenied: false, "ca_file");
        await ShouldFailAsync(WrapAsync(With(("token_file", Save("hvs.wrong")))), isDenied: true, "rejected the token");
        await ShouldFailAsync(
            WrapAsync(With(("token_file", _directory.Join("missing")))),
            isDenied: false,
            "token_file: the file does not exist"
        );
        await ShouldFailAsync(
            WrapAsync(With(("key", "mian"), ("token_file", Save(vault.RootToken)))),
            isDenied: true,
            "has no key transit/mian"
        );
        await ShouldFailAsync(
            WrapAsync(With(("mount", "none"), ("token_file", Save(vault.RootToken)))),
            isDenied: true,
            "no transit engine at none"
        );
        await ShouldFailAsync(
            Load(With(("key", "other"))).Encryption.RootKeyService!.UnwrapAsync(wrapped, "store", Token),
            isDenied: true,
            "not the one"
        );
        await ShouldFailAsync(service.UnwrapAsync(wrapped, "another store", Token), isDenied: true, "not the one");
        await ShouldFailAsync(
            service.UnwrapAsync(wrapped with { Purpose = "kms/main" }, "store", Token),
            isDenied: true,
            "not the one"
        );
        await vault.AllowAsync("other");
        await ShouldFailAsync(WrapAsync(service), isDenied: true, "its policy does not allow");
        TextsOf((await vault.GetAsync("transit/keys?list=true"))["data"]!["keys"]).ShouldBe(["main", "other"]);
        await vault.SealAsync();
        await ShouldFailAsync(WrapAsync(service), isDenied: false, "sealed");

        Dictionary<string, string> With(params (string Name, string Value)[] changes)
        {
            var settings = vault.Configure([], VaultServer.Root, "main");
            Array.ForEach(changes, change => settings[Section + change.Name] = change.Value);
            return settings;
        }
    }

    [Fact]
    [Part(Parts.Services)]
    public async Task Every_login_method_outlasts_its_token()
    {
        await using var vault = await VaultServer.StartAsync("main");
        await using var kubernetes = await HttpReceiver.StartAsync(context =>
            context.Response.WriteAsync(
                """{"status":{"authenticated":true,"audiences":["vault"],"user":{"username":"system:serviceaccount:storage:server","uid":"1"}}}""",
                Token
            )
        );
        await vault.PostAsync("sys/auth/kubernetes", new() { ["type"] = "kubernetes" });
        await vault.PostAsync(
            "auth/kubernetes/config",
            new()
            {
                ["kubernetes_host"] = kubernetes.Urls.Single(),
                ["kubernetes_ca_cert"] = await File.ReadAllTextAsync(vault.CaFile, Token),
                ["disable_local_ca_jwt"] = true,
            }
        );
        await vault.PostAsync(
            "auth/kubernetes/role/server",
            new()
            {
                ["bound_service_account_names"] = "server",
                ["bound_service_account_namespaces"] = "storage",
                ["audience"] = "vault",
                ["token_policies"] = "bleepstore",
            }
        );
        await vault.PostAsync("sys/auth/approle", new() { ["type"] = "approle" });
        await vault.PostAsync(
            "auth/approle/role/server",
            new() { ["role_id"] = "server", ["token_policies"] = "bleepstore" }
        );
        var secretId = (string)(await vault.PostAsync("auth/approle/role/server/secret-id"))["data"]!["secret_id"]!;

        // Windows editors save a byte order mark and CRLF.
        var secretFile = Save(secretId + "\r\n", Encoding.Unicode);
        var services = new[]
        {
            Login(("approle.role_id", "server"), ("approle.secret_id_file", secretFile)),
            Login(("kubernetes.role", "server"), ("kubernetes.token_file", Save(CreateServiceAccountToken()))),
            Login(("token_file", vault.TokenFile)),
        };
        await Task.WhenAll(services.Select(WrapAsync));
        var token = (await File.ReadAllTextAsync(vault.TokenFile, Token)).Trim();
        (await vault.PostAsync("auth/token/lookup", new() { ["token"] = token }))["data"]!
            ["last_renewal"]
            .ShouldNotBeNull();

        await vault.PostAsync("sys/leases/revoke-prefix/auth/approle");
        await vault.PostAsync("sys/leases/revoke-prefix/auth/kubernetes");
        await vault.PostAsync("auth/token/revoke", new() { ["token"] = token });
        await ShouldFailAsync(WrapAsync(services[2]), isDenied: true, "rejected the token");
        await File.WriteAllTextAsync(vault.TokenFile, vault.RootToken, Token);
        await Task.WhenAll(services.Select(WrapAsync));
        await ShouldFailAsync(
            WrapAsync(Login(("approle.role_id", "server"), ("approle.secret_id_file", Save("wrong")))),
            isDenied: true,
            "rejected the login"
        );

        KeyProtector Login(params (string Name, string Value)[] login)
        {
            var settings = vault.Configure([], VaultServer.Root, "main");
            settings.Remove(Section + "token_file");
            Array.ForEach(login, setting => settings[Section + setting.Name] = setting.Value);
            return Load(settings).Encryption.RootKeyService!;
        }
    }

    [Theory]
    [InlineData(200, "<html>Welcome</html>")]
    [InlineData(403, "<html>Blocked by the proxy</html>")]
    [InlineData(404, "")]
    [InlineData(307, """{"errors":[]}""")]
    [InlineData(429, """{"errors":["rate limit quota exceeded"]}""")]
    [InlineData(200, """{"request_id":"1","data":{"plaintext":"AAAA"}}""")]
    public async Task A_response_that_says_nothing_about_the_key_is_an_outage(int status, string body)
    {
        var requests = 0;
        await using var proxy = await HttpReceiver.StartAsync(context =>
        {
            requests += context.Request.Path == "/elsewhere" ? 1 : 0;
            (context.Response.StatusCode, context.Response.Headers.Location) = (status, "/elsewhere");
            return context.Response.WriteAsync(body, Token);
        });
        var settings = new Dictionary<string, string>
        {
            [Section + "address"] = proxy.Urls.Single(),
            [Section + "token_file"] = Save("token"),
            [Section + "key"] = "main",
        };

        var unwrap = Load(settings)
            .Encryption.RootKeyService!.UnwrapAsync(
                new ProtectedKey("root", "00000000", "Vault", "vault:v1:AAAA"),
                "store",
                Token
            );

        await ShouldFailAsync(unwrap, isDenied: false, "Vault");
        requests.ShouldBe(0);
    }

    [Fact]
    public void A_mutated_response_never_throws()
    {
        var seed = Seeds.Of("BLEEPSTORE_FUZZ_SEED", 1);
        var random = new Random(seed);
        for (var round = 0; round < 5000; round++)
        {
            var body = """{"request_id":"1","errors":["a\n* b",7,"\ud800"],"data":{"plaintext":"AAAA"}}"""u8.ToArray();
            body[random.Next(body.Length)] = (byte)random.Next(256);
            var response = VaultResponse.Parse(round % 2 == 0 ? HttpStatusCode.OK : HttpStatusCode.BadRequest, body);
            Should.NotThrow(
                () => $"{response.IsFromVault} {response.Error} {response.Find("data", "plaintext")}",
                $"seed {seed}, round {round}"
            );
        }
    }

    [Theory]
    [InlineData("vault.address", "http://vault.example.com:8200", "an https:// URL")]
    [InlineData("vault.key", "../sys/seal", "a name of letters")]
    [InlineData("vault.key", "", "vault.key")]
    [InlineData("vault.approle.role_id", "server", "exactly one of token_file, approle and kubernetes")]
    [InlineData("aws_kms.key", "alias/main", "cannot be combined")]
    [InlineData("vault.tokenfile", "token", "not a known key")]
    public void An_invalid_setting_is_rejected(string name, string value, string error)
    {
        var settings = new Dictionary<string, string>
        {
            [Section + "address"] = "https://127.0.0.1",
            [Section + "token_file"] = "token",
            [Section + "key"] = "main",
        };
        settings[$"{VaultServer.Root}.{name}"] = value;

        string.Join('\n', Should.Throw<ConfigurationException>(() => Load(settings)).Lines).ShouldContain(error);
    }

    internal static string CreateServiceAccountToken()
    {
        var claims = new JsonObject
        {
            ["iss"] = "kubernetes/serviceaccount",
            ["aud"] = new JsonArray("vault"),
            ["iat"] = TimeProvider.System.GetUtcNow().ToUnixTimeSeconds(),
            ["exp"] = TimeProvider.System.GetUtcNow().AddHours(1).ToUnixTimeSeconds(),
            ["kubernetes.io"] = JsonNode.Parse(
                """{"namespace":"storage","serviceaccount":{"name":"server","uid":"1"}}"""
            ),
        };
        var text =
            $"{Base64Url.EncodeToString("""{"alg":"ES256"}"""u8)}.{Base64Url.EncodeToString(Encoding.UTF8.GetBytes(claims.ToJsonString()))}";
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        return $"{text}.{Base64Url.EncodeToString(key.SignData(Encoding.UTF8.GetBytes(text), HashAlgorithmName.SHA256))}";
    }

    private string Save(string text, Encoding? encoding = null)
    {
        var path = _directory.Join(Path.GetRandomFileName());
        File.WriteAllText(path, text, encoding ?? Encoding.ASCII);
        return path;
    }
}
