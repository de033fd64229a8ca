using System.Collections.Immutable;
using BleepStore.Common;
using BleepStore.Configuration.Declarations;
using BleepStore.Configuration.Reading;
using BleepStore.Events.Delivery;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Configuration.Sections;

/// <summary>Selects whether the server behaves like AWS or like MinIO in cases where the two differ.</summary>
internal enum Compatibility
{
    Aws,
    Minio,
}

/// <summary>The values of <c>server.public_acls</c>.</summary>
internal enum PublicAclSetting
{
    Auto,
    Ignore,
    Honor,
}

/// <summary>The <c>server</c> section: listeners and request handling.</summary>
internal sealed record ServerOptions
{
    private const string DefaultRegion = "us-east-1";

    // Selects the default region and its lenient checks, although a source of lower precedence names a region.
    private const string AnyRegion = "*";

    /// <summary>An IP address, <c>localhost</c>, <c>*</c> or a local host name.</summary>
    public required string Host { get; init; }

    /// <summary>0 for any free port.</summary>
    public required int Port { get; init; }

    public required string Region { get; init; }

    /// <summary>True if the operator has named the region, so that requests must be signed for it.</summary>
    public bool IsRegionStrict { get; init; }

    public Compatibility Compatibility { get; init; }

    public PublicAclSetting PublicAcls { get; init; }

    /// <summary>Base domains for virtual-hosted-style requests.</summary>
    public required ImmutableArray<string> Domains { get; init; }

    /// <summary>Base domains for website endpoints.</summary>
    public required ImmutableArray<string> WebsiteDomains { get; init; }

    /// <summary>Origins allowed on buckets that have no CORS configuration.</summary>
    public required ImmutableArray<string> CorsDefaultOrigins { get; init; }

    /// <summary>True if a source names <see cref="CorsDefaultOrigins"/>, even without entries.</summary>
    public bool HasCorsDefaultOrigins { get; init; }

    /// <summary>Addresses and CIDR ranges of proxies whose forwarding headers are trusted.</summary>
    public ImmutableArray<string> TrustedProxies { get; init; } = [];

    public required string AdminHost { get; init; }

    /// <summary>0 for any free port; null for no admin listener.</summary>
    public required int? AdminPort { get; init; }

    /// <summary>Bearer token for the admin API and metrics; null for none.</summary>
    public required string? AdminToken { get; init; }

    /// <summary>The admin token that a running server accepts, which follows its file. Empty if there is none.</summary>
    public required RotatingSecret AcceptedToken { get; init; }

    /// <summary>The maximum size of a single PUT or part, in bytes.</summary>
    public required long MaxObjectSize { get; init; }

    /// <summary>PEM file with the certificate and its chain; null for plain HTTP.</summary>
    public required string? TlsCertificate { get; init; }

    /// <summary>PEM file with the certificate's private key.</summary>
    public required string? TlsKey { get; init; }

    /// <summary>The PEM text of a certificate and its key, which an embedded server uses instead of the files. It has no setting.</summary>
    public (string Certificate, string Key)? TlsPem { get; init; }

    /// <summary>How long shutdown waits for in-flight requests. This time starts after <see cref="DrainDelay"/>.</summary>
    public required TimeSpan ShutdownTimeout { get; init; }

    /// <summary>During shutdown, how long the server keeps accepting requests after its readiness probe starts failing.</summary>
    public required TimeSpan DrainDelay { get; init; }

    /// <summary>True to reject writes and run no background work.</summary>
    public bool IsReadOnly { get; init; }

    /// <summary>Buckets to create for the root account at startup if they do not exist.</summary>
    public required ImmutableArray<string> Buckets { get; init; }

    /// <summary>The entries of <c>server.buckets</c> that have settings. <see cref="Buckets"/> holds the entries that are only a name.</summary>
    public ImmutableArray<DeclaredBucket> DeclaredBuckets { get; init; } = [];

    public bool IsTls => TlsCertificate is not null || TlsPem is not null;

    public static ServerOptions Read(SettingReader settings, DeliverySettings queue)
    {
        var server = ReadValues(settings);
        return server with
        {
            Region = server.Region == AnyRegion ? DefaultRegion : server.Region,
            IsRegionStrict = server.Region != AnyRegion && settings.OriginOf("server.region") is not null,
            DeclaredBuckets = DeclaredBucketReader.ReadAll(settings, server.Compatibility, queue),
        };
    }

    private static ServerOptions ReadValues(SettingReader settings) =>
        new()
        {
            Host = settings.Read("server.host", "127.0.0.1", SettingTypes.Host),
            Port = settings.Read("server.port", 9000, SettingTypes.Port),
            Region = settings.Read(
                "server.region",
                DefaultRegion,
                SettingTypes.TextWhere(IsRegion, "a region name of letters, digits and hyphens")
            ),
            Compatibility = settings.Read(
                "server.compatibility",
                Compatibility.Aws,
                SettingTypes.OneOf(("aws", Compatibility.Aws), ("minio", Compatibility.Minio))
            ),
            PublicAcls = settings.Read(
                "server.public_acls",
                PublicAclSetting.Auto,
                SettingTypes.OneOf(
                    ("auto", PublicAclSetting.Auto),
                    ("ignore", PublicAclSetting.Ignore),
                    ("honor", PublicAclSetting.Honor)
                )
            ),
            Domains = settings.ReadList(
                "server.domains",
                SettingTypes.TextWhere(IsDomain, "a domain name such as s3.example.com")
            ),
            WebsiteDomains = settings.ReadList(
                "server.website_domains",
                SettingTypes.TextWhere(IsDomain, "a domain name such as website.example.com")
            ),
            HasCorsDefaultOrigins = settings.FindListOrigin("server.cors_default_origins") is not null,
            CorsDefaultOrigins = settings.ReadList(
                "server.cors_default_origins",
                SettingTypes.TextWhere(IsOrigin, "* or an origin such as https://www.example.com, with at most one *")
            ),
            TrustedProxies = settings.ReadList(
                "server.trusted_proxies",
                SettingTypes.TextWhere(text => NetworkAddress.TryParse(text, out _), NetworkAddress.Description)
            ),
            AdminHost = settings.Read("server.admin_host", "127.0.0.1", SettingTypes.Host),
            AdminPort = settings.Read("server.admin_port", 9001, SettingTypes.PortOrOff),
            AdminToken = settings.Read("server.admin_token", null, KeySettings.Token, isSecret: true),
            AcceptedToken = settings.Watch("server.admin_token"),
            MaxObjectSize = settings.Read(
                "server.max_object_size",
                S3Limits.MaxPutBytes,
                SettingTypes.Size(1, S3Limits.MaxPutBytes)
            ),
            TlsCertificate = settings.Read("server.tls.cert", null, SettingTypes.OptionalText),
            TlsKey = settings.Read("server.tls.key", null, SettingTypes.OptionalText),
            ShutdownTimeout = settings.Read(
                "server.shutdown_timeout",
                TimeSpan.FromSeconds(30),
                SettingTypes.DurationOrSeconds
            ),
            IsReadOnly = settings.Read("server.read_only", false, SettingTypes.Flag),
            DrainDelay = settings.Read("server.drain_delay", TimeSpan.Zero, SettingTypes.DurationOrSeconds),
            Buckets = settings.ReadList("server.buckets", DeclaredBucketReader.Name),
        };

    private static bool IsRegion(string text) =>
        text == AnyRegion || (text.Length is > 0 and <= 63 && text.All(c => char.IsAsciiLetterOrDigit(c) || c == '-'));

    private static bool IsDomain(string text) =>
        text.Length is > 0 and <= 253
        && !text.StartsWith('.')
        && !text.EndsWith('.')
        && text.All(c => char.IsAsciiLetterOrDigit(c) || c is '-' or '.');

    private static bool IsOrigin(string text) =>
        text.Length > 0
        && text.All(c => c is > ' ' and <= '~')
        && text.Count(c => c == '*') <= 1
        && (text == "*" || (text.Contains("://", StringComparison.Ordinal) && !text.EndsWith('/')));
}
