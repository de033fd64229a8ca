using System.Text.Json.Nodes;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.AppHost;

/// <summary>Compiles the Bicep files that the committed manifest refers to.</summary>
public sealed class AzureTemplateTests
{
    private static Task<JsonNode> Platform => field ??= Bicep.BuildAsync("BleepStore.AppHost/Publishing/platform.bicep");

    [Theory]
    [InlineData("platform")]
    [InlineData("database-access")]
    [InlineData("bleepstore")]
    public async Task A_template_builds_without_warnings_and_the_manifest_supplies_its_parameters(string resource)
    {
        var resources = JsonNode.Parse(await File.ReadAllTextAsync(Path.Join(RepositoryPaths.Root, "aspire-manifest.json"), TestContext.Current.CancellationToken))!["resources"]!;
        var module = resources[resource]!["deployment"] ?? resources[resource]!;
        var template = await (resource == "platform" ? Platform : Bicep.BuildAsync((string)module["path"]!));

        // azd supplies the location itself.
        var required = template["parameters"]!.AsObject().Where(parameter => parameter.Key != "location" && parameter.Value!["defaultValue"] is null);
        var supplied = module["params"]!.AsObject();
        supplied.Select(parameter => parameter.Key).ShouldBe(required.Select(parameter => parameter.Key), ignoreOrder: true);

        var outputs = (await Platform)["outputs"]!.AsObject().Select(output => $"{{platform.outputs.{output.Key}}}");
        supplied.Select(parameter => (string)parameter.Value!).Where(value => value.Contains(".outputs.", StringComparison.Ordinal)).ShouldBeSubsetOf(outputs);
    }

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
