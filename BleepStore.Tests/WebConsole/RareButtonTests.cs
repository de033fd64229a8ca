using BleepStore.Tests.Admin.Disks;
using Microsoft.Playwright;

namespace BleepStore.Tests.WebConsole;

/// <summary>Clicks the buttons that no other test needs. <c>tables/buttons.test.mjs</c> fails for a button that no test names.</summary>
[Part(Parts.Clients)]
public sealed class RareButtonTests(ConsoleFixture fixture) : ConsoleTest(fixture)
{
    [Fact]
    public async Task An_empty_folder_offers_uploads_and_a_new_folder()
    {
        await OpenBucketAsync();

        (await Page.RunAndWaitForFileChooserAsync(() => Button("Choose files").ClickAsync())).IsMultiple.ShouldBeTrue();
        await Page.RunAndWaitForFileChooserAsync(() => Button("Upload a folder").ClickAsync());
        await Button("New folder").ClickAsync();
        await Page.Keyboard.TypeAsync("docs");
        await Button("Create folder").ClickAsync();

        await ChooseAsync("docs", "Download");
        await Page.GetByLabel("Progress").GetByText("The selection contains no files.").WaitForAsync();
        await Button("Show less").ClickAsync();
        await Page.Locator(".tray.folded").WaitForAsync();
    }

    [Fact]
    public async Task An_interrupted_upload_can_be_chosen_again_or_discarded()
    {
        var upload = await S3.InitiateMultipartUploadAsync(Bucket, "big", Token);
        await SignInAsync();
        await Page.EvaluateAsync(
            "([bucket, uploadId]) => localStorage.setItem('bleepstore.uploads', JSON.stringify({ big: { bucket, key: 'big', uploadId } }))",
            new[] { Bucket, upload.UploadId }
        );
        await Page.GotoAsync($"{Console}console/#/buckets/{Bucket}/objects/");

        await Page.RunAndWaitForFileChooserAsync(() => Button("Choose the file").ClickAsync());
        await Button("Discard upload").ClickAsync();

        await Page.GetByText("was interrupted").WaitForAsync(new() { State = WaitForSelectorState.Detached });
    }

    [Fact]
    public async Task The_picker_and_the_versions_continue_on_request()
    {
        await EnableVersioningAsync();
        await PutAsync("a.txt");
        await OpenBucketAsync();
        await Row("a.txt").WaitForAsync();

        // These stand in for 20 pages without a folder, and for a first page of 300 versions.
        await Page.EvaluateAsync(
            """
            async () => {
              const { S3 } = await import('./lib/s3.js'), { listVersions } = S3.prototype;
              S3.prototype.browse = async (bucket, prefix, { token = 0 }) =>
                token < 20 ? { rows: [], next: token + 1 } : { rows: [{ key: 'late/', isFolder: true }] };
              S3.prototype.listVersions = async function (bucket, key, { token }) {
                const { rows } = await listVersions.call(this, bucket, key);
                return token ? { rows } : { rows: Array(300).fill(rows[0]), next: {} };
              };
            }
            """
        );
        await Link("a.txt").ClickAsync();
        await Button("Show older versions").ClickAsync();
        await Page.GetByLabel("Permanently delete version 301").WaitForAsync();
        await Button("More actions").ClickAsync();
        await MenuItem("Copy to…").ClickAsync();
        await Button("Look for more folders").ClickAsync();
        await Button("late").WaitForAsync();
    }

    [Fact]
    public async Task An_earlier_time_and_an_earlier_version_can_be_viewed()
    {
        await EnableVersioningAsync();
        await PutAsync("a.txt");
        await OpenBucketAsync();

        await Button("Earlier time").ClickAsync();
        await Button("Show").ClickAsync();
        await Button("Change time").ClickAsync();
        await Button("Cancel").ClickAsync();
        await Button("Back to now").ClickAsync();
        await Link("a.txt").ClickAsync();
        await Button("View the version", exact: false).ClickAsync();

        await Button("Show current").WaitForAsync();
    }

    [Fact]
    public async Task Versioning_is_suspended_and_an_empty_tag_row_is_removed()
    {
        await EnableVersioningAsync();
        await SignInAsync($"#/buckets/{Bucket}/settings");

        await Button("Suspend: Versioning").ClickAsync();
        await Button("Suspend").ClickAsync();
        await Heading("Versioning Suspended").WaitForAsync();
        await Button("Change: Tags").ClickAsync();
        await Button("Remove row").ClickAsync();
        await Button("Save").ClickAsync();

        await Dialog.WaitForAsync(new() { State = WaitForSelectorState.Detached });
    }

    [Fact]
    public async Task One_kind_of_public_access_is_blocked_and_a_website_is_turned_off_after_a_question()
    {
        await SignInAsync($"#/buckets/{Bucket}/access");

        await Button("More actions for Public access").ClickAsync();
        await MenuItem("Choose what to block").ClickAsync();
        await Dialog.GetByLabel("Block new public ACLs").CheckAsync();
        await Button("Save").ClickAsync();
        await Page.GetByText("Public access is partially blocked.").WaitForAsync();
        await Button("Turn on: Website").ClickAsync();
        await Button("Save").ClickAsync();
        await Heading("Website On").WaitForAsync();
        await Button("More actions for Website").ClickAsync();
        await MenuItem("Turn off").ClickAsync();
        await Button("Turn off").ClickAsync();

        await Heading("Website Off").WaitForAsync();
    }

    [Fact]
    public async Task The_CORS_form_names_the_part_of_a_rule_that_it_does_not_show()
    {
        await SignInAsync($"#/buckets/{Bucket}/access");
        await Button("Add rule: Cross-origin access (CORS)").ClickAsync();
        await Dialog.GetByLabel("Allowed origins").FillAsync("*");
        await Button("Save").ClickAsync();

        await Button("Change: Any origin").ClickAsync();

        await Dialog.GetByText("Saving keeps MaxAgeSeconds (3600) unchanged.").WaitForAsync();
    }

    [Fact]
    public async Task A_bucket_is_opened_by_name_and_offers_the_anonymous_form_of_its_policy()
    {
        await S3.PutBucketPolicyAsync(
            Bucket,
            $$"""{"Statement":[{"Effect":"Deny","Principal":"*","Action":"s3:PutObject","Resource":"arn:aws:s3:::{{Bucket}}/*"}]}""",
            Token
        );
        await SignInAsync("#/server/jobs");

        // This stands in for a user who can list no bucket, on a server in MinIO mode.
        await Page.EvaluateAsync(
            """
            async () => {
              const { Session } = await import('./lib/session.js');
              Session.prototype.permissions = async () =>
                ({ buckets: [], anonymous_policy: '{"Id":"anonymous","Statement":[]}', may: name => name !== 'CreateBucket' });
            }
            """
        );
        await Link("Buckets").ClickAsync();
        await Button("Open a bucket").ClickAsync();
        await Page.Keyboard.TypeAsync(Bucket);
        await Button("Open").ClickAsync();
        await Link("Access").ClickAsync();
        await Button("Limit to anonymous requests: Policy").ClickAsync();

        (await Dialog.GetByLabel("Policy", new() { Exact = true }).InputValueAsync()).ShouldContain("anonymous");
    }

    [Fact]
    public async Task The_prompt_for_the_secret_key_can_be_opened_again()
    {
        await SignInAsync("#/server/jobs");
        await Page.ReloadAsync();
        await Button("Cancel").ClickAsync();

        await Button("Enter secret key").ClickAsync();

        await Heading("Enter your secret key").WaitForAsync();
    }

    [Fact]
    public async Task Dead_letters_are_resent_and_are_dropped_after_a_question()
    {
        // Other tests need the shared server's dead letters.
        const string Route = "**/admin/events/dead-letters**";
        const string Letters =
            """{"taken":1,"dead_letters":[{"letter":"1","type":"created","bucket":"b","key":"first","target":"closed"}]}""";
        await AnswerAsync(Route, Letters);
        await SignInAsync("#/server/events");
        await Heading("Dead letters Undelivered").WaitForAsync();
        await AnswerAsync(Route, Letters.Replace("first", "second", StringComparison.Ordinal));

        await Button("More actions for Dead letters").ClickAsync();
        await MenuItem("Drop all").ClickAsync();
        await Page.RunAndWaitForRequestAsync(() => Button("Drop").ClickAsync(), "**/dead-letters?all=true");
        await Dialog.WaitForAsync(new() { State = WaitForSelectorState.Detached });

        // The row reloads and replaces its buttons, which would lose a click.
        await Page.GetByText("b/second").WaitForAsync();
        await Page.RunAndWaitForRequestAsync(() => Button("Resend: Dead letters").ClickAsync(), "**/resend?all=true");
    }

    [Fact]
    public async Task A_backup_asks_before_it_deletes_older_snapshots()
    {
        await AnswerAsync("**/admin/backup", """{"backup":{"state":"idle"}}""");
        await SignInAsync("#/server/backups");
        await Button("Start: Back up now").ClickAsync();
        await Page.Keyboard.TypeAsync("backups");
        await Dialog.GetByLabel("Snapshots to keep").FillAsync("2");

        await Button("Start").ClickAsync();

        await Dialog.GetByText("only the newest 2 complete snapshots").WaitForAsync();
        await Button("Back up and delete").ClickAsync();
        await Dialog.First.WaitForAsync(new() { State = WaitForSelectorState.Detached });
    }

    [Fact]
    public async Task An_offline_disk_can_be_marked_as_failed()
    {
        await using var store = new PoolDeployment(disks: 3, "1+1");
        await store.StartAsync();
        Console = store.Server.AdminEndpoint!;
        await SignInAsync("#/server/disks", store.Server.AccessKey, store.Server.SecretKey);
        store.Unmount(store.Disks[1]);

        await Button($"Fail: {store.Disks[1]}").ClickAsync();
        await Button("Fail").ClickAsync();

        await Heading($"{store.Disks[1]} Failed").WaitForAsync();
    }

    private ILocator Heading(string name) => Page.GetByRole(AriaRole.Heading, new() { Name = name, Exact = true });

    private ILocator MenuItem(string name) => Page.GetByRole(AriaRole.Menuitem, new() { Name = name, Exact = true });

    private async Task AnswerAsync(string url, string json) =>
        await Page.RouteAsync(url, route =>
            route.FulfillAsync(new() { ContentType = "application/json", Body = json })
        );
}
