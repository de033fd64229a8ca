using System.Security.Cryptography;
using System.Text.Json;
using Amazon.Runtime;
using Amazon.S3.Model;
using BleepStore.Metadata;
using BleepStore.Metadata.Memory;
using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Store.Conversion;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Operations.Import;
using BleepStore.Tests.Minio;
using BleepStore.Tests.S3.QueryApi;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Support.Servers;
using BleepStore.Tests.Transfer.MetadataExportImport;
using BleepStore.Transfer.Import;
using BleepStore.Transfer.Remote;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Transfer.Import;

/// <summary>Tests that the state written by <c>import</c> and <c>import iam</c> survives every way of moving a store.</summary>
public sealed class ImportedStateTests(TestServerFixture fixture) : IClassFixture<TestServerFixture>, IDisposable
{
    private const string ForeignId = "0b1c6c0e-7d0a-4f55-9c53-3f1f0e6a9d11";

    private readonly TemporaryDirectory _directory = new();
    private readonly string _bucket = $"bucket-{RandomNumberGenerator.GetHexString(16, lowercase: true)}";
    private readonly TestIamArchive _archive = new TestIamArchive()
        .Policy("all", "{'Effect':'Allow','Action':['s3:*'],'Resource':['~*']}")
        .User("active", "all")
        .User("disabled", "all", "disabled")
        .User("member")
        .Group("closed", "all", "member")
        .ServiceAccount(
            "limited",
            "active",
            "{'Effect':'Allow','Action':['s3:ListAllMyBuckets'],'Resource':['~*']}",
            TimeProvider.System.GetUtcNow().AddDays(1)
        );

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private TestServer Origin => fixture.Server;

    private string Backups => Path.Combine(_directory.Path, "backups");

    public void Dispose() => _directory.Dispose();

    [Theory]
    [Part(Parts.Services)]
    [InlineData("sqlite", "export", "local")]
    [InlineData("postgres", "export", "sqlite")]
    [InlineData("local", "backup", "sqlite")]
    [InlineData("sqlite", "backup", "postgres")]
    public async Task Imported_state_survives_a_key_rotation_and_a_move_to_another_engine(
        string from,
        string route,
        string to
    )
    {
        var source = new MigrationStore(_directory.Path, "source");
        var target = new MigrationStore(
            route == "export"
                ? _directory.Path
                : Directory.CreateDirectory(Path.Combine(_directory.Path, "restored")).FullName,
            "target"
        );
        await source.UseEngineAsync(from);
        await target.UseEngineAsync(to);
        List<string> expected = [];
        await source.ServeAsync(async server =>
        {
            expected = await FillAsync(server);
            (
                await server.Services.GetRequiredService<RootKeyRotation>().RotateAsync(force: false, Token)
            ).ShouldBePositive();
        });

        var file = Path.Combine(_directory.Path, "export.json");
        await source.RunAsync(
            0,
            route == "export"
                ? ["meta", "export", file, "--include-credentials"]
                : ["backup", Backups, "--with-root-key"]
        );
        await target.RunAsync(0, route == "export" ? ["meta", "import", file] : ["restore", Backups]);

        await target.RunAsync(0, "check", "--deep");
        await target.ServeAsync(async server =>
        {
            (await DescribeAsync(server.Services.GetRequiredService<IMetadataStore>())).ShouldBe(expected);
            await ShouldRestrictAccessAsync(server);
            (await _archive.ImportAsync(server)).Output.ShouldContain("0 created, 0 updated");
            await ShouldContinueImportAsync(server);
        });
    }

    [Fact]
    public async Task Imported_state_survives_the_copy_that_converts_to_and_from_a_cluster()
    {
        await using var server = await TestServer.StartAsync();
        var expected = await FillAsync(server);
        await using var copy = new MemoryMetadataStore();

        await MetadataCopy.CopyAsync(
            server.Services.GetRequiredService<IMetadataStore>(),
            server.Services.GetRequiredService<RootKey>(),
            copy,
            RootKey.Parse(new string('7', 64), "the test"),
            TimeProvider.System,
            Token
        );

        (await DescribeAsync(copy)).ShouldBe(expected);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task Imported_versions_keep_working_after_a_restore_into_an_existing_bucket()
    {
        var store = new MigrationStore(_directory.Path, "store");
        await store.ServeAsync(async server =>
        {
            await FillAsync(server);
            await store.RunAsync(0, "backup", Backups, "--url", server.AdminEndpoint!.ToString());
            foreach (var version in (await server.Client.ListVersionsAsync(_bucket, Token)).Versions)
                await server.Client.DeleteObjectAsync(_bucket, version.Key, version.VersionId, Token);
            await server.Client.DeleteBucketAsync(_bucket, Token);
            await server.Client.PutBucketAsync(_bucket, Token);
            await MinioServer.SetVersioningAsync(server.Client, _bucket, Amazon.S3.VersionStatus.Enabled);

            await store.RunAsync(0, "restore", Backups, "--bucket", _bucket, "--url", server.AdminEndpoint.ToString());

            // A client that pages through versions, or that repeats a deletion, can send an ID that no longer exists.
            await server.Client.ListVersionsAsync(
                new ListVersionsRequest
                {
                    BucketName = _bucket,
                    KeyMarker = "gone",
                    VersionIdMarker = ForeignId,
                },
                Token
            );
            await server.Client.DeleteObjectAsync(_bucket, "gone", ForeignId, Token);
            await ShouldContinueImportAsync(server);
        });
        await store.RunAsync(0, "check", "--deep");
    }

    // The description uses neither the binary encoding nor the JSON contracts that the stores use.
    private static async Task<List<string>> DescribeAsync(IMetadataStore metadata)
    {
        var lines = await SnapshotRows
            .ReadAsync(metadata, Token)
            .Select(row =>
                row.Record switch
                {
                    CredentialRecord key =>
                        $"key {key.AccessKey} {key.Active} imported={key.IsImported} expires={key.ExpiresAt:O} {key.Policy}",
                    IdentityRecord identity =>
                        $"{identity.Kind} {identity.Name} disabled={identity.IsDisabled} {identity.SourceDocument} {JsonSerializer.Serialize(identity.History)}",
                    ObjectRecord version =>
                        $"version {version.Key} {version.VersionId} foreign={version.HasForeignETag} {version.ImportMark}",
                    BucketRecord bucket => $"bucket {string.Join(' ', bucket.Configurations)}",
                    _ => "",
                }
            )
            .ToListAsync(Token);
        return [.. lines.Where(line => line.Length > 0).Order(StringComparer.Ordinal)];
    }

    private static async Task ShouldRestrictAccessAsync(TestServer server)
    {
        foreach (
            var (key, mayList, mayCreate) in new[]
            {
                ("active", true, true),
                ("limited", true, false),
                ("disabled", false, false),
                ("member", false, false),
            }
        )
        {
            var client = new SignedClient(server.Endpoint, key, TestIamArchive.SecretOf(key));
            (await client.IsAllowedAsync("GET", "/"), await client.IsAllowedAsync("PUT", "/new-" + key)).ShouldBe(
                (mayList, mayCreate),
                key
            );
        }
    }

    /// <summary>Imports a bucket and identities, creates a policy with two versions, and returns the description of the store.</summary>
    private async Task<List<string>> FillAsync(TestServer server)
    {
        await CreateOriginAsync();
        await ImportAsync(server);
        _archive.Files["groups"]["closed"]!["status"] = "disabled";
        (await _archive.ImportAsync(server)).ExitCode.ShouldBe(0);
        var root = new QueryClient(server);
        var arn = (
            await root.IamAsync(
                "CreatePolicy",
                ("PolicyName", "edited"),
                ("PolicyDocument", QueryClient.Allow("s3:PutObject"))
            )
        ).Ok()["Arn"]!;
        (
            await root.IamAsync(
                "CreatePolicyVersion",
                ("PolicyArn", arn),
                ("PolicyDocument", QueryClient.Allow("s3:GetObject")),
                ("SetAsDefault", "true")
            )
        ).Ok();

        var lines = await DescribeAsync(server.Services.GetRequiredService<IMetadataStore>());
        foreach (
            var part in new[]
            {
                "key limited True imported=True expires=2",
                "Group closed disabled=True",
                $"{ForeignId} foreign=True",
                "s3:PutObject",
            }
        )
        {
            string.Join('\n', lines).ShouldContain(part);
        }

        return lines;
    }

    // Only the import protocol can give the origin a version with another server's ID and ETag.
    private async Task CreateOriginAsync()
    {
        using var handler = new SocketsHttpHandler();
        using var endpoint = new S3Endpoint(
            "The origin",
            _ => Origin.Endpoint,
            Origin.Region,
            new BasicAWSCredentials(Origin.AccessKey, Origin.SecretKey),
            handler,
            TimeProvider.System
        );
        await Origin.Client.PutBucketAsync(_bucket, Token);
        await MinioServer.SetVersioningAsync(Origin.Client, _bucket, Amazon.S3.VersionStatus.Enabled);
        var time = DateTimeOffset.UnixEpoch.AddYears(50);
        var version = new ObjectRecord
        {
            Key = "foreign",
            VersionId = ForeignId,
            ETag = "7b-opaque",
            Size = 1,
            LastModified = time,
            Order = time.UtcTicks,
            Acl = ImportedAcl.Private,
        };
        version = version with
        {
            ImportMark = ImportMark
                .ForSource("elsewhere", _bucket)
                .WithContent(version)
                .WithAttributes(version, "")
                .ToString(),
        };
        using var content = new ByteArrayContent([1]);
        await new TargetBucket(endpoint, _bucket).SendAsync(
            ImportProtocol.Add,
            new VersionRequest(version),
            content,
            Token
        );
        await ImportFixture.PutAsync(Origin.Client, _bucket, "hidden", new string('x', 20_000));
        await Origin.Client.DeleteObjectAsync(_bucket, "hidden", Token);
    }

    // Without its mark, the import would treat a version as local and refuse to update it.
    private async Task ShouldContinueImportAsync(TestServer server)
    {
        await Origin.Client.PutObjectTaggingAsync(
            new()
            {
                BucketName = _bucket,
                Key = "foreign",
                Tagging = new() { TagSet = [new() { Key = "a", Value = "b" }] },
            },
            Token
        );
        (await ImportAsync(server)).ShouldContain("import: 0 versions copied");
        await ImportAsync(server, "--verify");
    }

    private Task<string> ImportAsync(TestServer server, params string[] options) =>
        ImportFixture.RunAsync(
            0,
            ImportFixture.CreateEnvironment(Origin.AccessKey, Origin.SecretKey, server),
            Origin.Endpoint,
            server.Endpoint,
            ["s3://" + _bucket, .. options]
        );
}
