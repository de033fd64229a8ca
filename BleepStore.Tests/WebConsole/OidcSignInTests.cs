using System.Net;
using System.Text.Json.Nodes;
using BleepStore.Configuration;
using BleepStore.Tests.Configuration;
using BleepStore.Tests.S3.Identities.Oidc;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;
using Microsoft.AspNetCore.Http;

namespace BleepStore.Tests.WebConsole;

/// <summary>The server's checks when it redeems an authorization code. No test calls the start endpoint first, because the server keeps no state.</summary>
public sealed class OidcSignInTests
{
    private const string Secret = "client-secret-4711";

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.Slow)]
    public async Task Only_a_valid_token_for_this_client_and_nonce_is_accepted()
    {
        await using var provider = await TestProvider.StartAsync();
        await using var server = await StartAsync(provider);
        var root = new QueryClient(server);
        var valid = provider.Token(("nonce", "n"), ("preferred_username", "Ann Müller"));
        Serve(provider, 200, "id_token", valid);
        (await RedeemAsync(server)).ShouldContain("None of the roles in console.oidc.roles exists");

        var arn = (
            await root.IamAsync(
                "CreateOpenIDConnectProvider",
                ("Url", provider.Url),
                ("ClientIDList.member.1", TestProvider.ClientId),
                ("ClientIDList.member.2", "other")
            )
        ).Ok();
        (
            await root.IamAsync(
                "CreateRole",
                ("RoleName", "staff"),
                ("MaxSessionDuration", "7200"),
                (
                    "AssumeRolePolicyDocument",
                    $$"""
                    {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"Federated":"{{arn[
                        "OpenIDConnectProviderArn"
                    ]}}"},"Action":"sts:AssumeRoleWithWebIdentity"}]}
                    """
                )
            )
        ).Ok();
        var accepted = JsonNode.Parse(await RedeemAsync(server))!;
        ((string?)accepted["session_name"], (int?)accepted["roles"]![0]!["seconds"]).ShouldBe(("Ann_M_ller", 7200));

        (string Token, string Message)[] rejected =
        [
            (provider.Token(("nonce", "other")), "nonce does not match"),
            (provider.Token(), "nonce does not match"),
            (provider.Token(("nonce", "n"), ("iss", "https://other.example.com")), "issuer or nonce"),
            (provider.Token(("nonce", "n"), ("aud", "other")), "Incorrect token audience"),
            (provider.Token(("nonce", "n"), ("exp", 1000)), "Token expired"),
            (valid[..^8] + "AAAAAAAA", "signature could not be verified"),
        ];
        foreach (var (token, message) in rejected)
        {
            Serve(provider, 200, "id_token", token);
            (await RedeemAsync(server)).ShouldContain(message);
        }

        await server.Log.WaitForAsync("action=\"POST /console/oidc/token\"");
        string.Join('\n', server.Log.Lines).ShouldNotContain(Secret);
        string.Join('\n', server.Log.Lines).ShouldNotContain(valid[^40..]);
    }

    [Fact]
    public async Task Provider_errors_and_bad_requests_get_a_message_that_names_the_cause()
    {
        await using var provider = await TestProvider.StartAsync();
        await using var server = await StartAsync(provider);
        (await RedeemAsync(server)).ShouldContain("authorization_endpoint in the discovery document");
        (int Status, string Field, string Value, string Message)[] failures =
        [
            (400, "error", "invalid_grant", "rejected the authorization code"),
            (401, "error", "invalid_client", "console.oidc.client_secret"),
            (200, "access_token", "opaque", "returned no ID token"),
            (503, "error", "down", "cannot reach the identity provider"),
        ];
        foreach (var (status, field, value, message) in failures)
        {
            Serve(provider, status, field, value);
            (await RedeemAsync(server)).ShouldContain(message);
        }

        (await RedeemAsync(server, redirectUri: "https://app.example.com/callback")).ShouldContain(
            "redirect_uri must end with"
        );
        (await RedeemAsync(server, redirectUri: "")).ShouldContain("redirect_uri is required");
        (await RedeemAsync(server, redirectUri: new string('x', 20_000))).ShouldContain("at most 16384 bytes");
    }

    [Fact]
    public async Task A_rejected_client_secret_is_read_again_from_its_file()
    {
        using var file = new TemporaryFile("revoked");
        await using var provider = await TestProvider.StartAsync();
        await using var server = await TestServer.StartAsync(options =>
            options
                .Set("console.oidc.issuer", provider.Url)
                .Set("console.oidc.client_id", TestProvider.ClientId)
                .Set("console.oidc.client_secret_file", file.Path)
                .Set("console.oidc.roles", "staff")
        );
        Serve(provider, 400, "error", "expected_with_the_right_secret");

        await File.WriteAllTextAsync(file.Path, Secret, Cancellation);

        (await RedeemAsync(server)).ShouldContain("returned HTTP 400");
    }

    [Fact]
    public async Task Enabling_sign_in_does_not_expose_buckets_to_anonymous_clients_of_the_console()
    {
        await using var provider = await TestProvider.StartAsync();
        await using var server = await StartAsync(provider);
        using var form = new MultipartFormDataContent();

        using var response = await server.CreateAdminClient().PostAsync("/console/s3/bucket", form, Cancellation);

        response.StatusCode.ShouldBe(HttpStatusCode.Unauthorized);
    }

    [Fact]
    public void An_incomplete_configuration_names_the_missing_setting() =>
        Should
            .Throw<ConfigurationException>(() =>
                new TestServerOptions()
                    .Set("console.oidc.issuer", "https://idp.example.com")
                    .Set("console.oidc.client_id", "c")
                    .Load(ownedDirectory: null)
            )
            .Lines.ShouldHaveSingleItem()
            .ShouldContain("console.oidc.roles");

    private static Task<TestServer> StartAsync(TestProvider provider) =>
        TestServer.StartAsync(options =>
            options
                .Set("console.oidc.issuer", provider.Url)
                .Set("console.oidc.client_id", TestProvider.ClientId)
                .Set("console.oidc.client_secret", Secret)
                .Set("console.oidc.roles", "missing,staff")
        );

    /// <summary>Makes the token endpoint return one field. It accepts the client secret only in the body.</summary>
    private static void Serve(TestProvider provider, int status, string field, string value) =>
        provider.Instead = async context =>
        {
            var body = new JsonObject
            {
                ["issuer"] = provider.Url,
                ["jwks_uri"] = provider.KeysUrl,
                ["authorization_endpoint"] = provider.Url + "/auth",
                ["token_endpoint"] = provider.Url + "/token",
                ["token_endpoint_auth_methods_supported"] = new JsonArray("client_secret_post"),
                ["keys"] = new JsonArray(provider.Key.ToJwk()),
            };
            if (HttpMethods.IsPost(context.Request.Method))
            {
                var form = await context.Request.ReadFormAsync(context.RequestAborted);
                context.Response.StatusCode =
                    form["client_secret"] == Secret && form["code_verifier"] == "v" ? status : 401;
                body = new JsonObject { [field] = value };
            }

            await context.Response.WriteAsync(body.ToJsonString(), context.RequestAborted);
        };

    private static async Task<string> RedeemAsync(
        TestServer server,
        string redirectUri = "https://storage.example.com/console/"
    )
    {
        using var form = new FormUrlEncodedContent([
            new("code", "c"),
            new("code_verifier", "v"),
            new("nonce", "n"),
            new("redirect_uri", redirectUri),
        ]);
        using var response = await server.CreateAdminClient().PostAsync("/console/oidc/token", form, Cancellation);
        return await response.Content.ReadAsStringAsync(Cancellation);
    }
}
