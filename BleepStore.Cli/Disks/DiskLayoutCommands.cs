using System.CommandLine;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Connection;
using BleepStore.Cli.Declarations;
using BleepStore.Cli.Printing;
using BleepStore.Configuration;

namespace BleepStore.Cli.Disks;

/// <summary>The <c>disk</c> commands that apply to the whole pool: <c>code</c> and <c>rebalance</c>.</summary>
internal sealed class DiskLayoutCommands(CommandBuilder cli, Option<bool> json)
{
    private readonly PlanOptions _plan = new(cli);
    private readonly Argument<string> _code = new("CODE") { Description = "auto or DATA+PARITY, such as 4+2" };
    private readonly Option<bool> _pause = new("--pause")
    {
        Description = "Stop rebalancing until it is resumed. Repairs and drains continue",
    };
    private readonly Option<bool> _resume = new("--resume") { Description = "Continue rebalancing" };

    public Command CreateCode() =>
        cli.CreateAdmin(
            "code",
            "Change the erasure code, and convert the existing objects in the background.",
            [_code, _plan.DryRun, _plan.Force, json],
            SetCodeAsync
        );

    public Command CreateRebalance() =>
        cli.CreateAdmin(
            "rebalance",
            "Show, pause or resume the background moves that fill the disks evenly.",
            [_pause, _resume, json],
            RebalanceAsync
        );

    private async Task<int> SetCodeAsync(ParseResult parsed, AdminClient client, CancellationToken cancellationToken)
    {
        var request = new CodeRequest(parsed.GetValue(_code)!)
        {
            DryRun = parsed.GetValue(_plan.DryRun),
            Force = parsed.GetValue(_plan.Force),
        };
        client.DisableTimeout();
        var (result, response) = await client.CallAsync(DiskRoutes.SetErasureCode.Call(request), cancellationToken);
        var plan = result.Plan!;
        await _plan.PrintAsync(plan, parsed.GetValue(json) ? TextWriter.Null : cli.Output);
        return await cli.PrintAsync(
            parsed.GetValue(json) ? response
            : request.DryRun ? PlanOptions.NothingChanged
            : TerminalText.Escape(
                $"The erasure code is {plan.Code}. Follow the conversion with 'bleepstore disk list'."
            )
        );
    }

    private async Task<int> RebalanceAsync(ParseResult parsed, AdminClient client, CancellationToken cancellationToken)
    {
        var route = (parsed.GetValue(_pause), parsed.GetValue(_resume)) switch
        {
            (true, true) => throw new ConfigurationException("--pause cannot be combined with --resume."),
            (true, false) => DiskRoutes.PauseRebalancing,
            (false, true) => DiskRoutes.ResumeRebalancing,
            _ => DiskRoutes.GetRebalancing,
        };
        var (status, response) = await client.CallAsync(route.Call(), cancellationToken);
        return await cli.PrintAsync(
            parsed.GetValue(json) ? response : TerminalText.Escape($"Rebalancing: {DiskTable.Describe(status)}")
        );
    }
}
