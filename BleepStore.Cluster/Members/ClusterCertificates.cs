using System.Net;
using System.Net.NetworkInformation;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;
using BleepStore.Metadata.Files;

namespace BleepStore.Cluster.Members;

/// <summary>Provides mutual TLS between nodes. Each node derives the same CA key from the cluster secret and issues its own certificate at startup.</summary>
internal sealed class ClusterCertificates : IDisposable
{
    private const int ScalarBytes = 32;
    private static readonly TimeSpan Lifetime = TimeSpan.FromDays(3650);
    private static readonly TimeSpan Skew = TimeSpan.FromDays(1);

    private readonly X509Certificate2 _authority;
    private readonly string _keyPem;

    // Without a context, every connection builds the chain of the node's own certificate again, against the system's CAs.
    private readonly SslStreamCertificateContext _context;

    private ClusterCertificates(X509Certificate2 authority, X509Certificate2 own, string keyPem)
    {
        _authority = authority;
        Own = own;
        _keyPem = keyPem;
        _context = SslStreamCertificateContext.Create(own, additionalCertificates: null, offline: true);
    }

    /// <summary>The node's certificate, including its private key.</summary>
    public X509Certificate2 Own { get; }

    /// <summary>The TLS options for connecting to other nodes.</summary>
    public SslClientAuthenticationOptions ClientOptions =>
        new()
        {
            ClientCertificateContext = _context,
            CertificateChainPolicy = CreateChainPolicy(),
            RemoteCertificateValidationCallback = (_, certificate, _, _) => IsMember(certificate),
        };

    /// <summary>Issues a node certificate.</summary>
    /// <param name="secret">The cluster secret.</param>
    /// <param name="host">The node's advertised host name or IP address.</param>
    /// <param name="now">The current time.</param>
    public static ClusterCertificates Create(string secret, string host, DateTimeOffset now)
    {
        using var authorityKey = ECDsa.Create(
            new ECParameters { Curve = ECCurve.NamedCurves.nistP256, D = DeriveScalar(secret) }
        );
        var authorityRequest = new CertificateRequest("CN=BleepStore cluster", authorityKey, HashAlgorithmName.SHA256);
        authorityRequest.CertificateExtensions.Add(
            new X509BasicConstraintsExtension(
                certificateAuthority: true,
                hasPathLengthConstraint: false,
                pathLengthConstraint: 0,
                critical: true
            )
        );
        authorityRequest.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, critical: true)
        );
        var authority = authorityRequest.CreateSelfSigned(now - Skew - Skew, now + Lifetime + Skew);

        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest("CN=BleepStore node", key, HashAlgorithmName.SHA256);
        request.CertificateExtensions.Add(
            new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true)
        );
        request.CertificateExtensions.Add(
            new X509EnhancedKeyUsageExtension(
                [new Oid("1.3.6.1.5.5.7.3.1"), new Oid("1.3.6.1.5.5.7.3.2")],
                critical: false
            )
        );
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName("localhost");
        if (!NetworkAddress.TryParseHost(host, out var advertised))
        {
            names.AddDnsName(host);
        }

        // etcd also checks a peer's source address, so the certificate lists every IP address of this node.
        var own = NetworkInterface
            .GetAllNetworkInterfaces()
            .SelectMany(network => network.GetIPProperties().UnicastAddresses)
            .Select(address => address.Address);
        foreach (var address in own.Append(IPAddress.Loopback).Append(advertised ?? IPAddress.Loopback).Distinct())
        {
            names.AddIpAddress(address);
        }

        request.CertificateExtensions.Add(names.Build());
        using var signed = request.Create(authority, now - Skew, now + Lifetime, RandomNumberGenerator.GetBytes(16));
        return new ClusterCertificates(
            authority,
            TlsIdentity.From(signed.CopyWithPrivateKey(key)),
            key.ExportPkcs8PrivateKeyPem()
        );
    }

    /// <summary>Returns true if the certificate was issued by the cluster CA.</summary>
    public bool IsMember(X509Certificate? certificate)
    {
        if (certificate is null)
        {
            return false;
        }

        using var chain = new X509Chain { ChainPolicy = CreateChainPolicy() };
        using var copy =
            certificate is X509Certificate2
                ? null
                : X509CertificateLoader.LoadCertificate(certificate.GetRawCertData());
        return chain.Build(copy ?? (X509Certificate2)certificate);
    }

    /// <summary>Writes the certificates and key as PEM files for etcd, readable only by the current user.</summary>
    public (string Authority, string Certificate, string Key) Write(string directory)
    {
        Directory.CreateDirectory(directory);
        return (
            Write("authority.pem", _authority.ExportCertificatePem()),
            Write("node.pem", Own.ExportCertificatePem()),
            Write("node-key.pem", _keyPem)
        );

        string Write(string name, string text)
        {
            var path = Path.Join(directory, name);
            using var file = MetadataFiles.CreatePrivate(path, FileShare.None);
            file.Write(Encoding.ASCII.GetBytes(text));
            return path;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _authority.Dispose();
        Own.Dispose();
    }

    /// <summary>
    /// Returns a policy that trusts only the cluster CA. Every handshake must use it, even though <see cref="IsMember"/> decides: with the
    /// default policy, OpenSSL first sorts all of the system's CAs into a new store.
    /// </summary>
    internal X509ChainPolicy CreateChainPolicy() => OfflineChainPolicy.Create().TrustOnly([_authority]);

    // The scalar must be less than the order of the P-256 curve. That is guaranteed unless its first 32 bits are all ones.
    private static byte[] DeriveScalar(string secret)
    {
        for (byte attempt = 0; ; attempt++)
        {
            var scalar = HKDF.DeriveKey(
                HashAlgorithmName.SHA256,
                Encoding.UTF8.GetBytes(secret),
                ScalarBytes,
                salt: [attempt],
                info: "bleepstore cluster authority"u8.ToArray()
            );
            if (!scalar.AsSpan(0, 4).SequenceEqual((ReadOnlySpan<byte>)[0xFF, 0xFF, 0xFF, 0xFF]))
            {
                return scalar;
            }
        }
    }
}
