using System.Text.Json.Nodes;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Rules.Policies;
using BleepStore.Tests.Configuration;
using BleepStore.Tests.Minio;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;
using static BleepStore.Tests.S3.Authorization.Denials.DenialSite;

namespace BleepStore.Tests.Admin.Accounts;

/// <summary>The APIs reject a new statement that cannot work. Stored ones load and are reported.</summary>
public sealed class FlawedPolicyTests
{
    private const string AdminToken = "an-admin-token-of-this-test";
    private const string Kept = "'Condition':{'StringEquals':{'s3:ExistingObjectTag/keep':'yes'}}";
    private const string GitHub =
        "{'Effect':'Allow','Principal':{'Federated':'arn:aws:iam::111122223333:oidc-provider/token.actions.githubusercontent.com'},"
        + "'Action':'sts:AssumeRoleWithWebIdentity'}";
    private const string Colleagues = "{'Effect':'Allow','Principal':{'AWS':'*'},'Action':'sts:AssumeRole'}";

    private static readonly string Reading = Statement("Allow", "s3:GetObject", "#box/*", "'Principal':'*'");
    private static readonly string Useless = Statement("Deny", "s3:DeleteObject", "#box/*", $"'Principal':'*',{Kept}");
    private static readonly string ForUser = Policy(
        Statement("Allow", "s3:*", "#box/*"),
        Statement("Deny", "s3:PutObject", "#box/*", Kept)
    );

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("aws")]
    [InlineData("minio")]
    public async Task Only_a_new_statement_is_rejected(string mode)
    {
        using var directory = new TemporaryDirectory();
        await using var server = await StartAsync(directory, mode);
        var root = new QueryClient(server);
        await server.SendAsync("PUT", "/box");
        (await root.S3Async("PUT", "/box?policy", Policy(Reading, Useless))).ShouldBe((400, "MalformedPolicy"));
        (
            await root.IamAsync("CreateRole", ("RoleName", "ci"), ("AssumeRolePolicyDocument", Policy(GitHub)))
        ).ShouldRefuse(400, "MalformedPolicyDocument");
        await StoreAsync(server);

        var reformatted =
            $"{{'Sid':'Renamed','Action':['s3:DeleteObject'],'Effect':'Deny','Principal':{{'AWS':['*']}},'Resource':['#box/*'],{Kept}}}";
        var changed = Useless.Replace("DeleteObject", "PutObject", StringComparison.Ordinal);
        (await root.S3Async("PUT", "/box?policy", Policy(reformatted))).Status.ShouldBe(204);
        (await root.S3Async("PUT", "/box?policy", Policy(Useless, changed))).Status.ShouldBe(400);
        (await UpdateTrustAsync(Policy(GitHub))).Ok();
        (await UpdateTrustAsync(Policy(Colleagues))).Ok();
        (await UpdateTrustAsync(Policy(Colleagues, GitHub))).ShouldRefuse(400, "MalformedPolicyDocument");

        Task<QueryResult> UpdateTrustAsync(string policy) =>
            root.IamAsync("UpdateAssumeRolePolicy", ("RoleName", "ci"), ("PolicyDocument", policy));
    }

    [Fact]
    public async Task Stored_policies_open_warn_and_grant_what_they_granted()
    {
        using var directory = new TemporaryDirectory();
        (string AccessKey, string Secret) key;
        await using (var earlier = await StartAsync(directory, "minio"))
        {
            await earlier.SendAsync("PUT", "/box");
            await earlier.SendAsync("PUT", "/box/file", "data", signer: null, ("x-amz-tagging", "keep=yes"));
            key = await new QueryClient(earlier).CreateUserWithKeyAsync("ann");
            await StoreAsync(earlier);
        }

        await using var server = await StartAsync(directory, "minio");
        var root = new QueryClient(server);
        var ann = new QueryClient(server, key.AccessKey, key.Secret);
        await server.Log.WaitForAsync("In the policy of bucket box, statement 2 can never apply");
        (
            await root.IamAsync(
                "AttachUserPolicy",
                ("UserName", "ann"),
                ("PolicyArn", await ArnAsync(root, "policy/files"))
            )
        ).Ok();
        (await server.SendUnsignedAsync("GET", "/box/file")).Status.ShouldBe(200);
        (await ann.S3Async("PUT", "/box/file", "new")).Status.ShouldBe(200);
        (
            await ann.StsAsync("AssumeRole", ("RoleArn", await ArnAsync(root, "role/ci")), ("RoleSessionName", "night"))
        ).Ok();
        (await server.SendAsync("PUT", "/minio/admin/v3/add-canned-policy?name=files", ForUser + " ")).Status.ShouldBe(
            200
        );
        (await server.SendAsync("PUT", "/minio/admin/v3/add-canned-policy?name=other", ForUser)).Status.ShouldBe(400);
        (
            await root.IamAsync(
                "PutUserPolicy",
                ("UserName", "ann"),
                ("PolicyName", "own"),
                ("PolicyDocument", ForUser)
            )
        ).Ok();

        var warning = (await ListWarningsAsync(server)).ShouldHaveSingleItem();
        foreach (var name in (string[])["bucket box", "inline policy", "trust policy of role", "managed policy"])
        {
            warning.ShouldContain(name);
        }

        (await root.S3Async("PUT", "/box?policy", Policy(Reading))).Status.ShouldBe(204);
        (await root.IamAsync("DeleteUserPolicy", ("UserName", "ann"), ("PolicyName", "own"))).Ok();
        (await root.IamAsync("DeleteRole", ("RoleName", "ci"))).Ok();
        (
            await server.SendAsync("PUT", "/minio/admin/v3/add-canned-policy?name=files", QueryClient.Allow("s3:*"))
        ).Status.ShouldBe(200);
        (await ListWarningsAsync(server)).ShouldBeEmpty();
    }

    [Fact]
    public void Declared_policies_load_with_warnings()
    {
        using var file = new TemporaryFile(
            $$"""
            server:
              buckets:
                - name: box
                  policy: {{Policy(Reading, Useless)}}
            auth:
              policies:
                - name: files
                  document: {{ForUser}}
            """
        );

        var warnings = ConfigurationLoader
            .Load(file.Path, new Dictionary<string, string>(), new Dictionary<string, SourcedValue>())
            .KeyWarnings;

        warnings
            .Count(warning => warning.Contains("needs a correction", StringComparison.Ordinal))
            .ShouldBe(2, string.Join('\n', warnings));
    }

    [Fact]
    public void A_declared_role_that_trusts_every_repository_is_rejected()
    {
        using var file = new TemporaryFile($"auth:\n  roles:\n    - name: ci\n      trust_policy: {Policy(GitHub)}");

        var error = Should.Throw<ConfigurationException>(() =>
            ConfigurationLoader.Load(
                file.Path,
                new Dictionary<string, string>(),
                new Dictionary<string, SourcedValue>()
            )
        );

        error.Message.ShouldContain("trusts every repository");
    }

    [Theory]
    [InlineData("true")]
    [InlineData("""{"BlockPublicPolicy":true}""")]
    public async Task A_declared_policy_that_is_public_only_since_this_release_loads_and_admits_nobody(string block)
    {
        var policy = Policy(
            Statement(
                "Allow",
                "s3:PutObject",
                "#box/*",
                "'Principal':'*','Condition':{'StringEquals':{'aws:userid':'anonymous'}}"
            )
        );

        await using var server = await TestServer.StartAsync(options =>
            options
                .Set("server.buckets.0.name", "box")
                .Set("server.buckets.0.policy", policy)
                .Set("server.buckets.0.public_access_block", block)
        );

        server
            .Services.GetRequiredService<BleepStoreOptions>()
            .KeyWarnings.ShouldHaveSingleItem()
            .ShouldContain("anonymous client");
        (await server.SendUnsignedAsync("PUT", "/box/file")).Status.ShouldBe(403);
        (await server.SendAsync("GET", "/box?policy")).Status.ShouldBe(block == "true" ? 200 : 404);
        (await server.SendAsync("PUT", "/box?policy", policy)).Status.ShouldBe(403);
    }

    private static async Task<string> ArnAsync(QueryClient root, string resource) =>
        $"arn:aws:iam::{(await root.StsAsync("GetCallerIdentity"))["Account"]}:{resource}";

    private static Task<TestServer> StartAsync(TemporaryDirectory directory, string mode) =>
        TestServer.StartAsync(options =>
        {
            options.IsDurable = true;
            options.DataDirectory = directory.Path;
            options.Set("server.admin_token", AdminToken).Set("server.compatibility", mode);
            options.Set("auth.access_key", "rootuser").Set("auth.secret_key", "root-secret-1");
        });

    private static async Task<string[]> ListWarningsAsync(TestServer server)
    {
        using var admin = server.CreateAdminClient();
        admin.DefaultRequestHeaders.Add("Authorization", "Bearer " + AdminToken);
        var overview = JsonNode.Parse(
            await admin.GetStringAsync(new Uri("/admin/overview?verify=true", UriKind.Relative), Token)
        )!;
        var findings = overview["findings"]!
            .AsArray()
            .Where(finding => (string?)finding!["code"] == StatusKinds.PolicyIneffective.Code);
        return [.. findings.Select(finding => (string)finding!["message"]!)];
    }

    /// <summary>Stores a policy of each rejected kind, as release 0.8.0 did.</summary>
    private static async Task StoreAsync(TestServer server)
    {
        var metadata = server.Services.GetRequiredService<IMetadataStore>();
        var now = TimeProvider.System.GetUtcNow();
        var command = new SetBucketConfiguration
        {
            Time = now,
            Bucket = "box",
            BucketId = (await metadata.FindBucketAsync("box", Token))!.BucketId,
            Name = BucketAccess.PolicyName,
            Document = Policy(Reading, Useless),
        };
        (await metadata.ExecuteAsync(command, Token)).Status.ShouldBe(WriteStatus.Done);
        foreach (
            var (kind, name, document) in new[]
            {
                (IdentityKind.Role, "ci", Policy(Colleagues, GitHub)),
                (IdentityKind.Policy, "files", ForUser),
            }
        )
        {
            var identity = new IdentityRecord
            {
                AccountId = server.Services.GetRequiredService<RootAccount>().Id,
                Kind = kind,
                Name = name,
                Id = $"ID{kind}",
                Document = document,
                MaxSessionSeconds = 3600,
            };
            (
                await metadata.ExecuteAsync(
                    new CreateIdentity
                    {
                        Time = now,
                        Identity = identity,
                        Limit = 10,
                    },
                    Token
                )
            ).ShouldBe(IdentityStatus.Done);
        }
    }
}
