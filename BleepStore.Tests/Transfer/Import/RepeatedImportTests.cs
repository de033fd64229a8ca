using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Support.Servers;
using static BleepStore.Tests.Transfer.Import.Backdating;
using static BleepStore.Tests.Transfer.Import.ImportFixture;

namespace BleepStore.Tests.Transfer.Import;

/// <summary>Tests how a later run merges changes at the source with local changes.</summary>
public sealed class RepeatedImportTests(ImportFixture fixture) : IClassFixture<ImportFixture>
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private AmazonS3Client Source => fixture.Source.Client;

    private AmazonS3Client Target => fixture.Target.Client;

    [Fact]
    [Part(Parts.Slow)]
    public async Task Changes_to_tags_locks_acls_and_settings_follow_the_source()
    {
        await Source.PutBucketAsync(
            new PutBucketRequest { BucketName = "follow", ObjectLockEnabledForBucket = true },
            Token
        );
        var old = await PutAsync(Source, "follow", "key", "one", put => put.CannedACL = S3CannedACL.PublicRead);
        await PutAsync(Source, "follow", "released", "data", put =>
            put.ObjectLockLegalHoldStatus = ObjectLockLegalHoldStatus.On
        );
        await PublishAsync(Source, "follow");
        await fixture.RunAsync(0, "follow");

        await TagAsync(Source, "follow", "key", "source");
        await Source.PutObjectAclAsync(
            new()
            {
                BucketName = "follow",
                Key = "key",
                ACL = S3CannedACL.Private,
            },
            Token
        );
        await Source.PutObjectLegalHoldAsync(
            new()
            {
                BucketName = "follow",
                Key = "released",
                LegalHold = new() { Status = ObjectLockLegalHoldStatus.Off },
            },
            Token
        );
        await PutAsync(Source, "follow", "key", "two");
        var retention = new ObjectLockRetention
        {
            Mode = ObjectLockRetentionMode.Compliance,
            RetainUntilDate = TimeProvider.System.GetUtcNow().UtcDateTime.AddDays(1),
        };
        await Source.PutObjectRetentionAsync(
            new()
            {
                BucketName = "follow",
                Key = "key",
                VersionId = old,
                Retention = retention,
            },
            Token
        );
        await Source.DeleteBucketPolicyAsync("follow", Token);
        await ExpireAsync(Source, "follow");

        (await fixture.RunAsync(1, "follow", "--verify")).ShouldContain("differ: tags, ACL, retention.");
        (await fixture.RunAsync(0, "follow")).ShouldContain("2 updated");
        await fixture.ShouldBeEqualAsync("follow");
        await fixture.RunAsync(0, "follow", "--verify");
    }

    [Fact]
    public async Task Local_writes_deletions_tags_and_settings_are_kept()
    {
        await Source.PutBucketAsync("local", Token);
        foreach (var key in new[] { "deleted", "overwritten", "tagged", "updated" })
            await PutAsync(Source, "local", key, "old");
        await Source.PutBucketTaggingAsync("local", [new Tag { Key = "by", Value = "source" }], Token);
        await fixture.RunAsync(0, "local");

        await PutAsync(Target, "local", "overwritten", "local");
        await Target.DeleteObjectAsync("local", "deleted", Token);
        await TagAsync(Target, "local", "tagged", "local");
        await Target.PutBucketTaggingAsync("local", [new Tag { Key = "by", Value = "local" }], Token);
        await PutAsync(Source, "local", "updated", "new");

        for (var run = 0; run < 2; run++)
            (await fixture.RunAsync(0, "local", "--delete")).ShouldContain("deleted locally: local/deleted");

        (await ListAsync(Target, "local")).ShouldBe(["overwritten", "tagged", "updated"]);
        (await ReadAsync(Target, "local", "overwritten")).ShouldBe("local");
        (await ReadAsync(Target, "local", "updated")).ShouldBe("new");
        (await BucketDump.ReadAsync(Target, "local"))
            .Count(line => line.Contains("by=local", StringComparison.Ordinal))
            .ShouldBe(2);

        await TagAsync(Source, "local", "tagged", "source");
        (await fixture.RunAsync(1, "local", "--recopy-deleted")).ShouldContain("change to the tags was not applied");
        (await ReadAsync(Target, "local", "deleted")).ShouldBe("old");
    }

    [Fact]
    public async Task A_late_source_version_does_not_hide_a_newer_local_version()
    {
        await Source.PutBucketAsync("late", Token);
        await MinioServer.SetVersioningAsync(Source, "late", VersionStatus.Enabled);
        await fixture.RunAsync(0, "late");
        await PutAsync(Source, "late", "key", "late");
        await PutAsync(Target, "late", "key", "local");

        await fixture.RunAsync(0, "late");

        (await ReadAsync(Target, "late", "key")).ShouldBe("local");
        (await Target.ListVersionsAsync("late", Token)).Versions.Count.ShouldBe(2);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_new_object_with_an_old_timestamp_is_not_mistaken_for_a_local_deletion()
    {
        await Source.PutBucketAsync("dated", Token);
        await PutAsync(Source, "dated", "first", "data");
        await fixture.RunAsync(0, "dated");
        await PutAsync(Source, "dated", "first", "overwritten");
        await PutAsync(Source, "dated", "backdated", "data", put => Backdate(put));

        await fixture.RunAsync(0, "dated");
        await fixture.ShouldBeEqualAsync("dated");

        // A deletion on both sides leaves the number of old versions unchanged, so the command can only report the difference.
        await Source.DeleteObjectAsync("dated", "first", Token);
        await Target.DeleteObjectAsync("dated", "first", Token);
        await PutAsync(Source, "dated", "hidden", "data", put => Backdate(put));
        for (var run = 0; run < 2; run++)
            (await fixture.RunAsync(1, "dated")).ShouldContain("not copied: dated/hidden");

        await fixture.RunAsync(0, "dated", "--recopy-deleted");
        await fixture.ShouldBeEqualAsync("dated");
    }

    [Fact]
    public async Task A_deletion_is_applied_in_the_run_that_copies_a_late_version_of_its_key()
    {
        await Source.PutBucketAsync("superseded", Token);
        await MinioServer.SetVersioningAsync(Source, "superseded", VersionStatus.Enabled);
        await PutAsync(Source, "superseded", "key", "deleted");
        await fixture.RunAsync(0, "superseded");
        var deleted = (await Source.ListVersionsAsync("superseded", Token)).Versions.Single();
        await Source.DeleteObjectAsync("superseded", "key", deleted.VersionId, Token);
        await PutAsync(Source, "superseded", "key", "late", put => Backdate(put));

        (await fixture.RunAsync(0, "superseded", "--delete", "--dry-run")).ShouldContain("It would be removed.");
        (await fixture.RunAsync(0, "superseded", "--delete")).ShouldNotContain("It is kept");

        await fixture.ShouldBeEqualAsync("superseded");

        // The checkpoint counts only the late version, so it can confirm that version's local deletion.
        var late = (await Target.ListVersionsAsync("superseded", Token)).Versions.Single();
        await Target.DeleteObjectAsync("superseded", "key", late.VersionId, Token);
        (await fixture.RunAsync(0, "superseded")).ShouldContain("deleted locally: superseded/key");
    }

    [Fact]
    public async Task A_deletion_is_not_applied_to_a_key_whose_other_version_was_deleted_locally()
    {
        await Source.PutBucketAsync("remaining", Token);
        await MinioServer.SetVersioningAsync(Source, "remaining", VersionStatus.Enabled);
        await PutAsync(Source, "remaining", "key", "older");
        await PutAsync(Source, "remaining", "key", "newer");
        await fixture.RunAsync(0, "remaining");
        var versions = (await Source.ListVersionsAsync("remaining", Token)).Versions;
        await Target.DeleteObjectAsync("remaining", "key", versions[0].VersionId, Token);
        await Source.DeleteObjectAsync("remaining", "key", versions[1].VersionId, Token);

        (await fixture.RunAsync(0, "remaining", "--delete")).ShouldContain("It is kept until");

        (await ReadAsync(Target, "remaining", "key")).ShouldBe("older");
    }

    [Theory]
    [InlineData("fails-in-first-pass", false)]
    [InlineData("fails-in-second-pass", true)]
    public async Task A_deletion_is_not_applied_if_another_version_of_a_late_key_cannot_be_copied(
        string bucket,
        bool isFailureLate
    )
    {
        await Source.PutBucketAsync(bucket, Token);
        await MinioServer.SetVersioningAsync(Source, bucket, VersionStatus.Enabled);
        await PutAsync(Source, bucket, "key", "deleted", put => Backdate(put));
        await fixture.RunAsync(0, bucket);
        var deleted = (await Source.ListVersionsAsync(bucket, Token)).Versions.Single().VersionId;
        await Source.DeleteObjectAsync(bucket, "key", deleted, Token);
        await PutAsync(Source, bucket, "key", "late", put => Backdate(put));
        await PutAsync(Source, bucket, "key", "unreadable", put =>
        {
            put.ServerSideEncryptionCustomerMethod = ServerSideEncryptionCustomerMethod.AES256;
            put.ServerSideEncryptionCustomerProvidedKey = Convert.ToBase64String(new byte[32]);
            if (isFailureLate)
            {
                Backdate(put);
            }
        });

        await fixture.RunAsync(1, bucket, "--delete");

        (await Target.ListVersionsAsync(bucket, Token)).Versions.Select(copy => copy.VersionId).ShouldContain(deleted);
    }

    [Fact]
    public async Task A_new_copy_does_not_discard_a_local_acl_change()
    {
        await Source.PutBucketAsync("private", Token);
        await PutAsync(Source, "private", "key", "old", put => put.CannedACL = S3CannedACL.PublicRead);
        await fixture.RunAsync(0, "private");
        await Target.PutObjectAclAsync(
            new()
            {
                BucketName = "private",
                Key = "key",
                ACL = S3CannedACL.Private,
            },
            Token
        );
        await PutAsync(Source, "private", "key", "new", put => put.CannedACL = S3CannedACL.PublicRead);

        (await fixture.RunAsync(1, "private")).ShouldContain("changed locally");

        (await ReadAsync(Target, "private", "key")).ShouldBe("old");
    }

    [Fact]
    public async Task A_bucket_with_the_same_name_on_another_server_changes_neither_data_nor_settings()
    {
        await Source.PutBucketAsync("namesake", Token);
        await PutAsync(Source, "namesake", "key", "data");
        await Source.PutBucketTaggingAsync("namesake", [new Tag { Key = "by", Value = "source" }], Token);
        await fixture.RunAsync(0, "namesake");
        await using var other = await TestServer.StartAsync();
        await other.Client.PutBucketAsync("namesake", Token);
        await PutAsync(other.Client, "namesake", "key", "other data");
        await PublishAsync(other.Client, "namesake");

        await RunAsync(
            1,
            CreateEnvironment(other.AccessKey, other.SecretKey, fixture.Target),
            other.Endpoint,
            fixture.Target.Endpoint,
            "s3://namesake",
            "--delete"
        );

        await fixture.ShouldBeEqualAsync("namesake");
    }

    [Fact]
    public async Task A_server_is_not_compared_with_itself()
    {
        var environment = CreateEnvironment(fixture.Target.AccessKey, fixture.Target.SecretKey, fixture.Target);
        var byName = new UriBuilder(fixture.Target.Endpoint) { Host = "localhost" }.Uri;

        (await RunAsync(2, environment, byName, fixture.Target.Endpoint, "--all", "--verify")).ShouldContain(
            "the same server"
        );
    }

    [Fact]
    public async Task Another_accounts_bucket_is_used_only_if_it_is_named()
    {
        await Target.PutBucketAsync("taken", Token);
        var guest = fixture.Source.CreateClient("guest", "guest-secret");
        await guest.PutBucketAsync("taken", Token);
        var environment = CreateEnvironment(fixture.Target.AccessKey, fixture.Target.SecretKey, fixture.Source);

        (await RunAsync(1, environment, fixture.Target.Endpoint, fixture.Source.Endpoint, "s3://taken")).ShouldContain(
            "belongs to another account"
        );
        await RunAsync(0, environment, fixture.Target.Endpoint, fixture.Source.Endpoint, "s3://taken", "--to", "taken");
    }

    [Fact]
    public async Task Source_deletions_are_reported_and_applied_only_on_request()
    {
        await Source.PutBucketAsync(
            new PutBucketRequest { BucketName = "gone", ObjectLockEnabledForBucket = true },
            Token
        );
        await PutAsync(Source, "gone", "key", "kept");
        var (deleted, held) = (
            await PutAsync(Source, "gone", "key", "deleted"),
            await PutAsync(Source, "gone", "held", "data")
        );
        var marker = (await Source.DeleteObjectAsync("gone", "key", Token)).VersionId;
        await fixture.RunAsync(0, "gone");
        await PutAsync(Target, "gone", "local", "data");
        await Target.PutObjectLegalHoldAsync(
            new()
            {
                BucketName = "gone",
                Key = "held",
                LegalHold = new() { Status = ObjectLockLegalHoldStatus.On },
            },
            Token
        );
        foreach (var (key, id) in new[] { ("key", deleted), ("key", marker), ("held", held) })
            await Source.DeleteObjectAsync("gone", key, id, Token);

        (await fixture.RunAsync(0, "gone")).ShouldContain("3 deleted at the source");
        await fixture.RunAsync(0, "gone", "--delete", "--dry-run");
        (await Target.ListVersionsAsync("gone", Token)).Versions.Count.ShouldBe(5);
        (await fixture.RunAsync(1, "gone", "--delete")).ShouldContain("not removed: gone/held");

        (await ListAsync(Target, "gone")).ShouldBe(["held", "key", "local"]);
        (await ReadAsync(Target, "gone", "key")).ShouldBe("kept");
    }

    [Fact]
    public async Task Deletion_does_not_touch_what_another_source_supplied()
    {
        foreach (var bucket in new[] { "one", "two" })
        {
            await Source.PutBucketAsync(bucket, Token);
            await PutAsync(Source, bucket, bucket, "data");
            await fixture.RunAsync(0, bucket, "--to", "merged", "--delete");
        }

        (await ListAsync(Target, "merged")).ShouldBe(["one", "two"]);
    }

    [Fact]
    public async Task A_copy_by_an_earlier_release_is_replaced_instead_of_duplicated()
    {
        foreach (var client in new[] { Source, Target })
        {
            await client.PutBucketAsync("earlier", Token);
            await MinioServer.SetVersioningAsync(client, "earlier", VersionStatus.Enabled);
            await PutAsync(client, "earlier", "key", "data", put => Backdate(put));
        }

        await fixture.RunAsync(0, "earlier");

        await fixture.ShouldBeEqualAsync("earlier");
    }

    private static Task<PutObjectTaggingResponse> TagAsync(
        AmazonS3Client client,
        string bucket,
        string key,
        string value
    ) =>
        client.PutObjectTaggingAsync(
            new()
            {
                BucketName = bucket,
                Key = key,
                Tagging = new() { TagSet = [new Tag { Key = "by", Value = value }] },
            },
            Token
        );
}
