using System.Collections.Concurrent;
using BleepStore.Tests.S3.Fuzz;

namespace BleepStore.Tests.Faults.Lifetime;

/// <summary>Counts how often each feature has met each event on the same object, and passed the checks that followed. Thread-safe.</summary>
internal sealed class Coverage
{
    private const string OpenUpload = "open upload";
    private const string RevokedKey = "revoked key";

    private static readonly (string Name, Func<Specimen, bool> Has)[] ObjectFeatures =
    [
        ("empty", it => it.Length == 0),
        ("inline", it => it.Length > 0 && it.Length <= it.Settings.InlineThreshold),
        ("small", it => it.Length is > 4096 and <= 8192),
        ("large", it => it.Length > 256 << 10),
        ("multipart", it => it.Version.IsMultipart),
        ("copy", it => it.Version.IsCopy),
        ("null version", it => it.Version.Id == ModelVersion.Null),
        ("noncurrent", it => it.Length >= 0 && it.Bucket.Keys[it.Key][0].Id != it.Version.Id),
        ("delete marker", it => it.Version.IsMarker),
        ("headers", it => it.Version.Headers.Count > 0),
        ("omitted headers", it =>
            it.Length >= 0 && it.Version.Headers.Count == 0 && it.Version.ContentType == Versions.Plain([]).ContentType
        ),
        ("checksum", it => it.Version.Checksum is not null),
        ("tags", it => it.Version.Tags.Count > 0),
        ("retention", it => it.Version.Retention is not null),
        ("legal hold", it => it.Version.HasLegalHold),
        ("public ACL", it => it.Version.IsPublic),
        ("SSE-S3", it => it.Version.Encryption == ModelEncryption.S3),
        ("SSE-KMS", it => it.Version.Encryption == ModelEncryption.Kms),
        ("SSE-C", it => it.Version.Encryption == ModelEncryption.Customer),
        ("tiered", it => it.Version.Class == ModelVersion.Infrequent),
        ("archived", it => it.Version.Class == ModelVersion.Archive),
        ("lifecycle", it => it.Bucket.Settings.ContainsKey("lifecycle") && LifecycleModel.Selects(it.Key)),
        ("replication", it => Standby.Replicates(it.Bucket, it.Key)),
        ("notifications", it => it.Bucket.Settings.ContainsKey("notification")),
        ("quota", it => it.Bucket.Quota is not null),
    ];

    private static readonly (string Feature, string Event, string Reason)[] Unsupported =
    [
        ("SSE-C", "import", "the import does not have the key, and reports the version"),
        ("SSE-C", "failover", "replication does not have the key, and leaves the version out"),
        ("delete marker", "recall", "a marker has no data"),
        ("noncurrent", "rewind", "a rewind restores the version that was current"),
        (OpenUpload, "import", "uploads are not imported"),
        (OpenUpload, "failover", "uploads are not replicated"),
        (OpenUpload, "new-standby", "uploads are not replicated"),
        (OpenUpload, "bucket-restore", "uploads are not restored into a running server"),
        (OpenUpload, "rewind", "a rewind acts only on versions"),
    ];

    private readonly ConcurrentDictionary<(string Feature, string Event), int> _meetings = new();

    private static IEnumerable<(string Feature, string Event)> SupportedPairs =>
        from feature in ObjectFeatures.Select(feature => feature.Name).Concat([OpenUpload, RevokedKey])
        from kind in StepKinds.Events
        where !Array.Exists(Unsupported, pair => pair.Feature == feature && pair.Event == kind.Name)
        select (feature, kind.Name);

    /// <summary>Records an event that has passed its checks.</summary>
    /// <param name="before">The state that the event found. A version counts if the event acted on it, and it was compared afterward.</param>
    public void Record(World world, StepKind kind, S3Model before, SiteSettings settings)
    {
        var met = new HashSet<string>(StringComparer.Ordinal);
        foreach (var bucket in before.Buckets.Values)
        {
            var after = world.Model.Buckets.GetValueOrDefault(bucket.Name);
            foreach (
                var (key, version) in bucket.Versions.Where(entry =>
                    world.Affects(bucket, entry.Key, entry.Version)
                    && after?.Version(entry.Key, entry.Version.Id) is not null
                )
            )
            {
                var specimen = new Specimen(settings, bucket, key, version);
                met.UnionWith(ObjectFeatures.Where(feature => feature.Has(specimen)).Select(feature => feature.Name));
            }

            if (bucket.Uploads.Values.Any(upload => upload.Parts.Count > 0 && world.Affects(bucket, upload.Key, null)))
            {
                met.Add(OpenUpload);
            }
        }

        if (met.Count > 0 && before.AccessKeys.Exists(key => !key.Works))
        {
            met.Add(RevokedKey);
        }

        foreach (var feature in met)
        {
            _meetings.AddOrUpdate((feature, kind.Name), 1, (_, count) => count + 1);
        }
    }

    public string[] ListMissing() =>
        [
            .. SupportedPairs
                .Where(pair => !_meetings.ContainsKey(pair))
                .GroupBy(pair => pair.Event, pair => pair.Feature, StringComparer.Ordinal)
                .Select(features => $"{features.Key}: {string.Join(", ", features)}"),
        ];

    public string Describe()
    {
        var counts = SupportedPairs.Select(pair => _meetings.GetValueOrDefault(pair)).Order().ToList();
        string[] lines =
        [
            $"Coverage: {counts.Count(count => count > 0)} of {counts.Count} supported pairs of feature and event have met, the median pair {counts[counts.Count / 2]} times.",
            .. ListMissing().Select(line => $"  Not met with {line}"),
            .. Unsupported.Select(pair => $"  Unsupported: {pair.Feature} with {pair.Event}, because {pair.Reason}"),
        ];
        return string.Join('\n', lines);
    }

    private sealed record Specimen(SiteSettings Settings, ModelBucket Bucket, string Key, ModelVersion Version)
    {
        /// <summary>Negative for a delete marker.</summary>
        public int Length => Version.IsMarker ? -1 : Version.Content.Length;
    }
}
