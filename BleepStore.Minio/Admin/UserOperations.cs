using System.Text.Json.Nodes;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.QueryApi.Iam;

namespace BleepStore.Minio.Admin;

/// <summary>
/// The calls behind <c>mc admin user</c>. A MinIO user is stored as an IAM user plus an access key. The key's ID is the user name, and its
/// secret is the user's password.
/// </summary>
internal sealed class UserOperations(IdentityEditor identities, MinioKeys keys, AdminAuthorizer authorizer)
    : IAdminOperations
{
    public IEnumerable<AdminOperation> Operations =>
        [
            new("PUT", "add-user", Action: null, AddAsync) { Parameter = "accessKey" },
            new("GET", "list-users", "admin:ListUsers", ListAsync) { IsEncrypted = true },
            new("GET", "user-info", Action: null, GetAsync),
            new("PUT", "set-user-status", Action: null, SetStatusAsync) { Parameter = "accessKey" },
            new("DELETE", "remove-user", "admin:DeleteUser", RemoveAsync) { Parameter = "accessKey" },
        ];

    private static JsonObject View(IdentityRecord user) =>
        new()
        {
            ["policyName"] = string.Join(',', AdminViews.PolicyNames(user)),
            ["status"] = AdminViews.Status(user),
            ["memberOf"] = AdminViews.List(user.Groups),
            ["updatedAt"] = user.UpdatedAt.UtcDateTime,
        };

    private static string StatusAction(bool isDisabled) => isDisabled ? "admin:DisableUser" : "admin:EnableUser";

    private static bool IsCaller(AdminCall call, string name) =>
        string.Equals(call.Caller.User, name, StringComparison.OrdinalIgnoreCase);

    private async Task<JsonNode?> AddAsync(AdminCall call, CancellationToken cancellationToken)
    {
        var name = call.Get("accessKey");

        // Users without admin permissions can change only their own password, and must sign the request with the current password.
        var isOwnPassword = call.Caller.AccessKey == name && call.Caller.User == name;
        await (
            isOwnPassword
                ? authorizer.RequireForOwnerAsync(call, name, Capability.ChangePassword, cancellationToken)
                : authorizer.RequireAsync(call, "admin:CreateUser", cancellationToken)
        );
        var body = await call.ReadEncryptedAsync(AdminCallJson.Default.NewUser, cancellationToken);
        var secret = body.SecretKey ?? "";
        AdminViews.CheckCredentials(name, secret);
        var isDisabled =
            !isOwnPassword && !string.IsNullOrEmpty(body.Status) && AdminViews.ParseIsDisabled(body.Status);
        var key = await keys.FindAsync(name, cancellationToken);
        if (
            key is not null
            && (
                key.IsAccountRoot
                || key.AccountId != call.Account
                || key.PrincipalId != name
                || key.Origin is CredentialOrigin.Configuration or CredentialOrigin.Applied
            )
        )
        {
            throw AdminErrors.Conflict(
                $"The access key {name} belongs to another identity or is defined in the server's configuration."
            );
        }

        // A user that already exists is updated, so that setup scripts can run again.
        var user = IdentityEditor.NewRecord(call.Account, IdentityKind.User, name) with { IsDisabled = isDisabled };
        await RejectDeniedChangesAsync(call, user, hasPassword: key is not null, isOwnPassword, cancellationToken);
        var status = await identities.CreateAsync(user, IamLimits.MaxUsers, cancellationToken);
        AdminErrors.Check(status == IdentityStatus.Exists ? IdentityStatus.Done : status, IdentityKind.User, name);
        user = await identities.GetAsync(call, IdentityKind.User, name, cancellationToken);
        if (user.Name != name)
        {
            throw AdminErrors.Conflict($"The user {user.Name} exists. User names cannot differ only in case.");
        }

        await SetPasswordAsync(
            user,
            secret,
            await authorizer.GetAuthorityAsync(call, "admin:CreateUser", cancellationToken),
            cancellationToken
        );
        if (user.IsDisabled != isDisabled && !isOwnPassword)
        {
            AdminErrors.Check(
                await identities.ChangeAsync(user, new ChangeAccess { IsDisabled = isDisabled }, cancellationToken),
                IdentityKind.User,
                name
            );
        }

        return null;
    }

    // One call can create a user, give it a key or a new secret, and enable or disable it.
    private async Task RejectDeniedChangesAsync(
        AdminCall call,
        IdentityRecord wanted,
        bool hasPassword,
        bool isOwnPassword,
        CancellationToken cancellationToken
    )
    {
        var existing = await identities.FindAsync(call.Account, IdentityKind.User, wanted.Name, cancellationToken);
        if (hasPassword)
        {
            await authorizer.RejectDeniedAsync(call, Capability.ChangePassword, existing ?? wanted, cancellationToken);
        }

        if (isOwnPassword)
        {
            return;
        }

        await authorizer.RejectDeniedAsync(call, Capability.SetPassword, existing ?? wanted, cancellationToken);
        if (existing is null)
        {
            await authorizer.RejectDeniedAsync(call, Capability.CreateUser, wanted, cancellationToken);
        }
        else if (existing.IsDisabled != wanted.IsDisabled)
        {
            await authorizer.RejectDeniedAsync(call, StatusAction(wanted.IsDisabled), cancellationToken);
        }
    }

    private async Task SetPasswordAsync(
        IdentityRecord user,
        string secret,
        KeyAuthority authority,
        CancellationToken cancellationToken
    )
    {
        var status = await keys.CreateAsync(
            keys.NewRecord(user.AccountId, user.Name, user.Name, secret),
            int.MaxValue,
            cancellationToken
        );
        if (
            status == IdentityStatus.Exists
            && await keys.FindAsync(user.Name, cancellationToken) is { IsAccountRoot: false } key
            && (key.AccountId, key.PrincipalId) == (user.AccountId, user.Name)
        )
        {
            if (KeyStatus.IsLocked(key, authority))
            {
                throw AdminErrors.AccessDenied(KeyStatus.DisabledMessage(key));
            }

            var updated = keys.WithSecret(key, secret).WithStatus(active: true, authority);

            // An unchanged key is written too: the call may repeat a change of the secret that other servers have not seen yet.
            var replacement = updated == key ? key : updated with { IsImported = false };
            status = await keys.ReplaceAsync(key, replacement, cancellationToken);
        }

        AdminErrors.Check(status, IdentityKind.User, user.Name);
    }

    private async Task<JsonNode?> ListAsync(AdminCall call, CancellationToken cancellationToken)
    {
        await authorizer.RejectDeniedAsync(call, Capability.ListUsers, target: null, cancellationToken);
        var users = await identities.ListSummariesAsync(call.Account, IdentityKind.User, cancellationToken);
        return AdminViews.Map(users.Select(user => (user.Name, (JsonNode?)View(user))));
    }

    private async Task<JsonNode?> GetAsync(AdminCall call, CancellationToken cancellationToken)
    {
        var name = call.Get("accessKey");
        await authorizer.RequireForOwnerAsync(call, name, Capability.GetUser, cancellationToken);
        var user = await identities.GetAsync(call, IdentityKind.User, name, cancellationToken);
        await authorizer.RejectDeniedAsync(call, Capability.GetUser, user, cancellationToken);
        return View(user);
    }

    private async Task<JsonNode?> SetStatusAsync(AdminCall call, CancellationToken cancellationToken)
    {
        var name = call.Get("accessKey");
        var isDisabled = AdminViews.ParseIsDisabled(call.Get("status"));
        await authorizer.RequireAsync(call, StatusAction(isDisabled), cancellationToken);
        name = (await identities.GetAsync(call, IdentityKind.User, name, cancellationToken)).Name;
        if (isDisabled && IsCaller(call, name))
        {
            throw AdminErrors.Invalid("Users cannot disable themselves.");
        }

        var status = await identities.ChangeAsync(
            call.Account,
            IdentityKind.User,
            name,
            new ChangeAccess { IsDisabled = isDisabled },
            cancellationToken
        );
        AdminErrors.Check(status, IdentityKind.User, name);
        return null;
    }

    private async Task<JsonNode?> RemoveAsync(AdminCall call, CancellationToken cancellationToken)
    {
        var user = await identities.GetAsync(call, IdentityKind.User, call.Get("accessKey"), cancellationToken);
        await authorizer.RejectDeniedAsync(call, Capability.DeleteUser, user, cancellationToken);
        var name = user.Name;
        if (IsCaller(call, name))
        {
            throw AdminErrors.Invalid("Users cannot remove themselves.");
        }

        await RejectDeniedRemovalsAsync(call, user, cancellationToken);
        var authority = await authorizer.GetAuthorityAsync(call, "admin:DeleteUser", cancellationToken);
        foreach (var accessKey in user.AccessKeys)
        {
            if (await keys.FindAsync(accessKey, cancellationToken) is { } key && KeyStatus.IsLocked(key, authority))
            {
                // The caller could otherwise create the user and the key again, with the same secret.
                throw AdminErrors.AccessDenied(KeyStatus.DisabledMessage(key));
            }
        }

        if (await identities.RemoveDependenciesAsync(user, cancellationToken) is { } conflict)
        {
            throw AdminErrors.Conflict(conflict);
        }

        AdminErrors.Check(
            await identities.DeleteAsync(call.Account, IdentityKind.User, name, cancellationToken),
            IdentityKind.User,
            name
        );
        return null;
    }

    // IAM deletes a user only after its keys, policies and memberships have been removed, each with its own action.
    private async Task RejectDeniedRemovalsAsync(
        AdminCall call,
        IdentityRecord user,
        CancellationToken cancellationToken
    )
    {
        if (user.AccessKeys.Length > 0)
        {
            var hasOnlyPassword = user.AccessKeys.All(accessKey => accessKey == user.Name);
            var delete = hasOnlyPassword ? Capability.DeletePassword : Capability.DeleteKey;
            await authorizer.RejectDeniedAsync(call, delete, user, cancellationToken);
        }

        await authorizer.RejectDeniedPolicyRemovalAsync(call, user, cancellationToken);
        foreach (var name in user.Groups)
        {
            var group = await identities.FindAsync(call.Account, IdentityKind.Group, name, cancellationToken);
            await authorizer.RejectDeniedAsync(call, Capability.RemoveMember, group, cancellationToken);
        }
    }

    internal sealed record NewUser(string? SecretKey = null, string? Status = null)
    {
        public override string ToString() => nameof(NewUser);
    }
}
