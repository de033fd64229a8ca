using System.Collections.Immutable;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using BleepStore.Metadata.Records;
using BleepStore.S3.Operations.Objects;
using BleepStore.S3.Rules.Conditions;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Wire.Bodies;
using BleepStore.S3.Wire.Checksums;
using BleepStore.S3.Wire.Protocol;
using BleepStore.S3.Wire.Xml;

namespace BleepStore.S3.Operations.Uploads;

/// <summary>A part listed in a CompleteMultipartUpload request.</summary>
/// <param name="Number">1 to 10,000.</param>
/// <param name="ETag">ETag without quotes.</param>
/// <param name="Checksums">Checksums the client sent, by algorithm, in base64.</param>
internal sealed record ListedPart(
    int Number,
    string ETag,
    ImmutableArray<(ChecksumAlgorithm Algorithm, string Value)> Checksums
);

/// <summary>Parses the CompleteMultipartUpload part list and validates it against the uploaded parts.</summary>
internal sealed class PartList
{
    private PartList(ImmutableArray<ListedPart> parts) => Parts = parts;

    /// <summary>The listed parts in ascending part number order, without duplicates.</summary>
    public ImmutableArray<ListedPart> Parts { get; }

    /// <summary>Parses the XML body of a CompleteMultipartUpload request.</summary>
    /// <exception cref="S3Exception">MalformedXML or InvalidPartOrder.</exception>
    public static PartList Parse(ReadOnlyMemory<byte> document, string uploadId)
    {
        // S3 accepts other root elements. Released SDKs for JavaScript, Rust and Dart name the root after the API's type or member.
        var root = XmlNode.Parse(document);
        if (root.Name is not ("CompleteMultipartUpload" or "CompletedMultipartUpload" or "MultipartUpload"))
        {
            throw root.Malformed("is the wrong root element; expected CompleteMultipartUpload");
        }

        var parts = root.Allow("Part").Children.Select(ParsePart).ToImmutableArray();
        if (parts.Length is 0 or > S3Limits.MaxPartNumber)
        {
            throw root.Malformed($"must have 1 to {S3Limits.MaxPartNumber} Part elements");
        }

        for (var i = 1; i < parts.Length; i++)
        {
            if (parts[i].Number <= parts[i - 1].Number)
            {
                throw new S3Exception(S3Errors.InvalidPartOrder.With("UploadId", uploadId));
            }
        }

        return new PartList(parts);
    }

    /// <summary>Hashes the list so that a retried request can be recognized.</summary>
    public byte[] Digest()
    {
        var text = new StringBuilder();
        foreach (var part in Parts)
        {
            text.Append(CultureInfo.InvariantCulture, $"{part.Number} {part.ETag}\n");
        }

        return SHA256.HashData(Encoding.UTF8.GetBytes(text.ToString()));
    }

    /// <summary>
    /// Verifies that the listed checksums use the upload's algorithm. If the upload's checksum type is COMPOSITE, every listed part must
    /// include a checksum.
    /// </summary>
    /// <exception cref="S3Exception">BadDigest or InvalidRequest.</exception>
    public void RequireChecksums(UploadRecord upload)
    {
        var algorithm = (ChecksumAlgorithm)upload.ChecksumAlgorithm;
        foreach (var listed in Parts)
        {
            if (upload.ChecksumAlgorithm != 0 && listed.Checksums is [var (other, _), ..] && other != algorithm)
            {
                throw new S3Exception(
                    S3Errors.BadDigest.WithMessage(
                        string.Create(
                            CultureInfo.InvariantCulture,
                            $"The {other.Info().Name.ToLowerInvariant()} you specified for part {listed.Number} did not match what we received."
                        )
                    )
                );
            }
        }

        if (upload.ChecksumType != (int)ChecksumType.Composite)
        {
            return;
        }

        if (Parts.FirstOrDefault(part => !part.Checksums.Any(sent => sent.Algorithm == algorithm)) is { } without)
        {
            throw new S3Exception(
                S3Errors.InvalidRequest.WithMessage(
                    string.Create(
                        CultureInfo.InvariantCulture,
                        $"The upload was created using a {algorithm.Info().Name.ToLowerInvariant()} checksum. "
                            + $"The complete request must include the checksum for each part. It was missing for part {without.Number} in the request."
                    )
                )
            );
        }
    }

    /// <summary>Validates the listed parts and returns their records in order.</summary>
    /// <exception cref="S3Exception">InvalidPart or EntityTooSmall.</exception>
    public ImmutableArray<PartRecord> Match(UploadRecord upload, IReadOnlyDictionary<int, PartRecord> uploaded)
    {
        // A listed part may have a checksum even if the upload has no checksum algorithm: UploadPart always returns a checksum, and clients
        // such as MinIO's mc copy it into the part list.
        var matched = ImmutableArray.CreateBuilder<PartRecord>(Parts.Length);
        foreach (var listed in Parts)
        {
            if (
                !uploaded.TryGetValue(listed.Number, out var part)
                || part.ETag != listed.ETag
                || !listed.Checksums.All(sent =>
                    MatchesStoredChecksum(part.Checksum, sent) || MatchesStoredChecksum(part.WholeChecksum, sent)
                )
            )
            {
                throw new S3Exception(
                    S3Errors
                        .InvalidPart.With("UploadId", upload.UploadId)
                        .With("PartNumber", listed.Number.ToString(CultureInfo.InvariantCulture))
                        .With("ETag", listed.ETag)
                );
            }

            matched.Add(part);
        }

        for (var i = 0; i < matched.Count - 1; i++)
        {
            if (matched[i].Size < S3Limits.MinPartBytes)
            {
                throw new S3Exception(
                    S3Errors
                        .EntityTooSmall.With("ProposedSize", matched[i].Size.ToString(CultureInfo.InvariantCulture))
                        .With("MinSizeAllowed", S3Limits.MinPartBytes.ToString(CultureInfo.InvariantCulture))
                        .With("PartNumber", matched[i].PartNumber.ToString(CultureInfo.InvariantCulture))
                        .With("ETag", matched[i].ETag)
                );
            }
        }

        return matched.DrainToImmutable();
    }

    /// <summary>Computes the multipart ETag: the MD5 of the concatenated part MD5s, followed by the part count.</summary>
    public static string ComputeETag(ImmutableArray<PartRecord> parts)
    {
        using var md5 = IncrementalHash.CreateHash(HashAlgorithmName.MD5);
        foreach (var part in parts)
        {
            md5.AppendData(Convert.FromHexString(part.ETag));
        }

        return string.Create(
            CultureInfo.InvariantCulture,
            $"{Convert.ToHexStringLower(md5.GetHashAndReset())}-{parts.Length}"
        );
    }

    /// <summary>
    /// If the upload has a checksum algorithm, requires the part numbers to be 1, 2, 3 and so on without gaps, as S3 does.
    /// </summary>
    /// <exception cref="S3Exception">InvalidPartOrder.</exception>
    public void RequireConsecutive(UploadRecord upload)
    {
        if (upload.ChecksumAlgorithm != 0 && Parts[^1].Number != Parts.Length)
        {
            throw new S3Exception(S3Errors.InvalidPartOrder.With("UploadId", upload.UploadId));
        }
    }

    /// <summary>
    /// Combines the part checksums into the object's checksum, using the upload's checksum algorithm. If the upload has no algorithm,
    /// returns null for SSE-C uploads, and uses CRC64NVME for all others. Also returns null if a part lacks the required
    /// checksum, which is possible for parts written by earlier releases.
    /// </summary>
    public static ChecksumRecord? ComputeChecksum(UploadRecord upload, ImmutableArray<PartRecord> parts) =>
        upload.ChecksumAlgorithm != 0
            ? Combine((ChecksumAlgorithm)upload.ChecksumAlgorithm, (ChecksumType)upload.ChecksumType, parts, part =>
                part.Checksum
            )
        : upload.Encryption is { Mode: EncryptionMode.SseC } ? null
        : Combine(ChecksumAlgorithm.Crc64Nvme, ChecksumType.FullObject, parts, part =>
            part.WholeChecksum ?? part.Checksum
        );

    /// <summary>
    /// Verifies the object checksum in the request headers against the part checksums. If the upload has no checksum algorithm, S3 verifies
    /// only a CRC64NVME header. BleepStore is stricter: it also verifies a header of another algorithm if it can compute that checksum from
    /// the part checksums.
    /// </summary>
    /// <exception cref="S3Exception">BadDigest or InvalidRequest.</exception>
    public static void VerifyObjectChecksum(
        Requests.S3Request request,
        UploadRecord upload,
        ChecksumRecord? checksum,
        ImmutableArray<PartRecord> parts
    )
    {
        if (
            request.Header("x-amz-checksum-type") is { } type
            && (
                upload.ChecksumAlgorithm == 0 || ChecksumAlgorithms.ParseType(type) != (ChecksumType)upload.ChecksumType
            )
        )
        {
            var mode = upload.ChecksumAlgorithm == 0 ? "null" : ((ChecksumType)upload.ChecksumType).Name();
            throw new S3Exception(
                S3Errors.InvalidRequest.WithMessage(
                    $"The upload was created using the {mode} checksum mode. The complete request must use the same checksum mode."
                )
            );
        }

        foreach (var info in ChecksumAlgorithms.All)
        {
            if (request.Header(info.HeaderName) is not { } sent)
            {
                continue;
            }

            var isOther = upload.ChecksumAlgorithm == 0 && checksum?.Algorithm != (int)info.Algorithm;
            var computed =
                !isOther ? checksum
                : info.CanBeFullObject ? Combine(info.Algorithm, ChecksumType.FullObject, parts, part => part.Checksum)
                : null;
            if (
                computed is null
                    ? !isOther
                    : computed.Algorithm != (int)info.Algorithm
                        || !IsSame(sent, ObjectHeaders.Format(computed, parts.Length))
            )
            {
                throw new S3Exception(
                    S3Errors.BadDigest.WithMessage(
                        $"The {info.Name} you specified did not match the calculated checksum."
                    )
                );
            }
        }
    }

    /// <summary>
    /// Checks that the request has at most one object checksum header. The value must be Base64, optionally followed by a part count such
    /// as "-3".
    /// </summary>
    /// <exception cref="S3Exception">InvalidRequest.</exception>
    public static void CheckChecksumHeaders(Requests.S3Request request)
    {
        ChecksumAlgorithmInfo? found = null;
        foreach (var info in ChecksumAlgorithms.All)
        {
            if (request.Header(info.HeaderName) is not { } sent)
            {
                continue;
            }

            if (found is not null)
            {
                throw BodyRejection.ChecksumsMultiple.Exception();
            }

            found = info;
            var dash = sent.IndexOf('-', StringComparison.Ordinal);
            if (
                ChecksumAlgorithms.DecodeValue(info.Algorithm, dash < 0 ? sent : sent[..dash]) is null
                || (dash >= 0 && (dash == sent.Length - 1 || !S3Number.TryParse(sent.AsSpan(dash + 1), out int _)))
            )
            {
                throw BodyRejection.ChecksumInvalid.Exception(info.HeaderName);
            }
        }
    }

    private static ChecksumRecord? Combine(
        ChecksumAlgorithm algorithm,
        ChecksumType type,
        ImmutableArray<PartRecord> parts,
        Func<PartRecord, ChecksumRecord?> checksumOf
    )
    {
        using var combined = new MultipartChecksum(algorithm, type);
        foreach (var part in parts)
        {
            if (checksumOf(part) is not { } checksum || checksum.Algorithm != (int)algorithm)
            {
                return null;
            }

            combined.Append(checksum.Value.Span, part.Size);
        }

        return new ChecksumRecord((int)algorithm, (int)type, combined.Finish());
    }

    // A composite checksum ends in a part count, such as "-3". Clients may omit that suffix.
    private static bool IsSame(string sent, string computed) =>
        sent == computed
        || (
            computed.IndexOf('-', StringComparison.Ordinal) is > 0 and var dash
            && sent.AsSpan().SequenceEqual(computed.AsSpan(0, dash))
        );

    // A checksum is still sealed if the request needs no SSE-C key and has none. The ETag alone then identifies the part.
    private static bool MatchesStoredChecksum(
        ChecksumRecord? stored,
        (ChecksumAlgorithm Algorithm, string Value) sent
    ) =>
        stored is not null
        && stored.Algorithm == (int)sent.Algorithm
        && (stored.IsSealed() || Convert.ToBase64String(stored.Value.Span) == sent.Value);

    private static ListedPart ParsePart(XmlNode node)
    {
        node.Allow(["PartNumber", "ETag", .. ChecksumAlgorithms.ElementNames]);
        var text = node.RequiredText("PartNumber").Trim();
        if (!S3Number.TryParse(text, out int number) && !S3Number.IsNegative(text))
        {
            throw node.Required("PartNumber").MustBe("an integer");
        }

        if (number < 1)
        {
            throw new S3Exception(S3Errors.Argument("PartNumber", text, "PartNumber must be >= 1"));
        }

        if (number > S3Limits.MaxPartNumber)
        {
            throw new S3Exception(
                S3Errors.Argument(
                    "partNumber",
                    number.ToString(CultureInfo.InvariantCulture),
                    "Part number must be an integer between 1 and 10000, inclusive"
                )
            );
        }

        var checksums = ChecksumAlgorithms
            .All.Where(info => node.ChildText("Checksum" + info.Name) is { Length: > 0 })
            .Select(info => (info.Algorithm, Value: node.ChildText("Checksum" + info.Name)!.Trim()))
            .ToImmutableArray();
        if (
            checksums.Length > 1
            || checksums.Any(sent => ChecksumAlgorithms.DecodeValue(sent.Algorithm, sent.Value) is null)
        )
        {
            throw new S3Exception(
                S3Errors
                    .InvalidArgument.WithMessage("Invalid Base64 or multiple checksums present in request")
                    .With("ArgumentName", "Checksum")
            );
        }

        return new ListedPart(number, ReadConditions.Unquote(node.RequiredText("ETag").Trim()).ToString(), checksums);
    }
}
