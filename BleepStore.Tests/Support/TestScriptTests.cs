using System.Text.RegularExpressions;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Support;

/// <summary>Runs <c>test.sh</c> in a small repository, with a runner whose results each test chooses.</summary>
[Part(Parts.Processes)]
public sealed partial class TestScriptTests : IAsyncLifetime
{
    private const string Setup = """
        mkdir -p BleepStore.Tests/bin/Release/net11.0 bin docs eng
        cp "$ROOT/test.sh" .
        cp "$ROOT"/eng/*.sh eng
        printf '%s\n' 'core quick 2x all -' 'upgrades release 1 code previous' 'packages release 1 code current' \
            'fresh request 1 code -' > eng/parts.txt
        echo bin/ > .gitignore
        for program in dotnet micromamba npm; do
            printf '%s\n' '#!/bin/bash' 'echo "${0##*/} $*" >> bin/tool-calls' > bin/$program
            chmod +x bin/$program
        done
        cp bin/dotnet format.sh
        cat > BleepStore.Tests/bin/Release/net11.0/BleepStore.Tests << 'EOF'
        #!/bin/bash
        [[ $* == *-list* ]] && echo "\"Part\": [\"$MATCHING_PART\"]" && exit
        echo "${BLEEPSTORE_TEST_PART:-$1}" >> bin/calls
        [[ $1 == build-release ]] && mkdir "$2" && touch "$2/SHA256SUMS"
        [[ $1 == build-* ]] && exit
        passed=2 failed=0 skipped=0
        [[ $BLEEPSTORE_TEST_PART == upgrades ]] && eval "$UPGRADES"
        while [[ $1 != -result-xml ]]; do shift; done
        echo "<assembly passed=\"$passed\" failed=\"$failed\" skipped=\"$skipped\">" > "$2"
        EOF
        chmod +x BleepStore.Tests/bin/Release/net11.0/BleepStore.Tests
        git init --quiet
        git add .
        git -c user.name=test -c user.email=test@example.com commit --quiet --message Start
        """;

    // The PATH has no package manager, so nothing can be installed on the host.
    private const string OtherSystem = """
        for program in awk bash cat dirname env git grep head mkdir mktemp rm sed sort tail tee tr uname; do
            ln -s "$(command -v $program)" bin
        done
        printf '%s\n' 'smoke default 1 all -' 'slow full 1 all -' 'faults full 1 all -' 'clients full 1 all -' >> eng/parts.txt
        export PATH=$PWD/bin BLEEPSTORE_TEST_INSTALL=yes
        """;

    private readonly TemporaryDirectory _directory = new();

    private string Checkout => _directory.Join("a checkout");

    private string[] Calls => File.ReadAllLines(Path.Join(Checkout, "bin", "calls"));

    private string[] ToolCalls => File.ReadAllLines(Path.Join(Checkout, "bin", "tool-calls"));

    [GeneratedRegex(
        @"\b(mapfile|readarray|coproc|wait -n)\b|\b(declare|local) -[a-z]*[Agnlu]|\$\{\w+(,|\^|@[A-Za-z]|\[-)|&>>|\|&|;;&|\[\[ -v ",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 10_000
    )]
    private static partial Regex NewerThanBash3 { get; }

    public async ValueTask InitializeAsync()
    {
        TestRequirement.Program("git", "Debian's git");
        Directory.CreateDirectory(Path.Join(Checkout, "bin"));
        await RunAsync(Setup);
    }

    public ValueTask DisposeAsync()
    {
        _directory.Dispose();
        return ValueTask.CompletedTask;
    }

    [Fact]
    public async Task An_interrupted_release_builds_first_and_resumes_after_its_passed_parts()
    {
        await RunAsync("! UPGRADES='kill -TERM 0' setsid --wait ./test.sh --release");
        Calls.ShouldBe(["build-previous-release", "build-release", "core", "upgrades"]);

        var output = await RunAsync("./test.sh --release");

        Calls.ShouldBe(["build-previous-release", "upgrades", "packages"]);
        output.ShouldEndWith("has passed on these sources.\n6 passed, 0 failed, 0 skipped\n");
    }

    [Theory]
    [InlineData("failed=1", true)]
    [InlineData("passed=0", true)]
    [InlineData("exit 134", true)]
    [InlineData("skipped=1", false)]
    public async Task A_part_that_did_not_pass_runs_again_and_its_failure_stays_listed(string result, bool isFailure)
    {
        await RunAsync($"UPGRADES='{result}' ./test.sh --release", exitCode: 1);

        var output = await RunAsync("./test.sh --release");

        Calls.ShouldBe(["build-previous-release", "upgrades"]);
        output.Contains("Failure on these sources: upgrades", StringComparison.Ordinal).ShouldBe(isFailure);
    }

    [Theory]
    [InlineData("true", "")]
    [InlineData("echo text > docs/README.md", "core")]
    [InlineData("echo code > Code.cs", "build-previous-release build-release core upgrades packages")]
    [InlineData("export BLEEPSTORE_KILLS=1", "build-previous-release core upgrades packages")]
    public async Task A_change_repeats_the_parts_that_depend_on_it(string change, string calls)
    {
        await RunAsync("./test.sh --release");

        await RunAsync($"{change}; ./test.sh --release");

        string.Join(' ', Calls).ShouldBe(calls);
    }

    [Fact]
    public async Task A_named_part_runs_alone_and_an_unknown_one_is_rejected()
    {
        await RunAsync("./test.sh --part fresh");
        Calls.ShouldBe(["fresh"]);

        await RunAsync("./test.sh --part frsh", exitCode: 2);
        Calls.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_filter_selects_the_parts_in_which_the_real_runner_finds_it()
    {
        var output = await RunAsync(
            """
            work=bin runner=$RUNNER
            source eng/parts.sh
            matching_parts 'core cluster clients matrix' -trait Area=ClientTests
            """
        );

        output.ShouldBe("core\nclients\nmatrix\n");
    }

    [Fact]
    public async Task Default_quick_and_filtered_runs_analyze_and_format_only_what_changed()
    {
        await RunAsync(
            $"""
            {OtherSystem}
            mkdir BleepStore.Storage && echo code > BleepStore.Storage/Code.cs
            git update-index --assume-unchanged eng/parts.txt
            export MATCHING_PART=core
            ./test.sh && ./test.sh --quick && ./test.sh -class X
            """
        );

        var builds = ToolCalls.Where(call => call.StartsWith("dotnet build", StringComparison.Ordinal)).ToArray();
        builds.Length.ShouldBe(3);
        builds.Distinct().ShouldHaveSingleItem().ShouldEndWith("-p:AnalyzeOnly=:BleepStore.Storage:");
        ToolCalls
            .Where(call => call.StartsWith("format.sh", StringComparison.Ordinal))
            .Distinct()
            .ShouldBe(["format.sh --check none BleepStore.Storage/Code.cs"]);
    }

    [Theory]
    [InlineData("BleepStore.Storage", "Storage")]
    [InlineData("integrations/BleepStore.Aspire.Client", "AppHost")]
    [InlineData("integrations/BleepStore.TestHost", "Testing")]
    [InlineData("tools/BleepStore.Benchmarks", "Benchmarks")]
    public async Task The_default_run_analyzes_a_changed_project_and_tests_its_area(string project, string area)
    {
        var output = await RunAsync(
            $"""
            mkdir -p {project} && echo code > {project}/Code.cs
            echo 'matrix area 1 code -' >> eng/parts.txt
            MATCHING_PART=matrix ./test.sh
            """
        );

        ToolCalls.ShouldHaveSingleItem().ShouldEndWith($"-p:AnalyzeOnly=:{Path.GetFileName(project)}:");
        output.ShouldContain($"Testing matrix (-trait Area={area})");
    }

    [Theory]
    [InlineData(".editorconfig", true)]
    [InlineData("Directory.Build.props", true)]
    [InlineData("eng/BannedSymbols.txt", true)]
    [InlineData("eng/BannedSymbols.Server.txt", true)]
    [InlineData("eng/FullAnalysis.globalconfig", true)]
    [InlineData("eng/ServerLibrary.props", true)]
    [InlineData("eng/parts.txt", false)]
    public async Task Only_a_changed_build_setting_analyzes_every_project(string file, bool analyzesAll)
    {
        await RunAsync($"echo '# Changed' >> {file}; ./test.sh");

        ToolCalls.ShouldHaveSingleItem().Contains("-p:AnalyzeOnly", StringComparison.Ordinal).ShouldBe(!analyzesAll);
    }

    [Theory]
    [InlineData("core", "")]
    [InlineData("slow", "")]
    [InlineData("smoke", "vault")]
    [InlineData("faults", "vault minio-server")]
    [InlineData("clients", "vault minio-server kubernetes-helm")]
    public async Task A_filtered_run_installs_only_what_its_parts_need(string part, string expected)
    {
        await RunAsync($"{OtherSystem}\nMATCHING_PART={part} ./test.sh -class X");

        var installs = string.Join('\n', ToolCalls);
        string[] packages = ["vault", "minio-server", "kubernetes-helm", "seaweedfs"];
        var installed = packages.Where(package => installs.Contains($" {package}=", StringComparison.Ordinal));
        string.Join(' ', installed).ShouldBe(expected);
        Calls.ShouldBe([part]);
    }

    [Fact]
    public async Task A_system_without_apt_runs_the_tests_and_names_the_missing_programs_at_the_end()
    {
        var output = await RunAsync($"{OtherSystem}\n./test.sh");

        Calls.ShouldBe(["core", "smoke"]);
        var end = output[output.IndexOf("Tested in", StringComparison.Ordinal)..];
        end.ShouldContain("only on Debian and Ubuntu");
        end.ShouldContain("redis-server");
    }

    [Fact]
    public void The_scripts_use_no_known_feature_that_the_Bash_of_macOS_lacks()
    {
        string[] scripts =
        [
            Path.Join(RepositoryPaths.Root, "test.sh"),
            Path.Join(RepositoryPaths.Root, "format.sh"),
            .. Directory.GetFiles(Path.Join(RepositoryPaths.Root, "eng"), "*.sh"),
        ];

        scripts.SelectMany(File.ReadLines).Where(line => NewerThanBash3.IsMatch(line)).ShouldBeEmpty();
    }

    private async Task<string> RunAsync(string script, int exitCode = 0)
    {
        var command = new ToolCommand("bash", "-ec", $": > bin/calls\n{script}")
        {
            WorkingDirectory = Checkout,
            Environment = new Dictionary<string, string>
            {
                ["PATH"] = $"{Checkout}/bin:/usr/bin:/bin",
                ["ROOT"] = RepositoryPaths.Root,
                ["RUNNER"] = Path.Join(AppContext.BaseDirectory, "BleepStore.Tests"),
                ["DOTNET_ROOT"] = Environment.GetEnvironmentVariable("DOTNET_ROOT") ?? "",
                ["BLEEPSTORE_TEST_INSTALL"] = "no",
            },
        };
        var result = await ToolProcess.RunAsync(command, TestContext.Current.CancellationToken);
        result.ExitCode.ShouldBe(exitCode, result.Describe());
        return result.StandardOutput;
    }
}
