using Amazon.S3;
using Microsoft.Playwright;

namespace BleepStore.Tests.WebConsole;

/// <summary>Tests managing users, groups and policies, and that users see only the resources and actions they are permitted.</summary>
[Part(Parts.Clients)]
public sealed class UsersTests(ConsoleFixture bed) : ConsoleTest(bed)
{
    private string Name => "ann-" + Bucket[5..13];

    [Fact]
    public async Task A_new_user_gets_a_key_and_only_the_selected_permissions()
    {
        await PutAsync("a.txt");
        await SignInAsync("#/users/");
        await Button("New user").First.ClickAsync();
        await Dialog.GetByLabel("Name").FillAsync(Name);
        await Dialog.GetByLabel("Access level").SelectOptionAsync("Read files");
        await Dialog.GetByLabel("Bucket").SelectOptionAsync(Bucket);
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Create user" }).ClickAsync();
        var (key, secret) = await ReadKeyAsync();
        await Page.GetByText(key).WaitForAsync();
        (await Page.ContentAsync()).ShouldNotContain(secret);

        await Page.GetByText("read the tags of files").WaitForAsync();

        await Button("More actions for Permissions").ClickAsync();
        await Page.GetByRole(AriaRole.Menuitem, new() { Name = "Create inline policy" }).ClickAsync();
        await Dialog.GetByLabel("Start from an example").SelectOptionAsync("Upload only");
        var policy = Dialog.GetByLabel("Policy", new() { Exact = true });
        await policy.FillAsync(
            (await policy.InputValueAsync()).Replace("BUCKET", Bucket + "-new", StringComparison.Ordinal)
        );
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Save" }).ClickAsync();
        await Page.GetByText($"Can write files and abort uploads in {Bucket}-new/.").WaitForAsync();

        // The default name is now taken.
        await Button("More actions for Permissions").ClickAsync();
        await Page.GetByRole(AriaRole.Menuitem, new() { Name = "Create inline policy" }).ClickAsync();
        await Button("Save").ClickAsync();
        await Dialog.GetByText("Replace BUCKET").WaitForAsync();
        await policy.FillAsync((await policy.InputValueAsync()).Replace("BUCKET", Bucket, StringComparison.Ordinal));
        await Button("Save").ClickAsync();
        await Dialog.GetByText("This already exists").WaitForAsync();
        await Dialog.Last.GetByRole(AriaRole.Button, new() { Name = "Cancel" }).ClickAsync();
        await Dialog.First.GetByRole(AriaRole.Button, new() { Name = "Cancel" }).ClickAsync();

        await SignOutAsync();
        await SignInAsync($"#/buckets/{Bucket}/settings", key, secret);
        await Page.GetByText("1 file, 4").WaitForAsync();
        (await Page.GetByRole(AriaRole.Main).GetByRole(AriaRole.Button).AllInnerTextsAsync()).ShouldBe(["Space used"]);
        await Page.EvaluateAsync("bucket => { location.hash = `#/buckets/${bucket}/access`; }", Bucket);
        await Page.GetByText("You do not have permission to view these settings").WaitForAsync();
        (
            await Page.GetByRole(AriaRole.Navigation, new() { Name = "Main" })
                .GetByRole(AriaRole.Link)
                .AllInnerTextsAsync()
        ).ShouldBe(["Buckets"]);
    }

    [Fact]
    public async Task The_user_page_checks_a_permission()
    {
        await PutAsync("a.txt");
        await SignInAsync("#/users/");
        await Button("New user").First.ClickAsync();
        await Dialog.GetByLabel("Name").FillAsync(Name);
        await Dialog.GetByLabel("Access level").SelectOptionAsync("Read files");
        await Dialog.GetByLabel("Bucket").SelectOptionAsync(Bucket);
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Create user" }).ClickAsync();
        await ReadKeyAsync();

        await Page.GetByLabel("Bucket or file").FillAsync($"{Bucket}/a.txt");
        await Button("Check").ClickAsync();
        await Page.GetByText($"of user {Name} allows s3:GetObject").WaitForAsync();
        await Page.GetByLabel("Action", new() { Exact = true }).SelectOptionAsync("s3:PutObject");
        await Button("Check").ClickAsync();
        await Page.GetByText("No identity-based policy allows s3:PutObject").WaitForAsync();
    }

    [Fact]
    public async Task A_user_who_cannot_delete_versions_can_undo_a_deletion()
    {
        await S3.PutBucketVersioningAsync(
            new()
            {
                BucketName = Bucket,
                VersioningConfig = new() { Status = VersionStatus.Enabled },
            },
            Token
        );
        await PutAsync("a.txt", "kept");
        await SignInAsync("#/users/");
        await Button("New user").First.ClickAsync();
        await Dialog.GetByLabel("Name").FillAsync(Name);
        await Dialog.GetByLabel("Access level").SelectOptionAsync("Read, write and delete files");
        await Dialog.GetByLabel("Bucket").SelectOptionAsync(Bucket);
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Create user" }).ClickAsync();
        var (key, secret) = await ReadKeyAsync();
        await Page.GetByText($"in {Bucket}.").WaitForAsync();

        await SignOutAsync();
        await SignInAsync($"#/buckets/{Bucket}/objects/", key, secret);
        await Button("Actions for a.txt").ClickAsync();
        await Page.GetByRole(AriaRole.Menuitem, new() { Name = "Delete" }).ClickAsync();
        await Button("Undo").ClickAsync();
        await Page.GetByText("a.txt restored").WaitForAsync();
        await Row("a.txt").WaitForAsync();
        (await ReadAsync("a.txt")).ShouldBe("kept");
        (await S3.ListVersionsAsync(Bucket, Token)).Versions.Count.ShouldBe(3);
    }

    [Fact]
    public async Task Write_access_to_all_buckets_says_what_it_includes()
    {
        await SignInAsync("#/users/");
        await Button("New user").First.ClickAsync();
        await Dialog.GetByLabel("Name").FillAsync(Name);
        await Dialog.GetByLabel("Access level").SelectOptionAsync("Read, write and delete files");
        await Dialog.GetByLabel("Bucket").SelectOptionAsync("All buckets");
        await Dialog
            .GetByText("Includes buckets that are created later, and the permission to create buckets.")
            .WaitForAsync();
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Create user" }).ClickAsync();
        await ReadKeyAsync();

        // rclone calls CreateBucket before it uploads.
        await Page.GetByText("view the lock settings and create buckets.").WaitForAsync();
    }

    [Fact]
    public async Task Grants_beyond_the_quota_for_inline_policies_become_managed_policies_that_go_with_the_user()
    {
        string[] buckets = [Bucket + "-1", Bucket + "-2", Bucket + "-3"];
        foreach (var bucket in buckets)
            await S3.PutBucketAsync(bucket, Token);
        await SignInAsync("#/users/");
        await Button("New user").First.ClickAsync();
        await Dialog.GetByLabel("Name").FillAsync(Name);
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Create user" }).ClickAsync();
        await ReadKeyAsync();

        foreach (var bucket in buckets)
        {
            await Page.GetByRole(AriaRole.Button, new() { Name = "Grant permissions" }).ClickAsync();
            await Dialog.GetByLabel("Access level").SelectOptionAsync("Read, write and delete files");
            await Dialog.GetByLabel("Bucket").SelectOptionAsync(bucket);
            await Dialog.GetByRole(AriaRole.Button, new() { Name = "Grant" }).ClickAsync();
            await Page.GetByText($"change-{bucket}").First.WaitForAsync();
        }

        await Page.GetByRole(AriaRole.Link, new() { Name = $"{Name}-change-{buckets[^1]}" }).WaitForAsync();

        await DeleteUserAsync();
        await Page.EvaluateAsync("location.hash = '#/users/policies'");
        await Page.GetByLabel("Find policies").FillAsync(Name);
        await Page.GetByText("Nothing found").WaitForAsync();
    }

    [Fact]
    public async Task A_deleted_user_is_removed_from_a_bucket_policy()
    {
        await SignInAsync("#/users/");
        await Button("New user").First.ClickAsync();
        await Dialog.GetByLabel("Name").FillAsync(Name);
        await Button("Create user").ClickAsync();
        await ReadKeyAsync();
        var arn = await Page.GetByText($":user/{Name}").InnerTextAsync();
        var account = arn.Split(':')[4];
        await S3.PutBucketPolicyAsync(
            Bucket,
            $$"""{"Version":"2012-10-17","Statement":[{{Allow("Gone", arn)}},{{Allow("Kept", account)}}]}""",
            Token
        );
        await DeleteUserAsync();

        await Page.EvaluateAsync("bucket => { location.hash = `#/buckets/${bucket}/access`; }", Bucket);
        await Page.GetByText("in statement Gone").WaitForAsync();
        await Button("Remove deleted principals: Policy").ClickAsync();
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Save" }).ClickAsync();
        await Dialog.WaitForAsync(new() { State = WaitForSelectorState.Hidden });

        var saved = (await S3.GetBucketPolicyAsync(Bucket, Token)).Policy;
        saved.ShouldContain("Kept");
        saved.ShouldNotContain("Gone");

        string Allow(string id, string principal) =>
            $$"""{"Sid":"{{id}}","Effect":"Allow","Principal":{"AWS":"{{principal}}"},"Action":"s3:GetObject","Resource":"arn:aws:s3:::{{Bucket}}/*"}""";
    }

    [Fact]
    public async Task The_owner_of_a_second_account_is_shown_by_name()
    {
        await SignInAsync("#/users/accounts");
        await Button("New account").ClickAsync();
        await Dialog.GetByLabel("Name").FillAsync(Name);
        await Page.Keyboard.PressAsync("Enter");
        var (key, secret) = await ReadKeyAsync();
        await SignOutAsync();

        await SignInAsync("#/buckets", key, secret);

        (await Page.Locator(".account").InnerTextAsync()).ShouldContain(Name);
    }

    [Fact]
    public async Task A_group_gives_its_policy_to_its_members()
    {
        await SignInAsync("#/users/groups");
        await Button("New group").First.ClickAsync();
        await Dialog.GetByLabel("Name").FillAsync(Name);
        await Page.Keyboard.PressAsync("Enter");
        await Button("More actions for Permissions").ClickAsync();
        await Page.GetByRole(AriaRole.Menuitem, new() { Name = "Attach policy" }).ClickAsync();
        await Dialog.GetByLabel("Policy").SelectOptionAsync("AmazonS3ReadOnlyAccess");
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Attach" }).ClickAsync();
        await Page.GetByRole(AriaRole.Link, new() { Name = "AmazonS3ReadOnlyAccess" }).ClickAsync();
        await Page.GetByRole(AriaRole.Link, new() { Name = Name }).ClickAsync();

        await Button("Delete: Delete this group").ClickAsync();
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Delete" }).ClickAsync();
        await Page.GetByText($"{Name} deleted").WaitForAsync();
    }

    [Fact]
    public async Task A_managed_policy_is_edited_past_the_version_limit_and_deleted()
    {
        await SignInAsync("#/users/policies");
        await Button("New policy").First.ClickAsync();
        await Dialog.GetByLabel("Name").FillAsync(Name);
        await SaveAsync("first");
        await Page.GetByRole(AriaRole.Link, new() { Name = Name }).ClickAsync();

        foreach (var bucket in (string[])["second", "third", "fourth", "fifth", "sixth"])
        {
            await Button("Change: Permissions").ClickAsync();
            await SaveAsync(bucket);
            await Page.GetByText($"Can read files in {bucket}/.").WaitForAsync();
        }

        await Button("Delete: Delete this policy").ClickAsync();
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Delete" }).ClickAsync();
        await Page.GetByText("Policy deleted").WaitForAsync();

        async Task SaveAsync(string bucket)
        {
            await Dialog
                .GetByLabel("Policy", new() { Exact = true })
                .FillAsync(
                    $$"""{"Version":"2012-10-17","Statement":[{"Effect":"Allow","Action":"s3:GetObject","Resource":"arn:aws:s3:::{{bucket}}/*"}]}"""
                );
            await Dialog.GetByRole(AriaRole.Button, new() { Name = "Save" }).ClickAsync();
            await Dialog.WaitForAsync(new() { State = WaitForSelectorState.Hidden });
        }
    }

    [Fact]
    public async Task An_account_is_created_with_a_key_and_can_be_turned_off()
    {
        await SignInAsync("#/users/accounts");
        await Button("New account").ClickAsync();
        await Dialog.GetByLabel("Name").FillAsync(Name);
        await Page.Keyboard.PressAsync("Enter");
        var key = await Dialog.GetByLabel("Access key", new() { Exact = true }).InputValueAsync();
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Done" }).ClickAsync();
        await Button($"Turn off: {Name}").ClickAsync();
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Turn off" }).ClickAsync();
        await Button($"Turn on: {Name}").WaitForAsync();
        await Page.GetByText(key).WaitForAsync();
    }

    [Fact]
    public async Task One_dialog_makes_a_server_administrator_who_manages_their_own_keys()
    {
        await SignInAsync("#/users/");
        await Button("New user").First.ClickAsync();
        await Dialog.GetByLabel("Name").FillAsync(Name);
        await Dialog.GetByLabel("Access level").SelectOptionAsync("operate");
        await Dialog.GetByText("object names of every account").WaitForAsync();
        await Dialog.GetByLabel("Can manage their own keys").CheckAsync();
        await Button("Create user").ClickAsync();
        var (key, secret) = await ReadKeyAsync();
        await Page.GetByText("Not used since").WaitForAsync();

        await SignOutAsync();
        await SignInAsync("#/server/checks", key, secret);
        await Page.GetByRole(AriaRole.Button, new() { Name = "Start" }).First.WaitForAsync();
        await Page.GetByRole(AriaRole.Link, new() { Name = "Access keys" }).ClickAsync();
        await Page.GetByText("Last used").WaitForAsync();
        await Button("New key: Access keys").ClickAsync();
        await Dialog.GetByLabel("Label").FillAsync("my laptop");
        await Button("Create key").ClickAsync();
        await ReadKeyAsync();
        await Page.GetByText("my laptop").WaitForAsync();
    }

    [Fact]
    public async Task A_server_administrator_can_back_up_to_each_configured_target()
    {
        const string Settings = """
            {"settings":{"backup.targets.0.target":{"value":"/first"},"backup.targets.1.target":{"value":"/second"}}}
            """;
        await SignInAsync("#/users/");
        await Button("New user").First.ClickAsync();
        await Dialog.GetByLabel("Name").FillAsync(Name);
        await Dialog.GetByLabel("Access level").SelectOptionAsync("operate");
        await Button("Create user").ClickAsync();
        var (key, secret) = await ReadKeyAsync();
        await Page.GetByText("Not used since").WaitForAsync();
        await SignOutAsync();
        await Page.RouteAsync("**/admin/config", route =>
            route.FulfillAsync(new() { ContentType = "application/json", Body = Settings })
        );
        await SignInAsync("#/server/backups", key, secret);

        await Button("Start: Back up now").ClickAsync();
        await Dialog.GetByLabel("Destination").SelectOptionAsync("/second");
        var request = await Page.RunAndWaitForRequestAsync(
            () => Dialog.GetByRole(AriaRole.Button, new() { Name = "Start" }).ClickAsync(),
            sent => sent.Method == "POST" && sent.Url.EndsWith("/admin/backup", StringComparison.Ordinal)
        );

        request.PostData.ShouldBe("""{"target":"/second"}""");
    }

    [Fact]
    public async Task A_disabled_user_is_marked_and_can_be_found_and_deleted()
    {
        await SignInAsync("#/users/");
        await Button("New user").First.ClickAsync();
        await Dialog.GetByLabel("Name").FillAsync(Name);
        await Button("Create user").ClickAsync();
        await ReadKeyAsync();
        await Button("Disable: Status").ClickAsync();
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Disable" }).ClickAsync();
        await Button("Enable: Status").WaitForAsync();

        await Page.EvaluateAsync("location.hash = '#/users/'");
        await Page.GetByLabel("Find users").FillAsync(Name);
        await Page.GetByRole(AriaRole.Link, new() { Name = $"{Name} Disabled" }).ClickAsync();
        await DeleteUserAsync();
    }

    private async Task DeleteUserAsync()
    {
        await Button("Delete: Delete this user").ClickAsync();
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Delete" }).ClickAsync();
        await Page.GetByText($"{Name} deleted").WaitForAsync();
    }

    private async Task<(string Key, string Secret)> ReadKeyAsync()
    {
        var shown = (
            await Dialog.GetByLabel("Access key", new() { Exact = true }).InputValueAsync(),
            await Dialog.GetByLabel("Secret key", new() { Exact = true }).InputValueAsync()
        );
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Done" }).ClickAsync();
        return shown;
    }
}
