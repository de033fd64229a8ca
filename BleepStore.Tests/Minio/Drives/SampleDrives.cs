using System.Buffers.Binary;
using System.IO.Compression;
using System.IO.Hashing;
using System.Security.Cryptography;
using System.Text;
using BleepStore.Api.CommandLine;
using BleepStore.Minio.Drives;
using BleepStore.Minio.Drives.Formats;
using BleepStore.Tests.Support.Repository;
using BleepStore.Tests.Support.Servers;
using BleepStore.Tests.Transfer.Import;

namespace BleepStore.Tests.Minio.Drives;

/// <summary>A temporary copy of drives that a real MinIO wrote. See Samples/README.md.</summary>
internal sealed class SampleDrives : IDisposable
{
    // The last field of the MessagePack map in which MinIO 2025 records a drive's healing. MinIO 2023 does not write it.
    public const string Healing = "\u0081\u00A8Finished\u00C2";
    public const string Healed = "\u0081\u00A8Finished\u00C3";

    public static readonly string Key =
        "my-key:" + Convert.ToBase64String([.. Enumerable.Range(0, 32).Select(n => (byte)n)]);

    private readonly TemporaryDirectory _directory = new();

    public SampleDrives(string name) =>
        ZipFile.ExtractToDirectory(RepositoryFiles.Absolute($"BleepStore.Tests/Minio/Drives/Samples/{name}.zip"), Root);

    public string Root => _directory.Path;

    public string[] Paths => [.. Directory.GetDirectories(Root).Order(StringComparer.Ordinal)];

    public List<string> Warnings { get; } = [];

    public IEnumerable<(string Path, string Id, string ETag, string Sha256)> Expected =>
        File.ReadAllLines(_directory.Join("expected.txt"))
            .Select(line => line.Split(' ', 4))
            .Select(words => (words[3], words[0], words[1], words[2]));

    public static Task<TestServer> StartTargetAsync(string kmsKey = "my-key") =>
        TestServer.StartAsync(options =>
            ImportFixture.WithKmsKey(options, kmsKey).Set("server.compatibility", "minio")
        );

    /// <summary>Runs <c>bleepstore import</c> without source credentials, requires the exit code, and returns all output.</summary>
    public static async Task<string> RunAsync(int exitCode, TestServer target, string key, params string[] arguments)
    {
        var environment = ImportFixture.CreateEnvironment("", "", target);
        environment[StaticKey.Variable] = key;
        var url = arguments[0] == "iam" ? target.AdminEndpoint! : target.Endpoint;
        await using var output = new StringWriter();
        var actual = await CommandLineApp.RunAsync(
            ["import", .. arguments, "--url", url.ToString()],
            environment,
            output,
            output
        );
        actual.ShouldBe(exitCode, output.ToString());
        return output.ToString();
    }

    public static string[] Fingerprint(string root) =>
        [
            .. new DirectoryInfo(root)
                .EnumerateFileSystemInfos("*", SearchOption.AllDirectories)
                .Select(entry => $"{entry.FullName} {entry.LastWriteTimeUtc.Ticks}")
                .Order(StringComparer.Ordinal),
        ];

    /// <summary>Returns the part of an xl.meta file that its checksum covers.</summary>
    public static Span<byte> IndexOf(byte[] file) =>
        file.AsSpan(13, BinaryPrimitives.ReadInt32BigEndian(file.AsSpan(9)));

    public static byte[] WithChecksum(byte[] file)
    {
        var index = IndexOf(file);
        BinaryPrimitives.WriteUInt32BigEndian(file.AsSpan(14 + index.Length), (uint)XxHash64.HashToUInt64(index));
        return file;
    }

    public static DriveObject OpenObject(MinioDrives drives, string path) =>
        new(drives.ReadVersions(path.Split('/')[0], path.Split('/', 2)[1])[0], drives.Key);

    public static byte[] Read(DriveObject data, long offset = 0, long? length = null)
    {
        using var copy = new MemoryStream();
        using var stream = data.OpenRead(offset, length ?? data.Size);
        stream.CopyTo(copy);
        return copy.ToArray();
    }

    public Task<string> ImportAsync(int exitCode, TestServer target, params string[] arguments) =>
        RunAsync(exitCode, target, Key, [.. arguments, "--from", .. Paths]);

    public string PathOf(int drive, string path = "") => _directory.Join($"d{drive}", path);

    public MinioDrives Open(params string[] paths) =>
        MinioDrives.Open(paths.Length > 0 ? paths : Paths, new StaticKey(Key), Warnings.Add);

    public void Delete(string directory, params int[] drives) =>
        Array.ForEach(drives, drive => Directory.Delete(PathOf(drive, directory), recursive: true));

    public void SetHealing(int drive, string record) =>
        File.WriteAllText(PathOf(drive, ".minio.sys/buckets/.healing.bin"), record, Encoding.Latin1);

    /// <summary>Replaces text in an object's metadata with text of the same length, and keeps the file valid.</summary>
    public void Edit(int drive, string path, string text, string replacement)
    {
        var file = File.ReadAllBytes(PathOf(drive, path + "/xl.meta"));
        Encoding.Latin1.GetBytes(replacement, file.AsSpan(file.AsSpan().IndexOf(Encoding.Latin1.GetBytes(text))));
        File.WriteAllBytes(PathOf(drive, path + "/xl.meta"), WithChecksum(file));
    }

    /// <summary>Changes a bit of an xl.meta file. The last byte belongs to the inline data.</summary>
    public void Flip(int drive, string path, Index position)
    {
        var file = File.ReadAllBytes(PathOf(drive, path + "/xl.meta"));
        file[position] ^= 1;
        File.WriteAllBytes(PathOf(drive, path + "/xl.meta"), file);
    }

    public void ShouldRead(MinioDrives drives, string path) =>
        Convert
            .ToHexStringLower(SHA256.HashData(Read(OpenObject(drives, path))))
            .ShouldBe(Expected.Single(line => line.Path == path).Sha256);

    public void Dispose() => _directory.Dispose();
}
