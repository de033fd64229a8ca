using BleepStore.Tests.Minio;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Api.Hosting;

/// <summary>The default secret and the open metrics are only for clients on the server's own host.</summary>
public sealed class LocalClientTests
{
    [Theory]
    [InlineData("localhost:1", "", false, true)]
    [InlineData("LOCALHOST.", "", false, true)]
    [InlineData("store.localhost", "", false, true)]
    [InlineData("127.0.0.2:1", "", false, true)]
    [InlineData("[::1]:1", "", false, true)]
    [InlineData("host.docker.internal:1", "", false, true)]
    [InlineData("host.containers.internal", "", false, true)]
    [InlineData("aspire.dev.internal", "", false, true)]
    [InlineData("s3.test", "", false, true)]
    [InlineData("page.example", "", false, false)]
    [InlineData("localhost.page.example", "", false, false)]
    [InlineData("notlocalhost", "", false, false)]
    [InlineData("127.0.0.1.page.example", "", false, false)]
    [InlineData("s3.corp.internal", "", false, false)]
    [InlineData("localhost", "X-Forwarded-For: 127.0.0.1", false, false)]
    [InlineData("localhost", "X-Forwarded-Proto: https", false, false)]
    [InlineData("localhost", "Forwarded: for=192.0.2.7", false, false)]
    [InlineData("localhost", "X-Real-IP: 192.0.2.7", false, false)]
    [InlineData("localhost", "X-Real-IP: 192.0.2.7", true, false)]
    [InlineData("localhost", "X-Forwarded-For: 192.0.2.7", true, false)]
    [InlineData("localhost", "X-Forwarded-For: 192.0.2.7, 127.0.0.2", true, false)]
    [InlineData("localhost", "X-Forwarded-For: 127.0.0.1", true, true)]
    [InlineData("s3.test", "X-Forwarded-For: 127.0.0.1", true, false)]
    [InlineData("localhost", "X-Forwarded-Proto: https", true, false)]
    [InlineData("page.example", "Forwarded: for=127.0.0.1;host=localhost", true, false)]
    public async Task The_default_secret_and_the_metrics_have_the_same_test(
        string host,
        string header,
        bool isTrusted,
        bool isLocal
    )
    {
        await using var server = await TestServer.StartAsync(options =>
            options
                .Set("server.domains", "s3.test")
                .Set("server.trusted_proxies", isTrusted ? "127.0.0.1" : "192.0.2.1")
        );
        var list = Create("/", host, header);
        new TestSigner(server.AccessKey, server.SecretKey, server.Region).SignHeader(
            list,
            TimeProvider.System.GetUtcNow()
        );

        var listed = await server.SendAsync(list);
        var metrics = await server.SendAsync(Create("/metrics", host, header));

        (listed.Status, metrics.Status).ShouldBe(isLocal ? (200, 200) : (403, 401));
        listed.Text.Contains("Set auth.access_key and auth.secret_key", StringComparison.Ordinal).ShouldBe(!isLocal);
    }

    [Theory]
    [InlineData("Allow", "IpAddress", "127.0.0.1", 200, 403)]
    [InlineData("Allow", "NotIpAddress", "192.0.2.0/24", 200, 403)]
    [InlineData("Deny", "IpAddress", "192.0.2.0/24", 200, 403)]
    [InlineData("Deny", "NotIpAddress", "127.0.0.1", 200, 403)]
    public async Task Behind_an_untrusted_proxy_on_this_host_the_source_address_counts_against_the_request(
        string effect,
        string comparison,
        string network,
        int direct,
        int forwarded
    )
    {
        const string Read = """ "Principal": "*", "Action": "s3:GetObject", "Resource": "arn:aws:s3:::files/*" """;
        var open = effect == "Deny" ? $$""", {"Effect": "Allow", {{Read}} }""" : "";
        var policy = $$"""
            {"Version": "2012-10-17", "Statement": [
                {"Effect": "{{effect}}", {{Read}}, "Condition": {"{{comparison}}": {"aws:SourceIp": "{{network}}"} } }{{open}}]}
            """;
        await using var server = await TestServer.StartAsync();
        await server.SendAsync("PUT", "/files");
        await server.SendAsync("PUT", "/files/key", "data");
        (await server.SendAsync("PUT", "/files?policy", policy)).Status.ShouldBe(204);

        (await server.SendAsync(Create("/files/key", "localhost", header: ""))).Status.ShouldBe(direct);
        (await server.SendAsync(Create("/files/key", "localhost", "X-Forwarded-For: 192.0.2.7"))).Status.ShouldBe(
            forwarded
        );
    }

    private static TestRequest Create(string path, string host, string header)
    {
        var request = new TestRequest("GET", path, host);
        return header.Split(": ") is [var name, var value] ? request.With(name, value) : request;
    }
}
