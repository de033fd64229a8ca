using Amazon.S3;
using Amazon.S3.Model;
using Microsoft.Playwright;

namespace BleepStore.Tests.WebConsole;

/// <summary>Tests folder browsing and bulk actions.</summary>
[Part(Parts.Clients)]
public sealed class FolderTests(ConsoleFixture bed) : ConsoleTest(bed)
{
    [Fact]
    [Part(Parts.Lengthy)]
    public async Task A_large_folder_is_paged_and_searchable()
    {
        await Parallel.ForEachAsync(Enumerable.Range(0, 1100), Token, async (i, _) =>
            await PutAsync($"long/{i:D4}.txt")
        );
        await PutAsync("long/inner/file");
        await OpenBucketAsync("long/");
        await Page.GetByText("and more").WaitForAsync();
        var grid = Page.GetByRole(AriaRole.Grid);
        (await grid.GetByRole(AriaRole.Row).CountAsync()).ShouldBeLessThan(60);

        await Row("0000.txt").FocusAsync();
        for (var end = Row("1099.txt"); await end.CountAsync() == 0; )
            await Page.Keyboard.PressAsync("End");
        await Page.GetByText("1,101 items").WaitForAsync();

        await Page.GetByLabel("Find files").FillAsync("109");
        await Page.GetByText("11 items", new() { Exact = true }).WaitForAsync();
        await Row("0109.txt").WaitForAsync();
        await Page.GetByLabel("Find files").FillAsync("x.");
        await Page.GetByRole(AriaRole.Heading, new() { Name = "Nothing found" }).WaitForAsync();
    }

    [Fact]
    public async Task A_file_is_found_in_any_folder_by_any_part_of_its_name()
    {
        foreach (
            var key in (string[])
                [
                    "letter.txt",
                    "2024/Trip to Paris/Tower.jpg",
                    "2024/Trip to Paris/bridge.jpg",
                    "2025/tower plan.pdf",
                    "towers/a",
                ]
        )
        {
            await PutAsync(key);
        }

        await OpenBucketAsync();
        await Page.GetByLabel("Find files").FillAsync("tower");
        await Page.GetByText("3 items", new() { Exact = true }).WaitForAsync();
        await Row("Tower.jpg").GetByText("2024/Trip to Paris/").WaitForAsync();
        await Row("tower plan.pdf").WaitForAsync();
        await Row("towers").WaitForAsync();

        await Page.GetByLabel("Find files").FillAsync("paris");
        await Page.GetByText("1 item", new() { Exact = true }).WaitForAsync();
        await Page.GetByRole(AriaRole.Link, new() { Name = "Trip to Paris" }).ClickAsync();
        await Row("bridge.jpg").WaitForAsync();
    }

    [Fact]
    public async Task A_million_rows_are_reachable_despite_browser_height_limits()
    {
        await SignInAsync();
        await Page.GetByRole(AriaRole.Heading, new() { Name = "Buckets", Exact = true }).WaitForAsync();
        var reached = await Page.EvaluateAsync<string[]>(
            """
            async () => {
              const { Grid } = await import('./lib/grid.js'), names = from => Array.from({ length: 250000 }, (_, i) => ({ key: `row ${from + i}` }));
              const grid = new Grid({
                label: 'Rows', columns: [{ title: 'Name' }], name: item => item.key, row: item => ({ cells: [item.key] }), empty: () => [],
                load: async (from = 0) => ({ rows: names(from), next: from < 750000 ? from + 250000 : undefined }),
              }, new AbortController().signal);
              document.querySelector('main').replaceChildren(grid.element);
              const drawn = () => new Promise(resolve => { requestAnimationFrame(() => setTimeout(resolve)); }), reached = [];
              const press = async key => {
                document.activeElement.dispatchEvent(new KeyboardEvent('keydown', { key, bubbles: true }));
                await drawn();
                const row = document.activeElement.getBoundingClientRect(), view = grid.element.getBoundingClientRect();
                return `${document.activeElement.innerText}${row.top >= view.top && row.bottom <= view.bottom + 1 ? '' : ' out of sight'}`;
              };
              while (grid.items.length === 0) await drawn();
              grid.element.querySelector('.space .row').focus();
              while (grid.items.length < 1000000) await press('End');
              for (const key of ['End', 'ArrowUp', 'Home', 'ArrowDown']) reached.push(await press(key));
              return reached;
            }
            """
        );
        reached.ShouldBe(["row 999999", "row 999998", "row 0", "row 1"]);
    }

    [Fact]
    public async Task Selected_files_and_folders_are_deleted_after_confirmation()
    {
        foreach (var key in (string[])["keep.txt", "one.txt", "folder/a", "folder/inner/b"])
            await PutAsync(key);
        await OpenBucketAsync();
        await Page.GetByLabel("Select one.txt").CheckAsync();
        await Page.GetByLabel("Select folder").CheckAsync();
        await Button("Delete").ClickAsync();
        await Dialog.GetByText("cannot be undone").WaitForAsync();
        (await KeysAsync()).Length.ShouldBe(4);

        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Delete" }).ClickAsync();
        await Page.GetByLabel("Progress").GetByText("3 files deleted").WaitForAsync();
        (await KeysAsync()).ShouldBe(["keep.txt"]);
    }

    [Fact]
    public async Task With_versions_a_deletion_is_undone_at_once_or_later()
    {
        await EnableVersionsAsync();
        await PutAsync("photo.jpg");
        await PutAsync("folder/letter.txt");
        await OpenBucketAsync();
        await Button("Actions for photo.jpg").ClickAsync();
        await Page.GetByRole(AriaRole.Menuitem, new() { Name = "Delete" }).ClickAsync();
        await Button("Undo").ClickAsync();
        await Page.GetByText("photo.jpg restored").WaitForAsync();
        (await ReadAsync("photo.jpg")).ShouldBe("text");

        await S3.DeleteObjectAsync(Bucket, "photo.jpg", Token);
        await Page.ReloadAsync();
        await Row("folder").WaitForAsync();
        (await Row("photo.jpg").CountAsync()).ShouldBe(0);
        await Button("Deleted files").ClickAsync();
        await Row("photo.jpg").GetByRole(AriaRole.Button, new() { Name = "Restore" }).ClickAsync();
        await Page.GetByRole(AriaRole.Heading, new() { Name = "No deleted files" })
            .Or(Row("folder"))
            .First.WaitForAsync();
        await Page.GetByText("photo.jpg restored").WaitForAsync();
        (await ReadAsync("photo.jpg")).ShouldBe("text");

        await S3.DeleteObjectAsync(Bucket, "folder/letter.txt", Token);
        await Row("folder").GetByRole(AriaRole.Link).ClickAsync();
        await Row("letter.txt").GetByText("Deleted").WaitForAsync();
        await Page.GoBackAsync();
        await Row("folder").GetByRole(AriaRole.Button, new() { Name = "Restore" }).ClickAsync();
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Restore" }).ClickAsync();
        await Page.GetByText("folder restored").WaitForAsync();
        (await ReadAsync("folder/letter.txt")).ShouldBe("text");
    }

    [Fact]
    public async Task Showing_deleted_files_explains_that_an_unversioned_bucket_keeps_none()
    {
        await OpenBucketAsync();
        await Button("Deleted files").ClickAsync();
        await Page.GetByText("Deleted files cannot be restored without versioning.").WaitForAsync();
        await Button("Enable versioning").ClickAsync();
        await Page.GetByRole(AriaRole.Heading, new() { Name = "No deleted files" }).WaitForAsync();
        (await S3.GetBucketVersioningAsync(Bucket, Token)).VersioningConfig.Status.ShouldBe(VersionStatus.Enabled);
    }

    [Fact]
    public async Task Files_and_folders_are_renamed_moved_and_copied()
    {
        await PutAsync("draft.txt", "words");
        await PutAsync("old/a", "a");
        await PutAsync("old/inner/b", "b");
        await PutAsync("target/there");
        await OpenBucketAsync();
        await RunAsync("draft.txt", "Rename");
        await Dialog.WaitForAsync();
        await Page.Keyboard.TypeAsync("final");
        await Page.Keyboard.PressAsync("Enter");
        await Row("final.txt").WaitForAsync();

        await RunAsync("old", "Rename");
        await Dialog.GetByLabel("Name").FillAsync("target");
        await Page.Keyboard.PressAsync("Enter");
        await Dialog.GetByText("That name is taken").WaitForAsync();
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Cancel" }).ClickAsync();

        await RunAsync("old", "Move to…");
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "target" }).ClickAsync();
        await Dialog.GetByText($"{Bucket}/target/").WaitForAsync();
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Move here" }).ClickAsync();
        await Page.GetByLabel("Progress").GetByText("2 files moved").WaitForAsync();

        await RunAsync("final.txt", "Copy to…");
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "target" }).ClickAsync();
        await Dialog.GetByText($"{Bucket}/target/").WaitForAsync();
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Copy here" }).ClickAsync();
        await Page.GetByLabel("Progress").GetByText("1 file copied").WaitForAsync();

        await RunAsync("final.txt", "Copy to…");
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "New folder" }).ClickAsync();
        await Dialog.Last.GetByLabel("Name").FillAsync("fresh");
        await Page.Keyboard.PressAsync("Enter");
        await Dialog.GetByText($"{Bucket}/fresh/").WaitForAsync();
        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Copy here" }).ClickAsync();
        await Row("fresh").WaitForAsync();
        (await KeysAsync()).ShouldBe([
            "final.txt",
            "fresh/final.txt",
            "target/final.txt",
            "target/old/a",
            "target/old/inner/b",
            "target/there",
        ]);
        (await ReadAsync("target/final.txt")).ShouldBe("words");
    }

    [Fact]
    public async Task A_new_folder_is_made_and_entered()
    {
        await OpenBucketAsync();
        await Button("New folder").ClickAsync();
        await Dialog.GetByLabel("Name").FillAsync("Summer 2024");
        await Page.Keyboard.PressAsync("Enter");
        await Page.GetByRole(AriaRole.Link, new() { Name = "Summer 2024" }).ClickAsync();
        await Page.GetByRole(AriaRole.Heading, new() { Name = "Drop files here" }).WaitForAsync();
        (await KeysAsync()).ShouldBe(["Summer 2024/"]);
    }

    [Fact]
    public async Task Folder_actions_work_with_the_keyboard()
    {
        foreach (var key in (string[])["a.txt", "b.txt", "c.txt", "folder/d.txt"])
            await PutAsync(key);
        await OpenBucketAsync();
        await Row("folder").FocusAsync();
        await PressAsync("ArrowDown", "Space", "Shift+ArrowDown");
        await Page.GetByText("2 items selected").WaitForAsync();
        await PressAsync("Delete");
        await Dialog.GetByText("Delete 2 items?").WaitForAsync();
        await PressAsync("Escape");
        await Dialog.WaitForAsync(new() { State = WaitForSelectorState.Hidden });
        (await Row("b.txt").EvaluateAsync<bool>("row => row === document.activeElement")).ShouldBeTrue(
            "the focus must return to its previous element"
        );

        await PressAsync("Escape", "Enter");
        await Dialog.GetByRole(AriaRole.Heading, new() { Name = "b.txt" }).WaitForAsync();
        await PressAsync("ArrowRight");
        await Dialog.GetByRole(AriaRole.Heading, new() { Name = "c.txt" }).WaitForAsync();
        await PressAsync("Escape", "Home", "Enter");
        await Row("d.txt").WaitForAsync();
        await PressAsync("Tab");
        await Row("d.txt").FocusAsync();
        await PressAsync("Enter");
        await Dialog.WaitForAsync();
        await Page.GoBackAsync();
        await Dialog.WaitForAsync(new() { State = WaitForSelectorState.Detached });
        (await Row("d.txt").EvaluateAsync<bool>("row => row === document.activeElement")).ShouldBeTrue();
        await Page.GoBackAsync();
        await Row("folder").WaitForAsync();
    }

    private async Task PressAsync(params string[] keys)
    {
        foreach (var key in keys)
            await Page.Keyboard.PressAsync(key);
    }

    private async Task RunAsync(string name, string action)
    {
        await Button($"Actions for {name}").ClickAsync();
        await Page.GetByRole(AriaRole.Menuitem, new() { Name = action }).ClickAsync();
    }

    private Task<PutBucketVersioningResponse> EnableVersionsAsync() =>
        S3.PutBucketVersioningAsync(
            new PutBucketVersioningRequest
            {
                BucketName = Bucket,
                VersioningConfig = new() { Status = VersionStatus.Enabled },
            },
            Token
        );
}
