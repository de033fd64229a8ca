using BleepStore.Common;
using BleepStore.Maintenance.Background;
using BleepStore.Maintenance.Presence;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Ldap;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.QueryApi.Iam;
using static BleepStore.Admin.Routes.AdminParameter;

namespace BleepStore.Admin.Routes;

/// <summary>Routes under <c>/admin/ldap</c>. The <c>user</c> or <c>group</c> parameter takes a DN or a name.</summary>
internal sealed class LdapRoutes(
    IMetadataStore metadata,
    LdapDirectory directory,
    DirectoryIdentities records,
    DirectoryMappings mappings,
    IdentityEditor identities,
    StoreJobs jobs
) : IAdminRoutes
{
    private static readonly AdminParameter User = Text("user", "DN or login name of a user.");
    private static readonly AdminParameter Group = Text("group", "DN or name of a group, instead of a user.");

    public static readonly AdminRoute<LdapStatusView> GetLdapStatus = new(
        "GET /admin/ldap",
        "Check each directory server."
    );

    public static readonly AdminRoute<LdapIdentityList> ListLdapIdentities = new(
        "GET /admin/ldap/identities",
        "List the known directory users and groups."
    );

    public static readonly AdminRoute<EntryView> LookUpLdapEntry = new(
        "GET /admin/ldap/lookup",
        "Look up a user or group in the directory."
    )
    {
        Query = [User, Group],
    };

    public static readonly AdminRoute<LdapIdentityView> AttachLdapPolicy = new(
        "PUT /admin/ldap/attachments",
        "Attach a managed policy to a directory user or group."
    )
    {
        Query = [IdentityDefinitions.Arn, User, Group],
    };

    public static readonly AdminRoute<NoContent> DetachLdapPolicy = new(
        "DELETE /admin/ldap/attachments",
        "Detach a managed policy from a directory user or group."
    )
    {
        Query = [IdentityDefinitions.Arn, User, Group],
    };

    public IEnumerable<BoundRoute> Routes =>
        [
            WithDirectory(GetLdapStatus, GetStatusAsync),
            WithDirectory(ListLdapIdentities, ListAsync),
            WithDirectory(LookUpLdapEntry, LookUpAsync),
            WithDirectory(AttachLdapPolicy, AttachAsync),
            WithDirectory(DetachLdapPolicy, DetachAsync),
        ];

    public static AdminResponse Unavailable(string reason) =>
        AdminResponse.Error(StatusCodes.Status424FailedDependency, "DirectoryUnavailable", reason);

    private static BoundRoute WithDirectory(AdminRoute route, AdminHandler handler) =>
        new(route, async (request, token) =>
        {
            try
            {
                return await handler(request, token);
            }
            catch (LdapException e)
            {
                return Unavailable(e.Message);
            }
        });

    private static (IdentityKind Kind, string Subject) SubjectOf(AdminRequest request) =>
        (request.Query("user"), request.Query("group")) switch
        {
            ({ Length: > 0 } user, null) => (IdentityKind.User, user),
            (null, { Length: > 0 } group) => (IdentityKind.Group, group),
            _ => throw new AdminException(AdminResponse.BadRequest("Specify either a user or a group, by DN or name.")),
        };

    private async ValueTask<AdminResponse> GetStatusAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var settings = directory.Settings ?? throw new LdapException(LdapDirectory.NotConfigured);
        var servers = await Task.WhenAll(settings.Servers.Select(CheckAsync));
        var users = await records.ListAsync(IdentityKind.User, cancellationToken);
        var states = users.CountBy(records.StateOf, StringComparer.Ordinal).ToDictionary(StringComparer.Ordinal);
        var unbound = await mappings.ListUnappliedAsync(cancellationToken);
        var job = Array.Find(jobs.List(), status =>
            status.Name == DirectorySync.JobName && (status.IsDegraded || status.IsUnattended)
        );
        var syncProblem =
            job is null ? null
            : job.Health == JobHealth.Stalled ? "The synchronization has stalled."
            : job.LastError;
        var isHealthy =
            Array.TrueForAll(servers, server => server.Problem is null)
            && job is null
            && unbound.Count == 0
            && !states.ContainsKey("unverified");
        return AdminResponse.Ok(new LdapStatusView(isHealthy, servers, states, [.. unbound], syncProblem));

        async Task<LdapServerView> CheckAsync(Uri server)
        {
            try
            {
                var problems = await directory.ReadAsync(
                    server,
                    reader => reader.CheckBasesAsync(cancellationToken),
                    cancellationToken
                );
                return new LdapServerView(
                    server.OriginalString,
                    problems.Count == 0 ? null : string.Join(' ', problems.Select(item => item.Problem))
                );
            }
            catch (LdapException e)
            {
                return new LdapServerView(server.OriginalString, e.Message);
            }
        }
    }

    private async ValueTask<AdminResponse> ListAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var all = (await records.ListAsync(IdentityKind.Group, cancellationToken)).Concat(
            await records.ListAsync(IdentityKind.User, cancellationToken)
        );
        return AdminResponse.Ok(new LdapIdentityList([.. all.Select(View)]));
    }

    private async ValueTask<AdminResponse> LookUpAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var (kind, subject) = SubjectOf(request);
        return
            await directory.ReadAsync(reader => reader.FindAsync(kind, subject, cancellationToken), cancellationToken)
                is { } entry
            ? AdminResponse.Ok(
                new EntryView(
                    entry.Dn,
                    entry.Name,
                    entry.Suspension ?? "active",
                    (await records.FindAsync(kind, entry, cancellationToken))?.Name,
                    [.. entry.Groups.Dns.Order(StringComparer.Ordinal)],
                    entry.Problems.IsEmpty ? null : string.Join(' ', entry.Problems)
                )
            )
            : AdminResponse.NotFound(DirectoryMappings.DescribeMissing(kind, subject));
    }

    private async ValueTask<AdminResponse> AttachAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var (kind, subject) = SubjectOf(request);
        var arn = await PolicyRoutes.ResolveArnAsync(metadata, records.Account, request, cancellationToken);
        if (await metadata.FindManagedPolicyAsync(records.Account, arn, cancellationToken) is null)
        {
            return AdminIdentity.ToError(IdentityStatus.Missing, IdentityKind.Policy, arn);
        }

        if (await mappings.ResolveAsync(kind, subject, cancellationToken) is not { } identity)
        {
            return AdminResponse.NotFound(DirectoryMappings.DescribeMissing(kind, subject));
        }

        var status = await identities.ChangeAsync(
            identity,
            new ChangeAccess { Attach = IdentityEditor.Attachments([arn]) },
            cancellationToken
        );
        return status == IdentityStatus.Done
            ? AdminResponse.Ok(
                View(identity with { AttachedPolicies = identity.AttachedPolicies.Remove(arn).Add(arn) })
            )
            : AdminIdentity.ToError(status, kind, identity.Name);
    }

    private async ValueTask<AdminResponse> DetachAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var (kind, subject) = SubjectOf(request);
        var arn = await PolicyRoutes.ResolveArnAsync(metadata, records.Account, request, cancellationToken);
        var selected = await mappings.SelectAsync(kind, subject, cancellationToken);
        if (selected.Exists(identity => identity.Directory!.DeclaredPolicies.Contains(arn)))
        {
            return AdminResponse.Conflict(DirectoryMappings.Declared);
        }

        var change = new DetachPolicy(arn, ManagedPolicy.FindCustomerManagedName(arn));
        var isDetached = false;
        foreach (var identity in selected)
        {
            isDetached |= await identities.ChangeAsync(identity, change, cancellationToken) == IdentityStatus.Done;
        }

        return isDetached
            ? AdminResponse.NoContent
            : AdminResponse.NotFound($"The policy is not attached to the {IamConventions.NameOf(kind)} {subject}.");
    }

    private LdapIdentityView View(IdentityRecord identity) =>
        new(
            IamConventions.NameOf(identity.Kind),
            identity.Name,
            identity.Directory!.Dn,
            records.StateOf(identity),
            [.. identity.AttachedPolicies],
            [.. identity.Directory.DeclaredPolicies],
            [.. identity.Groups]
        );

    /// <summary>The result of a live check.</summary>
    /// <param name="Users">The number of users in each state.</param>
    /// <param name="UnappliedMappings">The subjects in <c>auth.ldap.mappings</c> that have no record, or name a missing policy.</param>
    /// <param name="SyncProblem">Why the synchronization is failing, if this server runs it.</param>
    internal sealed record LdapStatusView(
        bool Healthy,
        LdapServerView[] Servers,
        Dictionary<string, int> Users,
        string[] UnappliedMappings,
        string? SyncProblem
    );

    internal sealed record LdapServerView(string Url, string? Problem);

    internal sealed record LdapIdentityView(
        string Kind,
        string Name,
        string Dn,
        string State,
        string[] Attached,
        string[] Configured,
        string[] Groups
    );

    internal sealed record LdapIdentityList(LdapIdentityView[] Identities);

    internal sealed record EntryView(
        string Dn,
        string Name,
        string State,
        string? IamName,
        string[] Groups,
        string? Problem
    );
}
