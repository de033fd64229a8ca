using System.Text.Json.Serialization;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.QueryApi.Iam;
using static BleepStore.Admin.Routes.AdminParameter;

namespace BleepStore.Admin.Routes;

/// <summary>Routes that read an account's managed policies and the built-in policies.</summary>
internal sealed class ManagedPolicyRoutes(IMetadataStore metadata, AdminAccounts accounts) : IAdminRoutes
{
    private const int DefaultPageSize = 100;
    private const int MaxPageSize = 1000;

    public static readonly AdminRoute<PolicyPage> ListPolicies = new(
        "GET /admin/policies",
        "List the managed and built-in policies."
    )
    {
        Query = [Account, Limit, After],
    };

    public static readonly AdminRoute<PolicyView> GetPolicy = new(
        "GET /admin/policies/{policy}",
        "Get a managed policy by name or ARN."
    )
    {
        Query = [Account],
    };

    public IEnumerable<BoundRoute> Routes => [new(ListPolicies, ListAsync), new(GetPolicy, GetAsync)];

    private async ValueTask<AdminResponse> ListAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var limit = AdminPipeline.ParseLimit(request.Query("limit"), DefaultPageSize, MaxPageSize);
        var account = await accounts.GetIdAsync(request, cancellationToken);
        var page = await metadata
            .EnumerateIdentitiesAsync(account, IdentityKind.Policy, request.Query("after"), cancellationToken)
            .Take(limit + 1)
            .Select(record => View(ManagedPolicy.Of(record)))
            .ToArrayAsync(cancellationToken);
        return AdminResponse.Ok(
            page.Length > limit
                ? new PolicyPage(page[..limit], page[limit - 1].Name)
                : new PolicyPage([.. page, .. ManagedPolicy.AwsManaged.Select(View)], NextAfter: null)
        );
    }

    private async ValueTask<AdminResponse> GetAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var account = await accounts.GetIdAsync(request, cancellationToken);
        var arn = await PolicyRoutes.ResolveArnAsync(metadata, account, request.Argument, cancellationToken);
        return await metadata.FindManagedPolicyAsync(account, arn, cancellationToken) is { } policy
            ? AdminResponse.Ok(View(policy) with { Document = policy.Document })
            : AdminIdentity.ToError(IdentityStatus.Missing, IdentityKind.Policy, arn);
    }

    private static PolicyView View(ManagedPolicy policy)
    {
        var isBuiltIn = ManagedPolicy.FindAwsManaged(policy.Arn) is not null;
        return new PolicyView(
            policy.Name,
            policy.Arn,
            isBuiltIn,
            isBuiltIn ? null : policy.Attachments,
            $"v{policy.DefaultVersion}",
            policy.Description
        );
    }

    internal sealed record PolicyPage(PolicyView[] Policies, string? NextAfter);

    /// <summary>The JSON form of a managed policy.</summary>
    /// <param name="Attachments">The number of identities that have the policy. Built-in policies are not counted.</param>
    /// <param name="Document">The text of the version in effect. Lists omit it.</param>
    internal sealed record PolicyView(
        string Name,
        string Arn,
        bool BuiltIn,
        int? Attachments,
        string Version,
        string? Description,
        [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Document = null
    );
}
