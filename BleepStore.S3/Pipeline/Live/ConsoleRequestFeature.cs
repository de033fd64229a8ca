namespace BleepStore.S3.Pipeline.Live;

/// <summary>Marks an S3 request of the web console's pages, as opposed to one from a share link.</summary>
internal sealed class ConsoleRequestFeature
{
    public static readonly ConsoleRequestFeature Instance = new();

    /// <summary>Returns true if the console asked whether a setting exists or a name is taken, which S3 denies with a 404.</summary>
    public static bool IsExpectedMiss(in RequestSummary summary) =>
        summary.Status == StatusCodes.Status404NotFound
        && summary
            is { Method: "HEAD" }
                or { Method: "GET", ErrorCode: not ("NoSuchBucket" or "NoSuchKey" or "NoSuchVersion") }
        && summary.Context?.Features.Get<ConsoleRequestFeature>() is not null;
}
