using System.Collections.Frozen;
using System.Text.Json.Nodes;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.QueryApi;
using BleepStore.S3.Operations.QueryApi.Iam;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.WebConsole.Identities;

/// <summary>
/// Tells the console what the caller may do with one user, group, role or policy, and how to delete it. It changes nothing, and
/// asks the code that authorizes IAM requests.
/// </summary>
internal sealed class IdentityPermissions(
    IEnumerable<IQueryActions> groups,
    QueryAuthorizer authorizer,
    IPrincipalPolicies policies,
    IdentityEditor identities,
    DeletionPlanner deletions,
    ServerRoles roles,
    RoleHolders holders
)
{
    private const int MaxSamples = 10;

    // The actions whose resource is not known until the caller fills in a dialog.
    private static readonly (string Action, string Type)[] OpenActions =
    [
        ("CreateUser", "user"),
        ("CreateGroup", "group"),
        ("CreateRole", "role"),
        ("CreatePolicy", "policy"),
        ("AddUserToGroup", "group"),
    ];

    private readonly FrozenDictionary<string, QueryAction> _actions = groups
        .SelectMany(group => group.Actions)
        .Where(action => action.Service == QueryService.Iam)
        .ToFrozenDictionary(action => action.Name, StringComparer.Ordinal);

    /// <summary>
    /// Writes the allowed actions on the identity in the query's <c>kind</c> and <c>name</c>. With <c>deletion</c>, writes that plan.
    /// Without a <c>kind</c>, writes the actions that are allowed for some name.
    /// </summary>
    public async Task WriteAsync(HttpContext context, VerifiedRequest request)
    {
        var cancellationToken = context.RequestAborted;
        var result = request.Query.Contains("kind")
            ? await DescribeAsync(request, cancellationToken)
            : await ListOpenAsync(request, cancellationToken);
        context.Response.ContentType = "application/json";
        await context.Response.WriteAsync(result.ToJsonString(), cancellationToken);
    }

    private static JsonNode ToJson(IamStep step) =>
        new JsonObject
        {
            ["action"] = step.Action,
            ["parameters"] = new JsonObject(
                step.Parameters.Select(each => KeyValuePair.Create(each.Name, (JsonNode?)each.Value))
            ),
        };

    private async Task<JsonObject> DescribeAsync(VerifiedRequest request, CancellationToken cancellationToken)
    {
        var identity = await GetAsync(request, cancellationToken);
        return request.Query.Contains("deletion")
            ? await PlanDeletionAsync(request, identity, cancellationToken)
            : await ListAllowedAsync(request, identity, cancellationToken);
    }

    // A pattern such as user/team-* matches its own text, so it serves as a sample of the names that it covers.
    private async Task<JsonObject> ListOpenAsync(VerifiedRequest request, CancellationToken cancellationToken)
    {
        var query = new QueryRequest(S3Query.Empty, request.Caller, request.Incoming);
        var patterns = (await policies.FindAsync(query.Caller, cancellationToken))
            .All.SelectMany(policy => policy.Statements)
            .Where(statement => statement is { Effect: PolicyEffect.Allow, Resources.IsNegated: false })
            .SelectMany(statement => statement.Resources!.Patterns, (_, resource) => resource.Source)
            .ToList();
        var allowed = new JsonArray();
        foreach (var (action, type) in OpenActions)
        {
            var samples = patterns
                .Where(pattern => pattern.Contains($":{type}/", StringComparison.Ordinal))
                .Take(MaxSamples)
                .Prepend($"arn:aws:iam::{query.Caller.AccountNumber}:{type}/any");
            foreach (var sample in samples)
            {
                if (await authorizer.IsAllowedAsync(query, $"iam:{action}", sample, cancellationToken))
                {
                    allowed.Add((JsonNode)action);
                    break;
                }
            }
        }

        return new JsonObject { ["actions"] = allowed };
    }

    // A caller who may not read the identity does not learn whether it exists.
    private async Task<IdentityRecord> GetAsync(VerifiedRequest request, CancellationToken cancellationToken)
    {
        IdentityKind? kind = request.Query["kind"] switch
        {
            "user" => IdentityKind.User,
            "group" => IdentityKind.Group,
            "role" => IdentityKind.Role,
            "policy" => IdentityKind.Policy,
            _ => null,
        };
        var name = request.Query["name"] ?? "";
        var identity =
            kind is not null && IamNames.IsName(name, IamLimits.MaxName)
                ? await identities.FindAsync(
                    ((Caller.Account)request.Caller).AccountId,
                    kind.Value,
                    name,
                    cancellationToken
                )
                : null;
        return
            identity is not null
            && await FindDenialAsync(
                request,
                new IamStep($"Get{kind}", DeletionPlanner.ParameterOf(identity)),
                cancellationToken
            )
                is null
            ? identity
            : throw new S3Exception(S3Errors.AccessDenied);
    }

    private async Task<JsonObject> ListAllowedAsync(
        VerifiedRequest request,
        IdentityRecord identity,
        CancellationToken cancellationToken
    )
    {
        var self = DeletionPlanner.ParameterOf(identity);
        var allowed = new JsonArray();
        foreach (
            var action in _actions.Values.Where(action => action.Kind == identity.Kind && action.Parameter == self.Name)
        )
        {
            if (await FindDenialAsync(request, new IamStep(action.Name, self), cancellationToken) is null)
            {
                allowed.Add((JsonNode)action.Name);
            }
        }

        return new JsonObject { ["actions"] = allowed };
    }

    private async Task<JsonObject> PlanDeletionAsync(
        VerifiedRequest request,
        IdentityRecord identity,
        CancellationToken cancellationToken
    )
    {
        var steps = await deletions.ListStepsAsync(identity, cancellationToken);
        if (await FindObstacleAsync(request, identity, steps, cancellationToken) is { } obstacle)
        {
            return new JsonObject { ["obstacle"] = obstacle };
        }

        return new JsonObject
        {
            ["steps"] = new JsonArray([.. steps.Select(ToJson)]),
            ["mentions"] = await deletions.CountMentionsAsync(identity, cancellationToken),
        };
    }

    private async Task<string?> FindObstacleAsync(
        VerifiedRequest request,
        IdentityRecord identity,
        List<IamStep> steps,
        CancellationToken cancellationToken
    )
    {
        // The last step is the deletion itself. Its denial reveals the least about the identity.
        foreach (var step in Enumerable.Reverse(steps))
        {
            if (await FindDenialAsync(request, step, cancellationToken) is { } denial)
            {
                return $"Access denied. {denial.Message}";
            }
        }

        var caller = (Caller.Account)request.Caller;
        var needed = await holders.FindAsync(identity, cancellationToken);
        return await roles.FindAsync(caller, request.Incoming, action: null, cancellationToken) < needed
            ? $"Access denied. This deletion needs {ServerRoles.Describe(needed)}."
            : await deletions.FindObstacleAsync(identity, caller, request.Incoming.Dialect.IsMinio, cancellationToken);
    }

    private ValueTask<QueryError?> FindDenialAsync(
        VerifiedRequest request,
        IamStep step,
        CancellationToken cancellationToken
    )
    {
        var form = new S3Query([
            new("Action", step.Action, HasValue: true),
            .. step.Parameters.Select(each => new QueryParameter(each.Name, each.Value, HasValue: true)),
        ]);
        return authorizer.AuthorizeAsync(
            new QueryRequest(form, request.Caller, request.Incoming),
            _actions[step.Action],
            cancellationToken
        );
    }
}
