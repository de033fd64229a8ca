using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using BleepStore.Metadata.Records;

namespace BleepStore.S3.Operations.Import;

/// <summary>
/// Short digests of the values that <c>bleepstore import</c> last wrote to an object version. A later import compares the digests with the
/// version on the source server to detect changes made there. It also compares them with the stored version to detect changes made on this
/// server. The mark is stored with the version, in the format of <see cref="ToString"/>.
/// </summary>
/// <param name="Bucket">A digest of the source bucket's name.</param>
/// <param name="Server">A digest of the source server's address.</param>
/// <param name="Content">A digest of the properties that can change only if the version is rewritten, such as its headers.</param>
internal sealed record ImportMark(
    string Bucket,
    string Server,
    string Content,
    string Tags,
    string Retention,
    string Hold,
    string Acl
)
{
    private const int DigestBytes = 6;

    /// <summary>True if the version had a legal hold at its source.</summary>
    public bool HasHold => Hold == FormatHold(LegalHold.On);

    /// <summary>Parses a stored mark. Returns null for a version that was not imported.</summary>
    public static ImportMark? Parse(string? text) =>
        text?.Split('.') is [var bucket, var server, var content, var tags, var retention, var hold, var acl]
            ? new ImportMark(bucket, server, content, tags, retention, hold, acl)
            : null;

    /// <summary>Creates a mark that identifies only the source.</summary>
    public static ImportMark ForSource(string server, string bucket) =>
        new(Digest(bucket), Digest(server), "", "", "", "", "");

    /// <summary>Hashes a sequence of values. An empty sequence has an empty digest.</summary>
    public static string Digest(params IEnumerable<string?> values)
    {
        var text = new StringBuilder();
        foreach (var value in values)
        {
            text.Append(CultureInfo.InvariantCulture, $"{value?.Length}:{value}");
        }

        return text.Length == 0
            ? ""
            : Convert.ToBase64String(SHA256.HashData(Encoding.UTF8.GetBytes(text.ToString())), 0, DigestBytes);
    }

    /// <summary>Returns a copy of this mark with a new digest of the version's headers, storage class and encryption.</summary>
    public ImportMark WithContent(ObjectRecord version)
    {
        var headers = version.Headers;
        return this with
        {
            Content = Digest([
                headers.ContentType,
                headers.ContentEncoding,
                headers.ContentLanguage,
                headers.ContentDisposition,
                headers.CacheControl,
                headers.Expires,
                version.WebsiteRedirect,
                version.StorageClass,
                ((int?)version.Encryption?.Mode)?.ToString(CultureInfo.InvariantCulture),
                version.Encryption?.KeyId,
                .. Flatten(version.UserMetadata),
            ]),
        };
    }

    /// <summary>Returns a copy of this mark that records the version's tags, retention, legal hold and ACL.</summary>
    /// <param name="ownerId">The bucket owner's ID, as it appears in the version's ACL.</param>
    public ImportMark WithAttributes(ObjectRecord version, string ownerId) =>
        this with
        {
            Tags = Digest(Flatten(version.Tags)),
            Retention =
                version.Lock.Mode == RetentionMode.None
                    ? ""
                    : Digest(
                        string.Create(
                            CultureInfo.InvariantCulture,
                            $"{(int)version.Lock.Mode} {version.Lock.RetainUntil.UtcTicks}"
                        )
                    ),
            Hold = FormatHold(version.Lock.LegalHold),
            Acl = ImportedAcl.Format(version.Acl, ownerId) is { } acl ? Digest(acl) : "",
        };

    public ImportMark WithHold(LegalHold hold) => this with { Hold = FormatHold(hold) };

    public override string ToString() => string.Join('.', Bucket, Server, Content, Tags, Retention, Hold, Acl);

    private static string FormatHold(LegalHold hold) =>
        hold switch
        {
            LegalHold.On => "on",
            LegalHold.Off => "off",
            _ => "",
        };

    private static IEnumerable<string> Flatten(IEnumerable<KeyValuePair<string, string>> pairs) =>
        pairs.OrderBy(pair => pair.Key, StringComparer.Ordinal).SelectMany(pair => new[] { pair.Key, pair.Value });
}
