using System.CommandLine;
using BleepStore.Admin.Disks;
using BleepStore.Cli.Printing;

namespace BleepStore.Cli.Declarations;

/// <summary>The options and output that all commands with a plan share.</summary>
internal sealed class PlanOptions(CommandBuilder cli)
{
    public const string NothingChanged = "Dry run: nothing was changed.";

    public Option<bool> DryRun { get; } =
        new("--dry-run") { Description = "Show the resulting redundancy and capacity, and change nothing" };

    public Option<bool> Force { get; } =
        new("--force") { Description = "Proceed despite too little space, less redundancy or a missing mount" };

    /// <summary>Prints a plan's summary to <paramref name="output"/>, and its warnings to standard error.</summary>
    public async Task PrintAsync(PlanView plan, TextWriter output)
    {
        foreach (var line in plan.Summary)
        {
            await output.WriteLineAsync(TerminalText.Escape(line));
        }

        foreach (var warning in plan.Warnings)
        {
            await cli.Errors.WriteLineAsync($"bleepstore: warning: {TerminalText.Escape(warning)}");
        }
    }
}
