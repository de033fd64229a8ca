using Amazon.S3.Model;
using BleepStore.Api.CommandLine;
using BleepStore.Tests.Transfer.Import;
using Microsoft.AspNetCore.Http;

namespace BleepStore.Tests.Transfer.Network;

/// <summary>Imports whose source rejects downloads for longer than the outage limit. Each rejection takes four virtual minutes.</summary>
[Part(Parts.Slow)]
public sealed class ImportThrottlingTests(ImportFixture fixture) : IClassFixture<ImportFixture>
{
    private static int s_buckets;

    private readonly string _bucket = $"throttled-{Interlocked.Increment(ref s_buckets)}";
    private readonly FastForwardTimeProvider _time = new();
    private int _rejected;

    [Theory]
    [InlineData(1, false)]
    [InlineData(4, false)]
    [InlineData(1, true)]
    public async Task A_source_that_only_throttles_ends_the_command_without_trying_every_key(
        int parallel,
        bool verifies
    )
    {
        const int Keys = 20;
        await FillAsync(Keys);
        if (verifies)
            await fixture.RunAsync(0, _bucket);
        string[] options = verifies ? ["--verify"] : [];

        var output = await RunAsync(new Refusal(429), _ => true, ["--parallel", $"{parallel}", .. options]);

        _rejected.ShouldBeLessThan(Keys, output);
        output.ShouldContain("incomplete: stopped because a server keeps throttling: The source returned HTTP 429.");
        output.ShouldContain(verifies ? "were not compared" : "were not copied");
        await fixture.RunAsync(0, _bucket);
        await fixture.ShouldBeEqualAsync(_bucket);
    }

    [Theory]
    [InlineData(429, null, 1)]
    [InlineData(503, null, 1)]
    [InlineData(503, "SlowDownRead", 4)]
    public async Task Objects_that_always_fail_do_not_stop_the_others(int status, string? code, int badKeys)
    {
        var keys = await FillAsync(badKeys + 2);

        var output = await RunAsync(new Refusal(status, code), keys[..badKeys].Contains, ["--parallel", "1"]);

        output.ShouldContain($"0 already present, {badKeys} failed");
        (await ImportFixture.ListAsync(fixture.Target.Client, _bucket)).ShouldBe(keys[badKeys..]);
    }

    [Fact]
    public async Task The_versions_of_one_failing_object_do_not_stop_the_others()
    {
        var keys = await FillAsync(2, isVersioned: true);
        for (var version = 0; version < 4; version++)
            await ImportFixture.PutAsync(fixture.Source.Client, _bucket, keys[0], "newer");

        var output = await RunAsync(new Refusal(503), key => key == keys[0], ["--parallel", "1"]);

        output.ShouldContain("0 already present, 5 failed");
        (await ImportFixture.ListAsync(fixture.Target.Client, _bucket)).ShouldBe([keys[1]]);
    }

    private async Task<List<string>> FillAsync(int count, bool isVersioned = false)
    {
        var request = new PutBucketRequest { BucketName = _bucket, ObjectLockEnabledForBucket = isVersioned };
        await fixture.Source.Client.PutBucketAsync(request, TestContext.Current.CancellationToken);
        var keys = Enumerable.Range(10, count).Select(number => $"key{number}").ToList();
        foreach (var key in keys)
            await ImportFixture.PutAsync(fixture.Source.Client, _bucket, key, "data");
        return keys;
    }

    /// <summary>Runs a command that must exit 1, and returns its output.</summary>
    private async Task<string> RunAsync(Refusal refusal, Func<string, bool> isRejected, string[] options)
    {
        await using var proxy = await ThrottlingProxy.StartAsync(fixture.Source.Endpoint);
        proxy.Rule = request =>
        {
            if (FindDownloadedKey(request) is not { } key || !isRejected(key))
                return null;
            _time.Delays.Enqueue(TimeSpan.FromMinutes(4));
            return refusal;
        };
        await using var output = new StringWriter();
        string[] servers = ["--endpoint-url", proxy.Url.ToString(), "--url", fixture.Target.Endpoint.ToString()];
        string[] arguments = ["import", $"s3://{_bucket}", .. options, .. servers];
        var source = fixture.Source;
        var environment = ImportFixture.CreateEnvironment(source.AccessKey, source.SecretKey, fixture.Target);

        var exitCode = await CommandLineApp.RunAsync(arguments, environment, output, output, time: _time);

        exitCode.ShouldBe(1, output.ToString());
        _rejected = proxy.Rejected;
        return output.ToString();
    }

    private static string? FindDownloadedKey(HttpRequest request) =>
        request.Query.Keys.All(name => name == "versionId") && request.Path.Value?.Split('/') is [_, _, var key]
            ? key
            : null;
}
