namespace BleepStore.Transfer.Backups;

/// <summary>Remembers which snapshots have a damaged file. A mark is an empty file, so it needs neither the target's lock nor free space.</summary>
internal sealed class SnapshotMarks(BackupRepository repository)
{
    /// <summary>Lists the marked snapshots that still exist, oldest first.</summary>
    public async Task<List<string>> ListAsync(CancellationToken cancellationToken)
    {
        var marked = await repository.ListRunsAsync(
            BackupLayout.Snapshots,
            BackupLayout.CorruptSuffix,
            cancellationToken
        );
        return marked.Count == 0 ? [] : [.. marked.Intersect(await repository.ListSnapshotsAsync(cancellationToken))];
    }

    public ValueTask AddAsync(string snapshot, CancellationToken cancellationToken) =>
        repository.Target.WriteAsync(FileOf(snapshot), ReadOnlyMemory<byte>.Empty, cancellationToken);

    public ValueTask RemoveAsync(string snapshot, CancellationToken cancellationToken) =>
        repository.Target.DeleteAsync(FileOf(snapshot), cancellationToken);

    private static string FileOf(string snapshot) => $"{BackupLayout.Snapshots}/{snapshot}{BackupLayout.CorruptSuffix}";
}
