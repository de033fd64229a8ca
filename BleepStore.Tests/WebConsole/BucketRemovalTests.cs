using System.Net;
using Amazon.S3;
using Amazon.S3.Model;
using Microsoft.Playwright;

namespace BleepStore.Tests.WebConsole;

/// <summary>Tests creating buckets with options and deleting them with their contents.</summary>
[Part(Parts.Clients)]
public sealed class BucketRemovalTests(ConsoleFixture bed) : ConsoleTest(bed)
{
    [Fact]
    public async Task A_bucket_is_created_with_options()
    {
        var name = Bucket + "-new";
        await SignInAsync("#/buckets/new");
        await Page.GetByLabel("Name", new() { Exact = true }).FillAsync(name);
        await Page.GetByLabel("Enable Object Lock").CheckAsync();
        await Page.GetByText("More", new() { Exact = true }).ClickAsync();
        await Page.GetByLabel("Encryption").SelectOptionAsync("Server-managed key (SSE-S3)");
        await Button("Create bucket").ClickAsync();
        await Page.GetByRole(AriaRole.Heading, new() { Name = name }).WaitForAsync();

        (await S3.GetBucketVersioningAsync(name, Token)).VersioningConfig.Status.ShouldBe(VersionStatus.Enabled);
        (
            await S3.GetObjectLockConfigurationAsync(new() { BucketName = name }, Token)
        ).ObjectLockConfiguration.ObjectLockEnabled.ShouldBe(ObjectLockEnabled.Enabled);
        (
            await S3.GetBucketEncryptionAsync(new() { BucketName = name }, Token)
        ).ServerSideEncryptionConfiguration.ServerSideEncryptionRules.ShouldHaveSingleItem();
        (await S3.GetBucketOwnershipControlsAsync(new() { BucketName = name }, Token))
            .OwnershipControls.Rules[0]
            .ObjectOwnership.ShouldBe(ObjectOwnership.BucketOwnerEnforced);
    }

    [Fact]
    public async Task A_bucket_is_deleted_with_its_versions_and_uploads_after_its_name_is_typed()
    {
        await S3.PutBucketVersioningAsync(
            new()
            {
                BucketName = Bucket,
                VersioningConfig = new() { Status = VersionStatus.Enabled },
            },
            Token
        );
        await PutAsync("a.txt");
        await PutAsync("a.txt", "newer");
        await PutAsync("b/ü+&.txt");
        await S3.DeleteObjectAsync(Bucket, "a.txt", Token);
        await S3.InitiateMultipartUploadAsync(
            new InitiateMultipartUploadRequest { BucketName = Bucket, Key = "open/ü+&.bin" },
            Token
        );

        await SignInAsync($"#/buckets/{Bucket}/settings");
        await Button("Delete: Delete this bucket").ClickAsync();
        await Dialog.GetByLabel($"Type {Bucket} to confirm").FillAsync("something else");
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Delete the bucket" }).ClickAsync();
        (await Dialog.IsVisibleAsync()).ShouldBeTrue();

        await Dialog.GetByLabel($"Type {Bucket} to confirm").FillAsync(Bucket);
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Delete the bucket" }).ClickAsync();
        await Page.GetByRole(AriaRole.Heading, new() { Name = "Buckets", Exact = true }).WaitForAsync();
        var missing = await Should.ThrowAsync<AmazonS3Exception>(() => S3.GetBucketVersioningAsync(Bucket, Token));
        missing.StatusCode.ShouldBe(HttpStatusCode.NotFound);
    }

    [Fact]
    public async Task Locked_objects_are_kept_and_reported()
    {
        var name = Bucket + "-lock";
        await S3.PutBucketAsync(new PutBucketRequest { BucketName = name, ObjectLockEnabledForBucket = true }, Token);
        await S3.PutObjectAsync(
            new PutObjectRequest
            {
                BucketName = name,
                Key = "kept.txt",
                ContentBody = "x",
                ObjectLockMode = ObjectLockMode.Compliance,
                ObjectLockRetainUntilDate = TimeProvider.System.GetUtcNow().UtcDateTime.AddMinutes(5),
            },
            Token
        );
        await S3.PutObjectAsync(
            new PutObjectRequest
            {
                BucketName = name,
                Key = "gone.txt",
                ContentBody = "x",
            },
            Token
        );

        await SignInAsync($"#/buckets/{name}/settings");
        await Button("Empty: Contents").ClickAsync();
        await Dialog.GetByLabel($"Type {name} to confirm").FillAsync(name);
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Empty the bucket" }).ClickAsync();
        await Page.GetByRole(AriaRole.Heading, new() { Name = "1 task had errors" }).WaitForAsync();
        await Page.GetByText("1 failed", new() { Exact = true }).ClickAsync();
        await Page.GetByRole(AriaRole.Region, new() { Name = "Progress" }).GetByText("kept.txt").WaitForAsync();
        (await S3.ListObjectsV2Async(new() { BucketName = name }, Token))
            .S3Objects.ShouldHaveSingleItem()
            .Key.ShouldBe("kept.txt");
    }

    [Fact]
    public async Task An_opened_list_of_failures_stays_open_when_its_task_ends()
    {
        await SignInAsync("#/buckets");
        await Page.EvaluateAsync(
            """
            async () => {
              const { run } = await import('./lib/tasks.js');
              run('Empty the bucket', 'trash', task => {
                task.faults.push(['kept.txt', 'Locked']);
                return new Promise(resolve => (window.endTask = resolve));
              });
            }
            """
        );
        var tray = Page.GetByRole(AriaRole.Region, new() { Name = "Progress" });
        await tray.GetByText("1 failed", new() { Exact = true }).ClickAsync();

        await Page.EvaluateAsync("() => window.endTask()");

        await tray.GetByText("1 task had errors").WaitForAsync();
        (await tray.GetByText("kept.txt").IsVisibleAsync()).ShouldBeTrue();
    }
}
