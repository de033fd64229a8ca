using System.Runtime.CompilerServices;
using BleepStore.S3.Operations;
using BleepStore.S3.Operations.QueryApi;
using BleepStore.S3.Operations.QueryApi.Sts;

namespace BleepStore.Tests.EndToEnd.Clients.Cli;

/// <summary>
/// Runs each story in Golden/Cli with the real AWS CLI. Every operation has one command that succeeds and one that
/// is rejected, with the responses and errors that AWS documents.
/// </summary>
[Part(Parts.Clients)]
public sealed class CliStoryTests(CliServer fixture) : IClassFixture<CliServer>
{
    private const string SmokeArea = "objects";

    // The CLI cannot send a browser form, and it predates annotations.
    private static readonly string[] NotSent = ["PostObject", "ListObjectAnnotations"];

    private static readonly Lazy<IReadOnlyList<CliStory>> s_stories = new(CliStoryFile.ReadAll);

    public static TheoryData<string> Areas =>
        [.. s_stories.Value.Select(story => story.Area).Where(area => area != SmokeArea)];

    private static IEnumerable<CliCommand> Commands =>
        s_stories.Value.SelectMany(story => story.Steps).OfType<CliCommand>();

    [Theory]
    [Part(Parts.Lengthy)]
    [MemberData(nameof(Areas))]
    public async Task The_AWS_CLI_sees_what_AWS_documents(string area)
    {
        var cancellationToken = TestContext.Current.CancellationToken;
        var directory = Directory.CreateTempSubdirectory("bleepstore-cli-").FullName;
        try
        {
            await using var cli = await CliDriver.StartAsync(directory, cancellationToken);
            await new CliStoryRun(
                fixture.Server.S3Url,
                fixture.Provider,
                s_stories.Value.Single(story => story.Area == area),
                directory
            ).RunAsync(cli, cancellationToken);
        }
        finally
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    [Fact]
    [Part(Parts.Smoke)]
    public Task The_AWS_CLI_sees_what_AWS_documents_for_objects() => The_AWS_CLI_sees_what_AWS_documents(SmokeArea);

    [Fact]
    public void Every_operation_of_S3_is_called_and_succeeds() =>
        S3Operations
            .All.Select(route => route.Definition)
            .Where(operation => operation.SuccessStatus < 400)
            .Select(operation => operation.Name)
            .Except(NotSent)
            .Except(CalledWith("s3api", isRefused: false))
            .ShouldBeEmpty("a story must call each of these successfully");

    [Fact]
    public void Every_operation_of_S3_is_called_and_refused() =>
        S3Operations
            .All.Select(route => route.Definition.Name)
            .Except(NotSent)
            .Except(CalledWith("s3api", isRefused: true))
            .ShouldBeEmpty("a story must show an error of each of these");

    [Fact]
    public void Every_unimplemented_operation_is_rejected_as_not_implemented()
    {
        var refused = Commands
            .Where(command => command.Refusal?.Code == "NotImplemented")
            .Select(command => command.Operation)
            .ToHashSet();
        KnownToTheCli.Except(refused).ShouldBeEmpty("a story must show that each of these is not implemented");
    }

    [Fact]
    public void Every_action_of_IAM_and_STS_is_called_and_succeeds() =>
        Actions()
            .Where(name =>
                !CalledWith("iam", isRefused: false).Contains(name)
                && !CalledWith("sts", isRefused: false).Contains(name)
            )
            .Except(["GetLoginProfile", "DeleteLoginProfile"]) // No user has a login profile.
            .ShouldBeEmpty("a story must call each of these successfully");

    [Fact]
    public void Every_action_of_IAM_and_STS_is_called_and_refused() =>
        Actions()
            .Where(name =>
                !CalledWith("iam", isRefused: true).Contains(name) && !CalledWith("sts", isRefused: true).Contains(name)
            )
            .ShouldBeEmpty("a story must show an error of each of these");

    /// <summary>The unimplemented operations that a 2023 CLI supports. It predates the others.</summary>
    private static IEnumerable<string> KnownToTheCli =>
        KnownOperations
            .All.Select(operation => operation.Name)
            .Where(name =>
                !name.Contains("Abac", StringComparison.Ordinal) && !name.Contains("Metadata", StringComparison.Ordinal)
            )
            .Where(name =>
                !name.Contains("Annotation", StringComparison.Ordinal)
                && !name.Contains("DefaultStorageClass", StringComparison.Ordinal)
            )
            .Except(["CreateSession", "GetPart", "RenameObject", "UpdateObjectEncryption"]);

    private static HashSet<string> CalledWith(string service, bool isRefused) =>
        Commands
            .Where(command => command.Service == service && command.Refusal is not null == isRefused)
            .Select(command => command.Operation)
            .ToHashSet(StringComparer.OrdinalIgnoreCase);

    // The action tables do not need their handlers' dependencies.
    private static IEnumerable<string> Actions() =>
        typeof(IQueryActions)
            .Assembly.GetTypes()
            .Where(type => type is { IsClass: true, IsAbstract: false } && type.IsAssignableTo(typeof(IQueryActions)))
            .SelectMany(type => ((IQueryActions)RuntimeHelpers.GetUninitializedObject(type)).Actions)
            .Select(action => action.Name)
            .Except([LdapActions.Name]); // The AWS CLI lacks MinIO's actions.
}
