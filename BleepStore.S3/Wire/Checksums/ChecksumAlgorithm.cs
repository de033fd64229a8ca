namespace BleepStore.S3.Wire.Checksums;

/// <summary>
/// The supported S3 checksum algorithms. The numeric values are persisted. See
/// https://docs.aws.amazon.com/AmazonS3/latest/userguide/checking-object-integrity.html
/// </summary>
internal enum ChecksumAlgorithm
{
    Crc32 = 1,
    Crc32C = 2,
    Crc64Nvme = 3,
    Sha1 = 4,
    Sha256 = 5,
    Sha512 = 6,
    Md5 = 7,
    XxHash64 = 8,
    XxHash3 = 9,
    XxHash128 = 10,
}

/// <summary>How a multipart object's checksum is computed. The numeric values are persisted.</summary>
internal enum ChecksumType
{
    /// <summary>A checksum of the entire object. It has the same value as if the object had been uploaded in a single PUT.</summary>
    FullObject = 1,

    /// <summary>A checksum of the concatenated part checksums, with the suffix <c>-N</c>, where N is the number of parts.</summary>
    Composite = 2,
}
