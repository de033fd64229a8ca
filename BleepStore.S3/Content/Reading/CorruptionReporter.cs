using BleepStore.S3.Wire.Protocol;
using BleepStore.Storage;

namespace BleepStore.S3.Content.Reading;

/// <summary>Logs and counts corruption detected by requests. Report each exception once, at the point where it is handled.</summary>
internal sealed partial class CorruptionReporter(CorruptionCounters counts, ILogger<CorruptionReporter> logger)
{
    private const int MaxLoggedKey = 1024;

    /// <summary>Reports <paramref name="exception"/> if it indicates corruption.</summary>
    /// <param name="bucket">The bucket that contains the object being read.</param>
    /// <param name="key">The object key.</param>
    public void Report(Exception exception, string requestId, string? bucket, string? key)
    {
        if (exception is BlobCorruptException corruption)
        {
            counts.Add(CorruptionSource.Read);
            Log.CorruptionDetected(logger, requestId, bucket, LogText.Escape(key ?? "", MaxLoggedKey), corruption.Blob, corruption.Detail);
        }
    }

    private static partial class Log
    {
        [LoggerMessage(1012, LogLevel.Error, "Request {RequestId}: corrupt data in {Bucket}/{Key}, blob {Blob}: {Detail}")]
        public static partial void CorruptionDetected(ILogger logger, string requestId, string? bucket, string key, BlobId blob, string detail);
    }
}
