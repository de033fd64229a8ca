using System.Globalization;
using System.Net;
using System.Runtime.CompilerServices;
using System.Xml.Linq;
using BleepStore.Metadata.Records;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Transfer.Remote;

/// <summary>A version or delete marker in an S3 listing.</summary>
internal sealed record RemoteVersion(
    string Key,
    string VersionId,
    bool IsDeleteMarker,
    long Size,
    string ETag,
    DateTimeOffset LastModified,
    bool IsLatest
)
{
    /// <summary>Returns a record with what the listing shows.</summary>
    public ObjectRecord ToRecord() =>
        new()
        {
            Key = Key,
            VersionId = VersionId,
            IsDeleteMarker = IsDeleteMarker,
            Size = IsDeleteMarker ? 0 : Size,
            ETag = ETagOfObject,
            LastModified = LastModified,
            Acl = ImportedAcl.Private,
        };

    private string ETagOfObject => IsDeleteMarker ? "" : ETag;
}

/// <summary>Lists the versions of a bucket on any S3 server, one page at a time.</summary>
/// <param name="isVersioned">Null if the bucket's versioning state is unknown.</param>
internal sealed class RemoteListing(S3Endpoint endpoint, string bucket, bool? isVersioned)
{
    public const int PageSize = 1000;

    private const int MaxHeldGenerations = 10 * PageSize;

    private bool _lacksVersions;
    private bool _hasGenerations;
    private bool _pagesByGeneration;

    /// <summary>
    /// Whether to accept the version listing of Google Cloud Storage. The header that asks for S3's format cannot be combined with
    /// <c>x-amz-</c> headers.
    /// </summary>
    public bool ReadsGenerations { get; init; }

    /// <summary>Whether the listing contains version IDs. The value is final once the first page has been read.</summary>
    public bool HasVersions => !IsUnversioned && !_lacksVersions;

    /// <summary>Whether the server stated that the bucket has never had versioning.</summary>
    public bool IsUnversioned => isVersioned == false;

    /// <summary>Lists versions and delete markers. Entries with the same key are adjacent, newest first.</summary>
    public async IAsyncEnumerable<RemoteVersion> ListAsync(
        string prefix,
        int pageSize,
        [EnumeratorCancellation] CancellationToken cancellationToken
    )
    {
        List<RemoteVersion> held = [];
        for ((string?, string?)? position = (null, null); position is { } current; )
        {
            (var versions, position) = await ReadPageAsync(prefix, current, pageSize, cancellationToken);
            if (position == current)
            {
                throw new InvalidDataException("The listing does not advance to its next page.");
            }

            if (_hasGenerations)
            {
                // The newest generations of the page's last key may be on the next page.
                versions.InsertRange(0, held);
                held =
                    position is null || versions.Count is 0 or > MaxHeldGenerations
                        ? []
                        : versions.FindAll(version => version.Key == versions[^1].Key);
                versions =
                [
                    .. versions
                        .Except(held)
                        .GroupBy(version => version.Key, StringComparer.Ordinal)
                        .SelectMany(ToHistory),
                ];
            }

            foreach (var version in versions)
            {
                yield return version;
            }
        }
    }

    // Generations are listed oldest first. A deleted object has no marker, only no live generation.
    private static IEnumerable<RemoteVersion> ToHistory(IEnumerable<RemoteVersion> generations)
    {
        var history = generations
            .OrderByDescending(version => version.IsLatest)
            .ThenByDescending(version => version.LastModified)
            .ToList();
        var marker = history[0] with { VersionId = ObjectRecord.NullVersion, IsDeleteMarker = true, IsLatest = true };
        return history[0].IsLatest ? history : history.Prepend(marker);
    }

    private async Task<(List<RemoteVersion> Versions, (string?, string?)? Next)> ReadPageAsync(
        string prefix,
        (string? Key, string? Id) position,
        int pageSize,
        CancellationToken cancellationToken
    )
    {
        var page = await RequestAsync(prefix, position, pageSize, cancellationToken);
        var isEncoded = page.Text("EncodingType") == "url";
        var entries = page.Elements()
            .Where(element => element.Name.LocalName is "Version" or "DeleteMarker" or "Contents");
        var versions = entries
            .Select(element => new RemoteVersion(
                Decode(element.Text("Key"))
                    ?? throw new InvalidDataException("The listing has an entry without a key."),
                (element.Text("VersionId") ?? element.Text("Generation")) is { Length: > 0 } id
                    ? id
                    : ObjectRecord.NullVersion,
                element.Name == "DeleteMarker",
                long.Parse(element.Text("Size") ?? "0", CultureInfo.InvariantCulture),
                element.Text("ETag")?.Trim('"') ?? "",
                Timestamp.Parse(element.Text("LastModified"))
                    ?? throw new FormatException($"LastModified must be {Timestamp.Description}."),
                element.Text("IsLatest") != "false"
            ))
            .ToList();
        var last = versions.LastOrDefault();
        _pagesByGeneration |= page.Text("NextGenerationMarker") is not null;
        var next = FindNextPage();

        // Some servers list delete markers separately from versions, or do not sort the keys within a directory. Regroup such a page by
        // key, newest version first.
        if (
            versions
                .Zip(versions.Skip(1))
                .Any(pair =>
                    KeyOrder.Compare(pair.First.Key, pair.Second.Key) is var order
                    && (order > 0 || (order == 0 && pair.Second.IsLatest))
                )
        )
        {
            versions =
            [
                .. versions
                    .GroupBy(version => version.Key, StringComparer.Ordinal)
                    .SelectMany(history =>
                        history
                            .OrderByDescending(version => version.IsLatest)
                            .ThenByDescending(version => version.LastModified)
                    ),
            ];
        }

        return (versions, next);

        string? Decode(string? text) =>
            string.IsNullOrEmpty(text) ? null
            : isEncoded ? WebUtility.UrlDecode(text)
            : text;

        (string?, string?)? FindNextPage()
        {
            if (page.Text("IsTruncated") != "true")
            {
                return null;
            }

            if (_pagesByGeneration)
            {
                return (Decode(page.Text("NextMarker")) ?? last?.Key, page.Text("NextGenerationMarker"));
            }

            if (HasVersions)
            {
                var versionId = page.Text("NextVersionIdMarker") is { Length: > 0 } marker ? marker : null;
                return (Decode(page.Text("NextKeyMarker")) ?? last?.Key, versionId);
            }

            return page.Text("NextContinuationToken") is { Length: > 0 } token ? (null, token) : (last?.Key, null);
        }
    }

    private async Task<XElement> RequestAsync(
        string prefix,
        (string? Key, string? Id) position,
        int pageSize,
        CancellationToken cancellationToken
    )
    {
        (string, string?)[] common =
        [
            ("prefix", prefix),
            ("encoding-type", "url"),
            ("max-keys", pageSize.ToString(CultureInfo.InvariantCulture)),
        ];
        if (HasVersions)
        {
            var mayFallBack = isVersioned is null && position == default;
            try
            {
                var (keyMarker, idMarker) = _pagesByGeneration
                    ? ("marker", "generation-marker")
                    : ("key-marker", "version-id-marker");
                var page = await SendAsync([
                    ("versions", ""),
                    (keyMarker, position.Key),
                    (idMarker, position.Id),
                    .. common,
                ]);
                _hasGenerations =
                    ReadsGenerations && page.Name.LocalName == "ListBucketResult" && page.Element("Contents") is null;
                if (_hasGenerations || page.Name.LocalName is "ListVersionsResult" or "ListObjectVersionsResult")
                {
                    return page;
                }
            }
            catch (S3CallException e) when (mayFallBack && e.IsUnsupported)
            {
                // The server does not support ListObjectVersions, so fall back to listing current objects.
            }

            _lacksVersions = mayFallBack
                ? true
                : throw new InvalidDataException("The server does not list the bucket's versions.");
        }

        var objects = await SendAsync([
            ("list-type", "2"),
            ("start-after", position.Key),
            ("continuation-token", position.Id),
            .. common,
        ]);
        return objects.Name.LocalName.StartsWith("ListBucket", StringComparison.Ordinal)
            ? objects
            : throw new InvalidDataException("The response is not an S3 listing.");

        async Task<XElement> SendAsync((string, string?)[] query) =>
            S3Documents.Parse(
                await endpoint.Line.RunAsync(
                    () => endpoint.ReadAsync(new S3Call(HttpMethod.Get, bucket, null, query), cancellationToken),
                    cancellationToken
                )
            );
    }
}
