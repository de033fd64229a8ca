using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Tests.S3.QueryApi;

namespace BleepStore.Tests.Transfer.MetadataExportImport;

/// <summary>Imports into a database that already has rows.</summary>
public sealed class MetaImportRepeatTests : MigrationTest
{
    [Fact]
    public async Task Repeating_an_import_changes_nothing()
    {
        await CreateSourceAsync();
        await ImportAsync(0);

        (await ImportAsync(0)).ShouldStartWith("import: 0 entries added, 0 updated, 0 removed");
        (await ImportAsync(0, "--replace")).ShouldStartWith("import: 0 entries added, 0 updated, 0 removed");
    }

    [Theory]
    [Part(Parts.Services)]
    [InlineData("sqlite")]
    [InlineData("local")]
    public async Task A_fresh_export_after_a_rehearsal_needs_replace_and_then_matches_the_source(string engine)
    {
        await Target.UseEngineAsync(engine);
        await CreateSourceAsync();
        await ImportAsync(0);
        await Target.ServeAsync(server => ReadAsync(server, Files, "large"));
        var rehearsed = await DescribeAsync(Target);
        await ChangeSourceAsync(ChangeEverythingAsync);

        (await ImportAsync(1)).ShouldContain("--replace");
        await ImportAsync(0, "--replace", "--dry-run");
        (await DescribeAsync(Target)).ShouldBe(rehearsed);

        await ImportAsync(0, "--replace");
        await TargetShouldMatchSourceAsync();
    }

    [Theory]
    [Part(Parts.Slow)]
    [InlineData("--merge")]
    [InlineData("--replace")]
    public async Task An_old_export_neither_overwrites_newer_objects_nor_references_deleted_blobs(string mode)
    {
        var old = Path.Combine(Root, "old.json");
        await CreateSourceAsync();
        File.Copy(ExportPath, old);
        await ChangeSourceAsync(ChangeEverythingAsync);

        (await Target.RunAsync(1, "meta", "import", old, mode)).ShouldContain("files/large");
        (await Source.RunAsync(1, "meta", "import", old, mode)).ShouldContain("files/multipart");
        await Source.RunAsync(0, "meta", "import", old, mode, "--skip-missing");

        await Source.ServeAsync(async server =>
        {
            (await ReadAsync(server, Files, "large")).Length.ShouldBe(Large + 1);
            (await ReadAsync(server, Vault, "held")).Length.ShouldBe(5);
            ((await server.Client.ListMultipartUploadsAsync(Files, Token)).MultipartUploads ?? []).ShouldBeEmpty();
        });
        await Source.RunAsync(0, "check", "--deep");
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task Pending_garbage_does_not_delete_data_that_an_import_brings_back()
    {
        await CreateSourceAsync();
        await ImportAsync(0);
        await Target.ServeAsync(async server =>
        {
            // The target has not claimed the storage, so these deletions stay pending.
            foreach (var stored in (await server.Client.ListObjectsAsync(Files, Token)).S3Objects)
                await server.Client.DeleteObjectAsync(Files, stored.Key, Token);
            await server.Client.DeleteBucketAsync(Files, Token);
        });

        await ImportAsync(0);
        await Target.RunAsync(0, "storage", "claim", "--offline");
        await Target.ServeAsync(CollectGarbageAsync);

        await TargetShouldMatchSourceAsync();
    }

    [Fact]
    public async Task Replace_keeps_locks_and_objects_that_only_the_target_has()
    {
        await CreateSourceAsync();
        await ImportAsync(0);
        await Target.ServeAsync(async server =>
        {
            await PutAsync(server, "empty", "new", Large);
            var retention = new ObjectLockRetention
            {
                Mode = ObjectLockRetentionMode.Compliance,
                RetainUntilDate = new DateTime(2099, 1, 1, 0, 0, 0, DateTimeKind.Utc),
            };
            await server.Client.PutObjectRetentionAsync(
                new PutObjectRetentionRequest
                {
                    BucketName = Vault,
                    Key = "held",
                    Retention = retention,
                },
                Token
            );
        });
        await ChangeSourceAsync(async server =>
        {
            await SetHoldAsync(server, ObjectLockLegalHoldStatus.Off);
            await server.Client.DeleteBucketAsync("empty", Token);
        });

        (await ImportAsync(0, "--replace")).ShouldContain("vault/held");

        await Target.ServeAsync(async server =>
        {
            var held = await server.Client.GetObjectMetadataAsync(Vault, "held", Token);
            (held.ObjectLockLegalHoldStatus.Value, held.ObjectLockMode.Value).ShouldBe(("ON", "COMPLIANCE"));
            (await ReadAsync(server, "empty", "new")).Length.ShouldBe(Large);
        });
    }

    [Fact]
    public async Task Unmounted_storage_is_not_taken_as_proof_that_data_exists_or_is_gone()
    {
        var old = Path.Combine(Root, "old.json");
        await CreateSourceAsync();
        File.Copy(ExportPath, old);
        await ChangeSourceAsync(ChangeEverythingAsync);
        TestFiles.Move(Path.Combine(Root, "objects"), Path.Combine(Root, "unmounted"));

        (await ImportAsync(0, "--skip-missing")).ShouldContain("not checked");
        (await Target.RunAsync(1, "meta", "import", old, "--replace")).ShouldContain("cannot be checked");

        (await DescribeAsync(Target)).ShouldBe(await DescribeAsync(Source));
    }

    [Theory]
    [InlineData("key")]
    [InlineData("user")]
    [InlineData("bucket")]
    public async Task A_newer_export_removes_what_the_source_has_deleted(string deleted)
    {
        var key = "";
        await ChangeSourceAsync(async server =>
        {
            var root = new QueryClient(server);
            await server.Client.PutBucketAsync(Files, Token);
            (await root.IamAsync("CreateUser", ("UserName", "ann"))).Ok();
            (await root.IamAsync("CreateUser", ("UserName", "bob"))).Ok();
            key = (await root.IamAsync("CreateAccessKey", ("UserName", "ann"))).Ok()["AccessKeyId"]!;
        });
        await ImportAsync(0);
        await ChangeSourceAsync(server =>
            deleted switch
            {
                "key" => new QueryClient(server).IamAsync("DeleteAccessKey", ("UserName", "ann"), ("AccessKeyId", key)),
                "user" => new QueryClient(server).IamAsync("DeleteUser", ("UserName", "bob")),
                _ => server.Client.DeleteBucketAsync(Files, Token),
            }
        );

        await ImportAsync(1);
        await ImportAsync(0, "--replace");

        (await DescribeAsync(Target)).ShouldBe(await DescribeAsync(Source));
    }

    [Fact]
    public async Task Encryption_keys_that_both_sides_generated_independently_are_a_conflict()
    {
        await ChangeSourceAsync(server => server.Client.PutBucketAsync(Files, Token));
        await ImportAsync(0);
        await Target.ServeAsync(server => server.Client.PutObjectAsync(Encrypted("target"), Token));
        await ChangeSourceAsync(server => server.Client.PutObjectAsync(Encrypted("source"), Token));

        (await ImportAsync(1, "--replace")).ShouldContain("different encryption keys");

        static PutObjectRequest Encrypted(string key) =>
            new()
            {
                BucketName = Files,
                Key = key,
                ContentBody = key,
                ServerSideEncryptionMethod = ServerSideEncryptionMethod.AES256,
            };
    }
}
