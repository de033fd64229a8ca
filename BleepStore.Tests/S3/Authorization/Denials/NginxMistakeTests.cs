using BleepStore.S3.Authentication.Signatures;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Repository;
using BleepStore.Tests.WebConsole;
using Microsoft.Extensions.DependencyInjection;
using static BleepStore.Tests.S3.Authorization.Denials.DenialSite;

namespace BleepStore.Tests.S3.Authorization.Denials;

/// <summary>Each usual mistake in a real nginx leads to a setting that the manual also names, and that setting fixes it.</summary>
[Part(Parts.Services)]
public sealed class NginxMistakeTests
{
    private const string Pass = "proxy_pass UPSTREAM;";
    private const string Host = "proxy_set_header Host $http_host";
    private const string Right = $"location / {{ {Pass} {Host}; }}";
    private const string Cached = $"proxy_cache objects; {Right}";
    private const string PlainPass = "proxy_pass without a path";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData($"location / {{ {Pass} }}", "GET", Cat, "", "The server received the host '127.0.0.1:", Host)]
    [InlineData($"location / {{ {Pass} proxy_set_header Host $host; }}", "GET", Cat, "", "the host '127.0.0.1',", Host)]
    [InlineData(
        $"location / {{ {Pass} proxy_set_header X-Forwarded-Host $http_host; }}",
        "GET",
        Cat,
        "",
        "The secret key is right. The client signed the host",
        Host
    )]
    [InlineData(
        $"location / {{ proxy_pass UPSTREAM/; {Host}; }}",
        "PUT",
        "/photos/a//b",
        "",
        "The client signed the path '/photos/a//b', but the server received '/photos/a/b'.",
        PlainPass
    )]
    [InlineData(
        Cached,
        "HEAD",
        Cat,
        "",
        "The client signed a HEAD request, but the server received 'GET'.",
        "proxy_cache off"
    )]
    [InlineData(Cached, "GET", Cat, "range", "The signed header 'range' is missing.", "proxy_cache off")]
    public async Task The_cause_names_the_setting(
        string mistake,
        string method,
        string target,
        string header,
        string observation,
        string setting
    )
    {
        await using var site = await StartAsync();
        (string, string)[] headers = header.Length == 0 ? [] : [(header, "bytes=0-1")];

        var rejected = await SendAsync(site, mistake, method, target, "", headers);
        var accepted = await SendAsync(site, Right, method, target, "", headers);

        await ExpectAsync(site, rejected, observation, setting);
        accepted.Status.ShouldBeLessThan(300, accepted.Text);
    }

    [Theory]
    [InlineData("/s3", "The client signed the path '/s3/photos/cat', but the server received '/photos/cat'.")]
    [InlineData("/files", "the path '/photos/cat'")]
    public async Task A_removed_path_prefix_leads_to_the_root_location(string prefix, string observation)
    {
        await using var site = await StartAsync();

        var rejected = await SendAsync(
            site,
            $"location {prefix}/ {{ proxy_pass UPSTREAM/; {Host}; }}",
            "GET",
            prefix + Cat,
            ""
        );

        await ExpectAsync(site, rejected, observation, PlainPass);
    }

    [Fact]
    public async Task A_dropped_header_with_an_underscore_is_named()
    {
        const string Setting = "ignore_invalid_headers off";
        await using var site = await StartAsync();

        var rejected = await SendAsync(site, Right, "PUT", Cat, "a", ("x-amz-meta-file_name", "a"));
        var accepted = await SendAsync(site, $"{Setting}; {Right}", "PUT", Cat, "a", ("x-amz-meta-file_name", "a"));

        await ExpectAsync(site, rejected, "The signed header 'x-amz-meta-file_name' is missing.", Setting);
        accepted.Status.ShouldBe(200, accepted.Text);
    }

    [Fact]
    public async Task The_manual_explains_the_body_limit_that_the_server_never_sees()
    {
        const string Setting = "client_max_body_size 0";
        await using var site = await StartAsync();
        var body = new string('a', (1 << 20) + 1);

        var rejected = await SendAsync(site, Right, "PUT", Cat, body);
        var accepted = await SendAsync(site, $"{Setting}; {Right}", "PUT", Cat, body);

        rejected.Status.ShouldBe(413);
        rejected.Header("x-amz-request-id").ShouldBeNull();
        FindTroubleshootingRow(Setting).ShouldContain("413");
        accepted.Status.ShouldBe(200, accepted.Text);
    }

    [Fact]
    public async Task A_slow_buffered_upload_is_not_called_a_wrong_clock()
    {
        const string Setting = "proxy_request_buffering off";
        var clock = new FakeTimeProvider(TimeProvider.System.GetUtcNow());
        await using var site = await StartAsync(options => options.Time = clock);
        await site.SetUserPolicyAsync(Statement("Allow", "s3:PutObject"));
        var key = await site
            .Server.Services.GetRequiredService<ICredentialLookup>()
            .FindAsync(site.Ann.AccessKey, Token);

        var rejected = await UploadSlowlyAsync(Right, hasArrived: () => true);
        var accepted = await UploadSlowlyAsync($"{Setting}; {Right}", hasArrived: () => key!.LastUse is not null);

        rejected.ErrorCode.ShouldBe("RequestTimeTooSkewed");
        await ExpectAsync(site, rejected, "20 minutes before the server received it", Setting);
        accepted.Status.ShouldBe(200, accepted.Text);

        async Task<RawResponse> UploadSlowlyAsync(string settings, Func<bool> hasArrived)
        {
            await using var proxy = await NginxProxy.StartAsync(site.Server.Endpoint, settings);
            var request = new TestRequest("PUT", Cat, proxy.Url.Authority).WithBody("slow");
            site.Sign(request, site.Ann);
            using var connection = await RawConnection.OpenAsync(proxy.Url, Token);
            await connection.WriteAsync(request.ToBytes().AsMemory(..^1), Token);
            await TestTimeout.UntilAsync(hasArrived);
            clock.Advance(TimeSpan.FromMinutes(20));
            await connection.WriteAsync(request.Body.AsMemory(^1), Token);
            return await connection.ReadResponseAsync("PUT", Token);
        }
    }

    private static async Task<RawResponse> SendAsync(
        DenialSite site,
        string settings,
        string method,
        string target,
        string body,
        params (string Name, string Value)[] headers
    )
    {
        await using var proxy = await NginxProxy.StartAsync(site.Server.Endpoint, settings);
        var request = new TestRequest(method, target, proxy.Url.Authority).WithBody(body);
        foreach (var (name, value) in headers)
        {
            request.With(name, value);
        }

        site.Sign(request, site.Root with { AlsoSigns = [.. headers.Select(header => header.Name)] });
        return await RawConnection.SendAsync(proxy.Url, request, Token);
    }

    private static async Task ExpectAsync(DenialSite site, RawResponse rejected, string observation, string setting)
    {
        rejected.Status.ShouldBe(403, rejected.Text);
        var cause = await site.CauseAsync(rejected);
        cause.ShouldContain(observation, Case.Sensitive);
        cause.ShouldContain(setting, Case.Sensitive);
        cause.ShouldEndWith(".", customMessage: "the log must not truncate the cause");
        FindTroubleshootingRow(setting).ShouldStartWith("|");
    }

    private static string FindTroubleshootingRow(string setting) =>
        File.ReadLines(RepositoryFiles.Absolute("docs/operate/troubleshooting.md"))
            .First(line => line.Replace("`", "", StringComparison.Ordinal).Contains(setting, StringComparison.Ordinal));
}
