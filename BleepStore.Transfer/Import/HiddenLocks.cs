using BleepStore.Common;
using BleepStore.Metadata.Records;
using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Import;

/// <summary>
/// Finds the source's versions whose locks the credentials cannot read. S3 omits such a lock from the headers without an error, and a policy
/// can deny it for any set of keys. Thread-safe.
/// </summary>
internal sealed class HiddenLocks(RemoteBucket source, RemoteSettings settings)
{
    private readonly bool _mayHaveLocks = settings.MayHaveLocks;
    private long _count;
    private string? _example;

    /// <summary>Returns whether a part of the lock that the headers omit is unreadable, and counts the version if so.</summary>
    public async Task<bool> DetectAsync(RemoteVersion version, ObjectLock shown, CancellationToken cancellationToken)
    {
        if (!_mayHaveLocks || !source.Listing.HasVersions || source.Endpoint.IsDrives || version.IsDeleteMarker)
        {
            return false;
        }

        var hidesRetention = shown.Mode == RetentionMode.None && await IsDeniedAsync("retention");
        var hidesHold = shown.LegalHold == LegalHold.Unset && await IsDeniedAsync("legal-hold");
        if (hidesRetention || hidesHold)
        {
            Interlocked.Increment(ref _count);
            Interlocked.CompareExchange(ref _example, version.Key, comparand: null);
        }

        return hidesRetention || hidesHold;

        async Task<bool> IsDeniedAsync(string subresource) =>
            !await source.MayReadAsync(version, subresource, cancellationToken);
    }

    public void Report(ImportProgress progress, bool isAccepted)
    {
        if (_count > 0)
        {
            progress.ReportDifference(
                isAccepted,
                BucketComparison.NotCompared,
                $"bucket {source.Name}",
                $"The credentials cannot read the locks of {Plural.PlainCount(_count, "version")}, such as {_example}, so their copies may lack "
                    + "a retention or legal hold. Grant s3:GetObjectRetention and s3:GetObjectLegalHold on every key, and run the import again."
            );
        }
    }
}
