using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Provisioning.Store;
using BleepStore.Storage.CloudCredentials;

namespace BleepStore.Api.CommandLine;

/// <summary>Builds the startup warnings for operators who are moving from MinIO.</summary>
internal static class MinioStartup
{
    /// <summary>
    /// Returns the warnings to print, whether or not MinIO compatibility is on. The warnings never include a configured secret.
    /// </summary>
    public static List<string> FindWarnings(BleepStoreOptions options, IReadOnlyDictionary<string, string> environment)
    {
        List<string> warnings = [.. options.MinioWarnings];
        if (options.Server.Compatibility != Compatibility.Minio)
        {
            if (
                options.Auth.SecretKey == CredentialOptions.DefaultSecretKey
                && (environment.FindVariable("MINIO_ROOT_USER") ?? environment.FindVariable("MINIO_ROOT_USER_FILE"))
                    is not null
            )
            {
                warnings.Add(
                    "MINIO_ROOT_USER and MINIO_ROOT_PASSWORD have no effect. To use them, run bleepstore server or set server.compatibility to minio."
                );
            }
        }
        else if (!options.Server.HasCorsDefaultOrigins && options.Auth.HasWellKnownSecret)
        {
            warnings.Add(
                "the configuration has a well-known default secret, so cross-origin requests from browsers are not allowed by default. "
                    + "Set MINIO_ROOT_USER and MINIO_ROOT_PASSWORD to your own values."
            );
        }

        if (MinioDataDirectory.Find(options) is { } directory && MinioDataDirectory.HasStore(options))
        {
            warnings.Add(
                $"{directory} also holds MinIO's data (.minio.sys). BleepStore does not serve that data. "
                    + "To copy it, run bleepstore import (see docs/move-in/minio.md)."
            );
        }

        if (MinioDataDirectory.HasStore(options) && MinioDataDirectory.FindDanger(options) is { } danger)
        {
            warnings.Add($"{danger} To move the store, see docs/operate/move.md.");
        }

        if (ForeignData.FindWarning(options) is { } foreign)
        {
            warnings.Add(foreign);
        }

        return warnings;
    }
}
