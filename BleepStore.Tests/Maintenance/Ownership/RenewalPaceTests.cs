using BleepStore.Maintenance.Ownership;
using BleepStore.Metadata.Memory;
using BleepStore.S3.Pipeline;
using BleepStore.Storage;
using Microsoft.Extensions.Logging.Abstractions;

namespace BleepStore.Tests.Maintenance.Ownership;

/// <summary>When a single node writes and reads its owner file, on a fake clock.</summary>
public sealed class RenewalPaceTests : IAsyncLifetime
{
    private readonly FakeTimeProvider _time = new();
    private readonly MemoryMetadataStore _metadata = new();
    private readonly BlobIdSource _ids = new(0, 1);
    private readonly CountingOwnerFile _file = new();
    private readonly JobRunner _jobs;
    private readonly StorageOwnership _ownership;
    private readonly OwnershipRenewal _renewal;

    public RenewalPaceTests()
    {
        // The runner's clock stands still, so the job runs only when the test asks for a pass.
        _jobs = new JobRunner(new FakeTimeProvider());
        var settings = new OwnershipSettings(new DatabaseIdentity(Id: null, Path: null), "objects");
        _ownership = new StorageOwnership(_metadata, _file, settings, _time);
        _renewal = new OwnershipRenewal(_ownership, _ids, _jobs, _time, NullLogger<OwnershipRenewal>.Instance);
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        await _ownership.InitializeAsync(isNewStorage: true, Token);
        await _renewal.StartAsync(Token);
        await _jobs.RunJobAsync("ownership_renewal");
    }

    public async ValueTask DisposeAsync()
    {
        await _renewal.StopAsync(CancellationToken.None);
        _renewal.Dispose();
        await _metadata.DisposeAsync();
    }

    [Fact]
    public async Task The_token_changes_at_the_first_write_every_30_seconds_and_after_the_last_write()
    {
        await PassAsync(seconds: 1, writes: true);
        _file.Writes.ShouldBe(1);

        await PassAsync(seconds: 29, writes: true);
        _file.Writes.ShouldBe(1);

        await PassAsync(seconds: 3, writes: true);
        _file.Writes.ShouldBe(2);

        await PassAsync(seconds: 5, writes: false);
        _file.Writes.ShouldBe(3);
    }

    [Fact]
    public async Task A_deletion_does_not_wait_for_the_interval()
    {
        await PassAsync(seconds: 3, writes: true);

        await _renewal.RenewBeforeDeletionAsync(Token);

        _file.Writes.ShouldBe(2);
    }

    [Fact]
    public async Task An_idle_server_leaves_the_owner_file_alone_but_reads_it_before_a_deletion()
    {
        await PassAsync(seconds: 1, writes: true);
        var reads = _file.Reads;

        await PassAsync(seconds: 60, writes: false);
        (await _ownership.ReviewAsync(Token)).ShouldBeTrue();

        (_file.Reads, _file.Writes).ShouldBe((reads, 1));
        _file.Content = null;
        (await _ownership.VerifyAsync(Token)).ShouldBeFalse();
    }

    [Theory]
    [InlineData("POST", "AssumeRole", 0)]
    [InlineData("POST", "GetCallerIdentity", 0)]
    [InlineData("POST", "ListUsers", 0)]
    [InlineData("POST", "CreateUser", 1)]
    [InlineData("POST", "DeleteObjects", 1)]
    [InlineData("PUT", "PutObject", 1)]
    public async Task Queries_and_sign_ins_do_not_count_as_writes(string method, string operation, int renewals)
    {
        var summary = new RequestSummary
        {
            RequestId = "id",
            Method = method,
            Operation = operation,
            PathTemplate = "/",
            Bucket = null,
            Key = null,
            Status = 200,
            ErrorCode = null,
            BytesReceived = 0,
            BytesSent = 0,
            Duration = TimeSpan.Zero,
            AccessKey = null,
            RemoteAddress = null,
            UserAgent = null,
        };

        _renewal.Completed(in summary);
        await PassAsync(seconds: 10, writes: false);

        _file.Writes.ShouldBe(renewals);
    }

    private async Task PassAsync(int seconds, bool writes)
    {
        for (var second = 0; second < seconds; second++)
        {
            if (writes)
            {
                _ids.Next();
            }

            _time.Advance(TimeSpan.FromSeconds(1));
            await _jobs.RunJobAsync("ownership_renewal");
        }
    }

    private sealed class CountingOwnerFile : IOwnerFile
    {
        public byte[]? Content { get; set; }

        public int Reads { get; private set; }

        public int Writes { get; private set; }

        public ValueTask<byte[]?> ReadAsync(CancellationToken cancellationToken)
        {
            Reads++;
            return ValueTask.FromResult(Content);
        }

        public ValueTask WriteAsync(byte[] content, CancellationToken cancellationToken)
        {
            Writes++;
            Content = content;
            return ValueTask.CompletedTask;
        }
    }
}
