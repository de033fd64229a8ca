using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Sqlite;

namespace BleepStore.Tests.Maintenance.Integrity;

/// <summary>Rows that contradict each other or the disk are reported exactly, and repaired only if no data can be lost.</summary>
public sealed class FsckTests : IDisposable
{
    private readonly IntegrityFixture _bed = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _bed.Dispose();

    [Fact]
    public async Task Wrong_counters_are_found_and_repaired()
    {
        await _bed.ServeOneObjectAsync();
        _bed.ExecuteSql("UPDATE bucket_counters SET objects = objects + 2, bytes = bytes - 7");
        (await _bed.CheckAsync("check")).ShouldFind("counters-wrong");
        var repaired = await _bed.CheckAsync("check", "--repair");
        repaired.ShouldFind("counters-wrong")["repaired"]!.GetValue<bool>().ShouldBeTrue();
        repaired.ExitCode.ShouldBe(ExitCodes.Success);
        (await _bed.CheckAsync("check")).ShouldBeClean();
        await using var server = await _bed.StartAsync();
        (await server.Services.CountAsync()).ShouldBe((1, IntegrityFixture.BlobBytes));
    }

    [Fact]
    public async Task A_lost_owner_row_is_found_and_restored_before_a_sweep_takes_the_blob()
    {
        await _bed.ServeAsync(async client =>
        {
            await IntegrityFixture.PutAsync(client, "a");
            await IntegrityFixture.PutPartsAsync(client, "b", 2, listed: [1, 2]);
        });
        _bed.ExecuteSql("DELETE FROM blob_owners");
        var found = await _bed.CheckAsync("check");
        found.ExitCode.ShouldBe(ExitCodes.DamageFound);
        found.Kinds.ShouldBe(["owner-missing", "owner-missing", "owner-missing"]);
        var repaired = await _bed.CheckAsync("check", "--repair");
        repaired.ExitCode.ShouldBe(ExitCodes.Success);
        repaired.Findings.Count(finding => finding["repaired"]!.GetValue<bool>()).ShouldBe(3);
        (await _bed.CheckAsync("check", "--deep")).ShouldBeClean();

        // Startup sweeps the blobs of the boot that wrote them.
        await _bed.ServeAsync(client => client.ListBucketsAsync(Token));
        _bed.BlobFiles().Length.ShouldBe(3);
        (await _bed.CheckAsync("check", "--deep")).ShouldBeClean();
    }

    [Fact]
    public async Task An_orphan_is_reported_but_not_deleted_by_a_repair()
    {
        var kept = await _bed.ServeOneObjectAsync();
        var orphan = await _bed.AddOrphanAsync(boot: 1);
        var found = await _bed.CheckAsync("check");
        found.ShouldFind("blob-orphan", blob: IntegrityFixture.BlobOf(orphan))["damage"]!
            .GetValue<bool>()
            .ShouldBeFalse();
        found.Summary["orphans"]!.GetValue<int>().ShouldBe(1);
        File.Exists(orphan).ShouldBeTrue();
        (await _bed.CheckAsync("check", "--repair")).ShouldFind("blob-orphan", blob: IntegrityFixture.BlobOf(orphan))[
            "repaired"
        ]!
            .GetValue<bool>()
            .ShouldBeFalse();
        _bed.BlobFiles().ShouldBe([kept, orphan], ignoreOrder: true);
    }

    [Fact]
    public async Task Blobs_unknown_to_restored_metadata_are_kept()
    {
        await _bed.ServeOneObjectAsync("before");
        var backup = await File.ReadAllBytesAsync(_bed.Database, Token);
        await _bed.ServeAsync(client => IntegrityFixture.PutAsync(client, "after", seed: 2));
        await File.WriteAllBytesAsync(_bed.Database, backup, Token);
        var files = _bed.BlobFiles();
        files.Length.ShouldBe(2);
        var (_, output, errors) = await _bed.RunAsync("check", "--repair");
        output.ShouldContain(Path.GetFileName(files[1]));
        errors.ShouldContain("older than the storage");
        _bed.BlobFiles().ShouldBe(files);
    }

    [Fact]
    public async Task A_lost_record_is_found_through_its_remaining_rows_and_no_blob_is_deleted()
    {
        var file = await _bed.ServeOneObjectAsync();
        var orphan = await _bed.AddOrphanAsync(boot: 1);
        _bed.ExecuteSql("DELETE FROM objects");
        var repaired = await _bed.CheckAsync("check", "--repair");
        repaired.Kinds.ShouldBe(["counters-wrong", "owner-stray", "blob-orphan"]);
        repaired.Findings[1]["key"]!.GetValue<string>().ShouldBe("a");
        repaired.ExitCode.ShouldBe(ExitCodes.DamageFound);

        // If records were lost, an unreferenced blob may be the only remaining data.
        _bed.BlobFiles().ShouldBe([file, orphan], ignoreOrder: true);
    }

    [Theory]
    [InlineData("DELETE FROM parts WHERE part_number = 1", "part-missing", "owner-stray")]
    [InlineData("DELETE FROM manifests", "record-inconsistent", "part-stray", "part-stray")]
    [InlineData("DELETE FROM objects", "counters-wrong", "part-stray", "part-stray")]
    [InlineData("DELETE FROM buckets", "part-stray", "part-stray")]
    [InlineData("UPDATE blob_owners SET part_number = 3 - part_number", "owner-wrong", "owner-wrong")]
    public async Task Lost_or_changed_rows_of_a_multipart_object_are_found(string sql, params string[] kinds)
    {
        await _bed.ServeAsync(client => IntegrityFixture.PutPartsAsync(client, "a", 2, listed: [1, 2]));
        _bed.ExecuteSql(sql);
        var found = await _bed.CheckAsync("check");
        found.ExitCode.ShouldBe(ExitCodes.DamageFound);
        found.Kinds.Order(StringComparer.Ordinal).ShouldBe(kinds.Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task An_object_without_a_bucket_and_a_mismatched_owner_row_are_found()
    {
        await _bed.ServeAsync(async client =>
        {
            await IntegrityFixture.PutAsync(client, "a");
            await IntegrityFixture.PutAsync(client, "b", seed: 2);
        });
        _bed.ExecuteSql("UPDATE blob_owners SET key = CAST('b' AS BLOB) WHERE key = CAST('a' AS BLOB)");
        (await _bed.CheckAsync("check")).ShouldFind("owner-wrong", "a", IntegrityFixture.BlobOf(_bed.BlobFiles()[0]));
        _bed.ExecuteSql(
            "UPDATE blob_owners SET key = CAST('a' AS BLOB) WHERE blob_id = (SELECT min(blob_id) FROM blob_owners); DELETE FROM buckets;"
        );
        (await _bed.CheckAsync("check")).Kinds.ShouldBe(["bucket-missing", "bucket-missing"]);
    }

    [Fact]
    public async Task Intact_data_under_the_wrong_record_is_found_only_by_its_checksums()
    {
        await _bed.ServeAsync(client => IntegrityFixture.PutAsync(client, "a"));
        await using (
            var store = new SqliteMetadataStore(new SqliteMetadataOptions { Path = _bed.Data, ReserveBytes = 0 })
        )
        {
            var bucket = (await store.FindBucketAsync(IntegrityFixture.Bucket, Token)).ShouldNotBeNull();
            var record = (await store.FindObjectAsync(bucket.BucketId, "a", Token)).ShouldNotBeNull();
            var put = new PutObject
            {
                Time = TimeProvider.System.GetUtcNow(),
                Bucket = IntegrityFixture.Bucket,
                BucketId = bucket.BucketId,
                Object = record with { Key = "wrong", ETag = new string('0', 32) },
            };
            (await store.ExecuteAsync(put, Token)).IsDone.ShouldBeTrue();
        }

        // The two records share a blob, so its owner row fits only one of them.
        (await _bed.CheckAsync("check", "--deep")).Kinds.ShouldBe(["owner-wrong"]);
        var found = await _bed.CheckAsync("check", "--deep", "--checksums");
        found.Kinds.ShouldBe(["content-wrong", "owner-wrong"]);
        found.Findings[0]["key"]!.GetValue<string>().ShouldBe("wrong");
        found.Findings[0]["blob"]!.GetValue<string>().ShouldBe(IntegrityFixture.BlobOf(_bed.BlobFiles()[0]));
        found.Findings[0]["detail"]!.GetValue<string>().ShouldContain("MD5");
    }

    [Fact]
    public async Task Out_of_order_part_rows_end_the_check_instead_of_causing_an_infinite_loop()
    {
        await _bed.ServeAsync(client => IntegrityFixture.PutPartsAsync(client, "a", 2, listed: [1, 2]));
        _bed.ExecuteSql("UPDATE parts SET part_number = 9 WHERE part_number = 2");
        var found = await _bed.CheckAsync("check");
        found.ExitCode.ShouldBe(ExitCodes.DamageFound);
        found.Summary["state"]!.GetValue<string>().ShouldBe("failed");
        found.Summary["failure"]!.GetValue<string>().ShouldContain("out of order");
    }

    [Fact]
    public async Task An_unreadable_database_is_reported_as_corruption_without_a_crash()
    {
        await _bed.ServeAsync(async client =>
        {
            for (var i = 0; i < 50; i++)
            {
                await IntegrityFixture.PutAsync(client, $"key-{i}", length: 10);
            }
        });
        _bed.ExecuteSql("UPDATE objects SET record = x'0102'");
        var (exitCode, output, errors) = await _bed.RunAsync("check");
        exitCode.ShouldBe(ExitCodes.DamageFound);
        output.ShouldContain("check: Failed to read metadata");
        errors.ShouldBeEmpty();
    }
}
