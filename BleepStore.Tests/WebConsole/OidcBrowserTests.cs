using System.Globalization;
using BleepStore.Tests.Events.Brokers;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Repository;
using BleepStore.Tests.Support.Servers;
using Microsoft.Playwright;

namespace BleepStore.Tests.WebConsole;

/// <summary>Signs in to the console with the oidc-provider package, an independent OpenID Connect implementation.</summary>
[Part(Parts.Clients)]
public sealed class OidcBrowserTests(ConsoleFixture fixture) : ConsoleTest(fixture)
{
    private const string Secret = "a secret: with+reserved%characters";

    private static readonly string Folder = RepositoryFiles.Absolute("BleepStore.Tests/WebConsole/oidc-provider");

    private readonly int _port = TestPorts.Allocate();

    private string Provider => string.Create(CultureInfo.InvariantCulture, $"127.0.0.1:{_port}");

    protected override BrowserNewContextOptions ContextOptions => new(base.ContextOptions) { IgnoreHTTPSErrors = true };

    [Fact]
    public async Task The_page_says_that_it_waits_for_the_provider()
    {
        await using var server = await StartServerAsync("public", secret: "");
        var page = $"{server.AdminEndpoint}console/";
        await using var provider = await StartProviderAsync(page);
        var exchange = new TaskCompletionSource<IRoute>(TaskCreationOptions.RunContinuationsAsynchronously);
        await Page.RouteAsync($"{page}oidc/token", exchange.SetResult);
        await Page.GotoAsync(page);

        await SignInAtProviderAsync("ann");

        var waiting = Page.GetByRole(AriaRole.Heading, new() { Name = "Waiting for the identity provider" });
        await waiting.WaitForAsync();
        await (await exchange.Task.WaitAsync(Token)).ContinueAsync();
        await Page.GetByRole(AriaRole.Navigation, new() { Name = "Main" }).WaitForAsync();
        (await waiting.CountAsync()).ShouldBe(0);
    }

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task A_public_client_explains_failures_then_signs_in_to_the_requested_page_and_out()
    {
        await using var server = await StartServerAsync("public", secret: "");
        var page = $"{server.AdminEndpoint}console/";
        await using var provider = await StartProviderAsync(page);

        await Page.GotoAsync(page);
        await Button("Continue with Example ID").WaitForAsync();
        (await FindBarriersAsync("sign-in")).ShouldBeEmpty();
        await Button("Continue with Example ID").ClickAsync();
        await Page.GetByRole(AriaRole.Link, new() { Name = "Cancel" }).ClickAsync();
        await Page.GetByText("The identity provider rejected the sign-in: End-User aborted interaction").WaitForAsync();

        await Button("Continue with Example ID").ClickAsync();
        await Page.GetByPlaceholder("Enter any login").WaitForAsync();
        await Page.GotoAsync(page + "?code=planted&state=guessed");
        await Page.GetByText("This sign-in was not started in this tab").WaitForAsync();

        await SignInAtProviderAsync("eve");
        await Page.GetByText("eve@example.com is not allowed to use any of the console's roles").WaitForAsync();

        await Page.Context.ClearCookiesAsync();
        await Page.GotoAsync(page + "#/buckets/homes/objects/ann/");
        await SignInAtProviderAsync("ann");
        await Page.GetByLabel("Files to upload")
            .SetInputFilesAsync(
                new FilePayload
                {
                    Name = "notes.txt",
                    MimeType = "text/plain",
                    Buffer = "text"u8.ToArray(),
                }
            );
        await Row("notes.txt").WaitForAsync();
        Page.Url.ShouldBe(page + "#/buckets/homes/objects/ann/");
        (await new QueryClient(server).S3TextAsync("GET", "/homes/ann/notes.txt")).ShouldBe("text");

        await Page.ReloadAsync();
        await Page.GetByRole(AriaRole.Link, new() { Name = "notes.txt" }).ClickAsync();
        await Button("Share").ClickAsync();
        var lifetimes = Dialog.GetByLabel("Expires after");
        await lifetimes.WaitForAsync();
        (await lifetimes.Locator("option").AllTextContentsAsync()).ShouldBe(["This session ends"]);
        (
            await (
                await Page.APIRequest.GetAsync(
                    await Dialog.GetByLabel("Link", new() { Exact = true }).InputValueAsync()
                )
            ).TextAsync()
        ).ShouldBe("text");

        var address = Page.Url;
        var otherTab = await Page.Context.NewPageAsync();
        await otherTab.GotoAsync(address);
        await otherTab.GetByRole(AriaRole.Dialog, new() { Name = "notes.txt" }).WaitForAsync();

        await Page.GotoAsync(page + "#/buckets");
        await Page.GetByRole(AriaRole.Link, new() { Name = "homes" }).ClickAsync();
        await Row("ann").GetByRole(AriaRole.Link).ClickAsync();
        await Row("notes.txt").WaitForAsync();

        await Button("Account").ClickAsync();
        await Page.GetByRole(AriaRole.Menuitem, new() { Name = "Sign out" }).ClickAsync();
        await Button("Yes, sign me out").ClickAsync();
        await Button("Continue with Example ID").WaitForAsync();
        (await Page.EvaluateAsync<int>("sessionStorage.length")).ShouldBe(0);
        await otherTab.GetByText("Continue with Example ID").WaitForAsync();

        await Page.GotoAsync(address);
        await SignInAtProviderAsync("ann");
        await Dialog.GetByText("text", new() { Exact = true }).WaitForAsync();
        await Page.GoBackAsync();
        await Dialog.WaitForAsync(new() { State = WaitForSelectorState.Detached });
        await Row("notes.txt").WaitForAsync();
    }

    [Fact]
    public async Task A_confidential_client_behind_a_proxy_offers_a_choice_of_roles_and_ends_with_its_session()
    {
        await using var server = await StartServerAsync("confidential", Secret);
        await using var proxy = await NginxProxy.StartAsync(server.AdminEndpoint!, "https", "/storage/");
        await using var provider = await StartProviderAsync($"{proxy.Url}console/");
        await Page.GotoAsync($"{proxy.Url}console/#/users");

        await SignInAtProviderAsync("bob");
        await Page.GetByLabel("Role").SelectOptionAsync(new SelectOptionValue { Label = "admins" });
        await Button("Continue").ClickAsync();

        await Button("New user").First.WaitForAsync();
        await Page.GetByText("bob@example.com").WaitForAsync();
        await Page.GotoAsync($"{proxy.Url}console/#/users/groups");
        await Button("New group").First.ClickAsync();
        await Dialog.GetByLabel("Name").FillAsync("editors");
        await Page.Keyboard.PressAsync("Enter");
        await Button("More actions for Permissions").WaitForAsync();
        await server.Log.WaitForAsync(":assumed-role/admins/bob@example.com");

        // The empty list has a second button. No request follows it, so the session ends only with the next click.
        await Page.GotoAsync($"{proxy.Url}console/#/users");
        await Button("New user").Nth(1).WaitForAsync();

        // Replacing the settings removes the Date header, from which the console would correct the clock.
        await Page.Clock.SetSystemTimeAsync(TimeProvider.System.GetUtcNow().AddHours(2).UtcDateTime);
        await Page.RouteAsync("**/settings.json", route =>
            route.FulfillAsync(new() { Json = new { oidc = "Example ID", pages = Array.Empty<string>() } })
        );
        await Page.GetByRole(AriaRole.Link, new() { Name = "Buckets" }).ClickAsync();
        await Page.GetByText("Your session has expired. Sign in again.").WaitForAsync();
    }

    private async Task SignInAtProviderAsync(string user)
    {
        await Button("Continue with Example ID").ClickAsync();
        await Page.GetByPlaceholder("Enter any login").FillAsync(user);
        await Page.GetByPlaceholder("and password").FillAsync("password");
        await Button("Sign-in").ClickAsync();
        await Button("Continue").ClickAsync();
    }

    private async Task<DaemonProcess> StartProviderAsync(string consoleUrl)
    {
        if (!Directory.Exists(Path.Combine(Folder, "node_modules")))
            TestRequirement.Missing($"The oidc-provider package was not found. Run: npm ci --prefix {Folder}");

        // The provider's pages refer to web fonts, and tests must not use the internet.
        await Page.RouteAsync(url => new Uri(url).Host != "127.0.0.1", route => route.AbortAsync());
        var process = new DaemonProcess(
            new ToolCommand("node", "server.mjs", _port.ToString(CultureInfo.InvariantCulture), consoleUrl, Secret)
            {
                WorkingDirectory = Folder,
            }
        );
        await process.WaitForPortAsync(_port, Token);
        return process;
    }

    private async Task<TestServer> StartServerAsync(string clientId, string secret)
    {
        var server = await TestServer.StartAsync(options =>
            options
                .Set("server.buckets", "homes")
                .Set("console.oidc.issuer", $"http://{Provider}")
                .Set("console.oidc.client_id", clientId)
                .Set("console.oidc.client_secret", secret)
                .Set("console.oidc.roles", "staff,admins")
                .Set("console.oidc.display_name", "Example ID")
        );
        var root = new QueryClient(server);
        var arn = (
            await root.IamAsync(
                "CreateOpenIDConnectProvider",
                ("Url", $"http://{Provider}"),
                ("ClientIDList.member.1", clientId)
            )
        ).Ok()["OpenIDConnectProviderArn"];
        var ownFolder = """
            {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"s3:*","Resource":"arn:aws:s3:::homes/${IDP:sub}/*"},
            {"Effect":"Allow","Action":"s3:ListBucket","Resource":"arn:aws:s3:::homes","Condition":{"StringLike":{"s3:prefix":"${IDP:sub}/*"}}}]}
            """.Replace("IDP", Provider, StringComparison.Ordinal);
        foreach (var (role, policy) in new[] { ("staff", ownFolder), ("admins", QueryClient.Allow("*")) })
        {
            (
                await root.IamAsync(
                    "CreateRole",
                    ("RoleName", role),
                    (
                        "AssumeRolePolicyDocument",
                        $$"""
                        {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":{"Federated":"{{arn}}"},"Action":"sts:AssumeRoleWithWebIdentity",
                        "Condition":{"ForAnyValue:StringEquals":{"{{Provider}}:groups":"{{role}}"} } }]}
                        """
                    )
                )
            ).Ok();
            (
                await root.IamAsync(
                    "PutRolePolicy",
                    ("RoleName", role),
                    ("PolicyName", "access"),
                    ("PolicyDocument", policy)
                )
            ).Ok();
        }

        return server;
    }
}
