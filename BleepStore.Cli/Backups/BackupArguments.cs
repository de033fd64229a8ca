using BleepStore.Cli.Connection;
using BleepStore.Configuration.Sources;
using BleepStore.Transfer.Backups;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Cli.Backups;

/// <summary>The arguments that the backup and restore commands share.</summary>
/// <param name="Target">A folder or <c>s3://bucket/prefix</c>.</param>
/// <param name="File">The configuration file, or null for the default.</param>
/// <param name="Flags">The settings that were given as command-line options. They override the configuration.</param>
/// <param name="Url">The admin API URL, or null to derive it from the configuration.</param>
/// <param name="Access">Resolves the endpoint and credentials of an S3 target.</param>
internal sealed record BackupArguments(
    string Target,
    string? File,
    IReadOnlyDictionary<string, SourcedValue> Flags,
    string? Url,
    bool IsJson,
    BackupSettings Settings,
    Func<S3Access> Access,
    TimeProvider Time
)
{
    /// <summary>Opens the target with the rate limit, and prints its outages.</summary>
    public IBackupTarget OpenTarget(TextWriter errors)
    {
        var target = BackupTargets.Open(Target, Access);
        target.Line.Limit(Settings.BytesPerSecond);
        target.Line.ReportWaits("the target", errors.WriteLine);
        return target;
    }

    public Task<ServerTarget> FindServerAsync(
        IReadOnlyDictionary<string, string> environment,
        CancellationToken cancellationToken
    ) => ServerTarget.FindAsync(File, Flags, Url, environment, TextWriter.Null, cancellationToken);
}
