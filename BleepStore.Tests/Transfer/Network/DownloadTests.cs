using System.IO.Pipelines;
using System.Net;
using Amazon.S3.Model;
using BleepStore.Api.CommandLine;
using BleepStore.Tests.Transfer.Import;
using BleepStore.Transfer.Remote;

namespace BleepStore.Tests.Transfer.Network;

/// <summary>Downloads that continue after a failure. Delays pass in virtual time.</summary>
public sealed class DownloadTests(ImportFixture fixture) : IClassFixture<ImportFixture>
{
    private readonly FastForwardTimeProvider _time = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("v1", 2)]
    [InlineData("v1", 0)]
    [InlineData("v1", 3)]
    [InlineData("v2", 2)]
    public async Task A_download_continues_only_in_the_same_version_and_without_a_gap(string version, int start)
    {
        byte[] data = [1, 2, 3, 4];
        var pipe = new Pipe();
        await pipe.Writer.WriteAsync(data.AsMemory(0, 2), Token);
        var first = new DownloadBody(pipe.Reader.AsStream(), Start: 0, "v1");
        var rest = new DownloadBody(new MemoryStream(data[start..]), start, version);
        await using var download = new ResumableDownload(
            new TransferLine(TransferLimits.Command, _time),
            first,
            (_, _) => Task.FromResult(rest)
        );
        var read = new byte[2];
        await download.ReadExactlyAsync(read, Token);
        await pipe.Writer.CompleteAsync(new IOException("Connection reset."));

        var reading = download.ReadExactlyAsync(read, Token).AsTask();

        if (version == "v1" && start <= 2)
        {
            await reading;
            read.ShouldBe(data[2..]);
        }
        else
        {
            await Should.ThrowAsync<InvalidDataException>(reading);
        }
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_download_without_a_version_continues_only_after_the_same_bytes(bool isSame)
    {
        byte[] again = isSame ? [1, 2, 3, 4] : [1, 9, 3, 4];
        var pipe = new Pipe();
        await pipe.Writer.WriteAsync(new byte[] { 1, 2 }, Token);
        await using var download = new ResumableDownload(
            new TransferLine(TransferLimits.Command, _time),
            new DownloadBody(pipe.Reader.AsStream(), Start: 0, Version: null),
            (from, _) => Task.FromResult(new DownloadBody(new MemoryStream(again[(int)from..]), from, Version: null))
        );
        var read = new byte[2];
        await download.ReadExactlyAsync(read, Token);
        await pipe.Writer.CompleteAsync(new IOException("Connection reset."));

        var reading = download.ReadExactlyAsync(read, Token).AsTask();

        if (isSame)
        {
            await reading;
            read.ShouldBe(again[2..]);
        }
        else
        {
            await Should.ThrowAsync<InvalidDataException>(reading);
        }
    }

    [Theory]
    [InlineData(502, true)]
    [InlineData(522, true)]
    [InlineData(500, false)]
    [InlineData(403, false)]
    public void Errors_of_proxies_are_outages(int status, bool isOutage)
    {
        var fault = RemoteFailures.Classify(new S3CallException("The source", (HttpStatusCode)status, "", ""));

        (fault == TransferFault.Unavailable).ShouldBe(isOutage);
    }

    [Fact]
    public async Task One_bad_object_is_not_an_outage()
    {
        var policy = new TransferPolicy(TransferLimits.Command, _time);
        var retry = policy.Begin();
        do
        {
            policy.OnResponse();
        } while (await retry.WaitAsync(TransferFault.Unavailable, new IOException(), Token));

        retry.Failures.ShouldBe(12);
        policy.HasGivenUp.ShouldBeFalse();
    }

    [Fact]
    [Part(Parts.Slow)]
    public async Task An_import_keeps_to_its_rate_and_resumes_a_part_after_five_minutes()
    {
        var source = fixture.Source;
        await source.Client.PutBucketAsync("parts", Token);
        await ImportFixture.PutPartsAsync(
            source.Client,
            new InitiateMultipartUploadRequest { BucketName = "parts", Key = "k" }
        );
        await using var line = new UnreliableLine(source.Endpoint);
        line.After(4 << 20, () => line.CutFor(TimeSpan.FromMinutes(5), _time));
        await using var output = new StringWriter();
        string[] arguments =
        [
            "import",
            "s3://parts",
            "--rate",
            "1MiB",
            "--endpoint-url",
            line.Url.ToString(),
            "--url",
            fixture.Target.Endpoint.ToString(),
        ];
        var environment = ImportFixture.CreateEnvironment(source.AccessKey, source.SecretKey, fixture.Target);

        var exitCode = await CommandLineApp.RunAsync(arguments, environment, output, output, time: _time);

        exitCode.ShouldBe(0, output.ToString());
        output.ToString().ShouldContain("waiting for the source");
        line.Down.ShouldBeLessThan(6 << 20);
        _time.Delays.Select(delay => delay.TotalSeconds).Where(delay => delay < 0.09).Sum().ShouldBeInRange(4, 6);
        await fixture.ShouldBeEqualAsync("parts");
    }
}
