using System.Collections.Concurrent;
using System.Collections.Immutable;
using System.Globalization;
using System.Text.Json;
using BleepStore.Metadata.RecordEncoding;

namespace BleepStore.Metadata.Records;

/// <summary>An enabled replication rule.</summary>
/// <param name="Tags">A version must have all of these tags to match.</param>
internal sealed record ReplicationRule(string Id, string Prefix, ImmutableArray<KeyValuePair<string, string>> Tags)
{
    public bool ReplicatesMarkers { get; init; }

    /// <summary>Whether permanently deleting a version also deletes it at the destination.</summary>
    public bool ReplicatesDeletes { get; init; }

    /// <summary>Whether the rule selects versions that are encrypted with SSE-KMS.</summary>
    public bool ReplicatesKms { get; init; }

    /// <summary>Whether changes to the tags, ACLs and locks of replicas are sent.</summary>
    public bool ReplicatesReplicaChanges { get; init; }

    /// <summary>Whether storing the rule starts a backfill.</summary>
    public bool ReplicatesExisting { get; init; }

    /// <summary>The storage class of the replicas, or null to keep the source's.</summary>
    public string? StorageClass { get; init; }

    /// <summary>The destination's KMS key for SSE-KMS versions.</summary>
    public string? KmsKeyId { get; init; }

    public bool MatchesKey(string key) => key.StartsWith(Prefix, StringComparison.Ordinal);

    public bool IsSameAs(ReplicationRule other) =>
        this with { Tags = [] } == other with { Tags = [] } && Tags.SequenceEqual(other.Tags);
}

/// <summary>A destination bucket and the rules that name it.</summary>
/// <param name="Id">Stays the same while the destination remains in the bucket's configuration, and is never reused.</param>
/// <param name="Rules">The enabled rules, highest priority first.</param>
internal sealed record ReplicationDestination(string Id, string Arn, ImmutableArray<ReplicationRule> Rules)
{
    /// <summary>The <see cref="Origin"/> of a destination that is not BleepStore.</summary>
    public const string PlainOrigin = "s3";

    /// <summary>For a bucket on this server, its ID when the rules were stored. A new bucket with the same name is another destination.</summary>
    public long? LocalBucketId { get; init; }

    /// <summary>Identifies the destination as a sender of replicas. Null until the worker has learned it, which release 0.2 does not allow.</summary>
    public string? Origin { get; init; }

    /// <summary>The disabled rules, highest priority first.</summary>
    public ImmutableArray<ReplicationRule> Disabled
    {
        get => field.IsDefault ? [] : field;
        init;
    }

    /// <summary>The <see cref="ObjectRecord.Order"/> of the command that added the destination.</summary>
    internal long AddedAt =>
        long.TryParse(Id, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var order) ? order : 0;

    public bool HasRulesOf(ReplicationDestination other) =>
        Rules.Length == other.Rules.Length && Rules.Zip(other.Rules).All(pair => pair.First.IsSameAs(pair.Second));

    /// <summary>Returns whether a request with this <see cref="ReplicationState.Origin"/> may have come from the destination.</summary>
    public bool MayBe(string? origin) =>
        origin is not (null or ReplicationState.ForeignOrigin)
        && origin.StartsWith(Origin ?? "", StringComparison.Ordinal);

    /// <summary>Returns whether a version is a replica that, as far as is known, came from the destination.</summary>
    public bool IsSourceOf(ObjectRecord version) =>
        version.Replication is { IsReplica: true } replica
        && (
            replica.Origin is { } origin
                ? MayBe(origin)
                : Origin != PlainOrigin && (version.IsNull || VersionIds.CouldBeGiven(version.VersionId))
        );

    /// <summary>Finds the matching rule with the highest priority.</summary>
    public ReplicationRule? Match(ObjectRecord version) =>
        Rules.FirstOrDefault(rule => rule.MatchesKey(version.Key) && rule.Tags.All(version.Tags.Contains));

    /// <summary>Finds the rule with the highest priority whose prefix matches, regardless of tags.</summary>
    public ReplicationRule? FindByKey(string key) => Rules.FirstOrDefault(rule => rule.MatchesKey(key));

    /// <summary>Returns whether an enabled rule whose prefix matches a key replicates permanent deletes.</summary>
    public bool ReplicatesDeletesOf(string key) => Rules.Any(rule => rule.ReplicatesDeletes && rule.MatchesKey(key));

    /// <summary>Returns a destination that matches versions with the disabled rules.</summary>
    public ReplicationDestination AsDisabled() => this with { Rules = Disabled };

    /// <summary>Finds the rule under which a version replicates. Returns null if the version does not replicate to this destination.</summary>
    /// <param name="includesReplicas">True only on an operator's request, such as a backfill or a restore.</param>
    public ReplicationRule? Select(ObjectRecord version, bool includesReplicas = false) =>
        (version.Replication is not { } state || (state.IsReplica ? includesReplicas : !state.Copies.IsEmpty))
        && Match(version) is { } rule
        && (!version.IsDeleteMarker || rule.ReplicatesMarkers)
        && (version.Encryption is not { Mode: EncryptionMode.SseKms } || rule.ReplicatesKms)
            ? rule
            : null;
}

/// <summary>A bucket's replication configuration, in the form that metadata commands evaluate.</summary>
/// <param name="Document">The configuration as S3 returns it. Only the S3 layer interprets it.</param>
/// <param name="Author">The principal that stored the rules, whose permissions every delivery needs. Only the S3 layer interprets it.</param>
internal sealed record ReplicationPlan(
    string Document,
    string Author,
    ImmutableArray<ReplicationDestination> Destinations
)
{
    /// <summary>The plan's name in <see cref="BucketRecord.Configurations"/>.</summary>
    public const string Configuration = "replication";

    private const long MaxCachedCharacters = 4 << 20;

    // The key is compared by value, because the shared engines decode the bucket record again for every command.
    private static readonly ConcurrentDictionary<string, ReplicationPlan> Cache = new(StringComparer.Ordinal);
    private static long _cachedCharacters;

    /// <summary>Returns the bucket's plan, or null if it has no replication configuration.</summary>
    public static ReplicationPlan? Of(BucketRecord bucket) =>
        !bucket.Configurations.IsEmpty && bucket.Configurations.TryGetValue(Configuration, out var text)
            ? Parse(text)
            : null;

    public ReplicationDestination? Find(string destinationId) =>
        Destinations.FirstOrDefault(destination => destination.Id == destinationId);

    public string Format() => JsonSerializer.Serialize(this, RecordJsonContext.Default.ReplicationPlan);

    private static ReplicationPlan Parse(string text)
    {
        if (Cache.TryGetValue(text, out var plan))
        {
            return plan;
        }

        if (Interlocked.Add(ref _cachedCharacters, text.Length) > MaxCachedCharacters)
        {
            Interlocked.Exchange(ref _cachedCharacters, text.Length);
            Cache.Clear();
        }

        return Cache[text] = JsonSerializer.Deserialize(text, RecordJsonContext.Default.ReplicationPlan)
            ?? throw new MetadataFormatException("A replication configuration is empty.");
    }
}
