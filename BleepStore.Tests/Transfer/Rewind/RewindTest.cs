using System.Globalization;
using System.Security.Cryptography;
using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Api.CommandLine;
using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata;
using BleepStore.Provisioning.Store;
using BleepStore.Storage;
using BleepStore.Tests.Support.Servers;
using BleepStore.Transfer.Rewind;
using Microsoft.Extensions.DependencyInjection;

namespace BleepStore.Tests.Transfer.Rewind;

/// <summary>A server with a versioned bucket, whose storage the test can block.</summary>
public abstract class RewindTest : IAsyncDisposable
{
    protected const string Bucket = "photos";

    /// <summary>A size that is too large to be stored inline.</summary>
    protected const int BlobBytes = 20_000;

    private readonly ShiftedClock _clock = new();
    private TestServer? _server;

    protected static CancellationToken Token => TestContext.Current.CancellationToken;

    protected TestServer Server => _server!;

    protected AmazonS3Client S3 => Server.Client;

    private protected IMetadataStore Store => Server.Services.GetRequiredService<IMetadataStore>();

    private protected GatedStorage Storage => (GatedStorage)Server.Services.GetRequiredService<IObjectStorage>();

    /// <summary>The server's time. Every earlier write is older, and every later write is newer.</summary>
    protected string Now => RewindSettings.Format(_clock.GetUtcNow());

    public async ValueTask DisposeAsync()
    {
        await (_server?.DisposeAsync() ?? ValueTask.CompletedTask);
        GC.SuppressFinalize(this);
    }

    protected void Advance(TimeSpan span) => _clock.Advance(span);

    protected async Task StartAsync(Action<TestServerOptions>? configure = null, bool hasLock = false)
    {
        _server = await TestServer.StartAsync(options =>
        {
            options.Time = _clock;
            options.ConfigureServices = services =>
                services.AddSingleton<IObjectStorage>(provider => new GatedStorage(
                    provider.GetRequiredService<OpenedStore>().Storage
                ));
            configure?.Invoke(options);
        });
        await S3.PutBucketAsync(
            new PutBucketRequest { BucketName = Bucket, ObjectLockEnabledForBucket = hasLock },
            Token
        );
        await SetVersioningAsync(VersionStatus.Enabled);
    }

    protected Task SetVersioningAsync(VersionStatus status) =>
        S3.PutBucketVersioningAsync(
            new PutBucketVersioningRequest
            {
                BucketName = Bucket,
                VersioningConfig = new() { Status = status },
            },
            Token
        );

    protected async Task<string> PutAsync(
        string key,
        int seed = 1,
        int length = 10,
        Action<PutObjectRequest>? configure = null
    )
    {
        using var body = new MemoryStream(SeededBytes.Create(length, seed));
        var request = new PutObjectRequest
        {
            BucketName = Bucket,
            Key = key,
            InputStream = body,
        };
        configure?.Invoke(request);
        return (await S3.PutObjectAsync(request, Token)).VersionId;
    }

    protected Task DeleteAsync(string key) => S3.DeleteObjectAsync(Bucket, key, Token);

    private protected async Task<List<S3ObjectVersion>> ListVersionsAsync() =>
        (await S3.ListVersionsAsync(Bucket, Token)).Versions ?? [];

    /// <summary>Describes each current object as a client sees it, without its version ID and time.</summary>
    protected async Task<SortedDictionary<string, string>> DescribeAsync()
    {
        var state = new SortedDictionary<string, string>(StringComparer.Ordinal);
        foreach (
            var listed in (
                await S3.ListObjectsV2Async(new ListObjectsV2Request { BucketName = Bucket }, Token)
            ).S3Objects
                ?? []
        )
        {
            using var found = await S3.GetObjectAsync(
                new GetObjectRequest
                {
                    BucketName = Bucket,
                    Key = listed.Key,
                    ChecksumMode = ChecksumMode.ENABLED,
                },
                Token
            );
            var tags =
                found.TagCount > 0
                    ? (await S3.GetObjectTaggingAsync(new() { BucketName = Bucket, Key = listed.Key }, Token)).Tagging
                    : [];
            state[listed.Key] = string.Join(
                ' ',
                Convert.ToHexString(await SHA256.HashDataAsync(found.ResponseStream, Token)),
                found.ETag,
                found.ChecksumCRC32,
                found.Headers.ContentType,
                found.Metadata["note"],
                found.ServerSideEncryptionMethod,
                found.ServerSideEncryptionKeyManagementServiceKeyId,
                string.Join('&', tags.Select(tag => $"{tag.Key}={tag.Value}"))
            );
        }

        return state;
    }

    protected Task<string> RewindAsync(int exitCode, string to, params string[] options) =>
        RunAsync(exitCode, ["rewind", Bucket, "--to", to, .. options], Token);

    /// <summary>Runs a <c>bucket</c> command and returns its output.</summary>
    protected async Task<string> RunAsync(int exitCode, string[] arguments, CancellationToken stop)
    {
        var environment = new Dictionary<string, string>(StringComparer.Ordinal)
        {
            // Without ICU, Windows knows only its own names of time zones.
            ["TZ"] = OperatingSystem.IsWindows() ? "W. Europe Standard Time" : "Europe/Berlin",
            ["BLEEPSTORE__SERVER__PORT"] = Server.Endpoint.Port.ToString(CultureInfo.InvariantCulture),
            ["BLEEPSTORE__SERVER__ADMIN_PORT"] = Server.AdminEndpoint!.Port.ToString(CultureInfo.InvariantCulture),
        };
        await using var output = new StringWriter();
        (
            await CommandLineApp.RunUntilStoppedAsync(
                ["bucket", .. arguments],
                environment,
                output,
                output,
                readAnswer: null,
                stop
            )
        ).ShouldBe(exitCode, output.ToString());
        return output.ToString();
    }

    protected async Task ShouldBeConsistentAsync()
    {
        var checks = Server.Services.GetRequiredService<IntegrityChecks>();
        var fsck = checks.TryStartFsck()!;
        await checks.Fsck.Completion;
        fsck.State.ShouldBe(CheckState.Done);
        fsck.Findings().ShouldBeEmpty();
    }

    // Strictly increasing, and close enough to the real time for request signatures.
    private sealed class ShiftedClock : TimeProvider
    {
        private readonly Lock _lock = new();
        private TimeSpan _shift;
        private long _last;

        public void Advance(TimeSpan span)
        {
            lock (_lock)
            {
                _shift += span;
            }
        }

        public override DateTimeOffset GetUtcNow()
        {
            lock (_lock)
            {
                _last = Math.Max(_last + 1, (System.GetUtcNow() + _shift).UtcTicks);
                return new DateTimeOffset(_last, TimeSpan.Zero);
            }
        }
    }
}
