using System.Text.Json.Nodes;
using BleepStore.Api.CommandLine;
using BleepStore.Tests.Configuration;

namespace BleepStore.Tests.Cli;

/// <summary><c>config check</c> reports what the server would use, and changes nothing.</summary>
public sealed class ConfigCommandTests
{
    private const string Valid = """
        auth: {secret_key: hush-hush-hush}
        server: {buckets: [{name: photos, versioning: true}]}
        storage: {backend: local, aws: {endpoint_url: 'https://ann:hush@s3.example/?sig=hush', prefix: "a\nb"}}
        queue: {enabled: true, redis: {url: 'redis://:hush@127.0.0.1:1', consumer_group: workers}}
        """;

    [Fact]
    public async Task The_effective_settings_and_warnings_are_printed_without_secrets()
    {
        var (exitCode, output, errors) = await CheckAsync(Valid, "--port", "1234");

        exitCode.ShouldBe(0, errors);
        output.ShouldContain("server.port = 1234 (--port)");
        output.ShouldContain("server.region = us-east-1 (default)");
        output.ShouldContain("auth.secret_key = REDACTED (bleepstore.yaml:1)");
        output.ShouldContain("= https://REDACTED@s3.example/?REDACTED ");
        output.ShouldContain("""storage.aws.prefix = "a\nb" """);
        errors.ShouldContain("warning: queue.redis.consumer_group (bleepstore.yaml:4) has no effect");
    }

    [Fact]
    public async Task A_terminal_shows_what_differs_from_the_defaults_and_then_the_problems()
    {
        using var file = new TemporaryFile("server: {region: eu-west-1}\nbackup: {keep: 3}");
        using var data = new TemporaryDirectory();
        await using StringWriter screen = new();

        var exitCode = await CommandLineApp.RunAsync(
            ["config", "check", "--config", file.Path, "--data", data.Path],
            new Dictionary<string, string>(),
            screen,
            screen,
            readAnswer: () => null
        );

        exitCode.ShouldBe(0);
        var lines = screen.ToString().Split('\n', StringSplitOptions.RemoveEmptyEntries);
        lines
            .Select(line => line.Split(' ')[0])
            .ShouldBe(["backup.keep", "data", "server.region", "bleepstore:", "The"], screen.ToString());
    }

    [Theory]
    [InlineData("[s3.example.com, s3.example.org]")]
    [InlineData("'s3.example.com,s3.example.org'")]
    public async Task A_list_is_printed_with_its_source(string list) =>
        (await CheckAsync($"server: {{domains: {list}}}")).Output.ShouldContain(
            "server.domains = s3.example.com,s3.example.org (bleepstore.yaml:1)"
        );

    [Theory]
    [InlineData("rabbitmq", "queue_prefix: a", "queue.rabbitmq.queue")]
    [InlineData("kafka", "topic_prefix: a", "queue.kafka.topic")]
    [InlineData("redis", "max_retries: 2", "queue.max_attempts")]
    public async Task A_default_is_not_printed_if_another_setting_overrides_it(
        string backend,
        string setting,
        string key
    )
    {
        (await CheckAsync($"queue: {{enabled: true, backend: {backend}}}")).Output.ShouldContain($"{key} = ");

        var (exitCode, output, errors) = await CheckAsync(
            $"queue: {{enabled: true, backend: {backend}, {backend}: {{{setting}}}}}"
        );

        (exitCode, errors).ShouldBe((0, ""));
        output.ShouldNotContain($"{key} = ");
    }

    [Theory]
    [InlineData("'a:port'", 2)]
    [InlineData("'a:1,b:65536'", 2)]
    [InlineData("['a:1', 'b:']", 2)]
    [InlineData("'[::1]:x'", 2)]
    [InlineData("'SSL://a:0'", 2)]
    [InlineData("','", 2)]
    [InlineData("'a, b:1,[::1]:2,[::1],::1,PLAINTEXT://c:3'", 0)]
    public async Task A_Kafka_broker_needs_a_valid_port(string brokers, int expected)
    {
        var (exitCode, _, errors) = await CheckAsync(
            $"queue: {{enabled: true, backend: kafka, kafka: {{brokers: {brokers}}}}}"
        );

        exitCode.ShouldBe(expected, errors);
        errors.Contains("must be a list of HOST[:PORT]", StringComparison.Ordinal).ShouldBe(expected == 2, errors);
        errors.ShouldNotContain("ConnectionStrings");
    }

    [Fact]
    public async Task The_result_can_be_JSON()
    {
        var result = JsonNode.Parse((await CheckAsync(Valid, "--json")).Output)!;

        result["valid"]!.GetValue<bool>().ShouldBeTrue();
        result["settings"]!["queue.redis.url"]!["value"]!.GetValue<string>().ShouldBe("REDACTED");
        result["warnings"]!.AsArray().Count.ShouldBe(3);
    }

    [Theory]
    [InlineData("server: {prot: 1}", "server.prot")]
    [InlineData("server: [", "invalid YAML")]
    [InlineData("server: {tls: {cert: missing.crt, key: missing.key}}", "server.tls.cert")]
    [InlineData(
        "metadata: {engine: postgres, postgres: {connection_string: 'postgres://ann:hush@a:port/b'}}",
        "connection_string is invalid"
    )]
    [InlineData(
        "cluster: {enabled: true, advertise_addr: 'a:1', secret: hush456789abcdef0123456789abcdef}\nstorage: {backend: memory}",
        "In a cluster"
    )]
    public async Task An_invalid_configuration_exits_2(string yaml, string error)
    {
        var text = await CheckAsync(yaml);
        var json = await CheckAsync(yaml, "--json");

        (text.ExitCode, json.ExitCode, text.Output).ShouldBe((2, 2, ""));
        text.Errors.ShouldContain(error);
        JsonNode.Parse(json.Output)!["errors"]![0]!.GetValue<string>().ShouldContain(error);
    }

    [Fact]
    public async Task A_configuration_file_in_place_of_the_data_directory_is_rejected()
    {
        using var directory = new TemporaryDirectory();
        await File.WriteAllTextAsync(
            directory.Join("typo.yaml"),
            "server: {prot: 1}",
            TestContext.Current.CancellationToken
        );
        await using StringWriter output = new(),
            errors = new();

        (
            await CommandLineApp.RunAsync(
                ["config", "check", directory.Join("typo.yaml")],
                new Dictionary<string, string>(),
                output,
                errors
            )
        ).ShouldBe(2);
        errors.ToString().ShouldContain("use --config");
    }

    [Fact]
    public async Task A_user_of_an_unknown_account_causes_a_warning() =>
        (
            await CheckAsync("auth: {users: [{access_key: ann, secret_key: hush-secret, account: nobody}]}")
        ).Errors.ShouldContain("auth.users.0.account = nobody is not in the configuration");

    private static async Task<(int ExitCode, string Output, string Errors)> CheckAsync(
        string yaml,
        params string[] arguments
    )
    {
        using var directory = new TemporaryDirectory();
        var file = directory.Join("bleepstore.yaml");
        await File.WriteAllTextAsync(file, yaml, TestContext.Current.CancellationToken);
        await using StringWriter output = new(),
            errors = new();

        var exitCode = await CommandLineApp.RunAsync(
            ["config", "check", "--config", file, "--data", directory.Join("data"), .. arguments],
            new Dictionary<string, string>(),
            output,
            errors
        );

        Directory.GetFileSystemEntries(directory.Path).ShouldBe([file]);
        $"{output}{errors}".ShouldNotContain("hush");
        return (exitCode, output.ToString(), errors.ToString());
    }
}
