using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json.Nodes;
using BleepStore.Events.Delivery;
using BleepStore.Events.Messages;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Notifications;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Transfer.Moves;
using static BleepStore.Admin.Routes.AdminParameter;

namespace BleepStore.Admin.Routes;

/// <summary>
/// Routes under <c>/admin/events</c> that show the event delivery status, stream and replay events, and manage dead letters (events that
/// could not be delivered).
/// </summary>
internal sealed class EventRoutes(
    EventDelivery delivery,
    LiveEvents live,
    StreamReadiness readiness,
    ReadOnlyMode readOnly,
    HeldTargets held,
    HoldCondition hold,
    EventIntents intents,
    IMetadataStore metadata,
    TimeProvider time
) : IAdminRoutes
{
    private const int PageSize = 100;
    private const int MaxPageSize = 1000;

    private readonly StuckEvents _stuck = new(delivery, metadata, time);

    private static readonly AdminParameter Letter = Text("letter", "ID of one dead letter.");
    private static readonly AdminParameter All = Flag("all", "Select all dead letters.");
    private static readonly AdminParameter Target = Text("target", "Select all dead letters of this event target.");

    public static readonly AdminRoute<EventsView> GetEvents = new(
        "GET /admin/events",
        "Get the backlog and the status of each event target."
    )
    {
        Role = ServerRole.Viewer,
    };

    public static readonly AdminRoute<JsonObject> StreamEvents = new(
        "GET /admin/events/stream",
        "Stream events as they occur."
    )
    {
        IsStream = true,
    };

    public static readonly AdminRoute<EventCountView> ReplayEvents = new(
        "POST /admin/events/replay",
        "Publish a creation event for each existing object."
    )
    {
        Query =
        [
            RequiredText("bucket", "Name of the bucket."),
            Prefix,
            Text("since", "Only objects written since this RFC 3339 time."),
        ],
    };

    public static readonly AdminRoute<EventCountView> ReleaseEvents = new(
        "POST /admin/events/release",
        "Let an unclaimed copy of a store deliver events to one target."
    )
    {
        Query =
        [
            RequiredText("target", "Name of the target, or queue for the server-wide events."),
            Flag("drop_inherited", "First delete the events and dead letters that the original had for the target."),
        ],
    };

    public static readonly AdminRoute<DeadLetterPage> ListDeadLetters = new(
        "GET /admin/events/dead-letters",
        "List the events that could not be delivered."
    )
    {
        Role = ServerRole.Viewer,
        Query = [Limit, After],
    };

    public static readonly AdminRoute<EventCountView> ResendDeadLetters = new(
        "POST /admin/events/dead-letters/resend",
        "Resend one dead letter or all of them."
    )
    {
        Role = ServerRole.Administrator,
        Query = [Letter, All],
    };

    public static readonly AdminRoute<EventCountView> DeleteDeadLetters = new(
        "DELETE /admin/events/dead-letters",
        "Delete one dead letter or stuck event, the dead letters of one target, or all dead letters."
    )
    {
        Query = [Text("letter", "ID of one dead letter or stuck event."), Target, All],
    };

    public IEnumerable<BoundRoute> Routes =>
        [
            new(GetEvents, ShowAsync),
            new(StreamEvents, (_, _) => ValueTask.FromResult(OpenStream())),
            new(ReplayEvents, ReplayAsync),
            new(ReleaseEvents, ReleaseAsync),
            new(ListDeadLetters, ListAsync),
            new(ResendDeadLetters, (request, token) => RemoveDeadLettersAsync(request, resend: true, token)),
            new(DeleteDeadLetters, (request, token) => RemoveDeadLettersAsync(request, resend: false, token)),
        ];

    private async ValueTask<AdminResponse> ShowAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var waiting = await metadata.CountEventsAsync(cancellationToken);
        var oldest = (await metadata.ReadOutboxAsync(0, 1, cancellationToken)).FirstOrDefault();
        var stuck = await _stuck.ListAsync(cancellationToken);
        return AdminResponse.Ok(
            new EventsView(
                waiting.Events,
                waiting.DeadLetters,
                oldest?.Intent.Time,
                delivery.IsFull,
                [
                    .. delivery
                        .GetTargets()
                        .Select(target => new TargetView(
                            target.Name,
                            target.Delivered,
                            target.Rejected,
                            held.Names.Contains(target.Name) ? HeldTargets.Explain(target.Name) : target.PauseReason
                        )),
                ],
                [.. stuck.Select(entry => ToView(entry.Stuck, entry.Rows[0]))]
            )
        );
    }

    private AdminResponse OpenStream() =>
        new(StatusCodes.Status200OK, Body: null)
        {
            Write = (context, recheck) =>
                AccessGuard.WatchAsync(
                    recheck,
                    token => WriteEventsAsync(context.Response, recheck, token),
                    time,
                    context.RequestAborted
                ),
        };

    // The headers follow the subscription, so a client that has received them gets every later event, also from other servers.
    private async Task WriteEventsAsync(HttpResponse response, Recheck recheck, CancellationToken cancellationToken)
    {
        response.ContentType = "application/x-ndjson";
        response.Headers["X-Accel-Buffering"] = "no";
        var events = live.Subscribe();
        try
        {
            await (readOnly.Rejects("PUT") ? Task.CompletedTask : readiness.WaitAsync(cancellationToken));
            await response.BodyWriter.FlushAsync(cancellationToken);
            await foreach (var next in events.ReadAllAsync(cancellationToken))
            {
                await recheck(cancellationToken);
                await response.BodyWriter.WriteAsync(next.Body, cancellationToken);
                await response.BodyWriter.WriteAsync("\n"u8.ToArray(), cancellationToken);
            }
        }
        finally
        {
            live.Unsubscribe(events);
        }
    }

    /// <summary>Publishes a new creation event for each object modified since the given time.</summary>
    private async ValueTask<AdminResponse> ReplayAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        RejectAccount(request);
        if (
            (
                request.Query("since") is { } text
                    ? Timestamp.Parse(text, TimestampSyntax.DateOrTime)
                    : DateTimeOffset.MinValue
            )
            is not { } since
        )
        {
            return AdminResponse.BadRequest("since must be a time such as 2026-01-31T12:00:00Z.");
        }

        if (await metadata.FindBucketAsync(request.Query("bucket") ?? "", cancellationToken) is not { } bucket)
        {
            return AdminResponse.NotFound("The bucket does not exist.");
        }

        var replayed = 0;
        for (string? after = null; ; )
        {
            var page = await metadata.ListObjectsAsync(
                bucket.BucketId,
                new ListQuery(request.Query("prefix") ?? "", Delimiter: "", after, PageSize),
                cancellationToken
            );
            var intent = intents.ForServer(EventTypes.ObjectCreated, "s3:ObjectCreated:Put", bucket);
            if (!intents.HasTargets(intent, bucket))
            {
                return AdminResponse.Conflict("No event target is configured for objects in this bucket.");
            }

            ImmutableArray<(string, long)> objects =
            [
                .. page
                    .Objects.Where(record => record.LastModified >= since)
                    .Select(record => (record.Key, record.Order)),
            ];
            if (objects.Length > 0)
            {
                replayed += await metadata.ExecuteAsync(
                    new TellAgain
                    {
                        Time = time.GetUtcNow(),
                        Bucket = bucket.Name,
                        BucketId = bucket.BucketId,
                        Objects = objects,
                        Event = intent,
                    },
                    cancellationToken
                );
                intents.OnCommitted(intent);
            }

            if (page.NextAfter is null)
            {
                return AdminResponse.Ok(new EventCountView(replayed));
            }

            after = page.NextAfter;
        }
    }

    /// <summary>Releases a held target, and returns the number of events that were dropped.</summary>
    private async ValueTask<AdminResponse> ReleaseAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        RejectAccount(request);
        var target = request.Query("target") ?? "";
        var names = delivery.GetTargets().Select(known => known.Name).ToList();
        if (!names.Contains(target))
        {
            var known = names.Count == 0 ? "none" : string.Join(", ", names);
            return AdminResponse.NotFound($"The server has no such event target. It has: {known}.");
        }

        if (request.Query("drop_inherited") is not (null or "true" or "false"))
        {
            return AdminResponse.BadRequest("drop_inherited must be true or false.");
        }

        var drops = request.Query("drop_inherited") == "true";
        var dropped = drops ? await held.DropInheritedAsync(target, cancellationToken) : 0;
        await held.ReleaseAsync(target, cancellationToken);
        await hold.UpdateAsync(cancellationToken);
        return held.Names.Contains(target)
            ? AdminResponse.Conflict("The server failed to record its new place at startup. Restart it, and try again.")
            : AdminResponse.Ok(new EventCountView(dropped));
    }

    private async ValueTask<AdminResponse> ListAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        RejectAccount(request);
        var limit = AdminPipeline.ParseLimit(request.Query("limit"), PageSize, MaxPageSize);
        var letters = await metadata.ListDeadLettersAsync(
            ParsePosition(request.Query("after")),
            limit,
            cancellationToken
        );
        return AdminResponse.Ok(
            new DeadLetterPage(
                [
                    .. letters.Select(letter => new DeadLetterView(
                        FormatPosition(letter.Event),
                        letter.Event.Id,
                        TypeOf(letter.Event),
                        letter.Event.Target,
                        letter.Event.Bucket,
                        letter.Event.Key,
                        letter.Event.Intent.Time,
                        letter.Reason,
                        letter.Attempts,
                        letter.FailedAt
                    )),
                ],
                letters.Length == limit ? FormatPosition(letters[^1].Event) : null
            )
        );
    }

    /// <summary>
    /// Resends or deletes dead letters, and returns their number. The query selects one (<c>letter=ID</c>) or all (<c>all=true</c>).
    /// A deletion can also select those of one target (<c>target=NAME</c>), or a stuck event.
    /// </summary>
    private async ValueTask<AdminResponse> RemoveDeadLettersAsync(
        AdminRequest request,
        bool resend,
        CancellationToken cancellationToken
    )
    {
        RejectAccount(request);
        var named = ParsePosition(request.Query("letter"));
        var target = resend ? null : request.Query("target");
        if (named is null && target is null && request.Query("all") != "true")
        {
            return AdminResponse.BadRequest("Specify a dead letter with letter=ID, or pass all=true.");
        }

        if (named is not null && target is not null)
        {
            return AdminResponse.BadRequest("Specify either a dead letter or a target.");
        }

        var taken = named is { } position ? await TakeAsync([position]) : 0;
        if (named is { } stuck && taken == 0 && !resend)
        {
            taken = await _stuck.DropAsync(stuck, cancellationToken);
        }

        (long, int)? after = null;
        for (var hasMore = named is null; hasMore; )
        {
            var page = await metadata.ListDeadLettersAsync(after, MaxPageSize, cancellationToken);
            var selected = page.Where(letter => target is null || EventRoute.IsFor(letter.Event.Target, target));
            taken += await TakeAsync([.. selected.Select(letter => letter.Event.Place)]);
            hasMore = page.Length == MaxPageSize;
            after = hasMore ? page[^1].Event.Place : null;
        }

        // Rewind makes event delivery pick up the resent events. Call it only after the loop. Otherwise, a resent event could fail, return
        // to the dead-letter list, and be resent a second time by the loop.
        delivery.Rewind();
        return AdminResponse.Ok(new EventCountView(taken));

        ValueTask<int> TakeAsync(ImmutableArray<(long, int)> positions) =>
            metadata.ExecuteAsync(
                new TakeDeadLetters
                {
                    Time = time.GetUtcNow(),
                    Letters = positions,
                    SendsAgain = resend,
                },
                cancellationToken
            );
    }

    private static void RejectAccount(AdminRequest request)
    {
        if (request.HasUndefined("account"))
        {
            throw new AdminException(
                AdminResponse.BadRequest("account is not supported here, because all accounts share the event queue.")
            );
        }
    }

    private static StuckEventView ToView(StuckEvent stuck, OutboxEvent row) =>
        new(
            FormatPosition(row),
            row.Id,
            TypeOf(row),
            row.Target,
            row.Bucket,
            row.Key,
            stuck.Reason,
            stuck.FailingSince
        );

    private static string TypeOf(OutboxEvent row) => row.Intent.Type.Length > 0 ? row.Intent.Type : row.Intent.Name;

    private static string FormatPosition(OutboxEvent row) =>
        string.Create(CultureInfo.InvariantCulture, $"{row.Sequence}.{row.Ordinal}");

    private static (long Sequence, int Ordinal)? ParsePosition(string? text) =>
        text is null ? null
        : text.Split('.') is [var sequence, var ordinal]
        && long.TryParse(sequence, NumberStyles.None, CultureInfo.InvariantCulture, out var first)
        && int.TryParse(ordinal, NumberStyles.None, CultureInfo.InvariantCulture, out var second)
            ? (first, second)
        : throw new AdminException(
            AdminResponse.BadRequest("Invalid dead letter ID. Use an ID from the dead-letter list, such as 42.0.")
        );

    /// <summary>The event delivery status.</summary>
    /// <param name="Pending">The number of events awaiting delivery.</param>
    /// <param name="DeadLetters">The number of dead-lettered events.</param>
    /// <param name="OldestAt">The time of the oldest pending event.</param>
    /// <param name="IsFull">True while the backlog of any target is full. The server then rejects writes that would generate events for
    /// that target.</param>
    /// <param name="Targets">The delivery counts for each target. They reset when the server that delivers events restarts.</param>
    /// <param name="Stuck">The oldest events of each target on which it has failed. Each holds up the later events of its key.</param>
    internal sealed record EventsView(
        long Pending,
        long DeadLetters,
        DateTimeOffset? OldestAt,
        bool IsFull,
        ImmutableArray<TargetView> Targets,
        ImmutableArray<StuckEventView> Stuck
    );

    internal sealed record StuckEventView(
        string Letter,
        string Id,
        string Type,
        string Target,
        string Bucket,
        string Key,
        string Reason,
        DateTimeOffset FailingSince
    );

    internal sealed record TargetView(string Name, long Delivered, long Refused, string? Fault);

    internal sealed record DeadLetterPage(ImmutableArray<DeadLetterView> DeadLetters, string? Next);

    internal sealed record DeadLetterView(
        string Letter,
        string Id,
        string Type,
        string Target,
        string Bucket,
        string Key,
        DateTimeOffset Time,
        string Reason,
        int Attempts,
        DateTimeOffset FailedAt
    );

    internal sealed record EventCountView(int Taken);
}
