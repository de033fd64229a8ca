using BleepStore.Tests.S3.Identities.Ldap;
using BleepStore.Tests.S3.QueryApi;
using Microsoft.Playwright;

namespace BleepStore.Tests.WebConsole;

/// <summary>Uses the console with a real OpenLDAP server.</summary>
[Part(Parts.Clients)]
public sealed class LdapBrowserTests(ConsoleFixture fixture) : ConsoleTest(fixture)
{
    [Fact]
    [Part(Parts.Lengthy)]
    public async Task An_administrator_attaches_a_policy_and_a_member_signs_in_and_creates_a_key()
    {
        await using var ldap = await OpenLdapServer.StartAsync();
        await using var site = await LdapSite.StartAsync(ldap.Configure, options =>
            options.Set("auth.ldap.key_lifetime", "30d")
        );
        var page = $"{site.Server.AdminEndpoint}console/";

        await Page.GotoAsync(page + "#/users/directory");
        await Button("Use an access key").ClickAsync();
        await SubmitAsync("Access key", site.Server.AccessKey, "Secret key", site.Server.SecretKey);
        await Page.GetByText("Connected").WaitForAsync();
        await Button("Attach policy").ClickAsync();
        await Dialog.GetByLabel("Name or DN").FillAsync("editors");
        await Dialog
            .GetByLabel("Policy", new() { Exact = true })
            .SelectOptionAsync(new SelectOptionValue { Label = "AmazonS3FullAccess" });
        await Button("Attach").ClickAsync();
        await Page.GetByText(OpenLdapServer.Editors, new() { Exact = true }).WaitForAsync();
        (await FindBarriersAsync("directory")).ShouldBeEmpty();
        await Button("Account").ClickAsync();
        await Page.GetByText("Sign out").ClickAsync();

        await SubmitAsync("User name", "ann", "Password", "wrong");
        await Page.GetByText("The user name or password is incorrect.").WaitForAsync();
        (await FindBarriersAsync("sign-in")).ShouldBeEmpty();
        await SubmitAsync("User name", "ann", "Password", OpenLdapServer.PasswordOf("ann"));
        await Page.GetByRole(AriaRole.Link, new() { Name = "data", Exact = true }).WaitForAsync();
        await Page.ReloadAsync();
        await Page.GetByRole(AriaRole.Link, new() { Name = "Access keys" }).ClickAsync();
        site.Time.Advance(TimeSpan.FromMinutes(6));
        await Button("New key: Your keys").ClickAsync();
        await Dialog.GetByLabel("Password").FillAsync(OpenLdapServer.PasswordOf("ann"));
        await Button("Create key").ClickAsync();
        var key = new QueryClient(
            site.Server,
            await Dialog.GetByLabel("Access key", new() { Exact = true }).InputValueAsync(),
            await Dialog.GetByLabel("Secret key", new() { Exact = true }).InputValueAsync()
        );
        (await LdapSite.CanWriteAsync(key)).ShouldBeTrue();
        await Button("Done").ClickAsync();
        await Page.GetByText(", expires ").WaitForAsync();
        (await FindBarriersAsync("keys")).ShouldBeEmpty();
        (await Page.EvaluateAsync<string>("JSON.stringify(sessionStorage)")).ShouldNotContain("ssword");
    }

    private async Task SubmitAsync(string nameLabel, string name, string secretLabel, string secret)
    {
        await Page.GetByLabel(nameLabel).FillAsync(name);
        await Page.GetByLabel(secretLabel).FillAsync(secret);
        await Button("Sign in").ClickAsync();
    }
}
