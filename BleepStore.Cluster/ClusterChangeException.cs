namespace BleepStore.Cluster;

/// <summary>A cluster administration request was rejected or failed.</summary>
/// <param name="message">The reason, for display to the operator.</param>
/// <param name="innerException">The underlying error.</param>
internal sealed class ClusterChangeException(string message, Exception? innerException = null)
    : Exception(message, innerException);
