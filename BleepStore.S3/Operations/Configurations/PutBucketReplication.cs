using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.Objects;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Clones;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Replication;
using BleepStore.S3.Wire.Protocol;
using Commands = BleepStore.Metadata.Commands;

namespace BleepStore.S3.Operations.Configurations;

/// <summary>PutBucketReplication: https://docs.aws.amazon.com/AmazonS3/latest/API/API_PutBucketReplication.html</summary>
internal sealed class PutBucketReplication(
    IMetadataStore metadata,
    RuleAuthors authors,
    RemoteBucketOwners owners,
    DestinationAccess destinations,
    IneffectiveReplication ineffective,
    CloneGuard clones,
    ReplicationChanges changes,
    TimeProvider time,
    IDestinationValidator? validator = null
) : IS3Operation
{
    private static readonly S3Error VersioningRequired = S3Errors.InvalidRequest.WithMessage(
        "Versioning must be 'Enabled' on the bucket to apply a replication configuration"
    );

    public static S3OperationDefinition Definition { get; } =
        new("PutBucketReplication", "PUT", S3Resource.Bucket)
        {
            Summary = "Replaces a bucket's replication configuration.",
            Limitation = "Role is stored, but replication uses the caller's permissions",
            Query = ["replication"],
            OptionalHeaders =
            [
                "x-amz-expected-bucket-owner",
                "x-amz-bucket-object-lock-token",
                .. ObjectHeaders.Integrity,
            ],
            RequestBody = S3Body.Xml(ReplicationConfiguration.Root),
            Errors =
            [
                S3Errors.InvalidArgument,
                S3Errors.InvalidRequest,
                S3Errors.InvalidTag,
                S3Errors.MalformedXML,
                S3Errors.MissingRequestBodyError,
                S3Errors.NoSuchBucket,
            ],
            Requirements = request =>
                [AccessRequirement.OnBucket("s3:PutReplicationConfiguration", permission: null, request)],
        };

    public async ValueTask<S3Response> HandleAsync(S3Request request, CancellationToken cancellationToken)
    {
        if (request.Verified.Caller is not Caller.Account author)
        {
            return S3Errors.AccessDenied.WithMessage(
                "Replication uses the permissions of the caller, so the request must be signed."
            );
        }

        // Rules that outlived the session would extend its access, and rules that ended with it would stop within hours.
        if (author.Session is not null)
        {
            return S3Errors.AccessDenied.WithMessage(
                "Replication keeps using the permissions of the caller, so temporary credentials cannot store rules. Use a long-term access key."
            );
        }

        // AWS requires a checksum, but MinIO's clients send none.
        var body = await BucketConfigurations.ReadBodyAsync(request, requireChecksum: false, cancellationToken);
        var plan = await BindAsync(
            request.Bucket,
            ReplicationConfiguration.Parse(body, RuleAuthors.Describe(author)),
            cancellationToken
        );
        if (await FindErrorAsync(request, plan, cancellationToken) is { } rejection)
        {
            return rejection;
        }

        var outcome = await metadata.ExecuteAsync(
            new Commands.SetBucketReplication
            {
                Time = time.GetUtcNow(),
                Bucket = request.Bucket.Name,
                BucketId = request.Bucket.BucketId,
                Plan = plan,
                Home = await clones.GetNewDestinationHomeAsync(cancellationToken),
                IsSameArn = ReplicaArn.AreSame,
            },
            cancellationToken
        );
        changes.Notify();
        if (outcome.Status == Commands.WriteStatus.VersioningRequired)
        {
            return VersioningRequired;
        }

        if (OutcomeErrors.Map(outcome, request) is { } error)
        {
            return error;
        }

        return S3Response.Ok();
    }

    private static ReplicationDestination? FindStored(BucketRecord bucket, string arn) =>
        ReplicationPlan.Of(bucket)?.Destinations.FirstOrDefault(stored => ReplicaArn.AreSame(stored.Arn, arn));

    // A destination that is in use needs no check, so its outage blocks no edit. One on this server depends on the rules and their author.
    private static bool IsUnchanged(BucketRecord bucket, ReplicationPlan plan, ReplicationDestination destination) =>
        FindStored(bucket, destination.Arn) is { Rules.IsEmpty: false } stored
        && stored.LocalBucketId == destination.LocalBucketId
        && (
            destination.LocalBucketId is null
            || (stored.HasRulesOf(destination) && ReplicationPlan.Of(bucket)!.Author == plan.Author)
        );

    // No bucket has the ID -1. A disabled rule can name a bucket that does not exist, and a deleted bucket keeps its backlog.
    private async ValueTask<ReplicationPlan> BindAsync(
        BucketRecord bucket,
        ReplicationPlan plan,
        CancellationToken cancellationToken
    )
    {
        var bound = new List<ReplicationDestination>();
        foreach (var destination in plan.Destinations)
        {
            bound.Add(
                ReplicaArn.Parse(destination.Arn) is { Target: null } local
                    ? destination with
                    {
                        LocalBucketId = (await metadata.FindBucketAsync(local.Bucket, cancellationToken))?.BucketId
                            ?? FindStored(bucket, destination.Arn)?.LocalBucketId
                            ?? -1,
                    }
                    : destination
            );
        }

        return plan with
        {
            Destinations = [.. bound],
        };
    }

    private async ValueTask<S3Error?> FindErrorAsync(
        S3Request request,
        ReplicationPlan plan,
        CancellationToken cancellationToken
    )
    {
        var bucket = request.Bucket;
        if (bucket.Versioning != VersioningState.Enabled)
        {
            return VersioningRequired;
        }

        // Check the author as deliveries will see it, without this request's address and headers.
        var author = await authors.FindAsync(plan.Author, cancellationToken);
        foreach (var rule in plan.Destinations.SelectMany(destination => destination.Rules))
        {
            var denial = author is null
                ? "You were deleted or disabled."
                : await authors.FindReadDenialAsync(author, bucket, rule, cancellationToken);
            if (denial is not null)
            {
                return S3Errors.AccessDenied.WithMessage(
                    $"Replication uses your permissions to read the objects of rule {LogText.Escape(rule.Id)}. {denial}"
                );
            }
        }

        foreach (var destination in plan.Destinations)
        {
            if (await destinations.FindReplicationDenialAsync(request, destination, cancellationToken) is { } denial)
            {
                return denial;
            }
        }

        if (await ineffective.FindProblemAsync(bucket, plan, cancellationToken) is { } useless)
        {
            return S3Errors.InvalidRequest.WithMessage(useless);
        }

        // One check for each destination bounds the requests to remote servers. Every delivery is authorized again.
        var changed = plan
            .Destinations.Where(destination => !destination.Rules.IsEmpty && !IsUnchanged(bucket, plan, destination))
            .ToList();
        foreach (var destination in changed)
        {
            var problem = validator is null
                ? "This server has no replication destinations."
                : await validator.FindProblemAsync(
                    destination.Arn,
                    bucket,
                    destination.Rules[0].Prefix,
                    author!,
                    cancellationToken
                );
            if (problem is not null)
            {
                return S3Errors.InvalidRequest.WithMessage(problem);
            }
        }

        foreach (var destination in changed)
        {
            if (!await owners.TryClaimAsync(bucket, destination.Arn, cancellationToken))
            {
                return S3Errors.AccessDenied.WithMessage(
                    $"Another account replicates, or has replicated, to {destination.Arn}. Choose another bucket on the target."
                );
            }
        }

        await owners.KeepAsync(bucket, cancellationToken);
        return null;
    }
}
