using System.Globalization;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Nodes;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Api.CommandLine;
using BleepStore.Storage;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Maintenance.Integrity;

/// <summary>A store directory that a server fills, a test corrupts, and the CLI commands check.</summary>
internal sealed class IntegrityFixture : IDisposable
{
    public const string Bucket = "photos";

    /// <summary>Large enough to get its own file instead of being packed.</summary>
    public const int BlobBytes = (5 * 64 * 1024) + 100;

    private readonly string _directory = Directory.CreateTempSubdirectory("bleepstore-check-").FullName;

    public string Data => Path.Combine(_directory, "data");

    public string Objects => Path.Combine(Data, "objects");

    public string Database => Path.Combine(Data, "metadata.db");

    /// <summary>The settings that point a command to the store.</summary>
    public Dictionary<string, string> Environment =>
        new()
        {
            ["BLEEPSTORE__METADATA__SQLITE__PATH"] = Database,
            ["BLEEPSTORE__STORAGE__LOCAL__ROOT_DIR"] = Objects,

            // A check that cannot open the store must not contact a server on the default port.
            ["BLEEPSTORE__SERVER__ADMIN_PORT"] = "off",
        };

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    /// <summary>Starts a server on the directory; its bucket exists.</summary>
    public Task<TestServer> StartAsync(Action<TestServerOptions>? configure = null) =>
        TestServer.StartAsync(options =>
        {
            Directory.CreateDirectory(Data);
            options.DataDirectory = Data;
            options.Set("server.buckets.0", Bucket);
            configure?.Invoke(options);
        });

    /// <summary>Starts a server, runs a workload and stops the server.</summary>
    public async Task ServeAsync(Func<AmazonS3Client, Task> work)
    {
        await using var server = await StartAsync();
        await work(server.Client);
    }

    /// <summary>Stores one object with a single blob, and returns the blob's file.</summary>
    public async Task<string> ServeOneObjectAsync(string key = "a")
    {
        await ServeAsync(client => PutAsync(client, key));
        return BlobFiles().ShouldHaveSingleItem();
    }

    public static async Task PutAsync(AmazonS3Client client, string key, int seed = 1, int length = BlobBytes)
    {
        using var content = new MemoryStream(TestBucket.Bytes(length, seed));
        await client.PutObjectAsync(
            new PutObjectRequest
            {
                BucketName = Bucket,
                Key = key,
                InputStream = content,
            },
            Token
        );
    }

    /// <summary>Uploads 5 MiB parts and a smaller last part, then completes with the listed parts. If none are listed, the upload stays open.</summary>
    public static async Task PutPartsAsync(AmazonS3Client client, string key, int count, params int[] listed)
    {
        var upload = await client.InitiateMultipartUploadAsync(
            new InitiateMultipartUploadRequest { BucketName = Bucket, Key = key },
            Token
        );
        var parts = new List<PartETag>();
        for (var number = 1; number <= count; number++)
        {
            using var content = new MemoryStream(TestBucket.Bytes(number == count ? BlobBytes : 5 << 20, number));
            var part = await client.UploadPartAsync(
                new UploadPartRequest
                {
                    BucketName = Bucket,
                    Key = key,
                    UploadId = upload.UploadId,
                    PartNumber = number,
                    InputStream = content,
                },
                Token
            );
            parts.Add(new PartETag(number, part.ETag));
        }

        if (listed.Length > 0)
        {
            await client.CompleteMultipartUploadAsync(
                new CompleteMultipartUploadRequest
                {
                    BucketName = Bucket,
                    Key = key,
                    UploadId = upload.UploadId,
                    PartETags = [.. parts.Where(part => listed.Contains(part.PartNumber ?? 0))],
                },
                Token
            );
        }
    }

    /// <summary>Files of blobs in the order of their ids.</summary>
    public string[] BlobFiles() =>
        [
            .. Directory
                .GetFiles(Objects, new string('?', BlobId.TextLength), SearchOption.AllDirectories)
                .Where(file => BlobId.TryParse(Path.GetFileName(file), out _))
                .OrderBy(Path.GetFileName, StringComparer.Ordinal),
        ];

    public static string BlobOf(string file) => Path.GetFileName(file);

    public static void FlipBit(string file, long position)
    {
        using var stream = new FileStream(file, FileMode.Open, FileAccess.ReadWrite);
        stream.Position = position < 0 ? stream.Length + position : position;
        var value = stream.ReadByte();
        stream.Position--;
        stream.WriteByte((byte)(value ^ 0x10));
    }

    /// <summary>Changes rows directly in the database.</summary>
    public void ExecuteSql(string sql)
    {
        using var database = SqliteDatabase.Open(Database, TimeSpan.FromSeconds(1));
        database.Execute(sql);
    }

    /// <summary>Returns the id of the first blob that the first boot wrote.</summary>
    public string FirstBlobId()
    {
        using var database = SqliteDatabase.Open(Database, TimeSpan.FromSeconds(1));
        var sequenceBase = database
            .Prepare("SELECT value FROM properties WHERE name = 'boot/1'")
            .First(row => row.Text(0))!;
        return new BlobId(0, 1, ulong.Parse(sequenceBase, CultureInfo.InvariantCulture) + 1).ToString();
    }

    /// <summary>Returns the names and digests of all files except lock files, which record their last holder.</summary>
    public string[] Snapshot(string? directory = null) =>
        [
            .. Directory
                .GetFileSystemEntries(directory ?? Data, "*", SearchOption.AllDirectories)
                .Where(path => Path.GetFileName(path) is not ("lock" or "store.lock" or "metadata.db-shm"))
                .Order(StringComparer.Ordinal)
                .Select(path =>
                    File.Exists(path) ? $"{path} {Convert.ToHexString(SHA256.HashData(File.ReadAllBytes(path)))}" : path
                ),
        ];

    /// <summary>Runs the command as a user does, with <c>--json</c>.</summary>
    public async Task<CheckOutcome> CheckAsync(string command, params string[] arguments)
    {
        var (exitCode, output, errors) = await RunAsync(command, [.. arguments, "--json"]);
        errors.ShouldBeEmpty();
        var lines = output.TrimEnd().Split('\n').Select(line => JsonNode.Parse(line)!.AsObject()).ToList();
        var summary = lines.Single(line => line["type"]!.GetValue<string>() == "summary");
        return new CheckOutcome(
            exitCode,
            [.. lines.Where(line => line["type"]!.GetValue<string>() == "finding")],
            summary
        );
    }

    public async Task<(int ExitCode, string Output, string Errors)> RunAsync(string command, params string[] arguments)
    {
        using var output = new StringWriter();
        using var errors = new StringWriter();
        var exitCode = await CommandLineApp.RunAsync([command, .. arguments], Environment, output, errors);
        return (exitCode, output.ToString(), errors.ToString());
    }

    /// <summary>Writes an unreferenced blob file, like one left by a write that was interrupted before its commit.</summary>
    public async Task<string> AddOrphanAsync(uint boot, ulong sequence = 4711)
    {
        var id = new BlobId(0, boot, sequence).ToString();
        var directory = Directory.CreateDirectory(Path.Combine(Objects, id[^2..])).FullName;
        var file = Path.Combine(directory, id);
        await File.WriteAllBytesAsync(file, Encoding.ASCII.GetBytes(new string('x', 5000)), Token);
        return file;
    }
}

/// <summary>The output of a check.</summary>
/// <param name="ExitCode">Its exit code.</param>
/// <param name="Findings">The lines of findings.</param>
/// <param name="Summary">The last line.</param>
internal sealed record CheckOutcome(int ExitCode, IReadOnlyList<JsonObject> Findings, JsonObject Summary)
{
    /// <summary>The kinds of the findings.</summary>
    public IEnumerable<string> Kinds => Findings.Select(finding => finding["kind"]!.GetValue<string>());

    public void ShouldBeClean()
    {
        Findings.ShouldBeEmpty();
        ExitCode.ShouldBe(ExitCodes.Success);
        Summary["state"]!.GetValue<string>().ShouldBe("done");
    }

    /// <summary>Verifies that the only finding is one kind of corruption in one object.</summary>
    public JsonObject ShouldFind(string kind, string? key = null, string? blob = null)
    {
        var finding = Findings.ShouldHaveSingleItem();
        finding["kind"]!.GetValue<string>().ShouldBe(kind);
        finding["key"]?.GetValue<string>().ShouldBe(key);
        finding["blob"]?.GetValue<string>().ShouldBe(blob);
        var withoutDamage = kind == "blob-unreadable" ? ExitCodes.Failure : ExitCodes.Success;
        ExitCode.ShouldBe(finding["damage"]!.GetValue<bool>() ? ExitCodes.DamageFound : withoutDamage);
        return finding;
    }
}
