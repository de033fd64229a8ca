using System.CommandLine;
using BleepStore.Admin.Routes;
using BleepStore.Common;
using BleepStore.Provisioning.Startup;

namespace BleepStore.Cli.Replication;

/// <summary>The <c>replication expire-left-out</c> command.</summary>
internal sealed class LeftOutExpiryCommand(CommandBuilder cli)
{
    private readonly Argument<string> _bucket = new("BUCKET") { Description = "Source bucket" };
    private readonly Argument<string> _state = new("STATE")
    {
        Description = "'on' lets them expire, and 'off' keeps them",
    };

    public Command Create() =>
        cli.CreateAdmin(
            "expire-left-out",
            "Let lifecycle rules permanently delete the versions that replication left out.",
            [_bucket, _state],
            async (parsed, client, token) =>
            {
                var bucket = parsed.GetValue(_bucket);
                var isEnabled = parsed.GetValue(_state) switch
                {
                    "on" => true,
                    "off" => false,
                    _ => throw new CommandException(ExitCodes.Usage, "STATE must be 'on' or 'off'."),
                };
                var setting = new LeftOutExpiryRoutes.LeftOutExpiry(isEnabled);
                await client.CallAsync(LeftOutExpiryRoutes.PutLeftOutExpiry.Call(bucket, setting), token);
                var effect = isEnabled ? "may now permanently delete" : "keep";
                await cli.Output.WriteLineAsync(
                    $"The lifecycle rules of {bucket} {effect} the versions that replication left out.",
                    CancellationToken.None
                );
                return ExitCodes.Success;
            }
        );
}
