namespace BleepStore.Tests.Support.Servers;

/// <summary>Tests that run alone, because they observe or affect the whole process.</summary>
[CollectionDefinition(nameof(NonParallel), DisableParallelization = true)]
public sealed class NonParallel;
