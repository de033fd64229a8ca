using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Threading.Channels;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Replication;
using BleepStore.Transfer.Replication;
using static BleepStore.Admin.Routes.AdminParameter;

namespace BleepStore.Admin.Routes;

/// <summary>Compares a bucket with its replication destinations, and streams the report as JSON Lines.</summary>
internal sealed class ReplicationVerifyRoutes(IMetadataStore metadata, ReplicationVerifier verifier) : IAdminRoutes
{
    /// <summary>The last line of a complete report.</summary>
    public const string End = "end";

    private static readonly AdminParameter Data = Flag("data", "Also read and hash the data on both sides.");

    public static readonly AdminRoute<VerifyLine> VerifyReplication = new(
        "GET /admin/buckets/{bucket}/replication/verify",
        "Compare a bucket with its destinations."
    )
    {
        Query = [Prefix, Data, ReplicationRoutes.Destination, ReplicationRoutes.Replicas],
        IsStream = true,
    };

    public static readonly AdminRoute<VerifyLine> ResyncReplication = new(
        "POST /admin/buckets/{bucket}/replication/resync",
        "Compare a bucket with its destinations, and queue the versions that differ."
    )
    {
        Query = [Prefix, Data, ReplicationRoutes.Destination, ReplicationRoutes.Replicas],
        IsStream = true,
    };

    public IEnumerable<BoundRoute> Routes =>
        [
            new(VerifyReplication, (request, token) => StartAsync(request, repairs: false, token)),
            new(ResyncReplication, (request, token) => StartAsync(request, repairs: true, token)),
        ];

    private async ValueTask<AdminResponse> StartAsync(
        AdminRequest request,
        bool repairs,
        CancellationToken cancellationToken
    )
    {
        var options = new VerifyOptions(
            request.Query("prefix") ?? "",
            request.Query("destination"),
            request.Flag("data"),
            repairs,
            request.Flag("replicas")
        );
        if (await metadata.FindBucketAsync(request.Argument, cancellationToken) is not { } bucket)
        {
            return AdminResponse.NotFound($"The bucket {request.Argument} does not exist.");
        }

        if (
            ReplicationPlan.Of(bucket) is not { } plan
            || !plan.Destinations.Any(each => ReplicaArn.AreSame(each.Arn, options.Arn ?? each.Arn))
        )
        {
            return AdminResponse.NotFound(
                $"The bucket {bucket.Name} has no replication rule{(options.Arn is null ? "" : " for this destination")}."
            );
        }

        return AdminResponse.Lines(token => ReadAsync(bucket, plan, options, token));
    }

    private async IAsyncEnumerable<ReadOnlyMemory<byte>> ReadAsync(
        BucketRecord bucket,
        ReplicationPlan plan,
        VerifyOptions options,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var lines = Channel.CreateBounded<VerifyLine>(capacity: 1);
        var run = RunAsync();
        try
        {
            await foreach (var line in lines.Reader.ReadAllAsync(cancellationToken))
            {
                yield return JsonSerializer.SerializeToUtf8Bytes(line, VerifyJson.Default.VerifyLine);
            }

            await run;
        }
        finally
        {
            await stop.CancelAsync();
            await run.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        async Task RunAsync()
        {
            try
            {
                await verifier.RunAsync(
                    bucket,
                    plan,
                    options,
                    line => lines.Writer.WriteAsync(line, stop.Token),
                    stop.Token
                );
                await lines.Writer.WriteAsync(new VerifyLine(End, Destination: ""), stop.Token);
            }
            finally
            {
                lines.Writer.Complete();
            }
        }
    }
}

/// <summary>Source-generated JSON metadata for the lines of a verification's report.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull
)]
[JsonSerializable(typeof(VerifyLine))]
internal sealed partial class VerifyJson : JsonSerializerContext;
