using System.Net;
using System.Security.Cryptography;
using System.Text;
using Amazon.Runtime;
using BleepStore.Tests.Support.Servers;
using BleepStore.Transfer.Import;
using BleepStore.Transfer.Remote;

namespace BleepStore.Tests.Transfer.Import;

/// <summary>A source and a target that share a movable clock, and imports between them whose anonymous requests a test can answer.</summary>
public sealed class ImportPair : IAsyncLifetime
{
    private readonly ShiftedClock _clock = new();
    private int _names;

    internal Side Source { get; private set; } = null!;

    internal Side Target { get; private set; } = null!;

    public DateTimeOffset Now => _clock.GetUtcNow();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        Source = new Side(await TestServer.StartAsync(options => options.Time = _clock), _clock);
        Target = new Side(await TestServer.StartAsync(options => options.Time = _clock), _clock);
    }

    public async ValueTask DisposeAsync()
    {
        await Source.DisposeAsync();
        await Target.DisposeAsync();
    }

    public void Advance(TimeSpan duration) => _clock.Offset += duration;

    /// <summary>Creates a bucket at the source, with the versioning status, if there is one.</summary>
    public async Task<string> CreateBucketAsync(string versioning = "")
    {
        var name = FormattableString.Invariant($"pair-{Interlocked.Increment(ref _names)}");
        await Source.SendAsync("PUT", name);
        if (versioning.Length > 0)
        {
            await Source.SendAsync(
                "PUT",
                $"{name}?versioning",
                $"<VersioningConfiguration><Status>{versioning}</Status></VersioningConfiguration>"
            );
        }

        return name;
    }

    /// <summary>Runs an import with <c>--delete</c>, and returns its findings.</summary>
    /// <param name="anonymous">The source's response to every anonymous request, or null for its real one.</param>
    /// <param name="isForeign">True if the source does not identify itself as BleepStore.</param>
    internal async Task<(string Output, long Failed)> ImportAsync(
        string bucket,
        HttpStatusCode? anonymous = null,
        bool isDryRun = false,
        bool verifies = false,
        bool isForeign = false,
        bool accepts = false
    )
    {
        await using var output = new StringWriter();
        var progress = new ImportProgress(output);
        using var handler = new AnonymousHandler(anonymous, isForeign);
        using var source = Source.Connect(handler);
        using var target = Target.Connect(handler);
        var options = new ImportOptions(isDryRun, Deletes: !verifies, RecopiesDeleted: false, Parallelism: 4);
        using var run = new ImportRun(source, target, options, progress, _clock);
        BucketMapping[] buckets = [new(bucket, "", bucket) { AcceptsDifferences = accepts }];
        await (verifies ? run.VerifyAsync(buckets, Token) : run.ImportAsync(buckets, Token));
        handler.Count.ShouldBeLessThan(10, "An import sends only a few anonymous requests.");
        return (output.ToString(), progress[ImportCount.Failed]);
    }

    /// <summary>A server, and requests to it that are signed with the shared clock.</summary>
    internal sealed class Side(TestServer server, TimeProvider time) : IAsyncDisposable
    {
        private readonly SocketsHttpHandler _handler = new() { UseProxy = false };

        public TestServer Server => server;

        public S3Endpoint Connect(HttpMessageHandler handler) =>
            new(
                "The server",
                _ => server.Endpoint,
                server.Region,
                new BasicAWSCredentials(server.AccessKey, server.SecretKey),
                handler,
                time
            );

        /// <summary>Sends a request to <c>BUCKET[/KEY][?NAME[=VALUE]]</c>. Returns the response's body, or null if the key is missing.</summary>
        public async Task<string?> SendAsync(
            string method,
            string path,
            string? body = null,
            params (string, string)[] headers
        )
        {
            var parts = path.Split('?');
            var names = parts[0].Split('/', 2);
            var query = parts
                .Skip(1)
                .Select(text => text.Split('='))
                .Select(pair => (pair[0], (string?)(pair.ElementAtOrDefault(1) ?? "")));
            var document = body is null ? null : Encoding.UTF8.GetBytes(body);
            var checksum = Convert.ToBase64String(SHA256.HashData(document ?? []));
            var call = new S3Call(new HttpMethod(method), names[0], names.ElementAtOrDefault(1), [.. query])
            {
                Document = document,
                Headers = body is null ? headers : [.. headers, ("x-amz-checksum-sha256", checksum)],
            };
            using var endpoint = Connect(_handler);
            try
            {
                return await endpoint.ReadAsync(call, Token);
            }
            catch (S3CallException e) when (e.Code is "NoSuchKey" or "MethodNotAllowed")
            {
                return null;
            }
        }

        public async Task<bool> IsPublicAsync(string path)
        {
            using var response = await server.CreateHttpClient().GetAsync(path, Token);
            return response.IsSuccessStatusCode;
        }

        public Task ExpireAsync() => server.RunJobAsync("lifecycle_processing");

        public async ValueTask DisposeAsync()
        {
            _handler.Dispose();
            await server.DisposeAsync();
        }
    }

    private sealed class AnonymousHandler(HttpStatusCode? status, bool hidesServer)
        : DelegatingHandler(new SocketsHttpHandler { UseProxy = false })
    {
        private int _count;

        public int Count => _count;

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request,
            CancellationToken cancellationToken
        )
        {
            if (!request.Headers.NonValidated.Contains("Authorization"))
            {
                Interlocked.Increment(ref _count);
                if (status is { } code)
                {
                    return new HttpResponseMessage(code);
                }
            }

            var response = await base.SendAsync(request, cancellationToken);
            if (hidesServer)
            {
                response.Headers.Remove("Server");
            }

            return response;
        }
    }

    private sealed class ShiftedClock : TimeProvider
    {
        public TimeSpan Offset { get; set; }

        public override DateTimeOffset GetUtcNow() => base.GetUtcNow() + Offset;
    }
}
