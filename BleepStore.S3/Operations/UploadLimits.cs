namespace BleepStore.S3.Operations;

/// <summary>Configurable upload limits.</summary>
/// <param name="MaxObjectBytes">The maximum size of a single PUT or part.</param>
internal sealed record UploadLimits(long MaxObjectBytes);
