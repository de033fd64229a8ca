using System.Text.Json.Nodes;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Admin.Status;

/// <summary>After a reload, the console reads the findings with the only credentials that it has kept.</summary>
public sealed class FindingsRouteTests
{
    private const string Route = "/admin/findings";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_root_session_reads_the_findings_of_the_status_and_no_other_route()
    {
        await using var server = await TestServer.StartAsync();
        await server.RunCommandAsync("bucket", "create", "shared", "--key", "read", "--expires", "2d");
        var expected = await server.WaitForFindingAsync(StatusKinds.UserAccessExpiring);
        var session = await new QueryClient(server).StsAsync("GetSessionToken");

        var (status, text) = await GetAsync(server, session, Route);

        status.ShouldBe(200, text);
        var view = JsonNode.Parse(text)!;
        view["findings"]!.AsArray().Select(finding => (string?)finding!["message"]).ShouldContain(expected.Message);
        ((int)view["server_count"]!).ShouldBe(1);
        (await GetAsync(server, session, "/admin/overview")).Status.ShouldBe(403);
        (await GetAsync(server, session, "/admin/config")).Status.ShouldBe(403);
    }

    [Fact]
    public async Task No_other_session_reads_the_findings()
    {
        await using var server = await TestServer.StartAsync(options =>
            options
                .Set("auth.users.0.id", "tenant")
                .Set("auth.users.0.access_key", "tenant")
                .Set("auth.users.0.secret_key", "the-secret-of-the-tenant")
        );
        var root = new QueryClient(server);
        var (accessKey, secret) = await root.CreateUserWithKeyAsync("ann");
        (string, string) policy = ("Policy", QueryClient.Allow("*"));
        QueryResult[] sessions =
        [
            await new QueryClient(server, accessKey, secret).StsAsync("GetSessionToken"),
            await new QueryClient(server, "tenant", "the-secret-of-the-tenant").StsAsync("GetSessionToken"),
            await root.StsAsync("GetFederationToken", ("Name", "guest"), policy),
        ];

        foreach (var session in sessions)
        {
            (await GetAsync(server, session, Route)).Status.ShouldBe(403);
        }
    }

    private static async Task<(int Status, string Text)> GetAsync(TestServer server, QueryResult session, string path)
    {
        var request = new TestRequest("GET", path, server.AdminEndpoint!.Authority);
        request.With("x-amz-security-token", session.Ok()["SessionToken"]!);
        new TestSigner(session["AccessKeyId"]!, session["SecretAccessKey"]!, server.Region).SignHeader(
            request,
            TimeProvider.System.GetUtcNow()
        );
        using var message = new HttpRequestMessage(HttpMethod.Get, path);
        foreach (var (name, value) in request.Headers)
        {
            message.Headers.TryAddWithoutValidation(name, value);
        }

        using var client = server.CreateAdminClient();
        using var response = await client.SendAsync(message, Token);
        return ((int)response.StatusCode, await response.Content.ReadAsStringAsync(Token));
    }
}
