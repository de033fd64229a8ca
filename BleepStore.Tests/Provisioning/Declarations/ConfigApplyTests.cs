using System.Net;
using System.Text.Json.Nodes;
using BleepStore.Configuration;
using BleepStore.Configuration.Declarations;
using BleepStore.Tests.Configuration;
using BleepStore.Tests.S3.QueryApi;
using static BleepStore.Tests.Provisioning.Declarations.DeclaredSite;

namespace BleepStore.Tests.Provisioning.Declarations;

/// <summary><c>bleepstore config apply</c> and <c>config export</c>.</summary>
public sealed class ConfigApplyTests : IAsyncDisposable
{
    private const string Admin = "attached_policies: [AmazonS3FullAccess]";
    private const string Rule =
        "{Status: Enabled, Filter: {}, DeleteMarkerReplication: {Status: Enabled}, Destination: {Bucket: 'arn:aws:s3:::";

    private readonly DeclaredSite _site = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _site.DisposeAsync();

    [Fact]
    public async Task A_dry_run_prints_the_differences_and_only_prune_removes_entries()
    {
        await _site.StartAsync();
        await _site.ApplyAsync(
            $"auth: {{users: [{User("ann", Admin)}, {User("bob", Admin)}], groups: [{{name: staff}}]}}\nserver: {{buckets: [files]}}"
        );
        var changed =
            $"auth: {{users: [{User("ann", "attached_policies: [AmazonS3ReadOnlyAccess]")}]}}\nserver: {{port: 1, buckets: [{{name: files, tags: {{a: b}}}}]}}";

        (await _site.ApplyAsync(changed, "--dry-run", "--prune"))
            .Split('\n')
            .ShouldBe([
                "would update user ann: attached_policies +arn:aws:iam::aws:policy/AmazonS3ReadOnlyAccess -arn:aws:iam::aws:policy/AmazonS3FullAccess",
                "    attached_policies: [AmazonS3FullAccess] -> [AmazonS3ReadOnlyAccess]",
                $"would remove user bob (declared in {_site.Join("applied.yaml")})",
                "    attached_policies: [AmazonS3FullAccess] -> (none)",
                "    access key bob of user bob: enabled -> disabled",
                $"would remove access key bob (declared in {_site.Join("applied.yaml")})",
                "    enabled: true -> false",
                $"would remove group staff (declared in {_site.Join("applied.yaml")})",
                "would update bucket files: +tags",
                "    tags: (none) -> {TagSet: {Tag: {Key: a, Value: b}}}",
                "config apply (dry run): 0 created, 2 updated, 3 removed, 0 skipped",
                "bleepstore: note: these keys apply only when a server starts with them: server.port",
                "",
            ]);
        (await WritesAsync("ann"), await WritesAsync("bob")).ShouldBe((true, true));

        await _site.ApplyAsync(changed);
        (await WritesAsync("ann"), await WritesAsync("bob")).ShouldBe((false, true));
        JsonNode.Parse(
            (await RunAsync(_site.Server, "config", "apply", _site.Join("applied.yaml"), "--prune", "--json")).Output
        )!["changes"]!
            .AsArray()
            .Count.ShouldBe(3);
        (await WritesAsync("bob"), (await _site.Root.S3Async("GET", "/files")).Status).ShouldBe((false, 200));
        await _site.Server.Log.WaitForAsync("access key bob");
    }

    [Fact]
    public async Task A_restart_restores_the_configured_entries_and_keeps_the_other_applied_ones()
    {
        var own = $"auth: {{users: [{User("ann", Admin)}, {User("eve", Admin)}]}}\nserver: {{buckets: [files]}}";
        await _site.StartAsync(own);
        await _site.ApplyAsync($"auth: {{users: [{User("ann")}, {User("bob", Admin)}]}}", "--prune");
        (await WritesAsync("ann"), await WritesAsync("bob"), await WritesAsync("eve")).ShouldBe((false, true, false));

        await _site.StartAsync(own);
        (await WritesAsync("ann"), await WritesAsync("bob"), await WritesAsync("eve")).ShouldBe((true, true, true));

        // An entry that is applied from the server's own file belongs to that file.
        await _site.RunAsync(
            0,
            "config",
            "apply",
            _site.Write("bleepstore.yaml", $"auth: {{users: [{User("joe", Admin)}]}}")
        );
        (await WritesAsync("joe")).ShouldBeTrue();
        await _site.StartAsync();
        (await WritesAsync("ann"), await WritesAsync("bob"), await WritesAsync("joe")).ShouldBe((false, true, false));

        await _site.ApplyAsync($"auth: {{users: [{User("ann", Admin)}]}}");
        await _site.StartAsync();
        (await WritesAsync("ann")).ShouldBeTrue();
    }

    [Fact]
    public async Task An_applied_user_cannot_be_renamed_and_only_an_operator_can_enable_a_pruned_key()
    {
        await _site.StartAsync();
        await _site.ApplyAsync(Tenant("old"));
        (await _site.As("tenant").IamAsync("UpdateUser", ("UserName", "ann"), ("NewUserName", "eve"))).Code.ShouldBe(
            "UnmodifiableEntity"
        );

        await _site.ApplyAsync(Tenant("new"), "--prune");

        (
            await _site
                .As("tenant")
                .IamAsync("UpdateAccessKey", ("UserName", "ann"), ("AccessKeyId", "old"), ("Status", "Active"))
        ).Status.ShouldBe(403);
        (await _site.As("new").StsAsync("GetCallerIdentity")).Ok();
        await _site.ApplyAsync(Tenant("old"));
        (await _site.As("old").StsAsync("GetCallerIdentity")).Ok();

        // The same holds for a key that the account had disabled itself before it was pruned.
        (
            await _site
                .As("tenant")
                .IamAsync("UpdateAccessKey", ("UserName", "ann"), ("AccessKeyId", "old"), ("Status", "Inactive"))
        ).Ok();
        await _site.ApplyAsync(Tenant("new"), "--prune");
        (
            await _site
                .As("tenant")
                .IamAsync("UpdateAccessKey", ("UserName", "ann"), ("AccessKeyId", "old"), ("Status", "Active"))
        ).Status.ShouldBe(403);
        (await _site.ApplyAsync(Tenant("new"), "--prune")).ShouldContain("0 created, 0 updated, 0 removed");

        static string Tenant(string key) =>
            $"auth: {{users: [{{access_key: tenant, secret_key: {Secret}}}, {{access_key: {key}, secret_key: {Secret}, id: ann, account: tenant}}]}}";
    }

    [Fact]
    public async Task An_invalid_file_names_the_line_and_the_field_and_changes_nothing()
    {
        const string Trust =
            "{Statement: [{Effect: Allow, Action: 'sts:AssumeRole', Principal: {AWS: 'arn:aws:iam::${root_account}:user/nobody'}}]}";
        (string Yaml, string Error)[] cases =
        [
            (
                "auth: {grups: [{name: a}]}",
                "auth.grups.0.name (bad.yaml:2) is not a known key; did you mean auth.groups?"
            ),
            ("auth: {groups: [{path: /a/}]}", "auth.groups.0.name (bad.yaml:2): must be set."),
            (
                "auth: {groups: [{name: a}, {name: A}]}",
                "auth.groups.1.name = A (bad.yaml:2): duplicates an earlier entry."
            ),
            (
                "auth: {groups: [{name: a, account: nobody}]}",
                "auth.groups.0.account = nobody (bad.yaml:2): must be root"
            ),
            (
                $"auth: {{groups: [{{name: staff}}], users: [{User("ann", "groups: [staf]")}]}}",
                "auth.users.0.groups (bad.yaml:2): staf is not in auth.groups"
            ),
            (
                $"auth: {{users: [{{access_key: ann, secret_key: {Secret}, groups: [a]}}]}}",
                "auth.users.0.groups (bad.yaml:2): requires the account setting."
            ),
            (
                $"auth: {{users: [{User("bleepstore")}]}}",
                "auth.users.0.access_key = bleepstore (bad.yaml:2): is used twice"
            ),
            (
                "auth: {users: [{access_key: ann, secret_key_file: absent}]}",
                "auth.users.0.secret_key_file (bad.yaml:2): the file does not exist"
            ),
            (
                "auth: {policies: [{name: a, document: {Statement: [{Efect: Allow}]}}]}",
                "(bad.yaml:2): must be a JSON policy"
            ),
            (
                $"auth: {{roles: [{{name: a, trust_policy: {Trust}}}]}}",
                "auth.roles.0.trust_policy (bad.yaml:2): the trust policy of role a names an account, user"
            ),
            ("auth: {oidc: {providers: [{url: 'http://idp.example.com'}]}}", "(bad.yaml:2): must begin with https://"),
            (
                "replication: {targets: [{name: a, url: 'https://u:hidden@b', access_key: k, secret_key: s}]}",
                "replication.targets.0.url (bad.yaml:2): The URL must"
            ),
            (
                "    , {name: two, encryption: sse-kms}]}",
                "server.buckets.1.encryption (bad.yaml:2): bucket two needs a key in encryption.kms.keys."
            ),
            (
                "    , {name: two, public_read: true, public_access_block: true}]}",
                "(bad.yaml:2): the public_read setting of bucket two makes the bucket public"
            ),
            (
                "    , {name: two, website: {IndexDocumnet: {Suffix: a}}}]}",
                "IndexDocumnet is not a known field; did you mean IndexDocument?"
            ),
            (
                "    , {name: two, notifications: {QueueConfigurations: [{QueueArn: 'arn:aws:sqs:::q', Events: ['s3:ObjectCreated:*']}]}}]}",
                "not in queue.targets"
            ),
            (
                "    , {name: two, replication: [" + Rule + "far/two'}}]}]}",
                "server.buckets.1.replication (bad.yaml:2): the destination arn:aws:s3:::far/two names"
            ),
            (
                "    , {name: two, replication: [" + Rule + "one'}}]}]}",
                "the destination arn:aws:s3:::one needs versioning."
            ),
        ];
        await _site.StartAsync();
        foreach (var (yaml, error) in cases)
        {
            var file = _site.Write("bad.yaml", $"server: {{buckets: [one{(yaml[0] == ' ' ? "" : "]}")}\n{yaml}");

            var output = await _site.RunAsync(2, "config", "apply", file);

            output.ShouldContain(error, Case.Sensitive, output);
            output.ShouldNotContain("hidden");
        }

        (await _site.Root.S3Async("GET", "/one")).Status.ShouldBe(404);
        (await _site.RunAsync(2, "config", "apply", _site.Write("empty.yaml", ""), "--prune")).ShouldContain(
            "declares no users"
        );
        await Should.ThrowAsync<ConfigurationException>(() =>
            _site.StartAsync($"auth: {{groups: [{{name: a}}], roles: [{{name: a, trust_policy: {Trust}}}]}}")
        );
        await _site.StartAsync();
        (await _site.Root.IamAsync("ListGroups")).Ok().All("GroupName").ShouldBeEmpty();
    }

    [Theory]
    [InlineData("auth.users.0.secret_key_file", "does not read files")]
    [InlineData("auth.users.0.policies.0", "does not read files")]
    [InlineData("auth.secret_key", "Only users, groups")]
    public async Task A_request_cannot_read_the_servers_files_or_change_its_other_settings(string key, string error)
    {
        await _site.StartAsync();
        var admin = _site.Server.CreateAdminClient();
        admin.DefaultRequestHeaders.Authorization = new("Bearer", AdminToken);

        using var response = await admin.PostAsJsonAsync(
            "/admin/config/apply",
            new
            {
                settings = new[]
                {
                    new
                    {
                        key,
                        value = _site.ConfigFile,
                        source = "test",
                    },
                },
            },
            Token
        );

        response.StatusCode.ShouldBe(HttpStatusCode.BadRequest);
        (await response.Content.ReadAsStringAsync(Token)).ShouldContain(error);
    }

    [Fact]
    public async Task Targets_and_rules_stay_until_they_are_declared_none()
    {
        const string Target =
            "replication: {targets: [{name: far, url: 'http://127.0.0.1:1', access_key: key, secret_key: secret}]}\n";
        const string NoTarget = "replication: {targets: [{name: far, url: none}]}\n";
        await _site.StartAsync(
            Target
                + "server: {buckets: [{name: copy, versioning: true}, {name: one, replication: ["
                + Rule
                + "copy'}}]}, "
                + "{name: two, replication: ["
                + Rule
                + "far/two'}}]}]}"
        );
        await _site.StartAsync();
        await _site.Root.S3Async("PUT", "/one/key", "data");
        await TestTimeout.UntilAsync(async () => (await _site.Root.S3Async("GET", "/copy/key")).Status == 200);

        (await _site.RunAsync(2, "config", "apply", _site.Write("none.yaml", NoTarget))).ShouldContain(
            "bucket two replicates to this target"
        );
        (
            await _site.RunAsync(
                1,
                "config",
                "apply",
                _site.Write("none.yaml", "server: {buckets: [{name: two, versioning: false}]}")
            )
        ).ShouldContain("skipped versioning");
        (
            await _site.ApplyAsync(NoTarget + "server: {buckets: [{name: two, versioning: false, replication: none}]}")
        ).ShouldStartWith("updated bucket two: versioning suspended, -replication\nremoved target far\n");
    }

    [Fact]
    public async Task An_export_covers_what_was_made_through_the_APIs_and_says_what_it_leaves_out()
    {
        const string Policy = """
            {"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "s3:*", "Resource": "arn:aws:s3:::homes/${aws:username}/*",
              "Condition": {"Bool": {"aws:SecureTransport": false}}}]}
            """;
        await _site.StartAsync();
        var (key, secret) = await _site.Root.CreateUserWithKeyAsync("ann");
        (await _site.Root.IamAsync("CreateAccessKey", ("UserName", "ann"))).Ok();
        (await _site.Root.IamAsync("CreateUser", ("UserName", "keyless"), ("Path", "/robots/"))).Ok();
        (await _site.Root.IamAsync("CreateGroup", ("GroupName", "a,b"))).Ok();
        (await _site.Root.IamAsync("AddUserToGroup", ("UserName", "ann"), ("GroupName", "a,b"))).Ok();
        (
            await _site.Root.IamAsync(
                "PutUserPolicy",
                ("UserName", "ann"),
                ("PolicyName", "home"),
                ("PolicyDocument", Policy)
            )
        ).Ok();
        await _site.RunAsync(0, "bucket", "create", "homes", "--key", "read", "--expires", "90d");
        await _site.Server.Client.PutLifecycleConfigurationAsync(
            "homes",
            new()
            {
                Rules =
                [
                    new()
                    {
                        Id = "it's ${HOME} #1: ü",
                        Status = "Enabled",
                        Filter = new() { Prefix = "$PATH/" },
                        Expiration = new() { Days = 1 },
                    },
                ],
            },
            Token
        );
        await using var copy = new DeclaredSite();
        await copy.StartAsync();

        await copy.ApplyAsync(
            await _site.RunAsync(0, "config", "export", "--secrets-dir", copy.Join("secrets"), "--write-secrets")
        );

        await _site.RunAsync(0, "site", "compare", copy.Server.AdminEndpoint!.ToString());
        (await new QueryClient(copy.Server, key, secret).S3Async("PUT", "/homes/ann/a")).Status.ShouldBe(200);
        (
            await copy.ApplyAsync(
                await _site.RunAsync(0, "config", "export", "--secrets-dir", copy.Join("secrets"), "--json")
            )
        ).ShouldContain("0 created, 0 updated");
        (await _site.Root.S3Async("PUT", "/homes?acl", "", ("x-amz-acl", "public-read"))).Status.ShouldBe(200);
        (await _site.RunAsync(1, "config", "export")).ShouldStartWith(
            "# not exported: the ACL setting of bucket homes\n"
        );
    }

    [Fact]
    [Part(Parts.Slow)]
    public void Any_text_survives_an_export()
    {
        string[] pieces =
        [
            "$",
            "{",
            "}",
            "${A}",
            "$A",
            "a",
            " ",
            "'",
            "\"",
            "\\",
            "#",
            ": ",
            "- ",
            "\n",
            "\r",
            "\t",
            "é",
            "😀",
            "\u2028",
            "null",
            "~",
            "*",
            "!",
            "&",
            "[",
            ",",
        ];
        var random = new Random(58);
        for (var round = 0; round < 200; round++)
        {
            var text = "x"[..random.Next(2)] + string.Concat(random.GetItems(pieces, random.Next(1, 6))) + "/";
            var tree = JsonNode.Parse("""{"auth": {"groups": [{}]}}""")!;
            (tree["auth"]!["groups"]![0]!["name"], tree["auth"]!["groups"]![0]!["attached_policies"]) = (
                text,
                new JsonArray(text, "b")
            );
            var yaml = DeclarationWriter.ToYaml(DeclarationWriter.Escape(tree)!);
            using var file = new TemporaryFile(yaml);

            yaml.All(char.IsAscii).ShouldBeTrue(yaml);
            DeclarationFile
                .Read(file.Path, new Dictionary<string, string>())
                .Settings.Select(setting => setting.Value)
                .ShouldBe([text, text, "b"], File.ReadAllText(file.Path));
        }
    }

    private async Task<bool> WritesAsync(string user) => await _site.StatusAsync(user, "PUT", "/files/key") == 200;
}
