using System.CommandLine;
using System.Globalization;
using System.Text.Json.Nodes;
using BleepStore.Api.CommandLine;
using BleepStore.Cli;
using BleepStore.Cli.Connection;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Provisioning.Startup;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Cli;

/// <summary>Every command honors or rejects each option that it accepts, and prints complete and safe output.</summary>
public sealed class CommandOptionTests(TestServerFixture fixture) : IClassFixture<TestServerFixture>
{
    private readonly RootCommand _root = CommandLineApp.BuildRoot(
        new CommandBuilder(new Dictionary<string, string>(), TextWriter.Null, TextWriter.Null)
    );

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Every_command_with_an_account_option_passes_it_to_a_route_that_uses_it()
    {
        using var directory = new TemporaryDirectory();
        var file = Path.Join(directory.Path, "policy.json");
        await File.WriteAllTextAsync(file, QueryClient.Allow("s3:GetObject"), Token);
        var (key, _) = await new QueryClient(fixture.Server).CreateUserWithKeyAsync("x");
        var commands = Commands(_root, [])
            .Where(entry => Accepts(entry.Command, "--account") && entry.Path is not ["import", "iam"])
            .ToList();
        commands.Count.ShouldBeGreaterThan(20);

        foreach (var (path, command) in commands)
        {
            var arguments = Required(command)
                .Select(name =>
                    name switch
                    {
                        "FILE" => file,
                        "ACCESS_KEY" => key,
                        _ => "x",
                    }
                );
            (await RunAsync(fixture.Server, 1, [.. path, .. arguments, "--account", "nobody"])).ShouldContain(
                "account nobody does not exist",
                customMessage: string.Join(' ', path)
            );
        }
    }

    [Fact]
    public async Task Keys_and_dead_letters_of_other_accounts_are_left_alone()
    {
        var (key, secret) = await new QueryClient(fixture.Server).CreateUserWithKeyAsync("ann");
        using var admin = new AdminClient(
            ConfigurationLoader.Load(new Dictionary<string, SourcedValue>()),
            fixture.Server.AdminEndpoint!.ToString()
        );
        await admin.SendAsync(
            "POST",
            "/admin/credentials",
            """{"access_key":"tenant","secret_key":"secret-of-the-tenant"}""",
            Token
        );

        (await RunAsync(fixture.Server, 1, "user", "key", "delete", key, "--account", "tenant")).ShouldContain(
            "does not belong to the account tenant"
        );
        (await new QueryClient(fixture.Server, key, secret).S3Async("GET", "/")).Code.ShouldBe("AccessDenied");
        await RunAsync(fixture.Server, 0, "user", "key", "disable", "tenant", "--account", "tenant");
        await RunAsync(fixture.Server, 2, "events", "drop", "--yes", "--account", "tenant");
        (
            await Should.ThrowAsync<CommandException>(() =>
                admin.SendAsync("DELETE", "/admin/events/dead-letters?all=true&account=tenant", null, Token)
            )
        ).Message.ShouldContain("(400)");
    }

    [Fact]
    public async Task Every_command_with_a_config_option_reads_the_file()
    {
        using var directory = new TemporaryDirectory();
        var missing = Path.Join(directory.Path, "missing.yaml");
        foreach (var (path, command) in Commands(_root, []).Where(entry => Accepts(entry.Command, "--config")))
        {
            (await RunAsync(fixture.Server, 2, [.. path, .. Inputs(command), "--config", missing])).ShouldContain(
                missing,
                customMessage: string.Join(' ', path)
            );
        }
    }

    [Fact]
    public async Task An_option_before_a_subcommand_is_rejected_unless_the_subcommand_shares_it()
    {
        foreach (var (path, parent) in Commands(_root, []).Prepend(([], _root)))
        {
            // One subcommand per parent is enough, because the check is the same for all.
            foreach (
                var (rest, command) in Commands(parent, [])
                    .Where(entry => entry.Command.Action is not null && entry.Path is not ["serve" or "server"])
                    .Take(1)
            )
            {
                foreach (var option in parent.Options.Except(command.Options).Where(option => option.Action is null))
                {
                    string[] value = option.ValueType == typeof(bool) ? [] : ["1"];
                    (
                        await RunAsync(fixture.Server, 2, [.. path, option.Name, .. value, .. rest, .. Inputs(command)])
                    ).ShouldContain($"{option.Name} cannot be used before");
                }
            }
        }

        (await RunAsync(fixture.Server, 2, "backup", "first", "list", "second")).ShouldContain(
            "'first' cannot be used before 'list'"
        );
        (await RunAsync(fixture.Server, 2, "--log-level", "loud", "serve")).ShouldContain("loud");
        (await RunAsync(fixture.Server, 2, "backup", "--keep", "0", "prune", "folder")).ShouldContain(
            "must be at least 1"
        );
    }

    [Fact]
    public async Task Commands_that_call_a_server_reject_the_data_directory_of_another_store()
    {
        TestLinks.RequireSymbolicLinks();
        await using var server = await TestServer.StartAsync(options => options.IsDurable = true);
        using var other = new TemporaryDirectory();
        string[][] commands =
        [
            ["user", "create", "ann"],
            ["bucket", "create", "photos"],
            ["health"],
            ["backup", Path.Join(other.Path, "backup")],
        ];
        foreach (var command in commands)
        {
            (await RunAsync(server, 2, [.. command, "--data", Path.Join(other.Path, "data")])).ShouldContain(
                "keeps its metadata in"
            );
        }

        var link = Directory.CreateSymbolicLink(Path.Join(other.Path, "link"), server.DataDirectory!);
        await RunAsync(server, 0, "user", "create", "ann", "--data", link.FullName);
        await RunAsync(server, 0, "bucket", "create", "photos", "--data", server.DataDirectory!);
    }

    [Theory]
    [InlineData("--region", "eu-west-1")]
    [InlineData("--use-managed-identity")]
    public async Task S3_options_are_rejected_for_a_backup_folder(params string[] option) =>
        (await RunAsync(fixture.Server, 2, ["backup", "list", "bucket/prefix", .. option])).ShouldContain(
            $"{option[0]} requires an S3 target"
        );

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_list_continues_after_the_first_page()
    {
        await using var server = await TestServer.StartAsync();
        using var admin = new AdminClient(
            ConfigurationLoader.Load(new Dictionary<string, SourcedValue>()),
            server.AdminEndpoint!.ToString()
        );
        var names = Enumerable
            .Range(1000, 1001)
            .Select(number => string.Create(CultureInfo.InvariantCulture, $"a+b={number}"))
            .ToList();
        await Parallel.ForEachAsync(names, Token, async (name, token) =>
            await admin.SendAsync("POST", "/admin/users", $$"""{"name":"{{name}}"}""", token)
        );

        var list = JsonNode.Parse(await RunAsync(server, 0, "user", "list"))!;

        list["users"]!.AsArray().Select(item => (string)item!["name"]!).ShouldBe(names);
        list["next_after"].ShouldBeNull();
    }

    [Fact]
    public async Task Control_characters_in_a_response_do_not_reach_the_terminal() =>
        (await RunAsync(fixture.Server, 1, "user", "list", "--account", "a\u001b[2K\u009b")).ShouldContain(
            @"a\u001B[2K\u009B does not exist"
        );

    private static IEnumerable<(string[] Path, Command Command)> Commands(Command parent, string[] path) =>
        parent.Subcommands.SelectMany(command =>
            Commands(command, [.. path, command.Name]).Prepend(([.. path, command.Name], command))
        );

    private static bool Accepts(Command command, string name) => command.Options.Any(option => option.Name == name);

    private static IEnumerable<string> Required(Command command) =>
        command
            .Arguments.Where(argument => argument.Arity.MinimumNumberOfValues > 0 || argument.Name == "TARGET")
            .Select(argument => argument.Name);

    private static string[] Inputs(Command command) =>
        [
            .. Required(command),
            .. command.Options.Where(option => option.Required).SelectMany(option => new[] { option.Name, "x" }),
        ];

    private static async Task<string> RunAsync(TestServer server, int exitCode, params string[] arguments)
    {
        var environment = new Dictionary<string, string>
        {
            ["BLEEPSTORE__SERVER__PORT"] = server.Endpoint.Port.ToString(CultureInfo.InvariantCulture),
            ["BLEEPSTORE__SERVER__ADMIN_PORT"] = server.AdminEndpoint!.Port.ToString(CultureInfo.InvariantCulture),
        };
        await using var output = new StringWriter();
        (await CommandLineApp.RunAsync(arguments, environment, output, output)).ShouldBe(
            exitCode,
            $"{string.Join(' ', arguments)}: {output}"
        );
        return output.ToString();
    }
}
