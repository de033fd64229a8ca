using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Configuration.Sources;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Configuration;

/// <summary>docs/reference/configuration.md names every key with its default, and nothing that does not exist.</summary>
public sealed class ConfigurationDocumentTests
{
    private static readonly string[] DependentDefaults =
    [
        "auth.users[].id",
        "auth.users[].display_name",
        "backup.targets[].password",
    ];

    [Fact]
    public async Task The_document_has_every_key_with_its_default_and_no_other()
    {
        var user = new Dictionary<string, string>
        {
            ["BLEEPSTORE__AUTH__USERS__0__ACCESS_KEY"] = "ann",
            ["BLEEPSTORE__AUTH__USERS__0__SECRET_KEY"] = "ann-secret",
            ["BLEEPSTORE__AUTH__USERS__0__ACCOUNT"] = CredentialOptions.DefaultAccessKey,
            ["BLEEPSTORE__AUTH__USERS__0__POLICIES__0"] =
                """{"Statement":[{"Effect":"Allow","Action":"s3:*","Resource":"*"}]}""",
            ["BLEEPSTORE__BACKUP__TARGETS__0__TARGET"] = "s3://backups",
            ["BLEEPSTORE__BACKUP__TARGETS__0__INTERVAL"] = "1d",
            ["BLEEPSTORE__LIMITS__ACCOUNTS__0__ID"] = "ann",
            ["BLEEPSTORE__LIMITS__ACCOUNTS__0__REQUESTS_PER_SECOND"] = "1",
            ["BLEEPSTORE__LIMITS__ACCOUNTS__0__LISTINGS_PER_SECOND"] = "1",
            ["BLEEPSTORE__QUEUE__ENABLED"] = "true",
            ["BLEEPSTORE__QUEUE__REDIS__URL"] = "redis://127.0.0.1",
            ["BLEEPSTORE__QUEUE__TARGETS__0__NAME"] = "photos",
            ["BLEEPSTORE__QUEUE__TARGETS__0__TYPE"] = "redis",
            ["BLEEPSTORE__QUEUE__TARGETS__0__URL"] = "redis://127.0.0.1",
            ["BLEEPSTORE__ENCRYPTION__KMS__KEYS__0__ID"] = "documents",
            ["BLEEPSTORE__ENCRYPTION__KMS__KEYS__0__MATERIAL"] = Convert.ToBase64String(new byte[32]),
        };
        var options = ConfigurationLoader.Load(file: null, user, new Dictionary<string, SourcedValue>());
        var tier = new Dictionary<string, string>
        {
            ["BLEEPSTORE__STORAGE__TIERS__0__NAME"] = "cold",
            ["BLEEPSTORE__STORAGE__TIERS__0__BACKEND"] = "local",
            ["BLEEPSTORE__STORAGE__TIERS__0__LOCAL__ROOT_DIR"] = "cold",
        };
        var ofTier = ConfigurationLoader
            .Load(file: null, tier, new Dictionary<string, SourcedValue>())
            .Effective.Where(setting =>
                setting.Key.Split('.') is ["storage", "tiers", _, not ("aws" or "azure" or "gcp"), ..]
            );
        var expected = options
            .Effective.Concat(ofTier)
            .Select(setting =>
                (
                    Key: $"{setting.Key}.".Replace(".0.", "[].", StringComparison.Ordinal).TrimEnd('.'),
                    Default: setting.Origin is null ? setting.Value.Replace(Path.DirectorySeparatorChar, '/') : ""
                )
            )
            .Where(setting => !DependentDefaults.Contains(setting.Key) && !IsOfSink(setting.Key))
            .OrderBy(setting => setting.Key, StringComparer.Ordinal);
        var rows = (await RowsAsync())
            .Where(row => row[0] == "data" || row[0].Contains('.', StringComparison.Ordinal))
            .Select(row => (Key: row[0], Default: row[1]));
        rows.Where(row => !DependentDefaults.Contains(row.Key))
            .OrderBy(row => row.Key, StringComparer.Ordinal)
            .ShouldBe(expected);
    }

    [Fact]
    public async Task The_file_that_the_document_shows_is_accepted()
    {
        var text = await File.ReadAllTextAsync(DocumentPath, TestContext.Current.CancellationToken);
        using var file = new TemporaryFile(text.Split("```yaml")[1].Split("```")[0]);
        var options = ConfigurationLoader.Load(
            file.Path,
            new Dictionary<string, string>(),
            new Dictionary<string, SourcedValue>()
        );
        options.Server.WebsiteDomains.ShouldBe(["website.example.com"]);
        options
            .Auth.Users.Select(user => (user.AccessKey, user.Policies.Length))
            .ShouldBe([("partner", 0), ("reader", 1)]);
        options.Lifecycle.Day.ShouldBe(TimeSpan.FromDays(1));
    }

    /// <summary>Broker-specific keys are documented in docs/reference/event-sinks.md.</summary>
    private static bool IsOfSink(string key) =>
        key.StartsWith("queue.redis.", StringComparison.Ordinal)
        || (
            key.StartsWith("queue.targets[].", StringComparison.Ordinal)
            && key
                is not (
                    "queue.targets[].name"
                    or "queue.targets[].type"
                    or "queue.targets[].accounts"
                    or "queue.targets[].own"
                )
        );

    private static string DocumentPath => Path.Combine(RepositoryPaths.Root, "docs", "reference", "configuration.md");

    private static async Task<List<string[]>> RowsAsync()
    {
        var lines = await File.ReadAllLinesAsync(DocumentPath, TestContext.Current.CancellationToken);
        return
        [
            .. lines
                .Where(line => line.StartsWith("| ", StringComparison.Ordinal))
                .Select(line => line.Trim('|').Split('|').Select(cell => cell.Trim().Trim('`')).ToArray()),
        ];
    }
}
