using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using System.Security.Cryptography;
using System.Text;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Tests.Api.Hosting;
using BleepStore.Tests.Minio;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.EndToEnd;

/// <summary>
/// A server process with a 256 MiB heap keeps serving one account while another sends the largest form of every request on 200 connections.
/// Routes with small bodies share a round. <c>BLEEPSTORE_LONG=1</c> gives every route its own round.
/// </summary>
[Part(Parts.Processes)]
public sealed class SmallHeapTests(ITestOutputHelper output)
{
    private const int Connections = 200;

    // An upload's buffers reach their full size well below this length. The server rejects a length that exceeds the free disk space.
    private const int UploadBytes = 24 << 20;
    private const string Bucket = LimitedRoute.Bucket;

    private static readonly bool IsLong = Environment.GetEnvironmentVariable("BLEEPSTORE_LONG") == "1";
    private static readonly byte[] Data = SeededBytes.Create(2 << 20, seed: 1);

    // Each ampersand takes five bytes in a response.
    private static readonly string LongName = new('&', S3Limits.MaxKeyBytes - 4);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task One_account_is_served_while_another_sends_the_largest_requests()
    {
        await using var server = await ServerProcess.StartAsync(
            new ServerProcessOptions
            {
                Environment = new Dictionary<string, string?>
                {
                    ["DOTNET_GCHeapHardLimit"] = "0x10000000",
                    ["BLEEPSTORE__SERVER__COMPATIBILITY"] = "minio",
                    ["BLEEPSTORE__SERVER__ADMIN_PORT"] = "0",
                    ["BLEEPSTORE__AUTH__USERS__0__ACCESS_KEY"] = "quiet",
                    ["BLEEPSTORE__AUTH__USERS__0__SECRET_KEY"] = "quiet-secret",
                },
            },
            Token
        );
        var quiet = new SignedClient(server.S3Url, "quiet", "quiet-secret");
        (await quiet.SendAsync("PUT", "/quiet")).Status.ShouldBe(200);
        await FillBucketAsync(new SignedClient(server.S3Url, ServerProcess.AccessKey, ServerProcess.SecretKey));

        foreach (var (name, requests) in (await ListDocumentRoundsAsync(server)).Concat(ListOtherRounds(server.S3Url)))
        {
            var sockets = new List<Socket>();
            try
            {
                var flood = Enumerable
                    .Range(0, Math.Max(Connections, requests.Length))
                    .Select(index => SendAsync(sockets, requests, index))
                    .ToList();
                await CheckServedAsync(quiet, name);
                await WaitWhileProgressingAsync(flood);
                await CheckServedAsync(quiet, name);
                if (name == "MinIO admin API")
                {
                    (await quiet.SendAsync("GET", "/minio/admin/v3/list-users")).Status.ShouldBe(200, name);
                }
            }
            finally
            {
                sockets.ForEach(socket => socket.Dispose());
            }

            server.Log.Lines.Where(line => line.Contains("OutOfMemory", StringComparison.Ordinal)).ShouldBeEmpty(name);
        }

        server.HasExited.ShouldBeFalse();
    }

    [Fact]
    public async Task A_pool_stays_within_512_MiB_during_500_slow_uploads()
    {
        const long LimitBytes = 512 << 20;
        using var directory = new TemporaryDirectory();
        var disks = Enumerable
            .Range(0, 6)
            .Select(index => Directory.CreateDirectory(directory.Join($"d{index}")).FullName);
        await using var server = await ServerProcess.StartAsync(
            new ServerProcessOptions
            {
                Environment = new Dictionary<string, string?>
                {
                    // In a container, the runtime limits the heap to three quarters of the memory.
                    ["DOTNET_GCHeapHardLimit"] = $"0x{LimitBytes / 4 * 3:x}",
                    ["BLEEPSTORE__STORAGE__DISKS"] = string.Join(',', disks),
                    ["BLEEPSTORE__STORAGE__CODE"] = "4+2",
                    ["BLEEPSTORE__STORAGE__MIN_FREE"] = "0",
                },
            },
            Token
        );
        var client = new SignedClient(server.S3Url, ServerProcess.AccessKey, ServerProcess.SecretKey);
        (await client.SendAsync("PUT", $"/{Bucket}")).Status.ShouldBe(200);
        var body = SeededBytes.Create(9_000_000, seed: 2);
        var upload = Sign(
            new TestRequest("PUT", $"/{Bucket}/slow", server.S3Url.Authority) { Body = body },
            server.S3Url
        );

        var responses = await Task.WhenAll(Enumerable.Range(0, 500).Select(_ => SendSlowlyAsync(upload)))
            .WaitAsync(TestTimeout.Limit, Token);

        using var process = Process.GetProcessById(server.Id);
        var refusals = responses
            .Where(response => !response.StartsWith("HTTP/1.1 200", StringComparison.Ordinal))
            .ToList();
        output.WriteLine($"{refusals.Count} uploads were rejected; peak memory {process.PeakWorkingSet64 >> 20} MiB");
        refusals.ShouldAllBe(response => response.Contains("<Code>SlowDown</Code>", StringComparison.Ordinal));
        process.PeakWorkingSet64.ShouldBeLessThan(LimitBytes);
        server.Log.Lines.Where(line => line.Contains("OutOfMemory", StringComparison.Ordinal)).ShouldBeEmpty();
        (await client.SendAsync("GET", $"/{Bucket}/slow")).Body.AsSpan().SequenceEqual(body).ShouldBeTrue();
    }

    /// <summary>Sends the body at about 2 MiB/s until the server responds. Returns the response.</summary>
    private static async Task<string> SendSlowlyAsync(Request request)
    {
        const int PieceBytes = 128 << 10;
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { SendBufferSize = PieceBytes };
        using var answered = CancellationTokenSource.CreateLinkedTokenSource(Token);
        await socket.ConnectAsync(IPAddress.Loopback, request.Port, Token);
        await socket.SendAsync(request.Head, Token);
        var sending = SendBodyAsync();
        var buffer = new byte[4096];
        var response = "";
        while (
            !response.StartsWith("HTTP/1.1 200", StringComparison.Ordinal)
            && !response.Contains("</Error>", StringComparison.Ordinal)
        )
        {
            var count = await socket.ReceiveAsync(buffer, Token);
            count.ShouldBePositive(response);
            response += Encoding.ASCII.GetString(buffer, 0, count);
        }

        await answered.CancelAsync();
        await sending.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return response;

        async Task SendBodyAsync()
        {
            using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(60));
            for (var sent = 0; sent < request.Body.Length; )
            {
                await pace.WaitForNextTickAsync(answered.Token);
                sent += await socket.SendAsync(
                    request.Body.AsMemory(sent, Math.Min(PieceBytes, request.Body.Length - sent)),
                    answered.Token
                );
            }
        }
    }

    // The listings of one account take turns, so a round lasts minutes on a busy machine. Only a round that stops making progress is a fault.
    private static async Task WaitWhileProgressingAsync(List<Task> pending)
    {
        while (pending.Count > 0)
        {
            var ended = await Task.WhenAny(pending).WaitAsync(TestTimeout.Limit, Token);
            await ended;
            pending.Remove(ended);
        }
    }

    private static async Task FillBucketAsync(SignedClient client)
    {
        (await client.SendAsync("PUT", $"/{Bucket}")).Status.ShouldBe(200);
        (await client.SendAsync("PUT", $"/{Bucket}/key", [.. Data, .. Data, .. Data, .. Data])).Status.ShouldBe(200);
        await Parallel.ForAsync(
            0,
            IsLong ? S3Limits.MaxListKeys : 300,
            new ParallelOptions { MaxDegreeOfParallelism = 16 },
            async (index, _) =>
                (await client.SendAsync("PUT", $"/{Bucket}/{index}{Uri.EscapeDataString(LongName)}")).Status.ShouldBe(
                    200
                )
        );
    }

    private static async Task CheckServedAsync(SignedClient client, string round)
    {
        var keys = string.Concat(Enumerable.Range(0, 100).Select(index => $"<Object><Key>{index:D200}</Key></Object>"));
        (await client.SendAsync("PUT", "/quiet/data", Data)).Status.ShouldBe(200, round);
        var download = await client.SendAsync("GET", "/quiet/data");
        (download.Status, download.Body.Length).ShouldBe((200, Data.Length), round);
        (await client.SendAsync("GET", "/quiet?list-type=2")).Status.ShouldBe(200, round);
        (
            await client.SendAsync("POST", "/quiet?delete", Encoding.UTF8.GetBytes($"<Delete>{keys}</Delete>"))
        ).Status.ShouldBe(200, round);
    }

    // No connection reads its response. Where there is a body, every other pass over the requests withholds the last byte.
    private static async Task SendAsync(List<Socket> sockets, Request[] requests, int index)
    {
        var request = requests[index % requests.Length];
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { ReceiveBufferSize = 4096 };
        sockets.Add(socket);
        try
        {
            await socket.ConnectAsync(IPAddress.Loopback, request.Port, Token);
            await socket.SendAsync(request.Head, Token);
            await socket.SendAsync(
                request.Body.AsMemory(0, Math.Max(0, request.Body.Length - (index / requests.Length % 2))),
                Token
            );
            if (request.AwaitsResponse)
            {
                await socket.ReceiveAsync(new byte[1], Token);
            }
        }
        catch (SocketException)
        {
            // The server may end any of these connections.
        }
    }

    private static async Task<List<(string Name, Request[] Requests)>> ListDocumentRoundsAsync(ServerProcess server)
    {
        await using var tables = await TestServer.StartAsync(options => options.Set("server.compatibility", "minio"));
        return
        [
            .. LimitedRoute
                .ListAll(tables.Services)
                .Where(route => route is { MaxBytes: > 0, Method: "PUT" or "POST" })
                .GroupBy(route => IsLong || route.MaxBytes >= 1 << 20 ? route.Name : route.Group)
                .Select(round =>
                    (
                        round.Key,
                        round
                            .Select(route => Create(route, route.IsOnAdminPort ? server.AdminUrl! : server.S3Url))
                            .ToArray()
                    )
                ),
        ];
    }

    // Fills the body with the smallest possible elements, which need the most memory when parsed.
    private static Request Create(LimitedRoute route, Uri endpoint)
    {
        // This server has too little memory to accept a larger IAM archive.
        var length = (int)Math.Min(route.MaxBytes!.Value, 5 << 20);
        var (start, element, end) =
            route.Form is { } form ? (form, "+", "")
            : route.Root.Length > 0
                ? ($"<{route.Root}>", length > 1 << 19 ? $"<a>{new string('b', 15)}</a>" : "<a/>", $"</{route.Root}>")
            : ("{\"policy\":[", "0,", "0]}");
        var text = new StringBuilder(start)
            .Insert(start.Length, element, (length - start.Length - end.Length) / element.Length)
            .Append(end);
        var request = route.CreateRequest(endpoint).WithBody(text.ToString().PadRight(length));
        if (route.Group == "MinIO admin API")
        {
            // An encrypted payload with this algorithm byte makes the server derive a key with Argon2.
            request.Body[32] = 0;
        }

        return Sign(request, endpoint, service: route.Form is null ? "s3" : "iam");
    }

    private static IEnumerable<(string Name, Request[] Requests)> ListOtherRounds(Uri endpoint)
    {
        TestRequest New(string method, string target) => new(method, target, endpoint.Authority);
        Request Get(string target) => Sign(New("GET", target), endpoint) with { AwaitsResponse = true };

        // A CDATA section is not escaped in the request, but is in the response.
        var keys = string.Concat(
            Enumerable
                .Range(0, S3Limits.MaxDeleteKeys)
                .Select(index => $"<Object><Key><![CDATA[{LongName}{index}]]></Key></Object>")
        );
        yield return (
            "DeleteObjects with long keys",
            [Sign(New("POST", $"/{Bucket}?delete").WithBody($"<Delete>{keys}</Delete>"), endpoint)]
        );
        yield return ("listings", [Get($"/{Bucket}?list-type=2"), Get($"/{Bucket}?versions"), Get($"/{Bucket}")]);

        var upload = New("PUT", $"/{Bucket}/upload")
            .With("Content-Length", $"{UploadBytes}")
            .WithBody(new string('a', 32 << 10));
        var copy = New("PUT", $"/{Bucket}/copy").With("x-amz-copy-source", $"{Bucket}/key").With("If-None-Match", "*");
        yield return (
            "transfers",
            [Sign(upload, endpoint), Sign(New("GET", $"/{Bucket}/key"), endpoint), Sign(copy, endpoint)]
        );

        var form = new TestForm()
            .With("key", string.Concat(Enumerable.Repeat("${filename}", 1000)))
            .WithFile("data", new string('a', 7000));
        var headers = Enumerable
            .Range(0, 190)
            .Aggregate(New("GET", "/docs/swagger-ui-bundle.js"), (request, index) =>
                request.With($"x-{index}", new('a', 150))
            );
        yield return (
            "anonymous requests",
            [
                Split(form.WriteTo(New("POST", $"/{Bucket}")), endpoint),
                Split(headers, endpoint) with
                {
                    AwaitsResponse = true,
                },
            ]
        );
    }

    private static Request Sign(TestRequest request, Uri endpoint, string service = "s3")
    {
        if (request.Body.Length > 0)
        {
            request.With("x-amz-checksum-sha256", Convert.ToBase64String(SHA256.HashData(request.Body)));
        }

        new TestSigner(ServerProcess.AccessKey, ServerProcess.SecretKey, ServerProcess.Region)
        {
            Service = service,
        }.SignHeader(request, TimeProvider.System.GetUtcNow());
        return Split(request, endpoint);
    }

    private static Request Split(TestRequest request, Uri endpoint) =>
        new(endpoint.Port, request.ToBytes()[..^request.Body.Length], request.Body);

    private sealed record Request(int Port, byte[] Head, byte[] Body, bool AwaitsResponse = false);
}
