using System.Buffers.Text;
using System.Collections.Immutable;
using System.Text;
using BleepStore.Common;
using BleepStore.Metadata;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.QueryApi.Iam;

/// <summary>Paginates IAM list responses.</summary>
internal sealed class IamPaginator(IMetadataStore metadata)
{
    // As in AWS, a truncated page can have fewer than MaxItems entries.
    private const long MaxPageBytes = 2 << 20;

    /// <summary>Reads one page of the account's IAM entities that are of the given kind and match the predicate.</summary>
    public async ValueTask<(ImmutableArray<IdentityRecord> Items, string? NextMarker)> ListAsync(
        QueryRequest request,
        IdentityKind kind,
        Func<IdentityRecord, bool> predicate,
        CancellationToken cancellationToken
    )
    {
        var limit = request.MaxItems;
        var after = FindMarker(request);
        var items = ImmutableArray.CreateBuilder<IdentityRecord>();
        var bytes = 0L;
        await foreach (
            var row in metadata
                .EnumerateIdentitiesAsync(request.AccountId, kind, after, cancellationToken)
                .Where(predicate)
        )
        {
            if (items.Count == limit || bytes >= MaxPageBytes)
            {
                return (items.ToImmutable(), EncodeMarker(items[^1].Name));
            }

            items.Add(row);
            bytes += RecordSizes.Of(row);
        }

        return (items.ToImmutable(), null);
    }

    /// <summary>Returns one page of an in-memory collection, sorted by name.</summary>
    public static (ImmutableArray<T> Items, string? NextMarker) Page<T>(
        QueryRequest request,
        IEnumerable<T> all,
        Func<T, string> nameOf
    )
    {
        var limit = request.MaxItems;
        var after = FindMarker(request);
        var rest = all.OrderBy(nameOf, StringComparer.Ordinal)
            .Where(item => after is null || string.CompareOrdinal(nameOf(item), after) > 0)
            .Take(limit + 1)
            .ToImmutableArray();
        return rest.Length > limit ? (rest[..limit], EncodeMarker(nameOf(rest[limit - 1]))) : (rest, null);
    }

    private static string EncodeMarker(string name) => Base64Url.EncodeToString(Encoding.UTF8.GetBytes(name));

    private static string? FindMarker(QueryRequest request)
    {
        if (request.Find("Marker") is not { } marker)
        {
            return null;
        }

        try
        {
            return StrictText.Utf8.GetString(Base64Url.DecodeFromChars(marker));
        }
        catch (Exception e) when (e is FormatException or DecoderFallbackException)
        {
            throw new QueryException(QueryErrors.ValidationError.WithMessage("Invalid Marker."), e);
        }
    }
}
