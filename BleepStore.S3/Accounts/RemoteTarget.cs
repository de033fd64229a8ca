using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text.Json.Serialization;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Rules.Replication;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Accounts;

/// <summary>Another server to which buckets may replicate. This is the stored format and the admin API's, so names never change.</summary>
/// <param name="Url">The server's S3 endpoint. Requests use path-style addressing.</param>
/// <param name="Accounts">The IDs or numbers of the accounts whose buckets may use the target, or <c>*</c> for all.</param>
internal sealed record RemoteTarget(string Name, string Url, string AccessKey, string[] Accounts)
{
    public const string AutoProtocol = "auto";
    public const string BleepStoreProtocol = "bleepstore";
    public const string S3Protocol = "s3";
    public const string DefaultRegion = "us-east-1";
    public const int DefaultRecheckSeconds = 60;

    private const int MaxRecheckSeconds = 86_400;

    public required string Region { get; init; }

    /// <summary>The only bucket on the target that rules may name, or null for any.</summary>
    public string? Bucket { get; init; }

    public required string Protocol { get; init; }

    /// <summary>Whether a bucket without versioning is accepted. It then gets only the current objects.</summary>
    public bool AllowUnversioned { get; init; }

    /// <summary>Whether encrypted versions are sent to a server that cannot encrypt them.</summary>
    public bool AllowUnencrypted { get; init; }

    /// <summary>Whether locked versions are sent to a bucket without Object Lock.</summary>
    public bool AllowUnlocked { get; init; }

    /// <summary>How long a request with an unknown outcome may still take effect.</summary>
    public required int RecheckSeconds { get; init; }

    /// <summary>The CA certificates to trust instead of the system's, in PEM format.</summary>
    public string? CaCertificate { get; init; }

    /// <summary>Returns whether an account may replicate to a bucket on this target.</summary>
    public bool Admits(string accountId, string bucket) =>
        (Bucket is null || Bucket == bucket) && AccountNames.Resolved.Admits(Accounts, accountId);

    /// <summary>Returns why the definition is invalid, or null.</summary>
    public string? FindProblem()
    {
        if (!ReplicaArn.IsTargetName(Name))
        {
            return "The target's name must have 1 to 64 lowercase letters, digits and hyphens.";
        }

        if (
            !Uri.TryCreate(Url, UriKind.Absolute, out var url)
            || LogText.HasControls(Url)
            || url is not { Scheme: "http" or "https", UserInfo: "", Query: "", Fragment: "", AbsolutePath: "/" }
        )
        {
            return "The URL must have the form https://HOST[:PORT], without credentials or a bucket.";
        }

        if (AccessKey.Length is 0 or > 256 || AccessKey.Any(c => c is <= ' ' or > '~' or '/' or ','))
        {
            return "The access key is empty or has invalid characters.";
        }

        if (Region.Length is 0 or > 64 || !Region.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '_'))
        {
            return "The region is invalid.";
        }

        if (Accounts.Length == 0 || Accounts.Any(string.IsNullOrEmpty))
        {
            return "Name at least one account, or * for all.";
        }

        if (Bucket is not null && !BucketName.CouldExist(Bucket))
        {
            return "The bucket name is invalid.";
        }

        if (Protocol is not (AutoProtocol or BleepStoreProtocol or S3Protocol))
        {
            return "The protocol must be auto, bleepstore or s3.";
        }

        if (RecheckSeconds is < 1 or > MaxRecheckSeconds)
        {
            return "The recheck interval must be from 1 second to 1 day.";
        }

        if (CaCertificate is not null && ReadCaCertificates().Count == 0)
        {
            return "The CA certificate must be in PEM format.";
        }

        return null;
    }

    /// <summary>Returns an error if the target has a CA certificate but no TLS. A stored target may be like that, and keeps working.</summary>
    public string? FindUnusedCertificate() =>
        CaCertificate is not null && Url.StartsWith("http://", StringComparison.OrdinalIgnoreCase)
            ? "The CA certificate has no effect, because the URL uses http://. Use an https:// URL, or omit the certificate."
            : null;

    /// <summary>Parses <see cref="CaCertificate"/>. The result is empty if the text is malformed.</summary>
    public X509Certificate2Collection ReadCaCertificates()
    {
        try
        {
            var certificates = new X509Certificate2Collection();
            certificates.ImportFromPem(CaCertificate);
            return certificates;
        }
        catch (CryptographicException)
        {
            return [];
        }
    }
}

/// <summary>A remote target with its encrypted secret key.</summary>
/// <param name="StoreKeyId">The store key that encrypts the secret.</param>
internal sealed record StoredTarget(RemoteTarget Target, string StoreKeyId, byte[] WrappedSecret);

/// <summary>Source-generated JSON metadata for <see cref="StoredTarget"/>.</summary>
[JsonSourceGenerationOptions(PropertyNamingPolicy = JsonKnownNamingPolicy.SnakeCaseLower)]
[JsonSerializable(typeof(StoredTarget))]
internal sealed partial class TargetJson : JsonSerializerContext;
