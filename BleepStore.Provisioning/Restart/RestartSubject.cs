using BleepStore.Configuration;
using BleepStore.Metadata.Records;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;
using BleepStore.Provisioning.Store.Declarations;

namespace BleepStore.Provisioning.Restart;

/// <summary>The running server whose next start is checked.</summary>
/// <param name="Options">The options with which it started.</param>
/// <param name="CheckListeners">Throws if the host could not listen with the given settings once this server has stopped.</param>
internal sealed record RestartSubject(
    BleepStoreOptions Options,
    HostEnvironmentValues Environment,
    OpenedStore Store,
    RestartInputs Inputs,
    ServerDeclarations Declarations,
    Action<BleepStoreOptions> CheckListeners
)
{
    /// <summary>Returns the other servers of the store, as of this server's last heartbeat.</summary>
    public Func<IEnumerable<ServerRecord>> ListPeers { get; init; } = static () => [];

    /// <summary>The Vault secret IDs with which a check must not log in again.</summary>
    public HashSet<string> LimitedSecrets { get; } = new(StringComparer.Ordinal);

    /// <summary>Compares another configuration with the one that this server runs.</summary>
    public PendingSettings Pending { get; } = new(Options, Store);
}
