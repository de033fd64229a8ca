using System.Collections.Immutable;
using BleepStore.Metadata.Records;

namespace BleepStore.Metadata.Listing;

/// <summary>The parameters for one page of an object listing.</summary>
/// <param name="Prefix">The key prefix to filter by. May be empty.</param>
/// <param name="Delimiter">The delimiter used to group keys into common prefixes, or empty for none.</param>
/// <param name="After">The key to start after. If it is within a common prefix, that entire prefix is skipped.</param>
/// <param name="Limit">The maximum combined number of objects and common prefixes. 0 returns an empty, untruncated page.</param>
internal sealed record ListQuery(string Prefix, string Delimiter, string? After, int Limit);

/// <summary>One page of a listing, in UTF-8 byte order.</summary>
/// <param name="Objects">Objects in order.</param>
/// <param name="CommonPrefixes">Common prefixes in order.</param>
/// <param name="NextAfter">The last key or common prefix if the page is truncated; otherwise null.</param>
internal sealed record ObjectPage(
    ImmutableArray<ObjectRecord> Objects,
    ImmutableArray<string> CommonPrefixes,
    string? NextAfter
);

/// <summary>The parameters for one page of a multipart upload listing.</summary>
/// <param name="Prefix">The key prefix to filter by. May be empty.</param>
/// <param name="Delimiter">The delimiter used to group keys into common prefixes, or empty for none.</param>
/// <param name="KeyMarker">The key to start after.</param>
/// <param name="UploadIdMarker">If set, also lists the uploads of <paramref name="KeyMarker"/> that have a greater upload id.</param>
/// <param name="Limit">The maximum combined number of uploads and common prefixes.</param>
internal sealed record UploadListQuery(
    string Prefix,
    string Delimiter,
    string? KeyMarker,
    string? UploadIdMarker,
    int Limit
);

/// <summary>One page of open uploads.</summary>
/// <param name="Uploads">Uploads by key, then upload id.</param>
/// <param name="CommonPrefixes">Common prefixes in order.</param>
/// <param name="IsTruncated">True when more follow.</param>
/// <param name="NextKeyMarker">The last key or common prefix if the page is truncated; otherwise null.</param>
/// <param name="NextUploadIdMarker">The last upload id if the page is truncated and ends with an upload.</param>
internal sealed record UploadPage(
    ImmutableArray<UploadRecord> Uploads,
    ImmutableArray<string> CommonPrefixes,
    bool IsTruncated,
    string? NextKeyMarker,
    string? NextUploadIdMarker
);

/// <summary>The parameters for one page of a version listing.</summary>
/// <param name="Prefix">The key prefix to filter by. May be empty.</param>
/// <param name="Delimiter">The delimiter used to group keys into common prefixes, or empty for none.</param>
/// <param name="KeyMarker">The key to start after.</param>
/// <param name="VersionIdMarker">
/// If set, also lists the versions of <paramref name="KeyMarker"/> that are older than the version with this id. This works even if that
/// version has been deleted. If the position of that version cannot be determined, the listing restarts at the key's newest version.
/// </param>
/// <param name="Limit">The maximum combined number of versions, delete markers and common prefixes.</param>
internal sealed record VersionListQuery(
    string Prefix,
    string Delimiter,
    string? KeyMarker,
    string? VersionIdMarker,
    int Limit
);

/// <summary>An entry in a version listing.</summary>
/// <param name="Version">The version or delete marker.</param>
/// <param name="IsLatest">Whether this is the key's newest version.</param>
internal readonly record struct ListedVersion(ObjectRecord Version, bool IsLatest);

/// <summary>One page of versions and delete markers.</summary>
/// <param name="Versions">By key, and newest first within a key.</param>
/// <param name="CommonPrefixes">Common prefixes in order.</param>
/// <param name="IsTruncated">True when more follow.</param>
/// <param name="NextKeyMarker">The last key or common prefix if the page is truncated; otherwise null.</param>
/// <param name="NextVersionIdMarker">The last version id if the page is truncated and ends with a version.</param>
internal sealed record VersionPage(
    ImmutableArray<ListedVersion> Versions,
    ImmutableArray<string> CommonPrefixes,
    bool IsTruncated,
    string? NextKeyMarker,
    string? NextVersionIdMarker
);
