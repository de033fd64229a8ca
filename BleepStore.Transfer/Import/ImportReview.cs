using System.Collections.Concurrent;
using BleepStore.Metadata.Records;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Rules.Acl;
using BleepStore.S3.Rules.Copies;

namespace BleepStore.Transfer.Import;

/// <summary>Runs the <see cref="AccessReview"/> of one bucket for an import or its verification, and decides which findings fail the command.</summary>
internal sealed class ImportReview
{
    private const int MaxCachedAccounts = 1000;

    private readonly ConcurrentDictionary<string, bool> _isUnknown = new(StringComparer.Ordinal);
    private readonly TargetBucket _target;
    private readonly AccessScope _destination;
    private readonly AccessReview _review;
    private readonly PublicAccess? _accessInMinioMode;
    private readonly bool _hasPolicy;
    private volatile bool _hasExposed;

    private ImportReview(RemoteSettings source, TargetBucket target, SettingsResponse bucket, DateTimeOffset now)
    {
        var access = bucket.Access!;
        _target = target;
        _destination = access.ToScope(target.Name);
        _review = new AccessReview(source.ToScope(target.Name), _destination, access.Principals, now);
        _accessInMinioMode = bucket.IsMinioMode
            ? new PublicAccess(_destination, _destination.Bucket.OwnerId, now)
            : null;
        _hasPolicy = source.Documents.GetValueOrDefault(ImportedSetting.Policy) is not null;
    }

    public static ImportReview Create(
        RemoteSettings source,
        TargetBucket target,
        SettingsResponse bucket,
        DateTimeOffset now
    ) => new(source, target, bucket, now);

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

    /// <summary>Returns what the public could do only with the copy of a version that the copier has read.</summary>
    public async Task<List<string>> ListExposuresAsync(
        VersionPlan plan,
        bool isCopied,
        CancellationToken cancellationToken
    )
    {
        var original = plan.Original!;
        var copy = await PredictAsync(plan, original, isCopied, cancellationToken);
        return _review.ListExposures(original, copy.Acl, plan.Source.IsLatest, becomesCurrent: !plan.HasNewerCopy);
    }

    /// <summary>Returns whether the target's policy serves a version to anonymous clients even if it has SSE-KMS. Only MinIO mode does.</summary>
    public bool PublishesEncrypted(VersionPlan plan)
    {
        var copy = plan.Original! with { Acl = CannedAcl.Private(_destination.Bucket.OwnerId) };
        return _accessInMinioMode?.Find(copy, isCurrent: !plan.HasNewerCopy).HasFlag(PublicThrough.Policy) == true;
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
    public void Report(ImportProgress progress, BucketMapping bucket, string failure)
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
            var subject = $"bucket {bucket.Source}: access";
            if (isFailure)
            {
                var isAcceptable = finding.Kind is AccessFindingKind.Exposed or AccessFindingKind.DenyUnmatched;
                progress.ReportDifference(isAcceptable && bucket.AcceptsDifferences, failure, subject, finding.Message);
            }
            else
            {
                progress.Report(count: null, "note", subject, finding.Message);
            }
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
