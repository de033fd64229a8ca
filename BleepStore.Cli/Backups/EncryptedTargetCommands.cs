using System.CommandLine;
using BleepStore.Common;
using BleepStore.Configuration;
using BleepStore.Provisioning.Store;
using BleepStore.Provisioning.Store.Restore;
using BleepStore.S3.Wire.Protocol;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Cli.Backups;

/// <summary>The commands that only an encrypted target has: <c>backup password</c> and <c>backup config</c>.</summary>
internal sealed class EncryptedTargetCommands(CommandBuilder cli, TargetOptions shared)
{
    private readonly Option<string?> _newPassword = new("--new-password-file")
    {
        Description = "File with the new password (default: ask for it)",
        HelpName = "FILE",
    };
    private readonly Option<string> _folder = new("--to")
    {
        Description = "Folder to write the files to",
        HelpName = "DIR",
        Required = true,
    };
    private readonly Option<string?> _snapshot = new("--snapshot")
    {
        Description = "Snapshot to read: its name, the start of its name, or a point in time (default: the latest)",
        HelpName = "NAME",
    };

    public IEnumerable<Command> All =>
        [
            shared.CreateCommand(
                "password",
                "Change the password of an encrypted target.",
                [_newPassword, .. shared.S3, shared.Config],
                ChangePasswordAsync
            ),
            shared.CreateCommand(
                "config",
                "Write the configuration that an encrypted target holds to a folder, with its secret files.",
                [_folder, _snapshot, .. shared.S3, shared.Config],
                ExtractAsync
            ),
        ];

    /// <summary>Writes a restored snapshot's configuration to the data directory, where no server reads it unasked.</summary>
    public static async Task ExtractAfterRestoreAsync(
        SnapshotManifest manifest,
        BleepStoreOptions options,
        TextWriter errors
    )
    {
        if (manifest.Configuration is not { } saved)
        {
            return;
        }

        var data = Path.GetDirectoryName(Path.GetFullPath(options.Metadata.SqlitePath));
        var folder = Path.Join(data, $"configuration-{manifest.Name}");
        try
        {
            ConfigurationBackup.Extract(saved, folder);
            var keys = ShellText.Quote(Path.Join(folder, ConfigurationBackup.KeysFile));
            await errors.WriteLineAsync(
                $"bleepstore: The original's configuration and secrets are in {folder}. Move them to a safe place. "
                    + $"To start the server with only its root credentials and SSE-KMS keys, first load them: set -a; . {keys}; set +a"
            );
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            await errors.WriteLineAsync(
                $"bleepstore: warning: Failed to write the original's configuration. {e.Message} Get it with 'bleepstore backup config'."
            );
        }
    }

    private async Task<int> ChangePasswordAsync(
        BackupArguments arguments,
        ParseResult parsed,
        CancellationToken cancellationToken
    )
    {
        await using var target = arguments.OpenTarget(cli.Errors);
        if (target.Folder is { } folder)
        {
            await FileOwners.RequireForBackupAsync(folder, store: null, cancellationToken);
        }

        await target.Key.RequireCipherAsync(cancellationToken);
        var password = parsed.GetValue(_newPassword) is { } file
            ? PasswordOptions.ReadFile(_newPassword, file)
            : shared.Passwords.AskTwice("New password");
        await using var targetLock = new BackupLock(new BackupRepository(target), arguments.Time);
        await targetLock.AcquireAsync(cancellationToken);
        await target.Key.ChangePasswordAsync(password, cancellationToken);
        return await cli.PrintAsync(
            $"Changed the password of {target.Name}. If a server backs up to it, change its setting and restart it."
        );
    }

    private async Task<int> ExtractAsync(
        BackupArguments arguments,
        ParseResult parsed,
        CancellationToken cancellationToken
    )
    {
        var folder = parsed.GetValue(_folder) is { Length: > 0 } path
            ? path
            : throw new ConfigurationException($"{_folder.Name} must name a folder.");
        await using var target = arguments.OpenTarget(cli.Errors);
        var repository = new BackupRepository(target);
        var name = await repository.SelectSnapshotAsync(parsed.GetValue(_snapshot), cancellationToken);
        var saved = (await repository.ReadManifestAsync(name, cancellationToken)).Configuration
            ?? throw new BackupTargetException(
                $"Snapshot {name} has no configuration. Only an encrypted target holds one."
            );
        try
        {
            var lines = ConfigurationBackup
                .Extract(saved, folder)
                .Select(file => LogText.EscapeControls($"{Path.Join(folder, file.Name)}  {file.Origin}"));
            return await cli.PrintAsync(string.Join('\n', lines.Prepend($"snapshot {name} in {target.Name}")));
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new BackupTargetException($"Failed to write the configuration. {e.Message}", e);
        }
    }
}
