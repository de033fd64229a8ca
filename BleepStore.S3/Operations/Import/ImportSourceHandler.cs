using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.S3.Requests;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.Import;

/// <summary>Tells an import what no S3 operation returns about a version: its KMS encryption context, and whether it has expired.</summary>
internal sealed class ImportSourceHandler(IMetadataStore metadata) : IS3Handler
{
    public async ValueTask<S3Response> HandleAsync(S3Request request, CancellationToken cancellationToken)
    {
        var bucket = await ImportProtocol.GetBucketAsync(metadata, request, cancellationToken);
        var sent = ImportProtocol.ReadVersion(request).Version;
        var stored = await metadata.FindVersionAsync(bucket.BucketId, sent.Key, sent.VersionId, cancellationToken);
        var expiry = await metadata.FindPropertyAsync(
            ImportedExpiries.NameOf(bucket.BucketId, sent),
            cancellationToken
        );
        var response = new VersionResponse([], UploadId: null)
        {
            KmsContext = stored?.Encryption?.Context,
            HasExpired = expiry is not null,
        };
        return ImportProtocol.Respond(response, ImportJson.Default.VersionResponse);
    }
}
