using BleepStore.Metadata.Records;
using BleepStore.Metadata.Snapshots;

namespace BleepStore.Transfer.Backups.Salvage;

/// <summary>What a restore must know of a snapshot's metadata before it writes anything. Its size depends on the buckets, not the objects.</summary>
internal sealed class SnapshotSurvey
{
    private readonly BackupRepository _repository;
    private readonly List<SnapshotRow> _firstRows = [];

    private SnapshotSurvey(BackupRepository repository, SnapshotManifest manifest)
    {
        _repository = repository;
        Manifest = manifest;
    }

    public SnapshotManifest Manifest { get; }

    /// <summary>The damaged chunks.</summary>
    public HashSet<MetadataChunk> Missing { get; } = [];

    public bool MayLackIdentities { get; private set; }

    public bool HasPoolData { get; private set; }

    public KeyNeeds Needs { get; } = new();

    /// <summary>Bucket names by ID.</summary>
    public Dictionary<long, string> Buckets { get; } = [];

    public Dictionary<long, LostBucket> LostBuckets { get; } = [];

    /// <summary>The accounts that own buckets.</summary>
    public HashSet<string> Owners { get; } = new(StringComparer.Ordinal);

    public IReadOnlyDictionary<string, string> Properties { get; private set; } = SnapshotRow.NoProperties;

    /// <summary>The keys that the surviving secrets need.</summary>
    public BackupKeys Keys =>
        BackupKeys.Of(
            MayLackIdentities && Manifest.RootKey is null ? Manifest with { RootKeyId = null } : Manifest,
            _firstRows
        );

    public static async Task<SnapshotSurvey> RunAsync(
        BackupRepository repository,
        SnapshotManifest manifest,
        CancellationToken cancellationToken
    )
    {
        var survey = new SnapshotSurvey(repository, manifest);
        await foreach (
            var entry in SnapshotEntry.ReadAsync(manifest.Metadata, repository.FindChunkAsync, cancellationToken)
        )
        {
            survey.Observe(entry);
        }

        if (survey.LostBuckets.Count > 0)
        {
            await survey.NameLostBucketsAsync(cancellationToken);
        }

        return survey;
    }

    /// <summary>Reads exactly the entries that the survey saw.</summary>
    /// <exception cref="BackupCorruptException">Another chunk has been damaged since.</exception>
    public IAsyncEnumerable<SnapshotEntry> ReadAsync(CancellationToken cancellationToken) =>
        SnapshotEntry.ReadAsync(Manifest.Metadata, ReadChunkAsync, cancellationToken);

    /// <summary>Looks the names up in the other snapshots of the timeline, where an ID means the same bucket, and invents the rest.</summary>
    private async Task NameLostBucketsAsync(CancellationToken cancellationToken)
    {
        var seen = Manifest.Metadata.Select(chunk => chunk.File).ToHashSet(StringComparer.Ordinal);
        var chunks = _repository
            .ReadManifestsAsync(cancellationToken)
            .Where(other => other.Timeline == Manifest.Timeline)
            .SelectMany(other => other.Metadata.Where(chunk => seen.Add(chunk.File)))
            .TakeWhile(_ => LostBuckets.Values.Any(lost => lost.Name is null));
        await foreach (var chunk in chunks)
        {
            foreach (var row in await _repository.FindChunkAsync(chunk, cancellationToken) ?? [])
            {
                if (row.Record is BucketRecord bucket && LostBuckets.TryGetValue(bucket.BucketId, out var lost))
                {
                    lost.Name ??= bucket.Name;
                }
            }
        }

        foreach (var (id, lost) in LostBuckets)
        {
            for (var number = id; lost.Name is null || Buckets.ContainsValue(lost.Name); number++)
            {
                lost.Name = $"recovered-{number}";
            }

            Buckets[id] = lost.Name;
        }
    }

    private async ValueTask<List<SnapshotRow>?> ReadChunkAsync(
        MetadataChunk chunk,
        CancellationToken cancellationToken
    ) =>
        Missing.Contains(chunk)
            ? null
            : await _repository.FindChunkAsync(chunk, cancellationToken)
                ?? throw new BackupCorruptException(chunk.File);

    private void Observe(SnapshotEntry entry)
    {
        var row = entry.Row;
        Needs.Observe(row);
        if (entry.Gap is { } gap)
        {
            Missing.UnionWith(gap.Chunks);
            MayLackIdentities |= gap.MayHoldIdentities;
        }

        if (_firstRows.Count < BackupKeys.RowCount)
        {
            _firstRows.Add(row);
        }

        HasPoolData = HasPoolData || IsInPool(row) || entry.Details.Exists(IsInPool);
        Properties = row.Properties;
        if (row.Record is BucketRecord bucket)
        {
            Buckets[bucket.BucketId] = bucket.Name;
            Owners.Add(bucket.OwnerId);
        }
        else if (entry.BucketId is { } id && !Buckets.ContainsKey(id))
        {
            LostBuckets.TryAdd(id, new LostBucket(id));
            LostBuckets[id].Observe(row);
        }
    }

    private static bool IsInPool(SnapshotRow row) => row.Segments.Any(segment => segment.Backend == PoolRows.Backend);
}
