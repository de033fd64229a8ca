using BleepStore.Common;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Admin.Routes;

/// <summary>The target and credential fields that backup and restore requests share.</summary>
internal abstract record BackupTargetRequest
{
    /// <summary>An absolute folder path on the server, or <c>s3://bucket/prefix</c>.</summary>
    public required string Target { get; init; }

    /// <summary>
    /// The S3 endpoint of the target. If this and <see cref="AccessKey"/> are both null, the endpoint comes from the server's AWS
    /// configuration.
    /// </summary>
    public string? EndpointUrl { get; init; }

    public string? Region { get; init; }

    /// <summary>The access key for an S3 target, or null to use the AWS credentials that the server is configured with.</summary>
    public string? AccessKey { get; init; }

    public string? SecretKey { get; init; }

    public string? SessionToken { get; init; }

    /// <summary>Returns <see cref="Target"/> after validating it.</summary>
    /// <exception cref="AdminException">The target is a relative or malformed path.</exception>
    public string RequireTarget() =>
        BackupTargets.IsS3(Target)
        || (Path.IsPathFullyQualified(Target) && !Target.Contains('\0', StringComparison.Ordinal))
            ? Target
            : throw new AdminException(
                AdminResponse.BadRequest("target must be the absolute path of a folder, or s3://BUCKET/PREFIX.")
            );

    public S3Access ResolveAccess(bool useManagedIdentity, IReadOnlyDictionary<string, string> environment)
    {
        var access = AccessKey is null
            ? S3Access.Read(EndpointUrl, Region, useManagedIdentity, environment)
            : new S3Access(EndpointUrl, Region, AccessKey, SecretKey, SessionToken);
        return access with { Trust = CaBundle.Read(environment, isServer: true) };
    }
}
