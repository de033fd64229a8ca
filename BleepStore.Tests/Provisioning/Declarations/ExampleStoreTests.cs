using System.Collections.Concurrent;
using System.Net;
using System.Text;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Metadata;
using BleepStore.Tests.S3.Identities.Oidc;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Support.Repository;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Provisioning.Declarations;

/// <summary><c>examples/store.yaml</c> sets up a working store, and an export of that store sets up an equal one.</summary>
public sealed class ExampleStoreTests : IAsyncLifetime
{
    private const string Unchanged = "config apply: 0 created, 0 updated, 0 removed, 0 skipped";

    private readonly ConcurrentQueue<string> _events = new();
    private readonly DeclaredSite _site = new();
    private readonly int _standbyPort = TestPorts.Allocate();
    private TestProvider _provider = null!;
    private TestProvider _webhook = null!;
    private string _example = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        (_provider, _webhook) = (await TestProvider.StartAsync(), await TestProvider.StartAsync());
        _webhook.Instead = async context =>
        {
            using var body = new StreamReader(context.Request.Body);
            _events.Enqueue(await body.ReadToEndAsync(context.RequestAborted));
        };
        foreach (var name in (string[])["ann", "auditor", "partner", "standby"])
        {
            _site.Write(name, DeclaredSite.Secret + "\n");
        }

        _example = new StringBuilder(
            await File.ReadAllTextAsync(RepositoryFiles.Absolute("examples/store.yaml"), Token)
        )
            .Replace("/run/secrets/", _site.Join("") + Path.DirectorySeparatorChar)
            .Replace("https://login.example.com", _provider.Url)
            .Replace("login.example.com", _provider.Name)
            .Replace("https://thumbnails.example.com", _webhook.Url)
            .Replace("https://standby.example.com:9000", $"http://127.0.0.1:{_standbyPort}")
            .ToString();
        await _site.StartAsync(_example);
    }

    public async ValueTask DisposeAsync()
    {
        await _site.DisposeAsync();
        await _provider.DisposeAsync();
        await _webhook.DisposeAsync();
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task Everything_in_the_example_works_on_its_store_and_on_a_store_made_from_an_export()
    {
        // The standby is down at first. That delays only the replicas.
        await UseAsync(_site, "first.jpg");
        await TestTimeout.UntilAsync(async () =>
            (await DeclaredSite.RunAsync(_site.Server, "status")).Output.Contains(
                "1 destination unavailable",
                StringComparison.Ordinal
            )
        );
        await using var standby = new DeclaredSite
        {
            Configure = options => options.Set("server.port", $"{_standbyPort}"),
        };
        await standby.StartAsync(
            $$"""
            auth: {users: [{{DeclaredSite.User("replicator", "attached_policies: [AmazonS3FullAccess]")}}]}
            server: {buckets: [{name: photos, versioning: true}]}
            """
        );
        await TestTimeout.UntilAsync(async () =>
            (await standby.Root.S3Async("GET", "/photos/first.jpg")).Status == 200
        );

        var secrets = _site.Join("exported");
        var export = await _site.RunAsync(0, "config", "export", "--secrets-dir", secrets, "--write-secrets");
        export.ShouldNotContain(DeclaredSite.Secret);
        File.Copy(_site.Join("standby"), Path.Join(secrets, "target-standby"));
        await using var copy = new DeclaredSite
        {
            Configure = options => options.Set("auth.access_key", "other-root").Set("auth.secret_key", "other-secret"),
        };
        await copy.StartAsync(
            _example[
                _example.IndexOf("\nqueue:", StringComparison.Ordinal).._example.IndexOf(
                    "  buckets:",
                    StringComparison.Ordinal
                )
            ]
        );
        await copy.ApplyAsync(export);

        (
            await _site.RunAsync(
                0,
                "site",
                "compare",
                copy.Server.AdminEndpoint!.ToString(),
                "--remote-token-file",
                _site.Write("token", DeclaredSite.AdminToken)
            )
        ).ShouldContain(" 0 differences");
        (await copy.ApplyAsync(export)).ShouldStartWith(Unchanged);
        (await _site.ApplyAsync(export)).ShouldStartWith(Unchanged);
        (await copy.ApplyAsync(_example)).ShouldStartWith(Unchanged);
        await UseAsync(copy, "second.jpg");
        await TestTimeout.UntilAsync(async () =>
            (await standby.Root.S3Async("GET", "/photos/second.jpg")).Status == 200
        );
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task The_file_means_the_same_however_an_editor_saves_it()
    {
        string[] texts =
        [
            _example,
            _example.ReplaceLineEndings("\r\n"),
            _example.ReplaceLineEndings("  \n"),
            _example.TrimEnd(),
            $"---\n{_example}...\n",
        ];
        Encoding[] encodings =
        [
            new UTF8Encoding(true),
            Encoding.Unicode,
            Encoding.BigEndianUnicode,
            new UTF8Encoding(false),
            Encoding.UTF32,
        ];
        foreach (
            var (text, encoding) in texts.Zip(encodings).Append((_example.ReplaceLineEndings("\r"), Encoding.ASCII))
        )
        {
            await File.WriteAllTextAsync(_site.Join("saved.yaml"), text, encoding, Token);
            await File.WriteAllTextAsync(_site.Join("ann"), DeclaredSite.Secret + "\r\n", encoding, Token);
            (await _site.RunAsync(0, "config", "apply", _site.Join("saved.yaml"))).ShouldStartWith(Unchanged);
        }

        await File.WriteAllTextAsync(_site.Join("saved.yaml"), "# Grüße\n" + _example, Encoding.Latin1, Token);
        (await _site.RunAsync(2, "config", "apply", _site.Join("saved.yaml"))).ShouldContain(
            "saved.yaml: the file contains invalid bytes"
        );
        (
            await _site.RunAsync(
                2,
                "config",
                "apply",
                _site.Write("saved.yaml", _example.Replace("\n  ", "\n\t", StringComparison.Ordinal))
            )
        ).ShouldContain("saved.yaml:7: invalid YAML: the line is indented with a tab");
    }

    [Fact]
    public async Task A_restart_with_the_same_file_rewrites_nothing()
    {
        var before = await DescribeAsync();

        await _site.StartAsync(_example);

        (await DescribeAsync()).ShouldBe(before);

        async Task<string[]> DescribeAsync()
        {
            var metadata = _site.Server.Services.GetRequiredService<IMetadataStore>();
            var lines = (await metadata.ListCredentialsAsync(after: null, 100, Token))
                .Select(key => Convert.ToHexString(key.WrappedSecret.Span) + key.CreatedAt)
                .ToList();
            foreach (var kind in Enumerable.Range(1, 7).Cast<BleepStore.Metadata.Records.IdentityKind>())
            {
                lines.AddRange(
                    (await metadata.ListIdentitiesAsync(_site.Server.AccessKey, kind, after: null, 100, Token)).Select(
                        identity => $"{identity.Id} {identity.UpdatedAt:O} {identity.References} {identity.Document}"
                    )
                );
            }

            return
            [
                .. lines,
                .. (await metadata.FindBucketAsync("photos", Token))!.Configurations.Remove("replication").Values,
            ];
        }
    }

    private async Task UseAsync(DeclaredSite site, string photo)
    {
        var (root, ann) = (site.Server.Client, site.Server.CreateClient("ann", DeclaredSite.Secret));
        (await ann.PutObjectAsync(Put("photos", photo), Token)).ServerSideEncryptionMethod.ShouldBe(
            ServerSideEncryptionMethod.AES256
        );
        (await ann.ListObjectsV2Async(new() { BucketName = "photos" }, Token)).S3Objects.ShouldHaveSingleItem();
        (
            await Should.ThrowAsync<AmazonS3Exception>(() => ann.PutObjectAsync(Put("photos", "originals/a"), Token))
        ).ErrorCode.ShouldBe("AccessDenied");
        (
            await site.StatusAsync("auditor", "GET", "/photos/" + photo),
            await site.StatusAsync("auditor", "PUT", "/scratch/a")
        ).ShouldBe((200, 403));
        (
            await site.StatusAsync("partner", "PUT", "/partner"),
            await site.StatusAsync("partner", "DELETE", "/partner")
        ).ShouldBe((200, 204));
        await TestTimeout.UntilAsync(() => _events.Any(body => body.Contains(photo, StringComparison.Ordinal)));

        var role = ("RoleArn", (await site.Root.IamAsync("GetRole", ("RoleName", "viewer"))).Ok()["Arn"]!);
        var anonymous = new QueryClient(site.Server) { Spoil = request => request.Remove("Authorization") };
        QueryResult[] sessions =
        [
            (
                await site.As("ann")
                    .StsAsync("AssumeRole", role, ("RoleSessionName", "ann"), ("DurationSeconds", "7200"))
            ).Ok(),
            (
                await anonymous.StsAsync(
                    "AssumeRoleWithWebIdentity",
                    role,
                    ("RoleSessionName", "web"),
                    ("WebIdentityToken", _provider.Token())
                )
            ).Ok(),
        ];
        foreach (var session in sessions.Select(site.As))
        {
            (
                (await session.S3Async("GET", "/photos/" + photo)).Status,
                (await session.S3Async("PUT", "/photos/b")).Status
            ).ShouldBe((200, 403));
        }

        await ann.PutObjectAsync(Put("audit", "log"), Token);
        (await root.GetObjectMetadataAsync("audit", "log", Token)).ObjectLockMode.ShouldBe(ObjectLockMode.Governance);
        (await root.GetBucketTaggingAsync(new GetBucketTaggingRequest { BucketName = "photos" }, Token))
            .TagSet.Select(tag => tag.Key)
            .ShouldBe(["Team", "cost-center"]);
        (await root.GetLifecycleConfigurationAsync("photos", Token)).Configuration.Rules.ShouldHaveSingleItem();
        (await site.Root.S3Async("PUT", "/photos/public", "", ("x-amz-acl", "public-read"))).Status.ShouldBe(403);

        await root.PutObjectAsync(Put("docs", "index.html"), Token);
        var browser = site.Server.CreateHttpClient();
        browser.DefaultRequestHeaders.Host = "docs.website.example.com";
        browser.DefaultRequestHeaders.Add("Origin", "https://www.example.com");
        using var page = await browser.GetAsync("/", Token);
        (await page.Content.ReadAsStringAsync(Token), page.Headers.Contains("Access-Control-Allow-Origin")).ShouldBe(
            ("content", true)
        );
        (await browser.GetAsync("/old/page", Token)).StatusCode.ShouldBe(HttpStatusCode.MovedPermanently);

        static PutObjectRequest Put(string bucket, string key) =>
            new()
            {
                BucketName = bucket,
                Key = key,
                ContentBody = "content",
            };
    }
}
