using System.Reflection;
using BleepStore.Configuration.Sources;
using BleepStore.Tests.Api.Hosting;
using BleepStore.Tests.AppHost;
using BleepStore.Tests.Cluster;
using BleepStore.Tests.EndToEnd.Clients;
using BleepStore.Tests.EndToEnd.Formats;
using BleepStore.Tests.Faults.Crash;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.S3.Operations;
using BleepStore.Tests.S3.Operations.Pairs;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Progress;
using BleepStore.Tests.Support.Repository;

namespace BleepStore.Tests.Support;

/// <summary>Verifies which tests each part holds, and what a part allows.</summary>
public sealed class TestSelectionTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private static IEnumerable<Type> Classes =>
        typeof(TestSelection).Assembly.GetExportedTypes().Where(type => !type.IsAbstract && TestsOf(type).Any());

    [Theory]
    [InlineData(typeof(MemoryCopyTests), "core")]
    [InlineData(typeof(UnreadableRequestTests), "core")]
    [InlineData(typeof(LocalVersionTests), "core")]
    [InlineData(typeof(KillTests), "smoke")]
    [InlineData(typeof(PostgresRowStoreTests), "smoke")]
    [InlineData(typeof(GroupCommandTests), "processes lengthy")]
    [InlineData(typeof(TwoServersRaceTests), "services")]
    [InlineData(typeof(DynamoVersionTests), "matrix")]
    [InlineData(typeof(ClientTests), "core clients matrix")]
    [InlineData(typeof(MemoryListingTests), "core slow")]
    [InlineData(typeof(PostgresListingTests), "services")]
    public void A_test_has_the_later_of_its_own_part_and_that_of_its_class(Type type, string parts) =>
        PartsOf(type).Select(TestSelection.NameOf).ShouldBe(parts.Split(' '));

    [Fact]
    public void An_unmarked_test_has_the_trait_that_plain_dotnet_test_selects() =>
        TestContext.Current.TestCase!.Traits["Part"].ShouldBe(["core"]);

    [Fact]
    public void The_script_runs_every_part_and_one_cluster_at_a_time()
    {
        var rows = File.ReadLines(RepositoryFiles.Absolute("eng/parts.txt"))
            .Where(line => !line.StartsWith('#'))
            .Select(line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries))
            .ToDictionary(row => row[0]);
        var used = Classes.SelectMany(PartsOf).Distinct().ToList();

        rows.Keys.ShouldBe(used.Select(TestSelection.NameOf).Append(TestSelection.LongRuns), ignoreOrder: true);
        used.Where(part => TestSelection.AllowsClusters(part) && part != Parts.Smoke)
            .ShouldAllBe(part => rows[TestSelection.NameOf(part)][2] == "1");
    }

    [Fact]
    public void The_full_run_opens_the_stored_formats_and_checks_every_row_store()
    {
        var required = Classes.Where(type =>
            type.Namespace == typeof(FormatTests).Namespace
            || type.Name.EndsWith("RowStoreTests", StringComparison.Ordinal)
        );

        required.SelectMany(PartsOf).Distinct().ShouldAllBe(part => part < Parts.Lengthy || part == Parts.Upgrades);
    }

    [Theory]
    [InlineData(typeof(KillTests), true)]
    [InlineData(typeof(GraphTests), false)]
    public void A_release_repeats_only_the_marked_classes(Type type, bool isRepeated) =>
        TestSelection.IsIn(TestSelection.LongRuns, type, TestsOf(type).First()).ShouldBe(isRepeated);

    [Fact]
    public async Task An_in_process_test_cannot_start_a_program()
    {
        var failure = await Should.ThrowAsync<InvalidOperationException>(() =>
            ToolProcess.RunAsync(new ToolCommand("true"), Token)
        );

        failure.Message.ShouldContain("the core part does not allow");
    }

    [Fact]
    [Part(Parts.Processes)]
    public void A_parallel_part_cannot_start_a_cluster() =>
        Should
            .Throw<InvalidOperationException>(() => new InProcessCluster(3))
            .Message.ShouldContain("[Part(Parts.Cluster)]");

    [Fact]
    [Part(Parts.Processes)]
    public async Task Dotnet_test_finds_tests_and_its_filter_reaches_beyond_the_core_part()
    {
        var filter =
            $"Area={nameof(AreaProgressTests)}|FullyQualifiedName~{nameof(A_parallel_part_cannot_start_a_cluster)}";
        var environment = new Dictionary<string, string>(EnvironmentSettings.GetProcessVariables())
        {
            ["DOTNET_CLI_UI_LANGUAGE"] = "en",
            ["MSBUILDDISABLENODEREUSE"] = "1",
        };
        environment.Remove("BLEEPSTORE_TEST_PART");
        string[] arguments = ["test", "--no-build", "-c", RepositoryPaths.Configuration, "--filter", filter];
        var command = new ToolCommand("dotnet", arguments)
        {
            WorkingDirectory = RepositoryPaths.Root,
            Environment = environment,
        };

        var result = await ToolProcess.RunSuccessfullyAsync(command, Token);

        result.StandardOutput.ShouldMatch("Passed: +4,");
    }

    private static IEnumerable<MethodInfo> TestsOf(Type type) =>
        type.GetMethods().Where(method => method.IsDefined(typeof(FactAttribute)));

    private static IEnumerable<Parts> PartsOf(Type type) =>
        TestsOf(type).Select(test => TestSelection.PartOf(type, test)).Distinct().Order();
}
