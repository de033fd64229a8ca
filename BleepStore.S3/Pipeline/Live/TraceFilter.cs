using BleepStore.S3.Pipeline.Sending;

namespace BleepStore.S3.Pipeline.Live;

/// <summary>Selects the requests that a watcher receives. Each server applies it before it buffers or sends anything.</summary>
/// <param name="User">A name as in <see cref="TracedRequest.User"/>, an access key or an ARN.</param>
/// <param name="HasHttp">True to include <see cref="TracedRequest.Http"/>.</param>
/// <param name="HasEarlierErrors">True to start with the matching <see cref="RecentErrors"/>.</param>
internal sealed record TraceFilter(
    string? Bucket = null,
    string? User = null,
    bool IsErrorsOnly = false,
    TimeSpan MinDuration = default,
    bool HasHttp = false,
    bool HasEarlierErrors = false
)
{
    /// <summary>A batch delete with denied keys has the status 200 and a cause. Closing a download is no error: a player does so to seek.</summary>
    public static bool IsError(in RequestSummary summary) =>
        summary.Interruption != Interruption.ClientClosed
        && (summary.Status >= StatusCodes.Status400BadRequest || summary.Cause is not null);

    public bool Matches(in RequestSummary summary) =>
        (Bucket is null || Bucket == summary.Bucket)
        && (!IsErrorsOnly || IsError(summary))
        && summary.Duration >= MinDuration
        && (User is null || TracedCaller.Of(summary).Matches(User));

    /// <summary>Decides for a kept error as <see cref="Matches"/> did when the request finished.</summary>
    public bool MatchesError(TracedRequest request, TracedCaller caller) =>
        (Bucket is null || Bucket == request.Bucket)
        && request.DurationMs >= MinDuration.TotalMilliseconds
        && (User is null || caller.Matches(User));
}
