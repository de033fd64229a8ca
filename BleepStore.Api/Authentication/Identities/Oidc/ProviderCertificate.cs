using System.Collections.Immutable;
using System.Net.Security;
using System.Security.Cryptography.X509Certificates;

namespace BleepStore.Api.Authentication.Identities.Oidc;

/// <summary>Validates a provider's TLS certificate against the system CAs, falling back to the registered thumbprints as AWS does.</summary>
internal static class ProviderCertificate
{
    public static bool IsValid(X509Certificate? certificate, X509Chain? presented, SslPolicyErrors errors, ImmutableArray<string> thumbprints)
        => errors == SslPolicyErrors.None
            || (errors == SslPolicyErrors.RemoteCertificateChainErrors && certificate is X509Certificate2 server && ChainsToThumbprint(server, presented, thumbprints));

    // Build the chain before matching thumbprints, because a server can send unrelated certificates.
    private static bool ChainsToThumbprint(X509Certificate2 server, X509Chain? presented, ImmutableArray<string> thumbprints)
    {
        using var chain = new X509Chain();
        chain.ChainPolicy.RevocationMode = X509RevocationMode.NoCheck;
        chain.ChainPolicy.DisableCertificateDownloads = true;
        chain.ChainPolicy.VerificationFlags = X509VerificationFlags.AllowUnknownCertificateAuthority;
        if (presented is not null)
        {
            chain.ChainPolicy.ExtraStore.AddRange(presented.ChainPolicy.ExtraStore);
            foreach (var element in presented.ChainElements)
            {
                chain.ChainPolicy.ExtraStore.Add(element.Certificate);
            }
        }

        return chain.Build(server) && chain.ChainElements.Any(element => thumbprints.Contains(element.Certificate.Thumbprint, StringComparer.OrdinalIgnoreCase));
    }
}
