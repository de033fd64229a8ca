using System.Diagnostics.CodeAnalysis;
using System.Net.Security;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace BleepStore.Api.Hosting;

/// <summary>Loads and reloads the server's TLS certificate chain and private key from PEM files.</summary>
internal sealed class TlsCertificates
{
    private readonly Func<Pair> _read;
    private Pair _loaded;
    private Pair _seen;
    private bool _loadAttempted;

    private TlsCertificates(Func<Pair> read)
    {
        _read = read;
        _loaded = _seen = read();
        Current = Load(_loaded);
    }

    /// <summary>The TLS options for new connections.</summary>
    public SslServerAuthenticationOptions Current { get; private set; }

    /// <summary>
    /// Creates a callback that uses the current certificate. The method is not inlined, so that a server without TLS does not load the TLS
    /// types.
    /// </summary>
    /// <param name="prefersHttp2">Chooses the protocol for a client that offers both.</param>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public TlsHandshakeCallbackOptions ToHandshake(Func<bool> prefersHttp2) =>
        new() { OnConnection = _ => ValueTask.FromResult(Offer(prefersHttp2())) };

    public X509Certificate2 Certificate => Current.ServerCertificateContext!.TargetCertificate;

    /// <summary>Loads the configured certificate and key.</summary>
    /// <exception cref="ConfigurationException">The files do not contain a certificate and its matching key.</exception>
    public static TlsCertificates Open(ServerOptions server)
    {
        var certificatePath = server.TlsCertificate ?? "";
        var keyPath = server.TlsKey ?? "";
        try
        {
            return new TlsCertificates(() =>
                server.TlsPem is var (certificate, key)
                    ? new(certificate, key)
                    : new(DurableFile.ReadText(certificatePath), DurableFile.ReadText(keyPath))
            );
        }
        catch (Exception e) when (IsUnusable(e))
        {
            throw new ConfigurationException(
                $"server.tls.cert = {certificatePath}, server.tls.key = {keyPath}: must be PEM files containing a certificate and its key ({e.Message})."
            );
        }
    }

    /// <summary>Why the files as they are now cannot be loaded, or null.</summary>
    public string? FileError { get; private set; }

    /// <summary>
    /// Reloads the files if they have changed. To avoid loading a new certificate with an old key, the files are loaded only after two
    /// consecutive calls have read the same contents. Files that fail to load are not retried until they change again.
    /// </summary>
    /// <param name="error">The reason the changed files failed to load, or null.</param>
    /// <returns>True if a new certificate was loaded.</returns>
    public bool TryReload(out string? error)
    {
        error = null;
        var found = Find();
        if (found != _seen)
        {
            _seen = found;
            _loadAttempted = false;
            FileError = null;
            return false;
        }

        if (_loadAttempted || found == _loaded)
        {
            return false;
        }

        _loadAttempted = true;
        try
        {
            Current = found.ReadError is null ? Load(found) : throw new IOException(found.ReadError);
            _loaded = found;
            return true;
        }
        catch (Exception e) when (IsUnusable(e))
        {
            FileError = error = e.Message;
            return false;
        }
    }

    private SslServerAuthenticationOptions Offer(bool prefersHttp2) =>
        new()
        {
            ServerCertificateContext = Current.ServerCertificateContext,
            ApplicationProtocols = prefersHttp2
                ? [SslApplicationProtocol.Http2, SslApplicationProtocol.Http11]
                : [SslApplicationProtocol.Http11, SslApplicationProtocol.Http2],
        };

    private static bool IsUnusable(Exception e) =>
        e is IOException or UnauthorizedAccessException or CryptographicException or ArgumentException;

    [SuppressMessage(
        "Reliability",
        "CA2000",
        Justification = "Owned by the certificate context, or disposed in the catch block."
    )]
    private static SslServerAuthenticationOptions Load(Pair pair)
    {
        var chain = new X509Certificate2Collection();
        chain.ImportFromPem(pair.Certificate);
        if (chain.Count != pair.Certificate.Split("-----BEGIN ").Length - 1)
        {
            throw new CryptographicException("The certificate file is truncated or contains other PEM blocks.");
        }

        var leaf = TlsIdentity.From(X509Certificate2.CreateFromPem(pair.Certificate, pair.Key));
        try
        {
            // Use only the chain in the file; never download intermediates.
            return new SslServerAuthenticationOptions
            {
                ServerCertificateContext = SslStreamCertificateContext.Create(leaf, chain, offline: true),
            };
        }
        catch
        {
            leaf.Dispose();
            throw;
        }
    }

    private Pair Find()
    {
        try
        {
            return _read();
        }
        catch (Exception e) when (IsUnusable(e))
        {
            return new Pair("", "", e.Message);
        }
    }

    private readonly record struct Pair(string Certificate, string Key, string? ReadError = null);
}
