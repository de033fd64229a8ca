using System.CommandLine;
using System.Text.Json;
using BleepStore.Api.Admin;
using BleepStore.Api.Configuration;
using BleepStore.Api.Startup;
using BleepStore.Api.Store;

namespace BleepStore.Api.CommandLine;

/// <summary>The <c>storage</c> and <c>orphans</c> command groups.</summary>
internal sealed class StorageCommands(CommandBuilder cli)
{
    private readonly Option<bool> _offline = new("--offline") { Description = "Open the store directly; the server must be stopped" };
    private readonly Option<bool> _force = new("--force")
    {
        Description = "With --offline, claim the storage even if its identity file (store.json) is missing. "
            + "This does not recover lost objects",
    };
    private readonly Option<bool> _foreign = new("--include-foreign")
    {
        Description = "Also delete orphans of unknown origin. "
            + "Another copy of the metadata database may have written them and may still need them",
    };
    private readonly Option<bool> _dryRun = new("--dry-run") { Description = "List the blobs without deleting them" };

    public IEnumerable<Command> All =>
    [
        new Command(
            "storage",
            "Show or change which metadata database owns the storage backend. Servers that use any other database cannot delete object data.")
        {
            cli.CreateAdmin(
                "status", "Check whether a running server's metadata database owns its storage backend. Exits 1 if it does not.", [], PrintStatusAsync),
            cli.CreateConfigured(
                "claim",
                "Make this server's metadata database the owner of the storage backend. Until then, deleting objects does not free space.",
                [_offline, _force, cli.AdminUrl],
                ClaimAsync),
        },
        new Command("orphans", "Manage orphans: stored data (blobs) that no object refers to.")
        {
            cli.CreateAdmin("list", "List a running server's orphans as JSON lines.", [], (_, client, token) => PrintOrphansAsync(client, "GET", "", token)),
            cli.CreateAdmin(
                "purge",
                "Permanently delete orphans left by interrupted writes. Does not wait for the storage.orphan_quarantine period.",
                [_foreign, _dryRun],
                (parsed, client, token)
                    => PrintOrphansAsync(client, "DELETE", $"?dry_run={Flag(parsed, _dryRun)}&include_foreign={Flag(parsed, _foreign)}", token)),
        },
    ];

    private static string Flag(ParseResult parsed, Option<bool> option) => parsed.GetValue(option) ? "true" : "false";

    private async Task<int> PrintStatusAsync(ParseResult parsed, AdminClient client, CancellationToken cancellationToken)
    {
        var response = await client.SendAsync("GET", "/admin/storage", body: null, cancellationToken);
        await cli.PrintAsync(response);
        using var status = JsonDocument.Parse(response);
        return status.RootElement.GetProperty("owned").GetBoolean() ? ExitCodes.Success : ExitCodes.Failure;
    }

    private async Task<int> ClaimAsync(ParseResult parsed, BleepStoreOptions options, CancellationToken cancellationToken)
    {
        var url = parsed.GetValue(cli.AdminUrl);
        if (parsed.GetValue(_offline) ? url is not null : parsed.GetValue(_force))
        {
            throw new ConfigurationException("--force requires --offline, and --offline cannot be combined with --url.");
        }

        if (!parsed.GetValue(_offline))
        {
            using var client = new AdminClient(options, url);
            return await cli.PrintAsync(await client.SendAsync("POST", "/admin/storage/claim", body: null, cancellationToken));
        }

        var environment = new HostEnvironmentValues { Variables = cli.Environment };
        var (ownership, kept) = await StoreOpener.ClaimAsync(options, acceptEmptyStorage: parsed.GetValue(_force), environment, cancellationToken);
        await OfflineSnapshot.TakeAsync(options, environment, cli.Errors, cancellationToken);
        var view = OwnershipView.Of(options, ownership, kept) with { Storage = new DiskLocations(options).Describe() };
        return await cli.PrintAsync(JsonSerializer.Serialize(view, AdminResponse.Json.GetTypeInfo(typeof(OwnershipView))));
    }

    private async Task<int> PrintOrphansAsync(AdminClient client, string method, string query, CancellationToken cancellationToken)
    {
        const string Interrupted = "The orphan scan was interrupted. Check the server log and run the command again.";
        var isComplete = false;
        try
        {
            await foreach (var line in client.ReadLinesAsync("/admin/orphans" + query, cancellationToken, method))
            {
                await cli.Output.WriteLineAsync(line);
                isComplete = line.StartsWith("""{"type":"summary",""", StringComparison.Ordinal);
            }
        }
        catch (IOException e)
        {
            throw new StartException(ExitCodes.Failure, Interrupted, e);
        }

        return isComplete ? ExitCodes.Success : throw new StartException(ExitCodes.Failure, Interrupted);
    }
}
