using System.Text.Json.Serialization;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Operations.QueryApi.Iam;

namespace BleepStore.Admin.Routes;

/// <summary>Maps users, groups and identity errors to admin API responses.</summary>
internal static class AdminIdentity
{
    public static IdentityView View(IdentityRecord identity)
    {
        var isUser = identity.Kind == IdentityKind.User;
        string[]? groups = isUser ? [.. identity.Groups] : null;
        string[]? accessKeys = isUser ? [.. identity.AccessKeys] : null;
        return new IdentityView(
            identity.Name,
            identity.AccountId,
            identity.Id,
            IdentityArn.Of(identity),
            identity.Path,
            identity.CreatedAt,
            [.. identity.InlinePolicies.Keys],
            [.. identity.AttachedPolicies],
            groups,
            accessKeys,
            isUser ? null : identity.References,
            identity.IsDisabled,
            identity.Directory?.Dn,
            identity.Description
        );
    }

    public static AdminResponse ToError(IdentityStatus status, IdentityKind kind, string name)
    {
        var kindName = IamConventions.NameOf(kind);
        return status switch
        {
            IdentityStatus.Missing => AdminResponse.NotFound($"The {kindName} {name} does not exist."),
            IdentityStatus.PartMissing => AdminResponse.NotFound(
                $"The {kindName} {name} has no such policy, group or key."
            ),
            IdentityStatus.Exists => AdminResponse.Conflict($"The {kindName} {name} already exists."),
            IdentityStatus.InUse => AdminResponse.Conflict(
                $"The {kindName} {name} still has keys, policies, groups or members. Remove them first, or delete with force=true."
            ),
            IdentityStatus.DirectoryManaged => AdminResponse.Conflict(IamConventions.DirectoryManaged),
            _ => AdminResponse.Conflict($"The change exceeds an IAM limit for the {kindName} {name}."),
        };
    }
}

/// <summary>The JSON form of a user or group. Fields that do not apply are omitted.</summary>
/// <param name="Groups">Users only.</param>
/// <param name="AccessKeys">Users only.</param>
/// <param name="Members">The member count. Groups only.</param>
internal sealed record IdentityView(
    string Name,
    string Account,
    string Id,
    string Arn,
    string Path,
    DateTimeOffset CreatedAt,
    string[] Policies,
    string[] Attached,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string[]? Groups,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string[]? AccessKeys,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] int? Members,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)] bool IsDisabled = false,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Dn = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? Description = null,
    [property: JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)] string? DeclaredIn = null
)
{
    /// <summary>The latest use of any of a user's keys. Only lists have it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? LastUsed { get; init; }

    /// <summary>Replaces <see cref="LastUsed"/> if no use is known.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTimeOffset? UnusedSince { get; init; }
}

/// <summary>Resolves the target account of an admin request.</summary>
internal sealed class AdminAccounts(AccountDirectory accounts, RootAccount root)
{
    /// <summary>Resolves the <c>account</c> parameter (a canonical ID or an account number) to a canonical ID. Defaults to the root account.</summary>
    /// <exception cref="AdminException">The account does not exist.</exception>
    public async ValueTask<string> GetIdAsync(AdminRequest request, CancellationToken cancellationToken) =>
        request.Query("account") is not { } account
            ? root.Id
            : await accounts.FindIdAsync(account, cancellationToken)
                ?? throw new AdminException(AdminResponse.NotFound($"The account {account} does not exist."));
}
