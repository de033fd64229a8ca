using System.Text.RegularExpressions;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Rules.Policies;

/// <summary>Finds the resources that lack a colon, such as <c>arn:aws:s3::private/*</c>. A Deny on such a resource never applies.</summary>
internal static partial class IncompleteArns
{
    public const string Problem = "lacks one of the six parts of arn:PARTITION:SERVICE:REGION:ACCOUNT:RESOURCE";

    private const int Parts = 6;
    private const int PartsUpToService = 3;

    /// <summary>Returns true for an ARN with too few parts, unless a final wildcard stands for the rest, as in <c>arn:aws:s3:*</c>.</summary>
    public static bool IsIncomplete(string resource)
    {
        var parts = Variable().Replace(resource, "v").Split(':');
        var endsInWildcard = parts.Length <= PartsUpToService ? resource.EndsWith('*') : parts[^1].StartsWith('*');
        return parts is ["arn", _, ..] && parts.Length < Parts && !endsInWildcard;
    }

    public static IEnumerable<StatementFlaw> Find(PolicyDocument policy) =>
        from entry in policy.Statements.Index()
        from resource in entry.Item.Resources?.Patterns ?? []
        where IsIncomplete(resource.Source)
        select new StatementFlaw(
            entry.Index,
            entry.Item,
            resource.Source,
            $"has the resource {LogText.Quote(resource.Source)}, which {Problem}"
        );

    // The colon in a variable's name separates no parts.
    [GeneratedRegex(@"\$\{[^$}]*\}", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: Timeout.Infinite)]
    private static partial Regex Variable();
}
