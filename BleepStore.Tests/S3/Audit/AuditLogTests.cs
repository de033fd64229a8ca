using System.Net.Http.Headers;
using System.Text.Json.Nodes;
using BleepStore.Admin.Routes;
using BleepStore.S3.Operations;
using BleepStore.S3.Operations.QueryApi;
using BleepStore.S3.Pipeline.Audit;
using BleepStore.S3.Requests;
using BleepStore.Tests.S3.Identities.Oidc;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Golden;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.S3.Audit;

/// <summary>Which requests the audit log records, and what the records contain.</summary>
public sealed class AuditLogTests
{
    private const string Token = "admin-token-0123456789abcdef";

    private static CancellationToken Cancellation => TestContext.Current.CancellationToken;

    /// <summary>Sends every request that the server defines, so a new operation, action or route is tested without a change here.</summary>
    [Fact]
    [Part(Parts.Slow)]
    public async Task Every_operation_action_and_route_is_recorded_unless_it_only_reads_or_addresses_objects()
    {
        await using var server = await StartAsync();
        var root = new QueryClient(server);
        var expected = new List<string>();
        foreach (var definition in S3Operations.All.Select(route => route.Definition))
        {
            var path = definition.Resource switch
            {
                S3Resource.Service => "/",
                S3Resource.Bucket => "/every",
                _ => "/every/key",
            };
            await root.S3Async(
                definition.Method,
                definition.Query.IsEmpty ? path : $"{path}?{string.Join('&', definition.Query)}",
                headers: definition.Header is { } header ? [(header, "every/other")] : []
            );
            expected.AddRange(definition.IsAudited ? [$"api=s3 action=\"{definition.Name}\""] : []);
        }

        var actions = server.Services.GetServices<IQueryActions>().SelectMany(group => group.Actions).ToArray();
        foreach (var action in actions)
        {
            await root.SendAsync(action.Service.Name, action.Service.Version, action.Name);
            expected.AddRange(action.IsAudited ? [$"api={action.Service.Name} action=\"{action.Name}\""] : []);
        }

        var admin = Admin(server, Token);
        foreach (var (route, _) in server.Services.GetServices<IAdminRoutes>().SelectMany(group => group.Routes))
        {
            using var request = new HttpRequestMessage(
                new HttpMethod(route.Method),
                route.Path.Replace("{}", "missing", StringComparison.Ordinal)
            );
            using var response = await admin.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Cancellation);
            expected.AddRange(route.Method == "GET" ? [] : [$"api=admin action=\"{route.Name}\""]);
        }

        var records = await RecordsAsync(server);
        records
            .Select(line =>
                line[
                    line.IndexOf("api=", StringComparison.Ordinal)..line.IndexOf(" resource=", StringComparison.Ordinal)
                ]
            )
            .ShouldBe(expected, ignoreOrder: true);

        // An exemption that does not follow from the HTTP method or the verb Get or List must be reviewed.
        var exempt = S3Operations
            .All.Select(route => route.Definition)
            .Where(definition => !definition.IsAudited)
            .Select(definition => definition.Name)
            .Concat(actions.Where(action => !action.IsAudited).Select(action => action.Name))
            .Where(name =>
                !((string[])["Get", "List", "Head"]).Any(verb => name.StartsWith(verb, StringComparison.Ordinal))
            );
        GoldenFile.ShouldMatch(
            "audit-exemptions.txt",
            string.Concat(
                exempt.Distinct(StringComparer.Ordinal).Order(StringComparer.Ordinal).Select(name => name + "\n")
            )
        );
    }

    [Fact]
    public async Task A_record_names_the_caller_the_change_and_the_outcome()
    {
        await using var server = await StartAsync();
        var root = new QueryClient(server);
        var (key, secret) = await root.CreateUserWithKeyAsync("ann");
        var attached = (
            await root.IamAsync(
                "AttachUserPolicy",
                ("UserName", "ann"),
                ("PolicyArn", "arn:aws:iam::aws:policy/AmazonS3ReadOnlyAccess")
            )
        ).Ok();
        await root.S3Async("PUT", "/reports");
        await new QueryClient(server, key, secret).S3Async("DELETE", "/reports?policy");
        using var disabled = await Admin(server, Token)
            .PutAsJsonAsync($"/admin/credentials/{key}/status", new JsonObject { ["active"] = false }, Cancellation);

        var records = await RecordsAsync(server);

        Find(records, "CreateAccessKey")
            .ShouldContain($"resource=\"ann\" details=\"NewAccessKey={key}\" outcome=success");
        Find(records, "AttachUserPolicy")
            .ShouldContain($"request_id={attached["RequestId"]} remote=127.0.0.1 principal=\"arn:aws:iam::");
        Find(records, "AttachUserPolicy")
            .ShouldContain(
                "resource=\"ann\" details=\"PolicyArn=arn:aws:iam::aws:policy/AmazonS3ReadOnlyAccess\" outcome=success status=200"
            );
        Find(records, "DeleteBucketPolicy")
            .ShouldContain(
                $":user/ann\" access_key=\"{key}\" api=s3 action=\"DeleteBucketPolicy\" resource=\"reports\" details=\"-\" outcome=denied status=403 error=AccessDenied"
            );
        Find(records, "PUT /admin/credentials/{}/status").ShouldContain("principal=\"admin token\"");
        Find(records, "PUT /admin/credentials/{}/status")
            .ShouldContain($"resource=\"/admin/credentials/{key}/status\" details=\"active=false\"");
    }

    [Fact]
    public async Task Failed_sign_ins_are_recorded_on_every_api_and_no_record_contains_a_secret()
    {
        await using var server = await StartAsync();
        await using var provider = await TestProvider.StartAsync();
        var (wrong, jwt) = (new QueryClient(server, server.AccessKey, "guessed-secret"), provider.Token());
        await wrong.S3Async("GET", "/");
        await wrong.StsAsync("GetSessionToken");
        await new QueryClient(server, "secret-in-the-wrong-field", "x").IamAsync("ListUsers");
        await wrong.StsAsync(
            "AssumeRoleWithWebIdentity",
            ("RoleArn", "arn:aws:iam::000000000000:role/r"),
            ("RoleSessionName", "session"),
            ("WebIdentityToken", jwt)
        );
        using var status = await Admin(server, "guessed-token")
            .GetAsync(new Uri("/admin/status", UriKind.Relative), Cancellation);
        var permissions = new TestRequest("GET", "/console/rights", server.AdminEndpoint!.Authority);
        new TestSigner(server.AccessKey, "guessed-secret").SignHeader(permissions, TimeProvider.System.GetUtcNow());
        await RawConnection.SendAsync(server.AdminEndpoint, permissions, Cancellation);
        await RawConnection.SendAsync(
            server.Endpoint,
            new TestRequest("GET", "/metrics", server.Endpoint.Authority)
                .With("Authorization", "Bearer guessed-token")
                .With("X-Forwarded-For", "192.0.2.1"),
            Cancellation
        );
        var admin = Admin(server, Token);
        using var created = await admin.PostAsJsonAsync(
            "/admin/credentials",
            new JsonObject { ["access_key"] = "chosen-key", ["secret_key"] = "chosen-secret-0123456789" },
            Cancellation
        );
        using var backup = await admin.PostAsJsonAsync(
            "/admin/backup",
            new JsonObject { ["target"] = "ftp://user:url-password@host/" },
            Cancellation
        );

        var records = await RecordsAsync(server);

        foreach (
            var action in (string[])
                [
                    "ListBuckets",
                    "GetSessionToken",
                    "ListUsers",
                    "AssumeRoleWithWebIdentity",
                    "GET /admin/status",
                    "GET /console/rights",
                    "GET /metrics",
                ]
        )
        {
            Find(records, action).ShouldContain("outcome=authentication_failed");
        }

        Find(records, "GetSessionToken").ShouldContain($"principal=\"-\" access_key=\"{server.AccessKey}\"");
        Find(records, "POST /admin/credentials").ShouldContain("access_key=chosen-key");
        Find(records, "POST /admin/backup").ShouldContain("target=ftp://***@host/");
        foreach (var secret in (string[])["guessed", "wrong-field", "chosen-secret", "url-password", Token, jwt[^20..]])
        {
            string.Join('\n', records).ShouldNotContain(secret);
        }
    }

    [Fact]
    public async Task Text_from_a_client_cannot_forge_a_record_or_a_field()
    {
        await using var server = await StartAsync();
        await new QueryClient(server).IamAsync(
            "AddUserToGroup",
            ("GroupName", "g\" outcome=success\r\n\u001b[2J"),
            ("UserName", "u&PolicyArn=p\"" + new string('x', 5000))
        );

        var record = (await RecordsAsync(server)).ShouldHaveSingleItem();

        record.ShouldContain(
            @"resource=""g\u0022 outcome=success\u000D\u000A\u001B[2J"" details=""UserName=u%26PolicyArn=p\u0022x"
        );
        record.ShouldContain("…\" outcome=failure status=400");
        record.Length.ShouldBeLessThan(1000);
    }

    [Fact]
    public async Task A_flood_of_failed_sign_ins_is_summarized_and_hides_no_change()
    {
        var time = new FakeTimeProvider(TimeProvider.System.GetUtcNow());
        await using var server = await TestServer.StartAsync(options => options.Time = time);
        for (var i = 0; i < 25; i++)
        {
            await new QueryClient(server, server.AccessKey, "guess").IamAsync("ListUsers");
        }

        (await new QueryClient(server).IamAsync("CreateUser", ("UserName", "ann"))).Ok();
        time.Advance(FailedSignInLimiter.Window);

        var records = await RecordsAsync(server);
        records
            .Count(line => line.Contains("authentication_failed", StringComparison.Ordinal))
            .ShouldBe(FailedSignInLimiter.MaxPerSource);
        Find(records, "CreateUser").ShouldContain("outcome=success");
        records[^1].ShouldContain("Suppressed 15 audit records of failed sign-ins; 15 of them came from 127.0.0.1");
    }

    [Theory]
    [InlineData("true", 1)]
    [InlineData("false", 0)]
    public async Task Only_its_own_setting_disables_the_audit_log(string isEnabled, int count)
    {
        await using var server = await TestServer.StartAsync(options =>
        {
            options.Set("logging.level", "none").Set("logging.access_log", "false").Set("logging.audit_log", isEnabled);
            options.ConfigureServices = services =>
                services.Configure<Microsoft.Extensions.Logging.LoggerFilterOptions>(filters =>
                    filters.MinLevel = Microsoft.Extensions.Logging.LogLevel.None
                );
        });
        await new QueryClient(server).S3Async("PUT", "/quiet");

        (await RecordsAsync(server)).Length.ShouldBe(count);
    }

    private static Task<TestServer> StartAsync() =>
        TestServer.StartAsync(options => options.Set("server.admin_token", Token));

    private static HttpClient Admin(TestServer server, string token)
    {
        var client = server.CreateAdminClient();
        client.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", token);
        return client;
    }

    private static string Find(string[] records, string action) =>
        records
            .Where(line => line.Contains($"action=\"{action}\"", StringComparison.Ordinal))
            .ShouldHaveSingleItem(action);

    // Stopping the server ensures that every request has been logged.
    private static async Task<string[]> RecordsAsync(TestServer server)
    {
        await server.StopAsync(Cancellation);
        return [.. server.Log.Lines.Where(line => line.Contains($" {AuditLog.Category}: ", StringComparison.Ordinal))];
    }
}
