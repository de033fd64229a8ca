using System.Collections.Immutable;
using BleepStore.Minio.Requests;
using BleepStore.S3.Operations;
using BleepStore.S3.Operations.Objects;
using BleepStore.S3.Operations.Replicas;
using BleepStore.S3.Operations.Uploads;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Rules.Locks;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Minio.Replication;

/// <summary>The requests that a MinIO server sends to a replication target. They are S3 operations that a header selects.</summary>
internal static class InboundRoutes
{
    private static readonly ImmutableArray<string> VersionHeaders =
    [
        "x-amz-tagging",
        "x-amz-storage-class",
        WebsiteRedirectLocation.Header,
        .. LockHeaders.All,
        .. EncryptionHeaders.WriteHeaders,
    ];

    public static ImmutableArray<S3Route> Routes =>
        [
            Route(
                Define("ReplicateObject", "PUT", ObjectVersions.Parameter) with
                {
                    OptionalHeaders = VersionHeaders,
                    RequestBody = S3Body.Bytes,
                    Event = EventTypes.ObjectCreated,
                    Notification = "s3:ObjectCreated:Put",
                }
            ),
            Route(
                Define("ReplicateDelete", "DELETE", ObjectVersions.Parameter) with
                {
                    Event = EventTypes.ObjectDeleted,
                    Notification = "s3:ObjectRemoved",
                    Requirements = request =>
                        [
                            OnKey(ReplicaProtocol.ReplicateObject, request) with
                            {
                                Settings = SettingsCheck.None,
                            },
                            OnKey(ReplicaProtocol.ReplicateDelete, request),
                        ],
                }
            ),
            Route(
                Define("ReplicateUpload", "POST", "uploads", ObjectVersions.Parameter) with
                {
                    OptionalHeaders = VersionHeaders,
                }
            ),
            Route(Define("ReplicatePart", "PUT", "partNumber", "uploadId") with { RequestBody = S3Body.Bytes }),
            Route(
                Define("ReplicateCompletion", "POST", "uploadId") with
                {
                    RequestBody = CompleteMultipartUpload.Definition.RequestBody,
                    Event = EventTypes.MultipartCompleted,
                    Notification = "s3:ObjectCreated:CompleteMultipartUpload",
                }
            ),
            new(HeadObject.Definition with { Header = MinioHeaders.ProxyRequest }, services => new ReplicaProbe(
                ActivatorUtilities.CreateInstance<HeadObject>(services)
            )),
        ];

    public static AccessRequirement OnKey(string action, IncomingRequest request) =>
        AccessRequirement.OnKey(action, permission: null, request);

    private static S3Route Route(S3OperationDefinition definition) =>
        new(definition, services => ActivatorUtilities.CreateInstance<InboundHandler>(services));

    private static S3OperationDefinition Define(string name, string method, params ImmutableArray<string> query) =>
        new(name, method, S3Resource.Object)
        {
            Summary = "Receives a change that MinIO replicates.",
            Query = query,
            Header = S3Dialect.MinioReplicationHeader,
            Validate = request =>
                ReplicaProtocol.RequireSignedHeaders(request)
                ?? (
                    request.Header(S3Dialect.MinioReplicationHeader) == "true"
                        ? null
                        : S3Errors.InvalidArgument.WithMessage(
                            $"{S3Dialect.MinioReplicationHeader} must be true or absent."
                        )
                ),

            // The headers of a part or of a changed lock lack the version's other settings.
            Requirements = request =>
                [OnKey(ReplicaProtocol.ReplicateObject, request) with { Settings = SettingsCheck.Deferred }],
        };
}
