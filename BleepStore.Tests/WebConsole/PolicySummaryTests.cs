using System.Text.Json;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.Tests.WebConsole;

/// <summary>What the console says about a policy agrees with the server's evaluator.</summary>
[Part(Parts.Clients)]
public sealed class PolicySummaryTests(ConsoleFixture bed) : ConsoleTest(bed)
{
    private const int Seed = 20_261_230;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Summaries_of_random_policies_cover_exactly_the_requests_that_the_evaluator_matches(
        bool isBucketPolicy
    )
    {
        TestContext.Current.TestOutputHelper!.WriteLine($"Seed: {Seed}");
        var kind = isBucketPolicy ? PolicyKind.Bucket : PolicyKind.Identity;
        var samples = new PolicySamples(Seed);
        var requests = Enumerable.Range(0, 300).Select(_ => samples.NextRequest(kind)).ToArray();
        var policies = Enumerable
            .Range(0, int.MaxValue)
            .Select(_ => samples.NextPolicy(kind))
            .Where(text => IsValid(text, kind))
            .Take(1000)
            .ToArray();

        var summaries = await SummarizeAsync(policies, isBucketPolicy ? PolicySamples.Bucket : null);

        foreach (var (text, summary) in policies.Zip(summaries))
        {
            var policy = PolicyDocument.Parse(text, kind);
            for (var index = 0; index < policy.Statements.Length; index++)
            {
                var items = Array.FindAll(summary, item => item.Index == index);
                FindDisagreement(policy, policy.Statements[index], items, requests).ShouldBeNull(text);
            }
        }

        var all = summaries.SelectMany(summary => summary).ToArray();
        all.Count(item => item.Sentence is not null).ShouldBeGreaterThan(250);
        all.Count(item => item.Sentence?.Contains(", if ", StringComparison.Ordinal) == true).ShouldBeGreaterThan(20);
        all.Count(item => item.Warning is not null).ShouldBeGreaterThan(20);
    }

    [Theory]
    [InlineData("Allow", "s3:GetObject", "photos/*", "Can read files in photos/.")]
    [InlineData("Allow", "s3:GetObject", "photos", "s3:GetObject covers nothing, because “Resource” must name files")]
    [InlineData(
        "Allow",
        "s3:ListBucket",
        "photos/*",
        "s3:ListBucket covers nothing, because “Resource” must name a bucket"
    )]
    [InlineData(
        "Allow",
        "s3:ListObjects",
        "photos",
        "s3:ListObjects covers nothing, because this server has no such action."
    )]
    [InlineData("Allow", "s3:GetObject", "photos/home/", "does not include the files in that folder")]
    [InlineData("Deny", "s3:*", "photos", "No file is covered")]
    [InlineData("Deny", "s3:DeleteObject", "photos/*", "Cannot delete files (except by version) in photos/.")]
    public async Task A_statement_that_covers_less_than_it_seems_to_says_so(
        string effect,
        string action,
        string path,
        string expected
    )
    {
        var policy = JsonSerializer.Serialize(
            new
            {
                Statement = new
                {
                    Effect = effect,
                    Action = action,
                    Resource = "arn:aws:s3:::" + path,
                },
            }
        );

        var first = (await SummarizeAsync([policy], bucket: null))[0][0];

        (first.Sentence ?? first.Warning).ShouldNotBeNull().ShouldContain(expected);
    }

    [Fact]
    public async Task The_console_knows_the_target_of_every_action()
    {
        await Page.GotoAsync($"{Console}console/");

        var known = await Page.EvaluateAsync<string[]>(
            "url => import(url).then(scope => scope.actionsMatching('*').map(({ name, target }) => `${name} ${target}`))",
            $"{Console}console/panels/policy-scope.js"
        );

        S3Actions.All.Select(action => $"{action.Key} {NameOf(action.Value)}").ShouldBeSubsetOf(known);

        static string NameOf(ActionTarget target) =>
            target switch
            {
                ActionTarget.Object => "file",
                ActionTarget.Bucket => "bucket",
                _ => "account",
            };
    }

    [Fact]
    public async Task The_editor_shows_warnings_and_JSON_as_text()
    {
        await SignInAsync("#/users/policies");
        await Button("New policy").First.ClickAsync();

        await Dialog
            .GetByLabel("Policy", new() { Exact = true })
            .FillAsync(
                """
                {"Version":"2012-10-17","Statement":[
                  {"Effect":"Allow","Action":"s3:*","Resource":["arn:aws:s3:::photos","arn:aws:s3:::photos/*"]},
                  {"Effect":"Deny","Action":"s3:DeleteObject","Resource":"arn:aws:s3:::photos","Sid":"<b>\u202e"}]}
                """
            );

        await Dialog.GetByText("Can perform any S3 action in photos, unless this policy denies it.").WaitForAsync();
        await Dialog.GetByText("Statement 2: s3:DeleteObject covers nothing").WaitForAsync();
        (await Dialog.Locator("pre").InnerTextAsync()).ShouldContain(@"<b>\u202e");
        (await FindBarriersAsync("policy editor")).ShouldBeEmpty();
    }

    private static bool IsValid(string text, PolicyKind kind)
    {
        try
        {
            return PolicyDocument.Parse(text, kind, PolicySamples.Bucket) is not null;
        }
        catch (PolicyException)
        {
            return false;
        }
    }

    private static string? FindDisagreement(
        PolicyDocument policy,
        PolicyStatement statement,
        Item[] items,
        SampleRequest[] requests
    )
    {
        var claims = items
            .Select(item => item.Sentence)
            .OfType<string>()
            .Select(sentence => new SummaryClaim(sentence))
            .ToArray();
        var isJson = items.Any(item => item.Json is not null);
        foreach (var request in requests)
        {
            var isMatch = statement.Match(request.ToPolicyRequest()) != PrincipalMatch.None;
            var claim = Array.Find(claims, claim => claim.Covers(request));
            if (!isJson && isMatch != (claim is not null))
            {
                return $"The statement's match of {request} is {isMatch}, but it reads: {string.Join(' ', claims.Select(other => other.Text))}";
            }

            if (
                claim is { HasException: false }
                && claim.IsDenial != (policy.Evaluate(request.ToPolicyRequest()) == PolicyDecision.Deny)
            )
            {
                return $"The policy decides {request} otherwise than: {claim.Text}";
            }

            if (isMatch && Array.Find(items, item => Excludes(item.Warning, request)) is { } wrong)
            {
                return $"The statement matches {request}, despite: {wrong.Warning}";
            }
        }

        return null;
    }

    private static bool Excludes(string? warning, SampleRequest request) =>
        warning?.Split(": ")[^1].Split(' ') switch
        {
            [var action, "covers", "nothing,", ..] => System.IO.Enumeration.FileSystemName.MatchesSimpleExpression(
                action,
                request.Action
            ),
            ["No", "file", "is", "covered,", ..] => S3Actions.All[request.Action] == ActionTarget.Object,
            _ => false,
        };

    private async Task<Item[][]> SummarizeAsync(string[] policies, string? bucket)
    {
        await Page.GotoAsync($"{Console}console/");
        var json = await Page.EvaluateAsync<string>(
            "({ url, policies, bucket }) => import(url).then(module => JSON.stringify(policies.map(text => module.summarize(JSON.parse(text), bucket))))",
            new
            {
                url = $"{Console}console/panels/policy-summary.js",
                policies,
                bucket,
            }
        );
        return JsonSerializer.Deserialize<Item[][]>(json, JsonSerializerOptions.Web)!;
    }

    private sealed record Item(int Index, string? Sentence, string? Warning, string? Json);
}
