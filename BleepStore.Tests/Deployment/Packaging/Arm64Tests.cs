using System.Net;
using System.Security.Cryptography;
using BleepStore.Tests.EndToEnd.Formats;
using BleepStore.Tests.Faults.Crash;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Deployment.Packaging;

/// <summary>
/// Runs the arm64 archive under qemu. That covers its native libraries, system calls, and the Arm code for checksums and erasure coding,
/// but not Arm's memory ordering.
/// </summary>
[Part(Parts.Arm64)]
public sealed class Arm64Tests(Arm64Archive archive) : IClassFixture<Arm64Archive>, IDisposable
{
    // An inline body, a packed blob and an erasure-coded file. The odd lengths leave a remainder after the vectorized loops.
    private static readonly int[] Lengths = [101, 20_003, 3_000_007];

    private readonly TemporaryDirectory _directory = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Each_architecture_reads_and_reconstructs_what_the_other_wrote_to_a_pool()
    {
        string[] disks = [.. "abcdef".Select(name => _directory.Join($"disk-{name}"))];
        var settings = new Dictionary<string, string?>
        {
            ["BLEEPSTORE__STORAGE__DISKS"] = string.Join(',', disks),
            ["BLEEPSTORE__METADATA__SQLITE__PATH"] = _directory.Join("metadata.db"),
            ["BLEEPSTORE__SERVER__ADMIN_PORT"] = "off",
            ["BLEEPSTORE__SERVER__BUCKETS"] = CrashClient.Bucket,
        };
        var x64 = new ServerProcessOptions
        {
            DataDirectory = _directory.Path,
            Environment = new Dictionary<string, string?>(settings) { ["BLEEPSTORE__STORAGE__LOCAL__ROOT_DIR"] = null },
        };
        var arm64 = x64 with
        {
            Launcher = Arm64Archive.Launcher,
            Executable = archive.Executable,
            ReadyTimeout = TimeSpan.FromMinutes(5),
        };

        // After each kill, the other architecture recovers the WAL and the open packs.
        await using var server = await ServerProcess.StartAsync(x64, Token);
        await WriteAsync(server, "x64");
        await server.KillAsync(Token);

        await server.RestartAsync(Token, _ => arm64);
        await VerifyAsync(server, "x64");
        await WriteAsync(server, "arm64");
        await server.KillAsync(Token);

        await server.RestartAsync(Token, _ => x64);
        await VerifyAsync(server, "arm64");
        (await server.StopAsync(Token)).ShouldBe(0, server.Log.Tail(20));
        await FormatFixture.RunAsync(settings, "check", "--deep", "--checksums");

        Directory.Delete(disks[0], recursive: true);
        Directory.Delete(disks[3], recursive: true);
        foreach (var reader in (ServerProcessOptions[])[arm64, x64])
        {
            await server.RestartAsync(Token, _ => reader);
            await VerifyAsync(server, "x64");
            await VerifyAsync(server, "arm64");
            (await server.StopAsync(Token)).ShouldBe(0, server.Log.Tail(20));
        }
    }

    private static async Task WriteAsync(ServerProcess server, string writer)
    {
        using var client = new CrashClient { Endpoint = server.S3Url };
        foreach (var length in Lengths)
        {
            var body = SeededBytes.Create(length, seed: length);
            var plain = (await client.PutAsync($"{writer}-{length}", body, Token)).Expect(HttpStatusCode.OK);
            plain.ETag.ShouldBe($"\"{Convert.ToHexStringLower(MD5.HashData(body))}\"");

            var path = $"/{CrashClient.Bucket}/{writer}-{length}-encrypted";
            var encrypted = await client.SendAsync(
                "PUT",
                path,
                body,
                Token,
                ("x-amz-server-side-encryption", "AES256")
            );
            encrypted.Expect(HttpStatusCode.OK);
            (await client.CopyAsync($"{writer}-{length}-copy", $"{writer}-{length}", Token)).Expect(HttpStatusCode.OK);
        }
    }

    private static async Task VerifyAsync(ServerProcess server, string writer)
    {
        using var client = new CrashClient { Endpoint = server.S3Url };
        foreach (var length in Lengths)
        {
            foreach (var suffix in (string[])["", "-encrypted", "-copy"])
            {
                var key = $"{writer}-{length}{suffix}";
                (await client.GetAsync(key, Token)).ShouldBe(SeededBytes.Create(length, seed: length), key);
            }
        }
    }
}
