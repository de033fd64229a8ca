using System.CommandLine;
using System.Text.Json;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Connection;
using BleepStore.Common;
using BleepStore.Maintenance.Compression;
using BleepStore.Provisioning.Startup;

namespace BleepStore.Cli.Buckets;

/// <summary>The <c>bucket compression</c> command.</summary>
internal sealed class CompressionCommand(CommandBuilder cli)
{
    private readonly Argument<string> _bucket = new("BUCKET") { Description = "Bucket name" };
    private readonly Argument<string?> _state = new("STATE")
    {
        Description = "'on' compresses new and existing objects, and 'off' expands them. Omit it to show the savings",
        Arity = ArgumentArity.ZeroOrOne,
    };
    private readonly Option<bool> _dryRun = new("--dry-run")
    {
        Description = "Estimate what 'on' would save, and change nothing",
    };
    private readonly Option<bool> _wait = new("--wait")
    {
        Description = "Convert all versions now, and show the progress. Exits 1 if some remain",
    };
    private readonly Option<bool> _json = new("--json") { Description = "Print JSON" };

    public Command Create()
    {
        _state.AcceptOnlyFromAmong(CompressionStatus.On, CompressionStatus.Off);
        return cli.CreateAdmin(
            "compression",
            "Show or change the compression of a bucket's stored data.",
            [_bucket, _state, _dryRun, _wait, _json],
            RunAsync
        );
    }

    private async Task<int> RunAsync(ParseResult parsed, AdminClient client, CancellationToken cancellationToken)
    {
        var bucket = parsed.GetRequiredValue(_bucket);
        var state = parsed.GetValue(_state);
        var isJson = parsed.GetValue(_json);
        client.DisableTimeout();
        if (parsed.GetValue(_dryRun))
        {
            if (state == CompressionStatus.Off || parsed.GetValue(_wait))
            {
                throw new CommandException(ExitCodes.Usage, "--dry-run cannot be combined with 'off' or --wait.");
            }

            var (estimate, document) = await client.CallAsync(
                CompressionRoutes.EstimateCompression.Call(bucket),
                cancellationToken
            );
            return await cli.PrintAsync(isJson ? document : CompressionText.Describe(estimate));
        }

        var call = state is null
            ? CompressionRoutes.GetCompression.Call(bucket)
            : CompressionRoutes.PutCompression.Call(bucket, new(Enabled: state == CompressionStatus.On));
        var (status, json) = await client.CallAsync(call, cancellationToken);
        if (parsed.GetValue(_wait) && status.State != CompressionStatus.Off)
        {
            (status, json) = await WaitAsync(client, bucket, cancellationToken);
        }

        await cli.PrintAsync(isJson ? json : CompressionText.Describe(status));
        return status.Finished == false ? ExitCodes.Failure : ExitCodes.Success;
    }

    private async Task<(CompressionStatus Status, string Json)> WaitAsync(
        AdminClient client,
        string bucket,
        CancellationToken cancellationToken
    )
    {
        var shown = "";
        try
        {
            await foreach (
                var line in client.ReadLinesAsync(CompressionRoutes.RunCompression.Call(bucket), cancellationToken)
            )
            {
                var status = JsonSerializer.Deserialize(line, AdminJson.Default.CompressionStatus)!;
                if (status.Finished is not null)
                {
                    return (status, line);
                }

                if (
                    status.Report is { } report
                    && CompressionText.DescribeProgress(report) is var progress
                    && progress != shown
                )
                {
                    shown = progress;
                    await cli.Errors.WriteLineAsync(progress, CancellationToken.None);
                }
            }
        }
        catch (IOException)
        {
            // A broken response means the same as one without its last line.
        }

        throw new CommandException(
            ExitCodes.Failure,
            "The server ended its response before the work finished. The setting is saved. Run the command again to continue."
        );
    }
}
