using System.Net;
using System.Security.Cryptography;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Tests.Storage.Gateways;
using BleepStore.Tests.Support.Processes;

namespace BleepStore.Tests.Faults;

/// <summary>A store is whole after one <c>rsync -a</c> while it is busy, and another without <c>--delete</c> after it has stopped.</summary>
[Part(Parts.Faults)]
public sealed class TwoPassCopyTests : IDisposable
{
    private const int Seed = 65;
    private const int Writers = 4;
    private const int KeysPerWriter = 12;
    private const string Bucket = "moved";

    // An inline object, a packed blob and a blob in its own file.
    private static readonly int[] Sizes = [3000, 40_000, 300_000];

    private readonly TemporaryDirectory _source = new();
    private readonly TemporaryDirectory _target = new();
    private readonly Writer[] _writers = [.. Enumerable.Range(0, Writers).Select(number => new Writer(number))];

    public enum Ending
    {
        Stopped,
        Killed,
        StoppedByRelease040,
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [Part(Parts.Lengthy)]
    [InlineData("one disk", Ending.Stopped)]
    [InlineData("one disk", Ending.Killed)]
    [InlineData("one disk", Ending.StoppedByRelease040)]
    [InlineData("pool", Ending.Stopped)]
    [InlineData("pool", Ending.Killed)]
    [InlineData("pool", Ending.StoppedByRelease040)]
    public async Task The_copy_has_every_object_and_no_deleted_one(string deployment, Ending ending)
    {
        await CopyBusyStoreAsync(deployment, ending);

        await using var copy = await ServerProcess.StartAsync(OptionsOf(deployment, _target), Token);
        using var client = ProcessClient.Connect(copy);
        var expected = _writers.SelectMany(writer => writer.Objects).ToDictionary(StringComparer.Ordinal);
        var listed = await client.ListObjectsV2Async(new ListObjectsV2Request { BucketName = Bucket }, Token);
        listed.S3Objects.Select(entry => entry.Key).ShouldBe(expected.Keys, ignoreOrder: true);
        foreach (var (key, content) in expected)
        {
            using var response = await client.GetObjectAsync(Bucket, key, Token);
            (await SHA256.HashDataAsync(response.ResponseStream, Token)).ShouldBe(SHA256.HashData(content), key);
        }

        // A pool rejects changes if its metadata log or its ownership token does not match the metadata.
        await ChangeAsync(client);
        File.Exists(_target.Join("metadata.db-wal.stale")).ShouldBe(ending == Ending.StoppedByRelease040);
    }

    [Theory]
    [Part(Parts.Matrix)]
    [InlineData("journal", Ending.Stopped)]
    [InlineData("journal", Ending.Killed)]
    [InlineData("sqlite storage", Ending.Stopped)]
    public Task The_copy_is_also_exact_with_the_other_engines(string deployment, Ending ending) =>
        The_copy_has_every_object_and_no_deleted_one(deployment, ending);

    [Fact]
    public async Task Object_data_in_SQLite_is_not_opened_with_the_WAL_of_the_first_pass()
    {
        await CopyBusyStoreAsync("sqlite storage", Ending.StoppedByRelease040);

        await using var copy = ServerProcess.Launch(OptionsOf("sqlite storage", _target));

        (await copy.WaitForExitAsync(TestTimeout.Limit, Token)).ShouldBe(ExitCodes.StoreUnavailable);
        copy.Log.ToString().ShouldContain($"{_target.Join("blobs.db-wal")} is older than its database");
        var original = SHA256.HashData(await File.ReadAllBytesAsync(_source.Join("blobs.db"), Token));
        SHA256.HashData(await File.ReadAllBytesAsync(_target.Join("blobs.db"), Token)).ShouldBe(original);
    }

    public void Dispose()
    {
        _source.Dispose();
        _target.Dispose();
    }

    private static ServerProcessOptions OptionsOf(string deployment, TemporaryDirectory data)
    {
        var variables = new Dictionary<string, string?>(StringComparer.Ordinal);
        switch (deployment)
        {
            case "journal":
                variables["BLEEPSTORE__METADATA__ENGINE"] = "local";
                variables["BLEEPSTORE__METADATA__LOCAL__ROOT_DIR"] = data.Join("metadata");
                break;
            case "sqlite storage":
                variables["BLEEPSTORE__STORAGE__BACKEND"] = "sqlite";
                variables["BLEEPSTORE__STORAGE__SQLITE__PATH"] = data.Join("blobs.db");
                break;
            case "pool":
                for (var disk = 0; disk < 3; disk++)
                {
                    variables[$"BLEEPSTORE__STORAGE__DISKS__{disk}"] = data.Join($"disk{disk}");
                }

                break;
        }

        return new ServerProcessOptions { DataDirectory = data.Path, Environment = variables };
    }

    private async Task CopyBusyStoreAsync(string deployment, Ending ending)
    {
        TestRequirement.Program("rsync", "Debian's rsync");
        TestContext.Current.TestOutputHelper!.WriteLine($"Seed: {Seed}");
        await using var server = await ServerProcess.StartAsync(OptionsOf(deployment, _source), Token);
        using var client = ProcessClient.Connect(server);
        await client.PutBucketAsync(Bucket, Token);
        await ChangeAsync(client);
        await Task.WhenAll(ChangeAsync(client), CopyAsync());
        await ChangeAsync(client);
        await ChangeAsync(client);
        if (ending == Ending.Killed)
        {
            await server.KillAsync(Token);
        }
        else
        {
            (await server.StopAsync(Token)).ShouldBe(0);
        }

        if (ending == Ending.StoppedByRelease040)
        {
            Array.ForEach(Directory.GetFiles(_source.Path, "*-wal"), File.Delete);
        }

        // A killed server cannot postdate its files, so rsync must compare their times exactly.
        (await CopyAsync(ending == Ending.Killed ? ["--modify-window=-1"] : [])).ShouldBe(0);
    }

    private Task ChangeAsync(AmazonS3Client client) =>
        Task.WhenAll(_writers.Select(writer => writer.ChangeAsync(client)));

    // The first pass fails for the files that vanish while it runs.
    private async Task<int> CopyAsync(params string[] flags)
    {
        var command = new ToolCommand("rsync", ["-a", "--exclude=/reserve", .. flags, _source.Path + "/", _target.Path])
        {
            Environment = new Dictionary<string, string>(StringComparer.Ordinal) { ["PATH"] = "/usr/bin:/bin" },
        };
        return (await ToolProcess.RunAsync(command, Token)).ExitCode;
    }

    /// <summary>Writes, overwrites and deletes its own keys, and remembers their content.</summary>
    private sealed class Writer(int number)
    {
        private readonly Random _random = new(Seed + number);

        public Dictionary<string, byte[]> Objects { get; } = new(StringComparer.Ordinal);

        public async Task ChangeAsync(AmazonS3Client client)
        {
            for (var change = 0; change < KeysPerWriter; change++)
            {
                var key = $"{number}/{_random.Next(KeysPerWriter)}";
                if (_random.Next(4) == 0)
                {
                    await client.DeleteObjectAsync(Bucket, key, Token);
                    Objects.Remove(key);
                    continue;
                }

                var content = new byte[Sizes[_random.Next(Sizes.Length)]];
                _random.NextBytes(content);
                using var body = new MemoryStream(content);
                var request = new PutObjectRequest
                {
                    BucketName = Bucket,
                    Key = key,
                    InputStream = body,
                };
                (await client.PutObjectAsync(request, Token)).HttpStatusCode.ShouldBe(HttpStatusCode.OK);
                Objects[key] = content;
            }
        }
    }
}
