using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using BleepStore.Tests.EndToEnd.Clients;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.EndToEnd.Rotation;

/// <summary>SIGHUP makes a server process read its certificate and secret files again, and never ends it.</summary>
[Part(Parts.Processes)]
public sealed class HangupTests
{
    private const string First = "the-first-admin-token";
    private const string Second = "the-second-admin-token";

    // A test run under nohup would pass on an ignored signal.
    private static readonly ServerProcessOptions Options = new() { Launcher = ["env", "--default-signal=HUP"] };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_admin_token_and_the_certificate_change_and_an_empty_file_changes_nothing()
    {
        using var files = new TemporaryDirectory();
        var (certificate, key) = SelfSignedCertificate.Create(files.Path, TimeProvider.System);
        await File.WriteAllTextAsync(files.Join("token"), First, Token);
        var variables = new Dictionary<string, string?>
        {
            ["BLEEPSTORE__SERVER__ADMIN_TOKEN_FILE"] = files.Join("token"),
            ["BLEEPSTORE__SERVER__ADMIN_PORT"] = "0",
            ["BLEEPSTORE__SERVER__TLS__CERT"] = certificate,
            ["BLEEPSTORE__SERVER__TLS__KEY"] = key,
            ["BLEEPSTORE__LOGGING__LEVEL"] = "info",
        };
        await using var server = await ServerProcess.StartAsync(Options with { Environment = variables }, Token);

        await ReloadAsync("", count: 1);
        await ExpectAsync(First, isAccepted: true);

        SelfSignedCertificate.Create(files.Path, TimeProvider.System);
        await ReloadAsync(Second, count: 2);
        await ExpectAsync(First, isAccepted: false);
        await ExpectAsync(Second, isAccepted: true);
        (await server.StopAsync(Token)).ShouldBe(0);

        async Task ReloadAsync(string token, int count)
        {
            await File.WriteAllTextAsync(files.Join("token"), token, Token);
            ProcessSignal.Send(server.Id, ProcessSignal.Hangup);
            await TestTimeout.UntilAsync(() =>
                server.Log.Lines.Count(line => line.Contains("secret files again", StringComparison.Ordinal)) == count
            );
        }

        async Task ExpectAsync(string token, bool isAccepted)
        {
            using var expected = X509CertificateLoader.LoadCertificateFromFile(certificate);
            using var handler = new SocketsHttpHandler { UseProxy = false };
            handler.SslOptions.RemoteCertificateValidationCallback = (_, shown, _, _) =>
                shown?.GetCertHashString() == expected.GetCertHashString();
            using var http = new HttpClient(handler, disposeHandler: false);
            http.DefaultRequestHeaders.Authorization = new("Bearer", token);
            http.DefaultRequestHeaders.Add("X-Forwarded-For", "192.0.2.1");
            foreach (var url in new Uri[] { new(server.AdminUrl!, "/admin/config"), new(server.S3Url, "/metrics") })
            {
                using var response = await http.GetAsync(url, Token);
                response.IsSuccessStatusCode.ShouldBe(isAccepted, url.ToString());
            }
        }
    }

    [Fact]
    [RealDeadlines]
    public async Task A_server_that_waits_for_its_database_survives_the_signal()
    {
        using var database = new TcpListener(IPAddress.Loopback, 0);
        database.Start();
        var variables = new Dictionary<string, string?>
        {
            ["BLEEPSTORE__METADATA__ENGINE"] = "postgres",
            ["BLEEPSTORE__METADATA__POSTGRES__CONNECTION_STRING"] = $"postgres://app@{database.LocalEndpoint}/store",
        };
        await using var server = ServerProcess.Launch(Options with { Environment = variables });

        for (var attempt = 0; attempt < 3; attempt++)
        {
            using var connection = await database.AcceptSocketAsync(Token).AsTask().WaitAsync(TestTimeout.Limit, Token);
            ProcessSignal.Send(server.Id, ProcessSignal.Hangup);
        }

        (await server.StopAsync(Token)).ShouldBe(0);
    }
}
