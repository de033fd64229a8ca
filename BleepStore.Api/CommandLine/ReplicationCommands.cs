using System.CommandLine;

namespace BleepStore.Api.CommandLine;

/// <summary>The <c>replication</c> commands.</summary>
internal sealed class ReplicationCommands(CommandBuilder cli)
{
    public Command Create()
    {
        var verify = new ReplicationVerifyCommands(cli);
        return new Command("replication", "Manage bucket replication.")
        {
            verify.CreateVerify(),
            verify.CreateResync(),
            new ReplicationTargetCommands(cli).Create(),
        };
    }
}
