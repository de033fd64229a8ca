using System.Collections.Immutable;
using BleepStore.Metadata;
using BleepStore.Metadata.Records;
using BleepStore.S3.Content.Reading;
using BleepStore.S3.Content.Writing;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Wire.Protocol;
using Commands = BleepStore.Metadata.Commands;

namespace BleepStore.S3.Operations.Uploads;

/// <summary>
/// Keeps a copy in parts of an encrypted object encrypted, as CopyObject does. An upload does not name its sources when it starts, so it
/// switches to SSE-S3 at the first part that is copied from an encrypted object. Earlier parts are encrypted at completion.
/// </summary>
internal sealed class InheritedEncryption(
    IMetadataStore metadata,
    ObjectKeys keys,
    ObjectReader reader,
    ContentWriter blobs,
    TimeProvider time
) : IDisposable
{
    // A completion cannot reserve memory for a copy, because it already holds its part list. This limit bounds the buffers instead.
    private readonly SemaphoreSlim _rewrites = new(2);

    /// <summary>Encrypts an unencrypted upload. Returns the key for its parts.</summary>
    /// <exception cref="S3Exception">NoSuchUpload.</exception>
    public async ValueTask<ObjectEncryption> StartAsync(
        S3Request request,
        UploadRecord upload,
        CancellationToken cancellationToken
    )
    {
        var created = await keys.CreateAsync(
            new EncryptionRequest(EncryptionMode.SseS3),
            request.CallerId,
            cancellationToken
        );
        var command = new Commands.EncryptUpload(upload.BucketId, upload.Key, upload.UploadId, created.Record)
        {
            Time = time.GetUtcNow(),
        };
        return await metadata.ExecuteAsync(command, cancellationToken) is { Encryption: { } record }
            ? await OpenAsync(record, cancellationToken)
            : throw new S3Exception(PartParameters.NoSuchUpload(request));
    }

    /// <summary>
    /// Encrypts the listed parts that were stored before the upload had a key. Their ETags stay the same. The caller must be registered as a
    /// reader, and must read the parts again, because a client may have replaced one.
    /// </summary>
    public async ValueTask EncryptPartsAsync(
        S3Request request,
        UploadRecord upload,
        ImmutableArray<PartRecord> parts,
        EncryptionRecord record,
        CancellationToken cancellationToken
    )
    {
        var encryption = await OpenAsync(record, cancellationToken);
        foreach (var part in parts.Where(part => part.Encryption is null))
        {
            await _rewrites.WaitAsync(cancellationToken);
            try
            {
                await EncryptPartAsync(request, upload, part, encryption, cancellationToken);
            }
            finally
            {
                _rewrites.Release();
            }
        }
    }

    public void Dispose() => _rewrites.Dispose();

    private async ValueTask EncryptPartAsync(
        S3Request request,
        UploadRecord upload,
        PartRecord part,
        ObjectEncryption encryption,
        CancellationToken cancellationToken
    )
    {
        await using var plain = await reader.OpenAsync(
            [.. part.Segments.Select(SegmentSlice.Whole)],
            dataKey: null,
            cancellationToken
        );
        var content = await blobs.WriteAsync(
            request.Bucket.Name,
            request.Key,
            upload.StorageClass,
            plain,
            part.Size,
            isPart: true,
            encryption.Key,
            cancellationToken
        );
        var encrypted = part with { Segments = content.Segments, Encryption = encryption.Record };
        var command = PartParameters.Put(request, encrypted, content.InlineBody, time) with
        {
            Event = null,
            Replaces = part,
        };
        await blobs.CommitAsync(metadata, command, content, cancellationToken);
    }

    private async ValueTask<ObjectEncryption> OpenAsync(EncryptionRecord record, CancellationToken cancellationToken) =>
        new(
            record,
            await keys.TryUnwrapAsync(record, customerKey: null, cancellationToken)
                ?? throw new InvalidOperationException("The upload's data key cannot be unwrapped."),
            CustomerKeyMd5: null
        );
}
