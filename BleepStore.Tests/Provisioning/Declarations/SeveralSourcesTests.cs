using System.Security.Cryptography;
using System.Text;
using BleepStore.Tests.S3.QueryApi;
using static BleepStore.Tests.Provisioning.Declarations.DeclaredSite;

namespace BleepStore.Tests.Provisioning.Declarations;

/// <summary>Plans for a store whose entries come from several files, the server's configuration and the APIs.</summary>
public sealed class SeveralSourcesTests : IAsyncDisposable
{
    private const string FullAccess = "arn:aws:iam::aws:policy/AmazonS3FullAccess";

    private static readonly (string Setting, string Document)[] BucketSettings =
    [
        ("versioning", "<VersioningConfiguration><Status>Enabled</Status></VersioningConfiguration>"),
        (
            "tagging",
            "<Tagging><TagSet><Tag><Key>z</Key><Value>1</Value></Tag><Tag><Key>a</Key><Value></Value></Tag></TagSet></Tagging>"
        ),
        (
            "cors",
            "<CORSConfiguration><CORSRule><AllowedOrigin>*</AllowedOrigin><AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>"
        ),
        (
            "lifecycle",
            "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter/><Expiration><Days>9</Days></Expiration></Rule></LifecycleConfiguration>"
        ),
    ];

    private readonly DeclaredSite _site = new();

    public ValueTask DisposeAsync() => _site.DisposeAsync();

    [Fact]
    public async Task A_plan_lists_the_access_that_a_declared_entry_has_gained_elsewhere()
    {
        var yaml =
            $"auth: {{groups: [{{name: staff}}], users: [{User("app", "groups: [staff], attached_policies: [AmazonS3ReadOnlyAccess]")}]}}";
        await _site.StartAsync();
        (await _site.ApplyAsync(yaml)).ShouldNotContain("also has");
        var key = await GrantThroughIamAsync("app");

        var plan = await _site.ApplyAsync(yaml, "--dry-run", "--prune", "--exit-code");

        plan.ShouldContain(
            $"The user app also has access that the file does not declare: group extra, policy AmazonS3FullAccess, inline policy own, access key {key}."
        );
        plan.ShouldContain(
            "The group staff also has access that the file does not declare: policy AmazonS3FullAccess."
        );
    }

    [Theory]
    [Part(Parts.Slow)]
    [InlineData(false)]
    [InlineData(true)]
    public async Task An_unchanged_export_changes_nothing_now_or_at_the_next_restart(bool isAppliedAfterStartup)
    {
        var own =
            $"auth: {{groups: [{{name: staff}}], users: [{User("app")}, {{access_key: none, id: keyless, account: root}}]}}";
        await _site.StartAsync(isAppliedAfterStartup ? "" : own);
        await _site.RunAsync(0, "config", "apply", _site.Write("bleepstore.yaml", own));
        await GrantThroughIamAsync("app");
        (await _site.Root.IamAsync("CreateAccessKey", ("UserName", "keyless"))).Ok();
        await _site.Root.CreateUserWithKeyAsync("manual");
        await _site.RunAsync(0, "bucket", "create", "files", "--key", "read", "--expires", "90d");
        await _site.RunAsync(0, "bucket", "public", "add", "files");
        var trust = QueryClient.Trust((await _site.Root.StsAsync("GetCallerIdentity")).Ok()["Arn"]!);
        (await _site.Root.IamAsync("CreateRole", ("RoleName", "reader"), ("AssumeRolePolicyDocument", trust))).Ok();
        (
            await _site.Root.IamAsync(
                "CreatePolicy",
                ("PolicyName", "list"),
                ("PolicyDocument", QueryClient.Allow("s3:ListBucket"))
            )
        ).Ok();
        foreach (var (setting, document) in BucketSettings)
        {
            var checksum = (
                "x-amz-checksum-sha256",
                Convert.ToBase64String(SHA256.HashData(Encoding.UTF8.GetBytes(document)))
            );
            (await _site.Root.S3Async("PUT", "/files?" + setting, document, checksum)).Status.ShouldBeLessThan(
                300,
                setting
            );
        }

        var export = await ExportAsync();

        (await _site.ApplyAsync(export, "--dry-run", "--exit-code", "--prune")).ShouldNotContain("also has");
        (await _site.ApplyAsync(export)).ShouldStartWith("config apply: 0 created, 0 updated, 0 removed");
        (await _site.ApplyAsync(export)).ShouldNotContain("takes over");
        await _site.StartAsync(own);

        _site.ListStartupChanges().ShouldBeEmpty();
        (await ExportAsync()).ShouldBe(export);
        (await _site.StatusAsync("app", "PUT", "/files/key")).ShouldBe(200);

        Task<string> ExportAsync() =>
            _site.RunAsync(0, "config", "export", "--secrets-dir", _site.Join("secrets"), "--write-secrets");
    }

    [Fact]
    public async Task A_plan_names_the_other_file_that_declares_an_entry_which_it_changes()
    {
        await _site.StartAsync();
        var other = _site.Write("other.yaml", "auth: {groups: [{name: same}, {name: staff, buckets: {files: read}}]}");
        await _site.RunAsync(0, "config", "apply", other);

        var plan = await _site.ApplyAsync("auth: {groups: [{name: same}, {name: staff}]}", "--dry-run");

        plan.ShouldContain($"also declared in {other}, which can change them back: group staff.");
    }

    [Fact]
    public async Task The_status_gives_advice_that_lasts_for_a_declared_user_whose_access_expires()
    {
        await _site.StartAsync();
        await _site.RunAsync(0, "bucket", "create", "files", "--key", "read", "--expires", "2d");
        (await _site.RunAsync(0, "status")).ShouldContain("user delete");

        await _site.ApplyAsync(
            await _site.RunAsync(0, "config", "export", "--secrets-dir", _site.Join("secrets"), "--write-secrets")
        );

        var status = await _site.RunAsync(0, "status");
        status.ShouldContain("declared_key_expiring");
        status.ShouldNotContain("user delete");
    }

    [Fact]
    public async Task Each_file_prunes_only_its_own_entries_and_a_full_prune_names_their_sources()
    {
        const string Shared = "groups: [{name: shared}]";
        await _site.StartAsync($"auth: {{users: [{User("server")}]}}");
        var first = _site.Write(
            "a.yaml",
            $"auth: {{{Shared}, users: [{User("ann")}, {User("both-a", "id: both")}, {User("spare", "id: server")}, {{access_key: tenant, secret_key: {Secret}}}]}}"
        );
        var second = _site.Write(
            "b.yaml",
            $"auth: {{{Shared}, users: [{User("bob")}, {User("both-b", "id: both")}]}}\nserver: {{buckets: [{{name: site, public_read: true}}]}}"
        );
        await _site.RunAsync(0, "config", "apply", first);
        await _site.RunAsync(0, "config", "apply", second);

        var plan = await _site.RunAsync(0, "config", "apply", first, "--dry-run");
        plan.ShouldContain($"These entries are declared in {second}, and stay in force: access key bob of user bob, ");
        plan.ShouldNotContain("To end");
        plan = await _site.RunAsync(0, "config", "apply", first, "--dry-run", "--prune");
        plan.ShouldContain($"would remove user bob (declared in {second})");
        plan.ShouldContain($"would remove access key server (declared in {_site.ConfigFile})");

        _site.Write("a.yaml", $"auth: {{users: [{User("new")}]}}");
        (await _site.RunAsync(0, "config", "apply", first)).ShouldContain(
            "The access key ann of user ann stays in force, although the file does not have it. To end it, apply this file with --prune-own."
        );
        await _site.RunAsync(0, "config", "apply", first, "--prune-own");

        (await ListWorkingAsync("ann", "both-a", "spare", "tenant", "new", "bob", "both-b", "server")).ShouldBe([
            "new",
            "bob",
            "both-b",
            "server",
        ]);
        (await _site.Root.IamAsync("GetGroup", ("GroupName", "shared"))).Ok();
        await _site.RunAsync(0, "config", "apply", first, "--prune-own", "--dry-run", "--exit-code");

        // An empty file retires a source, here under the name of the file that it replaces.
        await _site.ApplyAsync("", "--prune-own", "--source", second);
        (await ListWorkingAsync("new", "bob", "both-b", "server")).ShouldBe(["new", "server"]);
        (await _site.Root.IamAsync("GetGroup", ("GroupName", "shared"))).Status.ShouldBe(404);

        await _site.RunAsync(
            0,
            "config",
            "apply",
            _site.Write("bleepstore.yaml", "server: {buckets: [site]}"),
            "--prune-own"
        );
        (await ListWorkingAsync("new", "server")).ShouldBe(["new"]);
        await _site.RunAsync(2, "config", "apply", first, "--prune", "--prune-own");
        await _site.RunAsync(2, "config", "apply", first, "--source", "two\nlines");
    }

    private async Task<List<string>> ListWorkingAsync(params string[] keys)
    {
        var working = new List<string>();
        foreach (var key in keys)
        {
            if ((await _site.As(key).StsAsync("GetCallerIdentity")).Status == 200)
            {
                working.Add(key);
            }
        }

        return working;
    }

    /// <summary>Gives a user one of each kind of access, and the group staff a policy. Returns the new access key.</summary>
    private async Task<string> GrantThroughIamAsync(string name)
    {
        var user = ("UserName", name);
        var root = _site.Root;
        (await root.IamAsync("CreateGroup", ("GroupName", "extra"))).Ok();
        (await root.IamAsync("AddUserToGroup", user, ("GroupName", "extra"))).Ok();
        (await root.IamAsync("AttachUserPolicy", user, ("PolicyArn", FullAccess))).Ok();
        (await root.IamAsync("AttachGroupPolicy", ("GroupName", "staff"), ("PolicyArn", FullAccess))).Ok();
        (
            await root.IamAsync(
                "PutUserPolicy",
                user,
                ("PolicyName", "own"),
                ("PolicyDocument", QueryClient.Allow("s3:ListBucket"))
            )
        ).Ok();
        return (await root.IamAsync("CreateAccessKey", user)).Ok()["AccessKeyId"]!;
    }
}
