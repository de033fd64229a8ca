using System.Diagnostics;
using BleepStore.Api.Pipeline;

namespace BleepStore.Api.Server.Observability.Tracing;

/// <summary>Ends a child span when its task completes, and immediately restores the caller's current span.</summary>
internal static class Span
{
    public static ValueTask<T> EndAsync<T>(Activity? span, ValueTask<T> work)
    {
        if (span is null)
        {
            return work;
        }

        // Starting the span made it current. Restore the parent so that concurrent calls become siblings.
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
