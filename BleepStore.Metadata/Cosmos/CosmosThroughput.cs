using System.Globalization;
using System.Net;
using Microsoft.Azure.Cosmos;

namespace BleepStore.Metadata.Cosmos;

/// <summary>Estimates the upload rate that a container's provisioned throughput allows, so that a low limit is reported before it throttles clients.</summary>
internal static class CosmosThroughput
{
    // The estimated request units for committing one new object. See docs/internals/metadata-engines.md.
    private const int PartitionedCost = 130;
    private const int SinglePartitionCost = 40;
    private const int LowUploadsPerSecond = 10;

    /// <summary>Returns a warning if the throughput is low, and otherwise null.</summary>
    /// <exception cref="CosmosException">The account is serverless, or the credential is not allowed to read the throughput.</exception>
    public static async Task<string?> FindWarningAsync(
        Container container,
        bool isSinglePartition,
        CancellationToken cancellationToken
    )
    {
        ThroughputProperties throughput;
        try
        {
            throughput = await container.ReadThroughputAsync(requestOptions: null, cancellationToken);
        }
        catch (CosmosException e) when (e.StatusCode == HttpStatusCode.NotFound)
        {
            // The container shares its database's throughput.
            throughput = await container.Database.ReadThroughputAsync(requestOptions: null, cancellationToken);
        }

        var requestUnits = throughput.AutoscaleMaxThroughput ?? throughput.Throughput;
        var uploads = requestUnits / (isSinglePartition ? SinglePartitionCost : PartitionedCost);
        return uploads <= LowUploadsPerSecond
            ? string.Create(
                CultureInfo.InvariantCulture,
                $"The Cosmos DB container {container.Database.Id}/{container.Id} is limited to {requestUnits} RU/s, which allows about {uploads} uploads per "
                    + $"second. Raise its throughput in Azure; metadata.cosmos.throughput applies only to a new container."
            )
            : null;
    }
}
