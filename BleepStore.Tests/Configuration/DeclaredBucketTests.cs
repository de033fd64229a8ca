using System.Net;
using Amazon.S3;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.Provisioning.Store.Declarations;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.Tests.EndToEnd.Documentation;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Configuration;

/// <summary><c>server.buckets</c> creates buckets and keeps their declared settings in force.</summary>
public sealed class DeclaredBucketTests(TestServerFixture fixture) : IClassFixture<TestServerFixture>
{
    private readonly List<string> _warnings = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private AmazonS3Client S3 => fixture.Server.Client;

    private IMetadataStore Metadata => fixture.Server.Services.GetRequiredService<IMetadataStore>();

    [Fact]
    public async Task The_documented_example_is_applied_once_even_by_concurrent_servers()
    {
        var page = Guide.ReadSection("reference/declarations.md", "Bucket setup");
        var options = Load(page.Split("```yaml")[1].Split("```")[0]);

        await Task.WhenAll(Enumerable.Range(0, 3).Select(_ => Task.Run(() => SeedAsync(options), Token)));

        await S3.PutObjectAsync(
            new()
            {
                BucketName = "website",
                Key = "index.html",
                ContentBody = "hello",
            },
            Token
        );
        var anonymous = fixture.Server.CreateHttpClient();
        (await anonymous.GetStringAsync("/website/index.html", Token)).ShouldBe("hello");
        (await anonymous.GetAsync("/website", Token)).StatusCode.ShouldBe(HttpStatusCode.Forbidden);
        (await S3.GetCORSConfigurationAsync("website", Token))
            .Configuration.Rules.ShouldHaveSingleItem()
            .AllowedMethods.ShouldBe(["GET", "HEAD"]);
        (await S3.GetBucketVersioningAsync("uploads", Token)).VersioningConfig.Status.ShouldBe(VersionStatus.Enabled);
        (await S3.GetLifecycleConfigurationAsync("uploads", Token))
            .Configuration.Rules.Select(rule => rule.Id)
            .ShouldBe(["old-versions", "rule-2"]);
        BucketQuota.Of(await FindAsync("uploads")).ShouldBe(new BucketQuota(100L << 30, 1_000_000));
        (await FindAsync("audit")).DefaultRetention.ShouldBe(
            new DefaultRetention(RetentionMode.Governance, Days: 30, Years: 0)
        );
        (await S3.GetBucketPolicyAsync("audit", Token)).Policy.ShouldContain("aws:SecureTransport");

        string[] names = ["scratch", "website", "uploads", "audit"];
        var before = await Task.WhenAll(names.Select(FindAsync));
        await SeedAsync(Load(page.Split("```yaml")[1].Split("```")[0]));
        (await Task.WhenAll(names.Select(FindAsync)))
            .Zip(before)
            .ShouldAllBe(pair => ReferenceEquals(pair.First, pair.Second), "a restart writes nothing");
        _warnings.ShouldBeEmpty();
    }

    [Fact]
    public async Task A_restart_restores_declared_settings_and_keeps_protections()
    {
        await SeedAsync(
            "{name: drift, public_read: true, quota: {max_objects: 5}, cors: [{AllowedMethods: [GET], AllowedOrigins: ['*']}]}"
        );
        await S3.DeleteBucketPolicyAsync("drift", Token);
        await S3.PutBucketVersioningAsync(
            new()
            {
                BucketName = "drift",
                VersioningConfig = new() { Status = VersionStatus.Enabled },
            },
            Token
        );

        await SeedAsync("{name: drift, public_read: true}");
        (await FindAsync("drift")).Configurations.Keys.ShouldBe(["policy", "quota"]);
        (await FindAsync("drift")).Versioning.ShouldBe(VersioningState.Enabled);

        await SeedAsync("{name: drift, public_read: false, versioning: false, cors: none, quota: {max_bytes: none}}");
        (await FindAsync("drift")).Configurations.ShouldBeEmpty();
        (await FindAsync("drift")).Versioning.ShouldBe(VersioningState.Suspended);
    }

    [Theory]
    [InlineData("shorter", "default_retention: {mode: compliance, days: 365}", 1, 1)]
    [InlineData("softer", "default_retention: {mode: governance, years: 5}", 1, 1)]
    [InlineData("unlocked", "object_lock: false", 1, 1)]
    [InlineData("unversioned", "versioning: false", 1, 1)]
    [InlineData("unspecified", "object_lock: true", 1, 0)]
    [InlineData("longer", "default_retention: {mode: compliance, years: 2}", 2, 0)]
    public async Task Object_lock_is_never_weakened(string name, string setting, int years, int warnings)
    {
        await S3.PutBucketAsync(name, Token);
        await SeedAsync($"{{name: {name}, default_retention: {{mode: compliance, years: 1}}}}");

        await SeedAsync($"{{name: {name}, {setting}}}");

        var bucket = await FindAsync(name);
        (bucket.ObjectLockEnabled, bucket.Versioning, bucket.DefaultRetention).ShouldBe(
            (true, VersioningState.Enabled, new DefaultRetention(RetentionMode.Compliance, 0, years))
        );
        _warnings.Count.ShouldBe(warnings);
    }

    [Fact]
    public async Task A_public_access_block_keeps_a_bucket_private()
    {
        await S3.PutBucketAsync("blocked", Token);
        await S3.PutPublicAccessBlockAsync(
            new()
            {
                BucketName = "blocked",
                PublicAccessBlockConfiguration = new() { BlockPublicPolicy = true },
            },
            Token
        );

        await SeedAsync("{name: blocked, public_read: true}");

        (await FindAsync("blocked")).Configurations.ContainsKey("policy").ShouldBeFalse();
        _warnings.ShouldHaveSingleItem().ShouldContain("public access block");
    }

    [Fact]
    public async Task A_policy_needs_its_users_when_it_is_applied_but_not_at_later_startups()
    {
        var client = new QueryClient(fixture.Server);
        var arn = (await client.IamAsync("CreateUser", ("UserName", "reader"))).Ok()["Arn"];
        await SeedAsync(Entry("shared"));
        var stored = (await FindAsync("shared")).Configurations["policy"];
        (await client.IamAsync("DeleteUser", ("UserName", "reader"))).Ok();

        await SeedAsync(Entry("shared"));
        (await Should.ThrowAsync<ConfigurationException>(() => SeedAsync(Entry("too-late")))).Message.ShouldContain(
            "the policy setting of bucket too-late"
        );
        (await client.IamAsync("CreateUser", ("UserName", "reader"))).Ok();
        await SeedAsync(Entry("shared"));

        (await FindAsync("shared")).Configurations["policy"].ShouldBe(stored);

        string Entry(string name) =>
            $"{{name: {name}, policy: {{Statement: [{{Effect: Allow, Principal: {{AWS: '{arn}'}}, Action: 's3:*', Resource: 'arn:aws:s3:::{name}/*'}}]}}}}";
    }

    [Fact]
    public async Task A_bucket_of_another_account_gets_only_its_quota()
    {
        using var directory = new TemporaryDirectory();
        await using (
            var first = await TestServer.StartAsync(options =>
                options.AddUser("ann", "ann-secret").DataDirectory = directory.Path
            )
        )
        {
            await first.CreateClient("ann", "ann-secret").PutBucketAsync("private", Token);
        }

        await using var server = await TestServer.StartAsync(options =>
            options
                .AddUser("ann", "ann-secret")
                .Set("server.buckets.0.name", "private")
                .Set("server.buckets.0.public_read", "true")
                .Set("server.buckets.0.quota.max_bytes", "1KB")
                .DataDirectory = directory.Path
        );

        (
            await server.Services.GetRequiredService<IMetadataStore>().FindBucketAsync("private", Token)
        )!.Configurations.Keys.ShouldBe(["quota"]);
        server.Log.Lines.ShouldContain(line =>
            line.Contains("the bucket belongs to account ann", StringComparison.Ordinal)
        );
    }

    [Fact]
    public void Rules_can_be_yaml_json_xml_or_a_file()
    {
        const string Json =
            """{"Rules": [{"Status": "Enabled", "Filter": {"And": {"Prefix": "a", "Tags": [{"Key": "k", "Value": "v"}]}}, "Expiration": {"Days": 7}}]}""";
        const string Xml =
            "<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter><And><Prefix>a</Prefix><Tag><Key>k</Key><Value>v</Value></Tag></And></Filter>"
            + "<Expiration><Days>7</Days></Expiration></Rule></LifecycleConfiguration>";
        using var file = new TemporaryFile($"\uFEFF{Json}\r\n");

        var stored = new[] { Json, $"'{Json}'", $"'{Xml}'", $"'{file.Path}'" }.Select(value =>
            Load($"server: {{buckets: [{{name: logs, lifecycle: {value}}}]}}")
                .Server.DeclaredBuckets[0]
                .Settings.Configurations["lifecycle"]
        );

        stored
            .Distinct(StringComparer.Ordinal)
            .ShouldHaveSingleItem()!
            .ShouldContain("<Tag><Key>k</Key><Value>v</Value></Tag>");
    }

    [Theory]
    [InlineData(
        "versioning: maybe",
        "server.buckets.0.versioning = maybe (some.yaml:1): must be true or false (bucket photos)."
    )]
    [InlineData("versionning: true", "did you mean server.buckets[].versioning?")]
    [InlineData("versioning: false, object_lock: true", "the versioning setting of bucket photos must not be false")]
    [InlineData(
        "default_retention: {mode: compliance}",
        "the default_retention setting of bucket photos needs a mode and either days or years."
    )]
    [InlineData("quota: {max_bytes: -1}", "or none (bucket photos).")]
    [InlineData("quota: 5GB", "server.buckets.0.quota (some.yaml:1) is a section")]
    [InlineData(
        "public_read: true, policy: none",
        "the public_read setting of bucket photos cannot be combined with policy."
    )]
    [InlineData(
        "policy: absent.json",
        "the policy setting of bucket photos must be a document, the path to a file, or none."
    )]
    [InlineData(
        "policy: {Statement: [{Effect: Allow, Principal: '*', Action: 's3:*', Resource: 'arn:aws:s3:::other/*'}]}",
        "bucket photos is invalid. Policy has invalid resource"
    )]
    [InlineData("policy: {Statement: [{Effect: [Deny]}]}", "Effect must be a string, but is [\"Deny\"].")]
    [InlineData("policy: '{broken'", "is an invalid start of a property name")]
    [InlineData("cors: '{broken'", "the cors setting of bucket photos is invalid.")]
    [InlineData("cors: []", "It has no rules.")]
    [InlineData("cors: [{AllowedOrigin: ['*']}]", "AllowedOrigin is not a known field; did you mean AllowedOrigins?")]
    [InlineData("cors: [{AllowedOrigins: ['*'], AllowedMethods: [PATCH]}]", "Rule 1: Found unsupported HTTP method")]
    [InlineData(
        "lifecycle: [{Status: Enabled, Expiration: {Days: 1}}]",
        "the lifecycle setting of bucket photos is invalid. Rule 1: LifecycleConfiguration/Rule is missing Filter"
    )]
    [InlineData("lifecycle: [{Status: Enabled, Filter: logs/, Expiration: {Days: 1}}]", "Filter must be an object")]
    [InlineData(
        "lifecycle: [{Status: Enabled, Filter: {Prefix: {Key: a}}, Expiration: {Days: 1}}]",
        "Rules[1]/Filter/Prefix must be a single value, but is an object."
    )]
    [InlineData("lifecycle: [{Status: Enabled, Filter: {Prefix: ~}, Expiration: {Days: 1}}]", "Prefix has no value.")]
    [InlineData(
        "lifecycle: [{Status: Enabled, Filter: {Prefix: {}}, Expiration: {Days: 1}}]",
        "Prefix must be a single value"
    )]
    [InlineData("lifecycle: [{Status: Enabled, Filter: {Prefix: !tmp }, Expiration: {Days: 1}}]", "is a tag in YAML")]
    [InlineData(
        "lifecycle: [{Status: Enabled, Filter: {}, Expiration: {Days: 30d}}]",
        "Rule/Expiration/Days must be an integer, but is '30d'."
    )]
    [InlineData(
        "lifecycle: [{Status: Enabled, Filter: {}, Expiration: {Days: 0}}]",
        "'Days' for Expiration action must be a positive integer, but is '0'."
    )]
    [InlineData("lifecycle: [{Status: Enabled, Filter: {}, Expiration: {Date: 03/04/2030}}]", "but is '03/04/2030'.")]
    [InlineData(
        "lifecycle: {Rules: [{Status: Enabled, Filter: {}, Expiration: {Days: 1}}], Prefix: tmp/}",
        "LifecycleConfiguration must not contain Prefix"
    )]
    [InlineData(
        "lifecycle: '<LifecycleConfiguration><Rule><Status>Enabled</Status><Filter>tmp/</Filter></Rule></LifecycleConfiguration>'",
        "the text 'tmp/'"
    )]
    [InlineData("lifecycle: '<Disabled><Rule/></Disabled>'", "Disabled is the wrong root element")]
    [InlineData("lifecycle: none, Lifecycle: []", "is given twice")]
    [InlineData(
        "cors: {CORSRules: [{AllowedOrigins: ['*'], AllowedMethods: [GET]}], CORSRulez: []}",
        "CORSRulez is not a known field"
    )]
    [InlineData("lifecycle: &loop [*loop]", "server.buckets.0.lifecycle is nested too deeply")]
    [InlineData("versioning: true}, {name: photos", "duplicates an earlier bucket.")]
    [InlineData("versioning: true}, {versioning: true", "server.buckets.1.name (some.yaml:1): must be set.")]
    public void An_invalid_setting_fails_startup(string setting, string expected) =>
        Should
            .Throw<ConfigurationException>(() => Load($"server: {{buckets: [{{name: photos, {setting}}}]}}"))
            .Lines.ShouldHaveSingleItem()
            .ShouldContain(expected);

    [Theory]
    [InlineData(
        "aws",
        """{"TransitionDefaultMinimumObjectSize": "varies_by_storage_class", "Rules": [{"Status": "Enabled", "Prefix": "", "Expiration": {"Days": 7}}]}""",
        "varies_by"
    )]
    [InlineData(
        "minio",
        """{"Rules": [{"Expiration": {"Days": 7}, "ID": "week", "Status": "Enabled"}]}""",
        "<Days>7</Days>"
    )]
    [InlineData(
        "minio",
        """{"Rules": [{"DelMarkerExpiration": {"Days": 3}, "Status": "Enabled"}]}""",
        "<DelMarkerExpiration>"
    )]
    public void Exported_lifecycle_rules_are_accepted(string mode, string json, string stored) =>
        Load($"server: {{compatibility: {mode}, buckets: [{{name: logs, lifecycle: '{json}'}}]}}")
            .Server.DeclaredBuckets[0]
            .Settings.Configurations["lifecycle"]!.ShouldContain(stored);

    [Fact]
    public async Task The_admin_API_shows_declared_settings()
    {
        const string AdminToken = "token-of-sixteen-characters";
        await using var server = await TestServer.StartAsync(options =>
            options
                .Set("server.admin_port", "0")
                .Set("server.admin_token", AdminToken)
                .Set("server.buckets.0.name", "photos")
                .Set("server.buckets.0.versioning", "true")
        );
        using var client = new HttpClient
        {
            BaseAddress = server.AdminEndpoint,
            DefaultRequestHeaders = { Authorization = new("Bearer", AdminToken) },
        };

        var settings = System.Text.Json.Nodes.JsonNode.Parse(await client.GetStringAsync("/admin/config", Token))![
            "settings"
        ]!;

        settings["server.buckets.0.versioning"]!["value"]!.GetValue<string>().ShouldBe("true");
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

    private Task SeedAsync(string entry) => SeedAsync(Load($"server: {{buckets: [{entry}]}}"));

    private async Task SeedAsync(BleepStoreOptions options)
    {
        var rootKey = fixture.Server.Services.GetRequiredService<RootKey>();
        var scope = new DeclarationScope(
            Metadata,
            rootKey,
            options,
            fixture.Server.AccessKey,
            new(Metadata, new("home"), () => null, TimeProvider.System),
            TimeProvider.System
        );
        var report = await new DeclarationApplier(scope).ApplyAsync(Token);
        lock (_warnings)
        {
            _warnings.AddRange(report!.Skipped.Select(skipped => skipped.Reason));
        }
    }

    private async Task<BucketRecord> FindAsync(string name) =>
        (await Metadata.FindBucketAsync(name, Token)).ShouldNotBeNull();
}
