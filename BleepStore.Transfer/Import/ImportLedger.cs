using System.Buffers.Binary;
using System.Globalization;
using BleepStore.S3.Operations.Import;
using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Import;

/// <summary>
/// Determines why a source version is missing from the target: either a user deleted it from the target ("locally"), or it was never
/// imported. The import keeps no list of imported versions. Instead, each run saves a checkpoint with three values: the newest timestamp of
/// the imported versions, their count, and the sum of their hashes. A version dated at or before that timestamp was usually imported. The
/// exception is a slow upload: some servers date an upload by its start, so it can appear after the run with an old timestamp. To detect
/// such uploads, the next run recomputes the count and the sum for all versions up to the checkpoint's timestamp, and compares them with
/// the checkpoint.
/// </summary>
internal sealed class ImportLedger(ImportCheckpoint? previous)
{
    private const int MaxFailures = 256;

    private readonly Lock _lock = new();
    private readonly HashSet<string> _failedBefore = new(previous?.Failed ?? [], StringComparer.Ordinal);
    private readonly HashSet<string> _failed = new(StringComparer.Ordinal);
    private DateTimeOffset _through = previous?.Through ?? default;
    private Tally _accounted;
    private Tally _covered;
    private Tally _unexplained;

    /// <summary>
    /// True if the import skipped a version that is missing from the target, because <see cref="Covers"/> indicates that an earlier run
    /// imported it.
    /// </summary>
    public bool HasSkipped { get; set; }

    /// <summary>Whether the recomputed count and sum match the previous checkpoint. If so, every version that the checkpoint covers was imported.</summary>
    public bool IsConfirmed => _unexplained is { Count: 0, Sum: 0 };

    /// <summary>
    /// Whether versions have appeared at the source since the previous run, but are dated before that run's checkpoint. Such versions were
    /// never imported.
    /// </summary>
    public bool HasLateVersions => _unexplained.Count < 0;

    /// <summary>Compares the totals with the previous checkpoint, once every key has been recorded.</summary>
    public void Compare() => _unexplained = new Tally(previous?.Count ?? 0, previous?.Sum ?? 0).Plus(_covered, -1);

    /// <summary>
    /// Returns true if an earlier run probably imported a version. That is the case if the version is dated at or before the previous
    /// checkpoint's timestamp, and the checkpoint does not list the version as failed.
    /// </summary>
    public bool Covers(RemoteVersion version) =>
        version.LastModified <= previous?.Through && !_failedBefore.Contains(DigestOf(version));

    /// <summary>Records a source version.</summary>
    /// <param name="isFailed">True if this run failed to import the version.</param>
    public void Add(VersionPlan plan, bool isFailed)
    {
        var source = plan.Source;
        var digest = DigestOf(plan.Source);
        lock (_lock)
        {
            _through = source.LastModified > _through ? source.LastModified : _through;
            _accounted = _accounted.Add(digest, 1);

            // This version was overwritten at the source after it was imported. The target still holds the old copy, and the previous
            // checkpoint counted that copy. Count the old copy here too, so that the recomputed totals match the checkpoint.
            if (plan is { State: VersionState.Outdated, Stored: { Mark: not null } stored })
            {
                _covered =
                    stored.LastModified <= previous?.Through && !_failedBefore.Contains(digest)
                        ? _covered.Add(DigestOf(stored), 1)
                        : _covered;
            }
            else if (Covers(source))
            {
                _covered = _covered.Add(digest, 1);
            }
        }

        if (isFailed)
        {
            MarkFailed(source);
        }
    }

    /// <summary>Records that a version is not in the target. The version must already have been passed to <see cref="Add"/>.</summary>
    public void MarkFailed(RemoteVersion version)
    {
        lock (_lock)
        {
            _accounted = _accounted.Add(DigestOf(version), -1);
            if (_failed.Count <= MaxFailures)
            {
                _failed.Add(DigestOf(version));
            }
        }
    }

    /// <summary>Records an imported version that the source no longer has.</summary>
    public void AddDeletedAtSource(StoredVersion version, bool isKept)
    {
        lock (_lock)
        {
            _covered = version.LastModified <= previous?.Through ? _covered.Add(DigestOf(version), 1) : _covered;
            _accounted = isKept ? _accounted.Add(DigestOf(version), 1) : _accounted;
        }
    }

    /// <summary>Returns the checkpoint for the next run. If more than <see cref="MaxFailures"/> versions failed, the checkpoint is empty.</summary>
    /// <param name="staysUnconfirmed">True to keep the difference from the previous checkpoint, so that the next run finds it too.</param>
    public ImportCheckpoint ToCheckpoint(string scope, bool staysUnconfirmed)
    {
        var total = staysUnconfirmed ? _accounted.Plus(_unexplained, 1) : _accounted;
        return _failed.Count > MaxFailures
            ? new ImportCheckpoint(scope, default, 0, 0, [])
            : new ImportCheckpoint(scope, _through, total.Count, total.Sum, [.. _failed.Order(StringComparer.Ordinal)]);
    }

    private static string DigestOf(RemoteVersion version) =>
        DigestOf(version.Key, version.VersionId, version.IsDeleteMarker ? "" : version.ETag, version.LastModified);

    private static string DigestOf(StoredVersion version) =>
        DigestOf(version.Key, version.VersionId, version.ETag, version.LastModified);

    private static string DigestOf(string key, string versionId, string eTag, DateTimeOffset time) =>
        ImportMark.Digest(key, versionId, eTag, time.UtcTicks.ToString(CultureInfo.InvariantCulture));

    /// <summary>A summary of a set of versions that does not depend on their order.</summary>
    [System.Runtime.InteropServices.StructLayout(System.Runtime.InteropServices.LayoutKind.Auto)]
    private readonly record struct Tally(long Count, int Sum)
    {
        public Tally Add(string digest, int times) =>
            Plus(new Tally(1, BinaryPrimitives.ReadInt32BigEndian(Convert.FromBase64String(digest))), times);

        public Tally Plus(Tally other, int times) =>
            new(Count + (times * other.Count), unchecked(Sum + (times * other.Sum)));
    }
}
