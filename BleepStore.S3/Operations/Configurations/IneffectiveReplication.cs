using System.Text;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Replication;
using BleepStore.S3.Wire.Protocol;
using BleepStore.S3.Wire.Xml;

namespace BleepStore.S3.Operations.Configurations;

/// <summary>
/// Finds the elements of new replication rules that would have no effect. Clients send all rules again to change one, so an element that is
/// already stored passes.
/// </summary>
internal sealed class IneffectiveReplication(IMetadataStore metadata, IneffectiveSettings ineffective)
{
    /// <summary>Returns why the rules are rejected, or null.</summary>
    public async ValueTask<string?> FindProblemAsync(
        BucketRecord bucket,
        ReplicationPlan plan,
        CancellationToken cancellationToken
    )
    {
        var stored = ReplicationPlan.Of(bucket);
        if (FindMarkerProblem(plan, stored) is { } markers)
        {
            return markers + " With mc, leave delete-marker out of --replicate.";
        }

        foreach (var (arn, account) in ListNewAccounts(plan, stored))
        {
            if (ReplicaArn.Parse(arn) is not { Target: null } local)
            {
                ineffective.Warn(
                    $"the Account {account} for the destination {arn} of bucket {bucket.Name}",
                    "The owner of a bucket on another server is not checked."
                );
                continue;
            }

            var destination = await metadata.FindBucketAsync(local.Bucket, cancellationToken);
            if (FindOwnerProblem(account, destination) is { } problem)
            {
                return problem;
            }
        }

        return null;
    }

    /// <summary>Describes a new rule that replicates delete markers under a tag filter, or returns null.</summary>
    public static string? FindMarkerProblem(ReplicationPlan plan, ReplicationPlan? stored) =>
        ListTaggedMarkerRules(plan).Except(ListTaggedMarkerRules(stored)).FirstOrDefault() is { } id
            ? $"Rule {LogText.Escape(id)} filters by tags, which no delete marker has. Disable its DeleteMarkerReplication."
            : null;

    /// <summary>Lists the <c>Account</c> elements that the stored rules lack, with their destinations.</summary>
    public static IEnumerable<(string Arn, string Account)> ListNewAccounts(
        ReplicationPlan plan,
        ReplicationPlan? stored
    ) => ListAccounts(plan).Except(ListAccounts(stored));

    /// <summary>Describes an <c>Account</c> that does not own an existing local destination, or returns null.</summary>
    public static string? FindOwnerProblem(string account, BucketRecord? destination) =>
        destination is not null && !AccountNumber.Identifies(account, destination.OwnerId)
            ? $"The Account {LogText.Escape(account)} does not own the destination bucket {destination.Name}. Correct or remove it."
            : null;

    private static IEnumerable<string> ListTaggedMarkerRules(ReplicationPlan? plan) =>
        (plan?.Destinations ?? [])
            .SelectMany(destination => destination.Rules)
            .Where(rule => rule is { ReplicatesMarkers: true, Tags.IsEmpty: false })
            .Select(rule => rule.Id);

    private static IEnumerable<(string Arn, string Account)> ListAccounts(ReplicationPlan? plan) =>
        plan is null
            ? []
            : XmlNode
                .Parse(Encoding.UTF8.GetBytes(plan.Document), ReplicationConfiguration.Root)
                .All("Rule")
                .Select(rule => rule.Required("Destination"))
                .Select(node => (Arn: node.RequiredText("Bucket"), Account: node.ChildText("Account") ?? ""))
                .Where(destination => destination.Account.Length > 0);
}
