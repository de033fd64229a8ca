using BleepStore.Tests.Transfer.Network;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Targets;
using BleepStore.Transfer.Remote;
using Microsoft.AspNetCore.Http;

namespace BleepStore.Tests.Transfer.Backups;

/// <summary>Readers' holds in an S3 target that throttles. The delays between attempts pass in virtual time.</summary>
public sealed class ThrottledHoldTests : BackupTest
{
    private const string TargetBucket = "backups";

    private readonly FakeTimeProvider _clock = new(TimeProvider.System.GetUtcNow());

    [Fact]
    public async Task A_hold_and_the_listing_before_it_go_ahead_of_data()
    {
        await BackUpAsync();
        var priorities = new List<RequestPriority?>();
        Target.Listing = () => priorities.Add(RequestScope.Current?.Priority);
        Target.Writing = _ =>
        {
            priorities.Add(RequestScope.Current?.Priority);
            return Task.CompletedTask;
        };
        await using var hold = new ReaderHold(Target, _clock);

        await hold.AcquireAsync(Token);

        priorities.ShouldBe([RequestPriority.Control, RequestPriority.Control]);
        RequestScope.Current.ShouldBeNull();
    }

    [Theory]
    [InlineData(429, null, 4, true)]
    [InlineData(503, "SlowDown", 2, true)]
    [InlineData(503, null, 2, true)]
    [InlineData(503, "SlowDownWrite", 5, false)]
    public async Task A_hold_outlasts_throttling_but_not_a_target_that_accepts_no_writes(
        int status,
        string? code,
        int rejections,
        bool isHeld
    )
    {
        await using var proxy = await StartTargetAsync();
        await using var target = Open(proxy.Url);
        proxy.Rule = request =>
        {
            if (!HttpMethods.IsPut(request.Method))
                return null;
            if (proxy.Rejected > 0)
                _clock.Advance(Rejection.MaxRetryAfter);
            return proxy.Rejected < rejections ? new Refusal(status, code) : null;
        };
        await using var hold = new ReaderHold(target, _clock);

        await hold.AcquireAsync(Token);

        (await ListAsync("snapshots")).Exists(BackupLayout.IsHold).ShouldBe(isHeld);
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task A_hold_outlasts_the_wait_for_its_turn()
    {
        await using var proxy = await StartTargetAsync();
        await using var target = Open(proxy.Url);
        proxy.Receiving = async request =>
        {
            if (IsListing(request))
                await proxy.PauseAsync(seconds: 4);
            if (HttpMethods.IsPut(request.Method))
                _clock.Advance(Rejection.MaxRetryAfter);
        };
        await using var hold = new ReaderHold(target, _clock);

        await hold.AcquireAsync(Token);

        (await ListAsync("snapshots")).Count(BackupLayout.IsHold).ShouldBe(1);
    }

    private static bool IsListing(HttpRequest request) => request.Query.ContainsKey("list-type");

    /// <summary>Fills a bucket with two snapshots, of which only the first needs a pack.</summary>
    private async Task<ThrottlingProxy> StartTargetAsync()
    {
        await PutAsync("a");
        await BackUpAsync();
        await Server.Client.DeleteObjectAsync(Bucket, "a", Token);
        await BackUpAsync();
        await Server.Client.PutBucketAsync(TargetBucket, Token);
        await using var direct = Open(Server.Endpoint);
        foreach (var (name, content) in Target.Files)
            await direct.WriteAsync(name, content, Token);
        return await ThrottlingProxy.StartAsync(Server.Endpoint);
    }

    private async Task<List<string>> ListAsync(string folder)
    {
        await using var direct = Open(Server.Endpoint);
        return await direct.ListAsync(folder, Token).Select(file => file.Name).ToListAsync(Token);
    }

    private S3Target Open(Uri url)
    {
        var access = new S3Access(url.ToString(), Server.Region, Server.AccessKey, Server.SecretKey);
        var line = new TransferLine(TransferLimits.Command, new FastForwardTimeProvider());
        return new S3Target($"s3://{TargetBucket}", access, line);
    }
}
