using BleepStore.Metadata;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Storage;

namespace BleepStore.S3.Content.Reading;

/// <summary>Logs and counts corruption detected by requests. Report each exception once, at the point where it is handled.</summary>
internal sealed partial class CorruptionReporter(
    IMetadataStore metadata,
    CorruptionCounters counts,
    ILogger<CorruptionReporter> logger
)
{
    private const int MaxLoggedKey = 1024;

    /// <summary>Reports <paramref name="exception"/> if it indicates corruption. Returns the exception that describes the failure.</summary>
    /// <param name="bucket">The bucket that contains the object being read.</param>
    /// <param name="key">The object key.</param>
    public async ValueTask<Exception> ReportAsync(Exception exception, string requestId, string? bucket, string? key)
    {
        if (exception is not BlobCorruptException corruption)
        {
            return exception;
        }

        try
        {
            if (await DeletedBlobs.ExplainsAsync(metadata, corruption, CancellationToken.None))
            {
                return new S3Exception(
                    S3Errors.ServiceUnavailable.WithMessage(
                        "The object was deleted or replaced while it was being read."
                    )
                );
            }
        }
        catch (IOException e)
        {
            // A server that cannot reach the metadata may have been evicted. If the data is corrupt, the next read reports it.
            return e;
        }
        catch (InvalidDataException)
        {
            // An unreadable record proves no deletion.
        }

        var name = key is null ? null : LogText.Escape($"{bucket}/{key}", MaxLoggedKey);
        counts.Add(CorruptionSource.Read, corruption.Blob, name);
        Log.CorruptionDetected(
            logger,
            requestId,
            bucket,
            LogText.Escape(key ?? "", MaxLoggedKey),
            corruption.Blob,
            corruption.Detail
        );
        return exception;
    }

    private static partial class Log
    {
        [LoggerMessage(
            1012,
            LogLevel.Error,
            "Request {RequestId}: corrupt data in {Bucket}/{Key}, blob {Blob}: {Detail}"
        )]
        public static partial void CorruptionDetected(
            ILogger logger,
            string requestId,
            string? bucket,
            string key,
            BlobId blob,
            string detail
        );
    }
}
