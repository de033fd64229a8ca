using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using BleepStore.Api.Hosting;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Api.Hosting;

public sealed class TlsCertificatesTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory("bleepstore-tls-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void A_renewed_pair_is_loaded_once_the_files_stop_changing()
    {
        Write("one");
        var certificates = Open();
        Write("two");

        certificates.TryReload(out _).ShouldBeFalse();
        certificates.TryReload(out _).ShouldBeTrue();

        certificates.Certificate.Subject.ShouldBe("CN=two");
        certificates.TryReload(out _).ShouldBeFalse();
    }

    [Fact]
    public void A_symlinked_pair_is_reloaded_when_the_link_changes()
    {
        TestLinks.RequireSymbolicLinks();
        var (first, second, live) = (
            Path.Combine(_directory, "1"),
            Path.Combine(_directory, "2"),
            Path.Combine(_directory, "live")
        );
        Write("one", Directory.CreateDirectory(first).FullName);
        Write("two", Directory.CreateDirectory(second).FullName);
        Directory.CreateSymbolicLink(live, first);
        var certificates = Open(live);
        Directory.Delete(live);
        Directory.CreateSymbolicLink(live, second);

        certificates.TryReload(out _).ShouldBeFalse();
        certificates.TryReload(out _).ShouldBeTrue();

        certificates.Certificate.Subject.ShouldBe("CN=two");
    }

    [Theory]
    [InlineData("c.pem")]
    [InlineData("k.pem")]
    public void A_mismatched_or_truncated_pair_keeps_the_old_one_and_is_logged_once(string file)
    {
        Write("one");
        var certificates = Open();
        var path = Path.Combine(_directory, file);
        File.WriteAllText(path, File.ReadAllText(path)[..200]);

        certificates.TryReload(out var early).ShouldBeFalse();
        certificates.TryReload(out var fault).ShouldBeFalse();
        certificates.TryReload(out var again).ShouldBeFalse();

        (early, again).ShouldBe((null, null));
        fault.ShouldNotBeNullOrEmpty();
        certificates.Certificate.Subject.ShouldBe("CN=one");
    }

    private TlsCertificates Open(string? directory = null)
    {
        var options = new TestServerOptions()
            .Set("server.tls.cert", Path.Combine(directory ?? _directory, "c.pem"))
            .Set("server.tls.key", Path.Combine(directory ?? _directory, "k.pem"));
        return TlsCertificates.Open(options.Load(ownedDirectory: null).Server);
    }

    private void Write(string name, string? directory = null)
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var now = TimeProvider.System.GetUtcNow();
        using var certificate = new CertificateRequest($"CN={name}", key, HashAlgorithmName.SHA256).CreateSelfSigned(
            now.AddDays(-1),
            now.AddDays(90)
        );
        File.WriteAllText(Path.Combine(directory ?? _directory, "c.pem"), certificate.ExportCertificatePem());
        File.WriteAllText(Path.Combine(directory ?? _directory, "k.pem"), key.ExportPkcs8PrivateKeyPem());
    }
}
