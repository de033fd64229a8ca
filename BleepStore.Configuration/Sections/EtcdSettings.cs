using System.Collections.Immutable;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using BleepStore.Common;
using BleepStore.Configuration.Reading;
using BleepStore.Metadata.Etcd;

namespace BleepStore.Configuration.Sections;

/// <summary>Reads connection settings for an external etcd from <c>metadata.etcd</c> or <c>cluster.etcd</c>.</summary>
internal static class EtcdSettings
{
    private static readonly SettingType<string> Url = SettingTypes.TextWhere(
        IsUrl,
        "a URL such as http://10.0.0.1:2379"
    );

    /// <summary>Returns null if the section lists no endpoints.</summary>
    /// <param name="prefix">The default prefix for etcd keys.</param>
    public static EtcdOptions? Read(SettingReader settings, string section, string prefix)
    {
        ImmutableArray<Uri> endpoints =
        [
            .. settings.ReadList(section + ".endpoints", Url).Where(IsUrl).Select(static text => new Uri(text)),
        ];
        prefix = settings.Read(section + ".prefix", prefix, SettingTypes.Text);
        var name = settings.Read(section + ".username", null, SettingTypes.OptionalText);
        _ = settings.Read(section + ".password", null, SettingTypes.OptionalText, isSecret: true);
        var files = new TlsFiles(
            settings.Read(section + ".ca_file", null, SettingTypes.OptionalText),
            settings.Read(section + ".cert_file", null, SettingTypes.OptionalText),
            settings.Read(section + ".key_file", null, SettingTypes.OptionalText)
        );
        return endpoints.IsEmpty
            ? null
            : Create(
                settings,
                section,
                endpoints,
                prefix,
                name is null ? null : new EtcdUser(name, settings.Watch(section + ".password")),
                files
            );
    }

    // Create and Load are separate from Read so that the TLS assemblies are not loaded unless etcd is configured. (The JIT compiler loads
    // all assemblies that a method refers to, even in branches that never run.)
    private static EtcdOptions Create(
        SettingReader settings,
        string section,
        ImmutableArray<Uri> endpoints,
        string prefix,
        EtcdUser? user,
        TlsFiles files
    ) =>
        new(
            endpoints,
            prefix,
            files is { Authority: null, Certificate: null } ? null : Load(settings, section, files),
            user
        );

    private static SslClientAuthenticationOptions Load(SettingReader settings, string section, TlsFiles files)
    {
        var options = new SslClientAuthenticationOptions();
        TryLoad(settings, section + ".ca_file", files.Authority, path =>
            options.CertificateChainPolicy = new X509ChainPolicy().TrustOnly(CustomTrust.ReadFile(path))
        );
        TryLoad(settings, section + ".cert_file", files.Certificate, path =>
            options.ClientCertificates = [TlsIdentity.From(X509Certificate2.CreateFromPemFile(path, files.Key))]
        );
        return options;
    }

    private static void TryLoad(SettingReader settings, string key, string? path, Action<string> load)
    {
        try
        {
            if (path is not null)
            {
                load(path);
            }
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            var hint = key.EndsWith(".cert_file", StringComparison.Ordinal)
                ? ", with the private key in the same file or in key_file"
                : "";
            settings.Reject(key, $"must be a PEM file{hint} ({e.Message}).");
        }
    }

    private static bool IsUrl(string text) =>
        Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Scheme is "http" or "https";

    private sealed record TlsFiles(string? Authority, string? Certificate, string? Key);
}
