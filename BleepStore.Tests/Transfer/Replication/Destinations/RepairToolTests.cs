using System.Globalization;
using BleepStore.S3.Accounts;
using BleepStore.Tests.Faults.Replication;

namespace BleepStore.Tests.Transfer.Replication.Destinations;

/// <summary><c>verify</c>, <c>resync</c> and <c>skip</c>, with the replication worker and a remote destination.</summary>
public sealed class RepairToolTests(SitesFixture sites) : IClassFixture<SitesFixture>, IAsyncDisposable
{
    private readonly FaultyLink _proxy = new(sites.Away.Endpoint.Port, seed: 1, new RunTrace());

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public ValueTask DisposeAsync() => _proxy.DisposeAsync();

    [Theory]
    [InlineData(RemoteTarget.S3Protocol)]
    [InlineData(RemoteTarget.BleepStoreProtocol)]
    public async Task Verify_retries_failed_requests_and_continues_past_a_bad_key(string protocol)
    {
        var (link, requests) = (await LinkAsync(protocol), 0);
        await Task.WhenAll(
            Enumerable
                .Range(0, 20)
                .Select(number => link.PutAsync(number.ToString("'k'00", CultureInfo.InvariantCulture), "1"))
        );
        await link.WaitAsync();
        await DestroyAsync(link, "k19");
        _proxy.Answer = request =>
            request.Line.Contains("k03", StringComparison.Ordinal) ? LinkAnswer.Error(403, "AccessDenied")
            : Interlocked.Increment(ref requests) % 9 == 0 ? LinkAnswer.Error(503, "SlowDown")
            : null;

        var report = await link.RunAsync(1, "verify", "--read-data");

        report.ShouldMatch(@"(?s)unreadable: k03 .*missing: k19 .* 2 differ");
        report.ShouldNotContain("incomplete");
    }

    [Theory]
    [Part(Parts.Slow)]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Resync_refills_an_emptied_bucket_whatever_state_each_key_is_in(bool isVersioned)
    {
        var link = await LinkAsync(RemoteTarget.S3Protocol, isVersioned);
        foreach (var key in new[] { "deleted", "rewritten" })
        {
            await link.PutAsync(key, "1");
            await link.MarkAsync(key);
            await link.PutAsync(key, "2");
        }

        await link.MarkAsync("deleted");
        await link.WaitAsync();
        var before = (await link.ListAsync()).Count;
        await DestroyAsync(link, "deleted");
        await DestroyAsync(link, "rewritten");

        await link.RunAsync(0, "resync");
        await link.WaitAsync();

        ((await link.ListAsync()).Count, await link.ReadAsync("deleted"), await link.ReadAsync("rewritten")).ShouldBe(
            (before, null, "2")
        );
        await link.RunAsync(0, "verify");
    }

    [Theory]
    [InlineData(RemoteTarget.BleepStoreProtocol, 0)]
    [InlineData(RemoteTarget.S3Protocol, 1)]
    public async Task Resync_of_an_older_version_never_changes_the_current_object(string protocol, int exitCode)
    {
        var link = await LinkAsync(protocol);
        await link.PutAsync("k", "old");
        await link.PutAsync("k", "new");
        await link.WaitAsync();
        await link.Remote.DeleteObjectAsync(link.Copy, "k", (await link.ListAsync())[^1].VersionId, Token);

        (await link.RunAsync(exitCode, "resync")).ShouldContain(exitCode == 0 ? "1 queued" : "cannot insert it below");
        await link.WaitAsync();

        ((await link.ListAsync()).Count, await link.ReadAsync("k")).ShouldBe((2 - exitCode, "new"));
        await link.RunAsync(exitCode, "verify");
    }

    [Fact]
    public async Task Verify_finds_the_copies_that_a_listing_omits()
    {
        var link = await LinkAsync(RemoteTarget.S3Protocol);
        foreach (var key in new[] { "kept", "kept", "deleted", "lost" })
        {
            await link.PutAsync(key, "1");
        }

        await link.MarkAsync("deleted");
        await link.WaitAsync();
        await DestroyAsync(link, "lost");
        _proxy.Answer = request =>
            request.Line.Contains("versions=", StringComparison.Ordinal)
                ? new LinkAnswer(200, "<ListVersionsResult/>")
                : null;

        (await link.RunAsync(1, "verify", "--read-data")).ShouldMatch("(?s)missing: lost .* 1 differ");
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task Resync_replaces_a_withdrawn_copy_but_never_hides_another_writers_object()
    {
        var link = await LinkAsync(RemoteTarget.S3Protocol);
        await link.PutAsync("withdrawn", "good");
        var tagged = await link.PutAsync("overwritten", "ours");
        await link.PutAsync("replaced", "ours");
        await link.PutAsync("deleted", "ours");
        await link.MarkAsync("deleted");
        await link.WaitAsync();
        await DestroyAsync(link, "replaced");
        string[] keys = ["deleted", "overwritten", "replaced"];
        await Task.WhenAll(
            keys.Select(key =>
                link.Remote.PutObjectAsync(
                    new()
                    {
                        BucketName = link.Copy,
                        Key = key,
                        ContentBody = "theirs",
                    },
                    Token
                )
            )
        );
        var copy = new Amazon.S3.Model.PutObjectRequest
        {
            BucketName = link.Copy,
            Key = "withdrawn",
            ContentBody = "bad",
        };
        copy.Metadata["bleepstore-source"] = FormattableString.Invariant($"{long.MaxValue} gone");
        await link.Remote.PutObjectAsync(copy, Token);
        await link.TagAsync("overwritten", tagged, "changed");
        await link.WaitAsync();

        (await link.RunAsync(1, "resync")).ShouldContain("4 differ, 1 queued");
        await link.WaitAsync();

        (await link.ReadAsync("withdrawn")).ShouldBe("good");
        (await Task.WhenAll(keys.Select(key => link.ReadAsync(key)))).ShouldAllBe(body => body == "theirs");
        (await link.RunAsync(1, "verify")).ShouldContain("3 differ");
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task Skipping_a_failing_version_frees_its_key_and_resync_sends_it_later()
    {
        var link = await LinkAsync(RemoteTarget.BleepStoreProtocol);
        _proxy.Answer = request => request.Length > 5000 ? LinkAnswer.Error(403, "QuotaExceeded") : null;
        var (large, small) = (
            await link.PutAsync("a b&c", new string('x', 5000)),
            await link.PutAsync("a b&c", "small")
        );
        await TestTimeout.UntilAsync(async () =>
            (await link.RunAsync(0, "failures")).Contains(large, StringComparison.Ordinal)
        );

        (await link.RunAsync(1, "skip", "a b&c", small)).ShouldContain("no failed change");
        (await link.RunAsync(0, "skip", "a b&c", large)).ShouldContain("QuotaExceeded");

        (await link.WaitAsync()).ShouldContain("An operator skipped the version.");
        (await link.ReadAsync("a b&c")).ShouldBe("small");
        await TestTimeout.UntilAsync(() =>
            sites.Home.Log.Lines.Any(line =>
                line.Contains("api=admin", StringComparison.Ordinal) && line.Contains(large, StringComparison.Ordinal)
            )
        );
        (await link.RunAsync(1, "verify")).ShouldContain("not_replicable: a b&c");
        _proxy.Answer = null;
        await link.RunAsync(0, "resync");
        await link.WaitAsync();
        await link.RunAsync(0, "verify");
    }

    private static async Task DestroyAsync(ReplicaLink link, string key)
    {
        foreach (var version in (await link.ListAsync()).Where(version => version.Key == key))
        {
            await link.Remote.DeleteObjectAsync(link.Copy, key, version.VersionId, Token);
        }
    }

    private async Task<ReplicaLink> LinkAsync(string protocol, bool isVersioned = true)
    {
        var link = await sites.LinkAsync(
            change: target => target with { Protocol = protocol, AllowUnversioned = true },
            url: _proxy.Endpoint,
            isVersioned: isVersioned
        );
        await link.PutRuleAsync();
        return link;
    }
}
