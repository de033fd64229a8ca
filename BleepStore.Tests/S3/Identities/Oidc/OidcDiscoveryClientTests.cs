using System.Collections.Immutable;
using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using BleepStore.Events.Http;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities.Oidc;

namespace BleepStore.Tests.S3.Identities.Oidc;

/// <summary>Tests which addresses discovery may fetch from, and which certificates it trusts.</summary>
public sealed class OidcDiscoveryClientTests
{
    private const string Owner = "owner";

    private static readonly OidcDiscoveryClient Documents = new(new OidcSettings(Owner, []));

    [Fact]
    public async Task Only_the_store_owner_can_use_a_loopback_provider_by_default()
    {
        await using var provider = await TestProvider.StartAsync();
        var registered = new OidcProvider(provider.Url);
        (await Documents.FetchKeySetAsync(Owner, registered)).ShouldContain("first");
        await ShouldFailAsync(Documents, "tenant", registered, WebIdentityError.Invalid);
        await ShouldFailAsync(
            Documents,
            "tenant",
            new OidcProvider(provider.Url.Replace("http:", "https:", StringComparison.Ordinal)),
            WebIdentityError.Unreachable
        );
        (
            await new OidcDiscoveryClient(new OidcSettings(Owner, ["127.0.0.1"])).FetchKeySetAsync("tenant", registered)
        ).ShouldContain("first");
        provider.Fetches.ShouldBe(2);
    }

    [Fact]
    public async Task Keys_are_not_fetched_from_another_loopback_endpoint()
    {
        await using var provider = await TestProvider.StartAsync();
        await using var other = await TestProvider.StartAsync();
        provider.KeysUrl = other.KeysUrl;
        await ShouldFailAsync(Documents, Owner, new OidcProvider(provider.Url), WebIdentityError.Invalid);
        provider.KeysUrl = other.KeysUrl.Replace("http:", "https:", StringComparison.Ordinal);
        await ShouldFailAsync(Documents, Owner, new OidcProvider(provider.Url), WebIdentityError.Unreachable);
        other.Fetches.ShouldBe(0);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task An_untrusted_certificate_needs_its_thumbprint()
    {
        using var authority = Authority();
        using var server = Server(authority);
        await using var provider = await TestProvider.StartAsync([server]);
        await ShouldFailAsync(Documents, Owner, new OidcProvider(provider.Url), WebIdentityError.Invalid);
        await ShouldFailAsync(
            Documents,
            Owner,
            new OidcProvider(provider.Url) { Thumbprints = [new string('0', 40)] },
            WebIdentityError.Invalid
        );
        (
            await Documents.FetchKeySetAsync(
                Owner,
                new OidcProvider(provider.Url) { Thumbprints = [server.Thumbprint.ToLowerInvariant()] }
            )
        ).ShouldContain("first");
    }

    [Fact]
    [Part(Parts.Slow)]
    public void A_CA_thumbprint_trusts_only_certificates_that_the_CA_signed()
    {
        using var authority = Authority();
        using var impostor = Authority();
        using var server = Server(authority);
        using var forged = Server(impostor);
        using var sent = new X509Chain();
        sent.ChainPolicy.ExtraStore.Add(authority);
        ImmutableArray<string> registered = [authority.Thumbprint.ToLowerInvariant()];

        ProviderCertificate
            .IsValid(server, sent, SslPolicyErrors.RemoteCertificateChainErrors, registered)
            .ShouldBeTrue();
        ProviderCertificate
            .IsValid(forged, sent, SslPolicyErrors.RemoteCertificateChainErrors, registered)
            .ShouldBeFalse();
        ProviderCertificate
            .IsValid(server, sent, SslPolicyErrors.RemoteCertificateNameMismatch, registered)
            .ShouldBeFalse();
        ProviderCertificate.IsValid(server, sent, SslPolicyErrors.RemoteCertificateChainErrors, []).ShouldBeFalse();
    }

    [Theory]
    [InlineData("8.8.8.8", true)]
    [InlineData("2606:4700::1111", true)]
    [InlineData("127.0.0.1", false)]
    [InlineData("10.1.2.3", false)]
    [InlineData("172.31.0.1", false)]
    [InlineData("192.168.1.1", false)]
    [InlineData("100.64.0.1", false)]
    [InlineData("169.254.169.254", false)]
    [InlineData("0.0.0.0", false)]
    [InlineData("::", false)]
    [InlineData("::1", false)]
    [InlineData("::ffff:10.0.0.1", false)]
    [InlineData("64:ff9b::a00:1", false)]
    [InlineData("fd00::1", false)]
    [InlineData("fe80::1", false)]
    public void Private_addresses_are_distinguished_from_public_ones(string address, bool isPublic) =>
        PublicAddresses.Contains(IPAddress.Parse(address)).ShouldBe(isPublic);

    private static async Task ShouldFailAsync(
        OidcDiscoveryClient documents,
        string account,
        OidcProvider provider,
        WebIdentityError fault
    ) =>
        (
            await Should.ThrowAsync<WebIdentityException>(() => documents.FetchKeySetAsync(account, provider))
        ).Error.ShouldBe(fault);

    private static X509Certificate2 Authority()
    {
        using var key = RSA.Create(2048);
        var request = new CertificateRequest(
            "CN=authority of test",
            key,
            HashAlgorithmName.SHA256,
            RSASignaturePadding.Pkcs1
        );
        request.CertificateExtensions.Add(
            new X509BasicConstraintsExtension(
                certificateAuthority: true,
                hasPathLengthConstraint: false,
                pathLengthConstraint: 0,
                critical: true
            )
        );
        var now = TimeProvider.System.GetUtcNow();
        return request.CreateSelfSigned(now.AddDays(-1), now.AddDays(2));
    }

    private static X509Certificate2 Server(X509Certificate2 authority)
    {
        using var key = RSA.Create(2048);
        var request = new CertificateRequest("CN=idp", key, HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        var names = new SubjectAlternativeNameBuilder();
        names.AddIpAddress(IPAddress.Loopback);
        request.CertificateExtensions.Add(names.Build());
        var now = TimeProvider.System.GetUtcNow();
        using var certificate = request.Create(authority, now.AddHours(-1), now.AddDays(1), [1, 2, 3, 4]);
        return TlsIdentity.From(certificate.CopyWithPrivateKey(key));
    }
}
