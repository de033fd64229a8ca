using System.Net;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.S3.OpenApi;

/// <summary>Who opens the endpoint in a browser reads what it is; programs get S3's answer.</summary>
public sealed class WelcomePageTests(TestServerFixture fixture) : IClassFixture<TestServerFixture>
{
    private const string Browser = "text/html,application/xhtml+xml,application/xml;q=0.9,image/avif,image/webp,*/*;q=0.8";

    [Fact]
    public async Task A_browser_gets_a_page_with_this_endpoint_and_the_documents()
    {
        var (answer, body) = await SendAsync("/", ("Accept", Browser), ("Sec-Fetch-Mode", "navigate"));
        answer.StatusCode.ShouldBe(HttpStatusCode.OK);
        answer.Content.Headers.ContentType!.MediaType.ShouldBe("text/html");
        answer.Headers.GetValues("Content-Security-Policy").ShouldHaveSingleItem().ShouldStartWith("default-src 'none'");
        answer.Headers.Vary.ShouldContain("Accept");
        body.ShouldContain($"aws --endpoint-url {fixture.Server.Endpoint.GetLeftPart(UriPartial.Authority)} s3");
        foreach (var link in (string[])["/docs", "/openapi.json", "/health", "/docs/welcome.css"])
        {
            body.ShouldContain($"href=\"{link}\"");
            (await SendAsync(link)).Answer.StatusCode.ShouldBe(HttpStatusCode.OK);
        }

        // Nothing that the policy would keep from working.
        body.ShouldNotContain("<style");
        body.ShouldNotContain("style=");
        body.ShouldNotContain("<script");
    }

    [Theory]
    [InlineData("/", "*/*")]
    [InlineData("/", "")]
    [InlineData("/", "application/xml")]
    [InlineData("/", "text/html, image/gif, image/jpeg, *; q=.2, */*; q=.2")]
    [InlineData("/", Browser, "Sec-Fetch-Mode", "cors")]
    [InlineData("/", Browser, "Origin", "https://www.example.com")]
    [InlineData("/", Browser, "Authorization", "AWS somebody:signature")]
    [InlineData("/?X-Amz-Signature=abc", Browser)]
    [InlineData("/a-bucket", Browser)]
    public async Task Programs_and_requests_for_S3_get_its_answer(string path, string accept, string? name = null, string? value = null)
    {
        var (answer, body) = await SendAsync(path, ("Accept", accept), (name ?? "X-Nothing", value ?? "1"));
        ((int)answer.StatusCode).ShouldBeGreaterThanOrEqualTo(400);
        body.ShouldContain("<Error><Code>");
    }

    [Fact]
    public async Task What_the_request_says_stays_text()
    {
        var (_, body) = await SendAsync("/", ("Accept", Browser), ("Host", "a$(id)'b"));
        body.ShouldNotContain("$(id)");
    }

    private async Task<(HttpResponseMessage Answer, string Body)> SendAsync(string path, params (string Name, string Value)[] headers)
    {
        using var request = new HttpRequestMessage(HttpMethod.Get, new Uri(path, UriKind.Relative));
        foreach (var (name, value) in headers)
        {
            request.Headers.TryAddWithoutValidation(name, value).ShouldBeTrue();
        }

        var answer = await fixture.Server.CreateHttpClient().SendAsync(request, TestContext.Current.CancellationToken);
        return (answer, await answer.Content.ReadAsStringAsync(TestContext.Current.CancellationToken));
    }
}
