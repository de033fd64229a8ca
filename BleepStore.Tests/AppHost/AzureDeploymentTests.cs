using System.Text.Json.Nodes;
using BleepStore.AppHost;
using BleepStore.AppHost.Publishing;

namespace BleepStore.Tests.AppHost;

/// <summary>Verifies that an existing single-volume deployment keeps its data.</summary>
public sealed class AzureDeploymentTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    [Fact]
    public void An_azd_environment_with_a_volume_requires_an_explicit_choice()
    {
        Check();
        AddEnvironment("new", "PLATFORM_VAULTURI=\"https://vault.example/\"");
        Check();

        AddEnvironment("old", "SERVICE_BLEEPSTORE_VOLUME_BLEEPSTOREDATA_NAME=\"bleepstore-bleepstoredata\"");
        Should.Throw<SettingException>(() => Check()).Message.ShouldContain("'old' stores its data on a volume");
        Check("--azure:deployment=stateless");
    }

    [Theory]
    [InlineData("The only deployment is stateless", "--azure:deployment=single-volume")]
    [InlineData("cannot be published", "--profile=full")]
    [InlineData("cannot be published", "--profile=events")]
    public void An_unsupported_deployment_is_rejected(string message, string argument) =>
        Should.Throw<SettingException>(() => Check(argument)).Message.ShouldContain(message);

    [Fact]
    [Part(Parts.Processes)]
    public async Task A_manifest_outside_the_repository_has_its_templates_beside_it()
    {
        var path = _directory.Join("manifest.json");
        using var run = AppHostRun.Start("--publisher", "manifest", "--output-path", path);
        await run.ExitedAsync();
        run.ExitCode.ShouldBe(0, run.Log.ToString());

        var resources = JsonNode.Parse(await File.ReadAllTextAsync(path, TestContext.Current.CancellationToken))![
            "resources"
        ]!;
        JsonNode?[] modules =
        [
            resources["platform"],
            resources["database-access"],
            resources["bleepstore"]!["deployment"],
        ];
        modules
            .Select(module => (string?)module!["path"])
            .ShouldBe(Directory.GetFiles(_directory.Path, "*.bicep").Select(Path.GetFileName), ignoreOrder: true);
    }

    public void Dispose() => _directory.Dispose();

    private void Check(params string[] arguments) =>
        AzureDeployment.Check(HostSettings.Read(["--publisher=manifest", .. arguments]), _directory.Join(".azure"));

    private void AddEnvironment(string name, string output)
    {
        Directory.CreateDirectory(_directory.Join(".azure", name));
        File.WriteAllLines(_directory.Join(".azure", name, ".env"), [$"AZURE_ENV_NAME=\"{name}\"", output]);
    }
}
