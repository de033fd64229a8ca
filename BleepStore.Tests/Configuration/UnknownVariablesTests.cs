using System.Collections.Immutable;
using System.Text.RegularExpressions;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Tests.Support.Repository;

namespace BleepStore.Tests.Configuration;

/// <summary>Unknown environment variables that are meant for the server cause an error or a warning. Unrelated ones do not.</summary>
public sealed class UnknownVariablesTests
{
    [Theory]
    [InlineData("BLEEPSTORE_SERVER_PORT", "BLEEPSTORE__SERVER__PORT")]
    [InlineData("BLEEPSTORE_SERVER__ADMIN_PORT", "BLEEPSTORE__SERVER__ADMIN_PORT")]
    [InlineData("BLEEPSTORE_METADATA_SQLITE_PATH", "BLEEPSTORE__METADATA__SQLITE__PATH")]
    [InlineData("BLEEPSTORE_ENCRYPTION_DEFAULT", "BLEEPSTORE__ENCRYPTION__DEFAULT")]
    [InlineData("BLEEPSTORE_BACKUP_TARGET", "BLEEPSTORE__BACKUP__TARGET")]
    [InlineData("BLEEPSTORE_AUTH_SECRET_KEY_FILE", "BLEEPSTORE__AUTH__SECRET_KEY_FILE")]
    [InlineData("BLEEPSTORE_DATA", "BLEEPSTORE__DATA")]
    [InlineData("BLEEPSTORE_ROOTKEY", "BLEEPSTORE_ROOT_KEY")]
    public void A_variable_that_only_lacks_underscores_is_an_error(string name, string right) =>
        Should
            .Throw<ConfigurationException>(() => Warnings((name, "s3://a-value")))
            .Lines.ShouldBe([$"the variable {name} has no effect; rename it to {right}, or remove it."]);

    [Fact]
    public void Such_a_variable_only_causes_a_warning_if_its_key_is_set() =>
        Warnings(("BLEEPSTORE_SERVER_PORT", "1"), ("BLEEPSTORE__SERVER__PORT", "1")).ShouldHaveSingleItem();

    [Theory]
    [InlineData("BLEEPSTORE_SECRET_KEY", "BLEEPSTORE__AUTH__SECRET_KEY")]
    [InlineData("BLEEPSTORE_SERVER_PROT", "BLEEPSTORE__SERVER__PORT")]
    [InlineData("BLEEPSTORE_AUTH_USERS_0_SECRET_KEY", "BLEEPSTORE__AUTH__USERS__0__SECRET_KEY")]
    public void The_warning_for_an_unknown_variable_suggests_the_correct_name(string name, string right) =>
        Warnings((name, "a-value")).ShouldBe([$"the variable {name} has no effect; did you mean {right}?"]);

    [Theory]
    [InlineData("BLEEPSTORE_ROOT_KEY", "a-key")]
    [InlineData("BLEEPSTORE_SERVER_PORT", "")]
    [InlineData("BLEEPSTORE_SERVICE_HOST", "10.0.0.1")]
    [InlineData("BLEEPSTORE_SERVICE_PORT", "9000")]
    [InlineData("BLEEPSTORE_SERVICE_PORT_S3", "9000")]
    [InlineData("BLEEPSTORE_PORT", "tcp://10.0.0.1:9000")]
    [InlineData("BLEEPSTORE_SERVER_PORT", "tcp://10.0.0.1:9000")]
    [InlineData("BLEEPSTORE_PORT_9000_TCP_ADDR", "10.0.0.1")]
    [InlineData("BLEEPSTORE__SERVER__REGION", "eu-west-1")]
    [InlineData("BLEEPSTORES_SECRET", "x")]
    public void Known_and_foreign_variables_are_left_alone(string name, string value) =>
        Warnings((name, value)).ShouldBeEmpty();

    [Fact]
    public void The_variables_in_the_contributor_guide_are_known()
    {
        var pages = RepositoryFiles.Find(".md", "docs/internals").Append(RepositoryFiles.Absolute("CONTRIBUTING.md"));
        var guide = string.Concat(pages.Select(File.ReadAllText));
        var names = Regex
            .Matches(guide, "BLEEPSTORE_[A-Z]+(_[A-Z]+)*", RegexOptions.ExplicitCapture, TimeSpan.FromSeconds(10))
            .Select(match => match.Value)
            .Distinct()
            .ToArray();
        names.Length.ShouldBeGreaterThan(5);
        Warnings([.. names.Select(name => (name, "1"))]).ShouldBeEmpty();
    }

    [Theory]
    [InlineData("${S3_SECRET_KEY}")]
    [InlineData("$(S3_SECRET_KEY)")]
    public void An_unexpanded_placeholder_is_an_error(string value) =>
        Should
            .Throw<ConfigurationException>(() => Warnings(("BLEEPSTORE__AUTH__SECRET_KEY", value)))
            .Lines.ShouldHaveSingleItem()
            .ShouldStartWith("BLEEPSTORE__AUTH__SECRET_KEY contains a placeholder");

    [Fact]
    public void The_warning_is_included_in_a_resulting_configuration_error() =>
        Should
            .Throw<ConfigurationException>(() =>
                Warnings(("BLEEPSTORE_AUTH_SECRET_KEY", "my-own-secret"), ("BLEEPSTORE__SERVER__HOST", "0.0.0.0"))
            )
            .Lines[^1]
            .ShouldBe(
                "the variable BLEEPSTORE_AUTH_SECRET_KEY has no effect; rename it to BLEEPSTORE__AUTH__SECRET_KEY, or remove it."
            );

    private static ImmutableArray<string> Warnings(params (string Name, string Value)[] variables) =>
        ConfigurationLoader
            .Load(
                file: null,
                variables.ToDictionary(variable => variable.Name, variable => variable.Value),
                new Dictionary<string, SourcedValue>()
            )
            .Warnings;
}
