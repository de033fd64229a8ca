using System.IO.Compression;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using BleepStore.Api.CommandLine;
using BleepStore.Events;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Sqlite;
using BleepStore.Tests.Faults.Crash;
using BleepStore.Tests.Metadata;
using BleepStore.Tests.Metadata.Servers;
using BleepStore.Tests.Support.Repository;
using BleepStore.Tests.Support.Servers;
using Npgsql;

namespace BleepStore.Tests.EndToEnd.Formats;

/// <summary>A temporary copy of data that an earlier release wrote, with the responses that <c>make.py</c> recorded for it.</summary>
internal sealed class FormatFixture : IDisposable
{
    private const string Folder = "BleepStore.Tests/EndToEnd/Formats/";

    private readonly TemporaryDirectory _directory = new();
    private readonly List<ExpectedResponse> _expected;

    public FormatFixture(string name)
    {
        var path = RepositoryFiles.Absolute(Folder + name);
        ZipFile.ExtractToDirectory(path + ".zip", _directory.Path);
        RestoreHardLinks();

        // A server remembers its disks by absolute path, and would use the directory in which make.py ran.
        foreach (var list in Directory.GetFiles(_directory.Path, "disks.json", SearchOption.AllDirectories))
        {
            var disks = Regex.Replace(
                File.ReadAllText(list),
                "/tmp/tmp\\w+",
                _directory.Path.Replace('\\', '/'),
                RegexOptions.None,
                TestTimeout.Limit
            );
            File.WriteAllText(list, disks);
        }

        _expected = JsonSerializer.Deserialize<List<ExpectedResponse>>(
            File.ReadAllText(path + ".json"),
            JsonSerializerOptions.Web
        )!;
        _expected.ShouldNotBeEmpty();
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    /// <summary>Lists the fixtures in the folders named <paramref name="prefix"/> plus a format number.</summary>
    public static TheoryData<string> List(string prefix) =>
        [
            .. RepositoryFiles
                .Find(".zip", Folder)
                .Select(path => RepositoryFiles.Relative(path)[Folder.Length..^4])
                .Where(name =>
                    name.StartsWith(prefix, StringComparison.Ordinal) && char.IsAsciiDigit(name[prefix.Length])
                )
                .Order(StringComparer.Ordinal),
        ];

    /// <summary>Runs a CLI command, which must succeed.</summary>
    public static Task RunAsync(Dictionary<string, string?> settings, params string[] arguments) =>
        RunAsync(ExitCodes.Success, settings, arguments);

    /// <summary>Runs a CLI command and checks its exit code. Returns its output.</summary>
    public static async Task<string> RunAsync(
        int expectedExitCode,
        Dictionary<string, string?> settings,
        params string[] arguments
    )
    {
        await using var output = new StringWriter();
        await using var errors = new StringWriter();
        var exitCode = await CommandLineApp.RunAsync(
            arguments,
            settings.ToDictionary(pair => pair.Key, pair => pair.Value!),
            output,
            errors
        );
        exitCode.ShouldBe(expectedExitCode, output.ToString() + errors);
        return output.ToString();
    }

    /// <summary>Starts a server in the test process, because a process start costs more than most of these tests.</summary>
    public static Task<TestServer> StartAsync(
        Dictionary<string, string?> settings,
        Action<TestServerOptions>? configure = null
    ) =>
        TestServer.StartAsync(options =>
        {
            options.HasOwnStore = true;
            foreach (var (name, value) in settings.Where(setting => setting.Value is not null))
            {
                options.Variables[name] = value!;
            }

            configure?.Invoke(options);
        });

    /// <summary>Verifies the records that the S3 API does not expose, then closes the store.</summary>
    public static async Task VerifyRecordsAsync(IMetadataStore opened, bool hasEvents)
    {
        await using var store = opened;
        var account = (await store.ListCredentialsAsync(null, 10, Token))[0].AccountId;
        foreach (
            var (kind, name) in new[]
            {
                (IdentityKind.User, "alice"),
                (IdentityKind.Group, "writers"),
                (IdentityKind.Role, "reader"),
                (IdentityKind.Policy, "everything"),
            }
        )
        {
            (await store.FindIdentityAsync(account, kind, name, Token)).ShouldNotBeNull(name);
        }

        (await store.ListStoreKeysAsync(Token)).ShouldNotBeEmpty();
        if (hasEvents)
        {
            var pending = await store.ReadOutboxAsync(0, 100, Token);
            var letters = await store.ListDeadLettersAsync(after: null, 1000, Token);
            (await store.CountEventsAsync(Token)).ShouldBe(new OutboxCounters(pending.Length, letters.Length));
            pending.ShouldContain(row => row.Intent.Type == EventTypes.ObjectCreated && row.Target == "queue");
            letters.ShouldContain(letter =>
                letter.Event.Bucket == "plain"
                && letter.Event.Intent.Name == "s3:ObjectCreated:Put"
                && letter.Reason.Length > 0
            );
        }
    }

    /// <summary>Loads the fixture's PostgreSQL dump into a new schema, and returns its location.</summary>
    public async Task<(string ConnectionString, string Schema)> RestoreDumpAsync()
    {
        var (connectionString, schema) = (
            (await SharedServers.GetPostgresAsync()).ConnectionString,
            SharedEngines.NewName("format")
        );
        var dump = await File.ReadAllTextAsync(Join("dump.sql"), Token);
        await using var database = NpgsqlDataSource.Create(connectionString);
        await using var restore = database.CreateCommand(
            dump.Replace("format_fixture", schema, StringComparison.Ordinal)
        );
        await restore.ExecuteNonQueryAsync(Token);
        return (connectionString, schema);
    }

    public string Join(params ReadOnlySpan<string> parts) => _directory.Join(parts);

    /// <summary>Returns the environment variables for the store in the fixture's root or in a subfolder.</summary>
    public Dictionary<string, string?> GetSettings(string folder = "") =>
        new()
        {
            ["BLEEPSTORE__METADATA__SQLITE__PATH"] = Join(folder, "metadata", "metadata.db"),
            ["BLEEPSTORE__STORAGE__LOCAL__ROOT_DIR"] = Join(folder, "objects"),
            ["BLEEPSTORE__ENCRYPTION__ALLOW_CUSTOMER_KEYS_OVER_HTTP"] = "true",

            // CLI commands must open this store instead of contacting a server on the default port.
            ["BLEEPSTORE__SERVER__ADMIN_PORT"] = "off",

            // The fixture's incomplete upload must not expire as the fixture ages.
            ["BLEEPSTORE__LIMITS__UPLOAD_LEASE"] = "0",

            // An aged fixture's scrub is due at once, and would conflict with those that tests start.
            ["BLEEPSTORE__SCRUB__INTERVAL"] = "0",
        };

    /// <summary>Returns the environment variables for a pool of six disks.</summary>
    public Dictionary<string, string?> GetPoolSettings()
    {
        var settings = GetSettings();
        settings["BLEEPSTORE__STORAGE__DISKS"] = string.Join(
            ',',
            Enumerable.Range(1, 6).Select(number => Join($"d{number}"))
        );
        settings.Remove("BLEEPSTORE__STORAGE__LOCAL__ROOT_DIR");
        return settings;
    }

    /// <summary>Returns the settings plus those of the fixture's local tier.</summary>
    public Dictionary<string, string?> AddTier(Dictionary<string, string?> settings) =>
        new(settings)
        {
            ["BLEEPSTORE__STORAGE__TIERS__0__NAME"] = "cold",
            ["BLEEPSTORE__STORAGE__TIERS__0__CLASSES"] = "STANDARD_IA,GLACIER",
            ["BLEEPSTORE__STORAGE__TIERS__0__BACKEND"] = "local",
            ["BLEEPSTORE__STORAGE__TIERS__0__LOCAL__ROOT_DIR"] = Join("tier"),
        };

    public SqliteMetadataStore OpenSqlite() =>
        new(new SqliteMetadataOptions { Path = Join("metadata"), IsReadOnly = true });

    /// <summary>Verifies the store before, during and after its first start with this release. <c>--release</c> adds a second start.</summary>
    public async Task VerifyUpgradeAsync(
        Dictionary<string, string?> settings,
        Action<TestServerOptions>? configure = null
    )
    {
        await RunAsync(settings, "check", "--deep", "--tiers");
        for (var start = 0; start < RunLength.Of(usual: 1, release: 2); start++)
        {
            await using var server = await StartAsync(settings, configure);
            await VerifyAsync(server.Endpoint);
            await server.StopAsync(Token);
        }

        await RunAsync(settings, "check", "--deep", "--tiers");
    }

    /// <summary>Verifies that the server returns the recorded responses, accepts writes and is healthy.</summary>
    public async Task VerifyAsync(Uri server)
    {
        // A cluster node is degraded until it has heard from its peers and checked its replicas.
        using var http = new HttpClient();
        await TestTimeout.UntilAsync(async () =>
        {
            using var health = JsonDocument.Parse(await http.GetStringAsync(new Uri(server, "/health"), Token));
            return health.RootElement.GetProperty("status").GetString() == "ok";
        });

        using var client = new CrashClient { Endpoint = server, Name = "plain" };
        (await client.PutAsync("new", new byte[9000], Token)).Expect(HttpStatusCode.OK);
        (await client.DeleteAsync("new", Token)).Expect(HttpStatusCode.NoContent);
        await VerifyResponsesAsync(server);
    }

    public async Task VerifyResponsesAsync(Uri server)
    {
        using var client = new CrashClient { Endpoint = server, Name = "plain" };
        foreach (var expected in _expected)
        {
            await VerifyResponseAsync(client, expected);
        }
    }

    public void Dispose() => _directory.Dispose();

    private static async Task VerifyResponseAsync(CrashClient client, ExpectedResponse expected)
    {
        var headers = expected
            .Headers.Select(header => (Name: header.Key.ToLowerInvariant(), header.Value))
            .OrderBy(header => header.Name, StringComparer.Ordinal);
        var actual = (await client.SendAsync("GET", expected.Path, [], Token, [.. headers])).Expect(HttpStatusCode.OK);
        foreach (var fragment in expected.Contains)
        {
            Encoding.UTF8.GetString(actual.Body).ShouldContain(fragment, customMessage: expected.Path);
        }

        if (expected.Sha256 is not null)
        {
            (actual.Body.Length, Convert.ToHexStringLower(SHA256.HashData(actual.Body)), actual.ETag).ShouldBe(
                (expected.Length, expected.Sha256, expected.ETag),
                expected.Path
            );
            actual.Headers["Content-Type"].ShouldBe(expected.Type, expected.Path);
            foreach (var (name, value) in expected.Metadata!)
            {
                actual.Headers[name].ShouldBe(value, expected.Path);
            }
        }
    }

    private void RestoreHardLinks()
    {
        var list = Join("hard-links.json");
        foreach (
            var (link, target) in File.Exists(list)
                ? JsonSerializer.Deserialize<Dictionary<string, string>>(File.ReadAllText(list))!
                : []
        )
        {
            Directory.CreateDirectory(Path.GetDirectoryName(Join(link))!);
            if (OperatingSystem.IsLinux())
            {
                LinuxCalls.Link(Join(target), Join(link)).ShouldBe(0);
            }
            else
            {
                File.Copy(Join(target), Join(link));
            }
        }
    }

    /// <summary>A recorded response: an object's digest and headers, or fragments of a document.</summary>
    private sealed record ExpectedResponse(
        string Path,
        Dictionary<string, string> Headers,
        string[] Contains,
        string? Sha256,
        int Length,
        string? ETag,
        string? Type,
        Dictionary<string, string>? Metadata
    );
}
