using System.Collections.Concurrent;
using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Rules.Expiration;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>The result of applying a declaration, or of a dry run.</summary>
/// <param name="Skipped">The declared settings that the store does not get.</param>
/// <param name="Notes">What the store keeps although the declaration lacks it.</param>
internal sealed record DeclarationReport(DeclaredChange[] Changes, SkippedSetting[] Skipped, string[] Notes);

/// <summary>
/// Makes a store match a declaration. It plans every change before it makes the first, writes only differences, and plans again if another server
/// or a client interferes. An interrupted run is completed by the next one.
/// </summary>
internal sealed class DeclarationApplier(DeclarationScope scope)
{
    private const int MaxAttempts = 20;

    /// <summary>Called after each change, possibly concurrently.</summary>
    public Action<DeclaredChange>? OnChanged { get; init; }

    /// <summary>Called for each key that was disabled with its removed owner, other than the declared ones.</summary>
    public Action<CredentialRecord>? OnKeyDisabled { get; init; }

    /// <summary>Decides whether a plan may be executed. It also sees plans that have errors.</summary>
    public Func<DeclarationPlan, CancellationToken, Task<bool>>? MayExecute { get; init; }

    /// <summary>Reports what <see cref="ApplyAsync"/> would do.</summary>
    /// <exception cref="ConfigurationException">The declaration does not fit the store.</exception>
    public async Task<DeclarationReport> CompareAsync(CancellationToken cancellationToken)
    {
        var counter = new RuleCounter(
            scope.Metadata,
            new LifecycleCalendar(scope.Options.Lifecycle.Day),
            scope.Time.GetUtcNow()
        );
        var plan = RequireValid(await PlanAsync(counter, cancellationToken));
        return new DeclarationReport([.. plan.Changes], [.. plan.Skipped], [.. plan.Hints, .. plan.Notes]);
    }

    /// <summary>Builds a plan, which may have errors, without counting objects.</summary>
    public Task<DeclarationPlan> PlanAsync(CancellationToken cancellationToken) =>
        PlanAsync(counter: null, cancellationToken);

    /// <summary>Applies the declaration. Returns null if <see cref="MayExecute"/> has prevented it.</summary>
    /// <exception cref="ConfigurationException">The declaration does not fit the store.</exception>
    public async Task<DeclarationReport?> ApplyAsync(CancellationToken cancellationToken)
    {
        var made = new ConcurrentQueue<DeclaredChange>();
        var order = new Dictionary<DeclaredChange, int>();
        var hints = new List<string>();
        for (var attempt = 0; attempt < MaxAttempts; attempt++)
        {
            var plan = await PlanAsync(cancellationToken);
            if (MayExecute is not null && !await MayExecute(plan, cancellationToken))
            {
                return null;
            }

            foreach (var change in RequireValid(plan).Changes)
            {
                order.TryAdd(change, order.Count);
            }

            hints.AddRange(plan.Hints);
            if (await plan.ExecuteAsync(Record, cancellationToken))
            {
                return new DeclarationReport(
                    [.. made.OrderBy(change => order[change])],
                    [.. plan.Skipped],
                    [.. hints.Union(plan.Notes)]
                );
            }
        }

        throw new IOException(
            "The declared settings were applied only in part, because other requests kept changing them. Apply them again."
        );

        void Record(DeclaredChange change)
        {
            made.Enqueue(change);
            OnChanged?.Invoke(change);
        }
    }

    private static DeclarationPlan RequireValid(DeclarationPlan plan) =>
        plan.Errors.Count == 0 ? plan : throw new ConfigurationException([.. plan.Errors]);

    private async Task<DeclarationPlan> PlanAsync(RuleCounter? counter, CancellationToken cancellationToken)
    {
        var plan = new DeclarationPlan();
        foreach (
            var entry in scope
                .Options.Declaration.Identities.Concat(scope.Options.Auth.Users.Select(user => user.Identity))
                .Where(entry => !scope.IsKnownAccount(entry.Account))
        )
        {
            plan.Errors.Add(
                $"{scope.Describe(entry.Entry + ".account", entry.Account)}: must be root, "
                    + $"or the ID of the root account ({scope.RootId}) or of an account in auth.users."
            );
        }

        if (!scope.IsStartup)
        {
            await scope.Files.ReadAsync(cancellationToken);
        }

        var source = await DeclarationSource.ReadAsync(scope, cancellationToken);
        var stored = await StoredIdentities.ReadAsync(scope, source.IsFileMissing, cancellationToken);
        var keys = await ReadKeysAsync(cancellationToken);
        var owners = new RemovedOwnerPlanner(scope, stored, keys, plan, OnKeyDisabled);
        var removals = new RemovalPlanner(scope, stored, owners, plan);
        await removals.PlanAsync(cancellationToken);
        var identities = new IdentityPlanner(scope, stored, removals.Remnants, plan);
        var binder = new PolicyBinder(scope, identities.Planned, stored, plan);
        await identities.PlanAsync(binder, cancellationToken);
        new KeyPlanner(scope, stored, plan).Plan(keys);
        await owners.PlanAsync(cancellationToken);
        source.Plan(plan);
        if (scope.IsStartup && scope.Options.Server.Compatibility == Compatibility.Minio)
        {
            plan.Add(Phase.Revocations, change: null, async token =>
            {
                await PublicAclDefault.RecordAsync(scope.Metadata, scope.RootId, scope.Time, token);
                return true;
            });
        }

        var replication = new ReplicationPlanner(scope, plan);
        var ledger = await DeclaredSettingLedger.ReadAsync(scope, plan, cancellationToken);
        var planner = new BucketPlanner(scope, binder, replication, new BucketValues(counter), ledger, plan);
        var buckets = await planner.PlanAsync(cancellationToken);
        await replication.PlanAsync(buckets, cancellationToken);
        await DeclaredBucketLedger.PlanAsync(scope, buckets, plan, cancellationToken);
        if (scope.Prunes is { } pruning)
        {
            scope.Files.Plan(scope.DeclaredSubjects, pruning, plan);
            AddedAccess.Report(scope, identities.Merged, keys, plan);
            ReportOtherSources(plan);
        }

        if (plan.Adopted.Count > 0)
        {
            plan.Hints.Add(
                $"The file takes over these entries without changing them: {Subjects.Abbreviate(plan.Adopted)}."
            );
        }

        return plan;
    }

    // The last file to be applied wins, so two files that disagree undo each other's changes.
    private void ReportOtherSources(DeclarationPlan plan)
    {
        var shared = plan
            .Changes.Where(change => change.Action == DeclaredChange.Update)
            .Select(change => Subjects.EntryOf(change.Subject))
            .Distinct(StringComparer.Ordinal)
            .GroupBy(scope.FindOtherSource, StringComparer.Ordinal);
        foreach (var source in shared.Where(source => source.Key is not null))
        {
            plan.Hints.Add(
                $"These changed entries are also declared in {source.Key}, which can change them back: {Subjects.Abbreviate([.. source])}."
            );
        }
    }

    // Only the declared keys are kept whole, because a key's policy can be large.
    private async Task<List<CredentialRecord>> ReadKeysAsync(CancellationToken cancellationToken)
    {
        HashSet<string> declared =
        [
            scope.Options.Auth.AccessKey,
            .. scope.Options.Auth.Users.Select(user => user.AccessKey),
        ];
        return await scope
            .Metadata.EnumerateCredentialsAsync(cancellationToken)
            .Select(key =>
                declared.Contains(key.AccessKey)
                    ? key
                    : key with
                    {
                        WrappedSecret = default,
                        Policy = null,
                        Description = null,
                        RoleSession = key.RoleSession is null ? null : "",
                    }
            )
            .ToListAsync(cancellationToken);
    }
}
