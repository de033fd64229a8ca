namespace BleepStore.Tests.Events.Brokers;

/// <summary>An event as an independent client reads it.</summary>
/// <param name="Id">What consumers deduplicate by.</param>
/// <param name="Type">Its type.</param>
/// <param name="Data">The document.</param>
public sealed record ReceivedEvent(string Id, string Type, string Data, string? TraceParent = null);

/// <summary>A real broker for the tests of a sink, on 127.0.0.1.</summary>
public interface IBroker : IAsyncDisposable
{
    /// <summary>Returns the settings for a sink with a private destination.</summary>
    /// <param name="name">Distinguishes the sink from others.</param>
    IReadOnlyDictionary<string, string> SettingsFor(string name);

    /// <summary>Returns all received events in order.</summary>
    Task<IReadOnlyList<ReceivedEvent>> ReadAsync(string name, CancellationToken cancellationToken);

    /// <summary>Kills the broker, as <c>kill -9</c> does.</summary>
    Task KillAsync();

    /// <summary>Restarts the broker with its existing data.</summary>
    Task RestartAsync(CancellationToken cancellationToken);
}
