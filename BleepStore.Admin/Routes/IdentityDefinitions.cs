using static BleepStore.Admin.Routes.AdminParameter;

namespace BleepStore.Admin.Routes;

/// <summary>Defines the routes that users and groups have in common.</summary>
/// <param name="noun">The kind as part of an operation ID.</param>
internal sealed class IdentityDefinitions(string kind, string noun)
{
    private static readonly AdminParameter InlinePolicy = RequiredText("name", "Name of the inline policy.");

    public static readonly AdminParameter Arn = RequiredText("arn", "Name or ARN of the managed policy.");
    public static readonly IdentityDefinitions Users = new("user", "User");
    public static readonly IdentityDefinitions Groups = new("group", "Group");

    public AdminRoute<IdentityRoutes.NewIdentity, IdentityView> Create { get; } =
        new($"POST /admin/{kind}s", $"Create a {kind}.", $"Create{noun}")
        {
            Query = [Account],
            AuditedFields = ["name", "path"],
            Statuses = [StatusCodes.Status201Created],
        };

    public AdminRoute<IdentityView> Get { get; } =
        new($"GET /admin/{kind}s/{{{kind}}}", $"Get a {kind}.", $"Get{noun}") { Query = [Account] };

    public AdminRoute<NoContent> Delete { get; } =
        new($"DELETE /admin/{kind}s/{{{kind}}}", $"Delete a {kind}.", $"Delete{noun}")
        {
            Query = [Account, Flag("force", "First remove its policies, and a user's keys and memberships.")],
        };

    public AdminRoute<CredentialRoutes.NewStatus, NoContent> SetStatus { get; } =
        new($"PUT /admin/{kind}s/{{{kind}}}/status", $"Enable or disable a {kind}.", $"Set{noun}Status")
        {
            Query = [Account],
        };

    public AdminRoute<PolicyRoutes.PoliciesView> ListPolicies { get; } =
        new(
            $"GET /admin/{kind}s/{{{kind}}}/policies",
            $"List a {kind}'s inline and attached policies.",
            $"List{noun}Policies"
        )
        {
            Query = [Account],
        };

    public AdminRoute<RawDocument, NoContent> PutPolicy { get; } =
        new(
            $"PUT /admin/{kind}s/{{{kind}}}/policies",
            $"Set a {kind}'s inline policy. The body is the policy document.",
            $"Put{noun}Policy"
        )
        {
            Query = [InlinePolicy, Account],
        };

    public AdminRoute<NoContent> DeletePolicy { get; } =
        new($"DELETE /admin/{kind}s/{{{kind}}}/policies", $"Delete a {kind}'s inline policy.", $"Delete{noun}Policy")
        {
            Query = [InlinePolicy, Account],
        };

    public AdminRoute<NoContent> AttachPolicy { get; } =
        new(
            $"PUT /admin/{kind}s/{{{kind}}}/attachments",
            $"Attach a managed policy to a {kind}.",
            $"Attach{noun}Policy"
        )
        {
            Query = [Account, Arn],
        };

    public AdminRoute<NoContent> DetachPolicy { get; } =
        new(
            $"DELETE /admin/{kind}s/{{{kind}}}/attachments",
            $"Detach a managed policy from a {kind}.",
            $"Detach{noun}Policy"
        )
        {
            Query = [Account, Arn],
        };
}
