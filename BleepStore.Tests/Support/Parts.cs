namespace BleepStore.Tests.Support;

/// <summary>The parts of the test suite. <c>eng/parts.txt</c> says when and how each one runs, and docs/internals/testing.md what it holds.</summary>
internal enum Parts
{
    Core,
    Slow,
    Processes,
    Services,
    Clients,
    Cluster,
    Faults,
    Smoke,
    Lengthy,
    Matrix,
    Integrations,
    Packages,
    Arm64,
    Windows,
    Macos,
    Laptop,
    Upgrades,
    KubernetesRollout,
    KubernetesFailure,
    KubernetesStorage,
    Simulations,
    LongFaults,
    LongClusterFaults,
    LongClusters,
    Fresh,
}
