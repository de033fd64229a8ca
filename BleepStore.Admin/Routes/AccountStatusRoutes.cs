using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Identities;

namespace BleepStore.Admin.Routes;

/// <summary>Turns an account off or on.</summary>
internal sealed class AccountStatusRoutes(
    IMetadataStore metadata,
    AccountDirectory accounts,
    RootAccount root,
    TimeProvider time
) : IAdminRoutes
{
    public static readonly AdminRoute<CredentialRoutes.NewStatus, NoContent> SetAccountStatus = new(
        "PUT /admin/accounts/{account}/status",
        "Turn an account on or off, with all of its users, roles and sessions."
    );

    public IEnumerable<BoundRoute> Routes => [new(SetAccountStatus, SetAsync)];

    private async ValueTask<AdminResponse> SetAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var status = await request.ReadJsonAsync<CredentialRoutes.NewStatus>(cancellationToken);
        if (await accounts.FindIdAsync(request.Argument, cancellationToken) is not { } account)
        {
            return AdminResponse.NotFound($"The account {request.Argument} does not exist.");
        }

        if (!status.Active && await FindObstacleAsync(account, cancellationToken) is { } obstacle)
        {
            return AdminResponse.Conflict(obstacle);
        }

        // An account that never had a key of its own has no such record.
        var created = IdentityEditor.NewRecord(account, IdentityKind.AccountRoot, "");
        var command = new ReviseIdentity(account, IdentityKind.AccountRoot, "", stored =>
            (stored ?? created) with
            {
                IsDisabled = !status.Active,
            }
        )
        {
            Time = time.GetUtcNow(),
        };
        await metadata.ExecuteAsync(command, cancellationToken);
        return AdminResponse.NoContent;
    }

    private async Task<string?> FindObstacleAsync(string account, CancellationToken cancellationToken)
    {
        if (account == root.Id)
        {
            return "The root account cannot be turned off.";
        }

        return await ServerFeatures.FindOldServerAsync(metadata, ServerFeatures.SafeDefaults, cancellationToken) is null
            ? null
            : "An older server would keep serving this account. Finish the upgrade first.";
    }
}
