using System.Globalization;
using System.Text.Json.Nodes;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Checks;
using BleepStore.Cli.Connection;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Configuration.Values;
using BleepStore.Provisioning.Startup;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Buckets;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Cli.Backups;

/// <summary>Runs a backup or bucket restore on a server and displays its progress. Interrupting the command cancels the job.</summary>
internal sealed class RemoteBackup(ServerTarget target, BackupArguments arguments, CheckReport report)
{
    private const int MaxKeyLength = 1024;

    /// <summary>Runs a backup and returns the exit code.</summary>
    /// <param name="reason">
    /// The exception from a failed attempt to open the store in this process, if any. It is rethrown if no server responds either.
    /// </param>
    public async Task<int> RunAsync(CancellationToken stop, CommandException? reason = null)
    {
        using var client = await target.ConnectAsync(stop);
        bool hasSeveralTargets;
        try
        {
            hasSeveralTargets = (await client.CallAsync(BackupRoutes.GetBackup.Call(), stop)).Value.Targets is not null;
        }
        catch (CommandException e) when (reason is not null && e.InnerException is HttpRequestException)
        {
            throw reason;
        }

        var settings = arguments.Settings;
        var request = new BackupRequest
        {
            Target = arguments.Target,
            Keep = settings.Keep,
            WithRootKey = settings.WithRootKey,
            AllowUnmounted = settings.AllowsUnmounted,
            CallerView = target.Local is null ? null : FolderView.Find(arguments.Target),
            Rate = settings.BytesPerSecond.ToString(CultureInfo.InvariantCulture),
        };
        var start = BackupRoutes.StartBackup.Call((BackupRequest)await CompleteAsync(request, client.Server, stop));
        var job = new RemoteJob<BackupRoutes.BackupView>(
            "backup",
            start,
            BackupRoutes.GetBackup,
            BackupRoutes.StopBackup,
            view => view.Backup
        )
        {
            Selector = hasSeveralTargets
                ? (BackupRoutes.TargetParameter, BackupTargets.Normalize(arguments.Target))
                : null,
        };
        var (run, reply) = await RemoteRun.RunAsync(client, report, report.Show, job, stop);
        ShowSnapshot(reply.Value.Snapshot, reply.Value.Target);
        report.ShowSummary(run);
        return BackupCommand.ExitCodeOf(run);
    }

    /// <summary>Runs a bucket restore and returns the exit code.</summary>
    public async Task<int> RestoreAsync(RestoreRequest request, TextWriter output, CancellationToken stop)
    {
        using var client = await target.ConnectAsync(stop);
        if (request.RootKey is not null)
        {
            RequirePrivate(client.Server);
        }

        var start = RestoreRoutes.StartRestore.Call((RestoreRequest)await CompleteAsync(request, client.Server, stop));
        var job = new RemoteJob<RestoreRoutes.RestoreView>(
            "restore",
            start,
            RestoreRoutes.GetRestore,
            RestoreRoutes.StopRestore,
            view => view.Restore
        );
        var (run, reply) = await RemoteRun.RunAsync(client, report, report.Show, job, stop);
        ShowSnapshot(reply.Value.Snapshot, reply.Value.Target);
        foreach (
            var line in arguments.IsJson
                ? [JsonNode.Parse(reply.Json)!["result"]!.ToJsonString()]
                : Describe(reply.Value.Result!, request.Overwrite)
        )
        {
            await output.WriteLineAsync(line.AsMemory(), CancellationToken.None);
        }

        report.ShowSummary(run);
        return BackupCommand.ExitCodeOf(run);
    }

    /// <summary>Checks that a root key may be sent to a server.</summary>
    /// <exception cref="ConfigurationException">It would cross the network unencrypted.</exception>
    public static void RequirePrivate(Uri server)
    {
        if (!IsPrivate(server))
        {
            throw new ConfigurationException(
                $"--root-key sends the key to the server, but {server} uses neither TLS nor loopback. "
                    + "Run the command on the server's host with a loopback URL, or pass an https URL to --url."
            );
        }
    }

    private static bool IsPrivate(Uri server) => server.Scheme == Uri.UriSchemeHttps || server.IsLoopback;

    private static string[] Describe(BucketRestoreResult result, bool overwrite) =>
        [
            .. result.Notes.Select(LogText.EscapeControls),
            .. result
                .ConflictKeys.Distinct()
                .Order(StringComparer.Ordinal)
                .Select(key =>
                    $"conflict: {LogText.Escape(key, MaxKeyLength)}: not restored, because the existing object has different data"
                ),
            $"{(result.DryRun ? "Would restore" : "Restored")} {Plural.PlainCount(result.Restored, "version")} "
                + $"({ByteSizes.Describe(result.RestoredBytes)}); "
                + $"{result.Unchanged} unchanged, {Plural.PlainCount(result.Conflicts, "conflict")}."
                + (
                    result.Conflicts > 0 && !overwrite
                        ? " Use --overwrite to replace changed objects, or --to-bucket to restore into another bucket."
                        : ""
                ),
        ];

    private void ShowSnapshot(string? snapshot, string? location)
    {
        if (snapshot is not null)
        {
            report.ShowSnapshot(snapshot, location!);
        }
    }

    private async Task<BackupTargetRequest> CompleteAsync(
        BackupTargetRequest request,
        Uri server,
        CancellationToken cancellationToken
    )
    {
        if (arguments.Password is { Length: > 0 } && !IsPrivate(server))
        {
            throw new ConfigurationException(
                $"The target's password would be sent to the server, but {server} uses neither TLS nor loopback. "
                    + "Run the command on the server's host with a loopback URL, or pass an https URL to --url."
            );
        }

        request = request with { Target = BackupTargets.Normalize(request.Target), Password = arguments.Password };
        if (!BackupTargets.IsS3(request.Target))
        {
            return request;
        }

        var access = arguments.Access();
        request = request with { EndpointUrl = access.EndpointUrl, Region = access.Region };

        // Send the backup target's S3 credentials to the server only over TLS or loopback. If none are sent, the server uses its own. Never
        // send the credentials of a managed identity: they expire, and the server can renew only credentials that it obtained itself.
        var configured = BackupTargets.SettingsOf(request.Target, target.Options.Backup);
        if (access.Credentials is null || configured.UseManagedIdentity || !IsPrivate(server))
        {
            return request;
        }

        var keys = await access.Credentials.GetCredentialsAsync().WaitAsync(cancellationToken);
        return request with
        {
            AccessKey = keys.AccessKey,
            SecretKey = keys.SecretKey,
            SessionToken = keys.UseToken ? keys.Token : null,
        };
    }
}
