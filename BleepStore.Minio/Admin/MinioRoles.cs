using System.Collections.Frozen;
using BleepStore.S3.Authorization;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.Minio.Admin;

/// <summary>Relates MinIO's <c>admin:</c> permissions to the server roles.</summary>
internal static class MinioRoles
{
    // The actions that MinIO's releases have given to its diagnostics policy.
    private static readonly string[] Diagnostics =
    [
        "admin:BandwidthMonitor",
        "admin:ConsoleLog",
        "admin:OBDInfo",
        "admin:Profiling",
        "admin:Prometheus",
        "admin:ServerInfo",
        "admin:ServerTrace",
        "admin:TopLocksInfo",
    ];

    private static readonly FrozenSet<string> Supported = Capability
        .InIam.SelectMany(capability => capability.Actions)
        .Concat(["admin:EnableUser", "admin:DisableUser", "admin:EnableGroup", "admin:DisableGroup"])
        .Concat(["admin:ServerInfo", "admin:ListTier", "admin:GetBucketQuota", "admin:SetBucketQuota"])
        .Concat(["admin:GetBucketTarget", "admin:SetBucketTarget", "admin:ReplicationDiff"])
        .ToFrozenSet(StringComparer.OrdinalIgnoreCase);

    /// <summary>Returns the ARN of the server role that goes with the name of a MinIO policy, or null.</summary>
    public static string? FindArn(string name) =>
        name switch
        {
            "consoleAdmin" => ManagedPolicy.AdministratorArn,
            "diagnostics" => ManagedPolicy.ViewerArn,
            _ => null,
        };

    /// <summary>Returns the ARN of the server role that goes with an unmodified built-in policy of MinIO, or null.</summary>
    /// <param name="document">The policy in IAM's syntax.</param>
    public static string? FindArn(string name, string document)
    {
        if (FindArn(name) is not { } arn)
        {
            return null;
        }

        var policy = PolicyCache.Compile(document, PolicyKind.Identity);
        var actions = ListAllowed(policy).ToHashSet(StringComparer.Ordinal);
        var isUnmodified =
            arn == ManagedPolicy.AdministratorArn
                ? actions.Contains("admin:*") && actions.Contains("s3:*")
                : actions.SetEquals(Diagnostics) || actions.SetEquals(["admin:ServerInfo"]);
        return isUnmodified && policy.Statements.All(IsUnrestricted) ? arn : null;
    }

    /// <summary>Lists the <c>admin:</c> actions of a policy that have no effect here, or only in part.</summary>
    public static IEnumerable<string> ListUnsupported(string document) =>
        ListAllowed(PolicyCache.Compile(document, PolicyKind.Identity))
            .Where(action => action.StartsWith("admin:", StringComparison.OrdinalIgnoreCase))
            .Where(action => !Supported.Contains(action))
            .Distinct(StringComparer.OrdinalIgnoreCase);

    private static IEnumerable<string> ListAllowed(PolicyDocument policy) =>
        policy
            .Statements.Where(statement => statement is { Effect: PolicyEffect.Allow, Actions.IsNegated: false })
            .SelectMany(statement => statement.Actions.Patterns, (_, action) => action.Source);

    private static bool IsUnrestricted(PolicyStatement statement) =>
        statement is { Effect: PolicyEffect.Allow, Conditions.IsEmpty: true, Resources.IsNegated: false }
        && statement.Resources.Patterns.Any(resource => resource.Source is "*" or "arn:aws:s3:::*");
}
