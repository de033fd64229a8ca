using System.Text.Json;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Events.Brokers;

/// <summary>Python programs of this folder, which know brokers by other clients than ours.</summary>
internal static class PythonReader
{
    /// <summary>Debian's own, which has Debian's modules.</summary>
    public const string Python = "/usr/bin/python3";

    public static string PathOf(string script) => Path.Combine(RepositoryPaths.Root, "BleepStore.Tests", "Events", "Brokers", script);

    public static async Task<IReadOnlyList<ReceivedEvent>> ReadAsync(string script, CancellationToken cancellationToken, params string[] arguments)
        => Parse((await ToolProcess.RunSuccessfullyAsync(new ToolCommand(Python, [PathOf(script), .. arguments]), cancellationToken)).StandardOutput);

    /// <summary>Reads JSON lines; one that is not written to its end is not there yet.</summary>
    public static IReadOnlyList<ReceivedEvent> Parse(string text)
        => [.. text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Where(line => line.EndsWith("\"}", StringComparison.Ordinal)).Select(line => JsonSerializer.Deserialize<ReceivedEvent>(line, JsonSerializerOptions.Web)!)];
}
