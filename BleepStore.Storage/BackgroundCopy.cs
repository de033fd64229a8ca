namespace BleepStore.Storage;

/// <summary>
/// Marks the current asynchronous flow as the copy of a blob for which no client waits. Its uploads to and downloads from a provider wait out
/// an outage, and so keep what they have transferred (ADR 85).
/// </summary>
internal sealed class BackgroundCopy
{
    private static readonly AsyncLocal<BackgroundCopy?> Ambient = new();

    private volatile bool _wasInterrupted;

    public static BackgroundCopy? Current => Ambient.Value;

    /// <summary>True if a request had to be repeated, so that any amount of time may have passed.</summary>
    public bool WasInterrupted => _wasInterrupted;

    /// <summary>Marks the rest of the calling asynchronous method.</summary>
    public static BackgroundCopy Begin() => Ambient.Value = new BackgroundCopy();

    public void OnInterrupted()
    {
        _wasInterrupted = true;

        // The job is not stuck. The health check of the tier or the storage reports the outage.
        JobState.Current?.ReportProgress();
    }
}
