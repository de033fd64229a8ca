using System.Buffers;
using System.Collections.Immutable;
using System.IO.Pipelines;
using System.Text.Json;
using System.Threading.Channels;
using BleepStore.Events.Delivery;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations;
using BleepStore.S3.Operations.Buckets;
using BleepStore.S3.Pipeline;
using BleepStore.S3.Requests;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Minio;

/// <summary>
/// MinIO's <c>GET ?events=</c>, which <c>mc watch</c>, <c>mc mirror --watch</c> and the MinIO SDKs use. It streams the events of one bucket, or of
/// all buckets in the caller's account, as JSON lines.
/// </summary>
internal sealed class ListenNotification(
    LiveEvents live,
    StreamReadiness readiness,
    ReadOnlyMode readOnly,
    MinioEventFormat format,
    WatchPermissions permissions,
    Reauthorizer reauthorizer,
    DrainState drain,
    TimeProvider time
) : IS3Handler
{
    private const int DefaultKeepAliveSeconds = 5;

    // How often an idle stream checks whether the server is shutting down. An idle stream delays a shutdown by at most this time.
    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    public static IEnumerable<S3Route> Routes =>
        [
            CreateRoute("ListenNotification", S3Resource.Service, _ =>
                [AccessRequirement.OnService(WatchPermissions.AllBuckets)]
            ),
            CreateRoute("ListenBucketNotification", S3Resource.Bucket, request =>
                [AccessRequirement.OnBucket(WatchPermissions.OneBucket, permission: null, request)]
            ),
        ];

    public async ValueTask<S3Response> HandleAsync(S3Request request, CancellationToken cancellationToken)
    {
        if (await permissions.IsBucketDeniedAsync(request, cancellationToken))
        {
            return S3Errors.AccessDenied.WithCause($"A policy denies {WatchPermissions.AllBuckets} on the bucket.");
        }

        ImmutableArray<string> names =
        [
            .. request
                .Query.Parameters.Where(parameter => parameter.Name == "events")
                .Select(parameter => parameter.Value),
        ];
        MinioEventNames.Validate(names);
        var filter = new EventRule(
            Target: "",
            names,
            request.Query["prefix"]?.TrimEnd('*') ?? "",
            request.Query["suffix"]?.TrimStart('*') ?? ""
        );
        var ping = ObjectListing.ReadNumber(request.Query, "ping");
        return ping < 1
            ? S3Response.FromError(
                S3Errors.Argument("ping", request.Query["ping"], "ping must be a positive number of seconds.")
            )
            : S3Response
                .FromStream(
                    (output, aborted) =>
                        AccessGuard.WatchAsync(
                            reauthorizer.RecheckOf(request),
                            token => StreamAsync(request, filter, ping, output, token),
                            time,
                            aborted
                        )
                )
                .With("Content-Type", "text/event-stream")
                .With("Cache-Control", "no-cache")
                .With("X-Accel-Buffering", "no");
    }

    private static S3Route CreateRoute(
        string name,
        S3Resource resource,
        Func<IncomingRequest, ImmutableArray<AccessRequirement>> requirements
    ) =>
        new(
            new S3OperationDefinition(name, "GET", resource)
            {
                Summary = "Streams events as they happen.",
                Query = ["events"],
                OptionalQuery = ["prefix", "suffix", "ping"],
                Requirements = requirements,
            },
            services => ActivatorUtilities.CreateInstance<ListenNotification>(services)
        );

    private async Task StreamAsync(
        S3Request request,
        EventRule filter,
        int? ping,
        PipeWriter output,
        CancellationToken cancellationToken
    )
    {
        // Subscribe before sending the response headers, so that a client that has received the headers gets every later event.
        var events = live.Subscribe();
        try
        {
            await (readOnly.Rejects("PUT") ? Task.CompletedTask : readiness.WaitAsync(cancellationToken));
            await output.FlushAsync(cancellationToken);
            var lastWrite = time.GetTimestamp();
            while (!drain.IsDraining)
            {
                var rows = await ReadAsync(events, request, filter, cancellationToken);
                if (rows.Count == 0 && time.GetElapsedTime(lastWrite).TotalSeconds < (ping ?? DefaultKeepAliveSeconds))
                {
                    continue;
                }

                // If there were no events, send a keep-alive. Only clients that requested pings can parse an empty record. Other clients get a space,
                // which they ignore.
                if (await WriteAsync(output, request, rows, cancellationToken) == 0)
                {
                    output.Write(ping is null ? " "u8 : "{\"Records\":null}\n"u8);
                }

                await output.FlushAsync(cancellationToken);
                lastWrite = time.GetTimestamp();
            }
        }
        finally
        {
            live.Unsubscribe(events);
        }
    }

    // Returns the matching events that are buffered or that arrive within the poll interval.
    private async Task<List<OutboxEvent>> ReadAsync(
        ChannelReader<LiveEvent> events,
        S3Request request,
        EventRule filter,
        CancellationToken cancellationToken
    )
    {
        const int maxBatch = 256;
        using var timeout = new CancellationTokenSource(PollInterval, time);
        using var either = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        await ((Task)events.WaitToReadAsync(either.Token).AsTask()).ConfigureAwait(
            ConfigureAwaitOptions.SuppressThrowing
        );
        cancellationToken.ThrowIfCancellationRequested();
        var rows = new List<OutboxEvent>();
        while (rows.Count < maxBatch && events.TryRead(out var next))
        {
            rows.AddRange(
                next.Rows.Where(row =>
                    IsInScope(request, row)
                    && MinioEventNames.Find(row.Intent) is { } name
                    && filter.Matches(name, row.Key)
                )
            );
        }

        return rows;
    }

    // Compare the owner as well as the name, because another account can reuse the name of a deleted bucket.
    // A bucket creation event from release 0.9.0 has no BucketOwner; its Principal is the owner.
    private static bool IsInScope(S3Request request, OutboxEvent row)
    {
        var owner = row.Intent.BucketOwner.Length > 0 ? row.Intent.BucketOwner : row.Intent.Principal;
        return request.Incoming.Bucket is null
            ? owner == request.CallerId
            : row.Bucket == request.Bucket.Name && owner == request.Bucket.OwnerId;
    }

    private async Task<int> WriteAsync(
        PipeWriter output,
        S3Request request,
        List<OutboxEvent> rows,
        CancellationToken cancellationToken
    )
    {
        var count = 0;
        foreach (var row in rows)
        {
            request = await reauthorizer.RecheckAsync(request, cancellationToken);
            var visibility = await permissions.DecideAsync(request, row, cancellationToken);
            if (visibility == EventVisibility.Hidden)
            {
                continue;
            }

            await using (var json = new Utf8JsonWriter(output))
            {
                format.WriteLine(json, row, showsDetails: visibility == EventVisibility.Whole);
            }

            output.Write("\n"u8);
            count++;
        }

        return count;
    }
}
