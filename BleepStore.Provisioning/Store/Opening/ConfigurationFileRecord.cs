using BleepStore.Configuration;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;

namespace BleepStore.Provisioning.Store;

/// <summary>
/// Remembers which sections the last start took from a configuration file, so that a server does not start without them because the file is
/// missing (ADR 106). It is a store property, which a backup does not have, so a restored store starts without the file.
/// </summary>
/// <remarks>The value has one line per section, such as <c>server.tls</c>, and then the file's path after an empty line.</remarks>
internal static class ConfigurationFileRecord
{
    private const string Separator = "\n\n";

    /// <summary>Returns an error if the server has no file, and no other source has replaced one of the file's sections.</summary>
    public static async Task<string?> FindRefusalAsync(
        IMetadataStore metadata,
        BleepStoreOptions options,
        CancellationToken cancellationToken
    )
    {
        if (options.ConfigurationFile is not null)
        {
            return null;
        }

        var recorded = await metadata.FindPropertyAsync(NameOf(options), cancellationToken);
        if (recorded?.Split(Separator, 2) is not [var sections, var path])
        {
            return null;
        }

        var lost = string.Join(
            ", ",
            sections.Split('\n').Except(ListSections(options, originPrefix: ""), StringComparer.Ordinal)
        );
        return lost.Length == 0
            ? null
            : $"The server has no configuration file, but this store's last start took these settings from {path}: {lost}. "
                + $"Restore that file, and pass '--config {path}'. To run without those settings, start once with an empty file.";
    }

    /// <summary>Records the file of a start that has applied its configuration.</summary>
    public static async Task SaveAsync(
        IMetadataStore metadata,
        BleepStoreOptions options,
        TimeProvider time,
        CancellationToken cancellationToken
    )
    {
        var path = options.ConfigurationFile;
        var sections = path is null ? "" : string.Join('\n', ListSections(options, Path.GetFileName(path) + ":"));
        var value = sections.Length == 0 ? null : sections + Separator + path;
        var recorded = await metadata.FindPropertyAsync(NameOf(options), cancellationToken);
        if (value == recorded)
        {
            return;
        }

        try
        {
            // If another server has just recorded its own start, either value will do.
            _ = await metadata.ExecuteAsync(
                new UpdateProperty
                {
                    Time = time.GetUtcNow(),
                    Name = NameOf(options),
                    Expected = recorded,
                    Value = value,
                },
                cancellationToken
            );
        }
        catch (Exception e) when (e is MetadataFullException or MetadataUnavailableException)
        {
            // The server must start, so that clients can free space and a pool can be repaired. The next start records the file.
        }
    }

    private static string NameOf(BleepStoreOptions options) =>
        options.Cluster is { } cluster ? $"configuration.file.{cluster.Self.Id}" : "configuration.file";

    private static IEnumerable<string> ListSections(BleepStoreOptions options, string originPrefix) =>
        options
            .Effective.Where(setting => setting.Origin?.StartsWith(originPrefix, StringComparison.Ordinal) == true)
            .Select(setting => string.Join('.', setting.Key.Split('.').Take(2)))
            .Distinct(StringComparer.Ordinal)
            .Order(StringComparer.Ordinal);
}
