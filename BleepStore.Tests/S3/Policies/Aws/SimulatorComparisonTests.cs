using System.Collections.Immutable;
using System.Text.Json.Nodes;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.Objects;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Policies;
using BleepStore.Tests.Support.Http;

namespace BleepStore.Tests.S3.Policies.Aws;

/// <summary>Compares the decisions on random identity, session and bucket policies with those of <c>iam-simulate</c>.</summary>
[Part(Parts.Clients)]
public sealed class SimulatorComparisonTests
{
    private const string Owner = "111122223333";
    private const string Ann = $"arn:aws:iam::{Owner}:user/ann";
    private const string Role = $"arn:aws:iam::{Owner}:role/app";
    private const string Session = $"arn:aws:sts::{Owner}:assumed-role/app/night";
    private const string Stranger = "arn:aws:iam::444455556666:user/bob";
    private const string Reading = "'Action':'s3:GetObject','Resource':'arn:aws:s3:::box/*'";

    private static readonly string?[] Callers = [Ann, Ann, Session, Session, Stranger, null];
    private static readonly string[] Principals =
    [
        "*",
        "*",
        Ann,
        Role,
        Stranger,
        $"arn:aws:iam::{Owner}:root",
        "444455556666",
    ];
    private static readonly string[] Actions = ["s3:GetObject", "s3:PutObject", "s3:DeleteObject"];
    private static readonly string[] ActionPatterns =
    [
        .. Actions,
        "s3:*",
        "s3:*",
        "s3:Get*",
        "s3:*Object",
        "S3:get?bject",
    ];
    private static readonly string[] ObjectKeys = ["ann/a", "ann/b", "bob/a", "Ann/a"];
    private static readonly string[] ResourcePatterns =
    [
        "*",
        "*",
        "ann/*",
        "*/a",
        "?ob/a",
        "ann/b",
        "${aws:UserAgent}/*",
        "${aws:username, 'bob'}/*",
    ];

    private static readonly Family[] Families =
    [
        new(
            "aws:Referer",
            ["StringEquals", "StringNotEquals", "StringEqualsIgnoreCase", "StringNotEqualsIgnoreCase"],
            ["ann", "Ann", "bob"],
            ["ann", "bob", "${aws:UserAgent}"]
        ),
        new("aws:username", ["StringLike", "StringNotLike"], ["ann", "bob", "Ann"], ["a*", "?ob", "ann", "*n"]),
        new(
            "aws:SourceIp",
            ["IpAddress", "NotIpAddress"],
            ["192.0.2.7", "198.51.100.1", "2001:db8::1"],
            ["192.0.2.0/24", "198.51.100.1/32", "2001:db8::/32"]
        ),
        new("aws:SecureTransport", ["Bool"], ["true", "false"], ["true", "false"]),
        new(
            "aws:MultiFactorAuthAge",
            [
                "NumericEquals",
                "NumericNotEquals",
                "NumericLessThan",
                "NumericLessThanEquals",
                "NumericGreaterThan",
                "NumericGreaterThanEquals",
            ],
            ["5", "10", "15"],
            ["5", "10"]
        ),
        new(
            "aws:TokenIssueTime",
            [
                "DateEquals",
                "DateNotEquals",
                "DateLessThan",
                "DateLessThanEquals",
                "DateGreaterThan",
                "DateGreaterThanEquals",
            ],
            ["2030-01-01T00:00:00Z", "2031-01-01T00:00:00Z"],
            ["2030-01-01T00:00:00Z", "2030-06-01T00:00:00Z"]
        ),
        new(
            "aws:SourceArn",
            ["ArnLike", "ArnNotLike", "ArnEquals", "ArnNotEquals"],
            [Ann, Stranger, Role],
            [Ann, "arn:aws:iam::*:user/*", $"arn:aws:iam::{Owner}:*"]
        ),
        new(
            "aws:CalledVia",
            [
                "ForAllValues:StringEquals",
                "ForAllValues:StringNotEquals",
                "ForAnyValue:StringEquals",
                "ForAnyValue:StringNotLike",
            ],
            ["a", "b", "c"],
            ["a", "b"]
        ),
    ];

    /// <summary>The deliberate differences, which the random policies avoid. BleepStore allows each request, and the simulator does not.</summary>
    private static readonly (string Source, Case Case)[] Differences =
    [
        (
            "A negated operator matches a variable without a value: "
                + "https://docs.aws.amazon.com/IAM/latest/UserGuide/reference_policies_variables.html#policy-vars-no-value",
            new(Ann)
            {
                Identity =
                    $"{{'Effect':'Allow',{Reading},'Condition':{{'StringNotEquals':{{'aws:UserAgent':'${{aws:username}}'}}}}}}",
            }
        ),
        (
            "A resource whose variable has no value matches nothing, so NotResource matches: the same page",
            new(Ann)
            {
                Identity = "{'Effect':'Allow','Action':'s3:*','NotResource':'arn:aws:s3:::box/${aws:username}'}",
            }
        ),
        (
            "A session policy does not limit a grant to the session's ARN: "
                + "https://docs.aws.amazon.com/IAM/latest/UserGuide/access_policies.html#policies_session",
            new(Session)
            {
                SessionPolicy = "{'Effect':'Allow','Action':'s3:PutObject','Resource':'*'}",
                Bucket = $"{{'Effect':'Allow','Principal':{{'AWS':'{Session}'}},{Reading}}}",
            }
        ),
        (
            "ForAnyValue with IfExists matches a missing key. AWS's documentation supports both readings: docs/reference/deviations.md",
            new(Ann)
            {
                Identity =
                    $"{{'Effect':'Allow',{Reading},'Condition':{{'ForAnyValue:StringEqualsIfExists':{{'aws:CalledVia':'a'}}}}}}",
            }
        ),
    ];

    [Fact]
    [Part(Parts.Lengthy)]
    public async Task Random_policies_get_the_same_decisions()
    {
        var seed = Seeds.Of("BLEEPSTORE_POLICY_SEED", 20270104);
        var random = new Random(seed);
        var cases = Enumerable.Range(0, 3000).Select(_ => Draw(random)).ToList();

        var simulated = await PolicyOracle.SimulateAsync(cases.Select(each => each.ToJson()));

        simulated.Distinct().ShouldBe(["Allowed", "ExplicitlyDenied", "ImplicitlyDenied"], ignoreOrder: true);
        simulated.Count(result => result == "Allowed").ShouldBeGreaterThan(cases.Count / 10);
        var differing = cases.Where((each, index) => IsAllowed(each) != (simulated[index] == "Allowed")).ToList();
        var shortest = differing
            .Select(each => $"allowed: {IsAllowed(each)} {each.ToJson().ToJsonString()}")
            .OrderBy(text => text.Length);
        differing.Count.ShouldBe(0, $"Seed {seed}:\n{string.Join('\n', shortest.Take(12))}");
    }

    [Fact]
    public async Task Each_deliberate_difference_still_exists()
    {
        var simulated = await PolicyOracle.SimulateAsync(Differences.Select(difference => difference.Case.ToJson()));

        foreach (var (difference, result) in Differences.Zip(simulated))
        {
            (IsAllowed(difference.Case), result).ShouldBe((true, "ImplicitlyDenied"), difference.Source);
        }
    }

    private static bool IsAllowed(Case request)
    {
        var caller = request.Principal is not { } arn
            ? (Caller)Caller.Anonymous.Instance
            : new Caller.Account(arn.Split(':')[4], "", "key", IsRoot: false)
            {
                HasFullAccountAccess = false,
                Arn = arn,
                IssuerArn = arn == Session ? Role : null,
                Session = arn == Session ? new CallerSession(SessionKind.Role, "night", default, default) : null,
            };
        var configurations = ImmutableSortedDictionary<string, string>.Empty;
        var bucket = new BucketRecord
        {
            Name = "box",
            Region = "us-east-1",
            OwnerId = Owner,
            Acl = new AccessControlList(Owner, []),
            Configurations = request.Bucket is null
                ? configurations
                : configurations.Add(BucketAccess.PolicyName, Policy(request.Bucket)),
        };
        var incoming = new TestRequest("GET", "/box/" + request.Key).ToIncoming();
        var check = new AuthorizationRequest(
            VerifiedRequest.Verifier.ForAuthor(incoming, caller, default),
            GetObject.Definition,
            AccessRequirement.OnKey(request.Action, permission: null, incoming),
            bucket,
            Object: null
        );
        var policies = new PrincipalPolicies(Parse(request.Identity) ?? [], Parse(request.SessionPolicy));
        var keys = new TestKeys([.. request.Context.Select(pair => $"{pair.Key}={pair.Value}")]);
        var question = new PolicyRequest(request.Action, check.Resource, PolicyCallers.Of(caller), keys);
        var verdict = AccessRules.Evaluate(
            check,
            BucketAccess.ForBucket(bucket),
            request.Principal is null ? null : policies,
            question
        );
        return verdict == AccessVerdict.Allowed;

        static ImmutableArray<PolicyDocument>? Parse(string? statements) =>
            statements is null
                ? null
                : ImmutableArray.Create(PolicyDocument.Parse(Policy(statements), PolicyKind.Identity));
    }

    // The default of a variable keeps its single quotes.
    private static string Policy(string statements) =>
        $"{{'Version':'2012-10-17','Statement':[{statements}]}}"
            .Replace('\'', '"')
            .Replace(", \"bob\"}", ", 'bob'}", StringComparison.Ordinal);

    private static Case Draw(Random random)
    {
        var principal = Pick(random, Callers);
        var context = new List<(string Key, string Value)> { ("aws:UserAgent", Pick(random, ["ann", "bob"])) };
        foreach (var family in Families.Where(_ => random.Next(4) > 0))
        {
            var count = family.Key == "aws:CalledVia" ? 2 : 1;
            context.AddRange(random.GetItems(family.Sent, count).Distinct().Select(value => (family.Key, value)));
        }

        return new Case(principal)
        {
            Action = Pick(random, Actions),
            Key = Pick(random, ObjectKeys),
            Context = context,
            Identity = principal is null ? null : DrawPolicy(random, isBucket: false),
            SessionPolicy = principal == Session && random.Next(2) == 0 ? DrawPolicy(random, isBucket: false) : null,
            Bucket = random.Next(4) > 0 ? DrawPolicy(random, isBucket: true) : null,
        };
    }

    private static string DrawPolicy(Random random, bool isBucket) =>
        string.Join(',', Enumerable.Range(0, random.Next(1, 4)).Select(_ => DrawStatement(random, isBucket)));

    private static string DrawStatement(Random random, bool isBucket)
    {
        var resources = ResourcePatterns.Select(pattern => "arn:aws:s3:::box/" + pattern).ToArray();
        List<string> parts =
        [
            $"'Effect':'{(random.Next(4) == 0 ? "Deny" : "Allow")}'",
            $"'{(random.Next(6) == 0 ? "NotAction" : "Action")}':{Some(random, ActionPatterns)}",
            $"'{(random.Next(6) == 0 ? "NotResource" : "Resource")}':{Some(random, resources)}",
        ];
        if (isBucket)
        {
            parts.Add($"'Principal':{{'AWS':{Some(random, Principals)}}}");
        }

        var conditions = random
            .GetItems(Families, random.Next(3))
            .Distinct()
            .Select(family => DrawCondition(random, family))
            .ToList();
        if (conditions.Count > 0)
        {
            parts.Add(
                $"'Condition':{{{string.Join(',', conditions.DistinctBy(condition => condition.Split('{')[0]))}}}"
            );
        }

        return $"{{{string.Join(',', parts)}}}";
    }

    private static string DrawCondition(Random random, Family family)
    {
        if (random.Next(8) == 0)
        {
            return $"'Null':{{'{family.Key}':'{Pick(random, ["true", "false"])}'}}";
        }

        var name = Pick(random, family.Operators);
        var ifExists = !name.StartsWith("ForAnyValue:", StringComparison.Ordinal) && random.Next(4) == 0;
        return $"'{name}{(ifExists ? "IfExists" : "")}':{{'{family.Key}':{Some(random, family.Listed)}}}";
    }

    private static string Some(Random random, string[] choices) =>
        $"['{string.Join("','", random.GetItems(choices, random.Next(1, 3)).Distinct())}']";

    private static T Pick<T>(Random random, T[] choices) => choices[random.Next(choices.Length)];

    /// <summary>A condition key, with its operators, the values that requests send, and the values that policies list.</summary>
    private sealed record Family(string Key, string[] Operators, string[] Sent, string[] Listed);

    /// <summary>A request, and the statements of the policies that apply to it.</summary>
    /// <param name="Principal">The caller's ARN, or null for an anonymous caller.</param>
    private sealed record Case(string? Principal)
    {
        public string Action { get; init; } = "s3:GetObject";

        public string Key { get; init; } = "ann/a";

        public List<(string Key, string Value)> Context { get; init; } = [("aws:UserAgent", "ann")];

        public string? Identity { get; init; }

        public string? SessionPolicy { get; init; }

        public string? Bucket { get; init; }

        public JsonObject ToJson()
        {
            var context = new JsonObject();
            foreach (var values in Context.GroupBy(pair => pair.Key, pair => (JsonNode?)pair.Value))
            {
                context[values.Key] = values.Key == "aws:CalledVia" ? new JsonArray([.. values]) : values.Single();
            }

            return new JsonObject
            {
                ["principal"] = Principal,
                ["action"] = Action,
                ["resource"] = "arn:aws:s3:::box/" + Key,
                ["owner"] = Owner,
                ["context"] = context,
                ["identity"] = Identity is null ? null : JsonNode.Parse(Policy(Identity)),
                ["session"] = SessionPolicy is null ? null : JsonNode.Parse(Policy(SessionPolicy)),
                ["bucket"] = Bucket is null ? null : JsonNode.Parse(Policy(Bucket)),
            };
        }
    }
}
