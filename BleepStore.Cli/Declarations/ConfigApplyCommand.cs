using System.CommandLine;
using System.Globalization;
using System.Net;
using System.Text;
using System.Text.Json;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Connection;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Declarations;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store.Declarations;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Cli.Declarations;

/// <summary>The <c>config apply</c> command, which applies the identities, targets and buckets of a file to a running server.</summary>
internal sealed class ConfigApplyCommand(CommandBuilder cli)
{
    private readonly Argument<string> _file = new("FILE")
    {
        Description = "YAML file in the format of the server's configuration",
    };
    private readonly Option<bool> _dryRun = new("--dry-run")
    {
        Description = "Print the differences without changing anything",
    };
    private readonly Option<bool> _exitCode = new("--exit-code")
    {
        Description = "With --dry-run, exit with code 6 if changes are pending",
    };
    private readonly Option<bool> _prune = new("--prune")
    {
        Description = "Also remove the declared users, groups, policies, roles and providers that FILE lacks",
    };
    private readonly Option<bool> _pruneOwn = new("--prune-own")
    {
        Description = "Like --prune, but remove only the entries that came from FILE and from no other file",
    };
    private readonly Option<string> _source = new("--source")
    {
        Description = "Name under which the store remembers FILE. Defaults to its full path",
        HelpName = "NAME",
    };
    private readonly Option<bool> _json = new("--json") { Description = "Print the result as JSON" };

    public Command Create() =>
        cli.CreateAdmin(
            "apply",
            "Apply a file's users, groups, policies, roles, providers, replication targets and buckets to the running server. "
                + "Exits 2 if the file is invalid, and 1 if a setting is skipped.",
            [_file, _dryRun, _exitCode, _prune, _pruneOwn, _source, _json],
            RunAsync
        );

    private static async Task<AdminReply<DeclarationReport>> SendAsync(
        AdminClient client,
        RouteCall<DeclarationReport> call,
        CancellationToken cancellationToken
    )
    {
        if (Encoding.UTF8.GetByteCount(call.Body!) > DeclarationRoutes.MaxBodyBytes)
        {
            throw new ConfigurationException(
                $"The file and the files that it names exceed {DeclarationRoutes.MaxBodyBytes >> 20} MiB. Apply it in parts."
            );
        }

        try
        {
            client.DisableTimeout();
            return await client.CallAsync(call, cancellationToken);
        }
        catch (CommandException e)
            when (e.InnerException
                    is HttpRequestException { StatusCode: HttpStatusCode.BadRequest, Message: ['{', ..] json }
            )
        {
            using var error = JsonDocument.Parse(json);
            throw new ConfigurationException([
                .. (error.RootElement.GetProperty("message").GetString() ?? "").Split('\n'),
            ]);
        }
    }

    private async Task<int> RunAsync(ParseResult parsed, AdminClient client, CancellationToken cancellationToken)
    {
        var path = parsed.GetValue(_file)!;
        var isDryRun = parsed.GetValue(_dryRun);
        var pruning = ReadPruning(parsed);
        if (parsed.GetValue(_exitCode) && !isDryRun)
        {
            throw new ConfigurationException("--exit-code requires --dry-run.");
        }

        var file = DeclarationFile.Read(path, cli.Environment);
        if (file.Settings.Length == 0 && !parsed.GetValue(_pruneOwn))
        {
            // With --prune, an empty or wrong file would remove every declared user. With --prune-own, it retires that file.
            throw new ConfigurationException(
                $"{path} declares no users, groups, policies, roles, providers, replication targets or buckets."
            );
        }

        var call = DeclarationRoutes
            .ApplyDeclarations.Call(new(file.Settings, DeclarationFile.FindHash(path)))
            .With("values", value: true)
            .With("dry_run", isDryRun)
            .With("prune", pruning)
            .With("source", parsed.GetValue(_source) ?? Path.GetFullPath(path));
        var (report, json) = await SendAsync(client, call, cancellationToken);
        await (parsed.GetValue(_json) ? cli.PrintAsync(json) : PrintAsync(report, isDryRun));
        if (file.OtherKeys.Length > 0)
        {
            await WriteAsync(
                cli.Errors,
                $"bleepstore: note: these keys apply only when a server starts with them: {string.Join(", ", file.OtherKeys)}"
            );
        }

        return report.Skipped.Length > 0 ? ExitCodes.Failure
            : report.Changes.Length > 0 && parsed.GetValue(_exitCode) ? ExitCodes.ChangesPending
            : ExitCodes.Success;
    }

    private string ReadPruning(ParseResult parsed) =>
        (parsed.GetValue(_prune), parsed.GetValue(_pruneOwn)) switch
        {
            (true, true) => throw new ConfigurationException("Use either --prune or --prune-own."),
            (true, _) => "true",
            (_, true) => "own",
            _ => "false",
        };

    private async Task PrintAsync(DeclarationReport report, bool isDryRun)
    {
        foreach (var change in report.Changes)
        {
            var action = isDryRun ? $"would {change.Action}" : $"{change.Action}d";
            var source = change.DeclaredIn is null ? "" : $" (declared in {change.DeclaredIn})";
            await WriteAsync(cli.Output, $"{action} {change.Summarize()}{source}");
            foreach (var line in isDryRun ? PlanText.Describe(change) : [])
            {
                await WriteAsync(cli.Output, line);
            }
        }

        foreach (var risk in PlanText.SummarizeRisks(report.Changes))
        {
            await WriteAsync(cli.Errors, "bleepstore: note: " + risk);
        }

        foreach (var note in report.Notes)
        {
            await WriteAsync(cli.Errors, "bleepstore: note: " + note);
        }

        foreach (var (bucket, setting, reason) in report.Skipped)
        {
            await WriteAsync(cli.Errors, $"bleepstore: skipped {setting} of bucket {bucket}: {reason}");
        }

        await cli.Output.WriteLineAsync(
            string.Create(
                CultureInfo.InvariantCulture,
                $"config apply{(isDryRun ? " (dry run)" : "")}: {Count(DeclaredChange.Create)} created, {Count(DeclaredChange.Update)} updated, "
                    + $"{Count(DeclaredChange.Remove)} removed, {report.Skipped.Length} skipped"
            )
        );

        int Count(string action) => report.Changes.Count(change => change.Action == action);
    }

    private static Task WriteAsync(TextWriter writer, string line) =>
        writer.WriteLineAsync(LogText.EscapeControls(line));
}
