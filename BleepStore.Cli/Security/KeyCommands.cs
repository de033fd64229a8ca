using System.CommandLine;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Connection;
using BleepStore.Common;

namespace BleepStore.Cli.Security;

/// <summary>The <c>key</c> commands.</summary>
internal sealed class KeyCommands(CommandBuilder cli)
{
    private readonly Option<bool> _force = new("--force")
    {
        Description =
            "Rotate a key file even if this store is shared with other servers that are currently stopped. "
            + "Copy the new key file to those servers before you start them",
    };

    private readonly Option<bool> _storeKey = new("--store-key")
    {
        Description = "Also use a new store key for new SSE-S3 objects",
    };
    private readonly Option<bool> _fromMemory = new("--from-memory")
    {
        Description =
            "Wrap the root key that the running server holds, because the service key that wrapped it is lost",
    };

    public Command Create() =>
        new("key", "Manage the root key, which encrypts all secrets at rest, and the keys in a key service.")
        {
            cli.CreateAdmin(
                "show",
                "Show the ID of the root key in use, and the problems of the key service. Does not reveal a key.",
                [],
                async (_, client, token) =>
                    await cli.PrintAsync(await client.SendAsync(RootKeyRoutes.GetRootKey.Call(), token))
            ),
            cli.CreateAdmin(
                "rotate",
                "Generate a new root key and re-encrypt all secrets while the server runs.",
                [_force, _storeKey],
                RotateAsync
            ),
            new KeyUsageCommand(cli).Create(),
            new KeyProtectCommand(cli).Create(),
            cli.CreateAdmin(
                "rewrap",
                "Wrap the protected keys again, with the newest version of their service keys or with another service.",
                [_fromMemory],
                RewrapAsync
            ),
        };

    private async Task<int> RotateAsync(ParseResult parsed, AdminClient client, CancellationToken cancellationToken)
    {
        client.DisableTimeout();
        var call = RootKeyRoutes
            .RotateRootKey.Call()
            .With("force", parsed.GetValue(_force))
            .With("store_key", parsed.GetValue(_storeKey));
        return await cli.PrintAsync(await client.SendAsync(call, cancellationToken));
    }

    private async Task<int> RewrapAsync(ParseResult parsed, AdminClient client, CancellationToken cancellationToken)
    {
        client.DisableTimeout();
        var call = KeyServiceRoutes.RewrapKeys.Call().With("from_memory", parsed.GetValue(_fromMemory));
        var (report, json) = await client.CallAsync(call, cancellationToken);
        await cli.PrintAsync(json);
        return report.Problems.Length == 0 ? ExitCodes.Success : ExitCodes.Failure;
    }
}
