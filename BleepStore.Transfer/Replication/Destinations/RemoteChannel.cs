using System.Text.Json;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Operations.Replicas;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Replication.Destinations;

/// <summary>Sends requests to another BleepStore server, with the credentials of its target.</summary>
/// <param name="featureLevel">The <see cref="ReplicaReply.FeatureLevel"/> that the server has reported.</param>
internal sealed class RemoteChannel(S3Endpoint endpoint, string bucket, int featureLevel) : IReplicaChannel
{
    public const string TooOld =
        "The destination runs a release before 0.9.0, at which a changed tag could lift a legal hold. "
        + "Upgrade every server of the destination to 0.9.0 or later. Replication then continues by itself.";

    private volatile bool _isSupported = featureLevel >= ServerFeatures.OldestPeer;

    // Signing object data means reading it twice, so it is done only for a destination whose policies ask for it.
    private volatile bool _signsData;

    public async Task<ReplicaReply> SendAsync(
        Caller.Account author,
        string action,
        string key,
        ReplicaMessage message,
        ReplicaBody body,
        CancellationToken cancellationToken
    )
    {
        if (!_isSupported)
        {
            await RequireSupportedAsync(key, cancellationToken);
            _isSupported = true;
        }

        if (body.Length == 0 || _signsData)
        {
            return await SendAsync(action, key, message, body, isSigned: true, cancellationToken);
        }

        try
        {
            return await SendAsync(action, key, message, body, isSigned: false, cancellationToken);
        }
        catch (S3CallException e) when (e.Code == S3Errors.AccessDenied.Code)
        {
            var check = new ReplicaMessage { Origin = message.Origin };
            var reply = await SendAsync(
                ReplicaProtocol.Check,
                key,
                check,
                ReplicaBody.Empty,
                isSigned: true,
                cancellationToken
            );
            if (!reply.TestsPayloadHash)
            {
                throw;
            }
        }

        _signsData = true;
        return await SendAsync(action, key, message, body, isSigned: true, cancellationToken);
    }

    private async Task<ReplicaReply> SendAsync(
        string action,
        string key,
        ReplicaMessage message,
        ReplicaBody body,
        bool isSigned,
        CancellationToken cancellationToken
    )
    {
        var json = JsonSerializer.SerializeToUtf8Bytes(message, ReplicaJson.Default.ReplicaMessage);
        var reply = await PostAsync(action, key, json, body, isSigned, cancellationToken);
        return JsonSerializer.Deserialize(reply, ReplicaJson.Default.ReplicaReply) ?? throw new JsonException();
    }

    // Release 0.9.0 reports no level, and its replies equal those of 0.8.0. It differs in reading ReplicaMessage.Changes, so it rejects
    // a value of the wrong type, which earlier releases skip (ADR 110).
    private async Task RequireSupportedAsync(string key, CancellationToken cancellationToken)
    {
        // This request rules out the other causes of a rejection, such as a bucket without versioning.
        await CheckAsync("{}"u8.ToArray());
        try
        {
            await CheckAsync("""{"changes":{}}"""u8.ToArray());
        }
        catch (S3CallException e) when (e.Code == S3Errors.InvalidRequest.Code)
        {
            return;
        }

        throw new DeliveryException(DeliveryOutcome.Outage, TooOld);

        Task CheckAsync(byte[] json) =>
            PostAsync(ReplicaProtocol.Check, key, json, ReplicaBody.Empty, isSigned: true, cancellationToken);
    }

    private async Task<string> PostAsync(
        string action,
        string key,
        byte[] json,
        ReplicaBody body,
        bool isSigned,
        CancellationToken cancellationToken
    )
    {
        var call = new S3Call(
            HttpMethod.Post,
            bucket,
            null,
            (ReplicaProtocol.Parameter, action),
            (ReplicaProtocol.KeyParameter, key.Length == 0 ? null : key)
        )
        {
            Headers = [(ReplicaProtocol.Header, ReplicaProtocol.FormatHeader(json))],
            ContentSha256 = isSigned ? await body.HashAsync(json, cancellationToken) : null,
            Content = body.ToContent(json),
        };
        return await endpoint.ReadAsync(call, cancellationToken);
    }
}
