namespace BleepStore.AppHost.Publishing;

/// <summary>Keeps an azd environment that stores its data on a volume from being switched to an empty stateless deployment by accident.</summary>
internal static class AzureDeployment
{
    private const string Stateless = "stateless";

    // When azd provisions a server's file share, it saves a variable with this prefix in the environment's .env file.
    private const string VolumeOutput = "SERVICE_BLEEPSTORE_VOLUME_";

    /// <summary>Checks that the stateless deployment may be published.</summary>
    /// <param name="settings">The AppHost's settings.</param>
    /// <param name="azdDirectory">The <c>.azure</c> directory, where azd stores its environments.</param>
    /// <exception cref="SettingException">The setting is invalid, or the user must confirm the deployment.</exception>
    public static void Check(HostSettings settings, string azdDirectory)
    {
        if (settings.AzureDeployment is not (null or Stateless))
        {
            throw new SettingException(
                $"Invalid value '{settings.AzureDeployment}' for azure:deployment. The only deployment is {Stateless}. "
                    + "To move data from a volume, see docs/deploy/azure.md."
            );
        }

        if (settings.AzureDeployment is null && FindVolumeEnvironment(azdDirectory) is { } name)
        {
            throw new SettingException(
                $"The azd environment '{name}' stores its data on a volume, and cannot be updated. To deploy another azd environment, "
                    + $"set the environment variable AZURE__DEPLOYMENT to {Stateless}. To move the data, see docs/deploy/azure.md."
            );
        }
    }

    // azd does not tell the AppHost which environment is being deployed, so check every environment.
    private static string? FindVolumeEnvironment(string azdDirectory) =>
        (Directory.Exists(azdDirectory) ? Directory.GetFiles(azdDirectory, ".env", SearchOption.AllDirectories) : [])
            .Where(file =>
                File.ReadLines(file).Any(line => line.StartsWith(VolumeOutput, StringComparison.OrdinalIgnoreCase))
            )
            .Select(file => Path.GetFileName(Path.GetDirectoryName(file)))
            .FirstOrDefault();
}
