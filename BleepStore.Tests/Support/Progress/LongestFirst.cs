using System.Collections.Immutable;
using BleepStore.Tests.AppHost;
using BleepStore.Tests.Cluster;
using BleepStore.Tests.EndToEnd.Clients;
using BleepStore.Tests.EndToEnd.Clients.Cli;
using BleepStore.Tests.EndToEnd.Formats;
using BleepStore.Tests.EndToEnd.OpenTofu;
using BleepStore.Tests.Events;
using BleepStore.Tests.Faults.Crash;
using BleepStore.Tests.Support.Progress;
using Xunit.v3;

[assembly: TestCollectionOrderer(typeof(LongestFirst))]

namespace BleepStore.Tests.Support.Progress;

/// <summary>Starts the longest test classes first so that none of them runs alone at the end.</summary>
public sealed class LongestFirst : ITestCollectionOrderer
{
    private static readonly ImmutableArray<string> Long =
    [
        .. new[]
        {
            typeof(OpenTofuTests), typeof(ClientTests), typeof(ClusterMembersTests), typeof(ClusterRecoveryTests), typeof(ClusterKillTests), typeof(KillTests),
            typeof(EventKillTests), typeof(GraphTests), typeof(CrashDiskTests), typeof(CliStoryTests), typeof(FormatTests),
        }.Select(static type => $" {type.FullName} "),
    ];

    /// <inheritdoc/>
    public IReadOnlyCollection<TTestCollection> OrderTestCollections<TTestCollection>(IReadOnlyCollection<TTestCollection> testCollections)
        where TTestCollection : Xunit.Sdk.ITestCollection
        => [.. testCollections.OrderBy(static collection => RankOf(collection.TestCollectionDisplayName)).ThenBy(static collection => collection.UniqueID, StringComparer.Ordinal)];

    private static int RankOf(string collection)
        => Enumerable.Range(0, Long.Length).FirstOrDefault(rank => collection.Contains(Long[rank], StringComparison.Ordinal), Long.Length);
}
