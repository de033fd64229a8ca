using BleepStore.Metadata;
using BleepStore.Metadata.Records;

namespace BleepStore.S3.Accounts;

/// <summary>Keeps server roles out of a rolling upgrade. An older server would let anyone with IAM permissions take over a holder.</summary>
internal static class ServerRoleSupport
{
    /// <summary>Returns why server roles cannot be used yet, or null.</summary>
    public static async ValueTask<string?> FindObstacleAsync(
        IMetadataStore metadata,
        CancellationToken cancellationToken
    ) =>
        await ServerFeatures.FindOldServerAsync(metadata, ServerFeatures.SafeDefaults, cancellationToken) is null
            ? null
            : "Server roles need every server to run this release. Finish the upgrade first.";
}
