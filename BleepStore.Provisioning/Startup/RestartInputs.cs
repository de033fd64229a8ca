using BleepStore.Configuration;
using BleepStore.Configuration.Sources;

namespace BleepStore.Provisioning.Startup;

/// <summary>What the next start of this server would be given.</summary>
/// <param name="Variables">The environment variables of the process.</param>
/// <param name="Load">Loads the configuration as it is on disk now.</param>
internal sealed record RestartInputs(IReadOnlyDictionary<string, string> Variables, Func<BleepStoreOptions> Load)
{
    /// <summary>The file that the server writes once it is ready, or null.</summary>
    public string? ReadyFile { get; init; }

    /// <summary>Returns null if the configuration came from a pipe, which cannot be read again.</summary>
    public static RestartInputs? Of(
        string? file,
        IReadOnlyDictionary<string, string> variables,
        IReadOnlyDictionary<string, SourcedValue> flags,
        string? readyFile = null
    ) =>
        Array.Exists(["/dev/stdin", "/dev/fd/", "/proc/self/fd/"], pipe =>
            file?.StartsWith(pipe, StringComparison.Ordinal) == true
        )
            ? null
            : new RestartInputs(variables, () => ConfigurationLoader.Load(file, variables, flags))
            {
                ReadyFile = readyFile,
            };
}
