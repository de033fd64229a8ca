using System.Text;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Operations.QueryApi.Sts;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Rules.Replication;
using BleepStore.Tests.Minio;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Servers;
using BleepStore.Tests.Transfer.Replication;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.S3.BucketConfigurations;

/// <summary>A new rule or policy that cannot work is rejected. A store of release 0.9.0 that has one opens, and keeps its data.</summary>
public sealed class IneffectiveRuleTests
{
    private const string Queue = "arn:aws:sqs:us-east-1:000000000000:hook";
    private const string MinioQueue = "arn:minio:sqs::hook:webhook";
    private const string EventBridge = "<EventBridgeConfiguration/>";
    private const string GitHub = "arn:aws:iam::111122223333:oidc-provider/token.actions.githubusercontent.com";

    private static readonly (string, string) Unchecked = ("x-amz-skip-destination-validation", "true");

    private static readonly string TaggedMarkers = ReplicationSource.Rule(
        filter: "<Tag><Key>k</Key><Value>v</Value></Tag>",
        more: "<DeleteReplication><Status>Disabled</Status></DeleteReplication>"
    );

    private static readonly string WrongAccount = ReplicationSource
        .Rule(priority: 2)
        .Replace("</Bucket>", "</Bucket><Account>111122223333</Account>", StringComparison.Ordinal);

    private static readonly string MistypedDeny = TestIam.Policy(
        "{'Effect':'Deny','Action':'s3:*','Resource':'arn:aws:s3::source/*'}"
    );

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(Queue, "s3:IntelligentTiering", 400)]
    [InlineData(Queue, "s3:Replication:OperationNotTracked s3:ReducedRedundancyLostObject", 400)]
    [InlineData(Queue, "s3:IntelligentTiering s3:ObjectCreated:*", 200)]
    [InlineData(Queue, "s3:Replication:*", 200)]
    [InlineData(MinioQueue, "s3:ObjectAccessed:*", 400)]
    [InlineData(MinioQueue, "s3:ObjectAccessed:* s3:ObjectCreated:*", 200)]
    public async Task A_rule_needs_an_event_that_the_server_raises(string arn, string events, int status)
    {
        await using var server = await TestServer.StartAsync(options =>
            options
                .Set("server.compatibility", "minio")
                .Set("auth.access_key", "rootuser")
                .Set("auth.secret_key", "root-secret-1")
        );
        await server.SendAsync("PUT", "/source");

        (await NotifyAsync(server, Rule(arn, events))).ShouldBe(status);
    }

    [Theory]
    [InlineData("arn:aws:s3::private/*", false)]
    [InlineData("arn:aws:s3::private", false)]
    [InlineData("arn:aws:s3:private*", false)]
    [InlineData("arn:aws:s3::${aws:username}/*", false)]
    [InlineData("arn:aws:iam::user/ann", false)]
    [InlineData("arn:aws:s3:::private/*", true)]
    [InlineData("arn:aws:s3:::${aws:username}", true)]
    [InlineData("arn:aws:s3:*", true)]
    [InlineData("arn:aws:s3*", true)]
    [InlineData("arn:*", true)]
    public void An_ARN_needs_six_parts_or_a_final_wildcard(string resource, bool isValid)
    {
        var policy = TestIam.Policy($"{{'Effect':'Deny','Action':'s3:*','Resource':'{resource}'}}");

        (Record.Exception(() => PolicyDocument.Parse(policy, PolicyKind.Identity)) is null).ShouldBe(isValid);
        (StatementFlaw.FindFirst(PolicyDocument.ParseStored(policy, PolicyKind.Identity)) is null).ShouldBe(isValid);
    }

    [Fact]
    public async Task What_an_earlier_release_stored_opens_and_can_be_saved_again_but_not_added()
    {
        using var directory = new TemporaryDirectory();
        var notifications = Rule(Queue, "s3:IntelligentTiering") + EventBridge;
        await using (var earlier = await StartAsync(directory))
        {
            await earlier.Server.SendAsync("PUT", "/source/file", "data");
            (await NotifyAsync(earlier.Server, EventBridge)).ShouldBe(400);
            (await ReplicateAsync(earlier, TaggedMarkers)).ShouldBe(400);
            (await ReplicateAsync(earlier, WrongAccount)).ShouldBe(400);
            await StoreRulesAsync(earlier, notifications);
            await StoreIdentityAsync(earlier, IdentityKind.Policy, MistypedDeny);
            await StoreIdentityAsync(
                earlier,
                IdentityKind.Role,
                TestIam.Policy(
                    $"{{'Effect':'Allow','Principal':{{'Federated':'{GitHub}'}},'Action':'sts:AssumeRoleWithWebIdentity'}}"
                )
            );
        }

        await using var site = await StartAsync(directory);

        (await site.Server.SendAsync("GET", "/source/file")).Text.ShouldBe("data");
        (await site.Server.SendAsync("PUT", "/source/new", "data")).Status.ShouldBe(200);
        await site.Server.Log.WaitForAsync("lacks one of the six parts");
        (await site.Server.SendAsync("GET", "/source?notification")).Text.ShouldContain("s3:IntelligentTiering");
        (await site.Server.SendAsync("GET", "/source?replication")).Text.ShouldContain("111122223333");
        (await NotifyAsync(site.Server, notifications)).ShouldBe(200);
        (await ReplicateAsync(site, TaggedMarkers + WrongAccount)).ShouldBe(200);
        (
            await site.Root.IamAsync("CreatePolicy", ("PolicyName", "new"), ("PolicyDocument", MistypedDeny))
        ).ShouldRefuse(400, "MalformedPolicyDocument");
        var role = (await site.Metadata.FindIdentityAsync(RootOf(site), IdentityKind.Role, "old", Token))!;
        var caller = new PolicyCaller { FederatedProvider = GitHub };
        var request = new PolicyRequest("sts:AssumeRoleWithWebIdentity", "role", caller, NoConditionKeys.Instance);
        RoleSessions.FindTrustPolicy(role)!.Evaluate(request).ShouldBe(PolicyDecision.None);
        RoleSessions.DescribeDistrust(role, request).ShouldContain("trusts every repository");
    }

    private static string Rule(string arn, string events) =>
        $"<QueueConfiguration><Id>a</Id><Queue>{arn}</Queue><Event>{string.Join("</Event><Event>", events.Split(' '))}</Event></QueueConfiguration>";

    private static string Notifications(string rules) =>
        $"<NotificationConfiguration>{rules}</NotificationConfiguration>";

    private static async Task<int> NotifyAsync(TestServer server, string rules) =>
        (await server.SendAsync("PUT", "/source?notification", Notifications(rules), headers: Unchecked)).Status;

    private static async Task<int> ReplicateAsync(ReplicationSource site, string rules) =>
        (await site.Root.S3Async("PUT", "/source?replication", ReplicationSource.Document(rules))).Status;

    private static string RootOf(ReplicationSource site) => site.Server.Services.GetRequiredService<RootAccount>().Id;

    private static Task<ReplicationSource> StartAsync(TemporaryDirectory directory) =>
        ReplicationSource.StartAsync(
            options =>
            {
                options.IsDurable = true;
                options.DataDirectory = directory.Path;
            },
            "copy"
        );

    private static async Task StoreRulesAsync(ReplicationSource site, string notifications)
    {
        await site.PutRulesAsync(ReplicationSource.Rule());
        var bucket = (await site.Metadata.FindBucketAsync("source", Token))!;
        var valid = ReplicationPlan.Of(bucket)!;
        var plan = ReplicationConfiguration.Parse(
            Encoding.UTF8.GetBytes(ReplicationSource.Document(TaggedMarkers, WrongAccount)),
            valid.Author
        );
        var destination = plan.Destinations[0] with { LocalBucketId = valid.Destinations[0].LocalBucketId };
        var replication = new SetBucketReplication
        {
            Time = TimeProvider.System.GetUtcNow(),
            Bucket = bucket.Name,
            BucketId = bucket.BucketId,
            Home = "",
            Plan = plan with { Destinations = [destination] },
        };
        var events = new SetBucketConfiguration
        {
            Time = replication.Time,
            Bucket = bucket.Name,
            BucketId = bucket.BucketId,
            Name = NotificationConfiguration.Document.Name,
            Document = Notifications(notifications),
        };
        (await site.Metadata.ExecuteAsync(replication, Token)).IsDone.ShouldBeTrue();
        (await site.Metadata.ExecuteAsync(events, Token)).IsDone.ShouldBeTrue();
    }

    private static async Task StoreIdentityAsync(ReplicationSource site, IdentityKind kind, string document)
    {
        var command = new CreateIdentity
        {
            Time = TimeProvider.System.GetUtcNow(),
            Identity = IdentityEditor.NewRecord(RootOf(site), kind, "old") with { Document = document },
            Limit = 10,
        };
        (await site.Metadata.ExecuteAsync(command, Token)).ShouldBe(IdentityStatus.Done);
    }
}
