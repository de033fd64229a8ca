using BleepStore.Metadata.Records;
using BleepStore.S3.Operations.Import;

namespace BleepStore.Transfer.Import;

/// <summary>
/// Withholds a version whose copy would be public, lack its lock or get another key, unless the operator has accepted that. Each check throws
/// <see cref="InvalidDataException"/> before anything is written.
/// </summary>
internal sealed class ImportGate(
    BucketMapping mapping,
    ImportReview review,
    HiddenLocks hiddenLocks,
    AnonymousProbe probe,
    ImportProgress progress
)
{
    /// <summary>Checks that the source has shown a version's whole lock.</summary>
    public async Task RequireKnownLockAsync(VersionPlan plan, ObjectLock shown, CancellationToken cancellationToken)
    {
        if (!await hiddenLocks.DetectAsync(plan.Source, shown, cancellationToken))
        {
            return;
        }

        // A lock that has become unreadable must not pass for a release.
        var imported = ImportMark.Parse(plan.Stored?.Mark);
        var dropsRetention = imported is { Retention.Length: > 0 } && shown.Mode == RetentionMode.None;
        var dropsHold = imported is { Hold.Length: > 0 } && shown.LegalHold == LegalHold.Unset;
        if (dropsRetention || dropsHold)
        {
            throw new InvalidDataException(
                "The credentials can no longer read its lock, so the copy was left as it is."
            );
        }

        WithholdUnlessAccepted(
            plan,
            "The credentials need s3:GetObjectRetention and s3:GetObjectLegalHold for this key. Without them, the copy may lack a lock."
        );
    }

    /// <summary>Checks a version whose data is about to be copied.</summary>
    public Task RequireSafeCopyAsync(VersionPlan plan, CancellationToken cancellationToken)
    {
        if (plan.MissingKeyId is { } keyId)
        {
            WithholdUnlessAccepted(
                plan,
                $"This server has no KMS key {keyId}. Unless you add it to encryption.kms.keys, the copy gets the default KMS key."
            );
        }

        return RequirePrivateAsync(plan, isCopied: true, cancellationToken);
    }

    /// <summary>Checks an existing copy that is about to get other tags or another ACL, or to become current.</summary>
    public Task RequireSafeChangeAsync(VersionPlan plan, CancellationToken cancellationToken) =>
        RequirePrivateAsync(plan, isCopied: false, cancellationToken);

    /// <summary>Reports a version that has the default KMS key in place of its own.</summary>
    public void ReportKey(VersionPlan plan, string subject)
    {
        if (plan.MissingKeyId is { } keyId)
        {
            var reason = $"This server has no KMS key {keyId}, so the version is encrypted with the default KMS key.";
            progress.ReportDifference(mapping.AcceptsDifferences, "not preserved", subject, reason);
        }
    }

    /// <summary>Prints the findings about the whole bucket.</summary>
    public void Report()
    {
        review.Report(progress, mapping, "not preserved");
        if (mapping.AcceptsDifferences)
        {
            hiddenLocks.Report(progress, isAccepted: true);
        }
    }

    private async Task RequirePrivateAsync(VersionPlan plan, bool isCopied, CancellationToken cancellationToken)
    {
        if (await review.ListExposuresAsync(plan, isCopied, cancellationToken) is [_, ..] exposures)
        {
            WithholdUnlessAccepted(plan, string.Join(' ', exposures));
        }

        if (
            review.PublishesEncrypted(plan)
            && await probe.RefusesEncryptedAsync(plan.Source, plan.Original!, cancellationToken)
        )
        {
            WithholdUnlessAccepted(
                plan,
                "The source serves no SSE-KMS object to anonymous clients, but the bucket policy would publish it in MinIO mode."
            );
        }
    }

    private void WithholdUnlessAccepted(VersionPlan plan, string reason)
    {
        if (!mapping.AcceptsDifferences)
        {
            plan.IsWithheld = true;
            throw new InvalidDataException($"{reason} {mapping.AcceptAdvice}");
        }
    }
}
