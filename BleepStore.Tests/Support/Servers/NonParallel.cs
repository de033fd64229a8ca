namespace BleepStore.Tests.Support.Servers;

/// <summary>
/// Tests that run alone. Some observe the whole process. Others call a database below the layer that retries, where a busy machine can
/// exceed the request timeout.
/// </summary>
[CollectionDefinition(nameof(NonParallel), DisableParallelization = true)]
public sealed class NonParallel;
