using System.Text.Json.Nodes;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.AppHost;

/// <summary>Compiles the Bicep files that the committed manifest refers to.</summary>
[Part(Parts.Processes)]
public sealed class AzureTemplateTests
{
    private static Task<JsonNode> Platform =>
        field ??= Bicep.BuildAsync("BleepStore.AppHost/Publishing/platform.bicep");

    private static Task<JsonNode> DatabaseAccess =>
        field ??= Bicep.BuildAsync("BleepStore.AppHost/Publishing/database-access.bicep");

    [Theory]
    [InlineData("platform")]
    [InlineData("database-access")]
    [InlineData("bleepstore")]
    public async Task A_template_builds_without_warnings_and_the_manifest_supplies_its_parameters(string resource)
    {
        var resources = JsonNode.Parse(
            await File.ReadAllTextAsync(
                Path.Join(RepositoryPaths.Root, "aspire-manifest.json"),
                TestContext.Current.CancellationToken
            )
        )!["resources"]!;
        var module = resources[resource]!["deployment"] ?? resources[resource]!;
        var template = await (
            resource == "platform" ? Platform
            : resource == "database-access" ? DatabaseAccess
            : Bicep.BuildAsync((string)module["path"]!)
        );

        // azd supplies the location itself.
        var required = template["parameters"]!
            .AsObject()
            .Where(parameter => parameter.Key != "location" && parameter.Value!["defaultValue"] is null);
        var supplied = module["params"]!.AsObject();
        supplied
            .Select(parameter => parameter.Key)
            .ShouldBe(required.Select(parameter => parameter.Key), ignoreOrder: true);

        var outputs = (await Platform)["outputs"]!.AsObject().Select(output => $"{{platform.outputs.{output.Key}}}");
        supplied
            .Select(parameter => (string)parameter.Value!)
            .Where(value => value.Contains(".outputs.", StringComparison.Ordinal))
            .ShouldBeSubsetOf(outputs);
    }

    [Fact]
    public async Task A_new_database_has_a_standby_and_an_existing_one_is_not_changed()
    {
        var template = await Platform;
        ((string?)template["parameters"]!["postgresSku"]!["defaultValue"]).ShouldEndWith("_v4");
        ((string?)template["parameters"]!["postgresHighAvailability"]!["defaultValue"]).ShouldBe("SameZone");
        template["resources"]!["postgres"]!["@options"]!["onlyIfNotExists"].ShouldNotBeNull();
    }

    [Fact]
    public async Task The_database_is_created_only_after_its_administrator()
    {
        (await Platform).ToJsonString().ShouldNotContain("flexibleServers/databases");
        var database = (await DatabaseAccess)["resources"]!
            .AsArray()
            .Single(resource => (string?)resource!["type"] == "Microsoft.DBforPostgreSQL/flexibleServers/databases")!;
        database["dependsOn"]!.ToJsonString().ShouldContain("flexibleServers/administrators");
    }

    [Theory]
    [InlineData("postgres", "dns::link")]
    [InlineData("dns::link", "storage")]
    [InlineData("storage", "network")]
    [InlineData("apps", "storage")]
    public async Task A_resource_that_uses_the_network_waits_until_it_is_ready(string resource, string prerequisite) =>
        (await Platform)["resources"]![resource]!["dependsOn"]!
            .AsArray()
            .Select(name => (string?)name)
            .ShouldContain(prerequisite);

    [Theory]
    [InlineData("rootKey")]
    [InlineData("accessKey")]
    [InlineData("secretKey")]
    public async Task A_later_deployment_cannot_replace_a_key(string name)
    {
        var template = await Platform;
        ((string?)template["parameters"]![name]!["type"]).ShouldBe("securestring");
        template["resources"]![name + "Secret"]!["@options"]!["onlyIfNotExists"].ShouldNotBeNull();
        ((bool)template["resources"]!["vault"]!["properties"]!["enablePurgeProtection"]!).ShouldBeTrue();
    }
}
