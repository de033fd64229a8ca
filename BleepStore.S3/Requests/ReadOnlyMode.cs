using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Requests;

/// <summary>Rejects writes when the server runs with <c>--read-only</c>.</summary>
internal sealed record ReadOnlyMode(bool IsEnabled)
{
    /// <summary>The error for rejected writes. Its status is 403 rather than 503, so that clients fail immediately instead of retrying.</summary>
    public static S3Error Error => S3Errors.AccessDenied.WithMessage("The server is in read-only mode.");

    public bool Rejects(string method) => IsEnabled && method is not ("GET" or "HEAD");
}
