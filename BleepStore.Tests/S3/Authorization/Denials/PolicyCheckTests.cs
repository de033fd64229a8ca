using System.Text.Json.Nodes;
using BleepStore.S3.Rules.Policies;
using static BleepStore.Tests.S3.Authorization.Denials.DenialSite;

namespace BleepStore.Tests.S3.Authorization.Denials;

/// <summary>The <c>policy</c> commands, and the agreement of <c>policy check</c> with real requests.</summary>
[LongRun]
public sealed class PolicyCheckTests(ITestOutputHelper output)
{
    private static readonly string[] Keys = ["cat", "open/tagged", "open/public", "theirs", "missing"];

    private static readonly (string Action, string Method, string Query)[] Operations =
    [
        ("s3:GetObject", "GET", ""),
        ("s3:GetObject", "GET", ""),
        ("s3:GetObjectTagging", "GET", "?tagging"),
        ("s3:GetObjectAcl", "GET", "?acl"),
        ("s3:PutObject", "PUT", ""),
        ("s3:DeleteObject", "DELETE", ""),
        ("s3:ListBucket", "GET", ""),
        ("s3:GetBucketAcl", "GET", "?acl"),
    ];

    private static readonly string[] Conditions =
    [
        "",
        "",
        "",
        "'Condition':{'StringEquals':{'aws:Referer':'https://a.example'}}",
        "'Condition':{'NotIpAddress':{'aws:SourceIp':'127.0.0.0/8'}}",
        "'Condition':{'StringEquals':{'aws:username':'ann'}}",
        "'Condition':{'StringNotEquals':{'s3:ExistingObjectTag/team':'red'}}",
    ];

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task The_check_agrees_with_real_requests_on_the_result_and_the_cause()
    {
        var seed = Seeds.Of("BLEEPSTORE_POLICY_SEED", 20261230);
        output.WriteLine($"Seed: {seed}");
        var random = new Random(seed);
        await using var site = await StartAsync();
        (string Name, Sender? Sender)[] callers =
        [
            ("ann", site.Ann),
            (site.Ann.AccessKey, site.Ann),
            ("root", site.Root),
            (Other.AccessKey, Other),
            ("anonymous", null),
        ];
        var outcomes = new List<bool>();
        for (var round = 0; round < RunLength.Of(30, 600, "BLEEPSTORE_POLICY_ROUNDS"); round++)
        {
            var bucket = $"bucket-{round}";
            var setup = await ArrangeAsync(site, bucket, random);
            for (var step = 0; step < 12; step++)
            {
                var (name, sender) = Pick(random, callers);
                var (action, method, query) = Pick(random, Operations);
                var resource = action.Contains("Bucket", StringComparison.Ordinal)
                    ? bucket
                    : $"{bucket}/{Pick(random, Keys)}";
                var referer = Pick(random, ["https://a.example", "https://b.example"]);

                var check = await site.CheckAsync(
                    name,
                    action,
                    resource,
                    "aws:Referer=" + referer,
                    "aws:SourceIp=127.0.0.1"
                );
                var blind = await site.CheckAsync(name, action, resource);
                var response = await site.SendAsync(sender, method, $"/{resource}{query}", "", ("Referer", referer));

                var (isAllowed, cause) = ((bool)check["allowed"]!, (string)check["cause"]!);
                var description = $"seed {seed}: {name} {action} {resource} got {response.Status}: {check}\n{setup}";
                outcomes.Add(isAllowed);
                cause.EndsWith("gets 404.", StringComparison.Ordinal).ShouldBe(response.Status == 404, description);
                (response.Status == 404 || isAllowed == response.Status < 300).ShouldBeTrue(description);
                (blind["assumed"]!.AsArray().Count > 0 || (bool)blind["allowed"]! == isAllowed).ShouldBeTrue(
                    description
                );
                if (
                    response.Status == 403
                    && !cause.Contains("existing object of another account", StringComparison.Ordinal)
                )
                {
                    (await site.CauseAsync(response)).ShouldBe(cause, description);
                }
            }
        }

        outcomes.Count(isAllowed => isAllowed).ShouldBeInRange(outcomes.Count / 5, outcomes.Count * 4 / 5);
    }

    [Fact]
    public async Task The_command_prints_the_reason_and_what_it_assumed()
    {
        await using var site = await StartAsync();
        await site.SetUserPolicyAsync(
            Statement("Allow", "s3:GetObject", more: "'Condition':{'IpAddress':{'aws:SourceIp':'192.0.2.0/24'}}")
        );

        var denied = await site.RunAsync("policy", "check", "ann", "s3:GetObject", "photos/cat");
        var allowed = await site.RunAsync(
            "policy",
            "check",
            "ann",
            "getobject",
            "arn:aws:s3:::photos/cat",
            "--context",
            "aws:SourceIp=192.0.2.7",
            "--json"
        );

        denied.ExitCode.ShouldBe(1);
        denied.Output.ShouldStartWith("Denied: s3:GetObject on arn:aws:s3:::photos/cat for arn:aws:iam::");
        denied.Output.ShouldContain("This check assumed no aws:sourceip.");
        allowed.ExitCode.ShouldBe(0, allowed.Output);
        ((string?)JsonNode.Parse(allowed.Output)!["cause"]).ShouldStartWith(
            "Statement 1 of the inline policy files of user ann allows s3:GetObject"
        );
        JsonNode.Parse(allowed.Output)!["assumed"]!.AsArray().ShouldBeEmpty();

        await site.RunAsync("user", "disable", "ann");
        (await site.RunAsync("policy", "check", site.Ann.AccessKey, "s3:GetObject", "photos/cat")).Output.ShouldContain(
            "The user 'ann' is disabled."
        );
    }

    [Theory]
    [InlineData("s3:PutObject*", "", true)]
    [InlineData("s3:PutObject*", "'Condition':{'StringEquals':{'s3:RequestObjectTag/team':'red'}}", true)]
    [InlineData("s3:PutObject*", "'Condition':{'StringEquals':{'s3:RequestObjectTag/team':'blue'}}", false)]
    [InlineData("s3:PutObject", "", false)]
    [InlineData("s3:PutObjectTagging", "", false)]
    public async Task The_check_agrees_with_an_upload_that_tags_a_new_object(
        string actions,
        string condition,
        bool isAllowed
    )
    {
        await using var site = await StartAsync();
        await site.SetUserPolicyAsync(Statement("Allow", actions, more: condition));

        var tagging = await site.CheckAsync("ann", "s3:PutObjectTagging", "photos/new", "s3:RequestObjectTag/team=red");
        var upload = await site.CheckAsync("ann", "s3:PutObject", "photos/new", "s3:RequestObjectTag/team=red");
        var response = await site.SendAsync(site.Ann, "PUT", "/photos/new", "", ("x-amz-tagging", "team=red"));

        (response.Status == 200).ShouldBe(isAllowed, response.Text);
        ((bool)tagging["allowed"]!).ShouldBe(isAllowed, tagging.ToString());
        ((bool)upload["allowed"]!).ShouldBe(isAllowed, upload.ToString());
        tagging["notes"]![0]!.ToString().ShouldContain("upload");
    }

    [Theory]
    [InlineData("s3:HeadBucket", "s3:DeleteBucket", true)]
    [InlineData("s3:ListBucket", "s3:DeleteBucket", true)]
    [InlineData("s3:HeadBucket", "s3:ListBucket", false)]
    [InlineData("s3:GetBucketLocation", "s3:DeleteBucket", false)]
    public async Task The_check_agrees_with_HeadBucket(string allowed, string denied, bool isAllowed)
    {
        await using var site = await StartAsync();
        await site.SetUserPolicyAsync(Statement("Allow", allowed, "#photos"), Statement("Deny", denied, "#photos"));

        var check = await site.CheckAsync("ann", "s3:HeadBucket", "photos");
        var response = await site.SendAsync(site.Ann, "HEAD", "/photos");

        response.Status.ShouldBe(isAllowed ? 200 : 403);
        ((bool)check["allowed"]!).ShouldBe(isAllowed, check.ToString());
    }

    [Fact]
    public async Task A_role_is_checked_by_its_own_policies()
    {
        await using var site = await StartAsync();
        (
            await site.Iam.IamAsync(
                "CreateRole",
                ("RoleName", "audit"),
                ("AssumeRolePolicyDocument", QueryApi.QueryClient.Trust("*"))
            )
        ).Ok();
        (
            await site.Iam.IamAsync(
                "AttachRolePolicy",
                ("RoleName", "audit"),
                ("PolicyArn", "arn:aws:iam::aws:policy/AmazonS3ReadOnlyAccess")
            )
        ).Ok();

        (await site.RunAsync("policy", "check", "role/audit", "s3:GetObject", "photos/cat")).Output.ShouldContain(
            "AmazonS3ReadOnlyAccess of role audit allows"
        );
        (await site.RunAsync("policy", "check", "role/audit", "s3:PutObject", "photos/cat")).Output.ShouldStartWith(
            "Denied"
        );
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task Every_action_can_be_checked_and_mistakes_are_explained()
    {
        await using var site = await StartAsync();
        foreach (
            var (action, target) in S3Actions.All.Where(pair =>
                pair.Value != ActionTarget.None || pair.Key == "s3:ListAllMyBuckets"
            )
        )
        {
            var resource = target == ActionTarget.Object ? "photos/cat" : "photos";
            ((bool)(await site.CheckAsync("root", action, resource))["allowed"]!).ShouldBeTrue(action);
            ((bool)(await site.CheckAsync("ann", action, resource))["allowed"]!).ShouldBeFalse(action);
        }

        (string Arguments, string Error)[] mistakes =
        [
            ("bob s3:GetObject photos/cat", "no user 'bob'"),
            ("ann s3:Get* photos/cat", "not an S3 action"),
            ("ann s3:GetObject photos", "applies to an object"),
            ("ann s3:ListBucket photos/a", "applies to a bucket"),
            ("ann s3:ListBucket absent", "does not exist"),
            ("ann iam:CreateUser *", "Only S3 actions can be checked"),
            ("AKIAABSENT s3:ListBucket photos", "no role or permanent access key"),
            ("ann s3:GetObject photos/*", "Pass the exact key"),
            ("ann s3:ListBucket photos --context aws:username=bob", "not a condition key that a request supplies"),
        ];
        foreach (var (arguments, error) in mistakes)
        {
            var result = await site.RunAsync(["policy", "check", .. arguments.Split(' ')]);
            result.ExitCode.ShouldBe(1);
            result.Output.ShouldContain(error);
        }
    }

    [Fact]
    public async Task Only_the_root_credentials_can_check_or_read_policies()
    {
        await using var site = await StartAsync();
        await site.SetUserPolicyAsync(Statement("Allow", "*", "*"));

        foreach (
            var target in (string[])
                ["/admin/policy-check?user=ann&action=GetObject&resource=photos%2Fcat", "/admin/policies"]
        )
        {
            (await site.GetAdminAsync(site.Root, target)).Status.ShouldBe(200);
            (await site.GetAdminAsync(site.Ann, target)).Status.ShouldBe(403);
            (await site.GetAdminAsync(Other, target)).Status.ShouldBe(403);
        }
    }

    [Fact]
    public async Task Managed_and_built_in_policies_are_listed_and_shown()
    {
        await using var site = await StartAsync();
        (
            await site.Iam.IamAsync(
                "CreatePolicy",
                ("PolicyName", "readers"),
                ("PolicyDocument", Policy(Statement("Allow", "s3:GetObject")))
            )
        ).Ok();

        var names = JsonNode.Parse((await site.RunAsync("policy", "list")).Output)!["policies"]!
            .AsArray()
            .Select(policy => (string?)policy!["name"])
            .ToArray();
        var shown = JsonNode.Parse((await site.RunAsync("policy", "show", "readers")).Output)!;

        names[0].ShouldBe("readers");
        names.ShouldContain("AmazonS3FullAccess");
        ((string?)shown["document"]!["Statement"]![0]!["Action"]).ShouldBe("s3:GetObject");
        (await site.RunAsync("policy", "list", "--account", "other")).Output.ShouldNotContain("readers");
        (await site.RunAsync("policy", "show", "absent")).ExitCode.ShouldBe(1);
    }

    private static T Pick<T>(Random random, T[] items) => items[random.Next(items.Length)];

    /// <summary>Creates a bucket with random policies, ACLs and settings, and returns a description of them.</summary>
    private static async Task<string> ArrangeAsync(DenialSite site, string bucket, Random random)
    {
        await site.PutAsync($"/{bucket}", "", ("x-amz-acl", "public-read-write"));
        await site.PutAsync($"/{bucket}/cat");
        await site.PutAsync($"/{bucket}/open/tagged", "", ("x-amz-tagging", "team=red"));
        await site.PutAsync($"/{bucket}/open/public", "", ("x-amz-acl", "public-read"));
        (await site.SendAsync(Other, "PUT", $"/{bucket}/theirs")).Status.ShouldBe(200);
        var acl = Pick(random, ["private", "private", "public-read", "public-read-write"]);
        await site.PutAsync($"/{bucket}?acl", "", ("x-amz-acl", acl));

        string[] own =
        [
            .. Enumerable.Range(0, random.Next(1, 4)).Select(_ => RandomStatement(random, bucket, principal: "")),
        ];
        await site.SetUserPolicyAsync(own);
        string[] principals = ["'Principal':'*'", "'Principal':{'CanonicalUser':'other'}"];
        string[] shared =
        [
            .. Enumerable
                .Range(0, random.Next(3))
                .Select(_ => RandomStatement(random, bucket, Pick(random, principals))),
        ];
        if (shared.Length > 0)
        {
            await site.PutAsync($"/{bucket}?policy", Policy(shared));
        }

        var setting = Pick(
            random,
            ["BlockPublicPolicy", "BlockPublicPolicy", "IgnorePublicAcls", "RestrictPublicBuckets"]
        );
        await site.PutAsync(
            $"/{bucket}?publicAccessBlock",
            $"<PublicAccessBlockConfiguration><{setting}>true</{setting}></PublicAccessBlockConfiguration>"
        );
        return $"{acl}, {setting}, user: {string.Join(',', own)}, bucket: {string.Join(',', shared)}";
    }

    private static string RandomStatement(Random random, string bucket, string principal)
    {
        var action = Pick(random, ["s3:GetObject", "s3:GetObject*", "s3:*Object", "s3:ListBucket"]);
        var resource = action == "s3:ListBucket" ? $"#{bucket}" : $"#{bucket}/{Pick(random, ["*", "*", "open/*"])}";
        var condition = Pick(random, action == "s3:ListBucket" ? Conditions[..^1] : Conditions);
        return Statement(
            random.Next(4) == 0 ? "Deny" : "Allow",
            action,
            resource,
            $"{principal},{condition}".Trim(',')
        );
    }
}
