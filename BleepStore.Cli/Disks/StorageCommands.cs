using System.CommandLine;
using System.Text.Json;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Connection;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;

namespace BleepStore.Cli.Disks;

/// <summary>The <c>storage</c> and <c>orphans</c> command groups.</summary>
internal sealed class StorageCommands(CommandBuilder cli)
{
    private static readonly TimeSpan QuietWait = TimeSpan.FromSeconds(3);

    private readonly Option<bool> _all = new("--all")
    {
        Description =
            "Make a moved or restored store replace its original: claim the primary storage and every tier, "
            + "resume and verify its replication, resume lifecycle expiration, and adopt its earlier backups",
    };
    private readonly Option<bool> _claimDryRun = new("--dry-run")
    {
        Description = "With --all, run every check but change nothing",
    };
    private readonly Option<bool> _adoptBackups = new("--adopt-backups")
    {
        Description =
            "With --all, let retention remove the original's backups even after a partial restore. "
            + "Lists their snapshots and files; add --dry-run to see them first",
    };
    private readonly Option<bool> _offline = new("--offline")
    {
        Description = "Open the store directly; the server must be stopped",
    };
    private readonly Option<bool> _force = new("--force")
    {
        Description =
            "With --offline or --tier, claim the storage even if its identity file is missing. "
            + "This does not recover lost objects",
    };
    private readonly Option<bool> _foreign = new("--include-foreign")
    {
        Description =
            "Also delete orphans of unknown origin. "
            + "Another copy of the metadata database may have written them and may still need them",
    };
    private readonly Option<string> _tier = new("--tier")
    {
        Description = "Act on this tier instead of the primary storage",
        HelpName = "NAME",
    };
    private readonly Option<bool> _dryRun = new("--dry-run") { Description = "List the blobs without deleting them" };

    public IEnumerable<Command> All =>
        [
            new Command(
                "storage",
                "Show or change which metadata database owns the storage backend. Servers that use any other database cannot delete object data."
            )
            {
                cli.CreateAdmin(
                    "status",
                    "Check whether a running server's metadata database owns its storage backend. Exits 1 if it does not.",
                    [],
                    PrintStatusAsync
                ),
                cli.CreateConnected(
                    "claim",
                    "Make this server's metadata database the owner of its storage. After a move or a restore, use --all.",
                    [_all, _claimDryRun, _adoptBackups, _offline, _force, _tier],
                    cli.AdminUrl,
                    ClaimAsync
                ),
                cli.CreateAdmin(
                    "resume-expiration",
                    "Let lifecycle rules delete the objects of a restored store that are due, without claiming the store.",
                    [],
                    ResumeExpirationAsync
                ),
            },
            new Command("orphans", "Manage orphans: stored data (blobs) that no object refers to.")
            {
                cli.CreateAdmin(
                    "list",
                    "List a running server's orphans as JSON lines.",
                    [_tier],
                    (parsed, client, token) =>
                        PrintOrphansAsync(
                            client,
                            StorageRoutes.ListOrphans.Call().With("tier", parsed.GetValue(_tier)),
                            token
                        )
                ),
                cli.CreateAdmin(
                    "purge",
                    "Permanently delete orphans left by interrupted writes. Does not wait for the storage.orphan_quarantine period.",
                    [_foreign, _dryRun, _tier],
                    (parsed, client, token) =>
                        PrintOrphansAsync(
                            client,
                            StorageRoutes
                                .PurgeOrphans.Call()
                                .With("dry_run", parsed.GetValue(_dryRun))
                                .With("include_foreign", parsed.GetValue(_foreign))
                                .With("tier", parsed.GetValue(_tier)),
                            token
                        )
                ),
            },
        ];

    private async Task<int> PrintStatusAsync(
        ParseResult parsed,
        AdminClient client,
        CancellationToken cancellationToken
    )
    {
        var (status, json) = await client.CallAsync(StorageRoutes.GetOwnership.Call(), cancellationToken);
        await cli.PrintAsync(json);
        var ownsTiers = Array.TrueForAll(status.Tiers ?? [], tier => tier.Owned);
        return status.Owned && ownsTiers ? ExitCodes.Success : ExitCodes.Failure;
    }

    private async Task<int> ResumeExpirationAsync(
        ParseResult parsed,
        AdminClient client,
        CancellationToken cancellationToken
    )
    {
        var response = await client.SendAsync(StorageRoutes.ResumeExpiration.Call(), cancellationToken);
        return await cli.PrintAsync(
            CommandConventions.FindFormat(parsed) is not null
                ? response
                : "Lifecycle expiration is no longer held back. Nothing was claimed."
        );
    }

    private async Task<int> ClaimAsync(ParseResult parsed, ServerTarget target, CancellationToken cancellationToken)
    {
        if (parsed.GetValue(_all))
        {
            return await ClaimAllAsync(parsed, target, cancellationToken);
        }

        if (parsed.GetValue(_claimDryRun))
        {
            throw new ConfigurationException("--dry-run requires --all.");
        }

        if (parsed.GetValue(_adoptBackups))
        {
            throw new ConfigurationException("--adopt-backups requires --all.");
        }

        var url = parsed.GetValue(cli.AdminUrl);
        var hasTier = parsed.GetValue(_tier) is not null;
        if (parsed.GetValue(_offline) ? url is not null || hasTier : parsed.GetValue(_force) && !hasTier)
        {
            throw new ConfigurationException(
                "--force requires --offline or --tier, and --offline cannot be combined with --url or --tier."
            );
        }

        if (!parsed.GetValue(_offline))
        {
            using var client = await target.ConnectAsync(cancellationToken);
            if (hasTier)
            {
                // The server first watches the tier for a running owner.
                client.DisableTimeout();
            }

            var call = StorageRoutes
                .ClaimStorage.Call()
                .With("force", parsed.GetValue(_force))
                .With("tier", parsed.GetValue(_tier));
            return await cli.PrintAsync(await client.SendAsync(call, cancellationToken));
        }

        var options = target.GetConfiguration();
        var environment = new HostEnvironmentValues { Variables = cli.Environment };
        var (ownership, kept) = await StoreOpener.ClaimAsync(
            options,
            acceptEmptyStorage: parsed.GetValue(_force),
            environment,
            cancellationToken
        );
        await OfflineSnapshot.TakeAsync(options, environment, cli.Errors, cancellationToken);
        var view = OwnershipView.Of(options, ownership, kept) with { Storage = new DiskLocations(options).Describe() };
        return await cli.PrintAsync(JsonSerializer.Serialize(view, AdminResponse.Json.GetTypeInfo<OwnershipView>()));
    }

    private async Task<int> ClaimAllAsync(ParseResult parsed, ServerTarget target, CancellationToken cancellationToken)
    {
        if (parsed.GetValue(_offline) || parsed.GetValue(_force) || parsed.GetValue(_tier) is not null)
        {
            throw new ConfigurationException(
                "--all needs a running server, and cannot be combined with --offline, --force or --tier."
            );
        }

        using var client = await target.ConnectAsync(cancellationToken);
        client.DisableTimeout();
        var call = StorageRoutes
            .ClaimStore.Call()
            .With("dry_run", parsed.GetValue(_claimDryRun))
            .With("adopt_backups", parsed.GetValue(_adoptBackups) ? "true" : null);
        var claim = client.CallAsync(call, cancellationToken);
        if (await Task.WhenAny(claim, Task.Delay(QuietWait, cancellationToken)) != claim)
        {
            await cli.Errors.WriteLineAsync(
                "bleepstore: Checking that the original has stopped. At a provider, this takes up to 90 seconds.",
                CancellationToken.None
            );
        }

        var (report, response) = await claim;
        return await cli.PrintAsync(
            CommandConventions.FindFormat(parsed) is not null ? response : ClaimText.Format(report)
        );
    }

    private async Task<int> PrintOrphansAsync(
        AdminClient client,
        RouteCall<OrphanLine> call,
        CancellationToken cancellationToken
    )
    {
        await foreach (
            var (text, _) in client.StreamAsync(call, line => line.Type == "summary", Unfinished, cancellationToken)
        )
        {
            await cli.Output.WriteLineAsync(text, CancellationToken.None);
        }

        return ExitCodes.Success;

        static CommandException Unfinished(Exception? cause) =>
            new(
                ExitCodes.Failure,
                "The orphan scan was interrupted. Check the server log and run the command again.",
                cause
            );
    }
}
