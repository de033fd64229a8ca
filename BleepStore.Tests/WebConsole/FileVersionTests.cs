namespace BleepStore.Tests.WebConsole;

/// <summary>Restoring and deleting versions in a file's panel.</summary>
[Part(Parts.Clients)]
public sealed class FileVersionTests(ConsoleFixture fixture) : ConsoleTest(fixture)
{
    [Fact]
    public async Task The_panel_shows_the_current_content_after_a_version_is_restored_or_permanently_deleted()
    {
        await EnableVersioningAsync();
        await PutAsync("letter.txt", "first");
        await S3.DeleteObjectAsync(Bucket, "letter.txt", Token);
        await PutAsync("letter.txt", "second");
        await OpenBucketAsync("letter.txt");

        await Button("Restore the version", exact: false).ClickAsync();
        await Dialog.GetByText("first", new() { Exact = true }).WaitForAsync();
        await Dialog.GetByText("(5 bytes)").WaitForAsync();
        (await ReadAsync("letter.txt")).ShouldBe("first");

        await DeleteNewestAsync();
        await Dialog.GetByText("second", new() { Exact = true }).WaitForAsync();

        await DeleteNewestAsync();
        await Dialog.GetByText("not found").WaitForAsync();
        (await S3.ListVersionsAsync(Bucket, Token)).Versions.Count.ShouldBe(2);
    }

    [Fact]
    public async Task A_write_user_can_restore_a_version_but_is_not_offered_permanent_deletion()
    {
        await EnableVersioningAsync();
        await PutAsync("letter.txt", "first");
        await PutAsync("letter.txt", "second");
        await SignInAsync($"#/buckets/{Bucket}/objects/letter.txt", ConsoleFixture.Writer, ConsoleFixture.WriterSecret);

        await Button("Restore the version", exact: false).WaitForAsync();
        (await Button("Permanently delete", exact: false).CountAsync()).ShouldBe(0);
        await Button("Restore the version", exact: false).ClickAsync();
        await Dialog.GetByText("first", new() { Exact = true }).WaitForAsync();

        await Page.GotoAsync($"{Console}console/#/buckets/{Bucket}/settings");
        await Button("Space used: Contents").WaitForAsync();
        (await Button("Empty: Contents").CountAsync()).ShouldBe(0);
    }

    [Theory]
    [InlineData(false, 2)]
    [InlineData(true, 1)]
    public async Task A_restored_version_keeps_its_public_ACL_unless_the_bucket_blocks_it(bool isBlocked, int grants)
    {
        await EnableVersioningAsync();
        await S3.PutObjectAsync(
            new()
            {
                BucketName = Bucket,
                Key = "letter.txt",
                ContentBody = "first",
                CannedACL = "public-read",
            },
            Token
        );
        await PutAsync("letter.txt", "second");
        await S3.PutPublicAccessBlockAsync(
            new()
            {
                BucketName = Bucket,
                PublicAccessBlockConfiguration = new() { BlockPublicAcls = isBlocked },
            },
            Token
        );
        await OpenBucketAsync("letter.txt");

        await Button("Restore the version", exact: false).ClickAsync();
        await Button("Make public").ClickAsync();

        await Page.GetByText(isBlocked ? "restored as a private file" : "Restored the version from").WaitForAsync();
        (await S3.GetObjectAclAsync(new() { BucketName = Bucket, Key = "letter.txt" }, Token)).Grants.Count.ShouldBe(
            grants
        );
    }

    private async Task DeleteNewestAsync()
    {
        await Button("Permanently delete version 1").ClickAsync();
        await Button("Delete").ClickAsync();
    }
}
