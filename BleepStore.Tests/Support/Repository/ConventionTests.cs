using System.Reflection;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using BleepStore.S3.Operations;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Tests.EndToEnd.Documentation;

namespace BleepStore.Tests.Support.Repository;

/// <summary>Repository conventions that the compiler does not enforce.</summary>
public sealed class ConventionTests
{
    private const int MaxLines = 620;
    private const int MaxColumns = 160;
    private const int MaxHostLines = 5300;

    private static readonly string[] ServerLibraries =
    [
        "BleepStore.S3",
        "BleepStore.Maintenance",
        "BleepStore.Transfer",
        "BleepStore.Minio",
        "BleepStore.WebConsole",
        "BleepStore.Configuration",
        "BleepStore.Provisioning",
        "BleepStore.Admin",
        "BleepStore.Cli",
    ];

    [Theory]
    [InlineData("BleepStore.Common")]
    [InlineData("BleepStore.Metadata", "BleepStore.Common")]
    [InlineData("BleepStore.Storage", "BleepStore.Common")]
    [InlineData("BleepStore.ServiceDefaults")]
    [InlineData("BleepStore.Cluster", "BleepStore.Metadata", "BleepStore.Storage")]
    [InlineData("BleepStore.Events", "BleepStore.Metadata")]
    [InlineData("BleepStore.S3", "BleepStore.Metadata", "BleepStore.Storage", "BleepStore.Events")]
    [InlineData("BleepStore.Maintenance", "BleepStore.S3", "BleepStore.ServiceDefaults")]
    [InlineData("BleepStore.Transfer", "BleepStore.Maintenance")]
    [InlineData("BleepStore.Minio", "BleepStore.S3", "BleepStore.ServiceDefaults")]
    [InlineData("BleepStore.WebConsole", "BleepStore.S3")]
    [InlineData(
        "BleepStore.Configuration",
        "BleepStore.Maintenance",
        "BleepStore.Minio",
        "BleepStore.WebConsole",
        "BleepStore.Cluster"
    )]
    [InlineData("BleepStore.Provisioning", "BleepStore.Configuration", "BleepStore.Transfer")]
    [InlineData("BleepStore.Admin", "BleepStore.Provisioning")]
    [InlineData("BleepStore.Cli", "BleepStore.Admin")]
    [InlineData("BleepStore.TestHost", "BleepStore.Api")]
    [InlineData("BleepStore.TestServer", "BleepStore.Api", "BleepStore.TestHost")]
    [InlineData("BleepStore.Aspire.Client")]
    [InlineData("BleepStore.Aspire.Hosting")]
    [InlineData(
        "BleepStore.Benchmarks",
        "BleepStore.TestServer",
        "BleepStore.Api",
        "BleepStore.Metadata",
        "BleepStore.Storage",
        "BleepStore.ServiceDefaults"
    )]
    public void References_point_one_way(string project, params string[] allowed)
    {
        var file = RepositoryFiles.Projects.Single(path => Path.GetFileNameWithoutExtension(path) == project);
        var references = XDocument
            .Load(file)
            .Descendants("ProjectReference")
            .Select(reference => Path.GetFileNameWithoutExtension(reference.Attribute("Include")!.Value));
        references.Except(allowed).ShouldBeEmpty($"{project} must not reference these projects");
    }

    [Fact]
    public void No_source_file_exceeds_the_line_limit() =>
        RepositoryFiles
            .Find(".cs")
            .Select(path => (Path: RepositoryFiles.Relative(path), Lines: File.ReadLines(path).Count()))
            .Where(file => file.Lines > MaxLines)
            .ShouldBeEmpty();

    [Fact]
    public void The_host_stays_thin() =>
        RepositoryFiles
            .Find(".cs", "BleepStore.Api")
            .Sum(path => File.ReadLines(path).Count())
            .ShouldBeLessThanOrEqualTo(
                MaxHostLines,
                "Api only hosts the libraries. Put the code in the library of its concern."
            );

    [Fact]
    public void No_file_contains_an_unfinished_work_marker()
    {
        // Concatenated so that this file does not match.
        string[] marks = ["TO" + "DO", "FIX" + "ME", "HA" + "CK", "XX" + "X:", "NotImplemented" + "Exception"];
        var pattern = new Regex($@"\b({string.Join('|', marks)})", RegexOptions.None, TimeSpan.FromSeconds(10));
        FindLines(pattern, ".cs", ".csproj", ".props", ".md", ".sh").ShouldBeEmpty();
    }

    [Fact]
    public void The_repository_contains_no_developer_machine_paths()
    {
        // The container user is named app, so its home directory is not a developer path.
        string[] places = ["/" + "work/", "/" + "root/", "/" + "home/(?!app/)[a-z]+/", @"C:\\" + "Users"];
        var pattern = new Regex(
            $@"(?<![\w.}}])({string.Join('|', places)})",
            RegexOptions.None,
            TimeSpan.FromSeconds(10)
        );
        FindLines(pattern, ".cs", ".csproj", ".props", ".targets", ".md", ".sh", ".json", ".yaml", ".yml", ".py", ".js")
            .ShouldBeEmpty();
    }

    // A match's time limit follows the wall clock, so a paused or starved server would reject valid input.
    [Fact]
    public void No_regular_expression_of_the_product_has_a_time_limit()
    {
        var limit = new Regex(
            @"\[GeneratedRegex\((?!(?:(?!\)\]\n).)*Timeout\.Infinite\s*\)\]\n)",
            RegexOptions.Singleline,
            TimeSpan.FromSeconds(10)
        );
        RepositoryFiles
            .Find(".cs")
            .Where(path => limit.IsMatch(File.ReadAllText(path).ReplaceLineEndings("\n")))
            .Select(RepositoryFiles.Relative)
            .Where(path => !path.StartsWith("BleepStore.Tests", StringComparison.Ordinal))
            .ShouldBeEmpty("Pass Timeout.Infinite, and limit the input's length if the pattern is not linear.");
    }

    [Fact]
    public void Every_operation_has_a_file_named_after_it()
    {
        var files = RepositoryFiles
            .Find(".cs", "BleepStore.S3/Operations")
            .Select(Path.GetFileNameWithoutExtension)
            .ToHashSet();
        S3Operations.All.Select(route => route.Definition.Name).Where(name => !files.Contains(name)).ShouldBeEmpty();
    }

    [Fact]
    public void Every_operation_is_called_by_a_conformance_case()
    {
        var evidence = new OperationEvidence();
        S3Operations.All.Select(route => route.Definition.Name).Where(name => !evidence.IsCalled(name)).ShouldBeEmpty();
    }

    [Fact]
    public void No_product_line_exceeds_160_columns() =>
        RepositoryFiles
            .Find(".cs")
            .Select(RepositoryFiles.Relative)
            .Where(path => !path.StartsWith("BleepStore.Tests/", StringComparison.Ordinal))
            .SelectMany(path =>
                File.ReadLines(RepositoryFiles.Absolute(path))
                    .Index()
                    .Where(line => line.Item.Length > MaxColumns)
                    .Select(line => $"{path}:{line.Index + 1}")
            )
            .ShouldBeEmpty();

    [Fact]
    public void Test_folders_mirror_the_projects() =>
        RepositoryFiles
            .Find(".cs", "BleepStore.Tests")
            .Select(path => RepositoryFiles.Relative(path).Split('/')[1])
            .Except(["Program.cs", "EndToEnd", "Faults", "Deployment", "Support", "Testing"])
            .Select(folder => "BleepStore." + folder)
            .Except(RepositoryFiles.Projects.Select(Path.GetFileNameWithoutExtension))
            .ShouldBeEmpty();

    [Fact]
    public void Every_error_is_used()
    {
        var sources = ServerLibraries
            .Append("BleepStore.Api")
            .SelectMany(project => RepositoryFiles.Find(".cs", project))
            .Where(path => Path.GetFileName(path) != "S3Errors.cs")
            .Select(File.ReadAllText)
            .ToArray();
        typeof(S3Errors)
            .GetFields(BindingFlags.Public | BindingFlags.Static)
            .Select(field => field.Name)
            .Where(name =>
                !sources.Any(source =>
                    Regex.IsMatch(source, $@"\bS3Errors\.{name}\b", RegexOptions.None, TimeSpan.FromSeconds(10))
                )
            )
            .ShouldBeEmpty("every S3 error must be used");
    }

    private static IEnumerable<string> FindLines(Regex pattern, params string[] extensions) =>
        extensions
            .SelectMany(extension => RepositoryFiles.Find(extension))
            .SelectMany(path =>
                File.ReadLines(path)
                    .Select((line, index) => (Text: line, Number: index + 1))
                    .Where(line => pattern.IsMatch(line.Text))
                    .Select(line => $"{RepositoryFiles.Relative(path)}:{line.Number}: {line.Text.Trim()}")
            );
}
