using System.Collections.Immutable;
using System.Globalization;
using System.IO.Enumeration;
using System.Net;
using System.Text.RegularExpressions;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.Tests.WebConsole;

/// <summary>A request against which a policy and its summary are compared.</summary>
/// <param name="Path">A bucket, a bucket and a key, or <c>*</c> for the account.</param>
/// <param name="User">A user of account <see cref="Account"/>, or null for an anonymous request.</param>
internal sealed record SampleRequest(
    string Action,
    string Path,
    string? User,
    string? Prefix,
    string Address,
    bool IsTls,
    string Time
) : IConditionKeys
{
    public const string Account = "111122223333";

    public PolicyRequest ToPolicyRequest()
    {
        var caller = User is null
            ? PolicyCaller.Anonymous
            : new PolicyCaller { AccountIds = [Account], Arn = $"arn:aws:iam::{Account}:user/{User}" };
        return new PolicyRequest(Action, "arn:aws:s3:::" + Path, caller, this);
    }

    public ImmutableArray<string> Find(string key) =>
        key switch
        {
            "aws:username" when User is not null => [User],
            "s3:prefix" when Prefix is not null => [Prefix],
            "aws:sourceip" => [Address],
            "aws:securetransport" => [IsTls ? "true" : "false"],
            "aws:currenttime" => [Time],
            _ => [],
        };
}

/// <summary>Reads a sentence of the console as a person would, without its policy. Words that it does not know fail the test.</summary>
internal sealed class SummaryClaim
{
    private const string Name = "(?:“[^”]*”|[^ ,]+)";
    private const string Place = $"(?:in|with a path that matches|with a path that equals) {Name}";

    private static readonly Dictionary<string, string> Deeds = new(StringComparer.Ordinal)
    {
        ["read files"] = "s3:GetObject",
        ["read versions"] = "s3:GetObjectVersion",
        ["read the ACLs of files"] = "s3:GetObjectAcl",
        ["write files"] = "s3:PutObject",
        ["delete files"] = "s3:DeleteObject",
        ["permanently delete versions"] = "s3:DeleteObjectVersion",
        ["list files"] = "s3:ListBucket",
        ["list versions"] = "s3:ListBucketVersions",
        ["list buckets"] = "s3:ListAllMyBuckets",
    };

    private static readonly Regex Sentence = new(
        $"^(?:Can|Cannot|(?:Allowed|Denied) for (?<who>[^:]+):) (?<deeds>.+?)(?: (?<place>{Place})(?:(?:, | and )(?<place>{Place}))*)?"
            + @"(?:, if the request (?<clauses>.+?))?(?<unless>, unless this policy denies it)?\.$",
        RegexOptions.ExplicitCapture,
        TimeSpan.FromMinutes(1)
    );

    private readonly string[] _who;
    private readonly string[] _deeds;
    private readonly string[] _places;
    private readonly string[] _clauses;

    public SummaryClaim(string sentence)
    {
        var match = Sentence.Match(sentence);
        match.Success.ShouldBeTrue(sentence);
        Text = sentence;
        HasException = match.Groups["unless"].Success;
        _who = Split(match.Groups["who"].Value, ", ", " and ");
        _deeds = Split(match.Groups["deeds"].Value, ", ", " and ");
        _places = [.. match.Groups["place"].Captures.Select(place => place.Value)];
        _clauses = Split(match.Groups["clauses"].Value, " and ");
    }

    public string Text { get; }

    public bool HasException { get; }

    public bool IsDenial =>
        Text.StartsWith("Cannot ", StringComparison.Ordinal) || Text.StartsWith("Denied ", StringComparison.Ordinal);

    public bool Covers(SampleRequest request) =>
        (_who.Length == 0 || _who.Any(who => IsCaller(who, request)))
        && _deeds.Any(deed => IsDeed(deed, request))
        && (_places.Length == 0 || _places.Any(place => IsAt(place, request)))
        && _clauses.All(clause => Holds(clause, request));

    private static string[] Split(string text, params string[] separators) =>
        text.Split(separators, StringSplitOptions.RemoveEmptyEntries);

    private static string? After(string start, string text) =>
        text.StartsWith(start, StringComparison.Ordinal) ? text[start.Length..] : null;

    // A name with a variable describes nothing if the request has no user.
    private static string Expand(string name, SampleRequest request) =>
        name.Trim('“', '”').Replace("${aws:username}", request.User ?? "\n", StringComparison.Ordinal);

    private static bool IsLike(string pattern, string text, bool ignoreCase = false) =>
        text.Length == 0
            ? pattern.Trim('*').Length == 0
            : FileSystemName.MatchesSimpleExpression(pattern, text, ignoreCase);

    private static bool IsCaller(string who, SampleRequest request) =>
        who == "everyone"
        || (request.User is not null && who == $"account {SampleRequest.Account}")
        || who == $"user {request.User} of account {SampleRequest.Account}";

    private static bool IsDeed(string deed, SampleRequest request)
    {
        var target = S3Actions.All[request.Action];
        return deed.Replace(" (except by version)", "", StringComparison.Ordinal).Split(' ') switch
        {
            ["perform", "any", "action"] => true,
            ["perform", "any", var kind, "action"] => IsKind(kind),
            ["perform", "any", "file-level", var kind, "action"] => target == ActionTarget.Object && IsKind(kind),
            ["perform", "any", "bucket-level", var kind, "action"] => target == ActionTarget.Bucket && IsKind(kind),
            ["use", var action] => action == request.Action,
            var words => Deeds[string.Join(' ', words)] == request.Action,
        };

        bool IsKind(string kind) => kind == "S3" || IsLike(kind, request.Action, ignoreCase: true);
    }

    private static bool IsAt(string place, SampleRequest request)
    {
        if (After("with a path that matches ", place) is { } pattern)
        {
            return IsLike(Expand(pattern, request), request.Path);
        }

        if (After("with a path that equals ", place) is { } path)
        {
            return Expand(path, request) == request.Path;
        }

        var container = Expand(place["in ".Length..], request);
        return request.Path == container
            || request.Path.StartsWith(container.TrimEnd('/') + "/", StringComparison.Ordinal);
    }

    private static bool Holds(string clause, SampleRequest request)
    {
        var isNegated =
            clause.StartsWith("does not ", StringComparison.Ordinal)
            || clause.StartsWith("has no ", StringComparison.Ordinal);
        var isTrue = Split(clause, ", ", " or ", " ") switch
        {
            [.., "TLS"] => request.IsTls,
            ["comes", "from", .. var networks] => networks.Any(IsFrom),
            ["does", "not", "come", "from", .. var networks] => networks.Any(IsFrom),
            ["is", "made", "after", var time] => Parse(request.Time) > Parse(time),
            ["is", "made", "before", var time] => Parse(request.Time) < Parse(time),
            ["has", _, "prefix", "that", "equals", .. var names] => names.Any(name =>
                Expand(name, request) == request.Prefix
            ),
            ["has", _, "prefix", "that", "matches", .. var names] => names.Any(name =>
                request.Prefix is { } prefix && IsLike(Expand(name, request), prefix)
            ),
            _ => throw new InvalidOperationException($"Unknown clause: {clause}"),
        };
        return isTrue != isNegated;

        bool IsFrom(string network) => IPNetwork.Parse(network).Contains(IPAddress.Parse(request.Address));

        static DateTimeOffset Parse(string time) => DateTimeOffset.Parse(time, CultureInfo.InvariantCulture);
    }
}
