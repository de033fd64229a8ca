using Amazon.S3;
using Amazon.S3.Model;
using BleepStore.Api.CommandLine;
using BleepStore.Tests.Maintenance.Integrity;
using BleepStore.Tests.Support.Servers;

namespace BleepStore.Tests.Cli;

/// <summary><c>bleepstore check</c> works with or without a server, and exits 0 only if it has covered everything.</summary>
public sealed class CheckCommandTests : IDisposable
{
    private readonly IntegrityFixture _bed = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public void Dispose() => _bed.Dispose();

    [Fact]
    public async Task A_deep_check_finds_corruption_in_the_middle_of_a_blob_offline_and_online()
    {
        var file = await _bed.ServeOneObjectAsync();
        var blob = IntegrityFixture.BlobOf(file);
        IntegrityFixture.FlipBit(file, IntegrityFixture.BlobBytes / 2);

        (await _bed.CheckAsync("check")).ShouldBeClean();
        (await _bed.CheckAsync("check", "--deep")).ShouldFind("blob-damaged", "a", blob);
        (await _bed.CheckAsync("check", "--deep", "--checksums")).ShouldFind("blob-damaged", "a", blob);

        await using var server = await _bed.StartAsync();
        (await RunAsync(server, "check")).ExitCode.ShouldBe(0);
        var (exitCode, output) = await RunAsync(server, "check", "--deep");
        exitCode.ShouldBe(ExitCodes.DamageFound, output);
        output.ShouldContain(": 1 damaged");
        (await RunAsync(server, "check", "--repair")).ExitCode.ShouldBe(ExitCodes.StoreUnavailable);
    }

    [Fact]
    public async Task A_rate_of_zero_lifts_the_limit_of_a_running_server()
    {
        await _bed.ServeOneObjectAsync();
        await using var server = await _bed.StartAsync(options => options.Set("scrub.rate", "1"));

        var checking = RunAsync(server, "check", "--deep", "--rate", "0");

        await TestTimeout.UntilAsync(() => checking.IsCompleted);
        (await checking).ExitCode.ShouldBe(0);
    }

    [Fact]
    public async Task Damage_that_both_passes_find_is_reported_once()
    {
        var file = await _bed.ServeOneObjectAsync();
        File.Delete(file);

        var outcome = await _bed.CheckAsync("check", "--deep", "--rate", "1GiB");

        outcome.ShouldFind("blob-missing", "a", IntegrityFixture.BlobOf(file));
        ((long)outcome.Summary["damaged"]!).ShouldBe(1);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_missing_root_key_fails_the_check_only_if_an_object_needs_it(bool isEncrypted)
    {
        var request = new PutObjectRequest
        {
            BucketName = IntegrityFixture.Bucket,
            Key = "a",
            ContentBody = "text",
        };
        if (isEncrypted)
            request.ServerSideEncryptionMethod = ServerSideEncryptionMethod.AES256;
        await _bed.ServeAsync(client => client.PutObjectAsync(request, Token));
        File.Delete(Path.Combine(_bed.Data, "root.key"));

        var outcome = await _bed.CheckAsync("check");

        outcome.ExitCode.ShouldBe(isEncrypted ? ExitCodes.Failure : ExitCodes.Success);
        outcome.Summary.ContainsKey("limitation").ShouldBe(isEncrypted);
    }

    [Theory]
    [InlineData("fsck", "did you mean check?")]
    [InlineData("fsck /srv/data --repair", "did you mean check?")]
    [InlineData("scrub --online", "did you mean check --deep?")]
    public async Task The_names_that_other_tools_use_fail_and_point_to_check(string line, string advice)
    {
        var words = line.Split(' ');

        var (exitCode, _, errors) = await _bed.RunAsync(words[0], words[1..]);

        exitCode.ShouldBe(ExitCodes.Usage);
        errors.ShouldContain(advice);
    }

    [Fact]
    public async Task The_options_of_a_deep_check_need_deep() =>
        (await _bed.RunAsync("check", "--checksums")).Errors.ShouldContain("require --deep");

    private async Task<(int ExitCode, string Output)> RunAsync(TestServer server, params string[] arguments)
    {
        var environment = _bed.Environment;
        environment["BLEEPSTORE__SERVER__ADMIN_PORT"] = $"{server.AdminEndpoint!.Port}";
        await using var output = new StringWriter();
        return (await CommandLineApp.RunAsync(arguments, environment, output, output), output.ToString());
    }
}
