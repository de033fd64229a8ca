using System.Reflection;
using System.Text.Json.Nodes;
using BleepStore.Tests.Admin.Disks;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using NJsonSchema.CodeGeneration.CSharp;
using NSwag;
using NSwag.CodeGeneration.CSharp;

namespace BleepStore.Tests.Admin.Routes;

/// <summary>NSwag, which knows nothing about BleepStore, can work with the served OpenAPI document.</summary>
public sealed class GeneratedClientTests(AdminSite site) : IClassFixture<AdminSite>
{
    private const string Script = """
        using Generated;

        public static class Script
        {
            public static async System.Threading.Tasks.Task<string> RunAsync(System.Net.Http.HttpClient http)
            {
                var client = new Client(http);
                var user = await client.CreateUserAsync(new NewIdentity { Name = "ann" });
                var quota = await client.PutQuotaAsync("photos", new QuotaLimits { Max_bytes = 5L << 30 });
                var overview = await client.GetOverviewAsync(verify: true);
                try
                {
                    await client.CreateUserAsync(new NewIdentity { Name = "ann" });
                    return "The user was created twice.";
                }
                catch (ApiException<AdminError> e)
                {
                    return $"{user.Name} {quota.Max_bytes} {overview.Usage.Buckets} {e.Result.Code}";
                }
            }
        }
        """;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Part(Parts.Integrations)]
    public async Task A_generated_client_creates_a_user_and_sets_a_quota()
    {
        var settings = new CSharpClientGeneratorSettings
        {
            UseBaseUrl = false,
            GenerateOptionalParameters = true,
            CSharpGeneratorSettings = { Namespace = "Generated", JsonLibrary = CSharpJsonLibrary.SystemTextJson },
        };
        var client = new CSharpClientGenerator(await ReadDocumentAsync(), settings).GenerateFile();
        var run = Compile(client, Script)
            .GetType("Script")!
            .GetMethod("RunAsync")!
            .CreateDelegate<Func<HttpClient, Task<string>>>();

        (await run(site.Http)).ShouldBe("ann 5368709120 1 Conflict");

        (await site.SendAsync("GET", "/admin/users/ann")).Status.ShouldBe(200);
        JsonNode.Parse((await site.SendAsync("GET", "/admin/buckets/photos/quota")).Text)!["max_bytes"]!
            .GetValue<long>()
            .ShouldBe(5L << 30);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task The_responses_of_a_pool_match_their_schemas()
    {
        await using var store = new PoolDeployment(3)
        {
            Configure = options => options.Set("server.admin_token", AdminSite.AdminToken),
        };
        await store.StartAsync();
        await store.RunAsync(0, "user", "create", PoolDeployment.Bucket);
        await store.RunAsync(0, "group", "create", PoolDeployment.Bucket);
        await store.RunAsync(0, "check");
        using var http = store.Server.CreateAdminClient();
        http.DefaultRequestHeaders.Authorization = site.Http.DefaultRequestHeaders.Authorization;
        var document = await ReadDocumentAsync();
        var successes = 0;

        foreach (var route in site.Routes.Where(route => route is { IsChange: false, IsStream: false }))
        {
            using var response = await http.GetAsync(
                route.Path.Replace("{}", PoolDeployment.Bucket, StringComparison.Ordinal),
                Token
            );
            var described = document.Paths[route.Template]["get"].ActualResponses[
                response.IsSuccessStatusCode ? "200" : "default"
            ];

            ((int)response.StatusCode).ShouldBeLessThan(500, route.Name);
            described.Schema.Validate(await response.Content.ReadAsStringAsync(Token)).ShouldBeEmpty(route.Name);
            successes += response.IsSuccessStatusCode ? 1 : 0;
        }

        successes.ShouldBeGreaterThan(30);
    }

    private static Assembly Compile(params string[] sources)
    {
        var references = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!)
            .Split(Path.PathSeparator)
            .Where(path => Path.GetFileName(path).StartsWith("System.", StringComparison.Ordinal))
            .Select(path => MetadataReference.CreateFromFile(path));
        var compilation = CSharpCompilation.Create(
            "GeneratedClient",
            sources.Select(source => CSharpSyntaxTree.ParseText(source, cancellationToken: Token)),
            references,
            new CSharpCompilationOptions(OutputKind.DynamicallyLinkedLibrary)
        );
        using var image = new MemoryStream();
        compilation
            .Emit(image, cancellationToken: Token)
            .Diagnostics.Where(each => each.Severity == DiagnosticSeverity.Error)
            .ShouldBeEmpty();
        return Assembly.Load(image.ToArray());
    }

    private async Task<OpenApiDocument> ReadDocumentAsync() =>
        await OpenApiDocument.FromJsonAsync(await site.Http.GetStringAsync("/admin/openapi.json", Token), Token);
}
