using System.Net;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Api.Hosting;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.WebConsole;

/// <summary>The admin listener serves signed S3 requests under <c>/console/s3</c>.</summary>
public sealed class ConsoleS3EndpointTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("text/html", "text/html", true)]
    [InlineData("video/x+xml", "video/x+xml", true)]
    [InlineData("Application/JavaScript", "text/plain", true)]
    [InlineData("text/css", "text/plain", true)]
    [InlineData("multipart/x-mixed-replace", "text/plain", true)]
    [InlineData("application/pdf", "application/pdf", false)]
    [InlineData("video/mp4", "video/mp4", false)]
    public async Task Objects_are_sandboxed_and_HEAD_reports_the_stored_type(
        string stored,
        string served,
        bool isSandboxed
    )
    {
        await using var server = await StartAsync(stored);

        using var get = await SendSignedAsync(server, HttpVerb.GET);
        using var head = await SendSignedAsync(server, HttpVerb.HEAD);

        get.Content.Headers.ContentType!.MediaType.ShouldBe(served);
        get.Headers.GetValues("Content-Security-Policy")
            .Single()
            .ShouldStartWith(isSandboxed ? "sandbox allow-downloads;" : "script-src 'none';");
        get.Headers.GetValues("X-Content-Type-Options").ShouldBe(["nosniff"]);
        head.Content.Headers.ContentType!.MediaType.ShouldBe(stored);
    }

    [Theory]
    [InlineData("server.domains", "example.com", HttpStatusCode.OK)]
    [InlineData("server.website_domains", "example.com", HttpStatusCode.OK)]
    [InlineData("console.enabled", "false", HttpStatusCode.Unauthorized)]
    public async Task The_endpoint_ignores_bucket_domains_and_is_disabled_with_the_console(
        string setting,
        string value,
        HttpStatusCode expected
    )
    {
        await using var server = await StartAsync("text/plain", options => options.Set(setting, value));
        using var response = await SendSignedAsync(server, HttpVerb.GET);
        response.StatusCode.ShouldBe(expected);
    }

    [Fact]
    public async Task A_public_object_requires_a_signature_on_the_admin_listener()
    {
        await using var server = await StartAsync("text/plain");
        await server.Client.DeletePublicAccessBlockAsync(new() { BucketName = "photos" }, Token);
        await server.Client.PutBucketPolicyAsync(
            "photos",
            """{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::photos/*"}]}""",
            Token
        );
        (await server.CreateHttpClient().GetStringAsync("/photos/key", Token)).ShouldBe("content");

        foreach (var query in (string[])["", "?X-Amz-Signature=0", "?x-amz-signature=0", "?X-Amz-Signatur%65"])
        {
            using var response = await server.CreateAdminClient().GetAsync("/console/s3/photos/key" + query, Token);
            ((int)response.StatusCode).ShouldBeInRange(400, 404, query);
        }
    }

    [Fact]
    public async Task Browsers_can_open_more_connections_than_are_reserved_for_the_admin_API()
    {
        await using var server = await TestServer.StartAsync(options => options.Set("limits.max_connections", "2"));
        for (var open = 0; open < DescriptorLimit.AdminConnections + 4; open++)
            (await server.CreateAdminClient().GetStringAsync("/console/settings.json", Token)).ShouldStartWith("{");
    }

    [Fact]
    public async Task An_invalid_internationalized_host_name_is_not_an_error()
    {
        await using var server = await TestServer.StartAsync();
        foreach (
            var url in (Uri[])
                [
                    server.Endpoint,
                    new(server.AdminEndpoint!, "/console/"),
                    new(server.AdminEndpoint!, "/console/settings.json"),
                ]
        )
        {
            using var request = new HttpRequestMessage(HttpMethod.Get, url)
            {
                Headers = { { "Host", "xn--9999999999" }, { "Accept", "text/html" } },
            };
            using var response = await server.CreateHttpClient().SendAsync(request, Token);
            response.StatusCode.ShouldBe(HttpStatusCode.OK, url.AbsolutePath);
        }
    }

    [Theory]
    [InlineData("console.example.com", false, true)]
    [InlineData("console.example.com:9000", true, false)]
    [InlineData("other.example.com", false, false)]
    [InlineData("other.example.com", true, true)]
    public async Task The_S3_port_sandboxes_objects_only_on_the_origin_of_the_console(
        string host,
        bool hasLoadedConsole,
        bool isSandboxed
    )
    {
        await using var server = await StartAsync("text/html", options =>
            options.Set("console.url", "https://console.example.com")
        );
        var page = new TestRequest("GET", "/console/", host.Split(':')[0]);
        var cookie = (await RawClient.SendAsync(server.AdminEndpoint!, page.ToBytes(), Token)).Header("Set-Cookie");
        var request = new TestRequest("GET", "/photos/key", host);
        new TestSigner(server.AccessKey, server.SecretKey).Presign(request, TimeProvider.System.GetUtcNow());
        request.With("Cookie", hasLoadedConsole ? cookie!.Split(';')[0] : "other=1");

        var response = await RawClient.SendAsync(server.Endpoint, request.ToBytes(), Token);

        response.Text.ShouldBe("content");
        (response.Header("Content-Security-Policy") is not null).ShouldBe(isSandboxed);
    }

    private static async Task<TestServer> StartAsync(string contentType, Action<TestServerOptions>? configure = null)
    {
        var server = await TestServer.StartAsync(options =>
        {
            // The default secret is rejected under a public host name.
            options.Set("auth.secret_key", "not-the-default-secret");
            configure?.Invoke(options);
        });
        await server.Client.PutBucketAsync("photos", Token);
        await server.Client.PutObjectAsync(
            new PutObjectRequest
            {
                BucketName = "photos",
                Key = "key",
                ContentBody = "content",
                ContentType = contentType,
            },
            Token
        );
        return server;
    }

    // The public host name appears only in the signature and the Host header.
    private static async Task<HttpResponseMessage> SendSignedAsync(TestServer server, HttpVerb verb)
    {
        var signer = server.CreateClient(server.AccessKey, server.SecretKey, config =>
            config.ServiceURL = "http://console.example.com:9091"
        );
        var url = new Uri(
            await signer.GetPreSignedURLAsync(
                new()
                {
                    BucketName = "photos",
                    Key = "key",
                    Verb = verb,
                    Expires = TimeProvider.System.GetUtcNow().UtcDateTime.AddHours(1),
                }
            )
        );
        using var request = new HttpRequestMessage(new HttpMethod(verb.ToString()), "/console/s3" + url.PathAndQuery)
        {
            Headers = { Host = url.Authority },
        };
        return await server.CreateAdminClient().SendAsync(request, Token);
    }
}
