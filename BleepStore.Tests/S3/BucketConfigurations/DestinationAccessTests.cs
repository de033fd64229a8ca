using BleepStore.S3.Accounts;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Transfer.Replication;
using Microsoft.Extensions.DependencyInjection;
using static BleepStore.Tests.Transfer.Replication.ReplicationSource;

namespace BleepStore.Tests.S3.BucketConfigurations;

/// <summary>A user who controls one bucket cannot make the server write to another through that bucket's settings.</summary>
public sealed class DestinationAccessTests : IAsyncLifetime
{
    private const string PublicGrant =
        "<TargetGrants><Grant><Grantee><URI>http://acs.amazonaws.com/groups/global/AllUsers</URI></Grantee>"
        + "<Permission>READ</Permission></Grant></TargetGrants>";

    private static readonly (int, string?) Stored = (200, null);
    private static readonly (int, string?) Denied = (403, "AccessDenied");

    private ReplicationSource _site = null!;
    private QueryClient _ann = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _site = await StartAsync(_ => { }, "other");
        var (key, secret) = await _site.Root.CreateUserWithKeyAsync("ann");
        _ann = new QueryClient(_site.Server, key, secret);
        await AllowAsync("s3:*", $"{Bucket}*");
    }

    public ValueTask DisposeAsync() => _site.DisposeAsync();

    [Fact]
    public async Task Access_logs_need_permission_to_write_under_the_target_prefix()
    {
        (await LogAsync(_ann, "logs/")).ShouldBe(Denied);

        await AllowAsync("s3:PutObject", "other/logs/*");
        (await LogAsync(_ann, "logs/")).ShouldBe(Stored);
        (await LogAsync(_ann, "inbox/")).ShouldBe(Denied);
        (await LogAsync(_ann, "logs/", PublicGrant)).ShouldBe(Denied);

        await AllowAsync("s3:PutObjectAcl", "other/logs/*");
        (await LogAsync(_ann, "logs/", PublicGrant)).ShouldBe(Stored);
    }

    [Theory]
    [InlineData(Bucket, true)]
    [InlineData("another-source", false)]
    public async Task The_targets_policy_can_admit_the_logging_service_instead(string source, bool isAdmitted)
    {
        var policy = $$$"""
            {"Statement": [{"Effect": "Allow", "Principal": {"Service": "logging.s3.amazonaws.com"}, "Action": "s3:PutObject",
              "Resource": "arn:aws:s3:::other/logs/*", "Condition": {"ArnLike": {"aws:SourceArn": "arn:aws:s3:::{{{source}}}"} } }]}
            """;
        (await _site.Root.S3Async("PUT", "/other?policy", policy)).Code.ShouldBeNull();

        (await LogAsync(_ann, "logs/")).ShouldBe(isAdmitted ? Stored : Denied);
        (await LogAsync(_ann, "inbox/")).ShouldBe(Denied);
    }

    [Fact]
    public async Task The_targets_ACL_can_admit_the_logging_service_instead()
    {
        (await _site.Root.S3Async("PUT", "/other?acl", "", ("x-amz-acl", "log-delivery-write"))).ShouldBe(Stored);

        (await LogAsync(_ann, "logs/")).ShouldBe(Stored);
        (await LogAsync(_ann, "logs/", PublicGrant)).ShouldBe(Denied);
    }

    [Fact]
    public async Task An_anonymous_caller_cannot_add_target_grants()
    {
        foreach (var bucket in (string[])[Bucket, "other"])
        {
            var policy = $$"""
                {"Statement": [{"Effect": "Allow", "Principal": "*", "Action": "s3:*", "Resource": ["arn:aws:s3:::{{bucket}}", "arn:aws:s3:::{{bucket}}/*"]}]}
                """;
            (await _site.Root.S3Async("PUT", $"/{bucket}?policy", policy)).Code.ShouldBeNull();
        }

        using var http = _site.Server.CreateHttpClient();
        foreach (var (grants, status) in new[] { (PublicGrant, 403), ("", 200) })
        {
            using var body = new StringContent(Logging("logs/", grants));
            using var response = await http.PutAsync(new Uri(_site.Server.Endpoint, $"/{Bucket}?logging"), body, Token);
            ((int)response.StatusCode).ShouldBe(status);
        }
    }

    [Fact]
    public async Task An_allow_that_omits_a_part_of_the_remote_bucket_is_not_enough()
    {
        await using var peer = await StartAsync(_ => { }, "payroll");
        await AddTargetAsync("peer", peer);
        await AddPolicyAsync("Allow", "s3:ReplicateObject", "payroll/secret/*", "NotResource");

        (await ReplicateAsync(Rule("peer/payroll"))).ShouldBe(Denied);
    }

    [Fact]
    public async Task An_unchanged_log_target_needs_no_permission()
    {
        (await LogAsync(_site.Root, "logs/", PublicGrant)).ShouldBe(Stored);

        (await LogAsync(_ann, "logs/", PublicGrant)).ShouldBe(Stored);
        (await LogAsync(_ann, "logs/")).ShouldBe(Stored);
        (await LogAsync(_ann, "")).ShouldBe(Denied);
    }

    [Fact]
    public async Task Remote_replication_needs_permission_for_the_remote_bucket()
    {
        await using var peer = await StartAsync(_ => { }, "payroll");
        await AddTargetAsync("peer", peer);
        var disabled = Rule("peer/payroll")
            .Replace("</Filter><Status>Enabled", "</Filter><Status>Disabled", StringComparison.Ordinal);

        (await ReplicateAsync(Rule("peer/payroll"))).ShouldBe(Denied);
        (await ReplicateAsync(disabled)).ShouldBe(Stored);
        (await ReplicateAsync(Rule("peer/payroll"))).ShouldBe(Denied);
        (await ReplicateAsync(Rule($"peer/{Bucket}"))).ShouldBe(Stored);

        await AllowAsync("s3:ReplicateObject", "payroll/*");
        (await ReplicateAsync(Rule("peer/payroll"))).ShouldBe(Stored);
    }

    [Theory]
    [InlineData("s3:ReplicateObject", "payroll/pay/*", "Disabled", false)]
    [InlineData("s3:*", "payroll/*.pdf", "Disabled", false)]
    [InlineData("s3:ReplicateObject", "elsewhere/pay/*", "Disabled", true)]
    [InlineData("s3:ReplicateDelete", "payroll/*", "Enabled", false)]
    [InlineData("s3:ReplicateDelete", "payroll/*", "Disabled", true)]
    public async Task A_deny_for_a_part_of_the_remote_bucket_stops_the_rules(
        string action,
        string resource,
        string markers,
        bool isAllowed
    )
    {
        await using var peer = await StartAsync(_ => { }, "payroll");
        await AddTargetAsync("peer", peer);
        await AllowAsync("s3:ReplicateObject", "payroll/*");
        await AddPolicyAsync("Deny", action, resource);

        (await ReplicateAsync(Rule("peer/payroll", markers: markers))).ShouldBe(isAllowed ? Stored : Denied);
    }

    [Theory]
    [InlineData("Enabled", "")]
    [InlineData("Disabled", "<DeleteReplication><Status>Enabled</Status></DeleteReplication>")]
    public async Task A_deny_of_replicated_deletes_stops_enabling_them_later(string markers, string more)
    {
        await using var peer = await StartAsync(_ => { }, "payroll");
        await AddTargetAsync("peer", peer);
        await AllowAsync("s3:ReplicateObject", "payroll/*");
        await AddPolicyAsync("Deny", "s3:ReplicateDelete", "payroll/*");
        var deleting = Rule("peer/payroll", markers: markers, more: more);

        (await ReplicateAsync(Rule("peer/payroll", markers: "Disabled"))).ShouldBe(Stored);
        (await ReplicateAsync(deleting)).ShouldBe(Denied);

        await _site.PutRulesAsync(deleting);
        (await ReplicateAsync(deleting)).ShouldBe(Stored);
    }

    [Fact]
    public async Task Only_a_wider_prefix_needs_permission_for_a_stored_remote_bucket()
    {
        await using var peer = await StartAsync(_ => { }, "payroll");
        await AddTargetAsync("peer", peer);
        await _site.PutRulesAsync(Rule("peer/payroll", "<Prefix>mine/</Prefix>"));

        (await ReplicateAsync(Rule("peer/payroll"))).ShouldBe(Denied);
        (await ReplicateAsync(Rule("peer/payroll", "<Prefix>mine/</Prefix>", markers: "Disabled"))).ShouldBe(Stored);
        (await ReplicateAsync(Rule("peer/payroll", "<Prefix>mine/new/</Prefix>"))).ShouldBe(Stored);
    }

    [Theory]
    [InlineData(Bucket, true)]
    [InlineData("other", false)]
    public async Task A_target_that_mc_defined_serves_only_its_own_bucket_without_permission(
        string owner,
        bool isAllowed
    )
    {
        await using var peer = await StartAsync(_ => { }, "payroll");
        var bucket = (await _site.Metadata.FindBucketAsync(owner, Token))!;
        var name = BucketTargets.NameOf(bucket, peer.Server.Endpoint.ToString(), "payroll");
        await AddTargetAsync(name, peer);

        (await ReplicateAsync(Rule($"{name}/payroll"))).ShouldBe(isAllowed ? Stored : Denied);
    }

    [Fact]
    public async Task A_wrong_destination_account_is_rejected()
    {
        var rule = Rule("other")
            .Replace("</Bucket>", "</Bucket><Account>111122223333</Account>", StringComparison.Ordinal);

        (await _site.Root.S3Async("PUT", $"/{Bucket}?replication", Document(rule))).ShouldBe((400, "InvalidRequest"));
    }

    private static Task<(int Status, string? Code)> LogAsync(QueryClient caller, string prefix, string more = "") =>
        caller.S3Async("PUT", $"/{Bucket}?logging", Logging(prefix, more));

    private static string Logging(string prefix, string more) =>
        $"<BucketLoggingStatus><LoggingEnabled><TargetBucket>other</TargetBucket><TargetPrefix>{prefix}</TargetPrefix>{more}"
        + "</LoggingEnabled></BucketLoggingStatus>";

    private Task<(int Status, string? Code)> ReplicateAsync(string rule) =>
        _ann.S3Async("PUT", $"/{Bucket}?replication", Document(rule));

    private Task AllowAsync(string action, string resource) => AddPolicyAsync("Allow", action, resource);

    private async Task AddPolicyAsync(string effect, string action, string resource, string element = "Resource")
    {
        var policy = $$"""
            {"Version": "2012-10-17", "Statement": [{"Effect": "{{effect}}", "Action": "{{action}}", "{{element}}": "arn:aws:s3:::{{resource}}"}]}
            """;
        var name = effect + action[3..].Trim('*');
        (
            await _site.Root.IamAsync(
                "PutUserPolicy",
                ("UserName", "ann"),
                ("PolicyName", name),
                ("PolicyDocument", policy)
            )
        ).Ok();
    }

    private async Task AddTargetAsync(string name, ReplicationSource peer)
    {
        var target = new RemoteTarget(name, peer.Server.Endpoint.ToString(), peer.Server.AccessKey, ["*"])
        {
            Region = RemoteTarget.DefaultRegion,
            Protocol = RemoteTarget.AutoProtocol,
            RecheckSeconds = 1,
        };
        var targets = _site.Server.Services.GetRequiredService<RemoteTargets>();
        (await targets.PutAsync(target, peer.Server.SecretKey, replaces: true, Token)).ShouldBeNull();
    }
}
