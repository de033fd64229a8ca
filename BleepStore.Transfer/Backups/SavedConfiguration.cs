using System.Text.Json.Serialization;

namespace BleepStore.Transfer.Backups;

/// <summary>The configuration of the server that took a snapshot. It has secrets, so only the manifests of an encrypted target hold it.</summary>
/// <param name="Keys">The settings that the store's data and clients depend on wherever it is restored, by their dotted names.</param>
internal sealed record SavedConfiguration(Dictionary<string, string> Keys, SavedFile[] Files)
{
    /// <summary>The files that the configuration names, but that could not be saved.</summary>
    [JsonIgnore]
    public string[] Skipped { get; init; } = [];
}

/// <summary>A file of a <see cref="SavedConfiguration"/>.</summary>
/// <param name="Name">A file name that is unique in the snapshot.</param>
/// <param name="Origin">Where the server had the content.</param>
internal sealed record SavedFile(string Name, string Origin, byte[] Content);
