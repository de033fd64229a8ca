namespace BleepStore.Admin.Observability.Metrics;

/// <summary>Marks an optional service that registers its instruments when it is constructed. The metrics endpoint constructs each one.</summary>
internal interface IGaugeSet;
