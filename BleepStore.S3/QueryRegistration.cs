using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Identities.Oidc;
using BleepStore.S3.Authentication.Ldap;
using BleepStore.S3.Operations.QueryApi;
using BleepStore.S3.Operations.QueryApi.Iam;
using BleepStore.S3.Operations.QueryApi.Sts;
using BleepStore.S3.Pipeline;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace BleepStore.S3;

/// <summary>Registers IAM and STS.</summary>
internal static class QueryRegistration
{
    public static void Add(IServiceCollection services, S3Settings settings)
    {
        services.AddSingleton(settings.ExternalUsers);
        services.AddSingleton<LdapDirectory>();
        services.AddSingleton<DirectoryIdentities>();
        services.AddSingleton<DirectoryMappings>();
        services.AddSingleton<SelfServiceKeys>();
        services.AddSingleton<KeyUsage>();
        services.AddSingleton<OwnKeyActions>();
        services.AddSingleton<IdentityEditor>();
        services.AddSingleton<QueryAuthorizer>();
        services.AddSingleton<RoleHolders>();
        services.AddSingleton<ServerRoles>();
        services.AddSingleton<ServerRoleGuard>();
        services.AddSingleton<SessionTokens>();
        services.AddSingleton<SessionIssuer>();
        services.AddSingleton<RoleSessions>();
        services.AddSingleton<OidcDiscoveryClient>();
        services.AddSingleton<WebIdentityValidator>();
        services.AddSingleton<QueryPipeline>();
        services.AddSingleton<IamPaginator>();
        services.AddSingleton<IQueryActions, UserActions>();
        services.AddSingleton<IQueryActions, AccessKeyActions>();
        services.AddSingleton<IQueryActions, GroupActions>();
        services.AddSingleton<IQueryActions, RoleActions>();
        services.AddSingleton<IQueryActions, ManagedPolicyActions>();
        services.AddSingleton<IQueryActions, PolicyVersionActions>();
        services.AddSingleton<IQueryActions, AbsentResourceActions>();
        services.AddSingleton<IQueryActions, InlinePolicyActions>();
        services.AddSingleton<IQueryActions, AttachmentActions>();
        services.AddSingleton<IQueryActions, TagActions>();
        services.AddSingleton<IQueryActions, AccountActions>();
        services.AddSingleton<IQueryActions, OidcProviderActions>();
        services.AddSingleton<IQueryActions, SessionActions>();
        services.AddSingleton<RoleSessionActions>();
        services.TryAddSingleton<IRoleSessionActions>(provider => provider.GetRequiredService<RoleSessionActions>());
        services.AddSingleton<IQueryActions>(provider => provider.GetRequiredService<IRoleSessionActions>());
        services.AddSingleton<IQueryActions, WebIdentityActions>();
        services.AddSingleton<IQueryActions, LdapActions>();
    }
}
