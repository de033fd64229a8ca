using BleepStore.Minio.Drives;
using BleepStore.Minio.Drives.Formats;

namespace BleepStore.Tests.Minio.Drives;

/// <summary>Reads ranges of MinIO's formats, and fuzzes their parsers.</summary>
public sealed class DriveFormatTests
{
    private const int Seed = 1;
    private const int Rounds = 600;

    [Theory]
    [InlineData("2025-plain", "files/sizes/4097")]
    [InlineData("2025-encrypted", "more/s3/crc")]
    [InlineData("2025-large", "more/s3/t2097157")]
    public void A_range_equals_that_part_of_the_object(string name, string path)
    {
        using var sample = new SampleDrives(name);
        sample.ShouldRead(sample.Open(), path);
        var data = SampleDrives.OpenObject(sample.Open(), path);
        var whole = SampleDrives.Read(data);
        var random = new Random(Seed);
        for (var round = 0; round < 8; round++)
        {
            var offset = random.Next(whole.Length);
            var length = random.Next(whole.Length - offset) + 1;
            SampleDrives.Read(data, offset, length).AsSpan().SequenceEqual(whole.AsSpan(offset, length)).ShouldBeTrue();
        }
    }

    [Theory]
    [InlineData("2023-encrypted", "ctx/t5")]
    [InlineData("2023-encrypted", "s3/crc")]
    [InlineData("2025-plain", "p/full")]
    public void Mutated_metadata_is_read_or_rejected(string name, string key)
    {
        using var sample = new SampleDrives(name);
        var drives = sample.Open();
        var version = drives.ReadVersions("more", key)[0];
        var file = File.ReadAllBytes(sample.PathOf(1, $"more/{key}/xl.meta"));

        Fuzz(file, Read);
        Fuzz(SampleDrives.IndexOf(file).ToArray(), index =>
        {
            var copy = file.ToArray();
            index.CopyTo(SampleDrives.IndexOf(copy));
            Read(SampleDrives.WithChecksum(copy));
        });

        void Read(byte[] bytes)
        {
            foreach (var metadata in XlMeta.Read(new MemoryStream(bytes)).Versions)
            {
                var data = new DriveObject(version with { Metadata = metadata }, drives.Key);
                data.FindChecksumHeader();
                SampleDrives.Read(data).LongLength.ShouldBe(data.Size);
            }
        }
    }

    [Fact]
    public void Mutated_compressed_and_encrypted_data_is_read_or_rejected()
    {
        const string file = "config/iam/format.json";
        using var sample = new SampleDrives("2023-encrypted");
        var drives = sample.Open();
        var encrypted = drives.ReadVersions("more", "ctx/t5")[0];
        var key = ObjectCipher.Find(encrypted.Metadata, "more/ctx/t5", drives.Key)!.KeyOf(default);

        Fuzz(ReadStored(drives.ReadVersions("more", "p/t65536")[0]), bytes =>
            S2.Decompress([bytes]).Sum(block => block.Length).ShouldBeOneOf(0, 65536)
        );
        Fuzz(ReadStored(encrypted), bytes => Dare.Decrypt(key, bytes).Length.ShouldBe(5));
        Fuzz(drives.FindFile(file, bytes => bytes)!, bytes =>
            StoredJson.Parse(drives.Key.OpenFile(".minio.sys/" + file, bytes))
        );

        static byte[] ReadStored(DriveVersion version) =>
            [.. ShardReader.Read(version, version.Metadata.Layout!.Parts[0], 0).SelectMany(block => block.ToArray())];
    }

    [Theory]
    [InlineData("DDFFFFFFFF")]
    [InlineData("DFFFFFFFFF")]
    [InlineData("C67FFFFFFF")]
    [InlineData("9191919191919191919191919101")]
    public void MessagePack_has_limits(string hex) =>
        Should.Throw<InvalidDataException>(() => new MessagePackReader(Convert.FromHexString(hex)).Read<object>());

    /// <summary>Requires that mutations cause no other exception than <see cref="InvalidDataException"/>, and no large allocation.</summary>
    private static void Fuzz(byte[] valid, Action<byte[]> parse)
    {
        parse(valid);
        var random = new Random(Seed);
        var rejected = 0;
        for (var round = 0; round < Rounds; round++)
        {
            var bytes = valid[..(round % 8 == 0 ? 1 + random.Next(valid.Length) : valid.Length)];
            for (var count = random.Next(1, 3); count > 0; count--)
            {
                bytes[random.Next(bytes.Length)] ^= (byte)(round % 2 == 0 ? random.Next(256) : 1 << random.Next(8));
            }

            var allocated = GC.GetAllocatedBytesForCurrentThread();
            var failure = Record.Exception(() => parse(bytes));
            if (failure is not (null or InvalidDataException))
                Assert.Fail($"Seed {Seed}, round {round}: {failure}");
            (GC.GetAllocatedBytesForCurrentThread() - allocated).ShouldBeLessThan(32 << 20);
            rejected += failure is null ? 0 : 1;
        }

        rejected.ShouldBeGreaterThan(Rounds / 10);
    }
}
