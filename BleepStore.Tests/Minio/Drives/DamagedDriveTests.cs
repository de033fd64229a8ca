using BleepStore.Minio.Drives;

namespace BleepStore.Tests.Minio.Drives;

/// <summary>Missing, outdated, corrupt and unsupported MinIO drives.</summary>
public sealed class DamagedDriveTests
{
    private const string Tagged = "files/headers";

    /// <summary>
    /// A drive is current (.), missing (m), has other tags (t), lacks the object (x), lacks it while healing (h), or has corrupt metadata (c) or
    /// data (d).
    /// </summary>
    [Fact]
    public void The_drives_vote_on_each_version()
    {
        using var sample = new SampleDrives("2025-plain");
        var files = Enumerable
            .Range(1, 4)
            .Select(drive => sample.PathOf(drive, Tagged + "/xl.meta"))
            .ToDictionary(path => path, File.ReadAllBytes);

        foreach (
            var states in "mm.. m.m. m..m .mm. .m.m ..mm t... tm.. x... xm.. cc.. dd.. ..dd c.d. hh.. hx..".Split(' ')
        )
        {
            var drives = Arrange(states);
            sample.ShouldRead(drives, Tagged);
            SampleDrives.OpenObject(drives, Tagged).Tags.ShouldBe("a%20b=c%2Bd&e=", states);
        }

        foreach (var states in ".xxx cxxx xxmm xxhh".Split(' '))
        {
            Arrange(states).List("files", "headers").ShouldBeEmpty(states);
        }

        foreach (var states in "tt.. xx.. t.mm x.mm ccc. cccc ccxx cxmm ddd. dmm. .xxm .xxh .hhm .hhh cxhh".Split(' '))
        {
            var drives = Arrange(states);
            drives.List("files", "headers").ShouldHaveSingleItem(states);
            Should.Throw<InvalidDataException>(() => sample.ShouldRead(drives, Tagged), states);
        }

        foreach (var states in "tt.. xx.. .xxm".Split(' '))
        {
            Arrange(states).ReadVersions("files", "headers")[0].Problem!.ShouldContain("mc admin heal");
        }

        MinioDrives Arrange(string states)
        {
            foreach (var (index, (path, bytes)) in files.Index())
            {
                File.WriteAllBytes(path, bytes);
                sample.SetHealing(index + 1, states[index] == 'h' ? SampleDrives.Healing : SampleDrives.Healed);
                if (states[index] == 't')
                    sample.Edit(index + 1, Tagged, "a%20b", "stale");
                else if (states[index] is 'x' or 'h')
                    File.Delete(path);
                else if (states[index] is 'c' or 'd')
                    sample.Flip(index + 1, Tagged, states[index] == 'c' ? 40 : ^1);
            }

            return sample.Open([.. sample.Paths.Where((_, index) => states[index] != 'm').Reverse()]);
        }
    }

    [Theory]
    [InlineData("XL2 \u0001\0\u0003", "XL2 \u0001\0\u0004", "format 1.4")]
    [InlineData("\u0003\u0003\u0001", "\u0003\u0004\u0001", "revision 3/4")]
    [InlineData("\u0003\u0003\u0001", "\u0001\u0001\u0001", "revision 1/1")]
    [InlineData("inline-data", "compression", "unsupported algorithm")]
    [InlineData("inline-data", "purgestatus", "was deleted")]
    [InlineData("S3-Sealed-Key", "C3-Sealed-Key", "SSE-C")]
    public void An_unsupported_version_is_rejected_by_name(string text, string replacement, string reason)
    {
        using var sample = new SampleDrives("2025-encrypted");
        sample.Edit(1, "more/s3/crc", text, replacement);

        Should
            .Throw<InvalidDataException>(() => sample.ShouldRead(sample.Open(), "more/s3/crc"))
            .Message.ShouldContain(reason);
    }

    [Fact]
    public void The_revision_of_2022_is_read_and_its_hashes_are_verified()
    {
        const string path = "more/s3/crc";
        using var sample = new SampleDrives("2025-encrypted");
        sample.Edit(1, path, "\u0003\u0003\u0001", "\u0002\u0001\u0001");

        sample.ShouldRead(sample.Open(), path);

        foreach (var position in new Index[] { 40, ^1 })
        {
            sample.Flip(1, path, position);
            Should.Throw<InvalidDataException>(() => sample.ShouldRead(sample.Open(), path));
            sample.Flip(1, path, position);
        }
    }

    [Fact]
    public void Only_plain_files_get_the_advice_to_upload_them()
    {
        using var sample = new SampleDrives("2025-encrypted");
        var plain = Directory.CreateDirectory(Path.Join(sample.Root, "plain", "photos")).FullName;
        Reject(plain).ShouldNotContain("rclone");
        File.WriteAllText(Path.Join(plain, "a.jpg"), "a");
        Reject(plain).ShouldContain("rclone copy");

        sample.Delete(".minio.sys", 1);

        foreach (var path in new[] { sample.PathOf(1), sample.PathOf(1, "more"), sample.Root })
        {
            Reject(plain, path).ShouldContain("must not be uploaded");
            Reject(plain, path).ShouldNotContain("rclone");
        }

        string Reject(params string[] paths) => Should.Throw<InvalidDataException>(() => sample.Open(paths)).Message;
    }

    [Fact]
    public void The_remains_of_objects_are_listed_as_problems()
    {
        using var sample = new SampleDrives("2025-encrypted");
        File.Delete(sample.PathOf(1, "more/s3/full/xl.meta"));
        File.Move(sample.PathOf(1, "more/s3/crc/xl.meta"), sample.PathOf(1, "more/s3/crc/xl.json"));

        var problems = sample.Open().List("more", "s3/").Select(entry => entry.Versions.Single().Problem!).ToList();

        problems.Count.ShouldBe(2);
        problems[0].ShouldContain("xl.json");
        problems[1].ShouldContain("xl.meta is missing");
    }

    [Fact]
    public void A_broken_link_is_not_taken_for_an_absent_bucket_or_folder()
    {
        TestLinks.RequireSymbolicLinks();
        using var sample = new SampleDrives("2025-encrypted");
        var unmounted = Path.Join(sample.Root, "unmounted");
        File.CreateSymbolicLink(sample.PathOf(1, "moved"), unmounted);
        File.CreateSymbolicLink(sample.PathOf(1, "more/moved"), unmounted);

        var drives = sample.Open();

        drives.Buckets.List().ShouldContain("moved");
        Should.Throw<InvalidDataException>(() => drives.List("moved", "").ToList()).Message.ShouldContain(unmounted);
        var folder = drives.List("more", "moved").Single().Versions.Single();
        folder.Problem.ShouldNotBeNull().ShouldContain(unmounted);
    }

    [Fact]
    public void A_lost_IAM_file_is_not_taken_for_a_deleted_one()
    {
        using var sample = new SampleDrives("2025-encrypted");
        Read().ShouldContain("team");
        sample.Warnings.ShouldBeEmpty();

        File.Delete(sample.PathOf(1, ".minio.sys/config/iam/policydb/groups/team.json/xl.meta"));

        Should.Throw<InvalidDataException>(() => Read()).Message.ShouldContain("team.json");

        string Read() => DriveIdentities.Read(sample.Open(), TestContext.Current.CancellationToken);
    }

    [Fact]
    public void A_version_whose_deletion_awaits_replication_is_absent()
    {
        using var sample = new SampleDrives("2025-encrypted");
        sample.Edit(
            1,
            "more/s3/crc",
            "\u00BCx-minio-internal-inline-data\u00C4\u0004true",
            "\u00ABpurgestatus\u00C4\u0015arn:minio:r1=PENDING;"
        );

        sample.Open().List("more", "s3/crc").ShouldBeEmpty();
    }

    [Fact]
    public void A_write_during_the_import_is_detected()
    {
        using var sample = new SampleDrives("2025-encrypted");
        var drives = sample.Open();
        var data = SampleDrives.OpenObject(drives, "more/s3/crc");
        drives.FindChange().ShouldBeNull();

        File.SetLastWriteTimeUtc(sample.PathOf(1, "more/s3/crc/xl.meta"), DateTime.UnixEpoch);
        Directory.CreateDirectory(sample.PathOf(1, ".minio.sys/tmp/upload"));

        Should.Throw<InvalidDataException>(() => SampleDrives.Read(data)).Message.ShouldContain("changed");
        drives.FindChange().ShouldNotBeNull();
    }

    [Fact]
    public void Drives_that_are_not_one_whole_deployment_are_rejected()
    {
        using var sample = new SampleDrives("2023-pools");
        using var other = new SampleDrives("2025-decommissioning");

        Reject(sample.Paths[..4]).ShouldContain("d{5...8}");
        Reject(sample.Paths[4..]).ShouldContain("d{1...4}");
        Reject(sample.Paths[..5]).ShouldContain("missing 3 of its 4 drives");
        Reject([.. sample.Paths, other.PathOf(1)]).ShouldContain("different MinIO deployments");
        Reject(other.Paths).ShouldContain("decommissioning");
        Reject(sample.Root).ShouldContain("holds a .minio.sys folder");
        Reject("d{1...999}/{1...999}").ShouldContain("up to 4096 drives");

        File.Copy(sample.PathOf(1, DriveLayout.FormatPath), sample.PathOf(2, DriveLayout.FormatPath), overwrite: true);
        Reject(sample.Paths).ShouldContain("the same drive");
        File.WriteAllText(sample.PathOf(2, DriveLayout.FormatPath), """{"format":"fs"}""");
        Reject(sample.PathOf(2)).ShouldContain("FS mode");

        string Reject(params string[] paths) => Should.Throw<InvalidDataException>(() => sample.Open(paths)).Message;
    }

    [Theory]
    [InlineData("../other/key")]
    [InlineData("a//b")]
    [InlineData("a/./b")]
    public void A_key_that_only_the_target_can_have_names_no_directory(string key) =>
        KeyWalk.FindDirectory("files", key).ShouldBeNull();
}
