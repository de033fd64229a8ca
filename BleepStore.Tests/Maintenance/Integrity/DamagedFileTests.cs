using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Configuration;
using BleepStore.Configuration.Sources;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;
using BleepStore.Storage.FileSystem;
using BleepStore.Storage.Local;
using BleepStore.Storage.Local.Packs;

namespace BleepStore.Tests.Maintenance.Integrity;

/// <summary>For corrupt, truncated or missing blob files, scrub and fsck report exactly the affected objects.</summary>
public sealed class DamagedFileTests : IDisposable
{
    private const int Frame = 64 * 1024;
    private const int Frames = 6;

    private readonly IntegrityFixture _bed = new();

    /// <summary>An offset in each region of a blob file. Negative offsets count from the end.</summary>
    public static TheoryData<string, long> Regions =>
        new()
        {
            { "first frame", 0 },
            { "a frame between", (2 * Frame) + 5 },
            { "last byte of the data", IntegrityFixture.BlobBytes - 1 },
            { "checksum of a frame", IntegrityFixture.BlobBytes + 1 },
            { "checksum of the checksums", IntegrityFixture.BlobBytes + (4 * Frames) },
            { "magic of the header", -64 },
            { "layout in the header", -64 + 9 },
            { "blob id in the header", -64 + 16 },
            { "length in the header", -64 + 33 },
            { "zeros of the header", -64 + 50 },
            { "checksum of the header", -1 },
        };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _bed.Dispose();

    [Theory]
    [MemberData(nameof(Regions))]
    public async Task A_flipped_bit_is_found_by_a_deep_check_with_and_without_a_rate(string region, long position)
    {
        var file = await _bed.ServeOneObjectAsync();
        IntegrityFixture.FlipBit(file, position);
        foreach (
            var outcome in new[]
            {
                await _bed.CheckAsync("check", "--deep", "--rate", "1GiB"),
                await _bed.CheckAsync("check", "--deep"),
            }
        )
        {
            var finding = outcome.ShouldFind("blob-damaged", "a", IntegrityFixture.BlobOf(file));
            finding["bucket"]!.GetValue<string>().ShouldBe(IntegrityFixture.Bucket, region);
        }

        IntegrityFixture.FlipBit(file, position);
        (await _bed.CheckAsync("check", "--deep", "--rate", "1GiB")).ShouldBeClean();
        (await _bed.CheckAsync("check", "--deep")).ShouldBeClean();
    }

    [Fact]
    public async Task Corruption_of_a_packed_blob_is_found_without_writing_anything()
    {
        await _bed.ServeAsync(async client =>
        {
            await IntegrityFixture.PutAsync(client, "a", seed: 1, length: 70_000);
            await IntegrityFixture.PutAsync(client, "b", seed: 2, length: 70_000);
        });
        _bed.BlobFiles().ShouldBeEmpty();
        var packs = Path.Combine(_bed.Objects, "packs");
        foreach (var table in Directory.GetFiles(packs, "*.idx"))
        {
            // This file is derived from the pack. A check reads the pack without rebuilding it.
            File.Delete(table);
        }

        (await _bed.CheckAsync("check", "--deep")).ShouldBeClean();
        Directory.GetFiles(packs, "*.idx").ShouldBeEmpty();
        IntegrityFixture.FlipBit(Directory.GetFiles(packs).ShouldHaveSingleItem(), 30_000);
        (await _bed.CheckAsync("check", "--deep", "--rate", "1GiB")).ShouldFind(
            "blob-damaged",
            "a",
            _bed.FirstBlobId()
        );
        (await _bed.CheckAsync("check", "--deep")).ShouldFind("blob-damaged", "a", _bed.FirstBlobId());
        (await _bed.CheckAsync("check", "--deep", "--repair")).ShouldFind("blob-damaged", "a", _bed.FirstBlobId());
    }

    [Fact]
    public async Task A_repair_leaves_packs_alone_that_a_server_would_rewrite_or_remove()
    {
        await _bed.ServeAsync(async client =>
        {
            for (int i = 0; i < 12; i++)
            {
                await IntegrityFixture.PutAsync(client, $"{i}", seed: i, length: 3000);
            }
        });
        var packs = Path.Combine(_bed.Objects, "packs");
        var root = StorageRoot.Open(new PhysicalFileSystem(), _bed.Objects);
        await using (var storage = new LocalObjectStorage(root, packs: PackOptions.Off))
        {
            await foreach (var blob in storage.ListAsync(Token).Skip(2))
            {
                await storage.DeleteAsync(blob, Token);
            }
        }

        await File.WriteAllBytesAsync(Path.Combine(packs, "0000000000000001.pack"), [], Token);
        var before = _bed.Snapshot(packs);
        (await _bed.CheckAsync("check", "--repair")).Kinds.ShouldAllBe(kind => kind == "blob-missing");
        _bed.Snapshot(packs).ShouldBe(before);

        // A server's background maintenance does both within milliseconds of startup.
        var options = ConfigurationLoader.Load(null, _bed.Environment, new Dictionary<string, SourcedValue>());
        await using var store = await StoreOpener.OpenForCheckAsync(
            options,
            mayRepair: true,
            new HostEnvironmentValues(),
            Token
        );
        await Task.Delay(500, Token);
        _bed.Snapshot(packs).ShouldBe(before);
    }

    [Fact]
    public async Task A_table_that_cannot_be_opened_stops_no_check()
    {
        TestLinks.RequireSymbolicLinks();
        await _bed.ServeAsync(client => IntegrityFixture.PutAsync(client, "a", length: 70_000));
        var table = Directory.GetFiles(Path.Combine(_bed.Objects, "packs"), "*.idx").ShouldHaveSingleItem();
        File.Delete(table);
        // Symbolic links are rejected.
        File.CreateSymbolicLink(table, "/nowhere");
        (await _bed.CheckAsync("check", "--deep")).ShouldBeClean();
        (await _bed.CheckAsync("check", "--repair")).ShouldBeClean();
    }

    [Theory]
    [InlineData(0L)]
    [InlineData((long)IntegrityFixture.BlobBytes)]
    [InlineData(-1L)]
    [InlineData(+1L)]
    public async Task A_truncated_or_extended_file_is_found_by_both_checks(long change)
    {
        var file = await _bed.ServeOneObjectAsync();
        using (var stream = new FileStream(file, FileMode.Open, FileAccess.ReadWrite))
        {
            stream.SetLength(change is 0 or IntegrityFixture.BlobBytes ? change : stream.Length + change);
        }

        (await _bed.CheckAsync("check", "--deep", "--rate", "1GiB")).ShouldFind(
            "blob-damaged",
            "a",
            IntegrityFixture.BlobOf(file)
        );
        (await _bed.CheckAsync("check")).ShouldFind("blob-damaged", "a", IntegrityFixture.BlobOf(file));
    }

    [Fact]
    public async Task A_missing_file_is_reported_by_both_checks_and_repair_keeps_its_object()
    {
        var file = await _bed.ServeOneObjectAsync();
        File.Delete(file);
        (await _bed.CheckAsync("check", "--deep", "--rate", "1GiB")).ShouldFind(
            "blob-missing",
            "a",
            IntegrityFixture.BlobOf(file)
        );
        (await _bed.CheckAsync("check")).ShouldFind("blob-missing", "a", IntegrityFixture.BlobOf(file));
        (await _bed.CheckAsync("check", "--repair")).ShouldFind("blob-missing", "a", IntegrityFixture.BlobOf(file));
        (await _bed.CheckAsync("check")).ShouldFind("blob-missing", "a", IntegrityFixture.BlobOf(file));
    }

    [Fact]
    public async Task An_unreadable_file_does_not_crash_the_check()
    {
        var file = await _bed.ServeOneObjectAsync();
        File.Delete(file);
        Directory.CreateDirectory(file);
        (await _bed.CheckAsync("check", "--deep", "--rate", "1GiB")).ShouldFind(
            "blob-unreadable",
            "a",
            IntegrityFixture.BlobOf(file)
        );
        (await _bed.CheckAsync("check")).ShouldFind("blob-unreadable", "a", IntegrityFixture.BlobOf(file));
    }

    [Fact]
    public async Task Parts_are_named_by_object_upload_and_number()
    {
        await _bed.ServeAsync(async client =>
        {
            await IntegrityFixture.PutPartsAsync(client, "whole", 2, listed: [1, 2]);
            await IntegrityFixture.PutPartsAsync(client, "open", 1);
        });
        var files = _bed.BlobFiles();
        IntegrityFixture.FlipBit(files[1], 3);
        IntegrityFixture.FlipBit(files[2], 3);
        foreach (
            var outcome in new[]
            {
                await _bed.CheckAsync("check", "--deep", "--rate", "1GiB"),
                await _bed.CheckAsync("check"),
            }
        )
        {
            outcome.ExitCode.ShouldBe(ExitCodes.DamageFound);
            outcome
                .Findings.Select(finding =>
                    (
                        finding["key"]!.GetValue<string>(),
                        finding["part_number"]!.GetValue<int>(),
                        finding["blob"]!.GetValue<string>()
                    )
                )
                .ShouldBe(
                    [("whole", 2, IntegrityFixture.BlobOf(files[1])), ("open", 1, IntegrityFixture.BlobOf(files[2]))],
                    ignoreOrder: true
                );
            outcome.Findings.ShouldAllBe(finding => finding["upload_id"]!.GetValue<string>().Length > 0);
        }
    }

    [Fact]
    public async Task A_finding_and_a_summary_are_one_line_of_json_each()
    {
        var file = await _bed.ServeOneObjectAsync("two\nlines \"é\"");
        IntegrityFixture.FlipBit(file, 70_000);
        var (exitCode, output, errors) = await _bed.RunAsync("check", "--deep", "--json");
        exitCode.ShouldBe(ExitCodes.DamageFound);
        errors.ShouldBeEmpty();
        output
            .ReplaceLineEndings("\n")
            .ShouldBe(
                $$"""
                {"type":"finding","kind":"blob-damaged","damage":true,"repaired":false,"bucket":"photos","key":"two\nlines \u0022\u00E9\u0022","version_id":"null","blob":"{{_bed.FirstBlobId()}}","detail":"checksum mismatch in 65536 bytes at offset 65536"}
                {"type":"summary","check":"check","state":"done","records":1,"blobs":1,"bytes_read":0,"damaged":1,"repaired":0,"orphans":0,"skipped":0}

                """.ReplaceLineEndings("\n")
            );
    }

    [Fact]
    public async Task Text_output_has_one_line_per_finding_and_a_summary()
    {
        var file = await _bed.ServeOneObjectAsync("two\nlines");
        File.Delete(file);
        var (exitCode, output, errors) = await _bed.RunAsync("check");
        exitCode.ShouldBe(ExitCodes.DamageFound);
        errors.ShouldBeEmpty();
        output
            .ReplaceLineEndings("\n")
            .ShouldBe(
                $"""
                blob-missing: photos/two\u000Alines, blob {IntegrityFixture.BlobOf(file)}: data is missing
                check: 1 objects and parts, 0 B read: 1 damaged

                """.ReplaceLineEndings("\n")
            );
    }

    [Theory]
    [InlineData("check")]
    [InlineData("check", "--deep", "--checksums")]
    public async Task A_check_without_the_root_key_reports_what_it_cannot_verify(
        string command,
        params string[] arguments
    )
    {
        const string Limitation = "root key not available; verifying only the storage checksums of encrypted objects";
        var request = new PutObjectRequest
        {
            BucketName = IntegrityFixture.Bucket,
            Key = "a",
            ContentBody = "text",
            ServerSideEncryptionMethod = ServerSideEncryptionMethod.AES256,
        };
        await _bed.ServeAsync(client => client.PutObjectAsync(request, Token));
        var whole = await _bed.CheckAsync(command, arguments);
        whole.Summary.ContainsKey("limitation").ShouldBeFalse();
        File.Delete(Path.Combine(_bed.Data, "root.key"));

        var limited = await _bed.CheckAsync(command, arguments);
        limited.Findings.ShouldBeEmpty();
        limited.ExitCode.ShouldBe(ExitCodes.Failure);
        limited.Summary["limitation"]!.GetValue<string>().ShouldBe(Limitation);
        var (_, output, _) = await _bed.RunAsync(command, arguments);
        output.Split('\n')[0].TrimEnd().ShouldBe($"check: {Limitation}");
    }
}
