using System.Globalization;
using BleepStore.Common;
using BleepStore.Metadata.Records;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Rules.Copies;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Rules.Tiering;
using BleepStore.S3.Wire.Checksums;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Import;

/// <summary>Copies single versions from the source to the target, and brings existing copies up to date.</summary>
/// <param name="origin">Identifies the source.</param>
/// <param name="bucket">Information about the target bucket and its server, such as the available KMS keys.</param>
/// <param name="onUnverified">Called for each copy whose data could not be verified, with the version as the source describes it.</param>
internal sealed class VersionCopier(
    RemoteBucket source,
    TargetBucket target,
    ImportMark origin,
    SettingsResponse bucket,
    Action<ObjectRecord> onUnverified
)
{
    private const int ParallelParts = 4;

    // An object that is too large for one request is copied in parts. The parts have this size unless the source's own part boundaries can
    // be reused.
    private const long RangeBytes = 1L << 30;

    private readonly KmsKeyRing _kmsKeys = new([.. bucket.KmsKeys.Select(id => new KmsKey(id, []))]);
    private readonly Dictionary<string, string> _classesByTier = bucket.ClassesByTier ?? [];

    public required ImportGate Gate { get; init; }

    public required AnonymousProbe Probe { get; init; }

    /// <summary>Called for each version whose retention is written, or would be in a dry run.</summary>
    public required Action<ObjectRecord> OnRetention { get; init; }

    /// <summary>Copies a version, and returns a message for each property that was not preserved.</summary>
    public async Task<List<string>> CopyAsync(VersionPlan plan, CancellationToken cancellationToken)
    {
        var parts = MultipartETagCheck.PartCountOf(plan.Source.ETag);
        var hasParts = parts > 0 ? await HasPartsAsync(plan.Source, parts, cancellationToken) : null;
        var losses =
            hasParts == true || plan.Source.Size > S3Limits.MaxPutBytes
                ? await CopyPartsAsync(plan, hasParts == true ? parts : null, cancellationToken)
                : await RetryAsync(retry => CopyWholeAsync(plan, retry, cancellationToken), cancellationToken);
        return hasParts == false
            ? [.. losses, "The part boundaries were dropped, because the part numbers have gaps."]
            : losses;
    }

    /// <summary>Compares an existing copy in the target with the source version, and updates the copy if they differ.</summary>
    /// <returns>The action taken, and a message for each property that is not preserved.</returns>
    public async Task<(ImportCount Result, List<string> Losses)> RefreshAsync(
        VersionPlan plan,
        bool isDryRun,
        CancellationToken cancellationToken
    )
    {
        var (request, losses) = await DescribeAsync(plan, cancellationToken);
        var stored = ImportMark.Parse(plan.Stored?.Mark);
        var wanted = ImportMark.Parse(request.Version.ImportMark)!;

        // A transition at the source changes only the class, which is no reason to copy the data again.
        if (
            stored is not null
            && StorageClassRules
                .Labels.Concat(StorageClassRules.Archives)
                .Concat(_classesByTier.Values)
                .Any(name => wanted.WithContent(request.Version with { StorageClass = name }).Content == stored.Content)
        )
        {
            wanted = wanted with { Content = stored.Content };
            request = request with { Version = request.Version with { ImportMark = wanted.ToString() } };
        }

        if (stored == wanted)
        {
            return (ImportCount.Present, losses);
        }

        // Copy the version again if its headers or encryption changed at the source. Also copy it again if its version ID is "null" and it
        // has no ImportMark (the record of what an import wrote). An earlier BleepStore release imported such versions without preserving
        // their headers or encryption.
        if (stored is null ? plan.Source.VersionId == ObjectRecord.NullVersion : stored.Content != wanted.Content)
        {
            await Gate.RequireSafeCopyAsync(plan, cancellationToken);
            return (ImportCount.Copied, isDryRun ? losses : await CopyAsync(plan, cancellationToken));
        }

        if (stored is not null && (stored.Tags, stored.Acl) != (wanted.Tags, wanted.Acl))
        {
            await Gate.RequireSafeChangeAsync(plan, cancellationToken);
        }

        if (!isDryRun)
        {
            losses.AddRange((await SendAsync(ImportProtocol.Update, request, cancellationToken)).Losses);
        }

        if (stored is not null && stored.Retention != wanted.Retention)
        {
            OnRetention(request.Version);
        }

        return (
            stored is null || stored == wanted with { Server = stored.Server }
                ? ImportCount.Present
                : ImportCount.Updated,
            losses
        );
    }

    /// <summary>Reads a version's properties without its data.</summary>
    public async Task<(VersionRequest Request, List<string> Losses)> DescribeAsync(
        VersionPlan plan,
        CancellationToken cancellationToken
    )
    {
        var headers = plan.Source.IsDeleteMarker
            ? null
            : await source.HeadAsync(plan.Source, partNumber: null, cancellationToken);
        return await DescribeAsync(plan, headers, cancellationToken);
    }

    public Task RemoveAsync(StoredVersion stored, CancellationToken cancellationToken) =>
        SendAsync(
            ImportProtocol.Remove,
            new VersionRequest(
                new ObjectRecord
                {
                    Key = stored.Key,
                    VersionId = stored.VersionId,
                    Order = stored.Order,
                    Acl = ImportedAcl.Private,
                }
            ),
            cancellationToken
        );

    private async Task<(VersionRequest Request, List<string> Losses)> DescribeAsync(
        VersionPlan plan,
        RemoteHeaders? headers,
        CancellationToken cancellationToken
    )
    {
        var version = await source.DescribeAsync(plan.Source, headers, trustsTagCount: true, cancellationToken);
        version = await source.WithKmsContextAsync(version, cancellationToken);
        await Gate.RequireKnownLockAsync(plan, version.Lock, cancellationToken);
        version = await Probe.AdjustAsync(plan.Source, version, cancellationToken);
        var losses = new List<string>();
        if (_classesByTier.TryGetValue(version.StorageClass, out var tierClass))
        {
            version = version with { StorageClass = tierClass };
        }
        else if (
            !StorageClassRules.Labels.Contains(version.StorageClass)
            && bucket.TierClasses?.Contains(version.StorageClass) != true
        )
        {
            losses.Add(
                $"The storage class {version.StorageClass} has no tier on this server, so the version is stored as STANDARD."
            );
            version = version with { StorageClass = "STANDARD" };
        }

        if (
            version.Encryption is { KeyId: { Length: > 0 } keyId } encryption
            && _kmsKeys.Find(keyId) is null
            && !ObjectKeys.IsManagedKey(keyId)
        )
        {
            plan.MissingKeyId = keyId;
            version = version with { Encryption = encryption with { KeyId = "" } };
        }

        // The server applies its own rules, but only this command knows what the source restricts.
        if (bucket.IsRestricted)
        {
            var scope = new AccessScope(ImportedAcl.CreateBucket(target.Name), IgnoresPublicAcls: false)
            {
                LacksSourceLimits = true,
            };
            var (acl, changes) = AclAdapter.Adapt(version.Acl, scope, unknown: []);
            losses.AddRange(changes.Select(change => change.Message));
            version = version with { Acl = acl };
        }

        if (headers?["x-amz-missing-meta"] is not null)
        {
            losses.Add("Some user metadata was dropped, because the source cannot send it in HTTP headers.");
        }

        if (headers?[EncryptionHeaders.Algorithm] == "aws:kms:dsse")
        {
            losses.Add("Dual-layer encryption is not supported, so the version is encrypted with SSE-KMS.");
        }

        version = version with
        {
            Order = plan.Order,
            ImportMark = origin.WithContent(version).WithAttributes(version, "").ToString(),
        };
        plan.Original = version;
        return (new VersionRequest(version, plan.Stored?.Order, plan.IsCurrent, bucket.HasLocalEncryption), losses);
    }

    private async Task<List<string>> CopyWholeAsync(
        VersionPlan plan,
        TransferRetry retry,
        CancellationToken cancellationToken
    )
    {
        var (body, headers) = plan.Source.IsDeleteMarker
            ? default
            : await DownloadAsync(plan.Source, partNumber: null, range: null, cancellationToken);
        await using (body)
        {
            var (request, losses) = await SourceException.WrapAsync(DescribeOpenAsync, cancellationToken);
            request =
                request.Version.Checksum?.Type == (int)ChecksumType.Composite
                    ? WithoutChecksum(request, losses)
                    : request;
            using var check = request.Version is { Checksum: null, Encryption: null }
                ? new MultipartETagCheck(plan.Source.ETag, plan.Source.Size)
                : null;
            var stored = body is null
                ? await target.SendAsync(ImportProtocol.Add, request, content: null, cancellationToken)
                : await RelayAsync(
                    ImportProtocol.Add,
                    request,
                    body,
                    plan.Source.Size,
                    retry,
                    check,
                    cancellationToken
                );
            if (stored.IsUnverified && check?.Matches() != true)
            {
                onUnverified(request.Version);
            }

            OnRetention(request.Version);
            return [.. losses, .. stored.Losses];
        }

        async Task<(VersionRequest Request, List<string> Losses)> DescribeOpenAsync()
        {
            var open = plan.Source.Size > ThrottleHandler.BufferedBytes ? body as ResumableDownload : null;
            using var scope = RequestScope.BeginBesideDownload(open is null ? null : open.Disconnect);
            var described = await DescribeAsync(plan, headers, cancellationToken);
            await Gate.RequireSafeCopyAsync(plan, cancellationToken);
            return described;
        }
    }

    /// <summary>
    /// Copies an object as a multipart upload. It uses the source's part boundaries, or fixed-size byte ranges if
    /// <paramref name="parts"/> is null.
    /// </summary>
    private async Task<List<string>> CopyPartsAsync(VersionPlan plan, int? parts, CancellationToken cancellationToken)
    {
        var (request, losses) = await DescribeAsync(plan, cancellationToken);
        await Gate.RequireSafeCopyAsync(plan, cancellationToken);
        if (
            request.Version.Checksum is { } checksum
            && (
                checksum.Type == (int)ChecksumType.Composite
                    ? parts is null
                    : !((ChecksumAlgorithm)checksum.Algorithm).Info().CanBeFullObject
            )
        )
        {
            request = WithoutChecksum(request, losses);
        }

        request = request with
        {
            UploadId = (await SendAsync(ImportProtocol.StartUpload, request, cancellationToken)).UploadId,
        };
        try
        {
            var count = parts ?? (int)((plan.Source.Size + RangeBytes - 1) / RangeBytes);
            var options = new ParallelOptions
            {
                MaxDegreeOfParallelism = ParallelParts,
                CancellationToken = cancellationToken,
            };
            await Parallel.ForAsync(1, count + 1, options, async (number, token) =>
                await RetryAsync(retry => CopyPartAsync(number, retry, token), token)
            );
            var stored = await SendAsync(
                ImportProtocol.Add,
                request with
                {
                    HasSourceParts = parts is not null,
                },
                cancellationToken
            );
            if (stored.IsUnverified)
            {
                onUnverified(request.Version);
            }

            OnRetention(request.Version);
            return [.. losses, .. stored.Losses];
        }
        catch (Exception e) when (RemoteFailures.IsFailure(e, cancellationToken))
        {
            await AbortAsync(request, cancellationToken);
            throw;
        }

        async Task<VersionResponse> CopyPartAsync(int number, TransferRetry retry, CancellationToken token)
        {
            var start = (number - 1) * RangeBytes;
            var range = parts is null
                ? string.Create(
                    CultureInfo.InvariantCulture,
                    $"bytes={start}-{Math.Min(start + RangeBytes, plan.Source.Size) - 1}"
                )
                : null;
            var (body, headers) = await DownloadAsync(plan.Source, parts is null ? null : number, range, token);
            await using (body)
            {
                var size = headers.Number("Content-Length")
                    ?? throw new InvalidDataException("The source did not state the length of a part.");
                var part = request with { PartNumber = number };
                return await RelayAsync(ImportProtocol.AddPart, part, body, size, retry, check: null, token);
            }
        }
    }

    /// <summary>
    /// Returns true if the object's parts at the source are numbered 1 to <paramref name="parts"/> without gaps. Returns null if the source
    /// cannot read an object by part number.
    /// </summary>
    private async Task<bool?> HasPartsAsync(RemoteVersion version, int parts, CancellationToken cancellationToken)
    {
        try
        {
            // Some sources do not count parts by position. To detect a gap in an object with N parts, request part N. If there is a gap, part N
            // is either missing or not the last part of the object.
            var headers = await source.HeadAsync(version, parts, cancellationToken);
            var end = string.Create(CultureInfo.InvariantCulture, $"-{version.Size - 1}/{version.Size}");
            return headers.Number("x-amz-mp-parts-count") == parts
                ? headers["Content-Range"]?.EndsWith(end, StringComparison.Ordinal) != false
                : null;
        }
        catch (S3CallException e) when (e.IsUnsupported || (int)e.Status is 400 or 416)
        {
            return (int)e.Status == 416 ? false : null;
        }
    }

    private async Task AbortAsync(VersionRequest request, CancellationToken cancellationToken)
    {
        try
        {
            await target.SendAsync(ImportProtocol.AbortUpload, request, content: null, cancellationToken);
        }
        catch (Exception e) when (RemoteFailures.IsFailure(e, cancellationToken))
        {
            // Ignore the failure. The next attempt to copy the version aborts the leftover upload.
        }
    }

    private Task<(Stream Body, RemoteHeaders Headers)> DownloadAsync(
        RemoteVersion version,
        int? partNumber,
        string? range,
        CancellationToken cancellationToken
    ) =>
        SourceException.WrapAsync(
            () => source.DownloadAsync(version, partNumber, range, cancellationToken),
            cancellationToken
        );

    // Only a failure of the target starts a copy again.
    private Task<T> RetryAsync<T>(Func<TransferRetry, Task<T>> copy, CancellationToken cancellationToken) =>
        target.Line.Policy.RunAsync(copy, RemoteFailures.Classify, cancellationToken);

    private async Task<VersionResponse> RelayAsync(
        string action,
        VersionRequest request,
        Stream body,
        long size,
        TransferRetry retry,
        MultipartETagCheck? check,
        CancellationToken cancellationToken
    )
    {
        using var stall = target.Line.StartStallTimer(cancellationToken);
        using var content = new RelayContent(body, size, stall, retry, check);
        await content.PrepareAsync();
        return await target.SendAsync(action, request, content, stall.Token);
    }

    private Task<VersionResponse> SendAsync(
        string action,
        VersionRequest request,
        CancellationToken cancellationToken
    ) =>
        target.Line.RunAsync(
            () => target.SendAsync(action, request, content: null, cancellationToken),
            cancellationToken
        );

    private static VersionRequest WithoutChecksum(VersionRequest request, List<string> losses)
    {
        losses.Add("The checksum was dropped, because it cannot be computed from the parts that the source serves.");
        return request with { Version = request.Version with { Checksum = null } };
    }
}
