using System.Collections.Concurrent;
using BleepStore.Common;
using BleepStore.Maintenance.Settings;
using BleepStore.Metadata;
using BleepStore.Transfer.Backups.Targets;

namespace BleepStore.Transfer.Backups;

/// <summary>
/// Reports the <see cref="SnapshotMarks"/> in the configured targets and in the folders of recent backups. It reads the targets, because any
/// host can verify or repair one. An unavailable or unmounted target keeps its last result.
/// </summary>
internal sealed class BackupDamage(IMetadataStore metadata, BackupOptions options, TargetOpener openTarget)
{
    private const int MaxFolders = 8;

    private static readonly TimeSpan ReadTimeout = TimeSpan.FromSeconds(15);

    private readonly Lock _lock = new();
    private readonly ConcurrentDictionary<string, StatusFinding> _findings = [];
    private Task _reading = Task.CompletedTask;

    public IEnumerable<StatusFinding> Findings => _findings.Values;

    /// <summary>Returns the finding about one target, or null.</summary>
    public StatusFinding? Find(string target) =>
        _findings.FirstOrDefault(found => BackupTargets.AreSame(target, found.Key)).Value;

    /// <summary>Reads the targets again. Never fails, and abandons a target that hangs.</summary>
    public async Task RefreshAsync(CancellationToken cancellationToken)
    {
        Task reading;
        lock (_lock)
        {
            // A dead mount blocks its thread, so callers share one read.
            _reading = _reading.IsCompleted ? Task.Run(ReadAllAsync, CancellationToken.None) : _reading;
            reading = _reading;
        }

        await reading.WaitAsync(ReadTimeout, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <summary>Reads a target. Returns true if it has a marked snapshot.</summary>
    public async Task<bool> ReadAsync(IBackupTarget target, CancellationToken cancellationToken)
    {
        var repository = new BackupRepository(target);
        if (await repository.Marks.ListAsync(cancellationToken) is [.., var latest] marked)
        {
            var snapshots =
                marked.Count == 1 ? $"Snapshot {latest} has" : $"{marked.Count} snapshots, up to {latest}, have";
            _findings[target.Name] = StatusKinds.BackupDamaged.Create(
                $"{snapshots} missing or corrupt files in {target.Name}."
            );
        }
        else if (
            _findings.ContainsKey(target.Name) && !(await repository.ListSnapshotsAsync(cancellationToken)).IsEmpty
        )
        {
            _findings.TryRemove(target.Name, out _);
        }

        return _findings.ContainsKey(target.Name);
    }

    private async Task ReadAllAsync()
    {
        using var timeout = new CancellationTokenSource(ReadTimeout);
        var token = timeout.Token;
        var recent = await BackupReceipt.ListFoldersAsync(metadata, token);
        var folders = recent.Take(MaxFolders).Union(_findings.Keys.Where(name => !BackupTargets.IsS3(name)));
        var reads = folders.Select(folder => OpenAndReadAsync(() => new FolderTarget(folder))).ToList();
        reads.AddRange(options.All.Select(entry => OpenAndReadAsync(() => openTarget(entry.Target!))));
        await Task.WhenAll(reads);

        async Task OpenAndReadAsync(Func<IBackupTarget> open)
        {
            // One blocked target must not delay the others.
            await Task.Yield();
            await using var target = open();
            await ReadAsync(target, token);
        }
    }
}
