using BleepStore.Metadata.Etcd.Api;
using Google.Protobuf;
using Grpc.Core;

namespace BleepStore.Metadata.Etcd;

/// <summary>
/// Makes reads linearizable on the <see cref="EtcdVersions"/> that can return stale ones. Each read then follows a write, whose revision a
/// quorum confirms. Thread-safe.
/// </summary>
internal sealed class ReadConfirmation
{
    // Deleting an absent key goes through the Raft log, but creates no revision. Unlike a transaction, it also works when etcd is full.
    private static readonly Method<DeleteRangeRequest, DeleteRangeResponse> DeleteRange = new(
        MethodType.Unary,
        "etcdserverpb.KV",
        "DeleteRange",
        Marshallers.Create(request => request.ToByteArray(), DeleteRangeRequest.Parser.ParseFrom),
        Marshallers.Create(response => response.ToByteArray(), DeleteRangeResponse.Parser.ParseFrom)
    );

    private volatile bool _isRequired;

    public bool IsRequired => _isRequired;

    /// <summary>Confirms all later reads. This lasts until a restart, because a paused member does not report its version.</summary>
    public void Require() => _isRequired = true;

    /// <summary>Sends the write, whose response has the latest revision.</summary>
    public static AsyncUnaryCall<DeleteRangeResponse> Send(CallInvoker invoker, CallOptions options, string prefix) =>
        invoker.AsyncUnaryCall(
            DeleteRange,
            host: null,
            options,
            new DeleteRangeRequest { Key = ByteString.CopyFromUtf8(prefix + "~never-written") }
        );
}
