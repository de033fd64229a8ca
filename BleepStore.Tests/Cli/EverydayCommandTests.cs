using System.CommandLine;
using System.Text.Json;
using BleepStore.Api.CommandLine;
using BleepStore.Cli;
using BleepStore.Cli.Printing;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Maintenance.Settings;
using BleepStore.Tests.Configuration;
using BleepStore.Tests.Events.Brokers;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;
using BleepStore.Transfer.Backups;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Cli;

/// <summary>Common tasks take one command, and all commands follow the same conventions.</summary>
public sealed class EverydayCommandTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_bucket_key_reaches_only_its_folder_until_it_expires()
    {
        var time = new FakeTimeProvider(TimeProvider.System.GetUtcNow());
        await using var server = await StartAsync(options => options.Time = time);
        var created = await JsonAsync(server, "bucket create photos --key write --prefix a*b --expires 2d --json");
        created.GetProperty("endpoint").GetString().ShouldBe(server.Endpoint.GetLeftPart(UriPartial.Authority));
        var app = new QueryClient(
            server,
            created.GetProperty("access_key").GetString()!,
            created.GetProperty("secret_key").GetString()!
        )
        {
            Time = time,
        };

        (await app.S3Async("PUT", "/photos", "", ("x-amz-acl", "private"))).Status.ShouldBe(
            200,
            "rclone begins with this request"
        );
        (await app.S3Async("PUT", "/photos/a%2Ab/1", "data")).Status.ShouldBe(200);
        (await app.S3Async("GET", "/photos?prefix=a%2Ab%2F")).Status.ShouldBe(200);
        var upload = (await app.S3TextAsync("POST", "/photos/a%2Ab/2?uploads")).Split("<UploadId>")[1].Split('<')[0];
        (await app.S3Async("DELETE", $"/photos/a%2Ab/2?uploadId={upload}")).Status.ShouldBe(204);
        foreach (
            var (method, target) in new[]
            {
                ("PUT", "/photos/axb/1"),
                ("PUT", "/photos/a%2Abc"),
                ("GET", "/photos"),
                ("PUT", "/other"),
                ("DELETE", "/photos"),
            }
        )
        {
            (await app.S3Async(method, target)).Status.ShouldBe(403, target);
        }

        var user = created.GetProperty("user").GetString();
        (await RunAsync(server, $"user key list {user} --table")).Output.ShouldMatch(
            $"^ACCESS_KEY +ACTIVE .*\n{created.GetProperty("access_key")} +true "
        );
        time.Advance(TimeSpan.FromDays(3));
        (await app.S3Async("GET", "/photos/a%2Ab/1")).ShouldBe((403, "AccessDenied"));
    }

    [Fact]
    public async Task A_key_for_an_existing_bucket_changes_nothing_else_and_a_failure_leaves_no_user()
    {
        await using var server = await StartAsync(options => options.AddUser("tenant", "secret-of-tenant"));
        await new QueryClient(server).S3Async("PUT", "/photos", "", ("x-amz-acl", "public-read"));
        await new QueryClient(server, "tenant", "secret-of-tenant").S3Async("PUT", "/taken");

        var script = (await RunAsync(server, "bucket create photos --key read --user viewer")).Output;
        string Variable(string name) => script.Split($"export {name}=")[1].Split('\n')[0];
        var viewer = new QueryClient(server, Variable("AWS_ACCESS_KEY_ID"), Variable("AWS_SECRET_ACCESS_KEY"));
        (await viewer.S3Async("GET", "/photos")).Status.ShouldBe(200);
        (await viewer.S3Async("PUT", "/photos/a", "data")).Status.ShouldBe(403);
        (await RunAsync(server, "bucket show photos")).Output.ShouldContain("AllUsers");

        (await RunAsync(server, "bucket create taken --key write")).ExitCode.ShouldBe(1);
        (await RunAsync(server, "bucket create photos --prefix a")).ExitCode.ShouldBe(2);
        (await RunAsync(server, "bucket create photos --key all")).ExitCode.ShouldBe(2);
        (await JsonAsync(server, "user list")).GetProperty("users").GetArrayLength().ShouldBe(1);
    }

    [Fact]
    public async Task Settings_policies_and_checks_are_available_through_either_port()
    {
        await using var server = await StartAsync(options => options.IsDurable = true);
        await server.Client.PutBucketAsync("admin", Token);
        await server.Client.PutBucketTaggingAsync("admin", [new() { Key = "team", Value = "red" }], Token);
        await RunAsync(server, "user create ann");
        (await RunAsync(server, "user policy attach ann amazons3readonlyaccess")).ExitCode.ShouldBe(0);
        (await RunAsync(server, "user policy attach ann nothing")).Errors.ShouldContain(
            "Built-in policies: AdministratorAccess"
        );
        var attached = (await new QueryClient(server).IamAsync("ListPolicies", ("OnlyAttached", "true"))).Ok();
        (attached.All("PolicyName").ShouldHaveSingleItem(), attached["AttachmentCount"]).ShouldBe(
            ("AmazonS3ReadOnlyAccess", "1")
        );
        (await RunAsync(server, "user policy detach ann AmazonS3ReadOnlyAccess")).ExitCode.ShouldBe(0);

        foreach (var url in new[] { server.Endpoint, server.AdminEndpoint! })
        {
            (await RunAsync(server, "bucket list --table", url)).Output.ShouldMatch("^NAME +CREATED\nadmin ");
            (await RunAsync(server, "bucket status admin --table", url)).Output.ShouldMatch(
                @"configurations.tagging.TagSet.Tag\[0\].Value +red"
            );
            (await RunAsync(server, "health", url)).ExitCode.ShouldBe(0);
            (await RunAsync(server, "health --table", url)).Output.ShouldMatch("^status +ok\n");
            (await RunAsync(server, "check", url)).Output.ShouldContain("no damage found");
        }

        (await RunAsync(server, "check --deep --online --rate 100Mb")).ShouldSatisfyAllConditions(
            result => result.Output.ShouldContain("no damage found"),
            result => result.Errors.ShouldContain("100Mb is 800 megabits per second")
        );
        (await RunAsync(server, "check --repair")).ExitCode.ShouldBe(2);
    }

    [Fact]
    public async Task Backups_default_to_the_configured_target_which_alone_is_no_schedule()
    {
        using var target = new TemporaryDirectory();
        await using var server = await StartAsync(options =>
            options.Set("backup.target", target.Path).IsDurable = true
        );
        var environment = new Dictionary<string, string> { ["BLEEPSTORE__BACKUP__TARGET"] = target.Path };

        (await RunAsync(["backup", "--url", server.AdminEndpoint!.ToString()], environment)).ExitCode.ShouldBe(0);

        (await RunAsync(["backup", "list"], environment)).Output.ShouldContain("0 objects");
        (await RunAsync(["backup", "prune", "--keep", "1", "--json"], environment)).Output.ShouldContain(
            "\"removed\":[]"
        );
        var status = (await RunAsync(server, "backup status")).Output;
        status.ShouldMatch("Schedule +Off");
        status.ShouldContain($"done, to {target.Path}");
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_server_that_did_not_take_the_last_backup_knows_it_and_its_age()
    {
        using var home = new TemporaryDirectory();
        var (data, target, time) = (
            home.Join("data"),
            home.Join("backup"),
            new FakeTimeProvider(TimeProvider.System.GetUtcNow())
        );
        await using (var first = await StartAsync(options => (options.IsDurable, options.DataDirectory) = (true, data)))
        {
            (await RunAsync(["backup", target, "--url", first.AdminEndpoint!.ToString()], [])).ExitCode.ShouldBe(0);
        }

        await using var server = await StartAsync(options => (options.IsDurable, options.DataDirectory) = (true, data));

        (await JsonAsync(server, "backup status --json"))
            .GetProperty("last_success")
            .ValueKind.ShouldBe(JsonValueKind.String);
        (await RunAsync(server, "status")).Output.ShouldMatch(@"Last backup \d{4}-");
        var follower = new BackupStatus(
            server.Services.GetRequiredService<BackupOptions>() with
            {
                Target = target,
                Interval = TimeSpan.FromDays(1),
            },
            time
        );
        follower.FindProblem(time.GetUtcNow().AddDays(-1)).ShouldBeNull();
        follower.FindProblem(time.GetUtcNow().AddDays(-3)).ShouldNotBeNull();
    }

    [Fact]
    public async Task A_metadata_import_prints_its_counts_as_one_JSON_document()
    {
        using var home = new TemporaryDirectory();
        var (data, export) = (home.Join("data"), home.Join("export.json"));
        await (
            await TestServer.StartAsync(options => (options.IsDurable, options.DataDirectory) = (true, data))
        ).DisposeAsync();
        (await RunAsync(["meta", "export", export, "--data", data], [])).ExitCode.ShouldBe(0);

        var counts = JsonElement.Parse(
            (await RunAsync(["meta", "import", export, "--data", data, "--json"], [])).Output
        );

        (counts.GetProperty("dry_run").GetBoolean(), counts.GetProperty("added").GetInt32()).ShouldBe((false, 0));
        counts.GetProperty("unchanged").GetInt32().ShouldBeGreaterThan(0);
    }

    [Fact]
    public async Task A_planned_node_removal_is_one_JSON_document()
    {
        const string Plan = """{"plan":{"summary":["one","two"],"warnings":[]}}""";
        await using var admin = await HttpReceiver.StartAsync(context =>
            context.Response.WriteAsync(Plan, context.RequestAborted)
        );

        (
            await RunAsync(["cluster", "remove", "c", "--dry-run", "--json", "--url", admin.Urls.Single()], [])
        ).Output.ShouldBe(Plan + "\n");
    }

    [Fact]
    [Part(Parts.Processes)]
    public async Task Root_does_not_write_to_the_store_or_backup_of_another_user()
    {
        Assert.SkipUnless(
            OperatingSystem.IsLinux() && Environment.IsPrivilegedProcess,
            "Only root can change a file's owner."
        );
        using var home = new TemporaryDirectory();
        var (data, backup, empty) = (
            Path.Join(home.Path, "data"),
            Path.Join(home.Path, "backup"),
            Directory.CreateDirectory(Path.Join(home.Path, "empty")).FullName
        );
        await (
            await TestServer.StartAsync(options => (options.IsDurable, options.DataDirectory) = (true, data))
        ).DisposeAsync();
        (await RunAsync(["backup", backup, "--data", data, "--with-root-key"], [])).ExitCode.ShouldBe(0);
        await ToolProcess.RunSuccessfullyAsync(new ToolCommand("chown", "-R", "nobody", home.Path), Token);
        string[][] commands =
        [
            ["backup", backup, "--data", data],
            ["backup", backup + "-new", "--data", data],
            ["backup", "prune", backup, "--keep", "1"],
            ["backup", "verify", backup, "--repair"],
            ["restore", backup, "--data", empty],
            ["check", data, "--repair"],
            ["storage", "claim", "--offline", "--data", data],
            ["meta", "import", "export.json", "--data", data],
            ["disk", "restore-metadata", data],
        ];

        foreach (var command in commands)
        {
            (await RunAsync(command, [])).Errors.ShouldContain(
                "sudo -u nobody",
                customMessage: string.Join(' ', command)
            );
        }

        (await RunAsync(["check", data], [])).ExitCode.ShouldBe(0);
        (await RunAsync(["backup", "verify", backup], [])).ExitCode.ShouldBe(0);
        (
            await ToolProcess.RunSuccessfullyAsync(new ToolCommand("find", home.Path, "-user", "root"), Token)
        ).StandardOutput.ShouldBeEmpty();

        // A server may change its user, as it could in 0.2.
        var ready = Path.Join(home.Path, "ready");
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(Token);
        await using var errors = new StringWriter();
        var environment = new Dictionary<string, string>
        {
            ["BLEEPSTORE__SERVER__ADMIN_PORT"] = "off",
            ["BLEEPSTORE__LOGGING__LEVEL"] = "error",
            ["BLEEPSTORE_RUNTIME_DIR"] = home.Path,
        };
        var serving = CommandLineApp.RunUntilStoppedAsync(
            ["serve", data, "--port", "0", "--ready-file", ready],
            environment,
            TextWriter.Null,
            errors,
            readAnswer: null,
            stop.Token
        );
        await TestTimeout.UntilAsync(() => File.Exists(ready) || serving.IsCompleted, "the server to start");
        await stop.CancelAsync();
        (await serving).ShouldBe(0, errors.ToString());
        errors.ToString().ShouldContain("chown -R nobody");
    }

    [Fact]
    public async Task Every_example_parses_and_is_on_its_help_page()
    {
        var root = CreateRoot();
        foreach (var example in CommandExamples.All)
        {
            var parsed = root.Parse(example.Split(' '));
            UsageErrors.Find(parsed).ShouldBeNull(example);
            CommandExamples.Describe(parsed.CommandResult.Command).ShouldContain($"  bleepstore {example}\n");
        }

        Descendants(root)
            .Where(command => !command.Hidden && CommandExamples.Describe(command).Length == 0)
            .Select(CommandConventions.PathOf)
            .ShouldBeEmpty();
        (await RunAsync(["user", "key", "--help"], [])).Output.ShouldContain(
            "Examples:\n  bleepstore user key create ann\n"
        );
    }

    [Fact]
    public void Every_command_with_a_result_accepts_json() =>
        Descendants(CreateRoot())
            .Where(command => command.Action is not null && !command.Options.Any(option => option.Name == "--json"))
            .Select(command => command.Name)
            .ShouldBe(["serve", "dev", "completion"], ignoreOrder: true);

    [Fact]
    public void A_table_keeps_each_value_on_its_line()
    {
        var table = new JsonTable();
        table
            .Format("{\n\"items\":[{\"key\":\"a\\nb\"},{\"key\":\"c\",\"size\":1}],\"next\":null}")
            .ShouldBe("KEY       SIZE\na\\u000Ab  -\nc         1", StringCompareShould.IgnoreCase);
        (table.Format("""{"id":1}""") + "|" + table.Format("""{"id":2}""")).ShouldBe("ID\n1|2");
    }

    [Fact]
    [Part(Parts.Processes)]
    public async Task Bash_completes_commands_and_options()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "The test needs bash.");
        var script =
            (await RunAsync(["completion", "bash"], [])).Output
            + """
                try() { COMP_WORDS=(bleepstore "$@"); COMP_CWORD=$#; _bleepstore; echo "${COMPREPLY[*]}"; }
                try buck; try user key li; try user remove ann --fo
                """;
        (await ToolProcess.RunSuccessfullyAsync(new ToolCommand("bash", "-c", script), Token)).StandardOutput.ShouldBe(
            "bucket\nlist\n--force\n"
        );
    }

    [Fact]
    [Part(Parts.Processes)]
    public async Task A_default_zsh_loads_the_completion()
    {
        Assert.SkipUnless(File.Exists("/usr/bin/zsh"), "The test needs zsh.");
        using var home = new TemporaryDirectory();
        var script =
            $"ZDOTDIR={home.Path}\n{(await RunAsync(["completion", "zsh"], [])).Output}print -r $_comps[bleepstore]";
        (
            await ToolProcess.RunSuccessfullyAsync(new ToolCommand("zsh", "-fc", script), Token)
        ).StandardOutput.ShouldContain("-F _bleepstore");
    }

    [Theory]
    [InlineData("backup snapshots", false)]
    [InlineData("backup purge", false)]
    [InlineData("backup ./snapshots", true)]
    [InlineData("serve snapshots", true)]
    [InlineData("bucket quota remove photos", true)]
    [InlineData("bucket clear photos", false)]
    [InlineData("cluster conversion status --table", true)]
    public void A_guess_runs_only_if_its_meaning_is_clear(string line, bool isAccepted) =>
        (UsageErrors.Find(CreateRoot().Parse(line.Split(' '))) is null).ShouldBe(isAccepted);

    [Fact]
    public void A_user_policy_can_be_YAML_and_keeps_its_variables()
    {
        var options = Load(
            """
            auth:
              users:
                - access_key: app
                  secret_key: secret-of-the-app
                  account: bleepstore
                  policies:
                    - Version: "2012-10-17"
                      Statement: [{Effect: Allow, Action: "s3:*", Resource: "arn:aws:s3:::homes/${aws:username}/*"}]
            """
        );

        var policy = options.Auth.Users.ShouldHaveSingleItem().Policies.ShouldHaveSingleItem();
        policy.ShouldContain("\"Resource\":\"arn:aws:s3:::homes/${aws:username}/*\"");
    }

    [Fact]
    public void A_rate_in_bits_gets_a_warning() =>
        Load("scrub: {rate: 100Mb}").KeyWarnings.ShouldHaveSingleItem().ShouldContain("bytes per second, not bits");

    private static BleepStoreOptions Load(string yaml)
    {
        using var file = new TemporaryFile(yaml);
        return ConfigurationLoader.Load(
            file.Path,
            new Dictionary<string, string>(),
            new Dictionary<string, SourcedValue>()
        );
    }

    private static IEnumerable<Command> Descendants(Command command) =>
        command.Subcommands.SelectMany(Descendants).Concat(command.Subcommands);

    private static RootCommand CreateRoot() =>
        CommandLineApp.BuildRoot(
            new CommandBuilder(new Dictionary<string, string>(), TextWriter.Null, TextWriter.Null)
        );

    private static Task<TestServer> StartAsync(Action<TestServerOptions> configure) =>
        TestServer.StartAsync(options => configure(options.Set("server.admin_port", "0")));

    private static async Task<JsonElement> JsonAsync(TestServer server, string line)
    {
        var (exitCode, output, errors) = await RunAsync(server, line);
        exitCode.ShouldBe(0, errors);
        return JsonElement.Parse(output);
    }

    private static Task<(int ExitCode, string Output, string Errors)> RunAsync(
        TestServer server,
        string line,
        Uri? url = null
    ) => RunAsync([.. line.Split(' '), "--url", (url ?? server.AdminEndpoint!).ToString()], []);

    private static async Task<(int ExitCode, string Output, string Errors)> RunAsync(
        string[] arguments,
        Dictionary<string, string> environment
    )
    {
        await using StringWriter output = new(),
            errors = new();
        return (
            await CommandLineApp.RunAsync(arguments, environment, output, errors),
            output.ToString(),
            errors.ToString()
        );
    }
}
