using BleepStore.Api.CommandLine;
using BleepStore.Cli;

namespace BleepStore.Tests.Cli;

/// <summary>Help, version, and the one-line message and exit code for each usage error.</summary>
public sealed class CommandLineAppTests
{
    [Theory]
    [InlineData("--prot", "9000")]
    [InlineData("srve")]
    [InlineData("server", "--adress", ":9000")]
    [InlineData("--port")]
    [InlineData("--port", "1", "--port", "2")]
    [InlineData("serve", "--prot")]
    [InlineData("serve", "--prot", "9000")]
    [InlineData("check", "/a", "--data", "/b")]
    public async Task An_invalid_command_line_prints_one_line_and_exits_2(params string[] arguments)
    {
        var (exitCode, output, errors) = await RunAsync(arguments);
        exitCode.ShouldBe(2);
        output.ShouldBeEmpty();
        errors.ShouldStartWith("bleepstore: ");
        errors.ShouldMatch(@"\(see bleepstore( \w+)* --help\)");
        errors.Trim().ShouldNotContain('\n');
    }

    [Theory]
    [InlineData(
        "--port",
        "abc",
        "bleepstore: server.port = abc (--port): must be a port number from 0 (any free port) to 65535."
    )]
    [InlineData(
        "--log-level",
        "loud",
        "bleepstore: logging.level = loud (--log-level): must be trace or debug or info"
    )]
    [InlineData("--log-format", "xml", "bleepstore: logging.format = xml (--log-format): must be text or json.")]
    [InlineData(
        "--max-object-size",
        "0",
        "bleepstore: server.max_object_size = 0 (--max-object-size): must be a size from 1 to 5GiB"
    )]
    [InlineData("--config", "/nowhere.yaml", "bleepstore: --config = /nowhere.yaml: no such file.")]
    public async Task An_invalid_value_prints_one_line_and_exits_2(string option, string value, string line)
    {
        foreach (
            var arguments in new[] { new[] { option, value }, ["serve", option, value], ["serve", $"{option}={value}"] }
        )
        {
            var (exitCode, _, errors) = await RunAsync(arguments);
            exitCode.ShouldBe(2);
            errors.TrimEnd().Split('\n').ShouldHaveSingleItem().ShouldStartWith(line);
        }
    }

    [Theory]
    [InlineData("check", "/nowhere/at-all")]
    [InlineData("check", "--deep", "--data", "/nowhere/at-all")]
    [InlineData("--checkout", "/elsewhere", "check", "/nowhere/at-all")]
    public async Task The_data_folder_is_one_argument(params string[] arguments)
    {
        // On Windows, a full path starts with a drive.
        arguments = [.. arguments.Select(word => word.StartsWith('/') ? Path.GetFullPath(word) : word)];
        var (exitCode, _, errors) = await RunAsync(arguments);
        exitCode.ShouldBe(4);
        errors
            .TrimEnd()
            .ShouldBe(
                $"bleepstore: There is no store: {Path.GetFullPath("/nowhere/at-all/metadata.db")} does not exist. "
                    + "Pass the server's data directory or its --config file."
            );
    }

    [Theory]
    [InlineData("bleepstore: user needs a command.", "user")]
    [InlineData(
        "bleepstore: unknown command user lst; did you mean list? Available commands: list, create, show, delete, disable, enable, key, group, policy (see bleepstore user --help)",
        "user",
        "lst"
    )]
    [InlineData(
        "bleepstore: unknown command user policy frob. Available commands: list, put, delete, attach, detach (see bleepstore user policy --help)",
        "user",
        "policy",
        "frob"
    )]
    [InlineData("bleepstore: --config must come after the command's full name.", "user", "--config", "a.yaml", "list")]
    [InlineData(
        "bleepstore: key needs a command. Available commands: show, rotate, usage, protect, rewrap (see bleepstore key --help)",
        "key"
    )]
    public async Task An_unknown_or_missing_verb_lists_the_available_verbs(string line, params string[] arguments)
    {
        var (exitCode, output, errors) = await RunAsync(arguments);
        exitCode.ShouldBe(2);
        output.ShouldBeEmpty();
        errors.TrimEnd().ShouldStartWith(line);
        errors.TrimEnd().ShouldNotContain('\n');
    }

    [Theory]
    [InlineData("bukcet list", "unknown command bukcet; did you mean bucket?")]
    [InlineData("Bucket list", "unknown command Bucket; did you mean bucket?")]
    [InlineData("bucket lsit", "unknown command bucket lsit; did you mean list?")]
    [InlineData("bucket ls", "did you mean list?")]
    [InlineData("backup lsit folder", "unknown command backup lsit; did you mean list?")]
    [InlineData("help", "did you mean --help?")]
    [InlineData("version", "did you mean --version?")]
    [InlineData("./data", "did you mean serve ./data?")]
    [InlineData("frob", "unknown command frob. Available commands: serve, ")]
    [InlineData("--prot=9000", "unknown option --prot; did you mean --port? (see bleepstore --help)")]
    [InlineData("serve --prot 9000", "unknown option --prot; did you mean --port? (see bleepstore serve --help)")]
    [InlineData("serve -port 9000", "did you mean --port?")]
    [InlineData("server --adress :9000", "did you mean --address?")]
    [InlineData("bucket --hlep", "did you mean --help?")]
    [InlineData("bucket reassign --form ann", "unknown option --form; did you mean --from?")]
    [InlineData("bucket quota set photos --bytes 1", "did you mean --max-bytes?")]
    [InlineData("user create --hepl", "unknown option --hepl; did you mean --help?")]
    [InlineData("backup --verbose", "unknown option --verbose. (see bleepstore backup --help)")]
    [InlineData("import --dryrun", "did you mean --dry-run?")]
    [InlineData("user create ann --password=hush", "unknown option --password. ")]
    [InlineData("bucket create", "missing argument BUCKET. (see bleepstore bucket create --help)")]
    [InlineData("bucket compression logs maybe", "'on' 'off' (see")]
    [InlineData("user create -- --name", null)]
    [InlineData("user create -x", null)]
    [InlineData(
        "backup lsit",
        "'lsit' looks like a command; did you mean list? To use a new directory of that name, write ./lsit"
    )]
    [InlineData("backup Now", "write ./Now")]
    [InlineData("serve stop", "'stop' looks like a command.")]
    [InlineData("user list --json --table", "cannot be used together")]
    [InlineData("backup ./lsit", null)]
    [InlineData("backup nightly", null)]
    [InlineData("user remove ann", null)]
    [InlineData("events status --json", null)]
    [InlineData("storage show", null)]
    [InlineData("serve --prot --help", null)]
    public void A_mistyped_command_or_option_gets_a_suggestion_and_is_not_taken_for_an_argument(
        string line,
        string? expected
    )
    {
        var root = CommandLineApp.BuildRoot(
            new CommandBuilder(new Dictionary<string, string>(), TextWriter.Null, TextWriter.Null)
        );

        var error = UsageErrors.Find(root.Parse(line.Split(' ')));

        if (expected is null)
            error.ShouldBeNull();
        else
            error.ShouldNotBeNull().ShouldContain(expected, Case.Sensitive);
    }

    [Fact]
    public async Task The_version_is_one_line()
    {
        var (exitCode, output, _) = await RunAsync("--version");
        exitCode.ShouldBe(0);
        output.Trim().ShouldMatch(@"^bleepstore \d+\.\d+\.\d+$");
    }

    [Fact]
    public async Task Only_the_help_of_serve_lists_its_options()
    {
        var root = (await RunAsync("--help")).Output;
        var serve = (await RunAsync("serve", "--help")).Output;

        root.ShouldContain("bleepstore serve --help");
        foreach (var option in new ServeOptions().All)
        {
            serve.ShouldMatch($@"(?m)^ +(-\w, )?{option.Name}\b");
            root.ShouldNotMatch($@"(?m)^ +(-\w, )?{option.Name}\b");
        }
    }

    [Theory]
    [InlineData("serve")]
    [InlineData("bucket")]
    [InlineData("bucket", "create")]
    public async Task The_help_of_a_command_does_not_repeat_the_exit_codes(params string[] command)
    {
        var (exitCode, output, _) = await RunAsync([.. command, "--help"]);

        exitCode.ShouldBe(0);
        output.ShouldContain("Examples:");
        output.ShouldNotContain(ExitCodes.Help.Split('\n')[0].Trim());
    }

    [Fact]
    public async Task The_top_level_help_lists_every_exit_code()
    {
        var (exitCode, output, _) = await RunAsync("--help");
        exitCode.ShouldBe(0);
        foreach (
            var code in (int[])
                [
                    ExitCodes.Success,
                    ExitCodes.Failure,
                    ExitCodes.Usage,
                    ExitCodes.AddressUnavailable,
                    ExitCodes.StoreUnavailable,
                    ExitCodes.DurabilityLost,
                    ExitCodes.DamageFound,
                    ExitCodes.ChangesPending,
                    ExitCodes.Interrupted,
                ]
        )
        {
            output.ShouldMatch($@"(?m)^\s+{code}\s+\S");
        }
    }

    [Fact]
    public async Task The_help_lists_every_command_once_with_the_everyday_ones_first()
    {
        var root = CommandLineApp.BuildRoot(
            new CommandBuilder(new Dictionary<string, string>(), TextWriter.Null, TextWriter.Null)
        );
        var names = root.Subcommands.Select(command => command.Name).ToList();

        var lines = (await RunAsync("--help")).Output.Split('\n');

        var listed = lines
            .Where(line => line.StartsWith("  ", StringComparison.Ordinal))
            .Select(line => line.Split(' ')[2])
            .Where(names.Contains)
            .ToList();
        listed.ShouldBe(names, ignoreOrder: true);
        listed.Take(3).ShouldBe(["serve", "status", "check"]);
    }

    private static async Task<(int ExitCode, string Output, string Errors)> RunAsync(params string[] arguments)
    {
        using var output = new StringWriter();
        using var errors = new StringWriter();
        var exitCode = await CommandLineApp.RunAsync(arguments, new Dictionary<string, string>(), output, errors);
        return (exitCode, output.ToString(), errors.ToString());
    }
}
