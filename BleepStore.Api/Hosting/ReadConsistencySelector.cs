using BleepStore.Admin.Routes;
using BleepStore.Configuration;
using BleepStore.Metadata;

namespace BleepStore.Api.Hosting;

/// <summary>
/// Selects whether a read may use this node's possibly stale metadata replica. The <c>x-bleepstore-consistency</c> header can only make a read
/// stricter than the cluster's setting, because the replica also holds the credentials.
/// </summary>
internal sealed class ReadConsistencySelector(BleepStoreOptions options)
{
    private const string Header = "x-bleepstore-consistency";

    public void Apply(HttpContext context)
    {
        if (
            options.Cluster is { } cluster
            && (HttpMethods.IsGet(context.Request.Method) || HttpMethods.IsHead(context.Request.Method))
        )
        {
            var asksForLatest =
                context.Request.Headers[Header] is [{ Length: > 0 } requested]
                && !requested.Equals("local", StringComparison.OrdinalIgnoreCase);
            ReadConsistency.IsLocal = !asksForLatest && (cluster.ReadsLocally || IsClusterStatus(context));
        }
    }

    // Operators need the cluster status most when there is no quorum. A status request therefore reads its credentials from the local
    // replica.
    private static bool IsClusterStatus(HttpContext context) =>
        context.Request.Path.Value == ClusterRoutes.GetClusterStatus.Path
        && context.Features.Get<ListenerFeature>() is { Kind: ListenerKind.Admin };
}
