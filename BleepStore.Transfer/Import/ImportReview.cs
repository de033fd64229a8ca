using System.Collections.Concurrent;
using BleepStore.Metadata.Records;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Rules.Acl;
using BleepStore.S3.Rules.Copies;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Transfer.Import;

/// <summary>Runs the <see cref="AccessReview"/> of one bucket for an import or its verification, and decides which findings fail the command.</summary>
internal sealed class ImportReview
{
    private const int MaxCachedAccounts = 1000;

    private readonly ConcurrentDictionary<string, bool> _isUnknown = new(StringComparer.Ordinal);
    private readonly TargetBucket _target;
    private readonly AccessScope _destination;
    private readonly AccessReview _review;
    private readonly bool _hasPolicy;
    private volatile bool _hasExposed;

    private ImportReview(RemoteSettings source, TargetBucket target, DescribedBucket access, DateTimeOffset now)
    {
        _target = target;
        _destination = access.ToScope(target.Name);
        _review = new AccessReview(ReadScope(source, target.Name), _destination, access.Principals, now);
        _hasPolicy = source.Documents.GetValueOrDefault(ImportedSetting.Policy) is not null;
    }

    public static ImportReview Create(
        RemoteSettings source,
        TargetBucket target,
        SettingsResponse bucket,
        DateTimeOffset now
    ) => new(source, target, bucket.Access!, now);

    /// <summary>Reviews a version that an import has copied, updated or found. Returns the losses that only a real run learns from the server.</summary>
    public async Task<List<string>> AddAsync(VersionPlan plan, bool isCopied, CancellationToken cancellationToken)
    {
        if (plan.Original is not { IsDeleteMarker: false } original)
        {
            return [];
        }

        var copy = await PredictAsync(plan, original, isCopied, cancellationToken);
        var losses = copy.Changes.FindAll(change => change.Kind == AclChangeKind.UnknownAccount);
        var counted = copy with { Changes = [.. copy.Changes.Except(losses)] };

        // Publishing a version after it was imported is a local change, which is not a failure.
        if (_review.Add(original, counted, plan.IsCurrent) && isCopied)
        {
            _hasExposed = true;
        }

        return losses.ConvertAll(change => change.Message);
    }

    /// <summary>Reviews a version that a verification has read from both servers.</summary>
    public void Add(ObjectRecord original, ObjectRecord copy, bool isCurrent)
    {
        if (_review.Add(original, new AdaptedAcl(_destination.Localize(copy.Acl), []), isCurrent))
        {
            _hasExposed = true;
        }
    }

    /// <summary>Returns an ACL of the source as the target shows it after a clean import. It hides the public grants that the bucket ignores.</summary>
    public AccessControlList AsShown(AccessControlList acl)
    {
        var isHidden =
            _destination.Access.Block.IgnorePublicAcls
            && AclAdapter.Adapt(acl, _destination, unknown: []).Changes is [];
        return isHidden ? AclRules.WithoutPublic(acl) : acl;
    }

    /// <summary>Prints the findings.</summary>
    /// <param name="failure">The label of a finding that fails the command.</param>
    public void Report(ImportProgress progress, string bucket, string failure)
    {
        foreach (var finding in _review.ListFindings())
        {
            var isFailure = finding.Kind switch
            {
                AccessFindingKind.Exposed => _hasExposed,
                AccessFindingKind.DenyUnmatched or AccessFindingKind.AllowUnbound => _hasPolicy,
                AccessFindingKind.AclChanged => true,
                _ => false,
            };
            var subject = $"bucket {bucket}: access";
            if (isFailure)
            {
                progress.Report(ImportCount.Failed, failure, subject, finding.Message);
            }
            else
            {
                progress.Report(count: null, "note", subject, finding.Message);
            }
        }
    }

    private static AccessScope ReadScope(RemoteSettings source, string name)
    {
        var bucket = ImportedAcl.CreateBucket(name);
        foreach (var setting in DescribedBucket.Deciding.Select(ImportedSetting.Get))
        {
            bucket = WithSetting(bucket, setting, source.Documents.GetValueOrDefault(setting.Name));
        }

        return new AccessScope(bucket, source.Access?.IgnoresPublicAcls == true);
    }

    private static BucketRecord WithSetting(BucketRecord bucket, ImportedSetting setting, string? document)
    {
        try
        {
            var changed = document is null ? bucket : setting.Write(bucket, setting.Normalize(document));
            _ = BucketAccess.ForBucket(changed);
            return changed;
        }
        catch (Exception e) when (e is S3Exception or PolicyException)
        {
            // The target rejects such a setting too, which the run reports.
            return bucket;
        }
    }

    private async Task<AdaptedAcl> PredictAsync(
        VersionPlan plan,
        ObjectRecord original,
        bool isCopied,
        CancellationToken cancellationToken
    )
    {
        var imported = ImportMark.Parse(plan.Stored?.Mark)?.Acl;
        var isUnchanged = imported is null || imported == ImportMark.Parse(original.ImportMark)?.Acl;
        if (!isCopied && isUnchanged)
        {
            return new AdaptedAcl(ImportedAcl.Parse(plan.Stored?.Acl, _destination.Bucket.OwnerId), []);
        }

        var unknown = new List<string>();
        foreach (var id in AclAdapter.ListAccounts(original.Acl, _destination))
        {
            if (await IsUnknownAsync(id, cancellationToken))
            {
                unknown.Add(id);
            }
        }

        return AclAdapter.Adapt(original.Acl, _destination, [.. unknown]);
    }

    private async Task<bool> IsUnknownAsync(string id, CancellationToken cancellationToken)
    {
        if (_isUnknown.TryGetValue(id, out var isUnknown))
        {
            return isUnknown;
        }

        isUnknown = (await _target.DescribeServerAsync([id], cancellationToken)).UnknownAccounts is [_];
        if (_isUnknown.Count < MaxCachedAccounts)
        {
            _isUnknown[id] = isUnknown;
        }

        return isUnknown;
    }
}
