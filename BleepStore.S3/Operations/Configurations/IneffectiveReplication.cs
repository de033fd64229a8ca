using System.Text;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Replication;
using BleepStore.S3.Wire.Xml;

namespace BleepStore.S3.Operations.Configurations;

/// <summary>Warns of the elements of a bucket's new replication rules that have no effect.</summary>
internal sealed class ReplicationWarnings(IMetadataStore metadata, IneffectiveSettings ineffective)
{
    public async ValueTask ReportAsync(BucketRecord bucket, ReplicationPlan plan, CancellationToken cancellationToken)
    {
        var rules = plan.Destinations.SelectMany(destination => destination.Rules);
        if (rules.FirstOrDefault(rule => rule is { ReplicatesMarkers: true, Tags.IsEmpty: false }) is { } tagged)
        {
            ineffective.Warn(
                $"DeleteMarkerReplication in rule {tagged.Id} of bucket {bucket.Name}",
                "A delete marker has no tags, so it cannot match the rule's filter."
            );
        }

        var destinations = XmlNode
            .Parse(Encoding.UTF8.GetBytes(plan.Document), ReplicationConfiguration.Root)
            .All("Rule")
            .Select(rule => rule.Required("Destination"))
            .Select(node => (Arn: node.RequiredText("Bucket"), Account: node.ChildText("Account") ?? ""))
            .Where(destination => destination.Account.Length > 0)
            .DistinctBy(destination => destination.Arn, StringComparer.Ordinal)
            .ToList();
        foreach (var (arn, account) in destinations)
        {
            if (!await IsKnownOwnerAsync(account, arn, cancellationToken))
            {
                ineffective.Warn(
                    $"the Account {account} for the destination {arn} of bucket {bucket.Name}",
                    "Replicas go to that bucket whichever account owns it, and AccessControlTranslation does not change their owner."
                );
            }
        }
    }

    private async ValueTask<bool> IsKnownOwnerAsync(string account, string arn, CancellationToken cancellationToken)
    {
        if (ReplicaArn.Parse(arn) is not { Target: null } local)
        {
            return false;
        }

        var destination = await metadata.FindBucketAsync(local.Bucket, cancellationToken);
        return destination is not null && AccountNumber.Identifies(account, destination.OwnerId);
    }
}
