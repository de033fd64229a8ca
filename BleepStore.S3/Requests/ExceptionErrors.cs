using BleepStore.Metadata;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Storage;

namespace BleepStore.S3.Requests;

/// <summary>Maps exceptions to S3 errors.</summary>
internal static class ExceptionErrors
{
    public static S3Error Map(Exception exception)
    {
        var error = Select(exception);
        return error.Status >= 500 && exception is not S3Exception ? error with { Exception = exception } : error;
    }

    private static S3Error Select(Exception exception) =>
        exception switch
        {
            S3Exception e => e.Error,
            StorageFullException or MetadataFullException => S3Errors.InsufficientStorage,
            MetadataUnavailableException { IsReadOnly: true } => ReadOnlyMode.Error,
            MetadataUnavailableException { IsTooLarge: true } e => S3Errors.MetadataTooLarge.WithMessage(e.Message),
            MetadataBusyException => S3Errors.SlowDown,
            MetadataUnavailableException { OutcomeUnknown: true } => S3Errors.ServiceUnavailable.WithMessage(
                "The outcome of this request is unknown: it may have been applied."
            ),
            MetadataUnavailableException or TimeoutException => S3Errors.ServiceUnavailable,
            StorageUnavailableException { IsThrottled: true } => S3Errors.SlowDown,
            StorageUnavailableException => S3Errors.ServiceUnavailable.WithMessage(
                "The storage backend is unavailable. See the server log for details."
            ),
            BlobCorruptException => S3Errors.InternalError.WithMessage(
                "The object's stored data is corrupt. See the server log for details."
            ),
            BadHttpRequestException { StatusCode: 408 } => S3Errors.RequestTimeout,
            BadHttpRequestException => S3Errors.IncompleteBody,
            _ => S3Errors.InternalError,
        };
}
