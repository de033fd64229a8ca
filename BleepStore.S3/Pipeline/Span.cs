using System.Diagnostics;

namespace BleepStore.S3.Pipeline;

/// <summary>
/// Ends a tracing span when its task completes. The parent span becomes current again immediately, without waiting for the task.
/// </summary>
internal static class Span
{
    public static ValueTask<T> EndAsync<T>(Activity? span, ValueTask<T> work)
    {
        if (span is null)
        {
            return work;
        }

        // Starting the span made it current. Make its parent current again, so that the spans of concurrent calls are siblings instead of
        // being nested.
        Activity.Current = span.Parent;
        return AwaitAsync(span, work);
    }

    public static ValueTask EndAsync(Activity? span, ValueTask work)
    {
        if (span is null)
        {
            return work;
        }

        Activity.Current = span.Parent;
        return AwaitAsync(span, work);
    }

    private static async ValueTask<T> AwaitAsync<T>(Activity span, ValueTask<T> work)
    {
        try
        {
            return await work;
        }
        catch (Exception e)
        {
            RequestTracing.Fail(span, e);
            throw;
        }
        finally
        {
            span.Dispose();
        }
    }

    private static async ValueTask AwaitAsync(Activity span, ValueTask work)
    {
        try
        {
            await work;
        }
        catch (Exception e)
        {
            RequestTracing.Fail(span, e);
            throw;
        }
        finally
        {
            span.Dispose();
        }
    }
}
