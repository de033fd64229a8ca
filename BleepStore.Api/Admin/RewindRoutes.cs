using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using BleepStore.Metadata;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Transfer.Rewind;

namespace BleepStore.Api.Admin;

/// <summary>The body of <c>POST /admin/buckets/rewind</c>. See <see cref="RewindSettings"/>.</summary>
internal sealed record RewindRequest(
    string Bucket, string To, string? Prefix = null, string? KeepAfter = null, bool DeleteUncertain = false, bool DryRun = false, bool ByArrival = false);

/// <summary>JSON metadata for the lines of a rewind's output.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    GenerationMode = JsonSourceGenerationMode.Metadata)]
[JsonSerializable(typeof(RewindLine))]
internal sealed partial class RewindJson : JsonSerializerContext;

/// <summary>Rewinds a bucket or prefix, and streams the progress as JSON Lines.</summary>
internal sealed class RewindRoutes(IMetadataStore metadata, BucketRewind rewind, TimeProvider time) : IAdminRoutes
{
    public const string Path = "/admin/buckets/rewind";

    public const string TimeSyntax = "a time such as 2030-01-31T12:00:00Z or 2030-01-31T13:00+01:00. A time without an offset is in UTC";

    public IEnumerable<AdminRoute> Routes => [new("POST", Path, RewindAsync)];

    private async ValueTask<AdminResponse> RewindAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var body = await request.ReadJsonAsync<RewindRequest>(cancellationToken);
        var settings = new RewindSettings(body.Bucket, body.Prefix ?? "", ParseTime("to", body.To))
        {
            KeepAfter = body.KeepAfter is null ? null : ParseTime("keep_after", body.KeepAfter),
            DeletesUncertain = body.DeleteUncertain,
            UsesArrivalTimes = body.ByArrival,
            IsDryRun = body.DryRun,
        };
        if (settings.KeepAfter < settings.To)
        {
            return AdminResponse.BadRequest("keep_after must not be earlier than the time to rewind to.");
        }

        if (Encoding.UTF8.GetByteCount(settings.Prefix) > S3Limits.MaxKeyBytes)
        {
            return AdminResponse.BadRequest("The prefix must not be longer than 1,024 bytes.");
        }

        if (!BucketName.CouldExist(body.Bucket) || await metadata.FindBucketAsync(body.Bucket, cancellationToken) is not { } bucket)
        {
            return AdminResponse.NotFound($"Bucket {LogText.Escape(body.Bucket)} does not exist.");
        }

        return BucketRewind.FindProblem(bucket) is { } problem
            ? AdminResponse.Conflict(problem)
            : AdminResponse.Lines(token => rewind.RunAsync(bucket, settings, token)
                .Select(line => (ReadOnlyMemory<byte>)JsonSerializer.SerializeToUtf8Bytes(line, RewindJson.Default.RewindLine)));
    }

    private DateTimeOffset ParseTime(string name, string text)
    {
        var parsed = Timestamp.Parse(text, TimestampSyntax.DateOrTime) ?? throw new AdminException(AdminResponse.BadRequest($"{name} must be {TimeSyntax}."));
        var now = time.GetUtcNow();
        return parsed <= now ? parsed : throw new AdminException(AdminResponse.BadRequest(
            $"{RewindSettings.Format(parsed)} is in the future: the server's time is {RewindSettings.Format(now)}. A time without an offset is in UTC."));
    }
}
