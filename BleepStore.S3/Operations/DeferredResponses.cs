using BleepStore.Metadata;
using BleepStore.S3.Content.Reading;
using BleepStore.S3.Requests;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations;

/// <summary>
/// Runs long operations, such as CopyObject, and converts their exceptions to S3 errors. If an operation is slow, the server sends status
/// 200 before the operation finishes. A later error then goes in the body of that response.
/// </summary>
internal sealed partial class DeferredResponses(CorruptionReporter corruption, ILogger<DeferredResponses> logger)
{
    /// <summary>Starts <paramref name="work"/>.</summary>
    /// <param name="requestId">The request ID, for logging.</param>
    /// <param name="bucket">The bucket of the object being read.</param>
    /// <param name="key">The key of the object being read.</param>
    /// <param name="reads">
    /// The object data that the work reads. Garbage collection keeps this data while the work runs. If the work reads any other data, it
    /// must protect that data through <c>ReaderRegistry</c>.
    /// </param>
    /// <param name="work">The long-running operation.</param>
    public S3Response Start(string requestId, string bucket, string key, HeldContent reads, Func<Task<S3Response>> work)
    {
        // Local file I/O completes synchronously, so without Task.Run the work could block this thread until it finishes.
        return S3Response.FromDeferred(Task.Run(() => RunAsync(requestId, bucket, key, work)), reads);
    }

    private async Task<S3Response> RunAsync(string requestId, string bucket, string key, Func<Task<S3Response>> work)
    {
        try
        {
            return await work();
        }
        catch (Exception e) when (e is not OperationCanceledException)
        {
            e = await corruption.ReportAsync(e, requestId, bucket, key);
            var error = ExceptionErrors.Map(e);
            if (error.Status is >= 500 and not 501)
            {
                Log.Failed(logger, requestId, error.Code, e);
            }

            return error;
        }
    }

    private static partial class Log
    {
        [LoggerMessage(1004, LogLevel.Error, "Request {RequestId}: long-running operation failed with {Code}")]
        public static partial void Failed(ILogger logger, string requestId, string code, Exception exception);
    }
}
