using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography.X509Certificates;
using BleepStore.Events;
using BleepStore.Tests.Events.Brokers;

namespace BleepStore.Tests.Events;

/// <summary>Every sink verifies the broker's certificate before it sends any data.</summary>
[Part(Parts.Slow)]
[RealDeadlines]
public sealed class SinkTlsContractTests : IDisposable
{
    private readonly TcpListener _listener = new(IPAddress.Loopback, 0);
    private readonly TestAuthority _authority = new();

    public SinkTlsContractTests() => _listener.Start();

    public static TheoryData<string> Kinds => [.. EventSinks.All.Select(kind => kind.Name)];

    public void Dispose()
    {
        _listener.Dispose();
        _authority.Dispose();
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task A_trusted_certificate_for_another_host_is_rejected(string kind)
    {
        using var authority = new TestAuthority("another.example");
        await RunSinkAsync(kind, authority, async token => (await AcceptAsync(kind, authority, token)).ShouldBeNull());
    }

    [Theory]
    [MemberData(nameof(Kinds))]
    public Task A_valid_broker_receives_the_client_certificate(string kind) =>
        RunSinkAsync(kind, _authority, async token =>
            (await AcceptAsync(kind, _authority, token)).ShouldBe("CN=client")
        );

    [Theory]
    [MemberData(nameof(Kinds))]
    public async Task Another_authority_is_rejected_until_the_files_are_replaced(string kind)
    {
        using var renewed = new TestAuthority();
        await RunSinkAsync(kind, _authority, async token =>
        {
            (await AcceptAsync(kind, renewed, token)).ShouldBeNull();

            var files = _authority.AddTo(new Dictionary<string, string>());
            foreach (var (setting, path) in renewed.AddTo(files))
                await File.WriteAllBytesAsync(files[setting], await File.ReadAllBytesAsync(path, token), token);
            await TestTimeout.UntilAsync(async () => await AcceptAsync(kind, renewed, token) == "CN=client");
        });
    }

    private async Task RunSinkAsync(string kind, TestAuthority trusted, Func<CancellationToken, Task> test)
    {
        var address = _listener.LocalEndpoint.ToString()!;
        Dictionary<string, string> settings = kind switch
        {
            "redis" => new() { ["url"] = "rediss://" + address },
            "rabbitmq" => new() { ["url"] = "amqps://" + address },
            "kafka" => new()
            {
                ["brokers"] = address,
                ["tls"] = "true",
                ["properties.message.timeout.ms"] = "100",
            },
            "nats" => new() { ["url"] = "tls://" + address },
            _ => new() { ["url"] = "https://" + address, ["allow_private"] = "true" },
        };
        await using var sink = Sinks.Create(kind, trusted.AddTo(settings));
        using var stop = CancellationTokenSource.CreateLinkedTokenSource(TestContext.Current.CancellationToken);
        stop.CancelAfter(TestTimeout.Limit);
        var publishing = Sinks.PublishWithRetriesAsync(sink, Sinks.Message("evt_1", "photos/a", "{}"), stop.Token);
        try
        {
            await test(stop.Token);
        }
        finally
        {
            _listener.Stop();
            await stop.CancelAsync();
            await Should.ThrowAsync<OperationCanceledException>(() => publishing);
        }
    }

    /// <summary>Accepts one connection. Returns the client certificate's subject, or null if the client sent no application data.</summary>
    private async Task<string?> AcceptAsync(string kind, TestAuthority authority, CancellationToken cancellationToken)
    {
        using var client = await _listener.AcceptTcpClientAsync(cancellationToken);
        using var certificate = X509Certificate2.CreateFromPemFile(
            authority.ServerCertificateFile,
            authority.ServerKeyFile
        );
        var policy = new X509ChainPolicy
        {
            TrustMode = X509ChainTrustMode.CustomRootTrust,
            RevocationMode = X509RevocationMode.NoCheck,
        };
        policy.CustomTrustStore.ImportFromPemFile(authority.CaFile);
        await using var tls = new SslStream(client.GetStream());
        try
        {
            if (kind == "nats")
            {
                await client
                    .GetStream()
                    .WriteAsync(
                        "INFO {\"tls_required\":true,\"max_payload\":1048576}\r\n"u8.ToArray(),
                        cancellationToken
                    );
            }

            // Accept any client certificate, so that only the client can fail the handshake.
            policy.VerificationFlags = X509VerificationFlags.AllFlags;
            await tls.AuthenticateAsServerAsync(
                new()
                {
                    ServerCertificate = certificate,
                    ClientCertificateRequired = true,
                    CertificateChainPolicy = policy,
                },
                cancellationToken
            );
            return await tls.ReadAsync(new byte[1], cancellationToken) > 0 ? tls.RemoteCertificate!.Subject : null;
        }
        catch (Exception e) when (e is IOException or AuthenticationException)
        {
            return null;
        }
    }
}
