using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Tests.S3.QueryApi;
using Microsoft.Extensions.DependencyInjection;
using static BleepStore.Tests.Provisioning.Declarations.DeclaredSite;

namespace BleepStore.Tests.Provisioning.Declarations;

/// <summary>A restart announces and records what it changes, and removes only what a present file has dropped.</summary>
public sealed class DeclaredRestartTests : IAsyncDisposable
{
    private const string Tenant = $"auth: {{users: [{{access_key: partner, secret_key: {Secret}}}]}}";

    private static readonly string Store = $$"""
        auth:
          groups: [{name: staff, attached_policies: [AmazonS3FullAccess]}]
          users: [{{User("ann", "groups: [staff]")}}]
        server: {buckets: [{name: site, public_read: true}]}
        """;

    private readonly DeclaredSite _site = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _site.DisposeAsync();

    [Fact]
    public async Task Declared_things_name_their_file()
    {
        await _site.StartAsync(Store);
        await _site.RunAsync(0, "user", "create", "bob");

        foreach (
            var command in (string[])
                ["user show ann", "user list", "user key list ann", "group show staff", "bucket show site"]
        )
        {
            (await _site.RunAsync(0, command.Split(' '))).ShouldMatch("\"declared_in\": \".*bleepstore.yaml\"");
        }

        (await _site.RunAsync(0, "user", "show", "bob")).ShouldNotContain("declared_in");
    }

    [Fact]
    public async Task A_restart_records_what_it_changes()
    {
        await _site.StartAsync(Store);
        await _site.ApplyAsync(
            $"auth: {{groups: [{{name: staff}}], users: [{User("ann")}]}}\n"
                + "server: {buckets: [{name: site, public_read: false}]}"
        );

        await _site.StartAsync(Store);
        _site.ListStartupChanges().ShouldBe(["updated bucket site", "updated group staff", "updated user ann"]);
        await _site.Server.Log.WaitForAsync("api=startup action=\"ApplyConfiguration\" resource=\"bucket site\"");
    }

    [Fact]
    public async Task The_restart_check_follows_the_file_on_disk()
    {
        await _site.StartAsync(Store);

        _site.Write("bleepstore.yaml", "server: {buckets: [site]}");

        var output = await _site.RunAsync(0, "restart", "check");
        output.ShouldContain("A restart would remove user ann");
        output.ShouldContain("A restart would update bucket site: -policy");
    }

    [Fact]
    public async Task A_start_without_the_file_removes_nothing_but_a_file_without_the_entry_does()
    {
        await _site.StartAsync(Store);
        var spare = (await _site.Root.IamAsync("CreateAccessKey", ("UserName", "ann"))).Ok();
        var (key, secret) = await _site.Root.CreateUserWithKeyAsync("bob");
        (await _site.Root.IamAsync("AddUserToGroup", ("UserName", "bob"), ("GroupName", "staff"))).Ok();

        await _site.StartWithoutFileAsync();
        await _site.Server.Log.WaitForAsync("started without a configuration file");
        await _site.StartAsync(Store);
        (await ListsAsync(_site.As(spare)), await ListsAsync(new(_site.Server, key, secret))).ShouldBe((true, true));

        await _site.StartWithoutFileAsync();
        await _site.StartAsync();
        await _site.StartAsync(Store);
        (await ListsAsync(_site.As(spare)), await ListsAsync(_site.As("ann"))).ShouldBe((false, true));
    }

    [Fact]
    public async Task Removing_an_account_ends_the_access_of_its_users_and_roles_and_declaring_it_again_names_them()
    {
        await _site.StartAsync();
        await _site.ApplyAsync(Tenant);
        var (key, role) = await PopulateTenantAsync();
        var (outsider, secret) = await _site.Root.CreateUserWithKeyAsync("outsider");
        (
            await _site.Root.IamAsync(
                "PutUserPolicy",
                ("UserName", "outsider"),
                ("PolicyName", "sts"),
                ("PolicyDocument", QueryClient.Allow("sts:*"))
            )
        ).Ok();
        var session = (
            await new QueryClient(_site.Server, outsider, secret).StsAsync(
                "AssumeRole",
                ("RoleArn", role),
                ("RoleSessionName", "out")
            )
        ).Ok();
        (await ListsAsync(_site.As(key)), await ListsAsync(_site.As(session))).ShouldBe((true, true));

        var plan = await _site.ApplyAsync("server: {buckets: [site]}", "--prune", "--dry-run");
        plan.ShouldContain("of user partner/exporter: enabled -> disabled");
        plan.ShouldContain("role partner/reader: enabled -> denied");
        await _site.ApplyAsync("server: {buckets: [site]}", "--prune");
        (await ListsAsync(_site.As(key)), await ListsAsync(_site.As(session))).ShouldBe((false, false));

        (await _site.ApplyAsync(Tenant, "--dry-run")).ShouldContain(
            $"stay disabled: user partner/exporter ({key["AccessKeyId"]}), role partner/reader"
        );
        await _site.ApplyAsync(Tenant);
        (
            await ListsAsync(_site.As("partner")),
            await ListsAsync(_site.As(key)),
            await ListsAsync(_site.As(session))
        ).ShouldBe((true, false, false));
    }

    [Fact]
    public async Task The_users_of_an_account_that_an_earlier_release_removed_are_reported_and_keep_working()
    {
        await _site.StartAsync(Tenant);
        var (key, _) = await PopulateTenantAsync();
        var metadata = _site.Server.Services.GetRequiredService<IMetadataStore>();
        var removed = (await metadata.FindCredentialAsync("partner", Token))! with
        {
            Active = false,
            DisabledBy = KeyAuthority.Configuration,
        };
        await metadata.ExecuteAsync(
            new PutCredential { Time = TimeProvider.System.GetUtcNow(), Credential = removed },
            Token
        );

        await _site.StartAsync();

        (await ListsAsync(_site.As(key))).ShouldBeTrue();
        await _site.Server.Log.WaitForAsync(
            "The account partner was removed, but these still have access: user partner/exporter"
        );
        (await _site.RunAsync(0, "restart", "check")).ShouldContain("role partner/reader");
    }

    [Fact]
    public async Task An_account_whose_key_has_moved_to_a_user_is_reported_and_can_still_be_removed()
    {
        var moved = $"auth: {{users: [{User("partner")}]}}";
        await _site.StartAsync();
        await _site.ApplyAsync(Tenant);
        var (key, _) = await PopulateTenantAsync();

        (await _site.ApplyAsync(moved)).ShouldContain("The account partner stays in force with its users and roles");
        (await ListsAsync(_site.As(key))).ShouldBeTrue();

        (await _site.ApplyAsync(moved, "--prune", "--dry-run")).ShouldContain(
            "of user partner/exporter: enabled -> disabled"
        );
        await _site.ApplyAsync(moved, "--prune");
        (await ListsAsync(_site.As(key))).ShouldBeFalse();
        await _site.ApplyAsync(moved, "--prune", "--dry-run", "--exit-code");
        (await _site.ApplyAsync(Tenant, "--dry-run")).ShouldContain("stay disabled: user partner/exporter");
    }

    [Fact]
    public async Task After_the_entries_have_moved_from_the_file_to_the_environment_removing_one_there_revokes_it()
    {
        string[] names = [];
        await using var site = new DeclaredSite
        {
            Configure = options =>
            {
                foreach (var (index, name) in names.Index())
                {
                    options.Set($"auth.users.{index}.access_key", name);
                    options.Set($"auth.users.{index}.secret_key", Secret);
                }
            },
        };
        await site.StartAsync(Tenant);

        names = ["other"];
        await site.StartWithoutFileAsync();
        await site.StartWithoutFileAsync();
        (await ListsAsync(site.As("partner"))).ShouldBeTrue();

        names = ["other", "partner"];
        await site.StartWithoutFileAsync();
        names = ["other"];
        await site.StartWithoutFileAsync();
        (await ListsAsync(site.As("partner"))).ShouldBeFalse();
    }

    private static async Task<bool> ListsAsync(QueryClient client) => (await client.S3Async("GET", "/")).Status == 200;

    private async Task<(QueryResult Key, string Role)> PopulateTenantAsync()
    {
        var partner = _site.As("partner");
        var policy = ("PolicyArn", "arn:aws:iam::aws:policy/AmazonS3FullAccess");
        var trust = QueryClient.Trust((await _site.Root.StsAsync("GetCallerIdentity")).Ok()["Arn"]!);
        (await partner.IamAsync("CreateUser", ("UserName", "exporter"))).Ok();
        (await partner.IamAsync("AttachUserPolicy", ("UserName", "exporter"), policy)).Ok();
        var role = (
            await partner.IamAsync("CreateRole", ("RoleName", "reader"), ("AssumeRolePolicyDocument", trust))
        ).Ok()["Arn"]!;
        (await partner.IamAsync("AttachRolePolicy", ("RoleName", "reader"), policy)).Ok();
        return ((await partner.IamAsync("CreateAccessKey", ("UserName", "exporter"))).Ok(), role);
    }
}
