using System.CommandLine;
using System.Globalization;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Connection;
using BleepStore.Cli.Printing;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Minio.Drives;
using BleepStore.Minio.Import;
using BleepStore.Provisioning.Startup;

namespace BleepStore.Cli.Migration;

/// <summary>The <c>import iam</c> command, which sends a MinIO IAM export to the running server and prints the report.</summary>
internal sealed class ImportIamCommand(CommandBuilder cli)
{
    private readonly Argument<string?> _archive = new("ARCHIVE")
    {
        Description = "ZIP file written by 'mc admin cluster iam export'. Omit it if you use --from",
        Arity = ArgumentArity.ZeroOrOne,
    };
    private readonly DriveOption _from = new(cli);
    private readonly Option<string?> _rootUser = new("--root-user")
    {
        Description = "Name of MinIO's root user (default: this server's root access key)",
        HelpName = "NAME",
    };
    private readonly Option<string?> _account = new("--account")
    {
        Description = "Account ID or number (default: the root account)",
        HelpName = "ID",
    };
    private readonly Option<bool> _delete = new("--delete")
    {
        Description = "Delete previously imported identities and keys if they are no longer in the archive",
    };
    private readonly Option<bool> _dryRun = new("--dry-run")
    {
        Description = "Report what would change without changing anything",
    };
    private readonly Option<bool> _json = new("--json") { Description = "Print the result as JSON" };

    /// <summary>Adds this command to the <c>import</c> command and returns that command.</summary>
    public Command AddTo(Command import)
    {
        import.Subcommands.Add(
            cli.CreateAdmin(
                "iam",
                "Import MinIO's users, groups, service accounts, access keys and policies.",
                [_archive, _from.Option, _rootUser, _account, _delete, _dryRun, _json],
                RunAsync
            )
        );
        return import;
    }

    private async Task<int> RunAsync(ParseResult parsed, AdminClient client, CancellationToken cancellationToken)
    {
        var isDryRun = parsed.GetValue(_dryRun);
        var body = await ReadAsync(parsed, cancellationToken);
        var call = IamImportRoutes
            .ImportMinioIam.Call(new(body))
            .With("dry_run", isDryRun)
            .With("delete", parsed.GetValue(_delete))
            .With("root_user", parsed.GetValue(_rootUser))
            .With("account", parsed.GetValue(_account));
        client.DisableTimeout();
        var (report, json) = await client.CallAsync(call, cancellationToken);
        var exitCode = report.Problems.Length == 0 ? ExitCodes.Success : ExitCodes.Failure;
        if (parsed.GetValue(_json))
        {
            await cli.PrintAsync(json);
            return exitCode;
        }

        await PrintAsync(cli.Output, isDryRun ? "would create" : "created", report.Created);
        await PrintAsync(cli.Output, isDryRun ? "would update" : "updated", report.Updated);
        await PrintAsync(cli.Output, isDryRun ? "would delete" : "deleted", report.Deleted);
        await PrintAsync(cli.Output, "translated", report.Notes);
        await PrintAsync(cli.Errors, "bleepstore: not preserved:", report.Problems);
        await cli.Output.WriteLineAsync(
            string.Create(
                CultureInfo.InvariantCulture,
                $"import iam{(isDryRun ? " (dry run)" : "")}: {report.Created.Length} created, {report.Updated.Length} updated, "
                    + $"{report.Deleted.Length} deleted, {report.Unchanged} unchanged, {report.Problems.Length} not preserved"
            ),
            CancellationToken.None
        );
        return exitCode;
    }

    private static async Task PrintAsync(TextWriter writer, string label, string[] lines)
    {
        foreach (var line in lines)
        {
            await writer.WriteLineAsync($"{label} {TerminalText.Excerpt(line)}");
        }
    }

    private async Task<string> ReadAsync(ParseResult parsed, CancellationToken cancellationToken) =>
        (parsed.GetValue(_archive), _from.Open(parsed, parsed.GetValue(_delete), cli.Errors.WriteLine)) switch
        {
            ({ } path, null) => await ReadArchiveAsync(path, cancellationToken),
            (null, { } drives) when _from.FindSource(parsed) is null => ReadDrives(drives, cancellationToken),
            _ => throw new ConfigurationException("Specify either ARCHIVE or --from DRIVE."),
        };

    private static string ReadDrives(MinioDrives drives, CancellationToken cancellationToken)
    {
        try
        {
            return DriveIdentities.Read(drives, cancellationToken);
        }
        catch (InvalidDataException e)
        {
            throw new CommandException(
                ExitCodes.Failure,
                $"No identity was imported, because a partial import could omit a Deny. {TerminalText.Excerpt(e.Message)}",
                e
            );
        }
    }

    private static async Task<string> ReadArchiveAsync(string path, CancellationToken cancellationToken)
    {
        try
        {
            return await IamArchive.ReadZipAsync(path, cancellationToken);
        }
        catch (Exception e)
            when (e
                    is IOException
                        or UnauthorizedAccessException
                        or InvalidDataException
                        or ArgumentException
                        or InvalidOperationException
            )
        {
            throw new ConfigurationException(
                $"Cannot read {path} as a ZIP file written by 'mc admin cluster iam export'. {e.Message}"
            );
        }
    }
}
