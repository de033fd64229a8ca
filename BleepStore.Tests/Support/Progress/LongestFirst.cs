using System.Collections.Immutable;
using BleepStore.Tests.Cluster;
using BleepStore.Tests.Cluster.Faults;
using BleepStore.Tests.Deployment.Kubernetes;
using BleepStore.Tests.Deployment.Packaging;
using BleepStore.Tests.EndToEnd;
using BleepStore.Tests.EndToEnd.Clients;
using BleepStore.Tests.EndToEnd.Clients.Cli;
using BleepStore.Tests.EndToEnd.Formats;
using BleepStore.Tests.EndToEnd.OpenTofu;
using BleepStore.Tests.EndToEnd.Upgrades;
using BleepStore.Tests.Events;
using BleepStore.Tests.Faults;
using BleepStore.Tests.Faults.Crash;
using BleepStore.Tests.Faults.Lifetime;
using BleepStore.Tests.Faults.Operators;
using BleepStore.Tests.Faults.Replication;
using BleepStore.Tests.Faults.Tiering;
using BleepStore.Tests.Metadata.Simulation.Clusters;
using BleepStore.Tests.Support.Progress;
using Xunit.v3;

[assembly: TestCollectionOrderer(typeof(LongestFirst))]

namespace BleepStore.Tests.Support.Progress;

/// <summary>Starts the longest test classes first so that none of them runs alone at the end.</summary>
public sealed class LongestFirst : ITestCollectionOrderer
{
    private static readonly ImmutableArray<Type> Long =
    [
        typeof(OpenTofuTests),
        typeof(ClientTests),
        typeof(ClusterFormatTests),
        typeof(FailedSyncTests),
        typeof(ClusterMembersTests),
        typeof(CliStoryTests),
        typeof(HelmChartTests),
        typeof(SmallHeapTests),
        typeof(ClusterRecoveryTests),
        typeof(RabbitMqSinkTests),
        typeof(EventKillTests),
        typeof(ClusterFaultTests),
        typeof(ClusterKillTests),
        typeof(CrashDiskTests),
        typeof(VersionKillTests),
        typeof(SharedKillTests),
        typeof(ReplicationFaultTests),
    ];

    // The chart's classes are apart, because each needs a core, and all of them wait for the release that the first one builds.
    private static readonly ImmutableArray<Type> LongReleaseChecks =
    [
        typeof(ChartRolloutTests),
        typeof(ClusterSimulationTests),
        typeof(LifetimeTests),
        typeof(OpenTofuTests),
        typeof(ReleasedPackageTests),
        typeof(ChartFailureTests),
        typeof(ClusterFaultTests),
        typeof(TierRaceTests),
        typeof(OperatorFaultTests),
        typeof(RollingUpgradeTests),
        typeof(ChartStorageTests),
    ];

    /// <inheritdoc/>
    public IReadOnlyCollection<TTestCollection> OrderTestCollections<TTestCollection>(
        IReadOnlyCollection<TTestCollection> testCollections
    )
        where TTestCollection : Xunit.Sdk.ITestCollection
    {
        // A release run has two passes, and only the first has the chart's classes.
        var isReleasePass =
            RunLength.IsRelease && testCollections.Any(collection => Holds(collection, typeof(ChartRolloutTests)));
        var first = isReleasePass ? LongReleaseChecks : Long;
        return
        [
            .. testCollections
                .OrderBy(collection => first.TakeWhile(type => !Holds(collection, type)).Count())
                .ThenBy(static collection => collection.UniqueID, StringComparer.Ordinal),
        ];
    }

    private static bool Holds(Xunit.Sdk.ITestCollection collection, Type type) =>
        collection.TestCollectionDisplayName.Contains($" {type.FullName} ", StringComparison.Ordinal);
}
