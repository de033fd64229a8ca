using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Api.Hosting;

/// <summary>Client details from a trusted proxy apply to every API, not only S3.</summary>
public sealed class ForwardedFactsTests
{
    private const string OfficeOverTls = """
        {"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"iam:ListUsers","Resource":"*",
        "Condition":{"Bool":{"aws:SecureTransport":"true"},"IpAddress":{"aws:SourceIp":"192.0.2.0/24"}}}]}
        """;

    [Theory]
    [InlineData("127.0.0.1", "192.0.2.7", "https", 200)]
    [InlineData("127.0.0.1", "198.51.100.7", "https", 403)]
    [InlineData("127.0.0.1", "192.0.2.7", "http", 403)]
    [InlineData("10.0.0.0/8", "192.0.2.7", "https", 403)]
    public async Task IAM_policies_see_the_forwarded_client(string trusted, string client, string scheme, int status)
    {
        await using var server = await TestServer.StartAsync(options => options.Set("server.trusted_proxies", trusted));
        var root = new QueryClient(server);
        var (key, secret) = await root.CreateUserWithKeyAsync("office");
        (
            await root.IamAsync(
                "PutUserPolicy",
                ("UserName", "office"),
                ("PolicyName", "office"),
                ("PolicyDocument", OfficeOverTls)
            )
        ).Ok();
        var user = new QueryClient(server, key, secret)
        {
            Spoil = request => request.With("X-Forwarded-For", client).With("X-Forwarded-Proto", scheme),
        };

        (await user.IamAsync("ListUsers")).Status.ShouldBe(status);

        // The line is logged after the response, so stop the server to flush it.
        await server.StopAsync(TestContext.Current.CancellationToken);
        var remote = trusted == "127.0.0.1" ? client : "127.0.0.1";
        server.Log.Lines.ShouldContain(line =>
            line.Contains("operation=ListUsers", StringComparison.Ordinal)
            && line.Contains($"remote={remote} ", StringComparison.Ordinal)
        );
    }

    [Fact]
    public async Task The_admin_API_names_the_forwarded_client_that_it_rejects()
    {
        await using var server = await TestServer.StartAsync(options =>
            options.Set("server.trusted_proxies", "127.0.0.1")
        );
        using var request = new HttpRequestMessage(HttpMethod.Get, "/admin/v1/info");
        request.Headers.Add("X-Forwarded-For", "192.0.2.7");

        using var answer = await server.CreateAdminClient().SendAsync(request, TestContext.Current.CancellationToken);

        ((int)answer.StatusCode).ShouldBe(401);
        await server.Log.WaitForAsync("from 192.0.2.7 was denied");
    }

    [Theory]
    [InlineData("X-Forwarded-For", "192.0.2.7")]
    [InlineData("X-Forwarded-Proto", "https")]
    [InlineData("Forwarded", "proto=https")]
    public async Task Metrics_are_served_to_local_clients_but_not_through_a_local_proxy(string name, string value)
    {
        await using var server = await TestServer.StartAsync(options =>
            options.Set("server.trusted_proxies", "127.0.0.1")
        );

        (await AskAsync(server, new TestRequest("GET", "/metrics", server.Endpoint.Authority))).ShouldBe(200);
        (
            await AskAsync(server, new TestRequest("GET", "/metrics", server.Endpoint.Authority).With(name, value))
        ).ShouldBe(401);
    }

    [Theory]
    [InlineData("s3.xn--mnchen-3ya.example")]
    [InlineData("xn--9999999999")]
    [InlineData("a_b.example")]
    public async Task The_host_is_used_verbatim_even_if_it_is_not_a_valid_domain_name(string host)
    {
        await using var server = await TestServer.StartAsync(options =>
            options
                .Set("server.trusted_proxies", "127.0.0.1")
                .Set("server.buckets", "named")
                .Set("auth.secret_key", "private-secret")
        );
        foreach (var forwarded in (string?[])[null, host, ":_x", "xn--9999999999"])
        {
            var request = new TestRequest("GET", "/named", host);
            new TestSigner(server.AccessKey, server.SecretKey).SignHeader(request, TimeProvider.System.GetUtcNow());
            (
                await AskAsync(server, forwarded is null ? request : request.With("X-Forwarded-Host", forwarded))
            ).ShouldBe(200, forwarded);
        }
    }

    private static async Task<int> AskAsync(TestServer server, TestRequest request) =>
        (await RawClient.SendAsync(server.Endpoint, request.ToBytes(), TestContext.Current.CancellationToken)).Status;
}
