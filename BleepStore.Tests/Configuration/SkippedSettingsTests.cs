using System.Text;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;

namespace BleepStore.Tests.Configuration;

/// <summary>No part of a configuration file is skipped without an error.</summary>
public sealed class SkippedSettingsTests
{
    private const string Hook = "{name: a, type: webhook, url: 'https://example.com/'";

    [Theory]
    [InlineData("server: {port: 1}\n---\nauth: {secret_key: long-enough}", "some.yaml:3: a second YAML document")]
    [InlineData("server:\n  port: 1\nserver:\n  region: eu", "some.yaml:3: invalid YAML: Duplicate key server")]
    [InlineData("server.port: 1", "server.port (some.yaml:1) has a dot in its name")]
    [InlineData("server:\n  tls.cert: a.pem", "server.tls.cert (some.yaml:2) has a dot in its name")]
    [InlineData(
        "server: {buckets: [{name: one}, {name: }]}",
        "server.buckets.1 (some.yaml:1): the list entry has no value"
    )]
    [InlineData("server: {buckets: [null]}", "server.buckets.0 (some.yaml:1): the list entry has no value")]
    [InlineData("server: !include {port: 1}", "is a tag in YAML")]
    [InlineData("server: &loop {tls: *loop}", "refers to itself")]
    [InlineData(
        "cluster: {enable: true}",
        "cluster.enable (some.yaml:1) is not a known key; did you mean cluster.enabled?"
    )]
    [InlineData(
        "queue: {enabeld: true}",
        "queue.enabeld (some.yaml:1) is not a known key; did you mean queue.enabled?"
    )]
    [InlineData(
        "queue: {targets: [" + Hook + ", topic: t}, {name: b, type: kafka, brokers: 'localhost:1', topic: t}]}",
        "queue.targets.0.topic (some.yaml:1) does not apply"
    )]
    public void A_part_that_would_be_skipped_is_an_error(string yaml, string expected) =>
        Should.Throw<ConfigurationException>(() => Load(yaml)).Lines.ShouldHaveSingleItem().ShouldContain(expected);

    [Theory]
    [InlineData("---\nserver: {port: 1}\n---\n# nothing\n")]
    [InlineData("---\n---\nserver: {port: 1}\n...\n")]
    [InlineData(
        "server: {port: 1}\ncluster: {enabled: false, node_id: a, peers: ['a=10.0.0.1:9100'], secret_file: absent}"
    )]
    [InlineData(
        "server: {port: 1}\nqueue: {enabled: false, backend: kafka, max_attempts: 3, kafka: {properties: {linger.ms: 5}}, redis: {url: ''}}"
    )]
    public void Empty_documents_and_known_keys_in_unused_sections_are_accepted(string yaml) =>
        Load(yaml).Server.Port.ShouldBe(1);

    [Fact]
    public void A_policy_file_in_a_code_page_is_rejected()
    {
        using var policy = new TemporaryFile("");
        File.WriteAllText(
            policy.Path,
            """{"Statement":[{"Effect":"Deny","Action":"s3:*","Resource":"arn:aws:s3:::box/Müller/*"}]}""",
            Encoding.Latin1
        );

        Should
            .Throw<ConfigurationException>(() =>
                Load(
                    $"auth: {{users: [{{access_key: ann, secret_key: long-enough, account: bleepstore, policies: ['{policy.Path}']}}]}}"
                )
            )
            .Lines.ShouldHaveSingleItem()
            .ShouldContain("save the file as UTF-8");
    }

    [Fact]
    public void A_MinIO_environment_file_has_only_assignments_and_comments()
    {
        using var file = new TemporaryFile("# credentials\n\nMINIO_ROOT_PASSWORD: long-enough\n");

        Should
            .Throw<ConfigurationException>(() =>
                new MinioVariables(new Dictionary<string, string> { ["MINIO_CONFIG_ENV_FILE"] = file.Path })
            )
            .Lines.ShouldBe([$"{file.Path}:3: the line must be NAME=value or a comment."]);
    }

    private static BleepStoreOptions Load(string yaml)
    {
        using var file = new TemporaryFile(yaml);
        return ConfigurationLoader.Load(
            file.Path,
            new Dictionary<string, string>(),
            new Dictionary<string, SourcedValue>()
        );
    }
}
