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
        Select().ShouldBe("stateless");
        AddEnvironment("new", "PLATFORM_VAULTURI=\"https://vault.example/\"");
        Select().ShouldBe("stateless");

        AddEnvironment("old", "SERVICE_BLEEPSTORE_VOLUME_BLEEPSTOREDATA_NAME=\"bleepstore-bleepstoredata\"");
        Should
            .Throw<SettingException>(() => Select())
            .Message.ShouldContain("AZURE__DEPLOYMENT to single-volume to update 'old'");
        Select("--azure:deployment=single-volume").ShouldBe("single-volume");
        Select("--azure:deployment=stateless").ShouldBe("stateless");
    }

    [Theory]
    [InlineData("Use stateless or single-volume", "--azure:deployment=volume")]
    [InlineData("cannot be published", "--profile=full")]
    [InlineData("has no brokers", "--profile=events", "--azure:deployment=stateless")]
    public void An_unsupported_deployment_is_rejected(string message, params string[] arguments) =>
        Should.Throw<SettingException>(() => Select(arguments)).Message.ShouldContain(message);

    [Theory]
    [Part(Parts.Processes)]
    [InlineData("--azure:deployment=single-volume", null)]
    [InlineData("--profile=events", "{redis.connectionString}")]
    public async Task The_single_volume_deployment_keeps_its_volume_and_credentials(string argument, string? redis)
    {
        using var run = AppHostRun.Start(
            argument,
            "--publisher",
            "manifest",
            "--output-path",
            _directory.Join("manifest.json")
        );
        await run.ExitedAsync();
        run.ExitCode.ShouldBe(0, run.Log.ToString());

        var resources = JsonNode.Parse(
            await File.ReadAllTextAsync(_directory.Join("manifest.json"), TestContext.Current.CancellationToken)
        )!["resources"]!;
        resources["platform"].ShouldBeNull();
        var server = resources["bleepstore"]!;
        server["volumes"]!
            .ToJsonString()
            .ShouldBe("""[{"name":"bleepstore-data","target":"/app/data","readOnly":false}]""");
        server["bindings"]!
            .AsObject()
            .Select(binding => (binding.Key, (int)binding.Value!["targetPort"]!, binding.Value["external"] is not null))
            .ShouldBe([("s3", 9000, true), ("admin", 9001, false)]);
        ((string?)server["env"]!["BLEEPSTORE__DATA"]).ShouldBe("/app/data");
        ((string?)server["env"]!["BLEEPSTORE__AUTH__SECRET_KEY"]).ShouldBe("{secret-key.value}");
        ((string?)server["env"]!["ConnectionStrings__redis"]).ShouldBe(redis);
        File.Exists(_directory.Join((string)server["build"]!["dockerfile"]!)).ShouldBeTrue();
    }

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

    private string Select(params string[] arguments) =>
        AzureDeployment.Select(HostSettings.Read(["--publisher=manifest", .. arguments]), _directory.Join(".azure"));

    private void AddEnvironment(string name, string output)
    {
        Directory.CreateDirectory(_directory.Join(".azure", name));
        File.WriteAllLines(_directory.Join(".azure", name, ".env"), [$"AZURE_ENV_NAME=\"{name}\"", output]);
    }
}
