using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using BleepStore.Metadata;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Transfer.Rewind;

namespace BleepStore.Admin.Routes;

/// <summary>The body of <c>POST /admin/buckets/rewind</c>. See <see cref="RewindSettings"/>.</summary>
internal sealed record RewindRequest(
    string Bucket,
    string To,
    string? Prefix = null,
    string? KeepAfter = null,
    bool DeleteUncertain = false,
    bool DryRun = false,
    bool ByArrival = false
)
{
    public bool OnlyDeleted { get; init; }
}

/// <summary>JSON metadata for the lines of a rewind's output.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    GenerationMode = JsonSourceGenerationMode.Metadata
)]
[JsonSerializable(typeof(RewindLine))]
internal sealed partial class RewindJson : JsonSerializerContext;

/// <summary>Rewinds a bucket or prefix, and streams the progress as JSON Lines.</summary>
internal sealed class RewindRoutes(IMetadataStore metadata, BucketRewind rewind, TimeProvider time) : IAdminRoutes
{
    public static readonly AdminRoute<RewindRequest, RewindLine> RewindBucket = new(
        "POST /admin/buckets/rewind",
        "Return a versioned bucket or prefix to an earlier time."
    )
    {
        AuditedFields = ["bucket", "to", "prefix", "keep_after"],
        IsStream = true,
    };

    public IEnumerable<BoundRoute> Routes => [new(RewindBucket, RewindAsync)];

    private async ValueTask<AdminResponse> RewindAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var body = await request.ReadJsonAsync<RewindRequest>(cancellationToken);
        var now = time.GetUtcNow();
        var settings = new RewindSettings(body.Bucket, body.Prefix ?? "", ParseTime("to", body.To, now))
        {
            KeepAfter = body.KeepAfter is null ? null : ParseTime("keep_after", body.KeepAfter, now),
            DeletesUncertain = body.DeleteUncertain,
            UsesArrivalTimes = body.ByArrival,
            RestoresOnlyDeleted = body.OnlyDeleted,
            IsDryRun = body.DryRun,
        };
        if (settings.KeepAfter < settings.To)
        {
            return AdminResponse.BadRequest("keep_after must not be earlier than the time to rewind to.");
        }

        if (body is { OnlyDeleted: true, DeleteUncertain: true })
        {
            return AdminResponse.BadRequest(
                "only_deleted and delete_uncertain cannot be combined, because only_deleted deletes nothing."
            );
        }

        if (Encoding.UTF8.GetByteCount(settings.Prefix) > S3Limits.MaxKeyBytes)
        {
            return AdminResponse.BadRequest("The prefix must not be longer than 1,024 bytes.");
        }

        if (
            !BucketName.CouldExist(body.Bucket)
            || await metadata.FindBucketAsync(body.Bucket, cancellationToken) is not { } bucket
        )
        {
            return AdminResponse.NotFound($"Bucket {LogText.Escape(body.Bucket)} does not exist.");
        }

        return BucketRewind.FindProblem(bucket) is { } problem
            ? AdminResponse.Conflict(problem)
            : AdminResponse.Lines(token =>
                rewind
                    .RunAsync(bucket, settings, token)
                    .Select(line =>
                        (ReadOnlyMemory<byte>)JsonSerializer.SerializeToUtf8Bytes(line, RewindJson.Default.RewindLine)
                    )
            );
    }

    private static DateTimeOffset ParseTime(string name, string text, DateTimeOffset now)
    {
        var parsed = PastedTime.Parse(text)?.Resolve(now)
            ?? throw new AdminException(AdminResponse.BadRequest($"{name} must be {PastedTime.Syntax}."));
        return parsed <= now
            ? parsed
            : throw new AdminException(
                AdminResponse.BadRequest(
                    $"{RewindSettings.Format(parsed)} is in the future: the server's time is {RewindSettings.Format(now)}. A time without an offset is in UTC."
                )
            );
    }
}
