using System.Text.Json.Serialization;
using BleepStore.Common;
using BleepStore.Maintenance.Settings;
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

    /// <summary>The target's password, an empty string for none, or null for the server's setting. Sent only if set.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public string? Password { get; init; }

    /// <summary>Returns <see cref="Target"/> after validating it.</summary>
    /// <exception cref="AdminException">The target is a relative or malformed path.</exception>
    public string RequireTarget() =>
        BackupTargets.IsS3(Target)
        || (Path.IsPathFullyQualified(Target) && !Target.Contains('\0', StringComparison.Ordinal))
            ? Target
            : throw new AdminException(
                AdminResponse.BadRequest("target must be the absolute path of a folder, or s3://BUCKET/PREFIX.")
            );

    /// <summary>Returns the request's password, or else the one that is configured for its target.</summary>
    /// <exception cref="AdminException">The password has only whitespace.</exception>
    public string? ResolvePassword(BackupOptions section) =>
        Password is { Length: > 0 } && string.IsNullOrWhiteSpace(Password)
            ? throw new AdminException(AdminResponse.BadRequest("password must not consist of whitespace."))
            : Password ?? BackupTargets.SettingsOf(Target, section).Password;

    public S3Access ResolveAccess(BackupOptions section, IReadOnlyDictionary<string, string> environment)
    {
        var own = BackupTargets.SettingsOf(Target, section);
        var settings = own with { EndpointUrl = EndpointUrl ?? own.EndpointUrl, Region = Region ?? own.Region };
        var access = AccessKey is null
            ? S3Access.Read(settings, environment)
            : new S3Access(settings.EndpointUrl, settings.Region, AccessKey, SecretKey, SessionToken);
        return access with { Trust = CaBundle.Read(environment, isServer: true) };
    }
}
