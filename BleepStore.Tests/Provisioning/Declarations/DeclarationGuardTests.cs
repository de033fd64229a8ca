using BleepStore.Tests.Minio;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;
using static BleepStore.Tests.Provisioning.Declarations.DeclaredSite;

namespace BleepStore.Tests.Provisioning.Declarations;

/// <summary>Every API rejects a change that a restart would undo, and accepts every other change.</summary>
public sealed class DeclarationGuardTests : IAsyncDisposable
{
    private const string Suspend = "<VersioningConfiguration><Status>Suspended</Status></VersioningConfiguration>";
    private const string Tags = "<Tagging><TagSet><Tag><Key>own</Key><Value>1</Value></Tag></TagSet></Tagging>";

    private static readonly string Read = QueryClient.Allow("s3:GetObject");
    private static readonly string Trust = QueryClient.Trust("arn:aws:iam::${root_account}:user/ann");

    private static readonly string Store = $$$"""
        auth:
          policies: [{name: read, document: {{{Read}}} }]
          groups: [{name: staff, attached_policies: [read], disabled: false}]
          users: [{{{User(
            "ann",
            $"groups: [staff], tags: {{team: a}}, inline_policies: [{{name: own, document: {Read} }}]"
        )}}}]
          roles: [{name: app, trust_policy: {{{Trust}}} }]
        replication:
          targets: [{name: far, url: 'http://127.0.0.1:1', access_key: a, secret_key: secret-of-the-target}]
        server:
          buckets:
            - name: site
              public_read: true
              versioning: true
              quota: {max_objects: 9}
              lifecycle: [{Status: Enabled, Filter: {}, Expiration: {Days: 9}}]
              tags: none
            - {name: copy, versioning: true}
            - name: source
              replication:
                - {Status: Enabled, Priority: 1, Filter: {}, DeleteMarkerReplication: {Status: Disabled}, Destination: {Bucket: 'arn:aws:s3:::copy'}}
        """;

    private readonly DeclaredSite _site = new();

    public ValueTask DisposeAsync() => _site.DisposeAsync();

    [Fact]
    public async Task A_change_that_a_restart_would_undo_is_rejected_and_changes_nothing()
    {
        await _site.StartAsync(Store);
        var spare = (await _site.Root.IamAsync("CreateAccessKey", ("UserName", "ann"))).Ok();
        var arn = (await _site.Root.IamAsync("ListPolicies", ("Scope", "Local"))).Ok()["Arn"]!;
        var all = ("PolicyDocument", QueryClient.Allow("s3:*"));
        (string Action, (string, string)[] Parameters)[] calls =
        [
            ("RemoveUserFromGroup", [("UserName", "ANN"), ("GroupName", "STAFF")]),
            ("DetachGroupPolicy", [("GroupName", "staff"), ("PolicyArn", arn)]),
            ("DeleteUserPolicy", [("UserName", "ann"), ("PolicyName", "own")]),
            ("PutUserPolicy", [("UserName", "ann"), ("PolicyName", "own"), all]),
            ("PutUserPolicy", [("UserName", "ann"), ("PolicyName", "configuration-7"), all]),
            ("UntagUser", [("UserName", "ann"), ("TagKeys.member.1", "team")]),
            ("UpdateGroup", [("GroupName", "staff"), ("NewGroupName", "crew")]),
            ("CreatePolicyVersion", [("PolicyArn", arn), ("SetAsDefault", "true"), all]),
            ("UpdateRole", [("RoleName", "app"), ("MaxSessionDuration", "7200")]),
            ("UpdateAssumeRolePolicy", [("RoleName", "app"), ("PolicyDocument", QueryClient.Trust("111122223333"))]),
            ("DeleteRole", [("RoleName", "app")]),
        ];
        foreach (var (action, parameters) in calls)
        {
            (await _site.Root.IamAsync(action, parameters)).Code.ShouldBe("DeclaredSetting", action);
        }

        foreach (var target in (string[])["/site?policy", "/site?lifecycle", "/source?replication"])
        {
            (await _site.Root.S3Async("DELETE", target)).ShouldBe((409, "DeclaredSetting"), target);
        }

        (await _site.Server.SendAsync("PUT", "/site?versioning", Suspend)).Status.ShouldBe(409);
        (await _site.Server.SendAsync("PUT", "/site?tagging", Tags)).Status.ShouldBe(409);
        (await _site.RunAsync(1, "bucket", "public", "remove", "site")).ShouldMatch(
            "public_read.*bleepstore.yaml.*config apply.*Block Public Access"
        );
        (await _site.RunAsync(1, "user", "delete", "ann", "--force")).ShouldMatch(
            "user ann.*bleepstore.yaml.*config apply.*disable the access key or the user"
        );
        (await _site.RunAsync(1, "group", "disable", "staff")).ShouldContain("bleepstore.yaml");

        (await _site.As(spare).S3Async("GET", "/site/missing")).Code.ShouldNotBe("InvalidAccessKeyId");
        await _site.StartAsync(Store);
        _site.ListStartupChanges().ShouldBeEmpty();
    }

    [Fact]
    public async Task Any_other_change_succeeds_and_outlasts_a_restart()
    {
        await _site.StartAsync(Store);
        foreach (var target in (string[])["/site?policy", "/site?lifecycle", "/site?versioning", "/source?replication"])
        {
            var unchanged = await _site.Root.S3TextAsync("GET", target);
            (await _site.Server.SendAsync("PUT", target, unchanged)).Status.ShouldBeLessThan(300, target);
        }

        const string Block =
            "<PublicAccessBlockConfiguration><RestrictPublicBuckets>true</RestrictPublicBuckets></PublicAccessBlockConfiguration>";
        (await _site.Server.SendAsync("PUT", "/site?publicAccessBlock", Block)).Status.ShouldBe(200);
        (await _site.Root.S3Async("DELETE", "/site?tagging")).Status.ShouldBe(204);
        (await _site.Server.SendAsync("PUT", "/copy?tagging", Tags)).Status.ShouldBe(204);
        (
            await _site.Root.IamAsync(
                "PutUserPolicy",
                ("UserName", "ann"),
                ("PolicyName", "own"),
                ("PolicyDocument", Read)
            )
        ).Ok();
        string[] commands =
        [
            "group create extra",
            "user group join ann extra",
            "user group leave ann extra",
            "user policy attach ann AmazonS3ReadOnlyAccess",
            "user policy detach ann AmazonS3ReadOnlyAccess",
            "user key disable ann",
            "user disable ann",
            "replication pause source",
        ];
        foreach (var command in commands)
        {
            await _site.RunAsync(0, command.Split(' '));
        }

        await _site.StartAsync(Store);
        _site.ListStartupChanges().ShouldBeEmpty();
        (await _site.Root.S3Async("DELETE", "/site")).Status.ShouldBe(204);
    }

    [Fact]
    public async Task The_file_on_disk_decides_and_an_invalid_one_frees_nothing()
    {
        await _site.StartAsync(Store);

        _site.Write("bleepstore.yaml", "server: {bukets: [site]}");
        (await _site.Root.S3Async("DELETE", "/site?policy")).Status.ShouldBe(409);

        _site.Write("bleepstore.yaml", "server: {buckets: [site]}");
        (await _site.Root.S3Async("DELETE", "/site?policy")).Status.ShouldBe(204);
    }

    [Fact]
    public async Task Another_file_can_change_a_declared_setting_and_its_own_settings_stay_free()
    {
        await _site.StartAsync(Store);

        await _site.ApplyAsync(
            "server: {buckets: [{name: source, replication: none}, {name: more, public_read: true}]}"
        );

        (await _site.Root.S3Async("GET", "/source?replication")).Status.ShouldBe(404);
        (await _site.Root.S3Async("DELETE", "/more?policy")).Status.ShouldBe(204);
    }

    [Fact]
    public async Task A_key_that_the_file_has_dropped_cannot_be_enabled()
    {
        await _site.StartAsync($"auth: {{users: [{User("ann")}]}}");
        await _site.RunAsync(
            0,
            "config",
            "apply",
            _site.Write("bleepstore.yaml", "server: {buckets: [site]}"),
            "--prune-own"
        );

        (await _site.RunAsync(1, "user", "key", "enable", "ann")).ShouldMatch("was removed from .*bleepstore.yaml");
    }

    [Fact]
    public async Task A_store_in_memory_accepts_every_change()
    {
        await using var server = await TestServer.StartAsync(options =>
            options.Set("server.buckets.0.name", "site").Set("server.buckets.0.public_read", "true")
        );

        (await new QueryClient(server).S3Async("DELETE", "/site?policy")).Status.ShouldBe(204);
    }
}
