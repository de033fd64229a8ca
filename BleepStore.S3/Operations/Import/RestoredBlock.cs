using System.Text.Json;
using BleepStore.Metadata.Records;
using BleepStore.S3.Requests;

namespace BleepStore.S3.Operations.Import;

/// <summary>
/// Marks a bucket whose public access block a bucket restore brought. A resumed restore finds an existing bucket, and could not otherwise tell
/// that block from one that the operator set.
/// </summary>
internal static class RestoredBlock
{
    /// <summary>The name in <see cref="BucketRecord.Configurations"/>. Release 0.9 used it among the settings of the import history instead.</summary>
    public const string Configuration = "restored-block";

    public static bool IsOn(BucketRecord bucket) =>
        bucket.Configurations.ContainsKey(Configuration) || NeedsMigration(bucket);

    public static BucketRecord AddTo(BucketRecord bucket) =>
        bucket with
        {
            Configurations = bucket.Configurations.SetItem(Configuration, "true"),
        };

    /// <summary>Returns whether the bucket's import history holds the mark.</summary>
    public static bool NeedsMigration(BucketRecord bucket) =>
        bucket.Configurations.TryGetValue(ObjectVersions.ImportConfiguration, out var history)
        && WithoutMark(history) != history;

    /// <summary>Moves the mark to its own entry. A history that held nothing else is removed, unless the bucket needs it for its version IDs.</summary>
    /// <param name="versions">The bucket's versions, which are read only in that case.</param>
    public static async Task<BucketRecord> MigrateAsync(
        BucketRecord bucket,
        IAsyncEnumerable<ObjectRecord> versions,
        CancellationToken cancellationToken
    )
    {
        if (!NeedsMigration(bucket))
        {
            return bucket;
        }

        const string Name = ObjectVersions.ImportConfiguration;
        var history = WithoutMark(bucket.Configurations[Name]);
        var isNeeded =
            history != BucketImportState.OfReplicas || await versions.AnyAsync(HasForeignId, cancellationToken);
        var settings = isNeeded ? bucket.Configurations.SetItem(Name, history) : bucket.Configurations.Remove(Name);
        return AddTo(bucket with { Configurations = settings });
    }

    /// <summary>Returns an import history without the mark.</summary>
    public static string WithoutMark(string history)
    {
        var state = JsonSerializer.Deserialize(history, ImportJson.Default.BucketImportState)!;
        return state.Settings.Remove(Configuration)
            ? JsonSerializer.Serialize(state, ImportJson.Default.BucketImportState)
            : history;
    }

    private static bool HasForeignId(ObjectRecord version) =>
        !version.IsNull && !VersionIds.CouldBeGiven(version.VersionId);
}
