using BleepStore.Cli.Declarations;
using BleepStore.Configuration;
using BleepStore.Metadata;
using BleepStore.Provisioning.Store.Declarations;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Expiration;
using Microsoft.Extensions.DependencyInjection;
using static BleepStore.Tests.Provisioning.Declarations.DeclaredSite;

namespace BleepStore.Tests.Provisioning.Declarations;

/// <summary>What a plan says about values, risks and the access that stays.</summary>
public sealed class DeclaredPlanTests : IAsyncDisposable
{
    private const string Get = """{"Effect":"Allow","Action":"s3:GetObject","Resource":"arn:aws:s3:::a/b/*"}""";
    private const string All = """{"Effect":"Allow","Action":"s3:*","Resource":["arn:aws:s3:::a/*"]}""";
    private const string Limited =
        """{"Effect":"Allow","Action":"s3:*","Resource":"arn:aws:s3:::a/*","Condition":{"Bool":{"aws:SecureTransport":true}}}""";
    private const string Others = """{"Effect":"Allow","NotAction":"s3:DeleteObject","Resource":"arn:aws:s3:::a/*"}""";
    private const string Deny = """{"Effect":"Deny","Action":"s3:PutObject","Resource":"*"}""";

    private readonly DeclaredSite _site = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _site.DisposeAsync();

    [Theory]
    [InlineData(Get, All, true)]
    [InlineData(All, Get, false)]
    [InlineData(Limited, All, true)]
    [InlineData(All, Limited, false)]
    [InlineData(All, Others, true)]
    [InlineData($"{All},{Deny}", All, true)]
    [InlineData(All, $"{All},{Deny}", false)]
    public void A_policy_widens_access_if_it_gains_an_Allow_or_loses_a_Deny(string before, string after, bool widens) =>
        PolicyWidening.Widens($$"""{"Statement":[{{before}}]}""", $$"""{"Statement":[{{after}}]}""").ShouldBe(widens);

    [Theory]
    [InlineData(0, true, "affects 0 objects; 0 already due")]
    [InlineData(2, false, "affects at least 2 objects; 0 already due")]
    [InlineData(0, false, "affects none of the objects that were counted before the limit; 0 already due")]
    public void A_count_that_stopped_early_says_so(long objects, bool isComplete, string expected) =>
        PlanText
            .Describe(new RuleImpact(objects, NoncurrentVersions: 0, Uploads: 0, Due: 0, isComplete))
            .ShouldBe(expected);

    [Fact]
    public async Task A_dry_run_shows_a_deleting_rule_with_its_values_and_counts_its_objects()
    {
        await _site.StartAsync();
        await _site.ApplyAsync(Bucket("tmp/", "Expiration: {Days: 30}"));
        foreach (var key in (string[])["tmp/a", "b", "c", "c"])
        {
            await _site.Root.S3Async("PUT", "/files/" + key);
        }

        var wider = _site.Write(
            "wider.yaml",
            Bucket("", "Expiration: {Date: '2020-01-01T00:00:00Z'}, NoncurrentVersionExpiration: {NoncurrentDays: 9}")
        );
        var plan = await _site.RunAsync(6, "config", "apply", wider, "--dry-run", "--exit-code");

        plan.ShouldContain("- Expiration.Days: 30\n      + Expiration.Date: ");
        plan.ShouldNotContain("Status");
        plan.ShouldContain("[can delete data]\n      affects 3 objects, 1 noncurrent version; 3 already due\n");
        await _site.RunAsync(2, "config", "apply", wider, "--exit-code");
        await _site.RunAsync(0, "config", "apply", _site.Join("applied.yaml"), "--dry-run", "--exit-code");

        static string Bucket(string prefix, string actions) =>
            $"server: {{buckets: [{{name: files, versioning: true, lifecycle: [{{ID: old, Status: Enabled, Filter: {{Prefix: '{prefix}'}}, {actions}}}]}}]}}";
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_count_that_stops_early_says_so()
    {
        await _site.StartAsync("server: {buckets: [files]}");
        await Parallel.ForAsync(0, 1001, Token, async (number, token) => await _site.Server.Client.PutObjectAsync(
                new()
                {
                    BucketName = "files",
                    Key = $"k{number}",
                    ContentBody = "",
                },
                token
            ));
        var metadata = _site.Server.Services.GetRequiredService<IMetadataStore>();
        var rule = new LifecycleRule
        {
            Id = "all",
            IsEnabled = true,
            Filter = new(),
            HasFilter = true,
            ExpirationDays = 1,
        };

        var impact = await new RuleCounter(
            metadata,
            LifecycleCalendar.Real,
            DateTimeOffset.UnixEpoch,
            budget: 1
        ).CountAsync((await metadata.FindBucketAsync("files", Token))!, rule, Token);

        (impact.Objects, impact.IsComplete).ShouldBe((1000, false));
    }

    [Fact]
    public async Task A_dry_run_marks_wider_access_and_shows_no_secret()
    {
        await _site.StartAsync();
        await _site.ApplyAsync(File(Secret, "AmazonS3ReadOnlyAccess", "false"));

        var plan = await _site.ApplyAsync(File("another-secret", "AmazonS3FullAccess", "true"), "--dry-run");

        plan.ShouldContain("attached_policies: [AmazonS3ReadOnlyAccess] -> [AmazonS3FullAccess] [widens access]");
        plan.ShouldContain("public_read: false -> true [widens access]");
        plan.ShouldContain("would update target far: secret_key\n    secret_key: (hidden) -> (a new secret, hidden)\n");
        var json = await _site.ApplyAsync(File("another-secret", "AmazonS3FullAccess", "true"), "--dry-run", "--json");
        (plan + json).ShouldNotContain("another-secret");
        (plan + json).ShouldNotContain(Secret);

        static string File(string secret, string policy, string isPublic) =>
            $$"""
                auth: {users: [{access_key: ann, secret_key: {{secret}}, account: root, attached_policies: [{{policy}}]}]}
                replication: {targets: [{name: far, url: 'http://127.0.0.1:1', access_key: key, secret_key: {{secret}} }]}
                server: {buckets: [{name: site, public_read: {{isPublic}} }]}
                """;
    }

    [Theory]
    [InlineData("encryption: none", "the bucket no longer encrypts new objects")]
    [InlineData("default_retention: {mode: compliance, years: 10}", "nobody can delete new objects")]
    [InlineData("default_retention: {mode: governance, years: 10}", null)]
    public async Task A_plan_marks_dangerous_changes(string setting, string? danger)
    {
        await _site.StartAsync();
        (await _site.ApplyAsync("server: {buckets: [{name: files, encryption: sse-s3}]}")).ShouldNotContain(
            "dangerous"
        );

        var plan = await _site.ApplyAsync($"server: {{buckets: [{{name: files, {setting}}}]}}", "--dry-run");

        plan.Contains($"[dangerous: {danger}", StringComparison.Ordinal).ShouldBe(danger is not null, plan);
        plan.Contains("changes that are dangerous: bucket files", StringComparison.Ordinal)
            .ShouldBe(danger is not null, plan);
    }

    [Theory]
    [InlineData("\"Effect\": \"Deny\"", "\"Efect\": \"Deny\"", 7)]
    [InlineData("\"Deny\"", "\"Never\"", 7)]
    [InlineData("\"s3:PutObject\"", "\"PutObject\"", 10)]
    [InlineData("\"arn:aws:s3:::files/b\"", "\"files\"", 12)]
    [InlineData("\"Effect\": \"Deny\",", "", 6)]
    public async Task An_error_in_a_policy_names_its_file_and_line(string old, string replacement, int line)
    {
        var policy = """

            {
              "Version": "2012-10-17",
              "Statement": [
                {"Effect": "Allow", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::files/a"},
                {
                  "Effect": "Deny",
                  "Action": [
                    "s3:GetObject",
                    "s3:PutObject"
                  ],
                  "Resource": "arn:aws:s3:::files/b"
                }
              ]
            }
            """.Replace(old, replacement, StringComparison.Ordinal);
        var file = _site.Write("policy.json", policy);
        var indented = policy.Replace("\n", "\n        ", StringComparison.Ordinal);
        const string Entry = "auth:\n  policies:\n    - name: a\n      document:";
        await _site.StartAsync();

        (await ApplyAsync($"{Entry} {file}")).ShouldContain($"(at {file}:{line})");
        (await ApplyAsync($"{Entry}{indented}")).ShouldContain($"(at bad.yaml:{line + 3})");
        (await ApplyAsync($"{Entry} |{indented}")).ShouldContain($"(at bad.yaml:{line + 3})");
        (
            await Should.ThrowAsync<ConfigurationException>(() => _site.StartAsync($"{Entry} {file}"))
        ).Message.ShouldContain($"(at {file}:{line})");

        Task<string> ApplyAsync(string yaml) => _site.RunAsync(2, "config", "apply", _site.Write("bad.yaml", yaml));
    }

    [Theory]
    [InlineData("\n{\"Statement\": [\n{\"Effect\" \"Allow\"}]}", 3)]
    [InlineData(
        "{\"Statement\": {\n\t\"Effect\": \"Allow\", \"Principal\": \"*\", \"Action\": \"s3:*\",\n\t\"Resource\": \"arn:aws:s3:::other\"}}",
        3
    )]
    public async Task An_error_in_a_bucket_policy_names_its_file_and_line(string policy, int line)
    {
        var file = _site.Write("policy.json", policy);

        var error = await Should.ThrowAsync<ConfigurationException>(() =>
            _site.StartAsync($"server: {{buckets: [{{name: files, policy: {file}}}]}}")
        );

        error.Message.ShouldContain($"(at {file}:{line})");
    }

    [Theory]
    [InlineData("server: {buckets: [{name: files, policy: FILE}]}", "(at FILE:3)")]
    [InlineData("auth: {policies: [{name: read, document: FILE}]}", "(at FILE:3)")]
    [InlineData("auth: {roles: [{name: app, trust_policy: FILE}]}", "(at FILE:3)")]
    [InlineData("server: {buckets: [{name: files, cors: FILE}]}", "(at line 3 of the document)")]
    [InlineData("auth: {groups: [{name: staff, buckets: FILE}]}", "(at line 3 of the document)")]
    [InlineData("auth: {roles: [{name: app, tags: FILE}]}", "(at line 3 of the document)")]
    public async Task A_JSON_syntax_error_names_only_the_line_that_an_editor_shows(string entry, string place)
    {
        var file = _site.Write("document.json", "\n{\n\"a\" \"b\"}");
        var yaml = entry.Replace("FILE", file, StringComparison.Ordinal);

        var error = await Should.ThrowAsync<ConfigurationException>(() => _site.StartAsync(yaml));

        error.Message.ShouldContain($"Expected a ':'. {place.Replace("FILE", file, StringComparison.Ordinal)}");
        error.Message.ShouldNotContain("LineNumber");
    }

    [Theory]
    [InlineData(
        "server: {buckets: [{name: files, policy: FILE}]}",
        """ "s3:GetObject", "Resource": "arn:aws:s3:::files/*" """
    )]
    [InlineData("auth: {roles: [{name: app, trust_policy: FILE}]}", """ "sts:AssumeRole" """)]
    public async Task An_unknown_principal_names_the_policy_file_and_its_line(string entry, string action)
    {
        var policy = """
            {"Version": "2012-10-17", "Statement": [{
              "Effect": "Allow", "Action": ACTION,
              "Principal": {"AWS": [
                "arn:aws:iam::${root_account}:root",
                "arn:aws:iam::${root_account}:user/nobody"]}}]}
            """.Replace("ACTION", action, StringComparison.Ordinal);
        var file = _site.Write("policy.json", policy);
        var yaml = entry.Replace("FILE", file, StringComparison.Ordinal);
        await _site.StartAsync();

        var applied = await _site.RunAsync(2, "config", "apply", _site.Write("bad.yaml", yaml));
        var started = await Should.ThrowAsync<ConfigurationException>(() => _site.StartAsync(yaml));

        applied.ShouldContain($"user/nobody (at {file}:5)");
        started.Message.ShouldContain($"user/nobody (at {file}:5)");
    }

    [Fact]
    public async Task A_plan_lists_the_dropped_access_that_stays_until_it_ends()
    {
        const string Policy =
            "{Statement: [{Effect: Allow, Principal: '*', Action: 's3:ListBucket', Resource: 'arn:aws:s3:::open'}]}";
        await _site.StartAsync();
        await _site.ApplyAsync(
            $"auth: {{groups: [{{name: staff}}], users: [{User("leaked", "id: app")}]}}\n"
                + $"server: {{buckets: [{{name: site, public_read: true}}, {{name: open, policy: {Policy}}}]}}"
        );
        var users = $"auth: {{users: [{User("fresh", "id: app")}]}}\n";

        var plan = await _site.ApplyAsync(users + "server: {buckets: [site]}", "--dry-run");

        plan.ShouldContain("The access key leaked of user app stays in force");
        plan.ShouldContain("The group staff stays in force");
        plan.ShouldContain("The bucket site stays public");
        plan.ShouldContain(
            "The policy setting of bucket open stays in force, although the file does not have it. To end it, apply this file with --prune-own."
        );
        await _site.ApplyAsync(
            users + "server: {buckets: [{name: site, public_read: false}, {name: open, policy: none}]}",
            "--prune"
        );
        (await _site.ApplyAsync(users)).ShouldNotContain("stays");
        (await _site.RunAsync(0, "bucket", "show", "site")).ShouldContain("config apply");
    }

    [Fact]
    public async Task A_user_without_an_account_is_announced_as_a_tenant_once()
    {
        var yaml = $"auth: {{users: [{{access_key: eve, secret_key: {Secret}}}, {User("ann")}]}}";
        await _site.StartAsync();

        (await _site.ApplyAsync(yaml, "--dry-run")).ShouldContain(
            "The entry eve in auth.users has no 'account: root', so it becomes a separate account"
        );
        (await _site.ApplyAsync(yaml)).Split("separate account").Length.ShouldBe(2);
        (await _site.ApplyAsync(yaml)).ShouldNotContain("separate account");
    }
}
