using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using BleepStore.Maintenance.Tiering;
using BleepStore.Metadata;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Tiering;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Storage.Tiers;

namespace BleepStore.Admin.Routes;

/// <summary>The body of <c>POST /admin/tiers/recall</c>. See <see cref="RecallSettings"/>.</summary>
/// <param name="To"><c>STANDARD</c>, the name of another tier, or one of its classes.</param>
/// <param name="Rate">Bytes per second, or 0 for no limit.</param>
internal sealed record RecallRequest(
    string Tier,
    string? Bucket = null,
    string? Prefix = null,
    string? To = null,
    long Rate = 0,
    bool AbortUploads = false,
    bool DryRun = false
);

/// <summary>JSON metadata for the lines of a recall's output.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    GenerationMode = JsonSourceGenerationMode.Metadata
)]
[JsonSerializable(typeof(RecallLine))]
internal sealed partial class RecallJson : JsonSerializerContext;

/// <summary>Moves data out of a tier, and streams the progress as JSON Lines.</summary>
internal sealed class TierRecallRoutes(
    IMetadataStore metadata,
    StorageTiers tiers,
    TransitionTargets targets,
    TierRecall recall
) : IAdminRoutes
{
    private const string Standard = "STANDARD";

    public static readonly AdminRoute<RecallRequest, RecallLine> RecallTier = new(
        "POST /admin/tiers/recall",
        "Move data out of a tier."
    )
    {
        AuditedFields = ["tier", "bucket", "prefix", "to"],
        IsStream = true,
    };

    public IEnumerable<BoundRoute> Routes => [new(RecallTier, RecallAsync)];

    private async ValueTask<AdminResponse> RecallAsync(AdminRequest request, CancellationToken cancellationToken)
    {
        var body = await request.ReadJsonAsync<RecallRequest>(cancellationToken);
        var (source, _) = Resolve(body.Tier);
        (StorageTier? Tier, string Class) target = (null, Standard);
        if (body.To is { } to && !to.Equals(Standard, StringComparison.OrdinalIgnoreCase))
        {
            target = Resolve(to);
        }

        var problem = FindProblem();
        if (problem is not null)
        {
            return AdminResponse.BadRequest(problem);
        }

        if (
            body.Bucket is { } bucket
            && (!BucketName.CouldExist(bucket) || await metadata.FindBucketAsync(bucket, cancellationToken) is null)
        )
        {
            return AdminResponse.NotFound($"Bucket {LogText.Escape(bucket)} does not exist.");
        }

        var settings = new RecallSettings(source, target.Tier, target.Class)
        {
            Bucket = body.Bucket,
            Prefix = body.Prefix ?? "",
            BytesPerSecond = body.Rate,
            AbortsUploads = body.AbortUploads,
            IsDryRun = body.DryRun,
        };
        return AdminResponse.Lines(token =>
            recall
                .RunAsync(settings, token)
                .Select(line =>
                    (ReadOnlyMemory<byte>)JsonSerializer.SerializeToUtf8Bytes(line, RecallJson.Default.RecallLine)
                )
        );

        string? FindProblem()
        {
            if (target.Tier == source)
            {
                return $"The destination must be {Standard} or a tier other than {source.Name}.";
            }

            if (body.Rate < 0)
            {
                return "rate must not be negative.";
            }

            if (body is { Bucket: null, Prefix.Length: > 0 })
            {
                return "A prefix needs a bucket.";
            }

            if (Encoding.UTF8.GetByteCount(body.Prefix ?? "") > S3Limits.MaxKeyBytes)
            {
                return "The prefix must not be longer than 1,024 bytes.";
            }

            return null;
        }
    }

    /// <summary>Finds a tier by its name, which stands for its warmest class, or by one of its classes.</summary>
    private (StorageTier Tier, string Class) Resolve(string name)
    {
        var upper = name.ToUpperInvariant();
        var tier = targets.FindTier(upper)
            ?? throw new AdminException(
                AdminResponse.NotFound(
                    $"Tier {LogText.Escape(name)} does not exist. "
                        + (
                            tiers.IsEmpty
                                ? "storage.tiers is empty."
                                : $"storage.tiers has {string.Join(", ", tiers.All.Select(known => known.Name))}."
                        )
                )
            );
        return (tier, tier.Classes.Contains(upper) ? upper : tier.Classes.MinBy(LifecycleTransition.RankOf) ?? upper);
    }
}
