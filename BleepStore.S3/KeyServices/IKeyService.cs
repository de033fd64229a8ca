using BleepStore.Common;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.KeyServices;

/// <summary>
/// One key of an external key service, which encrypts (wraps) keys of this store. An implementation is thread-safe, ends each call within
/// a timeout, reports every failure as a <see cref="KeyServiceException"/>, and never creates or deletes a key in the service.
/// </summary>
internal interface IKeyService
{
    /// <summary>The time limit of one request to the service.</summary>
    static TimeSpan RequestTimeout => Deadlines.Scale(TimeSpan.FromSeconds(10));

    /// <summary>Names the service's key for operators, such as <c>Vault key transit/bleepstore</c>.</summary>
    string Name { get; }

    /// <summary>Returns the ciphertext of a key as ASCII text.</summary>
    Task<string> WrapAsync(byte[] key, KeyContext context, CancellationToken cancellationToken);

    /// <summary>Reverses <see cref="WrapAsync"/>, given the same context.</summary>
    Task<byte[]> UnwrapAsync(string ciphertext, KeyContext context, CancellationToken cancellationToken);
}

/// <summary>The associated data of a wrapped key. It keeps the key from being used in another store or for another purpose.</summary>
internal readonly record struct KeyContext(string StoreId, string Purpose);

/// <summary>A key service failed. The message is for the operator, and never contains a secret.</summary>
internal sealed class KeyServiceException(string message, Exception? innerException = null)
    : IOException(
        LogText.EscapeControls(message.Length > MaxMessageLength ? message[..MaxMessageLength] : message),
        innerException
    )
{
    private const int MaxMessageLength = 1000;

    /// <summary>True if the service has denied the use of the key. False for an outage, which says nothing about the key.</summary>
    public bool IsDenied { get; init; }
}
