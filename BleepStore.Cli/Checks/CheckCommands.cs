using System.CommandLine;
using BleepStore.Admin.Local;
using BleepStore.Cli.Connection;
using BleepStore.Common;
using BleepStore.Metadata;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;
using BleepStore.Storage.FileSystem;

namespace BleepStore.Cli.Checks;

/// <summary>The <c>check</c> command. Chooses between the running server and the files.</summary>
internal sealed class CheckCommands(CommandBuilder cli)
{
    private readonly CommonOptions _common = new();
    private readonly CheckOptions _options = new();

    private readonly Option<bool> _json = new("--json")
    {
        Description = "Print findings, progress and the summary as JSON Lines",
    };

    private readonly Option<bool> _online = new("--online")
    {
        Description = "Run the check only on a running server. --url implies this option",
    };

    public Command Create()
    {
        var command = cli.Create(
            CheckPlan.Name,
            "Verify the metadata and the object data. Uses the running server if there is one, and covers every node. "
                + "Exits 5 if it finds damage, and 1 if it had to skip something.",
            [.. _common.All, .. _options.All, _json, _online, cli.AdminUrl],
            (parsed, token) => RunAsync(_options.Read(parsed), parsed, token)
        );
        _common.AddDirectoryArgument(command);
        return command;
    }

    private static bool IsInUse(CommandException error) =>
        error.InnerException is StoreLockedException or MetadataUnavailableException { InnerException: IOException };

    private async Task<int> RunAsync(CheckPlan plan, ParseResult parsed, CancellationToken cancellationToken)
    {
        var file = _common.GetConfigFile(parsed);
        var flags = _common.GetOverrides(parsed);
        var url = parsed.GetValue(cli.AdminUrl);
        var isOnline = parsed.GetValue(_online) || url is not null;
        using var signals = new StopSignals(cancellationToken);
        var result = new CheckResult(plan, new CheckReport(cli.Output, cli.Errors, parsed.GetValue(_json)));
        var offline = new OfflineCheck(cli, plan, result);
        var online = new OnlineCheck(cli, plan, result);
        var target = await ServerTarget.FindAsync(file, flags, url, cli.Environment, cli.Errors, cancellationToken);
        if (isOnline || target.Local is not null)
        {
            return await online.RunAsync(target, signals.Stop);
        }

        var options = target.GetConfiguration();
        try
        {
            return await offline.RunAsync(options, signals.Stop);
        }
        catch (CommandException reason) when (reason.ExitCode == ExitCodes.StoreUnavailable && !plan.MayRepair)
        {
            // A server of another user has no readable runtime file. It must not answer for a store that is just broken.
            var namesNothing =
                options.ConfigurationFile is null
                && !StoreDirectory.IsNamed(flags, cli.Environment)
                && StoreDirectory.Find(options) is null;
            var mayBeServed =
                IsInUse(reason) || namesNothing || await FileOwners.FindDeniedAsync(options, signals.Stop) is not null;
            if (!mayBeServed || options.Server.AdminPort is null or 0)
            {
                throw;
            }

            try
            {
                return await online.RunAsync(target, signals.Stop);
            }
            catch (CommandException e)
                when (e.InnerException is HttpRequestException { HttpRequestError: HttpRequestError.ConnectionError })
            {
                throw reason;
            }
        }
    }
}
