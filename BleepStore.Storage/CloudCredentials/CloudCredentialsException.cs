namespace BleepStore.Storage.CloudCredentials;

/// <summary>
/// Thrown when credentials cannot be obtained. It derives from <see cref="IOException"/> so that metadata engines and storage backends
/// treat it as an outage and fail only the current request. It has no inner exception, because the engines and backends would report the
/// inner message instead of this exception's message.
/// </summary>
internal sealed class CloudCredentialsException(string message) : IOException(message)
{
    /// <summary>True if the identity service is unavailable, and false if the configuration is invalid or was rejected.</summary>
    public bool IsTransient { get; init; }
}
