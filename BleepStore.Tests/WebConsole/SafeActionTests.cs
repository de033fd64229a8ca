using System.IO.Compression;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Tests.Support.Processes;
using BleepStore.Tests.Transfer.Replication.Destinations;
using Microsoft.Playwright;

namespace BleepStore.Tests.WebConsole;

/// <summary>No action loses or exposes data without a question, and every control works with the mouse.</summary>
[Collection(ConsoleFixture.Clipboard)]
[Part(Parts.Clients)]
public sealed class SafeActionTests(ConsoleFixture fixture) : ConsoleTest(fixture)
{
    [Fact]
    public async Task Every_command_of_the_table_responds_to_the_mouse()
    {
        await EnableVersioningAsync();
        await Task.WhenAll(PutAsync("a.txt"), PutAsync("docs/b.txt"), PutAsync("gone.txt"), PutAsync("back.txt"));
        await AllowEveryoneAsync("a.txt");
        await S3.DeleteObjectsAsync(
            new() { BucketName = Bucket, Objects = [new() { Key = "gone.txt" }, new() { Key = "back.txt" }] },
            Token
        );
        await OpenBucketAsync();
        await Row("a.txt").GetByText("Public").WaitForAsync();

        // TieringPageTests has the tier that this command needs.
        List<string> used = ["Restore from archive"];
        foreach (var command in (string[])["Open", "Share", "Rename", "Copy to…", "Move to…", "Delete"])
        {
            await UseAsync("a.txt", command);
            await CloseDialogAsync();
        }

        foreach (var command in (string[])["Public access…", "Space used"])
        {
            await UseAsync("docs", command);
            await CloseDialogAsync();
        }

        await Page.RunAndWaitForDownloadAsync(() => UseAsync("a.txt", "Download"));
        await UseAsync("a.txt", "Copy URL");
        await Page.GetByText("URL copied").WaitForAsync();
        await Button("Deleted files").ClickAsync();
        await UseAsync("back.txt", "Restore");
        await Row("back.txt").WaitForAsync(new() { State = WaitForSelectorState.Detached });
        await UseAsync("gone.txt", "Delete permanently");
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Delete" }).ClickAsync();
        await Page.GetByLabel("Progress").Locator("li.done").GetByText("2 versions permanently deleted").WaitForAsync();

        (await S3.ListVersionsAsync(Bucket, Token))
            .Versions.Select(version => version.Key)
            .ShouldBe(["a.txt", "back.txt", "docs/b.txt"]);
        var all = await Page.EvaluateAsync<string[]>(
            "import('./objects/commands.js').then(table => table.COMMANDS.map(command => command.label))"
        );
        used.ShouldBe(all, ignoreOrder: true);

        Task UseAsync(string item, string command)
        {
            used.Add(command);
            return ChooseAsync(item, command);
        }

        async Task CloseDialogAsync()
        {
            await Dialog.Locator("header").GetByLabel("Close").ClickAsync();
            await Page.WaitForFunctionAsync("() => !document.querySelector('dialog') && location.hash.endsWith('/')");
        }
    }

    [Fact]
    public async Task The_panels_menu_and_a_notice_work_above_a_dialog()
    {
        await EnableVersioningAsync();
        await Task.WhenAll(PutAsync("a.txt"), PutAsync("b.txt"));
        await OpenBucketAsync("a.txt");

        await Button("More actions").ClickAsync();
        await Page.GetByRole(AriaRole.Menuitem, new() { Name = "Delete" }).ClickAsync();
        await Row("a.txt").WaitForAsync(new() { State = WaitForSelectorState.Detached });
        await Link("b.txt").ClickAsync();
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Undo" }).ClickAsync();

        await Dialog.GetByText("a.txt restored").WaitForAsync();
        (await KeysAsync()).ShouldBe(["a.txt", "b.txt"]);
    }

    [Fact]
    public async Task Select_all_and_the_picker_reach_past_the_first_page()
    {
        await Task.WhenAll(PutAsync("a.txt"), PutAsync("b.txt"), PutAsync("z/c.txt"));

        // Pages of one row stand in for pages of a thousand. The last one waits until Select all has been used.
        await SignInAsync();
        await Page.EvaluateAsync(
            """
            async () => {
              const { S3 } = await import('./lib/s3.js'), { list } = S3.prototype, { promise, resolve } = Promise.withResolvers();
              window.release = resolve;
              S3.prototype.list = async function (bucket, prefix, options) {
                if (options.token) await promise;
                return list.call(this, bucket, prefix, { ...options, max: 1 });
              };
            }
            """
        );
        await Page.GotoAsync($"{Console}console/#/buckets/{Bucket}/objects/");
        await Row("a.txt").WaitForAsync();
        await Page.GetByLabel("Select all").CheckAsync();
        await Button("Copy to…").ClickAsync();
        await Page.EvaluateAsync("release()");

        await Dialog.GetByText("Copy 3 items").WaitForAsync();
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "z", Exact = true }).ClickAsync();
        await Button("Copy here").ClickAsync();
        await Dialog.GetByText("into itself").WaitForAsync();
        (await Page.GetByRole(AriaRole.Grid).Locator(".row.folder").GetAttributeAsync("aria-rowindex")).ShouldBe("2");
    }

    [Fact]
    public async Task A_dialog_that_is_sending_cannot_be_dismissed()
    {
        var request = new TaskCompletionSource<IRoute>(TaskCreationOptions.RunContinuationsAsynchronously);
        await Page.RouteAsync("**/fresh/*", route => request.TrySetResult(route));
        await OpenBucketAsync();
        await Button("New folder").ClickAsync();
        await Page.Keyboard.TypeAsync("fresh\n");
        var held = await request.Task.WaitAsync(TestTimeout.Limit, Token);

        await Page.Keyboard.PressAsync("Escape");
        await Page.Keyboard.PressAsync("Escape");
        await Button("Close").ClickAsync();

        (await Button("Cancel").IsDisabledAsync()).ShouldBeTrue();
        await held.AbortAsync();
        await Dialog.GetByText("Cannot reach the server").WaitForAsync();
    }

    [Fact]
    public async Task Restoring_a_version_asks_before_it_replaces_the_current_one_for_good()
    {
        await EnableVersioningAsync();
        await PutAsync("a.txt", "draft");
        await S3.PutBucketVersioningAsync(
            new()
            {
                BucketName = Bucket,
                VersioningConfig = new() { Status = "Suspended" },
            },
            Token
        );
        await PutAsync("a.txt", "final");
        await OpenBucketAsync("a.txt");

        await Button("Restore the version", exact: false).ClickAsync();

        await Dialog.GetByText("replaces the current content").WaitForAsync();
        (await ReadAsync("a.txt")).ShouldBe("final");
    }

    [Theory]
    [InlineData(ServerProcess.AccessKey, ServerProcess.SecretKey)]
    [InlineData(ConsoleFixture.Writer, ConsoleFixture.WriterSecret)]
    public async Task Taking_a_public_name_needs_consent(string accessKey, string secret)
    {
        await PutAsync("private/a.txt");
        await AllowEveryoneAsync("gone/*");
        await SignInAsync($"#/buckets/{Bucket}/objects/", accessKey, secret);

        await ChooseAsync("private", "Rename");
        await Dialog.GetByLabel("Name", new() { Exact = true }).FillAsync("gone");
        await Button("Rename").ClickAsync();

        await Dialog.GetByText("The destination is public").WaitForAsync();
        (await KeysAsync()).ShouldBe(["private/a.txt"]);
        await Button("Make public").ClickAsync();
        await Row("gone").GetByText("Public").WaitForAsync();
        await ChooseAsync("gone", "Delete");
        await Dialog.GetByText("stays public").WaitForAsync();
    }

    [Theory]
    [InlineData("Empty: Contents", "Empty the bucket", false, 2)]
    [InlineData("Empty: Contents", "Empty the bucket", true, 2)]
    [InlineData("Delete: Delete this bucket", "Delete the bucket", false, 3)]
    public async Task A_locked_version_keeps_its_delete_marker(
        string open,
        string action,
        bool hidesLocks,
        int remaining
    )
    {
        await LockAsync("oops");
        await S3.DeleteObjectAsync(Bucket, "oops", Token);
        await PutAsync("free");
        await SignInAsync($"#/buckets/{Bucket}/settings");
        if (hidesLocks)
        {
            await Page.RouteAsync("**/oops?versionId=*", route => route.FulfillAsync(new() { Status = 400 }));
        }

        await Button(open).ClickAsync();
        await Dialog.GetByLabel($"Type {Bucket} to confirm").FillAsync(Bucket);
        await Button(action).ClickAsync();

        await Page.GetByText("1 task had errors").WaitForAsync();
        (await Page.Locator(".tray details li").TextContentAsync())!.ShouldContain(
            hidesLocks ? "Access denied" : "A compliance retention"
        );
        (await KeysAsync()).ShouldNotContain("oops");
        (await S3.ListVersionsAsync(Bucket, Token)).Versions.Count.ShouldBe(remaining);
    }

    [Fact]
    public async Task A_reader_is_not_told_that_a_locked_version_can_be_deleted()
    {
        await LockAsync("a.txt");
        await S3.PutBucketPolicyAsync(
            Bucket,
            $$"""{"Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetBucketObjectLockConfiguration","Resource":"arn:aws:s3:::{{Bucket}}"}]}""",
            Token
        );

        var rights = await Page.RunAndWaitForResponseAsync(
            () => SignInAsync($"#/buckets/{Bucket}/objects/a.txt", ConsoleFixture.Reader, ConsoleFixture.ReaderSecret),
            "**/rights?bucket=*"
        );

        await Dialog.GetByText("this version may be protected").WaitForAsync();
        (await rights.TextAsync()).ShouldNotContain("PutObjectRetention");
        (await rights.TextAsync()).ShouldNotContain("RestoreObject");
    }

    [Fact]
    public async Task A_user_who_cannot_read_a_file_gets_no_link_to_it()
    {
        await PutAsync("a.txt");
        await S3.PutBucketPolicyAsync(
            Bucket,
            $$"""{"Statement":[{"Effect":"Deny","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::{{Bucket}}/a.txt"}]}""",
            Token
        );
        await SignInAsync($"#/buckets/{Bucket}/objects/", ConsoleFixture.Reader, ConsoleFixture.ReaderSecret);

        await ChooseAsync("a.txt", "Share");

        await Page.GetByText("Access denied").WaitForAsync();
        (await Dialog.CountAsync()).ShouldBe(0);
    }

    [Fact]
    public async Task A_refused_archive_is_a_failure_and_a_compressed_text_has_a_preview()
    {
        using var content = new MemoryStream();
        await using (var gzip = new GZipStream(content, CompressionLevel.Fastest, leaveOpen: true))
        {
            await gzip.WriteAsync("unpacked"u8.ToArray(), Token);
        }

        content.Position = 0;
        var put = new PutObjectRequest
        {
            BucketName = Bucket,
            Key = "docs/a.txt",
            InputStream = content,
            Headers = { ContentEncoding = "gzip" },
        };
        await S3.PutObjectAsync(put, Token);
        await Page.RouteAsync("**/console/archive*", route => route.FulfillAsync(
                new()
                {
                    Status = 503,
                    ContentType = "text/plain",
                    Body = "Too busy.",
                }
            ));
        await OpenBucketAsync();

        await ChooseAsync("docs", "Download");

        await Page.GetByLabel("Progress").GetByText("The download failed. Too busy.").WaitForAsync();
        await Link("docs").ClickAsync();
        await Link("a.txt").ClickAsync();
        await Dialog.GetByText("unpacked").WaitForAsync();
    }

    [Fact]
    public async Task The_lifecycle_form_keeps_a_date_and_every_tag_and_rejects_half_a_tag()
    {
        var date = new DateTime(2090, 1, 1, 0, 0, 0, DateTimeKind.Utc);
        List<LifecycleFilterPredicate> tags =
        [
            .. "ab".Select(key => new LifecycleTagPredicate
            {
                Tag = new() { Key = $"{key}", Value = "1" },
            }),
        ];
        var rule = new LifecycleRule
        {
            Id = "dated",
            Status = "Enabled",
            Filter = new() { LifecycleFilterPredicate = new LifecycleAndOperator { Operands = tags } },
            Expiration = new() { Date = date },
        };
        await S3.PutLifecycleConfigurationAsync(Bucket, new() { Rules = [rule] }, Token);
        await SignInAsync($"#/buckets/{Bucket}/lifecycle");
        await Button("Change: dated").ClickAsync();

        await Dialog.GetByLabel("Tag key").First.ClearAsync();
        await Dialog.GetByLabel("Tag key").Last.ClearAsync();
        await Button("Save").ClickAsync();
        await Dialog.GetByText("Enter a tag key").WaitForAsync();
        await Dialog.GetByLabel("Tag value").First.ClearAsync();
        await Dialog.GetByLabel("Tag value").Last.ClearAsync();
        await Button("Save").ClickAsync();
        await Dialog.GetByText("every file in this bucket").WaitForAsync();
        await Button("Save and delete").ClickAsync();

        await Page.GetByRole(AriaRole.Listitem).GetByText("Deletes files starting 1 Jan 2090 (UTC).").WaitForAsync();
    }

    private async Task LockAsync(string key)
    {
        await EnableVersioningAsync();
        var configuration = new ObjectLockConfiguration { ObjectLockEnabled = ObjectLockEnabled.Enabled };
        await S3.PutObjectLockConfigurationAsync(
            new() { BucketName = Bucket, ObjectLockConfiguration = configuration },
            Token
        );
        await PutAsync(key);
        await ObjectLocks.RetainAsync(S3, Bucket, key, "COMPLIANCE", days: 1);
    }

    private async Task AllowEveryoneAsync(string resource) =>
        await S3.PutBucketPolicyAsync(
            Bucket,
            $$"""{"Statement":[{"Effect":"Allow","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::{{Bucket}}/{{resource}}"}]}""",
            Token
        );
}
