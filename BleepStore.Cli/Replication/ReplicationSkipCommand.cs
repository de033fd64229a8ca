using System.CommandLine;
using BleepStore.Admin.Routes;

namespace BleepStore.Cli.Replication;

/// <summary>The <c>replication skip</c> command.</summary>
internal sealed class ReplicationSkipCommand(CommandBuilder cli)
{
    private readonly Argument<string> _bucket = new("BUCKET") { Description = "Source bucket" };
    private readonly Argument<string> _key = new("KEY") { Description = "Object key" };
    private readonly Argument<string> _version = new("VERSION")
    {
        Description = "Version ID, as 'replication failures' lists it",
    };
    private readonly Option<string?> _destination = new("--destination")
    {
        Description = "Only the destination with this ARN",
        HelpName = "ARN",
    };

    public Command Create() =>
        cli.CreateAdmin(
            "skip",
            "Leave out one failing version, so that its key and the recovery point move on.",
            [_bucket, _key, _version, _destination],
            async (parsed, client, token) =>
            {
                var call = ReplicationSkipRoutes
                    .SkipVersion.Call(parsed.GetValue(_bucket))
                    .With("key", parsed.GetValue(_key))
                    .With("version_id", parsed.GetValue(_version))
                    .With("destination", parsed.GetValue(_destination));
                return await cli.PrintAsync(await client.SendAsync(call, token));
            }
        );
}
