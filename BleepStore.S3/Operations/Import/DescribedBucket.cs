using System.Collections.Immutable;
using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Copies;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.S3.Operations.Import;

/// <summary>What the import command needs to know about a bucket of BleepStore beyond the S3 API.</summary>
/// <param name="Settings">The stored values of the settings in <see cref="Described"/>, by name.</param>
/// <param name="ImportedSettings">The names of the settings whose values an import wrote.</param>
/// <param name="Principals">The principals of the policy that match nobody, or that may favor a namesake.</param>
internal sealed record DescribedBucket(
    string OwnerId,
    Dictionary<string, string> Settings,
    bool IgnoresPublicAcls,
    bool HasBlockOfSource,
    string[] ImportedSettings,
    AccessFinding[] Principals
)
{
    /// <summary>The settings that decide what is public.</summary>
    public static readonly ImmutableArray<string> Deciding =
    [
        ImportedSetting.Versioning,
        ImportedSetting.Block,
        ImportedSetting.Ownership,
        ImportedSetting.Policy,
        ImportedSetting.Acl,
        RequestPayment.Document.Name,
        BucketTagging.Document.Name,
    ];

    private static readonly ImmutableArray<string> Described =
    [
        .. Deciding,
        ImportedSetting.Quota,
        ImportedSetting.Lifecycle,
    ];

    public bool IsCompressed { get; init; }

    /// <summary>True if an import created the bucket under a default quota, and has not yet written a quota.</summary>
    public bool AwaitsDefaultQuota { get; init; }

    public static DescribedBucket Of(AccessScope scope, BucketImportState state, AccessFinding[] principals)
    {
        var bucket = scope.Bucket;
        var settings = Described
            .Select(name => (Name: name, Value: ImportedSetting.Get(name).Read(bucket)))
            .Where(setting => setting.Value is not null)
            .ToDictionary(setting => setting.Name, setting => setting.Value!, StringComparer.Ordinal);
        var imported = ImportedSetting
            .All.Select(setting => setting.Name)
            .Where(name => state.HasWritten(name, bucket));
        return new(bucket.OwnerId, settings, scope.IgnoresPublicAcls, scope.HasBlockOfSource, [.. imported], principals)
        {
            IsCompressed = BucketCompression.Of(bucket) == BucketCompression.On,
            AwaitsDefaultQuota =
                state.Settings.ContainsKey(BucketImportState.DefaultQuota)
                && !state.Settings.ContainsKey(ImportedSetting.Quota),
        };
    }

    /// <summary>Returns the unique ID of each user and role in the policy, by ARN.</summary>
    public Dictionary<string, string>? FindPrincipalIds() =>
        Settings.TryGetValue(ImportedSetting.Policy, out var policy) ? PrincipalBinding.IdsOf(policy) : null;

    public AccessScope ToScope(string name)
    {
        var bucket = new BucketRecord
        {
            Name = name,
            Region = "",
            OwnerId = OwnerId,
            Acl = ImportedAcl.Parse(text: null, OwnerId),
        };
        foreach (var setting in Deciding.Where(Settings.ContainsKey))
        {
            bucket = ImportedSetting.Get(setting).Write(bucket, Settings[setting]);
        }

        return new AccessScope(bucket, IgnoresPublicAcls) { HasBlockOfSource = HasBlockOfSource };
    }
}
