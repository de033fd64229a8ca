using BleepStore.Cli.Connection;
using BleepStore.Configuration.Sources;
using BleepStore.Maintenance.Settings;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Cli.Backups;

/// <summary>The arguments that the backup and restore commands share.</summary>
/// <param name="Target">A folder or <c>s3://bucket/prefix</c>.</param>
/// <param name="File">The configuration file, or null for the default.</param>
/// <param name="Flags">The settings that were given as command-line options. They override the configuration.</param>
/// <param name="Url">The admin API URL, or null to derive it from the configuration.</param>
/// <param name="ReadAccess">Resolves the endpoint and credentials of an S3 target from the options and its settings.</param>
internal sealed record BackupArguments(
    string Target,
    string? File,
    IReadOnlyDictionary<string, SourcedValue> Flags,
    string? Url,
    bool IsJson,
    BackupSettings Settings,
    Func<BackupOptions, S3Access> ReadAccess,
    TimeProvider Time
)
{
    /// <summary>The <c>backup</c> section. A command with <c>--data</c> sets it when it has loaded the configuration.</summary>
    public required BackupOptions Configured { get; init; }

    /// <summary>The password from an option, an empty string for <c>--no-password</c>, or null.</summary>
    public string? GivenPassword { get; init; }

    /// <summary>Asks for the password. Null outside a terminal.</summary>
    public Func<string>? AskPassword { get; init; }

    public BackupOptions TargetSettings => BackupTargets.SettingsOf(Target, Configured);

    /// <summary>Null if none is set, and empty for <c>--no-password</c>.</summary>
    public string? Password => GivenPassword ?? TargetSettings.Password;

    public S3Access Access() => ReadAccess(TargetSettings);

    /// <summary>Takes the settings from the configuration that was loaded to find a server, if there is one.</summary>
    public BackupArguments With(ServerTarget server) =>
        server.HasConfiguration ? this with { Configured = server.GetConfiguration().Backup } : this;

    /// <summary>Opens the target with its password and the rate limit, and prints its outages.</summary>
    public EncryptableTarget OpenTarget(TextWriter errors)
    {
        var target = BackupTargets.Open(Target, Access, Password, AskPassword);
        target.Line.Limit(Settings.BytesPerSecond);
        target.Line.ReportWaits("the target", errors.WriteLine);
        return target;
    }

    public Task<ServerTarget> FindServerAsync(
        IReadOnlyDictionary<string, string> environment,
        CancellationToken cancellationToken
    ) => ServerTarget.FindAsync(File, Flags, Url, environment, TextWriter.Null, cancellationToken);
}
