using System.Text.Json.Nodes;
using Amazon.S3.Model;
using BleepStore.Events.Delivery;
using BleepStore.Events.Dispatch;
using BleepStore.Tests.Events;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.EndToEnd.OpenTofu;

/// <summary>
/// Runs OpenTofu and the real AWS provider through the life cycle of every supported resource. Each command costs about ten seconds of CPU
/// time, so the plan between creating and updating runs only with <c>BLEEPSTORE_LONG=1</c>.
/// </summary>
[Part(Parts.Integrations)]
public sealed class OpenTofuTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Trait("Length", "long with BLEEPSTORE_LONG=1")]
    public async Task Every_supported_resource_is_created_updated_and_destroyed_without_drift()
    {
        TestRequirement.Program("tofu", "conda-forge's opentofu");
        var plugins = Environment.GetEnvironmentVariable("BLEEPSTORE_TEST_TOFU_PLUGINS");
        if (!Directory.Exists(plugins))
        {
            TestRequirement.Missing(
                "Set BLEEPSTORE_TEST_TOFU_PLUGINS to the plugins directory of conda-forge's terraform-provider-aws package."
            );
        }

        await using var sink = new ScriptedSink();
        var delivery = new DeliverySettings([("hook", () => sink)], "hook", new DispatchSettings());
        await using var server = await TestServer.StartAsync(options =>
            options.ConfigureServices = services => services.AddSingleton(delivery)
        );
        var iam = new QueryClient(server);
        using var tofu = new OpenTofuProject(server, plugins!);
        await tofu.InitializeAsync();

        await tofu.ApplyAsync();
        if (Environment.GetEnvironmentVariable("BLEEPSTORE_LONG") == "1")
            await tofu.RunAsync("plan", "-detailed-exitcode");

        var policy = tofu.GetId("aws_iam_policy", "access");
        await FillPolicyVersionsAsync(iam, policy);
        tofu.SetVariable("updated", "true");
        await tofu.ApplyAsync();
        (await iam.IamAsync("GetPolicy", ("PolicyArn", policy))).Ok()["DefaultVersionId"].ShouldBe("v6");
        CheckDataSources(tofu.GetOutput("read"));

        // This run refreshes every resource, so it also shows that the update left no drift.
        tofu.SetVariable("imported_access_key", tofu.GetId("aws_iam_access_key", "disabled"));
        await tofu.PrepareImportAsync();
        (await tofu.ApplyAsync()).ShouldContain("Resources: 8 imported, 0 added, 0 changed, 0 destroyed.");

        await AddUnmanagedResourcesAsync(server, iam, tofu.GetId("aws_iam_role", "forced"));
        await tofu.ApplyAsync("-destroy", "-refresh=false");
        ((await server.Client.ListBucketsAsync(Token)).Buckets ?? []).ShouldBeEmpty();
        foreach (
            var action in (string[])
                ["ListUsers", "ListGroups", "ListRoles", "ListPolicies", "ListOpenIDConnectProviders"]
        )
        {
            (await iam.IamAsync(action, ("Scope", "Local"))).Ok().All("Arn").ShouldBeEmpty(action);
        }
    }

    private static async Task FillPolicyVersionsAsync(QueryClient iam, string arn)
    {
        for (var number = 2; number <= 5; number++)
        {
            (
                await iam.IamAsync(
                    "CreatePolicyVersion",
                    ("PolicyArn", arn),
                    ("PolicyDocument", QueryClient.Allow("s3:ListBucket"))
                )
            ).Ok();
        }
    }

    private static void CheckDataSources(JsonNode actual)
    {
        var expected = JsonNode.Parse(
            """
            {
              "body": "second", "bucket_action": "s3:GetObject", "bucket_region": "us-east-1", "client_ids": ["new", "storage"],
              "key_statuses": ["Active", "Inactive"], "keys": ["site/café +1.txt"], "members": ["forced"],
              "policy_actions": ["s3:GetObject", "s3:PutObject"], "role": "Publishes builds", "roles": ["builder"],
              "user_tags": {"added": "é +", "changed": "two"}, "users": ["anne"]
            }
            """
        );
        JsonNode.DeepEquals(actual, expected).ShouldBeTrue(actual.ToJsonString());
    }

    /// <summary>Adds dependents that only <c>force_destroy</c> and <c>force_detach_policies</c> can remove.</summary>
    private static async Task AddUnmanagedResourcesAsync(TestServer server, QueryClient iam, string role)
    {
        var (user, managed) = (("UserName", "forced"), ("PolicyArn", "arn:aws:iam::aws:policy/IAMReadOnlyAccess"));
        (await iam.IamAsync("CreateAccessKey", user)).Ok();
        (await iam.IamAsync("AttachUserPolicy", user, managed)).Ok();
        (
            await iam.IamAsync(
                "PutUserPolicy",
                user,
                ("PolicyName", "extra"),
                ("PolicyDocument", QueryClient.Allow("s3:GetObject"))
            )
        ).Ok();
        (await iam.IamAsync("AttachRolePolicy", ("RoleName", role), managed)).Ok();
        foreach (var bucket in (string[])["configured", "locked"])
        {
            await server.Client.PutObjectAsync(
                new PutObjectRequest
                {
                    BucketName = bucket,
                    Key = "deleted",
                    ContentBody = "old",
                },
                Token
            );
            await server.Client.DeleteObjectAsync(bucket, "deleted", Token);
            await server.Client.PutObjectAsync(
                new PutObjectRequest
                {
                    BucketName = bucket,
                    Key = "current",
                    ContentBody = "new",
                },
                Token
            );
        }
    }
}
