using System.Xml.Linq;
using BleepStore.Configuration;
using BleepStore.Configuration.Reading;
using BleepStore.Configuration.Sections;
using BleepStore.Configuration.Sources;
using BleepStore.Tests.Configuration.Schema;
using BleepStore.Tests.Support.Repository;
using Microsoft.Extensions.Configuration;

namespace BleepStore.Tests.Configuration;

/// <summary>Every key declares when it applies, and a protection that is not in effect stops the server.</summary>
public sealed class SettingScopeTests
{
    private const string Key =
        "encryption: {kms: {keys: [{id: a, material: 'AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA='";
    private const string Target = "queue: {targets: [{name: a, type: webhook, url: 'https://a.example'";
    private const string Kafka = "queue: {targets: [{name: a, type: kafka, username: a, password: b}]}";
    private const string OwnKeys = "auth: {access_key: operator, secret_key: own-secret-key}";
    private const string Node =
        "cluster: {enabled: true, secret: 0123456789abcdef0123456789abcdef, node_id: a, advertise_addr: 'a:1'}";
    private const string Etcd = "metadata: {engine: etcd, etcd: {endpoints: ['https://a:1'], ";
    private const string Ldap =
        "auth: {ldap: {servers: ['ldaps://a'], bind_dn: 'cn=a', bind_password: b, user_base_dn: 'dc=a', user_filter: '(uid=%s)', ";
    private const string Minio =
        "auth: {access_key: operator, secret_key: own-secret-key}\nserver: {compatibility: minio";

    [Fact]
    public void Every_key_has_a_scope_and_every_scope_has_a_key()
    {
        const string Everything =
            "cluster: {enabled: true, secret: 0123456789abcdef0123456789abcdef, node_id: a, advertise_addr: 'a:1'}\nqueue: {enabled: true}";
        var keys = new SettingSurvey().Keys;
        var reader = new SettingReader(new ConfigurationBuilder().Build());
        var scopes = new SettingScopes(Load(Everything), reader, new Dictionary<string, string>())
            .All.Select(scope => scope.Key)
            .Where(scope => scope != "metadata.raft" && !scope.StartsWith("queue..", StringComparison.Ordinal))
            .ToList();

        keys.Where(key => key != "storage.tiers.*" && !scopes.Exists(scope => Covers(scope, key))).ShouldBeEmpty();
        scopes.Where(scope => scope != "metadata.memory" && !keys.Any(key => Covers(scope, key))).ShouldBeEmpty();

        static bool Covers(string scope, string key) =>
            key == scope + "_file" || (key + ".").StartsWith(scope + ".", StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(Key + ", accounts: []}]}}", "", "encryption.kms.keys.0.accounts")]
    [InlineData(Key + ", accounts: ''}]}}", "", "encryption.kms.keys.0.accounts")]
    [InlineData(Key + ", accounts: ['*']}]}}", "", "")]
    [InlineData(Key + "}]}}", "", "")]
    [InlineData(Key + "}]}}", "BLEEPSTORE__ENCRYPTION__KMS__KEYS__0__ACCOUNTS__0=", "encryption.kms.keys.0.accounts.0")]
    [InlineData(Target + ", accounts: []}]}", "", "queue.targets.0.accounts")]
    [InlineData(Target + ", accounts: [root, '${A}']}]}", "A=", "")]
    [InlineData(Target + "}]}", "BLEEPSTORE__QUEUE__TARGETS__0__SECRET=", "queue.targets.0.secret")]
    [InlineData("encryption: {root_key_file: a}", "BLEEPSTORE_ROOT_KEY=ab", "encryption.root_key_file")]
    [InlineData("encryption: {root_key_file: a}", "BLEEPSTORE_ROOT_KEY=", "")]
    [InlineData("encryption: {root_key_file: '${A}'}", "A=", "encryption.root_key_file")]
    [InlineData("encryption: {root_key_file: '${A:-}'}", "A=", "")]
    [InlineData("", "BLEEPSTORE_ROOT_KEY=", "encryption.root_key_file")]
    [InlineData("", "BLEEPSTORE__ENCRYPTION__DEFAULT=", "encryption.default")]
    [InlineData("encryption: {default: sse-s3}", "BLEEPSTORE__ENCRYPTION__DEFAULT=", "")]
    [InlineData("", "BLEEPSTORE__SERVER__TLS__CERT= BLEEPSTORE__SERVER__TLS__KEY=", "server.tls.cert server.tls.key")]
    [InlineData("server: {tls: {cert: '${A}', key: '${A}'}}", "A=", "server.tls.cert server.tls.key")]
    [InlineData("", "BLEEPSTORE__SERVER__REGION= BLEEPSTORE__UNKNOWN=", "")]
    [InlineData("", "BLEEPSTORE__DATA=", "data")]
    [InlineData("", "BLEEPSTORE__METADATA__SQLITE__PATH=", "metadata.sqlite.path")]
    [InlineData("", "BLEEPSTORE__STORAGE__LOCAL__ROOT_DIR=", "storage.local.root_dir")]
    [InlineData("data: a", "BLEEPSTORE__DATA= BLEEPSTORE__STORAGE__LOCAL__ROOT_DIR=", "")]
    [InlineData("metadata: {engine: memory}\nstorage: {backend: memory}", "BLEEPSTORE__DATA=", "")]
    [InlineData(Minio + "}", "MINIO_VOLUMES=", "data")]
    [InlineData(Minio + "}", "ASPNETCORE_HTTP_PORTS=9000 MINIO_ADDRESS=", "server.host")]
    [InlineData(Minio + "}", "MINIO_ADDRESS=", "")]
    [InlineData("", "BLEEPSTORE__BACKUP__TARGET=", "backup.target")]
    [InlineData("backup: {interval: 1d}", "", "backup.interval")]
    [InlineData("", "ASPNETCORE_URLS=https://127.0.0.1:1", "ASPNETCORE_URLS")]
    [InlineData("server: {tls: {cert: a, key: b}}", "ASPNETCORE_URLS=https://127.0.0.1:1", "")]
    [InlineData(Etcd + "password: a}}", "", "metadata.etcd.password")]
    [InlineData(Etcd + "key_file: a}}", "", "metadata.etcd.key_file")]
    [InlineData(Minio + ", cors_default_origins: []}", "", "")]
    [InlineData(Minio + "}", "MINIO_KMS_AUTO_ENCRYPTION=", "encryption.default")]
    [InlineData("", "BLEEPSTORE__BACKUP__TARGET= BLEEPSTORE_HIDDEN_VARIABLES=A,BLEEPSTORE__BACKUP__TARGET", "")]
    [InlineData("metadata: {engine: sqlite, etcd: {endpoints: ['https://a:1'], password: a}}", "", "")]
    [InlineData("storage: {metadata_log: true, metadata_snapshot_interval: 0}", "", "storage.metadata_log")]
    [InlineData(Minio + "}", "MINIO_API_CORS_ALLOW_ORIGIN=", "server.cors_default_origins")]
    [InlineData(
        Minio + "}",
        "MINIO_BROWSER= MINIO_IDENTITY_LDAP_GROUP_SEARCH_FILTER= MINIO_NOTIFY_WEBHOOK_AUTH_TOKEN=",
        "console.enabled"
    )]
    [InlineData(
        Minio + "}",
        "MINIO_NOTIFY_WEBHOOK_ENABLE_A=on MINIO_NOTIFY_WEBHOOK_ENDPOINT_A=http://127.0.0.1:1 MINIO_NOTIFY_WEBHOOK_AUTH_TOKEN_A=",
        "queue.targets.100000.authorization"
    )]
    [InlineData(
        Ldap + "group_filter: '${A}', group_base_dn: '${A}'}}",
        "A=",
        "auth.ldap.group_base_dn auth.ldap.group_filter"
    )]
    [InlineData(Ldap + "}}", "BLEEPSTORE__AUTH__LDAP__MAX_OUTAGE=", "auth.ldap.max_outage")]
    [InlineData("", "BLEEPSTORE__AUTH__LDAP__GROUP_FILTER= BLEEPSTORE__STORAGE__AWS__PREFIX=", "")]
    [InlineData(
        "storage: {backend: aws, aws: {bucket: files}}",
        "BLEEPSTORE__STORAGE__AWS__PREFIX=",
        "storage.aws.prefix"
    )]
    [InlineData("", "BLEEPSTORE__SERVER__ADMIN_PORT=", "server.admin_port")]
    [InlineData(Kafka, "BLEEPSTORE__QUEUE__TARGETS__0__TLS=", "queue.targets.0.tls")]
    [InlineData(Kafka, "BLEEPSTORE__QUEUE__TARGETS__0__SASL_MECHANISM=", "queue.targets.0.sasl_mechanism")]
    [InlineData(Kafka, "BLEEPSTORE__QUEUE__TARGETS__0__REPLICATION_FACTOR=", "queue.targets.0.replication_factor")]
    [InlineData(
        Kafka,
        "BLEEPSTORE__QUEUE__TARGETS__0__PROPERTIES__SECURITY_PROTOCOL=",
        "queue.targets.0.properties.security_protocol"
    )]
    [InlineData("queue: {enabled: true, backend: kafka}", "BLEEPSTORE__QUEUE__KAFKA__TLS=", "queue.kafka.tls")]
    [InlineData("queue: {enabled: true}", "BLEEPSTORE__QUEUE__REDIS__REPLICAS=", "queue.redis.replicas")]
    [InlineData(Node, "BLEEPSTORE__CLUSTER__BIND_ADDR=", "cluster.bind_addr")]
    [InlineData(
        "storage: {backend: memory}",
        "BLEEPSTORE__STORAGE__MEMORY__PERSISTENCE=",
        "storage.memory.persistence"
    )]
    [InlineData("", "BLEEPSTORE__QUEUE__KAFKA__TLS= BLEEPSTORE__CLUSTER__BIND_ADDR=", "")]
    [InlineData("", "BLEEPSTORE__STORAGE__MEMORY__PERSISTENCE= BLEEPSTORE__SERVER__HOST=", "")]
    [InlineData(OwnKeys, "ASPNETCORE_HTTP_PORTS=9000 BLEEPSTORE__SERVER__HOST=", "server.host")]
    [InlineData("server: {host: 127.0.0.2}", "ASPNETCORE_HTTP_PORTS=9000 BLEEPSTORE__SERVER__HOST=", "")]
    [InlineData("server: {cors_default_origins: []}", "", "")]
    [InlineData("logging: {level: warn}", "", "")]
    [InlineData("logging: {level: warn, access_log: false}", "", "")]
    [InlineData("logging: {level: warn, access_log: true}", "", "")]
    [InlineData(
        "server: {admin_token: '${A}'}\nobservability: {metrics_token: '${A}'}",
        "A=0123456789abcdef",
        "observability.metrics_token"
    )]
    public void A_protection_that_is_not_in_effect_is_an_error(string yaml, string variables, string keys) =>
        string.Join(' ', ListErrors(yaml, variables).Select(error => error.Split(' ')[0])).ShouldBe(keys);

    [Theory]
    [InlineData("cluster: {node_id: a, peers: [{id: b, addr: 'b:1'}]}", "", "cluster.enabled: true")]
    [InlineData("cluster: {discovery: dns, dns: {name: a}}", "", "cluster.enabled: true")]
    [InlineData("storage: {aws: {bucket: a}}", "", "storage.backend: aws")]
    [InlineData("storage: {sqlite: {path: a}}", "", "storage.backend: sqlite")]
    [InlineData(
        "",
        "BLEEPSTORE__STORAGE__AZURE__CONTAINER=abc BLEEPSTORE__STORAGE__BACKEND=",
        "storage.backend: azure"
    )]
    [InlineData("metadata: {postgres: {connection_string: hush}}", "", "metadata.engine: postgres")]
    [InlineData(Node + "\nmetadata: {postgres: {schema: a}}", "", "metadata.engine: postgres")]
    [InlineData("metadata: {dynamodb: {table: abc}}", "", "metadata.engine: dynamodb")]
    [InlineData("queue: {redis: {url: 'redis://:hush@a'}}", "", "queue.enabled: true")]
    [InlineData("queue: {enabled: true, kafka: {brokers: a}}", "", "queue.backend: kafka")]
    public void A_section_without_its_switch_is_an_error_that_names_the_line_to_write(
        string yaml,
        string variables,
        string line
    )
    {
        var error = ListErrors(yaml, variables).ShouldHaveSingleItem();

        error.ShouldContain($"Write '{line}'");
        error.ShouldMatch(@"^\S+ \((some.yaml:\d|BLEEPSTORE__\w+)\)");
        error.ShouldNotContain("hush");
    }

    [Theory]
    [InlineData("cluster: {enabled: false, peers: [{id: b, addr: 'b:1'}]}")]
    [InlineData("cluster: {node_id: a, snapshot_threshold: 1000}")]
    [InlineData("storage: {backend: local, aws: {bucket: a}}")]
    [InlineData("storage: {gcp: {project: a}, aws: {prefix: ''}}")]
    [InlineData("queue: {enabled: false, backend: kafka, kafka: {brokers: a}}")]
    [InlineData("queue: {redis: {consumer_group: a}}")]
    [InlineData(
        "metadata: {engine: sqlite, sqlite: {path: ./data/metadata.db}, dynamodb: {table: bleepstore-metadata, region: us-east-1}, "
            + "firestore: {collection: bleepstore-metadata, project: my-project}, cosmos: {database: bleepstore, container: metadata}}"
    )]
    public void An_explicit_switch_or_a_harmless_key_is_accepted(string yaml) => ListErrors(yaml, "").ShouldBeEmpty();

    [Theory]
    [InlineData("MINIO_API_ROOT_ACCESS=off", true)]
    [InlineData("MINIO_API_ROOT_ACCESS=on", false)]
    [InlineData("MINIO_WORM=on", true)]
    [InlineData("MINIO_WORM=off", false)]
    [InlineData("MINIO_POLICY_PLUGIN_URL=http://127.0.0.1:1", true)]
    [InlineData("MINIO_POLICY_OPA_URL=http://127.0.0.1:1", true)]
    [InlineData("MINIO_IDENTITY_PLUGIN_URL=http://127.0.0.1:1", true)]
    [InlineData("MINIO_IDENTITY_PLUGIN_URL=http://127.0.0.1:1 MINIO_IDENTITY_PLUGIN_ENABLE=off", false)]
    [InlineData("MINIO_AUDIT_WEBHOOK_ENABLE_A=on MINIO_AUDIT_WEBHOOK_ENDPOINT_A=http://127.0.0.1:1", true)]
    [InlineData("MINIO_AUDIT_WEBHOOK_ENABLE_A=off MINIO_AUDIT_WEBHOOK_ENDPOINT_A=http://127.0.0.1:1", false)]
    [InlineData("MINIO_AUDIT_KAFKA_BROKERS=127.0.0.1:1", true)]
    [InlineData("MINIO_KMS_AUTO_ENCRYPTION=maybe", true)]
    [InlineData("MINIO_KMS_KES_ENDPOINT=https://127.0.0.1:1", true)]
    [InlineData("MINIO_KMS_SERVER=https://127.0.0.1:1", true)]
    [InlineData("MINIO_KMS_KES_ENDPOINT=https://127.0.0.1:1 BLEEPSTORE__ENCRYPTION__ROOT_KEY_FILE=own.key", false)]
    [InlineData("MINIO_KMS_SECRET_KEY=main:a2V5 MINIO_KMS_AUTO_ENCRYPTION=on", false)]
    [InlineData(
        "MINIO_API_REQUESTS_MAX=100 MINIO_SCANNER_SPEED=slow MINIO_PROMETHEUS_AUTH_TYPE=public MINIO_PORT=tcp://a:1",
        false
    )]
    public void A_MinIO_protection_that_the_server_lacks_is_an_error_only_in_MinIO_mode(
        string variables,
        bool isRejected
    )
    {
        string[] expected = isRejected ? [variables.Split('=')[0]] : [];

        ListErrors(Minio + "}", variables)
            .Select(error => error.Split(' ').First(word => word.StartsWith("MINIO_", StringComparison.Ordinal)))
            .ShouldBe(expected);
        ListErrors("", variables).ShouldBeEmpty();
    }

    [Theory]
    [InlineData("on", "sse-s3")]
    [InlineData("off", "none")]
    public void Automatic_encryption_of_MinIO_is_the_default_encryption(string value, string expected) =>
        Load(Minio + "}", "MINIO_KMS_AUTO_ENCRYPTION=" + value)
            .Effective.Single(setting => setting.Key == "encryption.default")
            .Value.ShouldBe(expected);

    [Theory]
    [InlineData("metadata: {engine: memory}", null, "memory memory")]
    [InlineData("storage: {backend: memory}", null, "memory memory")]
    [InlineData("metadata: {engine: memory}", "objects/blob", "memory local")]
    [InlineData("storage: {backend: memory}", "metadata.db", "sqlite memory")]
    [InlineData("metadata: {engine: memory}\nstorage: {backend: local}", null, "memory local")]
    [InlineData("storage: {backend: memory, memory: {persistence: snapshot}}", null, "sqlite memory")]
    public void Memory_on_one_side_selects_it_on_a_side_without_a_source_or_data(
        string yaml,
        string? stored,
        string expected
    )
    {
        using var data = new TemporaryDirectory();
        if (stored is not null)
        {
            Directory.CreateDirectory(Path.GetDirectoryName(data.Join(stored))!);
            File.WriteAllText(data.Join(stored), "");
        }

        var options = Load($"data: '{data.Path}'\n{yaml}");

        $"{options.Metadata.Engine} {options.Storage.BackendName}".ShouldBe(expected, StringCompareShould.IgnoreCase);
    }

    [Theory]
    [InlineData("queue: {targets: [{name: a, type: kafka, tls: '${A}'}]}", "queue.targets.0.tls")]
    [InlineData("server: {host: '${A}'}", "server.host")]
    [InlineData("server: {admin_host: '${A}'}", "server.admin_host")]
    public void An_empty_variable_in_the_file_is_not_a_valid_flag_or_address(string yaml, string key) =>
        Should.Throw<ConfigurationException>(() => Load(yaml, "A=")).Message.ShouldContain(key);

    [Fact]
    public void An_empty_list_does_not_open_a_replication_target()
    {
        const string Yaml =
            "replication: {targets: [{name: a, url: 'https://a', access_key: a, secret_key: b, accounts: []}]}";

        Load(Yaml).Declaration.Targets.ShouldHaveSingleItem().Target!.Accounts.ShouldBe(["root"]);
    }

    [Theory]
    [InlineData("", "", "*")]
    [InlineData("server: {admin_host: 127.0.0.2}", "", "127.0.0.2")]
    [InlineData("", "MINIO_CONSOLE_ADDRESS=127.0.0.2:9001", "127.0.0.2")]
    [InlineData("", "BLEEPSTORE__SERVER__ADMIN_HOST=", "127.0.0.1")]
    public void The_defaults_of_the_image_have_the_lowest_precedence(string yaml, string variables, string host)
    {
        var image = XDocument
            .Load(RepositoryFiles.Absolute("BleepStore.Api/Container.targets"))
            .Descendants("ContainerEnvironmentVariable")
            .Select(variable => $"{variable.Attribute("Include")!.Value}={variable.Attribute("Value")!.Value}");

        var options = Load(
            yaml,
            $"{string.Join(' ', image)} MINIO_ROOT_USER=operator MINIO_ROOT_PASSWORD=own-secret-key {variables}"
        );

        (options.Server.AdminHost, options.Server.Compatibility).ShouldBe((host, Compatibility.Minio));
        options.Warnings.Concat(options.KeyWarnings).ShouldBeEmpty();
    }

    [Theory]
    [InlineData("a.example", "__0=c.example", "c.example")]
    [InlineData("'a.example, b.example'", "__1=c.example", "a.example c.example")]
    [InlineData("a.example", "__1=c.example", "a.example c.example")]
    [InlineData("[a.example, b.example]", "=c.example", "c.example")]
    public void A_variable_takes_precedence_over_a_list_in_either_form(string list, string variable, string expected) =>
        Load($"server: {{domains: {list}}}", "BLEEPSTORE__SERVER__DOMAINS" + variable)
            .Server.Domains.ShouldBe(expected.Split(' '));

    [Fact]
    public void An_empty_variable_does_not_hide_the_next_source_of_a_connection()
    {
        const string Yaml = "metadata: {engine: cosmos, cosmos: {endpoint: 'https://a.example'}}";

        Load(Yaml, "ConnectionStrings__cosmos= COSMOS_KEY=a2V5")
            .Metadata.Cosmos.ConnectionString!.ShouldEndWith("a2V5");
    }

    // The other examples need the reader's files, variables or earlier settings, so only the schema checks them.
    [Fact]
    public void The_complete_examples_of_the_manual_are_not_refused()
    {
        string[] sections = ["backup", "data", "encryption", "limits", "metadata", "queue", "server", "storage"];
        string[] dependencies = ["${", "_file:", "cert:"];
        var examples = ManualSettings
            .ListExamples()
            .Where(example => Path.GetExtension(example.Path) == ".md")
            .Where(example => Path.GetFileName(example.Path) is not ("helm.md" or "kubernetes.md" or "recipes.md"))
            .Where(example => sections.Contains(example.Yaml.TrimStart().Split(':')[0], StringComparer.Ordinal))
            .Where(example => !dependencies.Any(text => example.Yaml.Contains(text, StringComparison.Ordinal)))
            .ToList();

        examples.Count.ShouldBeGreaterThan(10);
        examples
            .SelectMany(example => ListErrors(example.Yaml, ""), (example, error) => $"{example.Path}: {error}")
            .ShouldBeEmpty();
    }

    private static string[] ListErrors(string yaml, string variables)
    {
        try
        {
            _ = Load(yaml, variables);
            return [];
        }
        catch (ConfigurationException e)
        {
            return [.. e.Lines];
        }
    }

    private static BleepStoreOptions Load(string yaml, string variables = "")
    {
        using var file = new TemporaryFile(yaml);
        var environment = variables
            .Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Select(variable => variable.Split('=', 2))
            .ToDictionary(parts => parts[0], parts => parts[1]);
        return ConfigurationLoader.Load(file.Path, environment, new Dictionary<string, SourcedValue>());
    }
}
