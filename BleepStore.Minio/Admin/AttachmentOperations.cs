using System.Text.Json.Nodes;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authorization;

namespace BleepStore.Minio.Admin;

/// <summary>The calls behind <c>mc admin policy attach</c>, <c>detach</c> and <c>entities</c>, and the older <c>mc admin policy set</c>.</summary>
internal sealed class AttachmentOperations(
    IdentityEditor identities,
    DirectoryMappings mappings,
    PolicyCatalog policies,
    AdminAuthorizer authorizer,
    TimeProvider time
) : IAdminOperations
{
    public IEnumerable<AdminOperation> Operations =>
        [
            new("POST", "idp/builtin/policy/attach", Capability.Associate, (call, token) =>
                AssociateAsync(call, isAttach: true, token)
            )
            {
                IsEncrypted = true,
            },
            new("POST", "idp/builtin/policy/detach", Capability.Associate, (call, token) =>
                AssociateAsync(call, isAttach: false, token)
            )
            {
                IsEncrypted = true,
            },
            new("PUT", "set-user-or-group-policy", Capability.Attach, SetAsync),
            new("GET", "idp/builtin/policy-entities", "admin:ListUserPolicies", ListEntitiesAsync)
            {
                IsEncrypted = true,
            },
        ];

    private static JsonObject GroupView(IdentityRecord group) =>
        new() { ["group"] = group.Name, ["policies"] = AdminViews.List(AdminViews.PolicyNames(group)) };

    private async Task<JsonNode?> AssociateAsync(AdminCall call, bool isAttach, CancellationToken cancellationToken)
    {
        var body = await call.ReadEncryptedAsync(AdminCallJson.Default.Association, cancellationToken);
        var names = (body.Policies ?? []).OfType<string>().Distinct(StringComparer.Ordinal).ToArray();
        var isGroup = string.IsNullOrEmpty(body.User);
        if (names.Length == 0 || isGroup == string.IsNullOrEmpty(body.Group))
        {
            throw AdminErrors.Invalid("Specify at least one policy, and either a user or a group.");
        }

        var identity = await GetTargetAsync(call, isGroup, body.Group + body.User, names, isAttach, cancellationToken);
        var changed = names
            .Where(name => AdminViews.PolicyNames(identity).Contains(name, StringComparer.Ordinal) != isAttach)
            .ToArray();
        if (changed.Length == 0)
        {
            throw new MinioAdminException(
                StatusCodes.Status400BadRequest,
                "XMinioAdminPolicyChangeAlreadyApplied",
                "The specified policy change is already in effect."
            );
        }

        await ApplyAsync(call, identity, isAttach ? changed : [], isAttach ? [] : changed, cancellationToken);
        return new JsonObject
        {
            [isAttach ? "policiesAttached" : "policiesDetached"] = AdminViews.List(changed),
            ["updatedAt"] = time.GetUtcNow().UtcDateTime,
        };
    }

    private async Task<JsonNode?> SetAsync(AdminCall call, CancellationToken cancellationToken)
    {
        var names = (call.Find("policyName") ?? "").Split(
            ',',
            StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries
        );
        var isGroup = call.Find("isGroup") == "true";
        var identity = await GetTargetAsync(
            call,
            isGroup,
            call.Get("userOrGroup"),
            names,
            isAttach: names.Length > 0,
            cancellationToken
        );
        var current = AdminViews.PolicyNames(identity).ToArray();
        var keptRoles = names.Select(MinioRoles.FindArn).OfType<string>().Select(AdminViews.PolicyName);
        await ApplyAsync(
            call,
            identity,
            [.. names.Except(current, StringComparer.Ordinal)],
            [.. current.Except(names.Concat(keptRoles), StringComparer.Ordinal)],
            cancellationToken
        );
        return null;
    }

    private async Task<IdentityRecord> GetTargetAsync(
        AdminCall call,
        bool isGroup,
        string name,
        string[] policyNames,
        bool isAttach,
        CancellationToken cancellationToken
    )
    {
        call.SetResource(name);
        call.AddDetail("kind", isGroup ? "group" : "user");
        call.AddDetail("policies", string.Join(',', policyNames));
        var kind = isGroup ? IdentityKind.Group : IdentityKind.User;
        var identity =
            isAttach && await mappings.NamesEntryAsync(call.Account, kind, name, cancellationToken)
                ? await mappings.ResolveAsync(kind, name, cancellationToken)
                    ?? throw AdminErrors.NotInDirectory(kind, name)
                : await identities.GetAsync(call, kind, name, cancellationToken);
        foreach (var policy in policyNames)
        {
            await policies.GetAsync(call, policy, cancellationToken);
        }

        return identity;
    }

    private async Task ApplyAsync(
        AdminCall call,
        IdentityRecord identity,
        string[] attach,
        string[] detach,
        CancellationToken cancellationToken
    )
    {
        var arns = new List<string>();
        foreach (var name in attach)
        {
            arns.Add(await policies.GetArnAsync(call, name, cancellationToken));
        }

        arns = await policies.WithRolesAsync(call, arns, cancellationToken);
        var endedRoles = detach.Select(MinioRoles.FindArn).ToArray();
        var detached = identity
            .AttachedPolicies.Where(arn =>
                detach.Contains(AdminViews.PolicyName(arn), StringComparer.Ordinal) || endedRoles.Contains(arn)
            )
            .ToArray();
        await authorizer.RejectDeniedAttachmentsAsync(call, identity, arns, detached, cancellationToken);
        var change = new ChangeAccess
        {
            Attach = IdentityEditor.Attachments(arns),
            Detach = IdentityEditor.Attachments(detached),
        };
        AdminErrors.Check(
            await identities.ChangeAsync(identity, change, cancellationToken),
            identity.Kind,
            identity.Name
        );
    }

    private async Task<JsonNode?> ListEntitiesAsync(AdminCall call, CancellationToken cancellationToken)
    {
        var userNames = call.FindAll("user");
        var groupNames = call.FindAll("group");
        var policyNames = call.FindAll("policy");
        var (users, groups, hidden) = await authorizer.FilterAttachmentsAsync(
            call,
            identities,
            await identities.ListSummariesAsync(call.Account, IdentityKind.User, cancellationToken),
            await identities.ListSummariesAsync(call.Account, IdentityKind.Group, cancellationToken),
            cancellationToken
        );
        var holders = users
            .Concat(groups)
            .SelectMany(AdminViews.PolicyNames, (identity, policy) => (identity, policy))
            .Where(pair => !hidden.Contains(pair.policy))
            .ToLookup(pair => pair.policy, pair => pair.identity, StringComparer.Ordinal);
        var isUnfiltered = userNames.IsEmpty && groupNames.IsEmpty && policyNames.IsEmpty;
        return new JsonObject
        {
            ["timestamp"] = time.GetUtcNow().UtcDateTime,
            ["userMappings"] = AdminViews.List(
                users
                    .Where(user => userNames.Any(name => AdminViews.IsNamed(user, name)))
                    .Select(user => new JsonObject
                    {
                        ["user"] = user.Name,
                        ["policies"] = AdminViews.List(AdminViews.PolicyNames(user)),
                        ["memberOfMappings"] = AdminViews.List(
                            groups
                                .Where(group =>
                                    !group.AttachedPolicies.IsEmpty
                                    && user.Groups.Contains(group.Name, StringComparer.Ordinal)
                                )
                                .Select(GroupView)
                        ),
                    })
            ),
            ["groupMappings"] = AdminViews.List(
                groups.Where(group => groupNames.Any(name => AdminViews.IsNamed(group, name))).Select(GroupView)
            ),
            ["policyMappings"] = AdminViews.List(
                holders
                    .Where(policy => isUnfiltered || policyNames.Contains(policy.Key, StringComparer.Ordinal))
                    .OrderBy(policy => policy.Key, StringComparer.Ordinal)
                    .Select(policy => new JsonObject
                    {
                        ["policy"] = policy.Key,
                        ["users"] = AdminViews.List(
                            policy.Where(identity => identity.Kind == IdentityKind.User).Select(user => user.Name)
                        ),
                        ["groups"] = AdminViews.List(
                            policy.Where(identity => identity.Kind == IdentityKind.Group).Select(group => group.Name)
                        ),
                    })
            ),
        };
    }

    internal sealed record Association(string?[]? Policies = null, string? User = null, string? Group = null);
}
