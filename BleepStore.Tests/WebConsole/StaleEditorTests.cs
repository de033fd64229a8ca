using Amazon.S3;
using Amazon.S3.Model;
using Microsoft.Playwright;

namespace BleepStore.Tests.WebConsole;

/// <summary>An editor never undoes a change that was made after its page was loaded, unless the user agrees.</summary>
[Part(Parts.Clients)]
public sealed class StaleEditorTests(ConsoleFixture fixture) : ConsoleTest(fixture)
{
    [Fact]
    public async Task A_rule_is_saved_into_the_current_list_and_a_changed_rule_needs_consent()
    {
        await PutRulesAsync(Rule("purge", 1), Rule("logs", 5));
        await SignInAsync($"#/buckets/{Bucket}/lifecycle");
        await Button("Add a rule: Rules").ClickAsync();
        await PutRulesAsync(Rule("logs", 5), Rule("Rule 3", 6));
        await Dialog.GetByLabel("Abort incomplete uploads").CheckAsync();
        await Button("Save").ClickAsync();
        await Button("Change: Rule 4").WaitForAsync();
        (await ListRulesAsync()).ShouldBe(["logs", "Rule 3", "Rule 4"]);

        await Button("Remove: logs").WaitForAsync();
        await PutRulesAsync(Rule("logs", 9));
        await Button("Remove: logs").ClickAsync();
        await Button("Remove").ClickAsync();
        await Dialog.Locator("ins").GetByText("<Days>9</Days>").WaitForAsync();
        (await FindBarriersAsync("conflict")).ShouldBeEmpty();
        await Dialog.Last.GetByRole(AriaRole.Button, new() { Name = "Cancel" }).ClickAsync();
        await Page.GetByText("9 days after upload").WaitForAsync();
        (await ListRulesAsync()).ShouldBe(["logs"]);
    }

    [Fact]
    public async Task A_declined_conflict_keeps_both_the_other_change_and_the_input()
    {
        await SignInAsync($"#/buckets/{Bucket}/settings");
        await Button("Change: Tags").ClickAsync();
        await Dialog.GetByLabel("Name").FillAsync("mine");
        await S3.PutBucketTaggingAsync(Bucket, [new Tag { Key = "theirs", Value = "1" }], Token);
        await SaveAndDeclineAsync("theirs");
        (await Dialog.GetByLabel("Name").InputValueAsync()).ShouldBe("mine");
        (await S3.GetBucketTaggingAsync(new GetBucketTaggingRequest { BucketName = Bucket }, Token))
            .TagSet.ShouldHaveSingleItem()
            .Key.ShouldBe("theirs");

        // Consent covers only the change that was shown.
        await Button("Save").ClickAsync();
        await Button("Continue anyway").WaitForAsync();
        await S3.PutBucketTaggingAsync(Bucket, [new Tag { Key = "later", Value = "1" }], Token);
        await Button("Continue anyway").ClickAsync();
        await Dialog.Locator("ins").GetByText("later").WaitForAsync();
        await Button("Continue anyway").ClickAsync();
        await Page.GetByRole(AriaRole.Listitem).GetByText("mine").WaitForAsync();

        await Button("Turn on: Object Lock").ClickAsync();
        await S3.PutBucketVersioningAsync(
            new()
            {
                BucketName = Bucket,
                VersioningConfig = new() { Status = VersionStatus.Enabled },
            },
            Token
        );
        var rule = new ObjectLockRule
        {
            DefaultRetention = new() { Mode = ObjectLockRetentionMode.Governance, Days = 3 },
        };
        await S3.PutObjectLockConfigurationAsync(
            new()
            {
                BucketName = Bucket,
                ObjectLockConfiguration = new() { ObjectLockEnabled = "Enabled", Rule = rule },
            },
            Token
        );
        await Button("Enable Object Lock").ClickAsync();
        await Dialog.Locator("ins").GetByText("GOVERNANCE").WaitForAsync();
    }

    [Theory]
    [InlineData("access", "Create: Policy", "Theirs")]
    [InlineData("access", "Change: Ownership", "BucketOwnerPreferred")]
    [InlineData("settings", "Change: Encryption", "AES256")]
    public async Task A_bucket_setting_that_changed_after_its_editor_opened_needs_consent(
        string tab,
        string button,
        string otherChange
    )
    {
        await SignInAsync($"#/buckets/{Bucket}/{tab}");
        await Button(button).ClickAsync();
        var policy =
            $$"""{"Statement":[{"Sid":"Theirs","Effect":"Deny","Principal":"*","Action":"s3:GetObject","Resource":"arn:aws:s3:::{{Bucket}}/a"}]}""";
        await S3.PutBucketPolicyAsync(Bucket, policy, Token);
        var ownership = new OwnershipControls
        {
            Rules = [new() { ObjectOwnership = ObjectOwnership.BucketOwnerPreferred }],
        };
        await S3.PutBucketOwnershipControlsAsync(new() { BucketName = Bucket, OwnershipControls = ownership }, Token);
        var encryption = new ServerSideEncryptionRule
        {
            ServerSideEncryptionByDefault = new() { ServerSideEncryptionAlgorithm = "AES256" },
        };
        await S3.PutBucketEncryptionAsync(
            new()
            {
                BucketName = Bucket,
                ServerSideEncryptionConfiguration = new() { ServerSideEncryptionRules = [encryption] },
            },
            Token
        );
        if (button == "Create: Policy")
        {
            await Dialog
                .GetByLabel("Policy", new() { Exact = true })
                .FillAsync(policy.Replace("Theirs", "Mine", StringComparison.Ordinal));
        }

        await SaveAndDeclineAsync(otherChange);
    }

    [Fact]
    public async Task File_editors_notice_new_tags_and_a_replaced_file()
    {
        await PutAsync("file.txt");
        await OpenBucketAsync();
        await Page.GetByRole(AriaRole.Link, new() { Name = "file.txt" }).ClickAsync();
        await Button("Edit tags").ClickAsync();
        await S3.PutObjectTaggingAsync(
            new()
            {
                BucketName = Bucket,
                Key = "file.txt",
                Tagging = new() { TagSet = [new() { Key = "keep", Value = "yes" }] },
            },
            Token
        );
        await SaveAndDeclineAsync("keep: yes");
        await Button("Cancel").ClickAsync();
        await Dialog.GetByRole(AriaRole.Listitem).GetByText("keep: yes").WaitForAsync();

        await Dialog.GetByText("Metadata", new() { Exact = true }).ClickAsync();
        await Button("Edit metadata").ClickAsync();
        await PutAsync("file.txt", "{}", "application/json");
        await SaveAndDeclineAsync("application/json");
        (await S3.GetObjectMetadataAsync(Bucket, "file.txt", Token)).Headers.ContentType.ShouldBe("application/json");
    }

    [Fact]
    public async Task A_deletion_asks_first_if_versioning_was_suspended_in_the_meantime()
    {
        await PutAsync("file.txt");
        await S3.PutBucketVersioningAsync(
            new()
            {
                BucketName = Bucket,
                VersioningConfig = new() { Status = VersionStatus.Enabled },
            },
            Token
        );
        await OpenBucketAsync();
        await Button("Actions for file.txt").ClickAsync();
        await S3.PutBucketVersioningAsync(
            new()
            {
                BucketName = Bucket,
                VersioningConfig = new() { Status = VersionStatus.Suspended },
            },
            Token
        );
        await Page.GetByRole(AriaRole.Menuitem, new() { Name = "Delete" }).ClickAsync();
        await Dialog.GetByText("this cannot be undone").WaitForAsync();
    }

    private static LifecycleRule Rule(string id, int days) =>
        new()
        {
            Id = id,
            Status = "Enabled",
            Filter = new(),
            Expiration = new() { Days = days },
        };

    private Task<PutLifecycleConfigurationResponse> PutRulesAsync(params LifecycleRule[] rules) =>
        S3.PutLifecycleConfigurationAsync(Bucket, new() { Rules = [.. rules] }, Token);

    private async Task<string[]> ListRulesAsync() =>
        [.. (await S3.GetLifecycleConfigurationAsync(Bucket, Token)).Configuration.Rules.Select(rule => rule.Id)];

    private async Task SaveAndDeclineAsync(string otherChange)
    {
        await Button("Save").ClickAsync();
        await Dialog.Locator("ins").GetByText(otherChange).WaitForAsync();
        await Dialog.Last.GetByRole(AriaRole.Button, new() { Name = "Cancel" }).ClickAsync();
        await Page.Locator(".difference").WaitForAsync(new() { State = WaitForSelectorState.Detached });
    }
}
