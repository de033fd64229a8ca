using System.Text;
using System.Text.RegularExpressions;
using BleepStore.Tests.Minio;
using BleepStore.Tests.Support.Http;
using BleepStore.Tests.Support.Repository;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Api.Hosting;

/// <summary>Every route has a limit on its request body, which the server enforces and docs/reference/multi-tenancy.md states.</summary>
public sealed partial class RouteLimitTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Every_route_that_takes_a_body_has_a_documented_limit()
    {
        await using var server = await StartAsync();
        var rows = (await File.ReadAllLinesAsync(RepositoryFiles.Absolute("docs/reference/multi-tenancy.md"), Token))
            .SkipWhile(line => line != "## Request limits")
            .Skip(1)
            .TakeWhile(line => !line.StartsWith('#'))
            .Where(line => line.StartsWith('|'))
            .Select(line => line.Split('|', StringSplitOptions.TrimEntries))
            .ToList();
        var routes = LimitedRoute.ListAll(server.Services).FindAll(route => route.MaxBytes != 0);

        routes.Count.ShouldBeGreaterThan(100);
        foreach (var route in routes)
        {
            var row = rows.Find(cells => cells[1].Split(", ").Contains(route.Name))
                ?? rows.Find(cells => cells[1].Contains(route.Group, StringComparison.Ordinal));
            var limit = route.MaxBytes switch
            {
                null => "Streamed",
                >= 1 << 20 and var bytes => $"{bytes >> 20} MiB",
                var bytes => $"{bytes >> 10} KiB",
            };
            row.ShouldNotBeNull(route.Name)[2].ShouldStartWith(limit, Case.Sensitive, route.Name);
        }
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task No_route_asks_for_a_body_that_exceeds_its_limit()
    {
        await using var server = await StartAsync();
        foreach (var route in LimitedRoute.ListAll(server.Services).Where(route => route.MaxBytes is not null))
        {
            // Some of the routes delete these.
            await server.SendAsync("PUT", $"/{LimitedRoute.Bucket}");
            await server.SendAsync("PUT", $"/{LimitedRoute.Bucket}/key", "data");
            var endpoint = route.IsOnAdminPort ? server.AdminEndpoint! : server.Endpoint;
            var request = route
                .CreateRequest(endpoint)
                .With("Expect", "100-continue")
                .With("Content-Length", $"{route.MaxBytes + 1}")
                .With("Content-MD5", "1B2M2Y8AsgTpgAmY7PhCfg==");
            new TestSigner(server.AccessKey, server.SecretKey, server.Region).SignHeader(
                request,
                TimeProvider.System.GetUtcNow(),
                TestSigner.UnsignedPayload
            );
            using var connection = await RawConnection.OpenAsync(endpoint, Token);
            await connection.WriteAsync(request.ToBytes(), Token);

            var status = Encoding.ASCII.GetString(await connection.ReadUntilAsync("\r\n"u8.ToArray(), Token));
            status.ShouldMatch("^HTTP/1.1 (?!100|500)", route.Name);
        }
    }

    // The console, the system endpoints and the peer port have no route tables. Before you add a file here, give its body a limit, put it
    // under the memory budget with RequestAdmission, and add it to the documented table.
    [Fact]
    public void Only_code_with_a_known_limit_reads_a_request_body()
    {
        string[] known =
        [
            "AdminCall",
            "AdminRequest",
            "Authorizer",
            "ConsoleArchive",
            "DiskEndpoints",
            "ExpectContinue",
            "FileMarks",
            "OidcSignIn",
            "PostForm",
            "QueryPipeline",
            "ReplicaHandler",
            "RequestAdmission",
            "RequestBody",
            "S3Request",
            "S3RequestParser",
        ];
        string[] projects = ["Api", "Cluster", "Minio", "S3", "ServiceDefaults", "WebConsole"];

        var readers = projects
            .SelectMany(project => RepositoryFiles.Find(".cs", $"BleepStore.{project}"))
            .Where(path => BodyAccess().IsMatch(File.ReadAllText(path)))
            .Select(Path.GetFileNameWithoutExtension)
            .ToList();

        readers.ShouldContain("QueryPipeline");
        readers.Except(known, StringComparer.Ordinal).ShouldBeEmpty();
    }

    private static Task<TestServer> StartAsync() =>
        TestServer.StartAsync(options => options.Set("server.compatibility", "minio"));

    [GeneratedRegex(
        @"([rR]equest|[iI]ncoming)\.(Body|BodyReader|Form|ReadFormAsync|ReadFromJsonAsync)\b|RequestBody\.Open\(",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 10_000
    )]
    private static partial Regex BodyAccess();
}
