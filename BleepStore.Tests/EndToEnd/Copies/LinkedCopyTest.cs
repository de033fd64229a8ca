using System.Collections.Immutable;
using System.Globalization;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Api.CommandLine;
using BleepStore.Maintenance.Background;
using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata;
using BleepStore.S3.Content.Reading;
using BleepStore.Storage;
using BleepStore.Storage.FileSystem;
using BleepStore.Tests.Storage;
using BleepStore.Tests.Support.Servers;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.EndToEnd.Copies;

/// <summary>A server with real files, on one disk or in a pool.</summary>
public abstract class LinkedCopyTest : IAsyncDisposable
{
    protected const string Bucket = "copies";
    protected const int PartBytes = 5 << 20;

    /// <summary>The size of an object whose shards are too large for packs.</summary>
    protected const int LargeBytes = 1_200_000;

    private readonly TemporaryDirectory _directory = new();
    private TestServer? _server;

    protected static CancellationToken Token => TestContext.Current.CancellationToken;

    protected TestServer Server => _server!;

    protected AmazonS3Client S3 => Server.Client;

    /// <summary>The file system of a pool's first disk.</summary>
    private protected FaultyFileSystem FirstDisk { get; } = new(new PhysicalFileSystem(), new RecordingFatalErrors());

    public async ValueTask DisposeAsync()
    {
        await (_server?.DisposeAsync() ?? ValueTask.CompletedTask);
        _directory.Dispose();
        GC.SuppressFinalize(this);
    }

    protected string PathOf(string name) => _directory.Join(name);

    /// <summary>Starts a server with a bucket. Several disks are named 1, 2 and so on, and use the code 2+1.</summary>
    protected async Task StartAsync(int disks)
    {
        TestLinks.RequireHardLinks();
        _server = await TestServer.StartAsync(options =>
        {
            options.DataDirectory = PathOf("data");
            if (disks > 1)
            {
                options.Set(
                    "storage.disks",
                    string.Join(
                        ',',
                        Enumerable
                            .Range(1, disks)
                            .Select(number => PathOf(number.ToString(CultureInfo.InvariantCulture)))
                    )
                );
                options.Set("storage.code", "2+1");
            }

            options.ConfigureDisks = settings =>
                settings with
                {
                    ProbeInterval = TimeSpan.FromMilliseconds(50),
                    StallProbes = 5_000,
                    FileSystemOf = path => path == PathOf("1") ? FirstDisk : settings.FileSystemOf(path),
                };
        });
        await S3.PutBucketAsync(Bucket, Token);
    }

    protected async Task PutAsync(string key, byte[] bytes)
    {
        await using var body = new MemoryStream(bytes);
        await S3.PutObjectAsync(
            new PutObjectRequest
            {
                BucketName = Bucket,
                Key = key,
                InputStream = body,
            },
            Token
        );
    }

    /// <summary>Uploads parts of the minimum size, and returns the ETag.</summary>
    protected async Task<string> PutInPartsAsync(string key, byte[] bytes)
    {
        var (id, parts) = ((await S3.InitiateMultipartUploadAsync(Bucket, key, Token)).UploadId, new List<PartETag>());
        foreach (var (index, part) in bytes.Chunk(PartBytes).Index())
        {
            await using var body = new MemoryStream(part);
            var request = new UploadPartRequest
            {
                BucketName = Bucket,
                Key = key,
                UploadId = id,
                PartNumber = index + 1,
                InputStream = body,
            };
            parts.Add(new PartETag(index + 1, (await S3.UploadPartAsync(request, Token)).ETag));
        }

        return await CompleteAsync(key, id, parts);
    }

    private protected async Task<string> CompleteAsync(string key, string uploadId, List<PartETag> parts) =>
        (
            await S3.CompleteMultipartUploadAsync(
                new CompleteMultipartUploadRequest
                {
                    BucketName = Bucket,
                    Key = key,
                    UploadId = uploadId,
                    PartETags = parts,
                },
                Token
            )
        ).ETag;

    protected Task<CopyObjectResponse> CopyAsync(string source, string key, Action<CopyObjectRequest>? configure = null)
    {
        var request = new CopyObjectRequest
        {
            SourceBucket = Bucket,
            SourceKey = source,
            DestinationBucket = Bucket,
            DestinationKey = key,
        };
        configure?.Invoke(request);
        return S3.CopyObjectAsync(request, Token);
    }

    protected async Task<byte[]> GetAsync(string key)
    {
        using var response = await S3.GetObjectAsync(Bucket, key, Token);
        await using var body = new MemoryStream();
        await response.ResponseStream.CopyToAsync(body, Token);
        return body.ToArray();
    }

    protected async Task ShouldReadAsync(string key, byte[] expected) =>
        (await GetAsync(key)).AsSpan().SequenceEqual(expected).ShouldBeTrue(key);

    /// <summary>Lists the blobs of a key's current version, in order.</summary>
    private protected async Task<List<BlobId>> BlobsOfAsync(string key)
    {
        var metadata = Server.Services.GetRequiredService<IMetadataStore>();
        var bucket = (await metadata.FindBucketAsync(Bucket, Token)).ShouldNotBeNull();
        var record = (await metadata.FindObjectAsync(bucket.BucketId, key, Token)).ShouldNotBeNull();
        return await Server
            .Services.GetRequiredService<ObjectReader>()
            .SegmentsAsync(record, 0, record.Size, Token)
            .Select(slice => new BlobId(slice.Segment.BlobId))
            .ToListAsync(Token);
    }

    /// <summary>Lists the files of all blobs and shards that are not in packs.</summary>
    private protected List<string> ListFiles() =>
        [
            .. Directory
                .GetDirectories(_directory.Path)
                .Append(PathOf("data/objects"))
                .Where(Directory.Exists)
                .SelectMany(Directory.GetDirectories)
                .Where(path => Path.GetFileName(path).Length == 2)
                .SelectMany(Directory.GetFiles)
                .Order(StringComparer.Ordinal),
        ];

    /// <summary>Returns the space that <see cref="ListFiles"/> take up.</summary>
    protected long MeasureFiles() =>
        ListFiles()
            .Select(FirstDisk.Identify)
            .OfType<FileIdentity>()
            .DistinctBy(file => file.Inode)
            .Sum(file => file.Length);

    /// <summary>Overwrites the first bytes of a file in place.</summary>
    protected static async Task CorruptAsync(string path)
    {
        using var file = File.OpenHandle(path, FileMode.Open, FileAccess.Write, FileShare.ReadWrite);
        await RandomAccess.WriteAsync(file, "damage"u8.ToArray(), 0, Token);
    }

    protected Task CollectUntilAsync(Func<bool> condition) =>
        TestTimeout.UntilAsync(async () =>
        {
            await Server.Services.GetRequiredService<GarbageCollector>().CollectBatchAsync(Token);
            return condition();
        });

    protected Task RunAsync(params string[] arguments) =>
        RunCommandAsync([.. arguments, "--url", Server.AdminEndpoint!.ToString()]);

    /// <summary>Backs up the store, deletes it, and restores and starts it. The store must have one disk.</summary>
    protected async Task RestoreFromBackupAsync()
    {
        await Server.DisposeAsync();
        _server = null;
        await RunCommandAsync("backup", PathOf("backup"), "--with-root-key", "--data", PathOf("data"));
        Directory.Delete(PathOf("data"), recursive: true);
        await RunCommandAsync("restore", PathOf("backup"), "--data", PathOf("data"));
        _server = await TestServer.StartAsync(options => options.DataDirectory = PathOf("data"));
    }

    protected async Task ShouldBeIntactAsync()
    {
        (await FsckAsync()).ShouldBeEmpty();
        (await ScrubAsync()).ShouldBeEmpty();
    }

    private protected Task<ImmutableArray<Finding>> FsckAsync() => FindAsync(checks => checks.TryStartFsck());

    private protected Task<ImmutableArray<Finding>> ScrubAsync() =>
        FindAsync(checks => checks.TryStartScrub(bytesPerSecond: 0, withChecksums: true, fromStart: true));

    private static async Task RunCommandAsync(params string[] arguments)
    {
        await using var output = new StringWriter();
        var variables = new Dictionary<string, string> { ["BLEEPSTORE__STORAGE__MIN_FREE"] = "0" };
        if (!arguments.Contains("--url"))
        {
            variables["BLEEPSTORE__SERVER__ADMIN_PORT"] = "off";
        }

        (await CommandLineApp.RunAsync(arguments, variables, output, output)).ShouldBe(
            ExitCodes.Success,
            output.ToString()
        );
    }

    private async Task<ImmutableArray<Finding>> FindAsync(Func<IntegrityChecks, CheckRun?> start)
    {
        var checks = Server.Services.GetRequiredService<IntegrityChecks>();
        var run = start(checks).ShouldNotBeNull();
        await Task.WhenAll(checks.Fsck.Completion, checks.Scrub.Completion);
        run.State.ShouldBe(CheckState.Done, run.Failure);
        return run.Findings();
    }
}
