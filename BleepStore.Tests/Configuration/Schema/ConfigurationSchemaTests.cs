using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using BleepStore.Api.CommandLine;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Tests.Support.Golden;
using BleepStore.Tests.Support.Repository;
using NJsonSchema;
using YamlDotNet.Core;
using YamlDotNet.RepresentationModel;

namespace BleepStore.Tests.Configuration.Schema;

/// <summary>The shipped JSON Schema follows the settings, and an independent validator agrees with the server about it.</summary>
[Part(Parts.Slow)]
public sealed class ConfigurationSchemaTests(ConfigurationSchemaTests.Generated generated)
    : IClassFixture<ConfigurationSchemaTests.Generated>
{
    private static readonly string ShippedPath = RepositoryFiles.Absolute(
        "BleepStore.Cli/Declarations/bleepstore.schema.json"
    );

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public void The_shipped_schema_is_current() => GoldenFile.ShouldMatchAt(ShippedPath, generated.Text);

    [Fact]
    public async Task The_command_prints_the_schema_even_if_the_configuration_is_invalid()
    {
        await using var output = new StringWriter();
        var environment = new Dictionary<string, string> { ["BLEEPSTORE__SERVER__PORT"] = "invalid" };

        (await CommandLineApp.RunAsync(["config", "schema"], environment, output, TextWriter.Null)).ShouldBe(0);

        JsonNode.Parse(output.ToString())!["properties"]!["server"]!["properties"]!["port"].ShouldNotBeNull();
    }

    [Fact]
    public void The_examples_of_the_manual_are_valid()
    {
        // The YAML on these pages configures the Helm chart or other products.
        string[] otherPages = ["helm.md", "kubernetes.md", "recipes.md"];
        var examples = RepositoryFiles
            .Find(".md", "docs")
            .Where(path => !otherPages.Contains(Path.GetFileName(path)))
            .SelectMany(
                path => File.ReadAllText(path).Split("```yaml").Skip(1),
                (path, rest) => (Path: path, Json: ToJson(rest.Split("```")[0]))
            )
            .Where(example => example.Json is JsonObject root && generated.Schema.Properties.Keys.Any(root.ContainsKey))
            .Where(example => example.Json!["apiVersion"] is null)
            .ToList();

        examples.Count.ShouldBeGreaterThan(20);
        examples
            .SelectMany(example => Validate(example.Json), (example, error) => $"{example.Path}: {error}")
            .ShouldBeEmpty();
    }

    [Theory]
    [InlineData(true, "server:\nlogging: {level: }\nx-anchors: {any: thing}\nmetadata: {raft: {node_id: a}}")]
    [InlineData(true, "server: {port: '9100', admin_port: off}\nlifecycle: {enabled: Yes}\nmetadata: {engine: SQLite}")]
    [InlineData(
        true,
        "server: {port: '${P:-9100}'}\nlifecycle: {enabled: '${E:-true}', day: '${D:-1}s'}\nmetadata: {engine: '${M:-local}'}"
    )]
    [InlineData(
        true,
        "server: {buckets: [logs, {name: photos, quota: {max_bytes: 5GB, max_objects: none}, tags: {a: b}}]}"
    )]
    [InlineData(true, "server: {buckets: 'logs,photos'}\nauth: {secret_key: 1234567890}")]
    [InlineData(
        true,
        "auth: {groups: [{name: g, policies: {Statement: [{Effect: Allow, Action: '*', Resource: '*'}]}}]}"
    )]
    [InlineData(
        true,
        "queue: {targets: [{name: k, type: kafka, brokers: ['a:1'], acks: 1, properties: {linger.ms: 5}}]}"
    )]
    [InlineData(false, "sever: {port: 9000}")]
    [InlineData(false, "server.port: 9000")]
    [InlineData(false, "server: {port: 70000}")]
    [InlineData(false, "server: {port: [1]}")]
    [InlineData(false, "server: {buckets: [{name: photos, versioned: true}]}")]
    [InlineData(false, "metadata: {engine: mysql}")]
    [InlineData(false, "lifecycle: {enabled: maybe}")]
    [InlineData(false, "scrub: {interval: 7}")]
    [InlineData(false, "replication: {rate: 5M}")]
    [InlineData(false, "auth: {users: [ann]}")]
    [InlineData(false, "queue: {targets: [{name: k, type: mqtt}]}")]
    [InlineData(false, "encryption: {root_key_service: {vault: {approle: {roleid: a}}}}")]
    public void The_schema_and_the_server_agree(bool isValid, string yaml)
    {
        using var file = new TemporaryFile(yaml);

        var rejection = Record.Exception(() =>
            ConfigurationLoader.Load(
                file.Path,
                new Dictionary<string, string>(),
                new Dictionary<string, SourcedValue>()
            )
        );
        var errors = Validate(ToJson(yaml));

        (rejection is null).ShouldBe(isValid, rejection?.Message);
        (errors.Length == 0).ShouldBe(isValid, string.Join('\n', errors));
    }

    private static JsonNode? ToJson(string yaml)
    {
        var stream = new YamlStream();
        stream.Load(new StringReader(yaml));
        return ToJson(stream.Documents[0].RootNode);
    }

    // Gives plain values the types that an editor gives them.
    private static JsonNode? ToJson(YamlNode node) =>
        node switch
        {
            YamlMappingNode map => new JsonObject(
                YamlForms.ListEntries(map).Select(entry => KeyValuePair.Create(entry.Key, ToJson(entry.Value)))
            ),
            YamlSequenceNode list => new JsonArray([.. list.Children.Select(ToJson)]),
            YamlScalarNode { Style: not ScalarStyle.Plain } quoted => (JsonNode?)quoted.Value,
            YamlScalarNode { Value: null or "" } => null,
            YamlScalarNode { Value: "true" or "false" or "null" } word => JsonNode.Parse(word.Value),
            _ when long.TryParse(node.ToString(), CultureInfo.InvariantCulture, out var number) => (JsonNode)number,
            _ => (JsonNode)node.ToString(),
        };

    private string[] Validate(JsonNode? configuration) =>
        [.. generated.Schema.Validate(configuration!.ToJsonString()).Select(error => error.ToString())];

    /// <summary>The schema of the current settings.</summary>
    public sealed class Generated : IAsyncLifetime
    {
        private static readonly JsonSerializerOptions Readable = new()
        {
            WriteIndented = true,
            NewLine = "\n",
            Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        };

        public string Text { get; } = new ConfigurationSchema().Generate().ToJsonString(Readable) + "\n";

        public JsonSchema Schema { get; private set; } = new();

        public async ValueTask InitializeAsync() => Schema = await JsonSchema.FromJsonAsync(Text, Token);

        public ValueTask DisposeAsync() => ValueTask.CompletedTask;
    }
}
