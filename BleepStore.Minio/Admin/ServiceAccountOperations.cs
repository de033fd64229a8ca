using System.Text.Json;
using System.Text.Json.Nodes;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authorization;
using BleepStore.S3.Rules.Policies.Minio;

namespace BleepStore.Minio.Admin;

/// <summary>The calls that change service accounts: <c>mc admin accesskey</c> and <c>mc admin user svcacct</c>.</summary>
internal sealed class ServiceAccountOperations(
    ServiceAccounts accounts,
    MinioKeys keys,
    CredentialStore credentials,
    IdentityEditor identities,
    SelfServiceKeys ownKeys,
    AdminAuthorizer authorizer,
    TimeProvider time
) : IAdminOperations
{
    private const int MaxKeysPerOwner = 1000;
    private const int MaxLabelLength = 256;

    public IEnumerable<AdminOperation> Operations =>
        [
            new("PUT", "add-service-account", Action: null, AddAsync) { IsEncrypted = true },
            new("POST", "update-service-account", Action: null, UpdateAsync)
            {
                Parameter = "accessKey",
                Status = StatusCodes.Status204NoContent,
            },
            new("DELETE", "delete-service-account", Action: null, DeleteAsync)
            {
                Parameter = "accessKey",
                Status = StatusCodes.Status204NoContent,
            },
        ];

    private static string? ToPolicy(JsonElement policy, string? stored) =>
        MinioKeys.ToPolicyText(policy) is { } text
            ? PolicyCatalog.Accept(text, stored, MinioPolicyLimits.AccessKey)
            : null;

    private static string? ToLabel(string? text) =>
        string.IsNullOrEmpty(text) ? null
        : text.Length <= MaxLabelLength && !text.Any(char.IsControl) ? text
        : throw AdminErrors.Invalid(
            $"A name or description must be at most {MaxLabelLength} characters, without control characters."
        );

    private static Task RejectExpiringKeyAsync(AdminCall call, string? user, CancellationToken cancellationToken) =>
        call.RequireAsync(
            _ =>
                call.Caller.IsExpiringKeyOf(user)
                    ? throw AdminErrors.AccessDenied(
                        "An access key that expires cannot create or edit its owner's keys. Use a key without an expiration."
                    )
                    : ValueTask.CompletedTask,
            cancellationToken
        );

    private DateTimeOffset? ToExpiry(DateTimeOffset? expiration) =>
        MinioKeys.ToExpiry(expiration) is not { } expiry ? null
        : expiry > time.GetUtcNow() ? expiry
        : throw AdminErrors.Invalid("The expiration must be in the future.");

    // A directory user who is not an administrator has only the keys that the operator allows, whichever credentials it signs with.
    private async Task<bool> IsSelfServiceAsync(
        AdminCall call,
        IdentityRecord? owner,
        string action,
        CancellationToken cancellationToken
    ) =>
        owner is { Directory: not null }
        && await authorizer.GetAuthorityAsync(call, action, cancellationToken) == KeyAuthority.Owner;

    private void CheckSelfService(AdminCall call, DateTimeOffset? expiry)
    {
        if (ownKeys.FindProblem(call.Caller, expiry) is { } problem)
        {
            throw AdminErrors.AccessDenied(problem);
        }
    }

    private async Task<JsonNode?> AddAsync(AdminCall call, CancellationToken cancellationToken) =>
        await CreateAsync(
            call,
            await call.ReadEncryptedAsync(AdminCallJson.Default.NewServiceAccount, cancellationToken),
            cancellationToken
        );

    /// <summary>Authorizes and creates a service account.</summary>
    public async Task<JsonNode?> CreateAsync(
        AdminCall call,
        NewServiceAccount body,
        CancellationToken cancellationToken
    )
    {
        call.AddDetail("user", body.TargetUser);
        var owner = await accounts.GetOwnerAsync(call, body.TargetUser, Capability.CreateKey, cancellationToken);
        var user = owner.Kind == IdentityKind.User ? owner.Name : null;
        await RejectExpiringKeyAsync(call, user, cancellationToken);
        var generated = credentials.Generate(owner, owner.Name);
        var accessKey = string.IsNullOrEmpty(body.AccessKey) ? generated.Credential.AccessKey : body.AccessKey;
        var secret = string.IsNullOrEmpty(body.SecretKey) ? generated.Secret : body.SecretKey;
        AdminViews.CheckCredentials(accessKey, secret);
        var key = keys.NewRecord(call.Account, user, accessKey, secret) with
        {
            Policy = ToPolicy(body.Policy, stored: null),
            ExpiresAt = ToExpiry(body.Expiration),
            Name = ToLabel(body.Name),
            Description = ToLabel(body.Description),
        };
        call.SetResource(accessKey);
        var isSelfService = await IsSelfServiceAsync(call, owner, "admin:CreateServiceAccount", cancellationToken);
        if (isSelfService)
        {
            key = key with { ExpiresAt = key.ExpiresAt ?? ownKeys.LatestExpiryOf(call.Caller) };
            CheckSelfService(call, key.ExpiresAt);
        }

        var status =
            !MinioKeys.IsServiceAccount(key) ? IdentityStatus.Exists
            : isSelfService ? await ownKeys.CreateAsync(call.Caller, owner, key, cancellationToken)
            : await keys.CreateAsync(key, MaxKeysPerOwner, cancellationToken);
        if (status == IdentityStatus.Exists)
        {
            throw new MinioAdminException(
                StatusCodes.Status400BadRequest,
                "XMinioInvalidIAMCredentials",
                $"The access key {accessKey} is already taken."
            );
        }

        AdminErrors.Check(status, IdentityKind.User, accounts.ParentOf(call, key));
        return new JsonObject
        {
            ["credentials"] = new JsonObject
            {
                ["accessKey"] = accessKey,
                ["secretKey"] = secret,
                ["expiration"] = ServiceAccountQueries.ExpirationOf(key),
            },
        };
    }

    private async Task<JsonNode?> UpdateAsync(AdminCall call, CancellationToken cancellationToken)
    {
        var key = await accounts.GetAsync(call, Capability.UpdateKey, cancellationToken);
        await RejectExpiringKeyAsync(call, key.IsAccountRoot ? null : key.PrincipalId, cancellationToken);
        var body = await call.ReadEncryptedAsync(AdminCallJson.Default.ServiceAccountChange, cancellationToken);
        call.AddDetail("status", body.NewStatus);
        var updated = key with
        {
            // MinIO removes the key's policy when an update omits it. Keep the policy instead, so that an update that only disables or
            // enables the key does not increase the key's permissions.
            Policy = body.NewPolicy.ValueKind is JsonValueKind.Undefined or JsonValueKind.Null
                ? key.Policy
                : ToPolicy(body.NewPolicy, key.Policy),
            ExpiresAt = body.NewExpiration is null ? key.ExpiresAt : ToExpiry(body.NewExpiration),
            Name = ToLabel(body.NewName) ?? key.Name,
            Description = ToLabel(body.NewDescription) ?? key.Description,
            IsImported = false,
        };
        if (!string.IsNullOrEmpty(body.NewStatus))
        {
            var active = !AdminViews.ParseIsDisabled(body.NewStatus);
            updated = updated.WithStatus(
                active,
                await authorizer.GetAuthorityAsync(call, "admin:UpdateServiceAccount", cancellationToken)
            );
            if (updated.Active != active)
            {
                throw AdminErrors.AccessDenied(KeyStatus.DisabledMessage(key));
            }
        }

        if (!string.IsNullOrEmpty(body.NewSecretKey))
        {
            AdminViews.CheckCredentials(key.AccessKey, body.NewSecretKey);
            updated = keys.WithSecret(updated, body.NewSecretKey);
        }

        var owner = key.IsAccountRoot
            ? null
            : await identities.FindAsync(key.AccountId, IdentityKind.User, key.PrincipalId, cancellationToken);
        if (
            (
                !string.IsNullOrEmpty(body.NewSecretKey)
                || updated.Policy != key.Policy
                || updated.ExpiresAt != key.ExpiresAt
            ) && await IsSelfServiceAsync(call, owner, "admin:UpdateServiceAccount", cancellationToken)
        )
        {
            CheckSelfService(call, updated.ExpiresAt);
        }

        call.AddDetail("secret_changed", string.IsNullOrEmpty(body.NewSecretKey) ? null : "true");
        call.AddDetail("policy_changed", updated.Policy == key.Policy ? null : "true");
        call.AddDetail("expiration_changed", updated.ExpiresAt == key.ExpiresAt ? null : "true");
        return await keys.ReplaceAsync(key, updated, cancellationToken) switch
        {
            IdentityStatus.Done => null,
            IdentityStatus.Missing => throw AdminErrors.NoSuchKey(),
            _ => throw AdminErrors.Conflict("Another request changed the service account at the same time. Try again."),
        };
    }

    private async Task<JsonNode?> DeleteAsync(AdminCall call, CancellationToken cancellationToken)
    {
        if (await credentials.FindAsync(call.Get("accessKey"), cancellationToken) is null)
        {
            await credentials.AwaitDeletionAsync(call.Get("accessKey"), cancellationToken);
        }

        var key = await accounts.GetAsync(call, Capability.DeleteKey, cancellationToken);
        if (
            KeyStatus.IsLocked(
                key,
                await authorizer.GetAuthorityAsync(call, "admin:RemoveServiceAccount", cancellationToken)
            )
        )
        {
            // The caller could otherwise create the key again, with the same secret.
            throw AdminErrors.AccessDenied(KeyStatus.DisabledMessage(key));
        }

        return await credentials.DeleteAsync(key, cancellationToken) is { } conflict
            ? throw AdminErrors.Conflict(conflict)
            : null;
    }

    internal sealed record NewServiceAccount(
        JsonElement Policy = default,
        string? TargetUser = null,
        string? AccessKey = null,
        string? SecretKey = null,
        string? Name = null,
        string? Description = null,
        DateTimeOffset? Expiration = null
    )
    {
        public override string ToString() => nameof(NewServiceAccount);
    }

    /// <summary>The properties to change. An omitted property keeps its value.</summary>
    internal sealed record ServiceAccountChange(
        JsonElement NewPolicy = default,
        string? NewSecretKey = null,
        string? NewStatus = null,
        string? NewName = null,
        string? NewDescription = null,
        DateTimeOffset? NewExpiration = null
    )
    {
        public override string ToString() => nameof(ServiceAccountChange);
    }
}
