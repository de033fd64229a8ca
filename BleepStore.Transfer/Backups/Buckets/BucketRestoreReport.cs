using System.Collections.Concurrent;
using BleepStore.Maintenance.Integrity;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.Transfer.Import;

namespace BleepStore.Transfer.Backups.Buckets;

/// <summary>What a bucket restore has done so far, or would do in a dry run. The counts are object versions.</summary>
/// <param name="Unchanged">Versions that the store already has.</param>
/// <param name="Conflicts">Versions that were skipped because the store has different data under their key.</param>
/// <param name="ConflictKeys">The keys of the first <see cref="CheckRun.MaxRetainedFindings"/> conflicts.</param>
internal sealed record BucketRestoreResult(
    bool DryRun,
    long Restored,
    long RestoredBytes,
    long Unchanged,
    long Conflicts,
    string[] ConflictKeys,
    string[] Notes
)
{
    /// <summary>Distinguishes this record from the other lines of <c>--json</c> output.</summary>
    public string Type { get; init; } = "result";
}

/// <summary>Collects the results of a bucket restore. Thread-safe.</summary>
internal sealed class BucketRestoreReport(string target, bool isDryRun)
{
    private readonly ConcurrentQueue<string> _conflictKeys = [];
    private readonly ConcurrentQueue<string> _notes = [];
    private readonly CopiedLocks _locks = new(isDryRun);
    private long _restored;
    private long _restoredBytes;
    private long _unchanged;
    private long _conflicts;
    private long _withheld;

    public string Target => target;

    /// <summary>Null until the snapshot has been selected.</summary>
    public string? Snapshot { get; set; }

    /// <summary>Null until the destination is known.</summary>
    public RestoreReview? Review { get; set; }

    /// <summary>The number of versions that were not restored, because the public would gain access to them or to a newer version.</summary>
    public long Withheld => Interlocked.Read(ref _withheld);

    public void AddWithheld() => Interlocked.Increment(ref _withheld);

    public void AddNote(string note) => _notes.Enqueue(note);

    public void AddUnchanged() => Interlocked.Increment(ref _unchanged);

    public void AddRestored(long bytes)
    {
        Interlocked.Increment(ref _restored);
        Interlocked.Add(ref _restoredBytes, bytes);
    }

    /// <summary>Counts the locks that the writes of a version create in a bucket.</summary>
    public void AddLocks(BucketRecord bucket, ObjectRecord version, List<RestoreStep> steps, DateTimeOffset now)
    {
        if (version.IsDeleteMarker)
        {
            return;
        }

        var hasDefault = bucket.DefaultRetention is not null;
        if (steps.Exists(step => step.Mode == RestoreMode.Original))
        {
            _locks.Add(version.Lock, hasDefault, now);
        }

        if (steps.Exists(step => step.Mode == RestoreMode.NewVersion))
        {
            _locks.Add(bucket.DefaultRetention?.ApplyTo(version.Lock, now) ?? version.Lock, hasDefault, now);
            if (version.Lock.LegalHold == LegalHold.On)
            {
                _locks.AddRevivedHold();
            }
        }
    }

    public void AddConflict(string key)
    {
        if (Interlocked.Increment(ref _conflicts) <= CheckRun.MaxRetainedFindings)
        {
            _conflictKeys.Enqueue(key);
        }
    }

    public BucketRestoreResult ToResult() =>
        new(
            isDryRun,
            _restored,
            _restoredBytes,
            _unchanged,
            _conflicts,
            [.. _conflictKeys],
            [.. _notes, .. Review?.Describe() ?? [], .. _locks.Describe().Select(text => $"Warning: {text}")]
        );
}
