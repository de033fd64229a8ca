using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using BleepStore.Common;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.Cli.Buckets;

/// <summary>An access key that is limited to one bucket, and what a client needs to use it.</summary>
/// <param name="Name">The bucket's name.</param>
/// <param name="Access"><c>read</c>, <c>write</c> or <c>owner</c>.</param>
/// <param name="Prefix">The folder that the key is limited to, or an empty string.</param>
internal sealed partial record BucketKey(string Name, string Access, string Prefix, DateTimeOffset? ExpiresAt)
{
    private const string Boto3Usage =
        """# boto3:    boto3.client("s3", endpoint_url=os.environ["AWS_ENDPOINT_URL"], region_name=os.environ["AWS_REGION"])""";

    private static readonly (string Variable, string Effect)[] Conflicts =
    [
        ("AWS_ENDPOINT_URL_S3", "S3 clients prefer it to AWS_ENDPOINT_URL"),
        ("AWS_SESSION_TOKEN", "the server rejects this key together with a session token"),
    ];

    public string Endpoint { get; init; } = "";

    public string Region { get; init; } = "";

    public string User { get; init; } = "";

    public string AccessKey { get; init; } = "";

    public string SecretKey { get; init; } = "";

    private string Deeds =>
        Access switch
        {
            "read" => "read",
            "write" => "read, write and delete",
            _ =>
                "set lifecycle rules, which can delete versions for good, and CORS and tags, and read, write and delete",
        };

    /// <summary>Escapes the characters that a policy would read as wildcards or variables.</summary>
    public static string EscapeWildcards(string text) => PolicySyntax().Replace(text, "$${$0}");

    /// <summary>Describes the variables of the user's shell that would keep the scripts' variables from working.</summary>
    public static IEnumerable<string> ListConflicts(IReadOnlyDictionary<string, string> environment) =>
        Conflicts
            .Where(conflict => !string.IsNullOrEmpty(environment.GetValueOrDefault(conflict.Variable)))
            .Select(conflict =>
                $"{conflict.Variable} is set, and {conflict.Effect}. Unset it before you use this key in this shell."
            );

    /// <summary>Returns the policy of the key's user. The console builds the same policy in <c>panels/policies.js</c>.</summary>
    public string CreatePolicy()
    {
        var statements = BucketKeyPolicy.CreateStatements([Name], writes: Access != "read", EscapeWildcards(Prefix));
        if (Access == "owner")
        {
            statements = statements.Append(BucketKeyPolicy.CreateOwnerStatement(Name));
        }

        if (ExpiresAt is { } end)
        {
            statements = statements.Append(DenyAfter(end));
        }

        return new JsonObject
        {
            ["Version"] = "2012-10-17",
            ["Statement"] = new JsonArray([.. statements]),
        }.ToJsonString();
    }

    /// <summary>Returns the key as a shell script, with the usage of popular clients in comments.</summary>
    public string ToScript() =>
        $"""
            {FormatHeader()}
            export AWS_ACCESS_KEY_ID={ShellText.Quote(AccessKey)}
            export AWS_SECRET_ACCESS_KEY={ShellText.Quote(SecretKey)}
            export AWS_ENDPOINT_URL={ShellText.Quote(Endpoint)}
            export AWS_REGION={ShellText.Quote(Region)}

            # AWS CLI:  aws s3 ls {ShellText.Quote($"s3://{Name}/{Prefix}")} --endpoint-url "$AWS_ENDPOINT_URL"
            # rclone:   rclone lsf {ShellText.Quote(
                $":s3:{Name}/{Prefix}"
            )} --s3-provider Other --s3-env-auth --s3-endpoint "$AWS_ENDPOINT_URL" --s3-region "$AWS_REGION"
            {Boto3Usage}
            """;

    /// <summary>Returns the script for PowerShell. It has no empty line, because <c>Invoke-Expression</c> rejects one in its input.</summary>
    public string ToPowerShell() =>
        $"""
            {FormatHeader()}
            $env:AWS_ACCESS_KEY_ID = {QuoteForPowerShell(AccessKey)}
            $env:AWS_SECRET_ACCESS_KEY = {QuoteForPowerShell(SecretKey)}
            $env:AWS_ENDPOINT_URL = {QuoteForPowerShell(Endpoint)}
            $env:AWS_REGION = {QuoteForPowerShell(Region)}
            # AWS CLI:  aws s3 ls {QuoteForPowerShell($"s3://{Name}/{Prefix}")} --endpoint-url $env:AWS_ENDPOINT_URL
            # rclone:   rclone lsf {QuoteForPowerShell(
                $":s3:{Name}/{Prefix}"
            )} --s3-provider Other --s3-env-auth --s3-endpoint $env:AWS_ENDPOINT_URL --s3-region $env:AWS_REGION
            {Boto3Usage}
            """;

    private string FormatHeader() =>
        $"""
            # The user {User} can {Deeds} {Name}/{Prefix}{(
                ExpiresAt is { } end ? $" until {Format(end)}" : ""
            )}.
            # The secret is not shown again. To revoke the key, run: bleepstore user delete {User} --force
            """;

    private static string QuoteForPowerShell(string value) => $"'{PowerShellQuote().Replace(value, "$0$0")}'";

    private static JsonObject DenyAfter(DateTimeOffset end) =>
        new()
        {
            ["Effect"] = "Deny",
            ["Action"] = new JsonArray(JsonValue.Create("*")),
            ["Resource"] = "*",
            ["Condition"] = new JsonObject
            {
                ["DateGreaterThan"] = new JsonObject { ["aws:CurrentTime"] = Format(end) },
            },
        };

    private static string Format(DateTimeOffset time) =>
        time.UtcDateTime.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);

    // In a policy, ${*} stands for a literal asterisk.
    [GeneratedRegex("[*?$]", RegexOptions.None, matchTimeoutMilliseconds: Timeout.Infinite)]
    private static partial Regex PolicySyntax();

    // PowerShell also ends a string at a typographic quotation mark.
    [GeneratedRegex(@"['\u2018-\u201B]", RegexOptions.None, matchTimeoutMilliseconds: Timeout.Infinite)]
    private static partial Regex PowerShellQuote();
}
