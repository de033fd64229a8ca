using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.Replicas;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Notifications;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Transfer.Replication.Destinations;

/// <summary>Carries the requests of <see cref="ReplicaProtocol"/> to one bucket.</summary>
internal interface IReplicaChannel
{
    /// <summary>Sends a request once. Throws unless it succeeds.</summary>
    Task<ReplicaReply> SendAsync(
        Caller.Account author,
        string action,
        string key,
        ReplicaMessage message,
        ReplicaBody body,
        CancellationToken cancellationToken
    );
}

/// <summary>Runs requests on this server, with the permissions of the rule's author.</summary>
internal sealed class LocalReplicas(
    RuleAuthors authors,
    Authorizer authorizer,
    Reauthorizer reauthorizer,
    EventIntents events,
    ReplicaHandler handler
)
{
    public const string Replaced =
        "The destination bucket was deleted after the rules were stored. To use a new bucket with its name, store the rules "
        + "again and run 'bleepstore replication backfill'.";

    /// <summary>Opens a channel to a bucket on this server.</summary>
    /// <param name="bucketId">The ID that the bucket must have, or null for any.</param>
    public IReplicaChannel ChannelTo(string bucket, long? bucketId = null) => new Channel(this, bucket, bucketId);

    private async Task<ReplicaReply> RunAsync(
        Channel channel,
        Caller.Account author,
        string action,
        string key,
        ReplicaMessage message,
        ReplicaBody body,
        CancellationToken cancellationToken
    )
    {
        var bucket = channel.Bucket;
        var definition = ReplicaProtocol.Definitions[action];
        var query = new S3Query([
            new(ReplicaProtocol.Parameter, action, HasValue: true),
            new(ReplicaProtocol.KeyParameter, key, HasValue: true),
        ]);
        await using var data = await body.Open();
        var verified = authors.CreateRequest(author, bucket, query, data, body.Length);
        var (records, denial) = await authorizer.AuthorizeAsync(verified, definition, cancellationToken);
        if (channel.BucketId is { } expected && records.Bucket?.BucketId != expected)
        {
            throw new DeliveryException(DeliveryOutcome.Rejected, Replaced);
        }

        if (denial is not null)
        {
            var requirements = definition.Requirements(verified.Incoming);
            throw new S3Exception(await ExplainAsync(denial, author, requirements, records.Bucket, cancellationToken));
        }

        var request = new S3Request(verified, definition, records)
        {
            Event = events.ForRequest(verified, definition, records.Bucket),
        };
        using var guard = reauthorizer.Guard(request);
        var reply = await handler.ReceiveAsync(request, message, cancellationToken);
        events.OnCommitted(request.Event);
        return reply;
    }

    private async ValueTask<S3Error> ExplainAsync(
        S3Error denial,
        Caller.Account author,
        IEnumerable<AccessRequirement> requirements,
        BucketRecord? bucket,
        CancellationToken cancellationToken
    )
    {
        if (bucket is null)
        {
            return denial;
        }

        foreach (var requirement in requirements)
        {
            if (
                await authors.FindDenialAsync(author, requirement, bucket, version: null, cancellationToken) is
                { } cause
            )
            {
                return denial.WithMessage(cause);
            }
        }

        return denial;
    }

    private sealed record Channel(LocalReplicas Server, string Bucket, long? BucketId) : IReplicaChannel
    {
        public Task<ReplicaReply> SendAsync(
            Caller.Account author,
            string action,
            string key,
            ReplicaMessage message,
            ReplicaBody body,
            CancellationToken cancellationToken
        ) => Server.RunAsync(this, author, action, key, message, body, cancellationToken);
    }
}
