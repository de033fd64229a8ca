using BleepStore.S3.Rules.Policies;
using BleepStore.Tests.Support.Repository;

namespace BleepStore.Tests.S3.Policies;

/// <summary>A policy can name only actions that some code evaluates, or that belong to an operation which the server lacks.</summary>
public sealed class ActionUseTests
{
    private static readonly string[] OfMissingOperations =
    [
        // These return 501.
        "GetObjectTorrent GetObjectVersionTorrent UpdateObjectEncryption CreateSession GetBucketAbac PutBucketAbac",
        "PutAnalyticsConfiguration PutIntelligentTieringConfiguration PutInventoryConfiguration PutMetricsConfiguration",
        "CreateBucketMetadataTableConfiguration GetBucketMetadataTableConfiguration DeleteBucketMetadataTableConfiguration",
        "UpdateBucketMetadataInventoryTableConfiguration UpdateBucketMetadataJournalTableConfiguration",
        // Access points, an account's public access block, Batch Operations and the Fault Injection Service.
        "CreateAccessPoint DeleteAccessPoint ListAccessPoints GetAccountPublicAccessBlock PutAccountPublicAccessBlock",
        "CreateJob ListJobs InitiateReplication PauseReplication",
        // A replica never keeps a foreign owner, so there is no owner to override.
        "ObjectOwnerOverrideToBucketOwner",
    ];

    // These operations derive their action from their name.
    private static readonly string[] OfControlOperations = ["ListTagsForResource", "UntagResource"];

    [Fact]
    public void Every_action_is_evaluated_or_belongs_to_a_missing_operation()
    {
        var tables = RepositoryFiles.Absolute(Path.Join("BleepStore.S3", "Rules", "Policies"));
        var code = string.Concat(
            RepositoryFiles
                .Find(".cs", "BleepStore.S3")
                .Where(file => !file.StartsWith(tables, StringComparison.Ordinal))
                .Select(File.ReadAllText)
        );

        var unused = S3Actions.All.Keys.Where(action => !code.Contains($"\"{action}\"", StringComparison.Ordinal));

        var expected = OfMissingOperations.SelectMany(line => line.Split(' ')).Concat(OfControlOperations);
        unused.ShouldBe(expected.Select(name => "s3:" + name), ignoreOrder: true);
    }
}
