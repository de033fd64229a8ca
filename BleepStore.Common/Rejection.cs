using System.Net;
using System.Text;

namespace BleepStore.Common;

/// <summary>A response with the status 429 or 503.</summary>
/// <param name="IsExplicit">True for 429 and <c>SlowDown</c>. A plain 503 can also come from a proxy that has no server behind it.</param>
/// <param name="RetryAfter">The delay that the server asked for, up to <see cref="MaxRetryAfter"/>.</param>
internal sealed record Rejection(HttpStatusCode Status, bool IsExplicit, bool IsRead, TimeSpan RetryAfter)
{
    public static readonly TimeSpan MaxRetryAfter = TimeSpan.FromSeconds(30);

    private const int MaxBodyBytes = 64 << 20;

    /// <summary>True if MinIO answers in the same way for an object that it cannot read.</summary>
    public bool MayBeUnreadable { get; init; }

    /// <summary>True if the server is known to throttle, and not just to fail on this object.</summary>
    public bool IsGeneral { get; init; }

    /// <summary>True if the reason may be the object, and not the load.</summary>
    public bool MayConcernObject => !IsGeneral && (IsRead || !IsExplicit);

    /// <summary>True if the server has accepted another request in the last few seconds.</summary>
    public bool IsAccepting { get; init; }

    /// <summary>The number of requests that the server had accepted from this process.</summary>
    public long Accepted { get; init; }

    /// <summary>The URL path of a rejected read, which is the same for all versions and parts of an object.</summary>
    public string? ReadPath { get; init; }

    /// <summary>Returns null for any other response. The response's body stays readable.</summary>
    public static async ValueTask<Rejection?> FindAsync(
        HttpMethod method,
        HttpResponseMessage response,
        CancellationToken cancellationToken
    )
    {
        var status = response.StatusCode;
        var isRead = method == HttpMethod.Get || method == HttpMethod.Head;
        if (status != HttpStatusCode.ServiceUnavailable)
        {
            return status == HttpStatusCode.TooManyRequests
                ? new Rejection(status, IsExplicit: true, isRead, ReadRetryAfter(response))
                : null;
        }

        var text = await ReadErrorAsync(method, response, cancellationToken);
        var isSlowDown = text.Contains("SlowDown", StringComparison.Ordinal);

        // MinIO asks for a minute or more with every 503, which would hold up a worker for each unreadable object.
        var isMinio =
            text.Contains("SlowDownRead", StringComparison.Ordinal)
            || ReadHeader(response, "Server").StartsWith("MinIO", StringComparison.Ordinal);
        return new Rejection(status, isSlowDown, isRead, isRead && isMinio ? TimeSpan.Zero : ReadRetryAfter(response))
        {
            MayBeUnreadable = method == HttpMethod.Head || (isRead && isSlowDown),
        };
    }

    private static async Task<string> ReadErrorAsync(
        HttpMethod method,
        HttpResponseMessage response,
        CancellationToken cancellationToken
    )
    {
        if (method == HttpMethod.Head)
        {
            return ReadHeader(response, "x-minio-error-code");
        }

        await response.Content.LoadIntoBufferAsync(MaxBodyBytes, cancellationToken);
        return Encoding.UTF8.GetString(await response.Content.ReadAsByteArrayAsync(cancellationToken));
    }

    private static string ReadHeader(HttpResponseMessage response, string name) =>
        response.Headers.NonValidated.TryGetValues(name, out var values) ? values.ToString() : "";

    // A date is compared with the response's own, because the clocks may differ.
    private static TimeSpan ReadRetryAfter(HttpResponseMessage response)
    {
        var header = response.Headers.RetryAfter;
        var delay = header?.Delta ?? header?.Date - (response.Headers.Date ?? TimeProvider.System.GetUtcNow());
        return TimeSpan.FromTicks(Math.Clamp(delay?.Ticks ?? 0, 0, MaxRetryAfter.Ticks));
    }
}
