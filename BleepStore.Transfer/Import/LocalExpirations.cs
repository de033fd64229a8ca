using BleepStore.Metadata.Records;
using BleepStore.S3.Operations.Import;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Expiration;
using BleepStore.Transfer.Remote;

namespace BleepStore.Transfer.Import;

/// <summary>
/// Undoes what the target's lifecycle rules have done to an object that the source still serves, if the rules no longer make it due. Its tags
/// or the rules may have changed at the source, or it may have become current again.
/// </summary>
/// <param name="preview">The target bucket with the lifecycle rules that it has after the import.</param>
internal sealed class LocalExpirations(
    ImportRun run,
    RemoteBucket source,
    TargetBucket target,
    SettingsResponse preview
)
{
    private readonly LifecycleConfiguration? _rules = preview.Access?.Settings.GetValueOrDefault(
        ImportedSetting.Lifecycle
    )
        is { } document
        ? LifecycleConfiguration.Document.Read(document)
        : null;

    private bool HasRecords => preview.LifecycleDay is not null;

    /// <summary>Marks each version that an earlier run imported, and that a rule has removed, as expired or as one to copy again.</summary>
    public async Task ClassifyAsync(KeyPlan plan, ImportLedger ledger, CancellationToken cancellationToken)
    {
        if (!HasRecords || run.Options.RecopiesDeleted)
        {
            return;
        }

        for (var index = 0; index < plan.Versions.Count; index++)
        {
            var version = plan.Versions[index];
            if (ledger.Covers(version.Source) && await HasExpiredAsync(version, cancellationToken))
            {
                var isNeeded = index == 0 && await IsNeededAsync(plan, cancellationToken);
                plan.Versions[index] = isNeeded
                    ? version with
                    {
                        IsRevived = true,
                    }
                    : version with
                    {
                        State = VersionState.Expired,
                    };
            }
        }
    }

    /// <summary>Makes the copy of the source's current object readable if only expiration markers hide it. Returns true if they did.</summary>
    public async Task<bool> RevealAsync(KeyPlan plan, ImportGate gate, CancellationToken cancellationToken)
    {
        var served = plan.Versions[0];
        var above = plan.Target.FindAll(stored => stored.Order > served.Order && !plan.Unlisted.Contains(stored));
        var isHidden = above.Count > 0 && above.TrueForAll(stored => stored.IsExpiryMarker);

        // A rule may have acted on the outdated state of the key after the listing.
        var mayBeHidden = (served.IsCopied || served.IsUpdated) && _rules is not null && plan.Target.Count > 0;
        if (
            !HasRecords
            || served.Original is not { IsDeleteMarker: false } original
            || !(isHidden || mayBeHidden)
            || IsDue(original)
        )
        {
            return false;
        }

        if (isHidden)
        {
            await gate.RequireSafeChangeAsync(served, cancellationToken);
        }

        return run.Options.IsDryRun
            ? isHidden
            : (await SendAsync(ImportProtocol.Reveal, original, cancellationToken)).IsRevealed;
    }

    private async Task<bool> HasExpiredAsync(VersionPlan version, CancellationToken cancellationToken) =>
        version.State switch
        {
            VersionState.Outdated => version.Stored is { IsExpiryMarker: true },
            VersionState.Missing => (
                await SendAsync(ImportProtocol.Describe, version.Source.ToRecord(), cancellationToken)
            ).HasExpired,
            _ => false,
        };

    /// <summary>Returns whether clients would read something else than at the source without the source's newest version.</summary>
    private async Task<bool> IsNeededAsync(KeyPlan plan, CancellationToken cancellationToken)
    {
        if (plan.Target.Except(plan.Unlisted).FirstOrDefault() is { IsDeleteMarker: false })
        {
            return true;
        }

        var newest = plan.Versions[0].Source;
        if (newest.IsDeleteMarker)
        {
            return plan.Versions.Exists(version => !version.Source.IsDeleteMarker);
        }

        try
        {
            var headers = await source.HeadAsync(newest, partNumber: null, cancellationToken);
            return !IsDue(await source.DescribeAsync(newest, headers, trustsTagCount: true, cancellationToken));
        }
        catch (Exception e) when (RemoteFailures.IsFailure(e, cancellationToken))
        {
            // The attempt to copy the version reports the failure.
            return true;
        }
    }

    private bool IsDue(ObjectRecord current) =>
        _rules is not null
        && LifecycleEvaluator
            .FindExpiration(_rules, current, new LifecycleCalendar(preview.LifecycleDay.GetValueOrDefault()))
            ?.At <= run.Time.GetUtcNow();

    private Task<VersionResponse> SendAsync(string action, ObjectRecord version, CancellationToken cancellationToken) =>
        target.Line.RunAsync(
            () => target.SendAsync(action, new VersionRequest(version), content: null, cancellationToken),
            cancellationToken
        );
}
