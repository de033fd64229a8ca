using BleepStore.Metadata;
using BleepStore.Metadata.Records;

namespace BleepStore.S3.Authentication.Identities;

/// <summary>An account is turned off by disabling the record of its root, which backups and exports carry.</summary>
internal static class DisabledAccounts
{
    public static async ValueTask<bool> IsAccountDisabledAsync(
        this IMetadataStore metadata,
        string accountId,
        CancellationToken cancellationToken
    ) =>
        await metadata.FindIdentityAsync(accountId, IdentityKind.AccountRoot, "", cancellationToken)
            is { IsDisabled: true };
}
