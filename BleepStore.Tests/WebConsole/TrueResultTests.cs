using Amazon.S3;
using BleepStore.Tests.Transfer.Replication.Destinations;
using Microsoft.Playwright;

namespace BleepStore.Tests.WebConsole;

/// <summary>A problem or an unknown state never looks good, and no action takes an unknown state for a safe one.</summary>
[Part(Parts.Clients)]
public sealed class TrueResultTests(ConsoleFixture fixture) : ConsoleTest(fixture)
{
    [Fact]
    public async Task A_bucket_is_not_called_private_if_its_status_cannot_be_read()
    {
        await Page.RouteAsync("**/*policyStatus*", route => route.AbortAsync());
        await SignInAsync($"#/buckets/{Bucket}/access");
        await Button("Try again: Public access").WaitForAsync();

        await Page.RouteAsync("**/*policyStatus*", route => route.FulfillAsync(new() { Status = 403 }));
        await Button("Try again: Public access").ClickAsync();

        await Heading("Public access Unknown").WaitForAsync();
    }

    [Fact]
    public async Task A_damaged_backup_is_reported_without_a_schedule()
    {
        await AnswerAsync(
            "**/admin/backup",
            """{"backup":{"state":"done","verdict":{"outcome":"intact"}},"problem":"A snapshot is damaged."}"""
        );

        await SignInAsync("#/server/backups");

        await Page.GetByText("A snapshot is damaged.").WaitForAsync();
        await Heading("Back up now Needs attention").WaitForAsync();
    }

    [Fact]
    public async Task A_check_whose_start_got_no_response_replaces_the_previous_result()
    {
        await AnswerAsync("**/admin/fsck*", """{"state":"done","verdict":{"outcome":"intact"}}""");
        await SignInAsync("#/server/checks");
        await Heading("Consistency check Done").WaitForAsync();
        await AnswerAsync("**/admin/fsck*", """{"state":"done","verdict":{"outcome":"damaged"}}""");
        await LoseAsync("POST", "**/admin/fsck*");

        await Button("Start: Consistency check").ClickAsync();

        await Heading("Consistency check Damage found").WaitForAsync();
    }

    [Fact]
    public async Task A_target_with_a_stuck_event_is_not_ready()
    {
        await AnswerAsync(
            "**/admin/events",
            """{"targets":[{"name":"hook","delivered":0}],"stuck":[{"target":"hook/1","bucket":"b","key":"k","reason":"Status 500."}]}"""
        );

        await SignInAsync("#/server/events");

        await Heading("hook Stuck events").WaitForAsync();
        await Page.GetByText("Status 500.").WaitForAsync();
    }

    [Fact]
    public async Task Compression_that_fails_is_not_shown_as_on()
    {
        await AnswerAsync(
            "**/admin/buckets/*/compression",
            """{"state":"on","report":{"saved_bytes":0,"compressed":{"bytes":0},"shared":{},"waiting":{},"replaced":{},"skipped":{},"failure":"No space."}}"""
        );

        await SignInAsync($"#/buckets/{Bucket}/settings");

        await Heading("Compression Failing").WaitForAsync();
    }

    [Fact]
    public async Task An_access_log_whose_target_is_gone_is_not_shown_as_on()
    {
        await SignInAsync($"#/buckets/{Bucket}/settings");
        await Button("Turn on: Access log").ClickAsync();
        await Dialog.GetByLabel("Target bucket").SelectOptionAsync(Bucket);
        await Page.RouteAsync($"**/console/s3/{Bucket}", route => route.FulfillAsync(new() { Status = 404 }));

        await Button("Save").ClickAsync();

        await Heading("Access log Failing").WaitForAsync();
    }

    [Fact]
    public async Task A_locked_file_keeps_every_version_if_the_buckets_lock_setting_is_hidden()
    {
        await PutLockedAsync("a.txt");
        await PutAsync("a.txt");
        await S3.DeleteObjectAsync(Bucket, "a.txt", Token);
        await Page.RouteAsync("**/*object-lock*", route => route.FulfillAsync(new() { Status = 403 }));
        await OpenBucketAsync();
        await Button("Deleted files").ClickAsync();

        await ChooseAsync("a.txt", "Delete permanently");
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Delete" }).ClickAsync();

        await Page.GetByText("1 task had errors").WaitForAsync();
        (await CountVersionsAsync()).ShouldBe(3);
    }

    [Fact]
    public async Task Restoring_a_deleted_file_to_a_public_name_needs_consent()
    {
        await EnableVersioningAsync();
        await PutAsync("a.txt");
        await S3.DeleteObjectAsync(Bucket, "a.txt", Token);
        await S3.PutBucketPolicyAsync(
            Bucket,
            $$"""{"Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::{{Bucket}}/*"}]}""",
            Token
        );
        await OpenBucketAsync();
        await Button("Deleted files").ClickAsync();

        await ChooseAsync("a.txt", "Restore");

        await Dialog.GetByText("The name is public").WaitForAsync();
        (await KeysAsync()).ShouldBeEmpty();
        await Button("Make public").ClickAsync();
        await Page.Locator(".notice").GetByText("a.txt restored").WaitForAsync();
    }

    [Fact]
    public async Task Restoring_a_deleted_file_by_a_copy_does_not_replace_an_earlier_version()
    {
        await PutAsync("a.txt", "from before versioning");
        await EnableVersioningAsync();
        await PutAsync("a.txt");
        await S3.DeleteObjectAsync(Bucket, "a.txt", Token);
        await SuspendVersioningAsync();
        await SignInAsync($"#/buckets/{Bucket}/objects/", ConsoleFixture.Writer, ConsoleFixture.WriterSecret);
        await Button("Deleted files").ClickAsync();

        await ChooseAsync("a.txt", "Restore");

        await Page.GetByLabel("Progress").GetByText("1 failed").ClickAsync();
        await Page.GetByText("could replace an earlier version for good").WaitForAsync();
        (await KeysAsync()).ShouldBeEmpty();
    }

    [Fact]
    public async Task An_edit_of_metadata_that_collides_with_its_own_first_attempt_is_saved()
    {
        await PutAsync("a.txt");
        await OpenBucketAsync("a.txt");
        await Dialog.GetByText("Metadata", new() { Exact = true }).ClickAsync();
        await Button("Edit metadata").ClickAsync();
        await Dialog.GetByLabel("Cache control").FillAsync("max-age=1");
        await CollideAsync("**/a.txt");

        await Button("Save").ClickAsync();

        await Page.GetByText("Metadata saved").WaitForAsync();
    }

    private ILocator Heading(string name) => Page.GetByRole(AriaRole.Heading, new() { Name = name, Exact = true });

    private async Task AnswerAsync(string url, string json) =>
        await Page.RouteAsync(url, route =>
            route.FulfillAsync(new() { ContentType = "application/json", Body = json })
        );

    private async Task LoseAsync(string method, string url) =>
        await Page.RouteAsync(url, route =>
            route.Request.Method == method ? route.AbortAsync() : route.FallbackAsync()
        );

    // The server makes the copy, and the page gets the response to a repetition whose source has a new ETag.
    private async Task CollideAsync(string url) => await Page.RouteAsync(url, async route =>
        {
            if (route.Request.Method != "PUT")
            {
                await route.FallbackAsync();
                return;
            }

            await route.FetchAsync();
            await route.FulfillAsync(new() { Status = 412 });
        });

    private async Task<int> CountVersionsAsync() => (await S3.ListVersionsAsync(Bucket, Token)).Versions.Count;

    private async Task SuspendVersioningAsync() =>
        await S3.PutBucketVersioningAsync(
            new()
            {
                BucketName = Bucket,
                VersioningConfig = new() { Status = VersionStatus.Suspended },
            },
            Token
        );

    private async Task PutLockedAsync(string key)
    {
        await EnableVersioningAsync();
        await S3.PutObjectLockConfigurationAsync(
            new()
            {
                BucketName = Bucket,
                ObjectLockConfiguration = new() { ObjectLockEnabled = ObjectLockEnabled.Enabled },
            },
            Token
        );
        await PutAsync(key);
        await ObjectLocks.RetainAsync(S3, Bucket, key, "COMPLIANCE", days: 1);
    }
}
