using System.Collections.Concurrent;
using Amazon.S3.Model;
using BleepStore.Tests.Transfer.Replication.Destinations;
using Microsoft.Playwright;

namespace BleepStore.Tests.WebConsole;

/// <summary>Tests changing a governance retention.</summary>
[Part(Parts.Clients)]
public sealed class RetentionTests(ConsoleFixture bed) : ConsoleTest(bed)
{
    private const string Key = "contract.txt";

    private readonly ConcurrentQueue<bool> _bypasses = new();

    [Fact]
    public async Task An_extension_needs_no_bypass_and_no_question()
    {
        await EditAsync("GOVERNANCE", "2099-01-02");

        await Page.GetByText("Protection saved").WaitForAsync();

        (await S3.GetObjectMetadataAsync(Bucket, Key, Token)).ObjectLockRetainUntilDate!.Value.Year.ShouldBe(2099);
        _bypasses.ShouldBe([false]);
    }

    [Theory]
    [InlineData("GOVERNANCE", "2050-01-02", "This shortens the retention", "Bypass")]
    [InlineData("", null, "This removes the retention", "Bypass")]
    [InlineData("COMPLIANCE", null, "This changes the mode", "Apply")]
    public async Task A_change_that_needs_the_bypass_is_made_only_after_confirmation(
        string mode,
        string? day,
        string question,
        string action
    )
    {
        await EditAsync(mode, day);
        var confirmation = Dialog.Filter(new() { HasText = question });
        await confirmation.GetByRole(AriaRole.Button, new() { Name = "Cancel" }).ClickAsync();
        await Button("Save").ClickAsync();
        await confirmation.WaitForAsync();
        _bypasses.ShouldBeEmpty();

        await Button(action).ClickAsync();
        await Page.GetByText("Protection saved").WaitForAsync();

        var head = await S3.GetObjectMetadataAsync(Bucket, Key, Token);
        (head.ObjectLockMode?.Value ?? "").ShouldBe(mode);
        (head.ObjectLockRetainUntilDate?.Year == 2050).ShouldBe(day is not null);
        _bypasses.ShouldBe([true]);
    }

    private async Task EditAsync(string mode, string? day)
    {
        await EnableVersioningAsync();
        var configuration = new ObjectLockConfiguration { ObjectLockEnabled = "Enabled" };
        await S3.PutObjectLockConfigurationAsync(
            new() { BucketName = Bucket, ObjectLockConfiguration = configuration },
            Token
        );
        await PutAsync(Key);
        await ObjectLocks.RetainAsync(S3, Bucket, Key, "GOVERNANCE", days: 18_000);
        Page.Request += (_, request) =>
        {
            if (request.Method == "PUT" && request.Url.Contains("retention", StringComparison.Ordinal))
            {
                _bypasses.Enqueue(request.Headers.ContainsKey("x-amz-bypass-governance-retention"));
            }
        };
        await OpenBucketAsync();
        await Link(Key).ClickAsync();
        await Button("Change").ClickAsync();
        await Dialog.Last.GetByLabel("Retention mode").SelectOptionAsync(new SelectOptionValue { Value = mode });
        if (day is not null)
        {
            await Dialog.Last.GetByLabel("Retain until", new() { Exact = true }).FillAsync(day);
        }

        await Button("Save").ClickAsync();
    }
}
