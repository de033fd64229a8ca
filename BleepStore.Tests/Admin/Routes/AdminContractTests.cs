using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using BleepStore.Admin.Routes;
using BleepStore.Admin.Routes.OpenApi;
using BleepStore.Api.CommandLine;
using BleepStore.Tests.Support.Golden;
using BleepStore.Tests.Support.Repository;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace BleepStore.Tests.Admin.Routes;

/// <summary>The OpenAPI document, the audit details and the CLI's calls follow the definitions of the routes.</summary>
public sealed class AdminContractTests(AdminSite site) : IClassFixture<AdminSite>
{
    private static readonly JsonSerializerOptions Readable = new()
    {
        WriteIndented = true,
        NewLine = "\n",
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    };

    // A route belongs to the first section that matches its path.
    private static readonly (string Heading, string Path)[] Sections =
    [
        ("Quotas", "quota|/space$|/settings$"),
        ("Compression", "/compression"),
        ("Replication", "/replication|/site/"),
        ("Credentials and accounts", "^/admin/(accounts|credentials|buckets/reassign)"),
        ("Users and groups", "^/admin/(users|groups|polic|import/)"),
        ("LDAP", "^/admin/ldap"),
        ("Integrity checks", "^/admin/(fsck|scrub|check-scope)"),
        ("Storage and tiers", "^/admin/(storage|orphans|tiers)"),
        ("Disks", "^/admin/disks"),
        ("Backups and rewinds", "^/admin/(backup|restore|buckets/rewind)"),
        ("Events", "^/admin/(events|tasks)"),
        ("Cluster", "^/admin/cluster"),
        ("Server", "^/admin/"),
    ];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task The_manual_has_the_served_OpenAPI_document()
    {
        var document = JsonNode.Parse(await site.Http.GetStringAsync("/admin/openapi.json", Token))!;

        GoldenFile.ShouldMatchAt(
            RepositoryFiles.Absolute("docs/reference/admin-openapi.json"),
            document.ToJsonString(Readable) + "\n"
        );
    }

    [Fact]
    public void A_client_reads_a_replication_status_that_lacks_required_fields()
    {
        var view = ClientJson.Parse<ReplicationRoutes.ReplicationView>("""{"destinations":[{"bucket":"photos"}]}""");

        view.Destinations.ShouldHaveSingleItem().Bucket.ShouldBe("photos");
    }

    [Fact]
    public void The_manual_lists_every_route()
    {
        var rows = site
            .Routes.OrderBy(route => route.Template, StringComparer.Ordinal)
            .Select(route =>
                (
                    FindHeading(route),
                    new[] { $"`{route.Method} {route.Template}`", route.Summary.TrimEnd('.'), route.Role.ToString() }
                )
            );

        GeneratedTables.ShouldMatch("admin-api.md", rows);

        static string FindHeading(AdminRoute route) =>
            Sections
                .First(section => Regex.IsMatch(route.Template, section.Path, RegexOptions.None, TestTimeout.Limit))
                .Heading;
    }

    [Fact]
    public async Task Each_note_describes_an_existing_route_or_field()
    {
        var document = JsonNode.Parse(await site.Http.GetStringAsync("/admin/openapi.json", Token))!;

        var described =
            from component in document["components"]!["schemas"]!.AsObject()
            from variant in component.Value!["anyOf"]?.AsArray().ToArray() ?? [component.Value]
            from property in variant!["properties"]?.AsObject() ?? []
            where property.Value!["description"] is not null
            select $"{component.Key}.{property.Key}";
        OpenApiNotes.Fields.Keys.ShouldBeSubsetOf(described);
        OpenApiNotes.Routes.Keys.ShouldBeSubsetOf(site.Routes.Select(route => $"{route.Method} {route.Template}"));
    }

    [Fact]
    public void Each_route_has_its_own_name_and_audits_only_existing_fields_without_secrets()
    {
        site.Routes.Select(route => route.Id).ShouldBeUnique();
        site.Routes.Select(route => route.Name).ShouldBeUnique();
        foreach (var route in site.Routes.Where(route => route.AuditedFields.Length > 0))
        {
            route.AuditedFields.ShouldBeSubsetOf(
                AdminResponse.Json.GetTypeInfo(route.BodyType!).Properties.Select(property => property.Name),
                route.Name
            );
        }

        var audited = site.Routes.SelectMany(route =>
            route.AuditedFields.Concat(route.Query.Select(parameter => parameter.Name))
        );
        string.Join(' ', audited).ShouldNotMatch("secret|token|password");
    }

    [Theory]
    [InlineData(
        "DELETE",
        "/admin/orphans?include_foreign=true&dry_run=true&token=hush",
        null,
        "dry_run=true&include_foreign=true"
    )]
    [InlineData("POST", "/admin/tiers/recall", """{"tier":"cold","dry_run":true}""", "tier=cold&dry_run=true")]
    [InlineData("POST", "/admin/credentials", """{"access_key":"!","secret_key":"hush"}""", "access_key=!")]
    public async Task An_audit_record_has_the_defined_parameters_and_no_others(
        string method,
        string target,
        string? body,
        string details
    )
    {
        await site.SendAsync(method, target, body);

        site.Server.Log.Lines.ShouldContain(line => line.Contains($"details=\"{details}\"", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("bucket quota set photos --max-bytes 5GiB")]
    [InlineData("policy check root s3:GetObject photos/a --json")]
    [InlineData("backup status --json")]
    [InlineData("disk list --json")]
    public async Task A_command_accepts_and_prints_the_fields_of_a_later_release(string command)
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        await using var later = builder.Build();
        later.Urls.Add("http://127.0.0.1:0");
        later.Map("/admin/{**path}", AddFieldAsync);
        await later.StartAsync(Token);
        await using var output = new StringWriter();

        var exitCode = await CommandLineApp.RunAsync(
            [.. command.Split(' '), "--url", later.Urls.Single()],
            new Dictionary<string, string>(),
            output,
            output
        );

        exitCode.ShouldBe(0, output.ToString());
        output.ToString().ShouldContain("added_later");
    }

    private async Task AddFieldAsync(HttpContext context)
    {
        using var reader = new StreamReader(context.Request.Body);
        var body = await reader.ReadToEndAsync(context.RequestAborted);
        var (status, text) = await site.SendAsync(
            context.Request.Method,
            context.Request.Path + context.Request.QueryString,
            body
        );
        context.Response.StatusCode = status;
        await context.Response.WriteAsync(text.Insert(1, "\"added_later\":[1],"), context.RequestAborted);
    }
}
