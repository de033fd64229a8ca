using System.CommandLine;
using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using BleepStore.Admin.Disks;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Clustering;
using BleepStore.Cli.Connection;
using BleepStore.Cli.Declarations;
using BleepStore.Cli.Printing;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Values;
using BleepStore.Provisioning.Startup;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Status;

namespace BleepStore.Cli.Disks;

/// <summary>The <c>disk</c> commands. Results go to standard output, and progress goes to standard error.</summary>
internal sealed class DiskCommands(CommandBuilder cli)
{
    // --check repeats its query this often while the only problem is that the server has not finished checking the objects.
    private const int MaxUnconfirmedPolls = 20;

    private static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private readonly PlanOptions _plan = new(cli);
    private readonly Argument<string> _disk = new("DISK") { Description = "Disk ID, path or node:path" };
    private readonly Argument<string> _path = new("PATH")
    {
        Description = "An empty directory on the server, usually a mount point",
    };
    private readonly Option<bool> _json = new("--json") { Description = "Print the result as JSON" };
    private readonly Option<bool> _check = new("--check")
    {
        Description = "Verify the disks, and exit with code 1 if there is a problem",
    };
    private readonly Option<bool> _cancel = new("--cancel") { Description = "Stop the drain and use the disk again" };
    private readonly Option<bool> _wait = new("--wait")
    {
        Description = "Show progress until the data has been moved or rebuilt",
    };
    private readonly Option<string?> _timeout = new("--timeout")
    {
        Description = "With --wait, exit with code 1 after this time, such as 10m (default: no limit)",
        HelpName = "DURATION",
    };

    public Command Create() =>
        new("disk", "Manage the disks that store object data.")
        {
            cli.CreateAdmin(
                "list",
                "Show the disks, the repair queue, and which failures the store can survive.",
                [_json, _check],
                ListAsync
            ),
            cli.CreateAdmin(
                "add",
                "Add a disk to the server that this command connects to.",
                [_path, _plan.DryRun, _plan.Force, _json],
                AddAsync
            ),
            cli.CreateAdmin(
                "drain",
                "Move all data off a disk, so that it can be removed.",
                [_disk, _cancel, _plan.DryRun, _plan.Force, _wait, _timeout, _json],
                DrainAsync
            ),
            cli.CreateAdmin(
                "replace",
                "Replace an offline disk with a new, empty drive that is mounted at the same path. "
                    + "The disk must belong to the server that this command connects to.",
                [_disk, _plan.DryRun, _plan.Force, _wait, _timeout, _json],
                (parsed, client, token) =>
                    RebuildAsync(
                        request => DiskRoutes.ReplaceDisk.Call(request),
                        disk => $"Disk {disk.Id} is now in use at {disk.Location}.",
                        parsed,
                        client,
                        token
                    )
            ),
            cli.CreateAdmin(
                "fail",
                "Mark an offline disk as failed and rebuild its data on the other disks. Does not wait for storage.disk_timeout.",
                [_disk, _wait, _timeout, _json],
                (parsed, client, token) =>
                    RebuildAsync(
                        request => DiskRoutes.FailDisk.Call(new(request.Disk)),
                        disk => $"Disk {disk.Id} ({disk.Location}) is {disk.State}.",
                        parsed,
                        client,
                        token
                    )
            ),
            new DiskLayoutCommands(cli, _json).CreateCode(),
            new DiskLayoutCommands(cli, _json).CreateRebalance(),
            new RestoreMetadataCommand(cli).Create(),
        };

    /// <summary>Has the server compare its disks with the metadata. Waits without a time limit, because the duration grows with the store.</summary>
    public static Task<AdminReply<DisksView>> VerifyAsync(AdminClient client, CancellationToken cancellationToken)
    {
        client.DisableTimeout();
        return client.CallAsync(DiskRoutes.ListDisks.Call().With("verify", value: true), cancellationToken);
    }

    // Make a relative path absolute only if the server runs on this machine. A local directory means nothing to a remote server.
    private static string ToServerPath(AdminClient client, string name) =>
        client.Server.IsLoopback && Directory.Exists(name) ? Path.GetFullPath(name) : name;

    private async Task<AdminReply<DiskView>> SendAsync(
        RouteCall<DiskView> call,
        ParseResult parsed,
        AdminClient client,
        CancellationToken cancellationToken
    )
    {
        // The response can take a long time. To plan the change, the server reads the metadata of every object.
        client.DisableTimeout();
        var reply = await client.CallAsync(call, cancellationToken);
        await PrintPlanAsync(parsed, reply.Value);
        return reply;
    }

    private async Task<int> ListAsync(ParseResult parsed, AdminClient client, CancellationToken cancellationToken)
    {
        var verifies = parsed.GetValue(_check);

        // Unlike the verification, this query times out if the server hangs.
        var (view, json) = await client.CallAsync(DiskRoutes.ListDisks.Call(), cancellationToken);
        for (
            var poll = 0;
            verifies && (poll == 0 || view.Problems is [PoolStatus.Unconfirmed]) && poll <= MaxUnconfirmedPolls;
            poll++
        )
        {
            await Task.Delay(poll == 0 ? TimeSpan.Zero : PollInterval, cli.Time, cancellationToken);
            (view, json) = await VerifyAsync(client, cancellationToken);
        }

        await cli.PrintAsync(parsed.GetValue(_json) ? json : DiskTable.Format(view));
        return verifies && view.Problems.Length > 0 ? ExitCodes.Failure : ExitCodes.Success;
    }

    private async Task<int> AddAsync(ParseResult parsed, AdminClient client, CancellationToken cancellationToken)
    {
        var request = new AddDiskRequest(ToServerPath(client, parsed.GetValue(_path)!))
        {
            DryRun = parsed.GetValue(_plan.DryRun),
            Force = parsed.GetValue(_plan.Force),
        };
        var (disk, json) = await SendAsync(DiskRoutes.AddDisk.Call(request), parsed, client, cancellationToken);
        return await PrintAsync(parsed, json, $"Added disk {disk.Id} ({disk.Location}).");
    }

    private async Task<int> DrainAsync(ParseResult parsed, AdminClient client, CancellationToken cancellationToken)
    {
        var timeout = ReadTimeout(parsed);
        if (parsed.GetValue(_cancel) && Array.Find([_wait, _plan.DryRun, _plan.Force], parsed.GetValue) is { } other)
        {
            throw new ConfigurationException($"--cancel cannot be combined with {other.Name}.");
        }

        var (disk, json) = await ChangeAsync(
            request =>
                parsed.GetValue(_cancel)
                    ? DiskRoutes.ActivateDisk.Call(new(request.Disk))
                    : DiskRoutes.DrainDisk.Call(request),
            parsed,
            client,
            cancellationToken
        );
        if (parsed.GetValue(_wait))
        {
            var list = await WaitAsync(
                client,
                timeout,
                view => StalledRepair.FindInDrain(view, other => other.Id == disk.Id),
                IsDrained,
                cancellationToken
            );
            var listed = JsonNode.Parse(list)!["disks"]!
                .AsArray()
                .FirstOrDefault(each => (string?)each!["id"] == disk.Id);
            json = listed?.ToJsonString(AdminResponse.Json)
                ?? JsonSerializer.Serialize(disk, AdminResponse.Json.GetTypeInfo<DiskView>());
        }

        return await PrintAsync(
            parsed,
            json,
            $"Disk {disk.Id} ({disk.Location}) "
                + (
                    disk.SafeToRemove ? "is drained and safe to remove."
                    : parsed.GetValue(_cancel) ? $"is {disk.State}."
                    : "is draining. Keep it attached until 'bleepstore disk list' shows that it is safe to remove."
                )
        );

        bool IsDrained(DisksView view)
        {
            // An offline disk is no longer listed once it is drained.
            disk = Array.Find(view.Disks, other => other.Id == disk.Id)
                ?? disk with
                {
                    State = DiskReporter.NameOf(DiskState.Drained),
                    SafeToRemove = true,
                };
            return disk.State is "draining" or "drained"
                ? disk.SafeToRemove && !view.Problems.Contains(PoolStatus.Unconfirmed, StringComparer.Ordinal)
                : throw new CommandException(ExitCodes.Failure, $"The drain of disk {disk.Id} was canceled.");
        }
    }

    private async Task<int> RebuildAsync(
        Func<MoveRequest, RouteCall<DiskView>> change,
        Func<DiskView, string> describe,
        ParseResult parsed,
        AdminClient client,
        CancellationToken cancellationToken
    )
    {
        var timeout = ReadTimeout(parsed);
        var (disk, json) = await ChangeAsync(change, parsed, client, cancellationToken);
        if (!parsed.GetValue(_wait))
        {
            return await PrintAsync(parsed, json, $"{describe(disk)} Follow the repair with 'bleepstore disk list'.");
        }

        await WaitAsync(
            client,
            timeout,
            StalledRepair.FindInRebuild,
            view =>
                view.Repair is { IsCounting: false, Queued.Blobs: 0, UnderReplicated.Blobs: 0 }
                && !Array.Exists(view.Disks, other => other is { State: "draining", Online: false }),
            cancellationToken
        );
        return await PrintAsync(parsed, json, $"{describe(disk)} The repair is complete.");
    }

    private async Task<AdminReply<DiskView>> ChangeAsync(
        Func<MoveRequest, RouteCall<DiskView>> change,
        ParseResult parsed,
        AdminClient client,
        CancellationToken cancellationToken
    )
    {
        var name = parsed.GetValue(_disk)!;
        var request = new MoveRequest(DiskId.TryParse(name, out _) ? name : ToServerPath(client, name))
        {
            DryRun = parsed.GetValue(_plan.DryRun),
            Force = parsed.GetValue(_plan.Force),
        };
        if (request.DryRun && parsed.GetValue(_wait))
        {
            throw new ConfigurationException("--dry-run cannot be combined with --wait.");
        }

        return await SendAsync(change(request), parsed, client, cancellationToken);
    }

    private Task PrintPlanAsync(ParseResult parsed, DiskView disk)
    {
        if (disk.Plan is { } plan)
        {
            return _plan.PrintAsync(plan, parsed.GetValue(_json) ? TextWriter.Null : cli.Output);
        }

        if (disk.Warning is { } warning)
        {
            return cli.Errors.WriteLineAsync($"bleepstore: warning: {TerminalText.Escape(warning)}");
        }

        return Task.CompletedTask;
    }

    private Task<int> PrintAsync(ParseResult parsed, string json, string text) =>
        cli.PrintAsync(
            parsed.GetValue(_json) ? json
            : parsed.GetValue(_plan.DryRun) ? PlanOptions.NothingChanged
            : TerminalText.Escape(text)
        );

    private TimeSpan ReadTimeout(ParseResult parsed) =>
        ClusterStatusCommand.ParseTimeout(parsed.GetValue(_timeout), parsed.GetValue(_wait));

    /// <summary>
    /// Polls the disk list until <paramref name="isDone"/> returns true, and has the server verify the disks before it returns their JSON.
    /// Polling continues if the server restarts.
    /// </summary>
    private async Task<string> WaitAsync(
        AdminClient client,
        TimeSpan timeout,
        Func<DisksView, CommandException?> findStall,
        Func<DisksView, bool> isDone,
        CancellationToken cancellationToken
    )
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        limit.CancelAfter(timeout);
        var reported = Array.Empty<string>();
        var stall = new StalledRepair();
        try
        {
            for (; ; await Task.Delay(PollInterval, cli.Time, limit.Token))
            {
                string[] lines;
                try
                {
                    var (view, _) = await client.CallAsync(DiskRoutes.ListDisks.Call(), limit.Token);
                    if (view.Repair is not null && isDone(view))
                    {
                        (view, var json) = await VerifyAsync(client, limit.Token);
                        if (isDone(view))
                        {
                            return json;
                        }
                    }

                    var repair = view.Repair
                        ?? throw new CommandException(ExitCodes.Failure, "The server no longer has a disk pool.");
                    stall.ThrowIfLasting(findStall(view));
                    lines = [.. view.Problems, DiskTable.Describe(repair)];
                }
                catch (Exception e)
                    when (e
                            is HttpRequestException
                                or CommandException
                                {
                                    InnerException: HttpRequestException
                                    {
                                        StatusCode: null or >= HttpStatusCode.InternalServerError
                                    }
                                }
                    )
                {
                    lines = [e.Message];
                }

                foreach (var line in lines.Except(reported, StringComparer.Ordinal))
                {
                    await cli.Errors.WriteLineAsync(
                        $"bleepstore: waiting: {TerminalText.Escape(line)}",
                        CancellationToken.None
                    );
                }

                reported = lines;
            }
        }
        catch (OperationCanceledException e)
        {
            throw cancellationToken.IsCancellationRequested
                ? new CommandException(
                    ExitCodes.Interrupted,
                    "The wait was interrupted. The server continues in the background.",
                    e
                )
                : new CommandException(
                    ExitCodes.Failure,
                    $"The work did not finish within {Durations.Format(timeout)}. The server continues in the background.",
                    e
                );
        }
    }
}
