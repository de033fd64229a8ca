using System.Text.Json.Nodes;
using BleepStore.Common;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authorization;

namespace BleepStore.Minio.Admin;

/// <summary>The calls behind <c>mc admin policy create</c>, <c>list</c>, <c>info</c> and <c>remove</c>.</summary>
internal sealed class PolicyOperations(IdentityEditor identities, PolicyCatalog policies, AdminAuthorizer authorizer)
    : IAdminOperations
{
    private const int MaxListedCharacters = 12 << 20;

    public IEnumerable<AdminOperation> Operations =>
        [
            new("PUT", "add-canned-policy", "admin:CreatePolicy", PutAsync) { Parameter = "name" },
            new("GET", "list-canned-policies", "admin:ListUserPolicies", ListAsync),
            new("GET", "info-canned-policy", "admin:GetPolicy", GetAsync),
            new("DELETE", "remove-canned-policy", "admin:DeletePolicy", RemoveAsync) { Parameter = "name" },
        ];

    private async Task<JsonNode?> PutAsync(AdminCall call, CancellationToken cancellationToken)
    {
        var name = AdminViews.CheckName(call.Get("name"));
        var existing = await identities.FindAsync(call.Account, IdentityKind.Policy, name, cancellationToken);
        await authorizer.RejectDeniedAsync(
            call,
            existing is null ? Capability.CreatePolicy : Capability.ReplacePolicy,
            existing ?? IdentityEditor.NewRecord(call.Account, IdentityKind.Policy, name),
            cancellationToken
        );

        // mc sends the policy file unchanged. A file that was saved on Windows may have a byte order mark or be encoded as UTF-16.
        var policy = StrictText.DecodeFile(await call.ReadAsync(cancellationToken))
            ?? throw AdminErrors.Invalid("The policy must be saved as UTF-8.");
        await policies.PutAsync(call, name, policy.Trim(), cancellationToken);
        return null;
    }

    private async Task<JsonNode?> ListAsync(AdminCall call, CancellationToken cancellationToken)
    {
        await authorizer.RejectDeniedAsync(call, Capability.ListPolicies, target: null, cancellationToken);
        var all = AdminViews.Map(PolicyCatalog.BuiltIn.Select(pair => (pair.Key, JsonNode.Parse(pair.Value))));
        var length = 0;
        await foreach (var policy in identities.EnumerateAsync(call.Account, IdentityKind.Policy, cancellationToken))
        {
            // Unlike IAM's listing, this one has the documents.
            var isHidden = await authorizer.IsDeniedAsync(call, Capability.GetPolicy, policy, cancellationToken);
            var text = isHidden ? "{}" : PolicyCatalog.Show(policy);
            length += text.Length;
            all[policy.Name] =
                length <= MaxListedCharacters
                    ? JsonNode.Parse(text)
                    : throw AdminErrors.Conflict(
                        "The policies are too large to list in one response. Use aws iam list-policies, which returns pages."
                    );
        }

        return all;
    }

    private async Task<JsonNode?> GetAsync(AdminCall call, CancellationToken cancellationToken)
    {
        var policy = await policies.GetAsync(call, call.Get("name"), cancellationToken);
        await authorizer.RejectDeniedAsync(call, Capability.GetPolicy, policy, cancellationToken);
        return call.Find("v") != "2"
            ? JsonNode.Parse(PolicyCatalog.Show(policy))
            : new JsonObject
            {
                ["PolicyName"] = policy.Name,
                ["Policy"] = JsonNode.Parse(PolicyCatalog.Show(policy)),
                ["CreateDate"] = policy.CreatedAt.UtcDateTime,
                ["UpdateDate"] = policy.UpdatedAt.UtcDateTime,
            };
    }

    private async Task<JsonNode?> RemoveAsync(AdminCall call, CancellationToken cancellationToken)
    {
        var name = call.Get("name");
        var policy = await policies.GetAsync(call, name, cancellationToken);
        await authorizer.RejectDeniedAsync(call, Capability.DeletePolicy, policy, cancellationToken);
        if (policy.Id.Length == 0)
        {
            throw AdminErrors.Invalid($"The built-in policy {name} cannot be removed.");
        }

        var status = await identities.DeleteAsync(call.Account, IdentityKind.Policy, name, cancellationToken);
        if (status == IdentityStatus.InUse)
        {
            throw new MinioAdminException(
                StatusCodes.Status400BadRequest,
                "XMinioIAMPolicyInUse",
                "The policy cannot be removed, because it is in use. Detach it first."
            );
        }

        AdminErrors.Check(status, IdentityKind.Policy, name);
        return null;
    }
}
