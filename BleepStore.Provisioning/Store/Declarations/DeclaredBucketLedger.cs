using System.Globalization;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>Remembers which buckets <c>config apply</c> has declared, so that the APIs can mark them. It never decides a change.</summary>
/// <remarks>A bucket's property holds its ID and the mark. The other lines that earlier releases wrote are ignored.</remarks>
internal static class DeclaredBucketLedger
{
    private const string Prefix = "declaration.bucket/";
    private const string Mark = "- Applied e3b0c44298fc1c14";

    /// <summary>Returns true if <c>config apply</c> has declared the bucket.</summary>
    public static async Task<bool> IsAppliedAsync(
        IMetadataStore metadata,
        BucketRecord bucket,
        CancellationToken cancellationToken
    ) => IsMarked(await metadata.FindPropertyAsync(Prefix + bucket.Name, cancellationToken), bucket);

    /// <summary>Plans to mark the buckets of an applied file, and to forget the deleted buckets.</summary>
    public static async Task PlanAsync(
        DeclarationScope scope,
        Dictionary<string, PlannedBucket> buckets,
        DeclarationPlan plan,
        CancellationToken cancellationToken
    )
    {
        if (scope.IsServerConfiguration)
        {
            return;
        }

        var properties = await scope
            .Metadata.EnumeratePropertiesAsync(Prefix, after: null, cancellationToken)
            .ToDictionaryAsync(StringComparer.Ordinal, cancellationToken);
        foreach (var name in buckets.Keys.Union(properties.Keys, StringComparer.Ordinal))
        {
            var property = properties.GetValueOrDefault(name);
            var isOutdated = buckets.TryGetValue(name, out var planned)
                ? !IsMarked(property, planned.Record)
                : await scope.Metadata.FindBucketAsync(name, cancellationToken) is null;
            if (isOutdated)
            {
                plan.Add(Phase.Records, change: null, token => RecordAsync(scope, name, property, token));
            }
        }
    }

    private static string IdOf(BucketRecord bucket) => bucket.BucketId.ToString(CultureInfo.InvariantCulture);

    private static bool IsMarked(string? property, BucketRecord bucket) =>
        property?.Split('\n') is [var id, .. var lines]
        && id == IdOf(bucket)
        && lines.Contains(Mark, StringComparer.Ordinal);

    // The bucket is read again, because a new one has no ID until the plan has created it.
    private static async Task<bool> RecordAsync(
        DeclarationScope scope,
        string name,
        string? expected,
        CancellationToken cancellationToken
    )
    {
        var bucket = await scope.Metadata.FindBucketAsync(name, cancellationToken);
        var command = new UpdateProperty
        {
            Time = scope.Time.GetUtcNow(),
            Name = Prefix + name,
            Expected = expected,
            Value = bucket is null ? null : $"{IdOf(bucket)}\n{Mark}",
        };
        return await scope.Metadata.ExecuteAsync(command, cancellationToken);
    }
}
