using BleepStore.Metadata.Shared;
using Grpc.Core;

namespace BleepStore.Metadata.Etcd;

/// <summary>Converts etcd errors to the database-independent <see cref="RowStoreException"/>.</summary>
internal static class EtcdFaults
{
    public static RowStoreException Translate(RpcException error, bool isCommit, bool needsRootRole) =>
        new(
            FaultOf(error.Status, isCommit),
            error.Status.Detail.Length == 0
                ? $"etcd is not responding ({error.StatusCode})."
                : $"etcd: {error.Status.Detail} ({error.StatusCode}).{RemedyFor(error.Status, needsRootRole)}",
            error
        );

    /// <summary>Returns whether the member responded that it has no leader.</summary>
    public static bool IsLeaderless(Status status) =>
        status.StatusCode == StatusCode.Unavailable && status.Detail.EndsWith("no leader", StringComparison.Ordinal);

    private static string RemedyFor(Status status, bool needsRootRole) =>
        status switch
        {
            { StatusCode: StatusCode.PermissionDenied } when needsRootRole =>
                " A cluster's etcd user needs the root role. Run 'etcdctl user grant-role USER root'.",
            { StatusCode: StatusCode.PermissionDenied } =>
                " Grant the etcd user readwrite permission on the store's key prefix.",
            _ when FaultOf(status, isCommit: false) == RowStoreFault.Full =>
                " Compact and defragment etcd or raise --quota-backend-bytes, then run 'etcdctl alarm disarm'.",
            _ => "",
        };

    private static RowStoreFault FaultOf(Status status, bool isCommit) =>
        status.StatusCode switch
        {
            StatusCode.ResourceExhausted => status.Detail.Contains("space exceeded", StringComparison.Ordinal)
                ? RowStoreFault.Full
                : RowStoreFault.Throttled,
            // The request was rejected before it became a Raft proposal, so it had no effect.
            _ when IsLeaderless(status) => RowStoreFault.Unavailable,
            StatusCode.Unavailable
            or StatusCode.DeadlineExceeded
            or StatusCode.Internal
            or StatusCode.Unknown
            or StatusCode.Cancelled
            or StatusCode.Aborted => isCommit ? RowStoreFault.Unknown : RowStoreFault.Unavailable,
            // The member is a learner (a non-voting member that is still catching up). Another member can serve the request.
            _ when status.Detail.Contains("learner", StringComparison.Ordinal) => RowStoreFault.Unavailable,
            _ => RowStoreFault.Rejected,
        };
}
