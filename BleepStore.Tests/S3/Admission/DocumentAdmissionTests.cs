using System.Security.Cryptography;
using BleepStore.S3.Pipeline;
using BleepStore.S3.Pipeline.Admission;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Tests.Minio;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.S3.Admission;

/// <summary>Callers without credentials or permissions cannot exhaust the server with documents and forms.</summary>
public sealed class DocumentAdmissionTests
{
    private const string Continue = "100 Continue\r\n\r\n";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("/", false)]
    [InlineData("/files?delete", false)]
    [InlineData("/files?delete", true)]
    public async Task Unfinished_bodies_make_room_for_authorized_requests(string target, bool isSigned)
    {
        await using var server = await TestServer.StartAsync(options => options.Set("limits.request_memory", "32MiB"));
        var (budget, root) = (server.Services.GetRequiredService<MemoryBudget>(), new QueryClient(server));
        (await server.SendAsync("PUT", "/files")).Status.ShouldBe(200);
        var (accessKey, secret) = await root.CreateUserWithKeyAsync("ann");
        var request = CreateForm(server, target, QueryPipeline.MaxFormBytes);
        if (isSigned)
        {
            new TestSigner(accessKey, secret, server.Region).SignHeader(request, TimeProvider.System.GetUtcNow());
        }

        var connections = new List<RawConnection>();
        try
        {
            for (var i = 0; i < 40; i++)
            {
                connections.Add(await RawConnection.OpenAsync(server.Endpoint, Token));
                await connections[i].WriteAsync(request.ToBytes().AsMemory(..^1), Token);
            }

            (await connections[0].ReadResponseAsync("POST", Token)).Status.ShouldBe(503);
            await TestTimeout.UntilAsync(() =>
                server.Services.GetRequiredService<ThrottleCounts>()[ThrottleReason.Memory] >= 20
            );
            await TestTimeout.UntilAsync(() => budget.ReservedBytes <= budget.LimitBytes / 8);
            (await root.IamAsync("GetUser", ("Padding", new string('a', 100_000)))).Ok();
            var keys = string.Concat(
                Enumerable.Range(0, 1000).Select(index => $"<Object><Key>{index:D200}</Key></Object>")
            );
            (await server.SendAsync("POST", "/files?delete", $"<Delete>{keys}</Delete>")).Status.ShouldBe(200);
            (await server.SendAsync("PUT", "/files/large", new string('a', 2 << 20))).Status.ShouldBe(200);
        }
        finally
        {
            connections.ForEach(connection => connection.Dispose());
        }

        await TestTimeout.UntilAsync(() => budget.ReservedBytes == 0);
        server.Log.Lines.ShouldNotContain(line => line.Contains("draining", StringComparison.OrdinalIgnoreCase));
    }

    [Fact]
    public async Task A_connection_with_an_unfinished_form_gives_way_at_the_connection_limit()
    {
        await using var server = await TestServer.StartAsync(options => options.Set("limits.max_connections", "1"));
        using var stalled = await RawConnection.OpenAsync(server.Endpoint, Token);
        await stalled.WriteAsync(
            CreateForm(server, "/", length: 10).With("Expect", "100-continue").ToBytes().AsMemory(..^10),
            Token
        );
        await stalled.ReadUntilAsync(System.Text.Encoding.ASCII.GetBytes(Continue), Token);

        (await server.SendAsync("GET", "/")).Status.ShouldBe(200);
    }

    [Fact]
    public async Task A_form_of_unknown_length_is_rejected_at_its_limit()
    {
        await using var server = await TestServer.StartAsync();
        var request = CreateForm(server, "/", length: 0)
            .With("Transfer-Encoding", "chunked")
            .WithBody($"80000\r\n{new string('a', 0x80000)}");

        (await server.SendAsync(request)).Text.ShouldContain(
            $"The form is longer than {QueryPipeline.MaxFormBytes} bytes."
        );
    }

    [Fact]
    public async Task A_document_with_too_many_elements_is_rejected()
    {
        await using var server = await TestServer.StartAsync();
        await server.SendAsync("PUT", "/files");
        var document = $"<Delete>{string.Concat(Enumerable.Repeat("<a/>", S3Limits.MaxXmlElements))}</Delete>";

        (await server.SendAsync("POST", "/files?delete", document))
            .Element("Message")
            .ShouldContain("more than 100000 elements");
    }

    [Fact]
    public async Task The_file_name_cannot_expand_a_form_beyond_its_limit()
    {
        await using var server = await TestServer.StartAsync();
        var form = new TestForm()
            .With("key", "key")
            .With("x-ignore-a", string.Concat(Enumerable.Repeat("${filename}", 30)))
            .WithFile("", new('a', 1000));

        var response = await server.SendAsync(
            form.WriteTo(new TestRequest("POST", "/files", server.Endpoint.Authority))
        );

        response.Code.ShouldBe(S3Errors.MaxPostPreDataLengthExceededError.Code);
    }

    private static TestRequest CreateForm(TestServer server, string target, int length)
    {
        var request = new TestRequest("POST", target, server.Endpoint.Authority).WithBody(new string('a', length));
        return request
            .With("Content-Type", "application/x-www-form-urlencoded")
            .With("x-amz-checksum-sha256", Convert.ToBase64String(SHA256.HashData(request.Body)));
    }
}
