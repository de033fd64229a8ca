using System.Collections.Immutable;
using BleepStore.Common;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.Provisioning.Startup;

namespace BleepStore.Provisioning.Store;

/// <summary>
/// Keeps a server from starting beside one below <see cref="ServerFeatures.OldestPeer"/>, which would ignore or drop the protections that
/// this release stores (ADR 110).
/// </summary>
internal sealed class OldServerCheck(IMetadataStore metadata, TimeProvider time)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    // More than two heartbeat intervals of the slowest engine.
    private static readonly TimeSpan ShortestSilence = TimeSpan.FromSeconds(13);

    // A server sends no heartbeat between its registration and the end of its startup.
    private static readonly TimeSpan StartupSilence = TimeSpan.FromSeconds(30);

    public static bool IsOld(ServerRecord server) => server.FeatureLevel < ServerFeatures.OldestPeer;

    /// <summary>Returns the error and the upgrade step for an old server.</summary>
    public static string Describe(ServerRecord old) =>
        $"The {old.DisplayName} runs a release before 0.9.0, which cannot share a store with this release. "
        + "Upgrade every server to 0.9.0 first, or stop all servers and then start them on this release.";

    /// <summary>Waits until each old server is known to have stopped. A killed server stays registered, so only its silence shows that.</summary>
    /// <param name="node">This server's cluster node, whose earlier server has stopped, or null.</param>
    /// <param name="onWaiting">Receives a message if the check has to wait.</param>
    /// <exception cref="CommandException">An old server is running.</exception>
    public async Task RequireNoneAsync(string? node, Action<string> onWaiting, CancellationToken cancellationToken)
    {
        var registered = await ListAsync(node, cancellationToken);
        if (registered.IsEmpty)
        {
            return;
        }

        var limit = registered.Max(SilenceOf);
        onWaiting(
            $"Checking for up to {limit.TotalSeconds:0} s whether the {registered[0].DisplayName}, of a release before 0.9.0, is still running"
        );
        var started = time.GetTimestamp();
        var beats = registered.Select(server => (server.Boot, server.Beat)).ToHashSet();
        var remaining = registered;
        while (!remaining.IsEmpty && time.GetElapsedTime(started) < limit)
        {
            await Task.Delay(PollInterval, time, cancellationToken);
            remaining = await ListAsync(node, cancellationToken);
            if (remaining.FirstOrDefault(server => !beats.Contains((server.Boot, server.Beat))) is { } running)
            {
                throw new CommandException(ExitCodes.StoreUnavailable, Describe(running));
            }
        }
    }

    // A server's lease grows while its commits are slow.
    private static TimeSpan SilenceOf(ServerRecord server)
    {
        if (server.Beat <= 1)
        {
            return StartupSilence;
        }

        return server.Lease > ShortestSilence ? server.Lease : ShortestSilence;
    }

    private async Task<ImmutableArray<ServerRecord>> ListAsync(string? node, CancellationToken cancellationToken)
    {
        var (_, servers) = await metadata.ListServersAsync(cancellationToken);
        return servers.RemoveAll(server => !IsOld(server) || (node is not null && server.Node == node));
    }
}
