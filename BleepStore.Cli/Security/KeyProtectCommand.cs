using System.CommandLine;
using System.Text.Json;
using BleepStore.Admin.Routes;
using BleepStore.Cli.Connection;
using BleepStore.Cli.Printing;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Store;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Cli.Security;

/// <summary>The <c>key protect</c> command. The server converts the keys, and the command adds what the backups hold and need.</summary>
internal sealed class KeyProtectCommand(CommandBuilder cli)
{
    private const string Limits =
        "Run this command on every server to list its files. Exports made with --include-credentials, "
        + "removed disks, and your own copies of the keys and the configuration cannot be found.";

    private readonly Option<bool> _json = new("--json") { Description = "Print the result as JSON" };
    private readonly Option<string[]> _backups = new("--backup")
    {
        Description =
            "A backup folder or s3://BUCKET/PREFIX to search for snapshots that hold or need an old key; may be repeated (default: the configured targets)",
        HelpName = "TARGET",
    };

    public Command Create() =>
        cli.CreateConnected(
            "protect",
            "Move the root key and the SSE-KMS keys into their key services, and list the plaintext copies that remain. Safe to repeat.",
            [_backups, _json],
            cli.AdminUrl,
            RunAsync
        );

    private static IEnumerable<string> Describe(ProtectResult result)
    {
        string[] lines =
        [
            .. Section("Protected keys:", result.Protected),
            .. Section("Keys that are not protected:", result.Local),
            .. Section(
                "Plaintext keys on this server:",
                result.Plaintext.Select(key => $"{key.Key} {key.Id ?? "(unknown)"}: {key.Location}")
            ),
            .. Section(
                "Backup snapshots that hold a plaintext key:",
                result.Backups.Where(use => use.HoldsKey).Select(DescribeUse)
            ),
            .. Section(
                "Backup snapshots that still need a plaintext key:",
                result.Backups.Where(use => !use.HoldsKey).Select(DescribeUse)
            ),
            .. Section("Problems:", result.Problems),
            Advise(),
            result.Searched.Length == 0
                ? "No backups were searched. Name them with --backup."
                : $"Searched backups: {string.Join(", ", result.Searched)}",
            Limits,
        ];
        return lines.Select(LogText.EscapeControls);

        static IEnumerable<string> Section(string title, IEnumerable<string> entries) =>
            entries.Select(entry => "  " + entry).ToList() is [_, ..] found ? found.Prepend(title) : [];

        static string DescribeUse(BackupKeyUse use) =>
            $"{use.Key} {use.Id}: "
            + (
                use.Snapshots is [var only]
                    ? only
                    : $"{use.Snapshots.Length} snapshots from {use.Snapshots[0]} to {use.Snapshots[^1]}"
            )
            + $" in {use.Target}";

        string Advise()
        {
            if (result.Problems.Length > 0)
            {
                return "Do not delete any key until this command succeeds.";
            }

            if (result.Plaintext.Length > 0)
            {
                return "Make a new backup. Then move the plaintext keys offline, and destroy them when no backup needs them.";
            }

            return "No plaintext copy of a protected key was found on this server.";
        }
    }

    private async Task<int> RunAsync(ParseResult parsed, ServerTarget server, CancellationToken cancellationToken)
    {
        var options = server.Options;
        using var client = await server.ConnectAsync(cancellationToken);
        client.DisableTimeout();
        var (report, _) = await client.CallAsync(KeyServiceRoutes.ProtectKeys.Call(), cancellationToken);
        var named = parsed.GetValue(_backups) ?? [];
        string[] targets = named.Length > 0 ? named : [.. options.Backup.All.Select(entry => entry.Target!)];
        var uses = new List<BackupKeyUse>();
        var problems = report.Problems.ToList();
        foreach (var name in targets)
        {
            try
            {
                uses.AddRange(
                    await SearchAsync(name, options, report, mayBeEmpty: named.Length == 0, cancellationToken)
                );
            }
            catch (Exception e)
                when (e is BackupTargetException or BackupCorruptException or IOException or InvalidDataException)
            {
                problems.Add($"Failed to search the backups in {name}. {e.Message}");
            }
        }

        var result = new ProtectResult(
            report.Protected,
            report.Local,
            report.Plaintext,
            targets,
            [.. uses],
            [.. problems]
        );
        await cli.PrintAsync(
            parsed.GetValue(_json)
                ? JsonSerializer.Serialize(result, CommandJson.Output.GetTypeInfo<ProtectResult>())
                : string.Join(Environment.NewLine, Describe(result))
        );
        return problems.Count == 0 ? ExitCodes.Success : ExitCodes.Failure;
    }

    private async Task<List<BackupKeyUse>> SearchAsync(
        string name,
        BleepStoreOptions options,
        ProtectionReport report,
        bool mayBeEmpty,
        CancellationToken cancellationToken
    )
    {
        var settings = BackupTargets.SettingsOf(name, options.Backup);
        await using var target = BackupTargets.Open(
            name,
            () => S3Access.Read(settings, cli.Environment),
            settings.Password
        );
        var found = new List<(string Key, string Id, bool HoldsKey, string Snapshot)>();
        var count = 0;
        await foreach (
            var (manifest, keys, rootId) in BackupKeys.ListAsync(new BackupRepository(target), cancellationToken)
        )
        {
            count++;
            if (rootId is not null && !report.Local.Contains(KeyServiceMonitor.RootKeyName, StringComparer.Ordinal))
            {
                found.Add((KeyServiceMonitor.RootKeyName, rootId, manifest.RootKey is not null, manifest.Name));
            }

            found.AddRange(
                report
                    .Imported.Where(key => !keys.Kms.Any(stored => stored.Id == key.Id))
                    .Select(key => (key.Key, key.Id, false, manifest.Name))
            );
        }

        // A mistyped or unmounted target would otherwise look as if no backup needed the keys.
        return count == 0 && !mayBeEmpty
            ? throw new BackupTargetException("It has no snapshots.")
            :
            [
                .. found
                    .GroupBy(use => (use.Key, use.Id, use.HoldsKey), use => use.Snapshot)
                    .Select(group => new BackupKeyUse(
                        group.Key.Key,
                        group.Key.Id,
                        group.Key.HoldsKey,
                        target.Name,
                        [.. group]
                    )),
            ];
    }

    /// <summary>The JSON output of the command.</summary>
    /// <param name="Searched">The backup targets.</param>
    internal sealed record ProtectResult(
        string[] Protected,
        string[] Local,
        PlaintextKey[] Plaintext,
        string[] Searched,
        BackupKeyUse[] Backups,
        string[] Problems
    );

    /// <summary>The snapshots of one target that contain a key in plaintext, or that cannot be restored without it.</summary>
    internal sealed record BackupKeyUse(string Key, string Id, bool HoldsKey, string Target, string[] Snapshots);
}
