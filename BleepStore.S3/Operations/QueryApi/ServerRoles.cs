using BleepStore.Metadata;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.QueryApi;

/// <summary>Decides which server role a request has (ADR 126).</summary>
internal sealed class ServerRoles(
    IMetadataStore metadata,
    IPrincipalPolicies policies,
    QueryAuthorizer authorizer,
    RootAccount root
)
{
    public const string TraceAction = "admin:ServerTrace";

    private const string ViewAction = "admin:ViewServer";
    private const string OperateAction = "admin:OperateServer";

    /// <summary>Names a role in a message.</summary>
    public static string Describe(ServerRole role) =>
        role switch
        {
            ServerRole.Viewer => "the server role BleepStoreViewer",
            ServerRole.Administrator => "the server role BleepStoreAdministrator",
            _ => "the root credentials or the admin token",
        };

    /// <inheritdoc cref="ServerRoleSupport.FindObstacleAsync"/>
    public ValueTask<string?> FindObstacleAsync(CancellationToken cancellationToken) =>
        ServerRoleSupport.FindObstacleAsync(metadata, cancellationToken);

    /// <summary>Returns the caller's role, as far as its other policies leave it.</summary>
    /// <param name="action">A further action that the caller's policies must allow, or null.</param>
    public async ValueTask<ServerRole> FindAsync(
        Caller.Account caller,
        IncomingRequest incoming,
        string? action,
        CancellationToken cancellationToken
    )
    {
        if (caller.IsRoot)
        {
            return ServerRole.Root;
        }

        if (caller.AccountId != root.Id || caller.IdentityId is null)
        {
            return ServerRole.None;
        }

        var found = await policies.FindAsync(caller, cancellationToken);
        if (!Allows(ViewAction) || (action is not null && !Allows(action)))
        {
            return ServerRole.None;
        }

        if (await FindObstacleAsync(cancellationToken) is not null)
        {
            return ServerRole.None;
        }

        var role = Allows(OperateAction) ? ServerRole.Administrator : ServerRole.Viewer;
        return caller.Session is { Kind: SessionKind.Role } session && session.ServerRole < role
            ? session.ServerRole
            : role;

        bool Allows(string name)
        {
            var request = authorizer.CreatePolicyRequest(new QueryRequest(S3Query.Empty, caller, incoming), name, "*");
            return found.Identity.Any(policy => policy.IsServerRole && policy.Evaluate(request) == PolicyDecision.Allow)
                && found.Decide(request) == PolicyDecision.Allow
                && !NamedDenials.Denies(found.All, request);
        }
    }
}
