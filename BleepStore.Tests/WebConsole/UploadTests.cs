using System.Collections.Concurrent;
using Amazon.S3.Model;
using Microsoft.Playwright;

namespace BleepStore.Tests.WebConsole;

/// <summary>Tests uploading local files to a bucket.</summary>
[Part(Parts.Clients)]
public sealed class UploadTests(ConsoleFixture bed) : ConsoleTest(bed)
{
    private const int Part = 8 << 20;

    private readonly DirectoryInfo _disk = Directory.CreateTempSubdirectory("bleepstore-console-");

    [Fact]
    public async Task Files_and_whole_folders_are_uploaded_with_their_paths()
    {
        Write("trip/one.txt", "1");
        Write("trip/inner/two.txt", "22");
        await OpenBucketAsync("2024/");
        await Page.GetByLabel("Folder to upload").SetInputFilesAsync(Path.Combine(_disk.FullName, "trip"));
        await Page.GetByLabel("Progress").Locator("li.done").GetByText("3 B uploaded").WaitForAsync();
        await Row("trip").WaitForAsync();
        await Page.GetByLabel("Files to upload").SetInputFilesAsync([Write("a & b.txt", "333"), Write("c.txt", "4")]);
        await Row("a & b.txt").WaitForAsync();
        await Page.GetByLabel("Progress").GetByText("4 B uploaded").WaitForAsync();

        (await KeysAsync()).ShouldBe(["2024/a & b.txt", "2024/c.txt", "2024/trip/inner/two.txt", "2024/trip/one.txt"]);
    }

    [Fact]
    public async Task Dropped_files_are_uploaded_to_the_folder_that_is_open()
    {
        await OpenBucketAsync();
        await Page.GetByRole(AriaRole.Heading, new() { Name = "Drop files here" }).WaitForAsync();
        await Page.GetByRole(AriaRole.Grid)
            .EvaluateAsync(
                """
                grid => {
                  const dataTransfer = new DataTransfer();
                  dataTransfer.items.add(new File(['dropped'], 'dropped.txt', { type: 'text/plain' }));
                  for (const type of ['dragenter', 'dragover', 'drop']) grid.dispatchEvent(new DragEvent(type, { dataTransfer, bubbles: true, cancelable: true }));
                }
                """
            );
        await Row("dropped.txt").WaitForAsync();
        using var found = await S3.GetObjectAsync(Bucket, "dropped.txt", Token);
        found.Headers.ContentType.ShouldBe("text/plain");
    }

    [Fact]
    public async Task An_existing_file_is_replaced_only_after_confirmation()
    {
        await PutAsync("notes.txt", "old");
        await OpenBucketAsync();
        await Page.GetByLabel("Files to upload").SetInputFilesAsync(Write("notes.txt", "new"));
        await Dialog.GetByText("Its content will be lost").WaitForAsync();
        (await ReadAsync("notes.txt")).ShouldBe("old");

        await Dialog.GetByRole(AriaRole.Button, new() { Name = "Replace" }).ClickAsync();
        await Page.GetByLabel("Progress").GetByText("3 B uploaded").WaitForAsync();
        (await ReadAsync("notes.txt")).ShouldBe("new");
    }

    [Theory]
    [InlineData("Replace")]
    [InlineData("Cancel")]
    public async Task A_large_upload_asks_before_it_replaces_a_file_that_appeared_meanwhile(string answer)
    {
        var parts = 0;
        var conditions = new ConcurrentQueue<string>();
        Page.Request += (_, request) =>
        {
            if (
                request.Headers.ContainsKey("if-none-match")
                && request.Url.Contains("large.bin", StringComparison.Ordinal)
            )
            {
                conditions.Enqueue(request.Method + new Uri(request.Url).Query.Split('=')[0]);
            }
        };
        var begun = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var stored = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        await Page.RouteAsync("**/*partNumber=*", async route =>
        {
            Interlocked.Increment(ref parts);
            begun.TrySetResult();
            await stored.Task;
            await route.ContinueAsync();
        });
        await OpenBucketAsync();
        await Page.GetByLabel("Files to upload").SetInputFilesAsync(WriteLarge(Part + 1));
        await begun.Task.WaitAsync(TestTimeout.Limit, Token);
        await PutAsync("large.bin", "theirs");
        stored.SetResult();
        await Dialog.GetByText("Its content will be lost").WaitForAsync();
        (await ReadAsync("large.bin")).ShouldBe("theirs");

        await Dialog.GetByRole(AriaRole.Button, new() { Name = answer }).ClickAsync();
        await TestTimeout.UntilAsync(async () => await OpenUploadsAsync() == 0);

        (await S3.GetObjectMetadataAsync(Bucket, "large.bin", Token)).ContentLength.ShouldBe(
            answer == "Replace" ? Part + 1 : 6
        );
        parts.ShouldBe(2);
        conditions.ShouldBe(["POST?uploadId"]);
    }

    [Fact]
    public async Task An_interrupted_large_upload_resumes_with_the_missing_parts()
    {
        var file = WriteLarge(2 * Part + 5);
        var sent = new List<string>();
        var isHeld = true;
        var firstPart = new TaskCompletionSource();
        Page.Dialog += (_, dialog) => _ = dialog.AcceptAsync();
        await Page.RouteAsync("**/*partNumber=*", async route =>
        {
            var number = route.Request.Url.Split("partNumber=")[1].Split('&')[0];
            if (route.Request.Method == "PUT")
            {
                lock (sent)
                    sent.Add(number);
            }

            if (isHeld && number == "2")
                return;
            await route.ContinueAsync();
        });
        Page.Response += (_, response) =>
        {
            if (
                response.Url.Contains("partNumber=1&", StringComparison.Ordinal)
                && response.Request.Method == "PUT"
                && response.Ok
            )
            {
                firstPart.TrySetResult();
            }
        };
        await OpenBucketAsync();
        await Page.GetByLabel("Files to upload").SetInputFilesAsync(file);
        await firstPart.Task.WaitAsync(TestTimeout.Limit, Token);
        await Page.ReloadAsync();

        isHeld = false;
        await Page.GetByText("The upload of large.bin was interrupted").WaitForAsync();
        await Page.GetByLabel("Files to upload").SetInputFilesAsync(file);
        await Row("large.bin").WaitForAsync();
        (await S3.GetObjectMetadataAsync(Bucket, "large.bin", Token)).ContentLength.ShouldBe(2 * Part + 5);
        sent.Count(number => number == "1").ShouldBe(1);
    }

    [Fact]
    public async Task An_upload_waits_for_an_unavailable_server()
    {
        var isAway = true;
        await Page.RouteAsync("**/note.txt*", route => isAway ? route.AbortAsync() : route.ContinueAsync());
        await OpenBucketAsync();
        await Page.GetByLabel("Files to upload").SetInputFilesAsync(Write("note.txt", "text"));
        await Page.GetByLabel("Progress").GetByText("Waiting for the server").WaitForAsync();
        isAway = false;
        await Row("note.txt").WaitForAsync();
    }

    [Fact]
    public async Task A_stopped_upload_leaves_nothing_behind()
    {
        var begun = new TaskCompletionSource();
        await Page.RouteAsync("**/*partNumber=*", _ => begun.TrySetResult());
        await OpenBucketAsync();
        await Page.GetByLabel("Files to upload").SetInputFilesAsync(WriteLarge(Part + 1));
        await begun.Task.WaitAsync(TestTimeout.Limit, Token);
        (await OpenUploadsAsync()).ShouldBe(1);

        await Button("Stop: large.bin").ClickAsync();
        await Page.GetByLabel("Progress").GetByRole(AriaRole.Heading, new() { Name = "Stopped" }).WaitForAsync();
        (await OpenUploadsAsync()).ShouldBe(0);
        (await KeysAsync()).ShouldBeEmpty();
    }

    private async Task<int> OpenUploadsAsync() =>
        (await S3.ListMultipartUploadsAsync(new ListMultipartUploadsRequest { BucketName = Bucket }, Token))
            .MultipartUploads
            ?.Count
        ?? 0;

    private string WriteLarge(int size)
    {
        var path = Path.Combine(_disk.FullName, "large.bin");
        using var file = File.Create(path);
        file.SetLength(size);
        return path;
    }

    private string Write(string name, string text)
    {
        var path = Path.Combine(_disk.FullName, name);
        Directory.CreateDirectory(Path.GetDirectoryName(path)!);
        File.WriteAllText(path, text);
        return path;
    }
}
