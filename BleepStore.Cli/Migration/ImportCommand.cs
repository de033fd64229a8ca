using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using System.Text.Json.Nodes;
using Amazon;
using Amazon.Runtime;
using BleepStore.Cli.Connection;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Values;
using BleepStore.Minio.Drives.Responses;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Transfer.Backups.Targets;
using BleepStore.Transfer.Import;
using BleepStore.Transfer.Remote;

namespace BleepStore.Cli.Migration;

/// <summary>The <c>import</c> command, which copies buckets from another S3 server or MinIO's drives into the running server.</summary>
internal sealed class ImportCommand(CommandBuilder cli)
{
    private const string Scheme = "s3://";
    private const int DefaultParallelism = 32;
    private const int MaxParallelism = 512;
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(2);

    private readonly Argument<string?> _source = new("SOURCE")
    {
        Description = "s3://BUCKET or s3://BUCKET/PREFIX",
        Arity = ArgumentArity.ZeroOrOne,
    };
    private readonly Option<bool> _all = new("--all")
    {
        Description = "Import every bucket on the source server. Omit SOURCE if you use this option",
    };
    private readonly Option<string?> _to = new("--to")
    {
        Description = "Target bucket (default: the source bucket's name)",
        HelpName = "BUCKET",
    };
    private readonly DriveOption _from = new(cli);
    private readonly Option<string?> _endpoint = new("--endpoint-url")
    {
        Description =
            "Source server URL (default: from the AWS CLI configuration). With --from, continues an earlier import from this URL",
        HelpName = "URL",
    };
    private readonly Option<string?> _region = new("--region") { Description = "Source region", HelpName = "REGION" };
    private readonly Option<bool> _managedIdentity = new("--use-managed-identity")
    {
        Description = "Read the source with the AWS role of this pod, task or instance",
    };
    private readonly Option<string?> _url = ServerConnection.CreateUrlOption();
    private readonly Option<bool> _json = new("--json") { Description = "Print the totals as JSON" };
    private readonly Option<bool> _dryRun = new("--dry-run")
    {
        Description = "Report what would be copied, and what cannot be preserved, without writing anything",
    };
    private readonly Option<bool> _verify = new("--verify")
    {
        Description = "Compare the data and properties of the source and target objects without copying",
    };
    private readonly Option<bool> _delete = new("--delete")
    {
        Description = "Delete previously imported versions that no longer exist at the source",
    };
    private readonly Option<bool> _recopy = new("--recopy-deleted")
    {
        Description = "Also copy versions that were imported earlier and then deleted from this store",
    };
    private readonly Option<string[]> _accepted = new("--accept-differences")
    {
        Description =
            "Copy this bucket's data even if it becomes public, or loses a Deny, a lock or its KMS key. Repeat the option for each bucket",
        HelpName = "BUCKET",
    };
    private readonly Option<string?> _rate = RateOption.Create();
    private readonly Option<int?> _parallel = new("--parallel")
    {
        Description = "Number of object keys to process in parallel (default: 32)",
        HelpName = "COUNT",
    };

    public Command Create() =>
        cli.CreateConnected(
            "import",
            "Copy buckets from another S3 server, including versions, locks, encryption and settings. Run it again to copy what changed.",
            [
                _source,
                _all,
                _to,
                _from.Option,
                _endpoint,
                _region,
                _managedIdentity,
                _dryRun,
                _verify,
                _delete,
                _recopy,
                _accepted,
                _parallel,
                _rate,
                _json,
            ],
            _url,
            RunAsync
        );

    private async Task<int> RunAsync(ParseResult parsed, ServerTarget store, CancellationToken cancellationToken)
    {
        var bucket = ReadBucket(parsed);
        var settings = ReadOptions(parsed);
        var accepted = parsed.GetValue(_accepted) ?? [];
        var rate = RateOption.Parse(parsed.GetValue(_rate));
        var verifies = parsed.GetValue(_verify);
        var server = await store.ResolveS3UrlAsync(cancellationToken);
        var options = store.Options;
        var progress = new ImportProgress(cli.Errors);
        var drives = _from.Open(parsed, settings.Deletes, progress.WriteLine);
        if (drives is not null)
        {
            RequireSeparateStore(options);
        }

        using var driveHandler = drives is null ? null : new DriveHandler(drives);
        using var signals = new StopSignals(cancellationToken);
        using var sourceHandler = new TransferHandler(
            TimeProvider.System,
            CaBundle.Read(cli.Environment, isServer: false).AddTo
        );
        using var targetHandler = store.CreateS3Handler();
        using var source = driveHandler is null
            ? Connect(parsed, sourceHandler)
            : _from.Connect(driveHandler, parsed.GetValue(_endpoint));
        if (drives is null && bucket?.Source == bucket?.Target && IsSameServer(source.Address, server))
        {
            throw new ConfigurationException(
                $"The source and the target are the same server, {server}. Check --endpoint-url and --url."
            );
        }

        using var target = new S3Endpoint(
            "BleepStore",
            _ => server,
            options.Server.Region,
            new BasicAWSCredentials(options.Auth.AccessKey, options.Auth.SecretKey),
            targetHandler,
            cli.Time
        );
        source.Line.Limit(rate);
        source.Line.ReportWaits("the source", progress.WriteLine);
        target.Line.ReportWaits("BleepStore", progress.WriteLine);
        using var run = new ImportRun(source, target, settings, progress, cli.Time);
        try
        {
            var buckets = Accept(bucket is null ? await run.ListBucketsAsync(signals.Stop) : [bucket], accepted);
            var work = verifies ? run.VerifyAsync(buckets, signals.Stop) : run.ImportAsync(buckets, signals.Stop);
            while (
                await Task.WhenAny(work, Task.Delay(ProgressInterval, signals.Stop)) != work
                && !signals.Stop.IsCancellationRequested
            )
            {
                progress.WriteLine(Describe(progress, settings.IsDryRun, verifies, source.Line.MovedBytes));
            }

            await work;
        }
        catch (Exception) when (signals.Stop.IsCancellationRequested)
        {
            progress.WriteLine(
                $"bleepstore: The import was interrupted. Run it again to resume. {Describe(progress, settings.IsDryRun, verifies)}"
            );
            return ExitCodes.Interrupted;
        }
        catch (Exception e) when (RemoteFailures.IsFailure(e, signals.Stop))
        {
            throw new CommandException(
                ExitCodes.Failure,
                $"Failed to list the source's buckets. {LogText.Escape(RemoteFailures.Describe(e))}",
                e
            );
        }

        foreach (var (subject, reason) in drives?.Omissions.List() ?? [])
        {
            progress.Report(ImportCount.Failed, "incomplete", subject, reason);
        }

        foreach (var compressed in drives?.CompressedBuckets.Keys ?? [])
        {
            progress.WriteLine(
                $"bleepstore: note: MinIO stored objects of {LogText.Escape(compressed)} compressed, and the import expands them. "
                    + "To compress those that are not encrypted, run 'bleepstore bucket compression BUCKET on'."
            );
        }

        if (drives?.FindChange() is { } change)
        {
            progress.Report(ImportCount.Failed, "incomplete", "the drives", change);
        }

        var counts = new JsonObject(
            Enum.GetValues<ImportCount>()
                .Select(count =>
                    KeyValuePair.Create(
                        JsonNamingPolicy.SnakeCaseLower.ConvertName(count.ToString()),
                        (JsonNode?)progress[count]
                    )
                )
        );
        await cli.Output.WriteLineAsync(
            parsed.GetValue(_json)
                ? counts.ToJsonString()
                : $"import: {Describe(progress, settings.IsDryRun, verifies)}",
            CancellationToken.None
        );
        return progress[ImportCount.Failed] == 0 ? ExitCodes.Success : ExitCodes.Failure;
    }

    private static void RequireSeparateStore(BleepStoreOptions options)
    {
        if (MinioDataDirectory.HasStore(options) && MinioDataDirectory.FindDanger(options) is { } danger)
        {
            throw new ConfigurationException($"Nothing was imported. {danger}");
        }
    }

    private static List<BucketMapping> Accept(List<BucketMapping> buckets, string[] accepted)
    {
        var names = buckets.SelectMany(bucket => new[] { bucket.Source, bucket.Target });
        if (accepted.Except(names, StringComparer.Ordinal).FirstOrDefault() is { } unknown)
        {
            throw new ConfigurationException(
                $"--accept-differences names {LogText.Escape(unknown)}, which is not a bucket of this import."
            );
        }

        return buckets.ConvertAll(bucket =>
            bucket with
            {
                AcceptsDifferences = accepted.Contains(bucket.Source) || accepted.Contains(bucket.Target),
            }
        );
    }

    private static bool IsSameServer(string source, Uri target) =>
        Uri.TryCreate(source, UriKind.Absolute, out var url)
        && url.Port == target.Port
        && (
            url.Host == target.Host
            || (url.IsLoopback && target.IsLoopback && (url.Host == "localhost" || target.Host == "localhost"))
        );

    /// <summary>Returns the bucket to import, or null for all buckets.</summary>
    private BucketMapping? ReadBucket(ParseResult parsed)
    {
        var source = parsed.GetValue(_source);
        if (_from.FindSource(parsed) is { } afterDrives)
        {
            source = source is null ? afterDrives : throw new ConfigurationException("Specify only one SOURCE.");
        }

        var to = parsed.GetValue(_to);
        if (parsed.GetValue(_all))
        {
            return source is null && to is null
                ? null
                : throw new ConfigurationException("--all cannot be combined with SOURCE or --to.");
        }

        var name =
            source?.StartsWith(Scheme, StringComparison.OrdinalIgnoreCase) == true
                ? source[Scheme.Length..].Split('/', 2)
                : [""];
        if (name[0].Length > 0)
        {
            return new BucketMapping(
                name[0],
                name.Length > 1 ? name[1] : "",
                to ?? name[0],
                IsTargetNamed: to is not null
            );
        }

        throw new ConfigurationException(
            $"{(source is null ? "The source is missing" : $"Invalid source {source}")}. Specify a bucket, such as s3://photos, or --all."
        );
    }

    private ImportOptions ReadOptions(ParseResult parsed)
    {
        var options = new ImportOptions(
            parsed.GetValue(_dryRun),
            parsed.GetValue(_delete),
            parsed.GetValue(_recopy),
            parsed.GetValue(_parallel) ?? DefaultParallelism
        );
        if (parsed.GetValue(_verify) && (options.IsDryRun || options.Deletes || options.RecopiesDeleted))
        {
            throw new ConfigurationException(
                "--verify only compares, so it cannot be combined with --dry-run, --delete or --recopy-deleted."
            );
        }

        return options.Parallelism is >= 1 and <= MaxParallelism
            ? options
            : throw new ConfigurationException("--parallel must be between 1 and 512.");
    }

    private static string Describe(ImportProgress progress, bool isDryRun, bool verifies, long receivedBytes = 0)
    {
        var size =
            receivedBytes > progress[ImportCount.Bytes]
                ? $"{ByteSizes.Describe(receivedBytes)} received"
                : ByteSizes.Describe(progress[ImportCount.Bytes]);
        var would = isDryRun ? "would be " : "";
        (ImportCount Count, string Text)[] optional =
        [
            (ImportCount.Updated, would + "updated"),
            (ImportCount.Removed, would + "removed"),
            (ImportCount.DeletedAtSource, "deleted at the source"),
            (ImportCount.KeptLocal, "changed locally"),
            (ImportCount.Unverified, "not verified"),
            (ImportCount.Expired, "expired by lifecycle rules"),
        ];
        var totals = verifies
            ? string.Create(
                CultureInfo.InvariantCulture,
                $"{Plural.PlainCount(progress[ImportCount.Compared], "version")} compared ({size}), "
                    + $"{Plural.PlainCount(progress[ImportCount.Failed], "difference")}"
            )
            : string.Create(
                CultureInfo.InvariantCulture,
                $"{Plural.PlainCount(progress[ImportCount.Copied], "version")} {would}copied ({size}), "
                    + $"{progress[ImportCount.Present]} already present, {progress[ImportCount.Failed]} failed"
            );
        return totals
            + string.Concat(
                optional
                    .Where(item => progress[item.Count] > 0)
                    .Select(item =>
                        string.Create(CultureInfo.InvariantCulture, $", {progress[item.Count]} {item.Text}")
                    )
            );
    }

    private S3Endpoint Connect(ParseResult parsed, HttpMessageHandler handler)
    {
        cli.WarnAboutCaBundle();
        try
        {
            var access = S3Access.Read(
                parsed.GetValue(_endpoint),
                parsed.GetValue(_region),
                parsed.GetValue(_managedIdentity),
                cli.Environment
            );
            var credentials = access.GetCredentials("S3");
            var url = access.EndpointUrl is null ? null : new Uri(access.EndpointUrl);
            return new S3Endpoint(
                "The source",
                region =>
                    url ?? new Uri($"https://s3.{region}.{RegionEndpoint.GetBySystemName(region).PartitionDnsSuffix}"),
                string.IsNullOrWhiteSpace(access.Region) ? "us-east-1" : access.Region,
                credentials,
                handler,
                cli.Time
            );
        }
        catch (BackupTargetException e)
        {
            throw new CommandException(ExitCodes.Usage, e.Message, e);
        }
    }
}
