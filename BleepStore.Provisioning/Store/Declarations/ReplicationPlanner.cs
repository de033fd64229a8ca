using System.Collections.Immutable;
using BleepStore.Configuration;
using BleepStore.Configuration.Declarations;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Accounts;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.Authorization;
using BleepStore.S3.Operations.Configurations;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Rules.Replication;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>
/// Plans the replication targets and rules. No remote server is contacted: the rules are stored at once, so that changes are queued from the first
/// write, and the replication status reports a target that is unavailable.
/// </summary>
internal sealed class ReplicationPlanner(DeclarationScope scope, DeclarationPlan plan)
{
    // The targets as they will be. Null for one that will not exist.
    private readonly Dictionary<string, RemoteTarget?> _planned = new(StringComparer.Ordinal);

    private RemoteTargets Targets =>
        field ??= new RemoteTargets(
            scope.Metadata,
            new StoreKeys(scope.Metadata, scope.RootKey, scope.Time),
            new RootAccount(scope.RootId),
            scope.Time
        );

    public async Task PlanAsync(Dictionary<string, PlannedBucket> buckets, CancellationToken cancellationToken)
    {
        var targets = scope.Options.Declaration.Targets;
        var sources = buckets.Values.Where(bucket => bucket.Declared.Replication is not null).ToList();
        foreach (var target in targets)
        {
            await (
                target.Target is null
                    ? PlanRemovalAsync(target, buckets, cancellationToken)
                    : PlanTargetAsync(target, cancellationToken)
            );
        }

        foreach (var source in sources)
        {
            await CheckIneffectiveAsync(source, buckets, cancellationToken);
            await PlanRulesAsync(source, buckets, cancellationToken);
        }
    }

    /// <summary>Replaces or deletes a bucket's rules. Returns false if the bucket has changed.</summary>
    public async Task<bool> SetRulesAsync(
        BucketRecord bucket,
        ReplicationPlan? rules,
        CancellationToken cancellationToken
    )
    {
        await new RemoteBucketOwners(scope.Metadata, Targets, scope.Time).KeepAsync(bucket, cancellationToken);
        var command = new SetBucketReplication
        {
            Time = scope.Time.GetUtcNow(),
            Bucket = bucket.Name,
            BucketId = bucket.BucketId,
            Plan = rules,
            Home = await scope.Clones.GetNewDestinationHomeAsync(cancellationToken),
            IsSameArn = ReplicaArn.AreSame,
        };
        return (await scope.Metadata.ExecuteAsync(command, cancellationToken)).IsDone;
    }

    private async Task PlanTargetAsync(DeclaredTarget declared, CancellationToken cancellationToken)
    {
        var target = declared.Target! with
        {
            Accounts = [.. declared.Target.Accounts.Select(id => scope.IsKnownAccount(id) ? scope.AccountOf(id) : id)],
        };
        _planned[declared.Name] = target;
        foreach (
            var account in target.Accounts.Where(id =>
                id != "*" && !AccountNumber.IsNumber(id) && !scope.IsKnownAccount(id)
            )
        )
        {
            if (await scope.Metadata.FindAccountAsync(account, cancellationToken) is null)
            {
                plan.Errors.Add($"{scope.Describe(declared.Entry)}: the account {account} in accounts does not exist.");
            }
        }

        var document = await Targets.FindDocumentAsync(declared.Name, cancellationToken);
        var differences = document is null
            ? []
            : await CompareAsync(document, target, declared.SecretKey, cancellationToken);
        if (document is null || differences.Length > 0)
        {
            var before = await Targets.FindAsync(declared.Name, cancellationToken);
            var change = new DeclaredChange(
                document is null ? DeclaredChange.Create : DeclaredChange.Update,
                Subjects.Target(declared.Name),
                differences
            )
            {
                Values = TargetValues.Compare(
                    before,
                    target,
                    hasNewSecret: document is null || differences.Contains("secret_key")
                ),
            };
            plan.Add(Phase.Definitions, change, async token =>
                await Targets.PutAsync(target, declared.SecretKey, replaces: true, token) is not { } problem
                    ? true
                    : throw new ConfigurationException($"{scope.Describe(declared.Entry)}: {problem}")
            );
        }
    }

    private async Task<string[]> CompareAsync(
        string document,
        RemoteTarget wanted,
        string secretKey,
        CancellationToken cancellationToken
    )
    {
        try
        {
            var (stored, storedSecret) = await Targets.OpenAsync(document, cancellationToken);
            var rest = wanted with { Url = stored.Url, AccessKey = stored.AccessKey, Accounts = stored.Accounts };
            var url = stored.Url == wanted.Url ? null : "url";
            var accessKey = stored.AccessKey == wanted.AccessKey ? null : "access_key";
            var secret = storedSecret == secretKey ? null : "secret_key";
            var accounts = stored.Accounts.SequenceEqual(wanted.Accounts) ? null : "accounts";
            var otherOptions =
                stored with { CaCertificate = DeclaredTarget.NormalizePem(stored.CaCertificate) } == rest
                    ? null
                    : "options";
            string?[] differences = [url, accessKey, secret, accounts, otherOptions];
            return [.. differences.OfType<string>()];
        }
        catch (Exception e) when (e is RootKeyException or InvalidDataException)
        {
            // A metadata import without secrets leaves a target whose secret cannot be decrypted.
            return ["secret_key"];
        }
    }

    private async Task PlanRemovalAsync(
        DeclaredTarget declared,
        Dictionary<string, PlannedBucket> buckets,
        CancellationToken cancellationToken
    )
    {
        _planned[declared.Name] = null;
        if (await Targets.FindDocumentAsync(declared.Name, cancellationToken) is null)
        {
            return;
        }

        await foreach (var bucket in scope.Metadata.EnumerateBucketsAsync(cancellationToken))
        {
            if (
                buckets.GetValueOrDefault(bucket.Name)?.Declared
                    is not ({ Replication: not null } or { RemovesReplication: true })
                && ReplicationPlan
                    .Of(bucket)
                    ?.Destinations.Any(destination => ReplicaArn.Parse(destination.Arn)?.Target == declared.Name)
                    == true
            )
            {
                plan.Errors.Add(
                    $"{scope.Describe(declared.Entry + ".url")}: bucket {bucket.Name} replicates to this target. Remove its rules too."
                );
            }
        }

        var change = new DeclaredChange(DeclaredChange.Remove, Subjects.Target(declared.Name), [])
        {
            Values = TargetValues.Compare(
                await Targets.FindAsync(declared.Name, cancellationToken),
                after: null,
                hasNewSecret: false
            ),
        };
        plan.Add(Phase.RemovedTargets, change, async token => await Targets.RemoveAsync(declared.Name, token));
    }

    // As in a request, what the bucket already has passes, so that an export still applies to its own store.
    private async Task CheckIneffectiveAsync(
        PlannedBucket source,
        Dictionary<string, PlannedBucket> buckets,
        CancellationToken cancellationToken
    )
    {
        var rules = source.Declared.Replication!;
        var stored = ReplicationPlan.Of(source.Record);
        List<string?> problems = [IneffectiveReplication.FindMarkerProblem(rules, stored)];
        foreach (var (arn, account) in IneffectiveReplication.ListNewAccounts(rules, stored))
        {
            if (ReplicaArn.Parse(arn) is { Target: null } local)
            {
                var destination = buckets.GetValueOrDefault(local.Bucket)?.Record
                    ?? await scope.Metadata.FindBucketAsync(local.Bucket, cancellationToken);
                problems.Add(IneffectiveReplication.FindOwnerProblem(account, destination));
            }
        }

        foreach (var problem in problems.OfType<string>())
        {
            plan.Errors.Add($"{scope.Describe(source.Declared.Entry + ".replication")}: {problem}");
        }
    }

    private async Task PlanRulesAsync(
        PlannedBucket source,
        Dictionary<string, PlannedBucket> buckets,
        CancellationToken cancellationToken
    )
    {
        var rules = source.Declared.Replication!;
        var stored = ReplicationPlan.Of(source.Record);
        var isUnchanged = stored?.Document == rules.Document;
        var isRecreated = false;
        foreach (var destination in rules.Destinations)
        {
            var arn = ReplicaArn.Parse(destination.Arn)!;
            var local = arn.Target is not null
                ? null
                : buckets.GetValueOrDefault(arn.Bucket)?.Record
                    ?? await scope.Metadata.FindBucketAsync(arn.Bucket, cancellationToken);

            // A bucket that a client has deleted or changed must not stop a restart. The replication status reports it.
            var problem = await FindProblemAsync();
            if (problem is not null)
            {
                plan.Errors.Add(
                    $"{scope.Describe(source.Declared.Entry + ".replication")}: the destination {destination.Arn} {problem}."
                );
            }

            // A declared bucket that is created again is a new destination. A stranger's bucket with the same name is not.
            isRecreated |=
                local?.OwnerId == scope.RootId
                && stored?.Destinations.Any(old => old.LocalBucketId == local.BucketId) != true;

            async Task<string?> FindProblemAsync()
            {
                if (destination.Rules.IsEmpty)
                {
                    return null;
                }

                if (arn.Target is not null)
                {
                    return await FindRemoteProblemAsync(arn, isUnchanged, cancellationToken);
                }

                if (isUnchanged)
                {
                    return null;
                }

                if (arn.Bucket == source.Record.Name)
                {
                    return "is the bucket itself";
                }

                if (local is null)
                {
                    return "does not exist";
                }

                return local.Versioning != VersioningState.Enabled ? "needs versioning" : null;
            }
        }

        if (!isUnchanged || isRecreated)
        {
            var change = new DeclaredChange(
                stored is null ? DeclaredChange.Create : DeclaredChange.Update,
                Subjects.Replication(source.Record.Name),
                []
            )
            {
                Values = [BucketValues.CompareReplication(stored?.Document, rules.Document)],
            };
            plan.Add(Phase.Replication, change, token => StoreRulesAsync(source.Declared, token));
        }
    }

    private async Task<string?> FindRemoteProblemAsync(
        ReplicaArn arn,
        bool isUnchanged,
        CancellationToken cancellationToken
    )
    {
        var isDeclared = _planned.TryGetValue(arn.Target!, out var target);
        if (!isDeclared && isUnchanged)
        {
            return null;
        }

        return (isDeclared ? target : await Targets.FindAsync(arn.Target!, cancellationToken)) switch
        {
            null => $"names the target {arn.Target}, which is not in replication.targets",
            var found when !found.Admits(scope.RootId, arn.Bucket) =>
                "is excluded by the target's bucket or accounts setting",
            _ => null,
        };
    }

    private async Task<bool> StoreRulesAsync(DeclaredBucket declared, CancellationToken cancellationToken)
    {
        if (
            await scope.Metadata.FindBucketAsync(declared.Name, cancellationToken) is not { } bucket
            || bucket.OwnerId != scope.RootId
        )
        {
            return false;
        }

        var destinations = ImmutableArray.CreateBuilder<ReplicationDestination>();
        foreach (var destination in declared.Replication!.Destinations)
        {
            if (
                !destination.Rules.IsEmpty
                && !await new RemoteBucketOwners(scope.Metadata, Targets, scope.Time).TryClaimAsync(
                    bucket,
                    destination.Arn,
                    cancellationToken
                )
            )
            {
                throw new ConfigurationException(
                    $"{scope.Describe(declared.Entry + ".replication")}: another account replicates, or has replicated, to {destination.Arn}."
                );
            }

            // No bucket has the ID -1. A disabled rule can name a bucket that does not exist.
            destinations.Add(
                ReplicaArn.Parse(destination.Arn) is { Target: null } local
                    ? destination with
                    {
                        LocalBucketId = (
                            await scope.Metadata.FindBucketAsync(local.Bucket, cancellationToken)
                        )?.BucketId
                            ?? -1,
                    }
                    : destination
            );
        }

        var author = RuleAuthors.Describe(new Caller.Account(scope.RootId, scope.RootId, AccessKey: "", IsRoot: false));
        return await SetRulesAsync(
            bucket,
            declared.Replication with
            {
                Author = author,
                Destinations = destinations.DrainToImmutable(),
            },
            cancellationToken
        );
    }
}
