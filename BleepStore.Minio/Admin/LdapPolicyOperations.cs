using System.Text.Json.Nodes;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authorization;

namespace BleepStore.Minio.Admin;

/// <summary>The calls behind <c>mc idp ldap policy</c>.</summary>
internal sealed class LdapPolicyOperations(
    DirectoryIdentities records,
    DirectoryMappings mappings,
    IdentityEditor identities,
    PolicyCatalog policies,
    AdminAuthorizer authorizer,
    TimeProvider time
) : IAdminOperations
{
    public IEnumerable<AdminOperation> Operations =>
        [
            new("POST", "idp/ldap/policy/attach", Capability.Associate, AttachAsync) { IsEncrypted = true },
            new("POST", "idp/ldap/policy/detach", Capability.Associate, DetachAsync) { IsEncrypted = true },
            new("GET", "idp/ldap/policy-entities", "admin:ListUserPolicies", ListEntitiesAsync) { IsEncrypted = true },
        ];

    private static IEnumerable<string> NamesOf(IdentityRecord identity) =>
        DirectoryIdentities.PoliciesOf(identity).Select(AdminViews.PolicyName);

    private static JsonObject GroupView(IdentityRecord group) =>
        new() { ["group"] = group.Directory!.Dn, ["policies"] = AdminViews.List(NamesOf(group)) };

    private async Task<(IdentityKind Kind, string Subject, string[] Names)> ReadAsync(
        AdminCall call,
        CancellationToken cancellationToken
    )
    {
        authorizer.RequireRootAccount(call);
        var body = await call.ReadEncryptedAsync(AdminCallJson.Default.Association, cancellationToken);
        var names = (body.Policies ?? []).OfType<string>().Distinct(StringComparer.Ordinal).ToArray();
        var isGroup = string.IsNullOrEmpty(body.User);
        if (names.Length == 0 || isGroup == string.IsNullOrEmpty(body.Group))
        {
            throw AdminErrors.Invalid("Specify at least one policy, and either a user or a group.");
        }

        call.SetResource(body.Group + body.User);
        call.AddDetail("kind", isGroup ? "group" : "user");
        call.AddDetail("policies", string.Join(',', names));
        return (isGroup ? IdentityKind.Group : IdentityKind.User, body.Group + body.User, names);
    }

    private async Task<JsonNode?> AttachAsync(AdminCall call, CancellationToken cancellationToken)
    {
        var (kind, subject, names) = await ReadAsync(call, cancellationToken);
        var arns = new List<string>();
        foreach (var name in names)
        {
            arns.Add(await policies.GetArnAsync(call, name, cancellationToken));
        }

        var identity = await mappings.ResolveAsync(kind, subject, cancellationToken)
            ?? throw AdminErrors.NotInDirectory(kind, subject);
        var added = arns.Except(identity.AttachedPolicies, StringComparer.Ordinal).ToArray();
        var withRoles = await policies.WithRolesAsync(call, added, cancellationToken);
        await authorizer.RejectDeniedAttachmentsAsync(call, identity, withRoles, detached: [], cancellationToken);
        var change = new ChangeAccess { Attach = IdentityEditor.Attachments(withRoles) };
        AdminErrors.Check(await identities.ChangeAsync(identity, change, cancellationToken), kind, identity.Name);
        return Respond("policiesAttached", added);
    }

    private async Task<JsonNode?> DetachAsync(AdminCall call, CancellationToken cancellationToken)
    {
        var (kind, subject, names) = await ReadAsync(call, cancellationToken);
        var selected = await mappings.SelectAsync(kind, subject, cancellationToken);
        if (selected.Exists(identity => identity.Directory!.DeclaredPolicies.Any(IsNamed)))
        {
            throw AdminErrors.Conflict(DirectoryMappings.Declared);
        }

        var removed = new List<string>();
        foreach (var identity in selected.Count > 0 ? selected : throw AdminErrors.NotFound(kind, subject))
        {
            var named = identity.AttachedPolicies.Where(IsNamed).ToArray();
            var endedRoles = named.Select(arn => MinioRoles.FindArn(AdminViews.PolicyName(arn))).OfType<string>();
            var arns = named.Union(identity.AttachedPolicies.Intersect(endedRoles)).ToArray();
            await authorizer.RejectDeniedAttachmentsAsync(call, identity, attached: [], arns, cancellationToken);
            var change = new ChangeAccess { Detach = IdentityEditor.Attachments(arns) };
            AdminErrors.Check(await identities.ChangeAsync(identity, change, cancellationToken), kind, identity.Name);
            removed.AddRange(named);
        }

        return Respond("policiesDetached", removed);

        bool IsNamed(string arn) => names.Contains(AdminViews.PolicyName(arn), StringComparer.Ordinal);
    }

    private JsonObject Respond(string property, IReadOnlyCollection<string> arns) =>
        arns.Count == 0
            ? throw new MinioAdminException(
                StatusCodes.Status400BadRequest,
                "XMinioAdminPolicyChangeAlreadyApplied",
                "The specified policy change is already in effect."
            )
            : new JsonObject
            {
                [property] = AdminViews.List(arns.Select(AdminViews.PolicyName)),
                ["updatedAt"] = time.GetUtcNow().UtcDateTime,
            };

    private async Task<JsonNode?> ListEntitiesAsync(AdminCall call, CancellationToken cancellationToken)
    {
        authorizer.RequireRootAccount(call);
        var userNames = call.FindAll("user");
        var groupNames = call.FindAll("group");
        var policyNames = call.FindAll("policy");
        var (users, groups, hidden) = await authorizer.FilterAttachmentsAsync(
            call,
            identities,
            await records.ListAsync(IdentityKind.User, cancellationToken),
            await records.ListAsync(IdentityKind.Group, cancellationToken),
            cancellationToken
        );
        var holders = users
            .Concat(groups)
            .SelectMany(NamesOf, (identity, policy) => (identity, policy))
            .Where(pair => !hidden.Contains(pair.policy))
            .ToLookup(pair => pair.policy, pair => pair.identity, StringComparer.Ordinal);
        var isUnfiltered = userNames.IsEmpty && groupNames.IsEmpty && policyNames.IsEmpty;
        return new JsonObject
        {
            ["timestamp"] = time.GetUtcNow().UtcDateTime,
            ["userMappings"] = AdminViews.List(
                Select(users, userNames)
                    .Select(user => new JsonObject
                    {
                        ["user"] = user.Directory!.Dn,
                        ["policies"] = AdminViews.List(NamesOf(user)),
                        ["memberOfMappings"] = AdminViews.List(
                            groups
                                .Where(group =>
                                    NamesOf(group).Any() && user.Groups.Contains(group.Name, StringComparer.Ordinal)
                                )
                                .Select(GroupView)
                        ),
                    })
            ),
            ["groupMappings"] = AdminViews.List(Select(groups, groupNames).Select(GroupView)),
            ["policyMappings"] = AdminViews.List(
                holders
                    .Where(policy => isUnfiltered || policyNames.Contains(policy.Key, StringComparer.Ordinal))
                    .OrderBy(policy => policy.Key, StringComparer.Ordinal)
                    .Select(policy => new JsonObject
                    {
                        ["policy"] = policy.Key,
                        ["users"] = DnsOf(policy, IdentityKind.User),
                        ["groups"] = DnsOf(policy, IdentityKind.Group),
                    })
            ),
        };

        static IEnumerable<IdentityRecord> Select(List<IdentityRecord> all, IEnumerable<string> subjects) =>
            all.Where(identity => subjects.Any(subject => DirectoryIdentities.IsCalled(identity, subject)));

        static JsonArray DnsOf(IEnumerable<IdentityRecord> all, IdentityKind kind) =>
            AdminViews.List(all.Where(identity => identity.Kind == kind).Select(identity => identity.Directory!.Dn));
    }
}
