using System.CommandLine;
using System.Globalization;
using Amazon.Runtime;
using Amazon.S3;
using BleepStore.Api.Maintenance.Backups.Targets;
using BleepStore.Api.Maintenance.Moving;
using BleepStore.Api.Server.Configuration;
using BleepStore.Api.Server.Hosting;

namespace BleepStore.Api.Server.CommandLine;

/// <summary>The command <c>import s3://BUCKET</c>: copies a bucket of another S3 server into the one that runs by the configuration.</summary>
internal sealed class ImportCommand(CommandBuilder cli)
{
    private const string Scheme = "s3://";
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(2);

    private readonly Argument<string> _source = new("SOURCE") { Description = "s3://BUCKET or s3://BUCKET/PREFIX" };
    private readonly Option<string?> _to = new("--to") { Description = "Name of the bucket here (default: the same)", HelpName = "BUCKET" };
    private readonly Option<string?> _endpoint = new("--endpoint-url") { Description = "URL of the other server (default: as the AWS CLI finds it)", HelpName = "URL" };
    private readonly Option<string?> _region = new("--region") { Description = "Its region", HelpName = "REGION" };
    private readonly Option<string?> _url = OwnServer.CreateUrlOption();

    public Command Create() => cli.CreateConfigured(
        "import",
        "Copy a bucket from another S3 server, including versions, metadata, tags, locks and timestamps. Run it again to resume.",
        [_source, _to, _endpoint, _region, _url],
        RunAsync);

    private async Task<int> RunAsync(ParseResult parsed, BleepStoreOptions options, CancellationToken cancellationToken)
    {
        var source = parsed.GetValue(_source)!;
        var name = source.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase) ? source[Scheme.Length..].Split('/', 2) : [""];
        if (name[0].Length == 0)
        {
            throw new ConfigurationException($"{source}: a bucket is expected, such as s3://photos.");
        }

        using var signals = new StopSignals(cancellationToken);
        var server = OwnServer.FindS3(options.Server, parsed.GetValue(_url));
        using var there = Connect(parsed);
        using var handler = OwnServer.CreateHandler(options.Server);
        using var here = BucketCommands.Connect(options, server, handler);
        var progress = new ImportProgress();
        var run = new BucketImport(there, here, name[0], parsed.GetValue(_to) ?? name[0], progress).RunAsync(name.Length > 1 ? name[1] : "", signals.Stop);
        try
        {
            while (await Task.WhenAny(run, Task.Delay(ProgressInterval, signals.Stop)) != run && !signals.Stop.IsCancellationRequested)
            {
                await cli.Errors.WriteLineAsync(Describe(progress));
            }

            await run;
        }
        catch (OperationCanceledException) when (signals.Stop.IsCancellationRequested)
        {
            await cli.Errors.WriteLineAsync($"bleepstore: stopped; run it again to go on. {Describe(progress)}");
            return ExitCodes.Interrupted;
        }
        catch (Exception e) when (e is AmazonS3Exception or AmazonClientException or HttpRequestException)
        {
            throw new StartException(ExitCodes.Failure, $"The bucket cannot be copied. {e.Message}", e);
        }

        foreach (var fault in progress.Faults)
        {
            await cli.Errors.WriteLineAsync($"bleepstore: not copied: {fault}");
        }

        await cli.Output.WriteLineAsync($"import: {Describe(progress)}");
        return progress.Faults.IsEmpty ? ExitCodes.Success : ExitCodes.Failure;
    }

    private static string Describe(ImportProgress progress)
        => string.Create(CultureInfo.InvariantCulture, $"{progress.Copied} versions copied ({CheckReport.Size(progress.Bytes)}), {progress.Present} were there, {progress.Faults.Count} faults");

    private AmazonS3Client Connect(ParseResult parsed)
    {
        try
        {
            return S3Access.Read(parsed.GetValue(_endpoint), parsed.GetValue(_region), cli.Environment).Connect(RequestTimeout, retries: 4);
        }
        catch (BackupTargetException e)
        {
            throw new StartException(ExitCodes.Usage, e.Message, e);
        }
    }
}
