using BleepStore.Configuration;
using BleepStore.Configuration.Declarations;
using BleepStore.Configuration.Sources;

namespace BleepStore.Tests.Configuration;

/// <summary>Empty variables, merge keys and the short forms of policies.</summary>
public sealed class FileFormTests
{
    private const string User = "access_key: ann, secret_key: ann-secret-key, account: root";
    private const string Policy =
        "{Version: 2012-10-17, Statement: [{Effect: Allow, Action: 's3:GetObject', Resource: 'arn:aws:s3:::a/${aws:username}'}]}";
    private const string Expires = "Status: Enabled, Expiration: {Days: 1}";
    private const string Xml =
        "<LifecycleConfiguration><Rule><Status>Enabled</Status><Expiration><Days>1</Days></Expiration>";

    private static readonly Dictionary<string, string> Variables = new() { ["EMPTY"] = "", ["SET"] = "tmp/" };

    [Theory]
    [InlineData("lifecycle", "[{" + Expires + ", Filter: {Prefix: ${EMPTY}}}]")]
    [InlineData("lifecycle", "[{" + Expires + ", Prefix: $EMPTY}]")]
    [InlineData("lifecycle", "[{" + Expires + ", Filter: {And: {Prefix: 'tmp/${EMPTY}', ObjectSizeLessThan: 5}}}]")]
    [InlineData("lifecycle", "[{" + Expires + ", Filter: {Tag: {Key: a, Value: '${UNSET:-${EMPTY}}'}}}]")]
    [InlineData("lifecycle", "[{" + Expires + ", Filter: {Prefix: '${EMPTY-tmp/}'}}]")]
    [InlineData("lifecycle", "[{" + Expires + ", Filter: {Prefix: '${EMPTY:+tmp/}'}}]")]
    [InlineData(
        "lifecycle",
        """'[{"Status": "Enabled", "Expiration": {"Days": 1}, "Filter": {"Prefix": "${EMPTY}"}}]'"""
    )]
    [InlineData("lifecycle", """'[{"Status": "Enabled", "Expiration": {"Days": 1}, "Filter": {${EMPTY}}}]'""")]
    [InlineData("lifecycle", "'" + Xml + "<Filter><Prefix>${EMPTY}</Prefix></Filter></Rule></LifecycleConfiguration>'")]
    [InlineData("cors", "[{AllowedMethods: [GET], AllowedOrigins: ['https://*${EMPTY}']}]")]
    public void Startup_skips_a_bucket_setting_that_an_empty_variable_widens_and_apply_rejects_it(
        string setting,
        string value
    )
    {
        using var file = new TemporaryFile(
            $"server: {{buckets: [{{name: files, versioning: true, {setting}: {value} }}]}}"
        );

        var options = Load(file);

        var bucket = options.Server.DeclaredBuckets.ShouldHaveSingleItem();
        (
            bucket.Settings.Configurations.Count,
            bucket.Replication,
            bucket.RemovesReplication,
            bucket.Settings.Versioning
        ).ShouldBe((0, null, false, true));
        bucket.Skipped.ShouldHaveSingleItem().Key.ShouldBe(setting);
        options.KeyWarnings.ShouldHaveSingleItem().ShouldContain("EMPTY is empty");
        Should
            .Throw<ConfigurationException>(() => DeclarationFile.Read(file.Path, Variables))
            .Message.ShouldContain("${EMPTY:-}");
    }

    [Theory]
    [InlineData("replication", "[{Status: Enabled, Prefix: '${EMPTY}', Destination: {Bucket: 'arn:aws:s3:::copy'}}]")]
    [InlineData(
        "notifications",
        "{QueueConfigurations: [{Filter: {Key: {FilterRules: [{Name: suffix, Value: '${EMPTY}'}]}}}]}"
    )]
    public void Startup_and_apply_reject_such_a_setting_if_skipping_it_would_lose_copies_or_events(
        string setting,
        string value
    )
    {
        using var file = new TemporaryFile(
            $"server: {{buckets: [{{name: files, versioning: true, {setting}: {value} }}]}}"
        );

        Should.Throw<ConfigurationException>(() => Load(file)).Message.ShouldContain("${EMPTY:-}");
        Should
            .Throw<ConfigurationException>(() => DeclarationFile.Read(file.Path, Variables))
            .Message.ShouldContain("${EMPTY:-}");
    }

    [Theory]
    [InlineData("Filter: {Prefix: '${EMPTY:-}'}")]
    [InlineData("Filter: {Prefix: '${UNSET:-}'}")]
    [InlineData("Filter: {Prefix: '${SET}'}, ID: 'rule${EMPTY}'")]
    public void An_explicit_default_or_an_empty_variable_outside_the_filter_is_accepted(string fields)
    {
        using var file = new TemporaryFile(
            $"server: {{buckets: [{{name: files, lifecycle: [{{{Expires}, {fields} }}]}}]}}"
        );

        Load(file).Server.DeclaredBuckets[0].Settings.Configurations.Keys.ShouldBe(["lifecycle"]);
        DeclarationFile.Read(file.Path, Variables).Settings.Length.ShouldBe(2);
    }

    [Theory]
    [InlineData(
        "replication: {targets: [{name: a, url: 'https://a', access_key: ann, secret_key: ann-secret-key, bucket: '${EMPTY}'}]}",
        true
    )]
    [InlineData("auth: {groups: [{name: staff, account: '${EMPTY}'}]}", true)]
    [InlineData(
        "auth: {ldap: {servers: 'ldaps://a', bind_dn: cn=a, bind_password: b, user_base_dn: dc=a, user_filter: '(&(uid=%s)${EMPTY})'}}",
        true
    )]
    [InlineData("auth: {ldap: {user_filter: '${EMPTY}', user_base_dn: '${EMPTY}'}}", false)]
    [InlineData("queue: {targets: [{name: a, type: webhook, url: 'https://a', accounts: '${EMPTY}'}]}", true)]
    [InlineData("queue: {targets: [{name: a, type: webhook, url: 'https://a', accounts: ['${EMPTY}']}]}", true)]
    [InlineData("queue: {targets: [{name: a, type: webhook, url: 'https://a', accounts: ['${EMPTY}', ann]}]}", false)]
    [InlineData("auth: {users: [{" + User + ", groups: '${EMPTY}'}]}", true)]
    [InlineData("auth: {users: [{" + User + ", groups: '${EMPTY:-}'}]}", false)]
    [InlineData("auth: {users: [{" + User + ", groups: ['blocked${EMPTY}']}], groups: [{name: blocked}]}", true)]
    [InlineData("auth: {groups: [{name: staff, attached_policies: 'AmazonS3FullAccess,${EMPTY}'}]}", true)]
    [InlineData("storage: {backend: aws, aws: {bucket: data, region: us-east-1, prefix: '${EMPTY}'}}", true)]
    [InlineData("storage: {backend: gcp, gcp: {bucket: data, prefix: 'stores/${EMPTY}'}}", true)]
    [InlineData("storage: {tiers: [{name: cold, backend: azure, azure: {container: data, prefix: '${EMPTY}'}}]}", true)]
    [InlineData("storage: {aws: {prefix: '${EMPTY}'}}", false)]
    public void A_widened_setting_that_cannot_be_skipped_is_an_error(string yaml, bool isRejected) =>
        (Record.Exception(() => Load(yaml))?.Message.Contains("EMPTY is empty", StringComparison.Ordinal)).ShouldBe(
            isRejected ? true : null
        );

    [Fact]
    public void Merge_keys_work_in_settings_and_documents()
    {
        var options = Load(
            $$"""
            x-user: &user {{{User}}, display_name: first}
            x-more: &more {<<: *user, display_name: second, email: a@example.com}
            x-rule: &rule {{{Expires}}, Filter: {Prefix: a/} }
            auth:
              users:
                - <<: [*user, *more]
                  access_key: bob
            server:
              buckets: [{name: files, lifecycle: [{Filter: {Prefix: b/}, <<: *rule}]}]
            """
        );

        var user = options.Auth.Users.ShouldHaveSingleItem();
        (user.AccessKey, user.SecretKey, user.DisplayName, user.Email).ShouldBe(
            ("bob", "ann-secret-key", "first", "a@example.com")
        );
        options
            .Server.DeclaredBuckets[0]
            .Settings.Configurations["lifecycle"]
            .ShouldNotBeNull()
            .ShouldMatch("^(?!.*>a/<)(?=.*>b/<)(?=.*<Days>1<)");
    }

    [Theory]
    [InlineData("server: {<<: defaults}", "merge key")]
    [InlineData("auth: {users: [{" + User + ", buckets: {photos: all}}]}", "photos needs read or write")]
    [InlineData("auth: {users: [{" + User + ", buckets: {'*': read}}]}", "* is not a bucket name")]
    [InlineData("auth: {users: [{" + User + ", buckets: [photos]}]}", "must be a map such as")]
    [InlineData(
        "auth: {users: [{access_key: ann, secret_key: ann-secret-key, buckets: {photos: read}}]}",
        "requires the account setting"
    )]
    public void A_mistake_in_a_short_form_is_named(string yaml, string message) =>
        Should.Throw<ConfigurationException>(() => Load(yaml)).Message.ShouldContain(message);

    [Theory]
    [InlineData("policies: " + Policy)]
    [InlineData("policies: {reader: " + Policy + "}")]
    [InlineData("inline_policies: {name: reader, document: " + Policy + "}")]
    [InlineData(
        """policies: '{"Version":"2012-10-17","Statement":{"Effect":"Allow","Action":"*","Resource":"arn:aws:s3:::a/${aws:username}"}}'"""
    )]
    public void One_policy_is_accepted_in_place_of_a_list(string setting) =>
        Load($"auth: {{users: [{{{User}, {setting} }}]}}")
            .Auth.Users[0]
            .Identity.InlinePolicies.ShouldHaveSingleItem()
            .Value.ShouldContain("a/${aws:username}");

    [Fact]
    public void The_buckets_shorthand_adds_a_policy_at_startup_and_with_apply()
    {
        using var file = new TemporaryFile(
            $"auth: {{users: [{{{User}, policies: {Policy}, buckets: {{photos: write, my.logs: read}} }}]}}"
        );
        var options = Load(file);
        var sent = DeclarationFile
            .Read(file.Path, Variables)
            .Settings.ToDictionary(each => each.Key.Replace('.', ':'), each => new SourcedValue(each.Value, ""));

        options.Auth.Users[0].Policies[1].ShouldMatch(@"Tagging""\][^\]]*my\.logs/\*"".*s3:PutObject.*photos/\*");
        ConfigurationLoader
            .ReplaceDeclared(options, sent)
            .Auth.Users[0]
            .Policies.ShouldBe(options.Auth.Users[0].Policies);
    }

    private static BleepStoreOptions Load(string yaml)
    {
        using var file = new TemporaryFile(yaml);
        return Load(file);
    }

    private static BleepStoreOptions Load(TemporaryFile file) =>
        ConfigurationLoader.Load(file.Path, Variables, new Dictionary<string, SourcedValue>());
}
