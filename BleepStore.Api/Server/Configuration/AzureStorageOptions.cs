using BleepStore.Storage.Gateways;

namespace BleepStore.Api.Server.Configuration;

/// <summary>The <c>storage.azure</c> section: stores object data in Azure Blob Storage.</summary>
/// <param name="Account">The storage account, or null to read it from the environment or connection string.</param>
/// <param name="Prefix">The prefix for all blob names.</param>
/// <param name="ConnectionString">The connection string, or null to use credentials from the environment.</param>
internal sealed record AzureStorageOptions(string? Container, string? Account, string Prefix, string? ConnectionString)
{
    public ObjectNaming Naming { get; init; }

    public static AzureStorageOptions Read(SettingReader settings, bool isUsed)
    {
        var options = new AzureStorageOptions(
            settings.Read("storage.azure.container", null, SettingTypes.OptionalText),
            settings.Read("storage.azure.account", null, SettingTypes.OptionalText),
            settings.Read("storage.azure.prefix", null, SettingTypes.OptionalText) ?? "",
            settings.Read("storage.azure.connection_string", null, SettingTypes.OptionalText, isSecret: true))
        {
            Naming = StorageOptions.ReadNaming(settings, "storage.azure.naming"),
        };
        settings.RejectUnsupported("storage.azure.use_managed_identity", "false");
        if (isUsed && options.Container is null)
        {
            settings.Reject("storage.azure.container", "is required when storage.backend is azure.");
        }

        return options;
    }

    /// <summary>Returns the configured connection string or builds one from the Azure CLI environment variables. Null if there are no credentials.</summary>
    public string? FindConnectionString(IReadOnlyDictionary<string, string> environment)
        => ConnectionString
            ?? (Account is null ? environment.GetValueOrDefault("AZURE_STORAGE_CONNECTION_STRING") : null)
            ?? ((Account ?? environment.GetValueOrDefault("AZURE_STORAGE_ACCOUNT"), environment.GetValueOrDefault("AZURE_STORAGE_KEY")) is ({ } account, { } key)
                ? $"DefaultEndpointsProtocol=https;AccountName={account};AccountKey={key};EndpointSuffix=core.windows.net"
                : null);

    /// <summary>Returns the location without credentials.</summary>
    public override string ToString() => $"azure://{Container}/{Prefix}".TrimEnd('/');
}
