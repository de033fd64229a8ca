using Amazon.S3;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Support.Servers;
using BleepStore.Tests.Transfer.Import;

namespace BleepStore.Tests.Minio.Drives;

/// <summary>Imports the drives of a real MinIO, and compares the result with what that server returned before it stopped.</summary>
public sealed class RealDriveTests
{
    private static readonly Dictionary<string, string> Compression = new()
    {
        ["MINIO_COMPRESSION_ENABLE"] = "on",
        ["MINIO_COMPRESSION_ALLOW_ENCRYPTION"] = "on",
    };

    /// <summary>Runs the commands without a container. <c>RunningImageTests</c> runs them in the image.</summary>
    [Fact]
    [Part(Parts.Services)]
    public async Task The_commands_of_the_guide_import_a_volume_on_which_MinIO_still_starts()
    {
        await using var minio = await MinioServer.StartAsync(Compression);
        await using var target = await SampleDrives.StartTargetAsync(MinioServer.KmsKey);
        using var client = minio.Connect();
        await (await RandomHistory.BeginAsync(client, minio.Endpoint, seed: 1)).WriteAsync(25);
        var expected = await DumpAsync(client);
        await minio.StopAsync();

        foreach (var step in ComposeGuide.Steps[1..])
        {
            step[..4].ShouldBe(["exec", "minio", "bleepstore", "import"]);
            await SampleDrives.RunAsync(
                0,
                target,
                MinioServer.StaticKey,
                [.. step[4..].Select(word => word == "/old" ? minio.Volumes[0] : word)]
            );
        }

        await ShouldHaveAsync(target.Client, expected);
        await minio.RestartAsync();
        await ShouldHaveAsync(client, expected);
    }

    [Theory]
    [Part(Parts.Integrations)]
    [InlineData(2023, 2023, "d1", 2)]
    [InlineData(2023, 2023, "d{1...4} e{1...4}", 3)]
    [InlineData(2023, 2025, "d{1...6}", 4)]
    [InlineData(2025, 2025, "d{1...18}", 5)]
    public async Task A_random_history_reads_the_same_despite_an_outdated_and_a_corrupt_drive(
        int first,
        int second,
        string pools,
        int seed
    )
    {
        await using var minio = await MinioServer.StartAsync(Compression, first, pools.Split(' '));
        await using var target = await SampleDrives.StartTargetAsync(MinioServer.KmsKey);
        using var client = minio.Connect();
        var history = await RandomHistory.BeginAsync(client, minio.Endpoint, seed);
        var root = Path.GetDirectoryName(minio.Volumes[0])!;
        await history.WriteAsync(50);
        await minio.StopAsync();
        var outdated = Directory
            .GetFiles(Path.Join(root, "d1"), "*", SearchOption.AllDirectories)
            .ToDictionary(path => path, File.ReadAllBytes);
        await minio.RestartAsync(second);
        await history.WriteAsync(50);
        var expected = await DumpAsync(client);
        await minio.StopAsync();
        if (pools != "d1")
        {
            Damage(root, outdated, new Random(seed));
        }

        await ImportAsync(minio, target, "--all");

        await ShouldHaveAsync(target.Client, expected);
        await ImportAsync(minio, target, "--all", "--verify");
    }

    [Fact]
    [Part(Parts.Integrations)]
    public async Task The_drives_finish_an_import_that_began_online()
    {
        await using var minio = await MinioServer.StartAsync(Compression);
        await using var target = await SampleDrives.StartTargetAsync(MinioServer.KmsKey);
        using var client = minio.Connect();
        await (await RandomHistory.BeginAsync(client, minio.Endpoint, seed: 6)).WriteAsync(40);
        await ImportFixture.PutAsync(client, MinioServer.Bucket, "late", "old");
        var environment = ImportFixture.CreateEnvironment(MinioServer.AccessKey, MinioServer.SecretKey, target);
        await ImportFixture.RunAsync(0, environment, minio.Endpoint, target.Endpoint, "--all");
        await ImportFixture.PutAsync(client, MinioServer.Bucket, "late", "new");
        await ImportFixture.PutAsync(client, MinioServer.Bucket, "late/hidden", "unlisted");
        await minio.StopAsync();

        var output = await ImportAsync(minio, target, "--all", "--endpoint-url", minio.Endpoint.ToString());

        output.ShouldContain("import: 2 versions copied");
        output.ShouldNotContain("updated");
        (await ImportFixture.ReadAsync(target.Client, MinioServer.Bucket, "late")).ShouldBe("new");
        (await ImportFixture.ReadAsync(target.Client, MinioServer.Bucket, "late/hidden")).ShouldBe("unlisted");
    }

    private static void Damage(string root, Dictionary<string, byte[]> outdated, Random random)
    {
        Directory.Delete(Path.Join(root, "d1"), recursive: true);
        foreach (var (path, bytes) in outdated)
        {
            Directory.CreateDirectory(Path.GetDirectoryName(path)!);
            File.WriteAllBytes(path, bytes);
        }

        foreach (var path in Directory.GetFiles(Path.Join(root, "d2"), "part.*", SearchOption.AllDirectories))
        {
            using var file = File.OpenWrite(path);
            file.Position = random.NextInt64(file.Length);
            file.Write("corrupt"u8);
        }
    }

    private static Task<string> ImportAsync(MinioServer minio, TestServer target, params string[] arguments) =>
        SampleDrives.RunAsync(0, target, MinioServer.StaticKey, [.. arguments, "--from", .. minio.Volumes]);

    private static async Task ShouldHaveAsync(IAmazonS3 client, List<string> expected)
    {
        var actual = await DumpAsync(client);
        actual.Except(expected).ShouldBe(expected.Except(actual));
        actual.ShouldBe(expected);
    }

    private static async Task<List<string>> DumpAsync(IAmazonS3 client) =>
        [
            .. (
                await Task.WhenAll(RandomHistory.Buckets.Select(bucket => BucketDump.ReadAsync(client, bucket)))
            ).SelectMany(lines => lines),
        ];
}
