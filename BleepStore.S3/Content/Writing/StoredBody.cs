using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Wire.Bodies;
using BleepStore.S3.Wire.Checksums;

namespace BleepStore.S3.Content.Writing;

/// <summary>A request body that has been verified and stored, and that awaits its metadata commit.</summary>
/// <param name="ETag">The ETag that the data gets here, which depends on its encryption.</param>
internal readonly record struct StoredBody(WrittenContent Content, long Size, string ETag, BodyChecksum Digest)
{
    public ChecksumRecord Checksum => new((int)Digest.Algorithm, (int)ChecksumType.FullObject, Digest.Value);

    /// <summary>Returns what the body of a part must compute, so that the upload can be completed with a checksum.</summary>
    public static BodyRequirements RequirementsOfPart(UploadRecord upload, long maxBytes) =>
        new(maxBytes)
        {
            IsPart = true,
            Algorithm = upload.ChecksumAlgorithm == 0 ? null : (ChecksumAlgorithm)upload.ChecksumAlgorithm,
            WantsCrc64Nvme = upload.ChecksumAlgorithm == 0,
        };

    /// <summary>Returns a version from another store with this data. The version keeps its ETag.</summary>
    public ObjectRecord ToCopyOf(ObjectRecord version, EncryptionRecord? encryption) =>
        version with
        {
            Segments = Content.Segments,
            Encryption = encryption,
            HasForeignETag = version.ETag != ETag,
        };

    /// <summary>Returns the record of a part whose body was opened with <see cref="RequirementsOfPart"/>.</summary>
    public PartRecord ToPart(UploadRecord upload, int number, EncryptionRecord? encryption) =>
        new()
        {
            UploadId = upload.UploadId,
            PartNumber = number,
            Size = Size,
            ETag = ETag,
            Checksum = upload.ChecksumAlgorithm != 0 || Digest.SentByClient ? Checksum : null,
            WholeChecksum = Digest.Crc64Nvme is { } whole
                ? new ChecksumRecord((int)ChecksumAlgorithm.Crc64Nvme, (int)ChecksumType.FullObject, whole)
                : null,
            Segments = Content.Segments,
            Encryption = encryption,
        };
}

/// <summary>Stores the body of every request that carries object data.</summary>
internal static class BodyStorage
{
    /// <summary>Reads a body to its end, and stores it in the storage that serves a class.</summary>
    /// <param name="isPart">True unless the data becomes the current object, which a cloud storage backend may store under its key.</param>
    /// <param name="dataKey">The encryption key, or null to store plaintext.</param>
    public static async ValueTask<StoredBody> StoreAsync(
        this ContentWriter blobs,
        string bucket,
        string key,
        string storageClass,
        RequestBody body,
        bool isPart,
        DataKey? dataKey,
        CancellationToken cancellationToken
    )
    {
        var content = await blobs.WriteAsync(
            bucket,
            key,
            storageClass,
            body.Content,
            body.DeclaredLength,
            isPart,
            dataKey,
            cancellationToken
        );
        var eTag = dataKey?.ComputeETag(body.Md5) ?? Convert.ToHexStringLower(body.Md5);
        return new StoredBody(content, body.LengthBytes, eTag, body.Checksum);
    }
}
