using System.IO.Pipelines;
using System.Net;
using System.Security.Cryptography.X509Certificates;
using BleepStore.Cluster.Peers;
using BleepStore.S3.Content.Reading;
using BleepStore.S3.Content.Writing;
using BleepStore.S3.Pipeline;
using BleepStore.S3.Pipeline.Admission;
using BleepStore.Storage;
using BleepStore.Storage.Memory;
using BleepStore.Tests.Admin.Live;
using BleepStore.Tests.EndToEnd.Clients;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Tests.Api.Hosting;

/// <summary>The TLS records of one flush are sent together, and nothing waits for a later flush.</summary>
public sealed class TlsStreamingTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    public async Task White_space_and_trace_lines_arrive_while_their_responses_are_open(int httpVersion)
    {
        using var directory = new TemporaryDirectory();
        var (certificate, key) = SelfSignedCertificate.Create(directory.Path, TimeProvider.System);
        await using var storage = new GatedStorage(new MemoryObjectStorage());
        await using var server = await TestServer.StartAsync(options =>
        {
            options.Set("server.tls.cert", certificate).Set("server.tls.key", key);
            options.ConfigureServices = services => AddSlowCopies(services, storage);
        });
        using var trusted = X509CertificateLoader.LoadCertificateFromFile(certificate);
        using var handler = new SocketsHttpHandler { UseProxy = false, MaxResponseDrainSize = 0 };
        handler.SslOptions.RemoteCertificateValidationCallback = (_, offered, _, _) => trusted.Equals(offered);
        using var client = new HttpClient(handler, disposeHandler: false);
        (await SendAsync(server.Endpoint, "PUT", "/bucket")).Dispose();
        using var traced = await SendAsync(server.AdminEndpoint!, "GET", "/admin/trace");
        using var trace = new TraceClient(traced, new StreamReader(await traced.Content.ReadAsStreamAsync(Token)));

        (await SendAsync(server.Endpoint, "PUT", "/bucket/source", "Hello"u8.ToArray())).Dispose();
        await trace.ReadUntilAsync("key", "source");
        var gate = new TaskCompletionSource();
        storage.Gate = gate.Task;
        using var copy = await SendAsync(server.Endpoint, "PUT", "/bucket/copy", source: "bucket/source");
        using var body = new StreamReader(await copy.Content.ReadAsStreamAsync(Token));

        (await body.ReadLineAsync(Token).AsTask().WaitAsync(TestTimeout.Limit, Token)).ShouldStartWith("<?xml");
        var spaces = new char[3];
        await body.ReadBlockAsync(spaces, Token).AsTask().WaitAsync(TestTimeout.Limit, Token);
        new string(spaces).ShouldBe("   ");
        gate.SetResult();
        (await body.ReadToEndAsync(Token)).ShouldContain("<ETag>");

        async Task<HttpResponseMessage> SendAsync(
            Uri endpoint,
            string method,
            string path,
            byte[]? content = null,
            string? source = null
        )
        {
            var signed = new TestRequest(method, path, endpoint.Authority) { Body = content ?? [] };
            signed = source is null ? signed : signed.With("x-amz-copy-source", source);
            new TestSigner(server.AccessKey, server.SecretKey).SignHeader(signed, TimeProvider.System.GetUtcNow());
            using var request = new HttpRequestMessage(HttpMethod.Parse(method), new Uri(endpoint, path))
            {
                Content = content is null ? null : new ByteArrayContent(content),
                Version = httpVersion == 2 ? HttpVersion.Version20 : HttpVersion.Version11,
                VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            };
            foreach (var (name, value) in signed.Headers)
            {
                request.Headers.TryAddWithoutValidation(name, value);
            }

            var sending = client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Token);
            return (await sending.WaitAsync(TestTimeout.Limit, Token)).EnsureSuccessStatusCode();
        }
    }

    [Fact]
    public async Task One_flush_sends_all_its_records_then_waits_for_the_reader_and_can_be_canceled()
    {
        var socket = new Pipe(new PipeOptions(pauseWriterThreshold: 4096, resumeWriterThreshold: 1));
        await using var context = new DefaultConnectionContext
        {
            Transport = new Transport(socket.Reader, socket.Writer),
        };

        await BatchedResponses.BelowTls(ServeLikeTlsAsync)(context);

        // Like TLS, a writer over a stream flushes its transport after each buffer.
        Task ServeLikeTlsAsync(ConnectionContext connection)
        {
            connection.Transport = new Transport(
                socket.Reader,
                PipeWriter.Create(connection.Transport.Output.AsStream())
            );
            return BatchedResponses.AboveTls(RespondAsync)(connection);
        }

        async Task RespondAsync(ConnectionContext connection)
        {
            var output = connection.Transport.Output;
            var length = 0;
            for (var record = 0; record < 4; record++)
            {
                var size = output.GetMemory(16 << 10).Length;
                output.Advance(size);
                length += size;
            }

            var flush = output.FlushAsync(Token).AsTask();

            socket.Reader.TryRead(out var sent).ShouldBeTrue();
            sent.Buffer.Length.ShouldBe(length);
            flush.IsCompleted.ShouldBeFalse();
            output.CancelPendingFlush();
            (await flush.WaitAsync(TestTimeout.Limit, Token)).IsCanceled.ShouldBeTrue();
        }
    }

    private static void AddSlowCopies(IServiceCollection services, IObjectStorage storage)
    {
        services.AddSingleton(storage);
        services.AddSingleton(new InlineLimit(0));
        services.AddSingleton(provider => new S3ResponseWriter(
            provider.GetRequiredService<RequestAdmission>(),
            TimeProvider.System,
            provider.GetRequiredService<CorruptionReporter>(),
            NullLogger<S3ResponseWriter>.Instance
        )
        {
            KeepAliveInterval = TimeSpan.FromMilliseconds(50),
        });
    }

    private sealed record Transport(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
