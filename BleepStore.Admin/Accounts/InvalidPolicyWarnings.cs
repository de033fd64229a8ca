using BleepStore.Metadata;
using BleepStore.S3.Rules.Policies;

namespace BleepStore.Admin.Accounts;

/// <summary>
/// Reports the stored policies that have an invalid condition value or a <see cref="StatementFlaw"/>, in the log at startup and in the status.
/// A scan is reused for an hour, and the status rereads the policies that it found. Thread-safe.
/// </summary>
internal sealed partial class InvalidPolicyWarnings(
    IMetadataStore metadata,
    TimeProvider time,
    ILogger<InvalidPolicyWarnings> logger
) : BackgroundService
{
    public const int MaxListed = 20;

    public static readonly TimeSpan ScanLifetime = TimeSpan.FromHours(1);

    private readonly Lock _gate = new();
    private Task<Scan>? _scan;
    private CancellationToken _stopping;

    /// <summary>Returns one warning for each policy that has an invalid condition value.</summary>
    public async Task<List<string>> ListAsync(CancellationToken cancellationToken)
    {
        var (warnings, hasMore) = await ReadAsync(scan => scan.Invalid, FindInvalidValue, cancellationToken);
        if (hasMore)
        {
            warnings.Add(
                "More policies had invalid condition values at the last check. They are listed once these are corrected."
            );
        }

        return warnings;
    }

    /// <summary>Returns one warning that names the policies with a flawed statement, or null if there are none.</summary>
    /// <param name="mayBeCached">False to scan again, because IAM accepts new policies with such a statement.</param>
    public async Task<string?> DescribeFlawsAsync(bool mayBeCached, CancellationToken cancellationToken)
    {
        if (!mayBeCached)
        {
            var earlier = GetScanAsync(outdated: null);
            await earlier.WaitAsync(cancellationToken);
            await GetScanAsync(outdated: earlier).WaitAsync(cancellationToken);
        }

        var (flaws, hasMore) = await ReadAsync(scan => scan.Flawed, FindFlaw, cancellationToken);
        if (hasMore)
        {
            flaws.Add("More policies are listed once these are corrected.");
        }

        return flaws.Count == 0
            ? null
            : "Stored policies have statements that cannot work as written. " + string.Join(' ', flaws);
    }

    protected override async Task ExecuteAsync(CancellationToken stoppingToken)
    {
        _stopping = stoppingToken;
        try
        {
            await GetScanAsync(outdated: null);
        }
        catch (Exception e) when (!stoppingToken.IsCancellationRequested)
        {
            Log.CheckFailed(logger, e.Message);
        }
    }

    private async Task<(List<string> Warnings, bool HasMore)> ReadAsync(
        Func<Scan, List<StoredPolicy>> select,
        Func<StoredPolicy, PolicyDocument, string?> describe,
        CancellationToken cancellationToken
    )
    {
        var scanning = GetScanAsync(outdated: null);
        var scan = await scanning.WaitAsync(cancellationToken);
        var warnings = await DescribeAsync(select(scan), describe, cancellationToken);
        if (
            time.GetElapsedTime(scan.Timestamp) >= ScanLifetime
            || (select(scan).Count > MaxListed && warnings.Count == 0)
        )
        {
            scan = await GetScanAsync(outdated: scanning).WaitAsync(cancellationToken);
            warnings = await DescribeAsync(select(scan), describe, cancellationToken);
        }

        return (warnings, select(scan).Count > MaxListed);
    }

    private static async Task<List<string>> DescribeAsync(
        List<StoredPolicy> found,
        Func<StoredPolicy, PolicyDocument, string?> describe,
        CancellationToken cancellationToken
    )
    {
        var warnings = new List<string>();
        foreach (var policy in found.Take(MaxListed))
        {
            var text = await policy.RereadAsync(cancellationToken);
            if (text is not null && describe(policy, PolicyCache.Compile(text, policy.Kind)) is { } problem)
            {
                warnings.Add(problem);
            }
        }

        return warnings;
    }

    private static string? FindFlaw(StoredPolicy policy, PolicyDocument document) =>
        StatementFlaw.FindFirst(document, policy.IsTranslated) is { } flaw
            ? $"In {policy.Name}, {flaw.Description}."
            : null;

    private static string? FindInvalidValue(StoredPolicy policy, PolicyDocument document)
    {
        foreach (var (index, statement) in document.Statements.Index())
        {
            if (
                statement.Conditions.Select(each => each.DescribeInvalidValue()).OfType<string>().FirstOrDefault() is
                { } invalid
            )
            {
                var effect = statement.Effect == PolicyEffect.Deny ? "deny more" : "allow less";
                return $"Correct statement {index + 1} of {policy.Name}: {invalid}. Until then, the statement can {effect} than intended.";
            }
        }

        return null;
    }

    // Callers share one scan, which continues if a caller stops waiting.
    private Task<Scan> GetScanAsync(Task<Scan>? outdated)
    {
        lock (_gate)
        {
            if (_scan is null or { IsFaulted: true } or { IsCanceled: true } || _scan == outdated)
            {
                var logs = _scan is not { IsCompletedSuccessfully: true };
                _scan = Task.Run(() => ScanAsync(logs, _stopping), _stopping);
            }

            return _scan;
        }
    }

    private async Task<Scan> ScanAsync(bool logs, CancellationToken cancellationToken)
    {
        var invalid = new List<StoredPolicy>();
        var flawed = new List<StoredPolicy>();
        await foreach (var (policy, text) in new StoredPolicies(metadata).EnumerateAsync(cancellationToken))
        {
            var document = PolicyCache.Compile(text, policy.Kind);
            Record(invalid, policy, FindInvalidValue(policy, document), Log.InvalidValue);
            Record(flawed, policy, FindFlaw(policy, document), Log.FlawedStatement);
        }

        return new Scan(invalid, flawed, time.GetTimestamp());

        void Record(List<StoredPolicy> found, StoredPolicy policy, string? problem, Action<ILogger, string> log)
        {
            if (problem is not null && logs)
            {
                log(logger, problem);
            }

            if (problem is not null && found.Count <= MaxListed)
            {
                found.Add(policy);
            }
        }
    }

    /// <summary>The policies that a scan found. A list has one more entry than <see cref="MaxListed"/> if there are more.</summary>
    private sealed record Scan(List<StoredPolicy> Invalid, List<StoredPolicy> Flawed, long Timestamp);

    private static partial class Log
    {
        [LoggerMessage(7900, LogLevel.Warning, "Found an invalid condition value in a stored policy. {Problem}")]
        public static partial void InvalidValue(ILogger logger, string problem);

        [LoggerMessage(
            9960,
            LogLevel.Warning,
            "Found a stored policy statement that cannot work as written. {Problem}"
        )]
        public static partial void FlawedStatement(ILogger logger, string problem);

        [LoggerMessage(7901, LogLevel.Warning, "Failed to check the condition values of stored policies: {Reason}")]
        public static partial void CheckFailed(ILogger logger, string reason);
    }
}
