using System.Collections.Concurrent;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using System.Text.Json;
using Amazon.Runtime;
using BleepStore.Common;
using BleepStore.S3.Accounts;
using BleepStore.S3.Operations.Replicas;
using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Replication.Destinations;

/// <summary>The connections to a remote target, and the protocol that each of its buckets uses.</summary>
internal sealed class RemoteServer : IDisposable
{
    private const int MaxCachedBuckets = 1000;

    // The queue waits out outages, so a listing or download retries only briefly.
    private static readonly TransferLimits Limits = TransferLimits.Background with
    {
        Outage = TimeSpan.FromSeconds(5),
        Throttling = TimeSpan.FromSeconds(15),
    };

    private readonly ConcurrentDictionary<string, IReplicaBucket> _buckets = new(StringComparer.Ordinal);
    private readonly TransferHandler _handler;
    private readonly S3Endpoint _endpoint;
    private readonly SourceVersions _sources;
    private readonly OpenUploads _uploads;
    private readonly TimeProvider _time;

    public RemoteServer(
        string document,
        RemoteTarget target,
        string secretKey,
        SourceVersions sources,
        OpenUploads uploads,
        TimeProvider time,
        ThrottleHistory? history = null
    )
    {
        Document = document;
        Target = target;
        _sources = sources;
        _uploads = uploads;
        _time = time;
        var trust = target.CaCertificate is null ? null : new X509ChainPolicy().TrustOnly(target.ReadCaCertificates());
        _handler = new TransferHandler(TimeProvider.System, pool =>
        {
            pool.RequestHeaderEncodingSelector = (_, _) => Encoding.UTF8;
            pool.SslOptions.CertificateChainPolicy = trust;
        });

        var url = new Uri(target.Url);
        _endpoint = new S3Endpoint(
            $"The target {target.Name}",
            _ => url,
            target.Region,
            new BasicAWSCredentials(target.AccessKey, secretKey),
            _handler,
            time
        )
        {
            UserAgent = "bleepstore-replication",
            Line = new TransferLine(Limits, time),
            History = history,
        };
    }

    /// <summary>The stored form of the target.</summary>
    public string Document { get; }

    public RemoteTarget Target { get; }

    public ReplicaDestination Open(string bucket) =>
        new(bucket, token => ConnectAsync(bucket, token), TimeSpan.FromSeconds(Target.RecheckSeconds))
        {
            Server = _endpoint.Address,
        };

    public void Dispose()
    {
        _endpoint.Dispose();
        _handler.Dispose();
    }

    private async ValueTask<IReplicaBucket> ConnectAsync(string bucket, CancellationToken cancellationToken)
    {
        if (_buckets.TryGetValue(bucket, out var known))
        {
            return known;
        }

        if (_buckets.Count >= MaxCachedBuckets)
        {
            _buckets.Clear();
        }

        var described =
            Target.Protocol == RemoteTarget.S3Protocol ? null : await DescribeAsync(bucket, cancellationToken);
        return _buckets.GetOrAdd(
            bucket,
            described is not null
                ? new BleepStoreBucket(
                    new RemoteChannel(_endpoint, bucket, described.FeatureLevel),
                    _sources,
                    Target.AllowUnlocked,
                    _time
                )
                : new PlainS3Bucket(new PlainS3Client(_endpoint, bucket, Target, _time), _sources, _uploads, _time)
        );
    }

    // Returns null unless the server is BleepStore.
    // Only a listing proves that the server is of another kind. Guessing after an error would send copies without their IDs to BleepStore.
    private async Task<ReplicaReply?> DescribeAsync(string bucket, CancellationToken cancellationToken)
    {
        var call = new S3Call(
            HttpMethod.Get,
            bucket,
            null,
            (ReplicaProtocol.Parameter, ReplicaProtocol.Describe),
            ("max-keys", "1")
        );
        using var response = await _endpoint.Line.RunWhileThrottledAsync(
            () => _endpoint.SendAsync(call, cancellationToken),
            cancellationToken
        );
        var headers = new RemoteHeaders(response);
        var text = await _endpoint.ReadTextAsync(response, cancellationToken);
        if (text.StartsWith('{'))
        {
            var reply = JsonSerializer.Deserialize(text, ReplicaJson.Default.ReplicaReply);
            return reply?.Versions?.Contains(ReplicaProtocol.Version) == true
                ? reply
                : throw Rejected(
                    $"The target does not accept version {ReplicaProtocol.Version} of the replication protocol. Upgrade this server."
                );
        }

        if (
            Target.Protocol == RemoteTarget.BleepStoreProtocol
            || headers["Server"]?.StartsWith("BleepStore", StringComparison.Ordinal) == true
        )
        {
            throw Rejected(
                "The target does not support BleepStore's replication protocol. Upgrade the target, or define it with the protocol s3."
            );
        }

        return S3Documents.Parse(text).Name.LocalName.StartsWith("ListBucket", StringComparison.Ordinal)
            ? null
            : throw new DeliveryException(
                DeliveryOutcome.Outage,
                "The target's response is not an S3 listing. Check the target's URL."
            );
    }

    private static DeliveryException Rejected(string reason) => new(DeliveryOutcome.Rejected, reason);
}
