using BleepStore.Admin.Observability.Health;
using BleepStore.Common;
using BleepStore.Provisioning.Store;
using BleepStore.Storage.Gateways;
using BleepStore.Storage.Tiers;
using BleepStore.Transfer.Replication.Destinations;

namespace BleepStore.Admin.Status;

/// <summary>Lists the storage providers and replication targets that keep throttling this server.</summary>
internal sealed class ThrottlingFindings(OpenedStore store, TargetThrottling targets) : IFindingSource
{
    public IEnumerable<StatusFinding> ListFindings() =>
        store
            .Tiers.All.Select(tier => (tier.Guard.Storage as GatewayObjectStorage)?.FindThrottling($"tier {tier.Name}"))
            .Prepend((store.Storage.Primary() as GatewayObjectStorage)?.FindThrottling("the storage"))
            .OfType<StatusFinding>()
            .Concat(targets.ListFindings());
}
