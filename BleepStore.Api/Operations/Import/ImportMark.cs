using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using BleepStore.Metadata.Records;

namespace BleepStore.Api.Operations.Import;

/// <summary>
/// Short digests of the values that an import last wrote to a version. A later import run compares the digests with the source to detect
/// changes made there. It also compares them with the stored version to detect changes made on this server. The format is persisted.
/// </summary>
/// <param name="Bucket">The source bucket's name.</param>
/// <param name="Server">The source server's address.</param>
/// <param name="Content">The properties that S3 cannot change without rewriting the version.</param>
internal sealed record ImportMark(string Bucket, string Server, string Content, string Tags, string Retention, string Hold, string Acl)
{
    private const int DigestBytes = 6;

    /// <summary>Parses a stored mark. Returns null for a version that was written locally.</summary>
    public static ImportMark? Parse(string? text)
        => text?.Split('.') is [var bucket, var server, var content, var tags, var retention, var hold, var acl]
            ? new ImportMark(bucket, server, content, tags, retention, hold, acl)
            : null;

    /// <summary>Creates a mark that identifies only the source.</summary>
    public static ImportMark ForSource(string server, string bucket) => new(Digest(bucket), Digest(server), "", "", "", "", "");

    /// <summary>Hashes a sequence of values. An empty sequence has an empty digest.</summary>
    public static string Digest(params IEnumerable<string?> values)
    {
        var text = new StringBuilder();
        foreach (var value in values)
        {
            text.Append(CultureInfo.InvariantCulture, $"{value?.Length}:{value}");
        }

        return text.Length == 0 ? "" : Convert.ToBase64String(SHA256.HashData(Encoding.UTF8.GetBytes(text.ToString())), 0, DigestBytes);
    }

    /// <summary>Returns a copy that describes the version's headers, storage class and encryption.</summary>
    public ImportMark WithContent(ObjectRecord version)
    {
        var headers = version.Headers;
        return this with
        {
            Content = Digest(
            [
                headers.ContentType, headers.ContentEncoding, headers.ContentLanguage, headers.ContentDisposition, headers.CacheControl, headers.Expires,
                version.WebsiteRedirect, version.StorageClass, ((int?)version.Encryption?.Mode)?.ToString(CultureInfo.InvariantCulture), version.Encryption?.KeyId,
                .. Flatten(version.UserMetadata),
            ]),
        };
    }

    /// <summary>Returns a copy that describes the version's tags, lock and ACL.</summary>
    /// <param name="ownerId">The ID by which the version's ACL refers to the bucket owner.</param>
    public ImportMark WithAttributes(ObjectRecord version, string ownerId) => this with
    {
        Tags = Digest(Flatten(version.Tags)),
        Retention = version.Lock.Mode == RetentionMode.None
            ? ""
            : Digest(string.Create(CultureInfo.InvariantCulture, $"{(int)version.Lock.Mode} {version.Lock.RetainUntil.UtcTicks}")),
        Hold = version.Lock.LegalHold switch { LegalHold.On => "on", LegalHold.Off => "off", _ => "" },
        Acl = ImportedAcl.Format(version.Acl, ownerId) is { } acl ? Digest(acl) : "",
    };

    public override string ToString() => string.Join('.', Bucket, Server, Content, Tags, Retention, Hold, Acl);

    private static IEnumerable<string> Flatten(IEnumerable<KeyValuePair<string, string>> pairs)
        => pairs.OrderBy(pair => pair.Key, StringComparer.Ordinal).SelectMany(pair => new[] { pair.Key, pair.Value });
}
