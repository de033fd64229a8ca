using System.Buffers;
using System.IO.Pipelines;
using System.Text.Json;
using BleepStore.Configuration.Values;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Operations.QueryApi;
using BleepStore.S3.Pipeline.Live;
using static BleepStore.Admin.Routes.AdminParameter;

namespace BleepStore.Admin.Routes;

/// <summary>The route that streams the requests of all servers as they finish.</summary>
internal sealed class TraceRoutes(LiveRequests requests, TraceStream stream) : IAdminRoutes
{
    private const int MaxFilterLength = 512;

    public static readonly AdminRoute<TraceLine> TraceRequests = new(
        "GET /admin/trace",
        "Stream the requests of all servers as they finish."
    )
    {
        Role = ServerRole.Viewer,
        Action = ServerRoles.TraceAction,
        Query =
        [
            Text("bucket", "Only requests for this bucket."),
            Text("user", "Only this user name, access key or ARN, or anonymous."),
            Text("slower_than", "Only requests that took at least this long, such as 250ms."),
            Flag("errors", "Only failed requests."),
            Flag("earlier", "Start with the recent failures."),
            Flag("headers", "Include queries and headers, without secrets."),
        ],
        IsStream = true,
    };

    public IEnumerable<BoundRoute> Routes => [new(TraceRequests, (request, _) => ValueTask.FromResult(Watch(request)))];

    private static TraceFilter ReadFilter(AdminRequest request) =>
        Durations.TryParse(request.Query("slower_than") ?? "0", out var duration)
            ? new TraceFilter(
                ReadName(request, "bucket"),
                ReadName(request, "user"),
                request.Flag("errors"),
                duration,
                request.Flag("headers"),
                request.Flag("earlier")
            )
            : throw new AdminException(
                AdminResponse.BadRequest("slower_than must be a duration, such as 250ms or 2s.")
            );

    private static string? ReadName(AdminRequest request, string parameter) =>
        request.Query(parameter) switch
        {
            { Length: 0 or > MaxFilterLength } => throw new AdminException(
                AdminResponse.BadRequest($"{parameter} must have 1 to {MaxFilterLength} characters.")
            ),
            var name => name,
        };

    private static void WriteLines(PipeWriter output, TraceLine[] batch)
    {
        foreach (var line in batch)
        {
            output.Write(JsonSerializer.SerializeToUtf8Bytes(line, TraceJson.Default.TraceLine));
            output.Write("\n"u8);
        }
    }

    private AdminResponse Watch(AdminRequest request) =>
        requests.TryWatch(ReadFilter(request)) is { } watcher
            ? new AdminResponse(StatusCodes.Status200OK, Body: null)
            {
                Write = (context, recheck) => stream.WriteStoreAsync(context, watcher, WriteLines, recheck),
            }
            : AdminResponse.Conflict(LiveRequests.TooManyWatchers);
}
