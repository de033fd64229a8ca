using System.IO.Compression;
using System.Text;
using BleepStore.Minio.Import;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Minio;

public sealed class IamArchiveLimitTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(1, "0,", 600_000, "larger than 1 MiB")]
    [InlineData(5, "0,", 450_000, "more than 2000000 JSON tokens")]
    [InlineData(100_001, "", 0, "more than 100000 policies")]
    [InlineData(6, "\"<<<<<<<<<<<<<<<<<<<<<<<<<<<<<<<<\",", 25_000, "larger than 24 MiB")]
    public async Task An_archive_that_is_too_large_when_parsed_is_rejected(
        int entries,
        string element,
        int elements,
        string message
    )
    {
        using var directory = new TemporaryDirectory();
        var path = await WriteAsync(directory, Policies(entries, element, elements), Encoding.UTF8);

        (
            await Should.ThrowAsync<InvalidDataException>(() => IamArchive.ReadZipAsync(path, Token))
        ).Message.ShouldContain(message);
    }

    [Fact]
    public async Task The_server_reports_an_archive_that_exceeds_its_memory_budget()
    {
        await using var server = await TestServer.StartAsync(options => options.Set("limits.request_memory", "32MiB"));
        using var directory = new TemporaryDirectory();
        var path = await WriteAsync(directory, Policies(entries: 3, "0,", elements: 400_000), Encoding.UTF8);

        var (exitCode, _, errors) = await TestIamArchive.ImportAsync(server, path);

        exitCode.ShouldNotBe(0);
        errors.ShouldContain("raise limits.request_memory");
    }

    [Fact]
    public async Task A_file_that_was_saved_as_UTF16_is_read()
    {
        using var directory = new TemporaryDirectory();
        var path = await WriteAsync(directory, """{ "read": {} }""", Encoding.Unicode);

        (await IamArchive.ReadZipAsync(path, Token)).ShouldStartWith("""{"policies":{"read":{}},""");
    }

    private static string Policies(int entries, string element, int elements)
    {
        var value = string.Concat(Enumerable.Repeat(element, elements));
        return $"{{{string.Join(',', Enumerable.Range(0, entries).Select(index => $"\"p{index}\":[{value}0]"))}}}";
    }

    private static async Task<string> WriteAsync(TemporaryDirectory directory, string policies, Encoding encoding)
    {
        var archive = new TestIamArchive();
        archive.Files.Remove("policies");
        var path = await archive.WriteAsync(directory.Path);
        await using var zip = await ZipFile.OpenAsync(path, ZipArchiveMode.Update, Token);
        await using var writer = new StreamWriter(await zip.CreateEntry("policies.json").OpenAsync(Token), encoding);
        await writer.WriteAsync(policies, CancellationToken.None);
        return path;
    }
}
