using System.Collections.Immutable;

namespace BleepStore.Configuration.Sources;

/// <summary>Refuses the MinIO variables that turn on a protection which BleepStore lacks (ADR 106).</summary>
internal static class MinioProtections
{
    private const string Audit =
        "Set logging.audit_log, and send that log to your collector (docs/reference/request-logs.md)";
    private const string Policies = "Write the plugin's rules as policies (docs/reference/declarations.md)";

    /// <summary>Checks the variables that no setting has read.</summary>
    /// <exception cref="ConfigurationException">A variable turns on such a protection.</exception>
    public static void RejectUnsupported(MinioVariables variables)
    {
        ImmutableArray<string> errors =
        [
            .. from name in variables.Unread
            let advice = FindAdvice(name, variables)
            where advice is not null
            select $"the variable {name} turns on a protection that BleepStore does not have. {advice}. Then remove the variable.",
        ];
        if (!errors.IsEmpty)
        {
            throw new ConfigurationException(errors);
        }
    }

    // An audit target can have a name, as in MINIO_AUDIT_WEBHOOK_ENABLE_PRIMARY.
    private static string? FindAdvice(string name, MinioVariables variables) =>
        name.Split('_')[1..] switch
        {
            ["API", "ROOT", "ACCESS"] when !MinioVariables.IsOn(variables.Peek(name)) =>
                "The root credentials always work, so give them a long random secret that no client has",
            ["WORM"] when !MinioVariables.IsOff(variables.Peek(name)) =>
                "Give each bucket Object Lock with a default retention (docs/use/versioning.md)",
            ["POLICY", "PLUGIN" or "OPA", "URL"] when !IsTurnedOff(name, variables) => Policies,
            ["IAM", "OPA", "URL"] => Policies,
            ["IDENTITY", "PLUGIN", "URL"] when !IsTurnedOff(name, variables) =>
                "Use OpenID Connect or LDAP instead (docs/use/openid-connect.md)",
            ["AUDIT", "WEBHOOK" or "KAFKA", "ENABLE", ..] when !MinioVariables.IsOff(variables.Peek(name)) => Audit,
            ["AUDIT", "WEBHOOK", "ENDPOINT", .. var target] when HasNoSwitch("WEBHOOK", target, variables) => Audit,
            ["AUDIT", "KAFKA", "BROKERS", .. var target] when HasNoSwitch("KAFKA", target, variables) => Audit,
            ["AUDIT", "LOGGER", "HTTP", "ENDPOINT", ..] => Audit,
            _ => null,
        };

    private static bool IsTurnedOff(string url, MinioVariables variables) =>
        MinioVariables.IsOff(variables.Peek(url[..^"URL".Length] + "ENABLE"));

    // MinIO may have the switch in its stored configuration.
    private static bool HasNoSwitch(string kind, string[] target, MinioVariables variables) =>
        variables.Peek(string.Join('_', ["MINIO_AUDIT", kind, "ENABLE", .. target])) is null;
}
