using System.Text;
using BleepStore.Configuration;
using BleepStore.Configuration.Reading;
using BleepStore.Configuration.Sources;

namespace BleepStore.Tests.Configuration;

/// <summary>Every secret setting can come from a file.</summary>
public sealed class SecretFileTests : IDisposable
{
    private const string Secret = "a secret from a file";

    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData("utf-8", "", "")]
    [InlineData("utf-8", "", "\n")]
    [InlineData("utf-8", "\uFEFF", "\r\n")]
    [InlineData("utf-16", "\uFEFF", "\r\n\r\n")]
    [InlineData("utf-8", "", " \r\n")]
    [InlineData("utf-16", "\uFEFF", "\t\n \n")]
    public void A_byte_order_mark_and_trailing_whitespace_are_not_part_of_the_secret(
        string encoding,
        string mark,
        string end
    )
    {
        File.WriteAllBytes(
            _directory.Join("secret"),
            Encoding.GetEncoding(encoding).GetBytes($"{mark}my-secret-key{end}")
        );

        var options = Load("", ("AUTH__SECRET_KEY_FILE", _directory.Join("secret")));

        options.Auth.SecretKey.ShouldBe("my-secret-key");
        options
            .Effective.Single(setting => setting.Key == "auth.secret_key")
            .ShouldBe(
                new EffectiveSetting(
                    "auth.secret_key",
                    "my-secret-key",
                    "BLEEPSTORE__AUTH__SECRET_KEY_FILE",
                    IsSecret: true
                )
                {
                    File = _directory.Join("secret"),
                }
            );
    }

    [Theory]
    [InlineData("metadata.postgres.connection_string", "postgres://a:x@db/app", "postgres://b:y@db/app", true)]
    [InlineData("metadata.postgres.connection_string", "postgres://a:x@db/app", "postgres://a:y@db/ap", false)]
    [InlineData("metadata.postgres.connection_string", "postgres://a:x@db", "postgres://b:x@db", false)]
    [InlineData(
        "metadata.postgres.connection_string",
        "Host=db;Username=a;Password=x",
        "Password=y;Username=a;Host=db",
        true
    )]
    [InlineData("metadata.postgres.connection_string", "postgres://a:x@db/app", "postgres://a:y", false)]
    [InlineData(
        "metadata.cosmos.connection_string",
        "AccountEndpoint=https://a/;AccountKey=AAAA",
        "AccountEndpoint=https://a/;Acc",
        false
    )]
    [InlineData(
        "storage.azure.connection_string",
        "AccountName=a;AccountKey=AAAA",
        "AccountName=a;AccountKey=BBBB",
        true
    )]
    [InlineData(
        "storage.azure.connection_string",
        "AccountName=a;AccountKey=AAAA",
        "AccountName=b;AccountKey=AAAA",
        false
    )]
    [InlineData("queue.rabbitmq.url", "amqp://a:x@one/v,amqp://a:x@two/v", "amqp://b:y@one/v,amqp://b:y@two/v", true)]
    [InlineData("queue.rabbitmq.url", "amqp://a:x@one/events", "amqp://a:y@one", false)]
    [InlineData("queue.redis.url", "cache:6379,password=x", "cache:6379,password=y", true)]
    [InlineData("queue.redis.url", "redis://:x@cache/3", "redis://:y@cache", false)]
    [InlineData("queue.webhook.url", "https://example.com/hook?token=x", "https://example.com/hook?token=y", true)]
    [InlineData("queue.webhook.url", "https://example.com/hook", "https://example.co", false)]
    [InlineData("queue.kafka.password", "x", "y", true)]
    [InlineData("queue.kafka.password", "x", "y\0\0\0\0\0", false)]
    [InlineData("server.admin_token", "token-of-sixteen-characters", "too-short", false)]
    [InlineData("auth.secret_key", "first-secret", "second-secret", false)]
    public void A_running_server_takes_only_valid_credentials_from_a_changed_file(
        string key,
        string first,
        string second,
        bool isTaken
    )
    {
        var path = Write(first);
        var queue = key.Split('.') is ["queue", var kind, _] ? $"queue: {{enabled: true, backend: {kind}}}" : "";
        var options = Load(
            $"{queue}\nmetadata: {{engine: sqlite}}\nstorage: {{backend: local}}",
            (key.Replace(".", "__", StringComparison.Ordinal) + "_FILE", path)
        );

        File.WriteAllText(path, second);

        options
            .ListCurrentSettings(reread: true)
            .Last(setting => setting.Key == key)
            .Value.ShouldBe(isTaken ? second : first);
    }

    [Fact]
    public void A_cluster_secret_keeps_its_trailing_spaces() =>
        SecretFile.Read("cluster.secret_file", Write("shared \r\n")).Secret.ShouldBe("shared ");

    [Fact]
    public void Secrets_in_lists_and_event_targets_have_a_file_form()
    {
        var options = Load(
            $$"""
            server: {admin_token_file: '{{Write("token-of-sixteen-characters\n")}}'}
            auth:
              users: [{access_key_file: '{{Write("ann\n")}}', secret_key_file: '{{Write("ann-secret\n")}}'}]
            queue:
              targets: [{name: hook, type: webhook, url_file: '{{Write("https://example.com/hook\n")}}'}]
            """
        );

        options.Server.AdminToken.ShouldBe("token-of-sixteen-characters");
        options.Auth.Users.Select(user => (user.AccessKey, user.SecretKey)).ShouldBe([("ann", "ann-secret")]);
        options
            .Effective.Single(setting => setting.Key == "queue.targets.0.url")
            .Value.ShouldBe("https://example.com/hook");
    }

    [Fact]
    public void An_entry_of_a_secret_map_has_a_file_form()
    {
        var values = new Dictionary<string, SourcedValue>
        {
            ["properties:ssl_key_password_file"] = new(Write(Secret + "\n"), "test"),
        };
        var settings = new SettingReader(
            new Microsoft.Extensions.Configuration.ConfigurationBuilder().Add(new FixedSource(values)).Build()
        );

        settings
            .ReadMap("properties", isSecret: true)
            .ShouldBe(new Dictionary<string, string> { ["ssl.key.password"] = Secret });
    }

    [Fact]
    public void The_source_with_the_higher_precedence_chooses_between_value_and_file()
    {
        Load("auth: {secret_key: from-the-yaml}", ("AUTH__SECRET_KEY_FILE", Write("from-the-file")))
            .Auth.SecretKey.ShouldBe("from-the-file");
        Load("auth: {secret_key_file: absent}", ("AUTH__SECRET_KEY", "from-the-variable"))
            .Auth.SecretKey.ShouldBe("from-the-variable");
    }

    [Fact]
    public void An_unusable_file_fails_startup_without_revealing_the_secret()
    {
        ShouldFail(
            $"auth: {{secret_key_file: {Secret}}}",
            "auth.secret_key_file (some.yaml:1): the file does not exist"
        );
        ShouldFail("auth: {secret_key_file: ''}", "auth.secret_key_file (some.yaml:1): the file does not exist");
        ShouldFail($"auth: {{secret_key_file: '{_directory.Path}'}}", "not a directory");
        ShouldFail($"auth: {{secret_key_file: '{Write("\r\n")}'}}", "is empty");
        ShouldFail(
            $"server: {{admin_token_file: '{Write(Secret)}'}}",
            "server.admin_token (from the file named by some.yaml:1): must be"
        );
        ShouldFail(
            $"auth: {{secret_key: {Secret}, secret_key_file: '{Write(Secret)}'}}",
            "conflicts with auth.secret_key"
        );

        static void ShouldFail(string yaml, string expected)
        {
            var message = Should.Throw<ConfigurationException>(() => Load(yaml)).Message;
            message.ShouldContain(expected);
            message.ShouldNotContain(Secret);
        }
    }

    private static BleepStoreOptions Load(string yaml, params (string Name, string Value)[] variables)
    {
        using var file = new TemporaryFile(yaml);
        return ConfigurationLoader.Load(
            file.Path,
            variables.ToDictionary(pair => "BLEEPSTORE__" + pair.Name, pair => pair.Value),
            new Dictionary<string, SourcedValue>()
        );
    }

    private string Write(string content)
    {
        var path = _directory.Join(Path.GetRandomFileName());
        File.WriteAllText(path, content);
        return path;
    }
}
