using System.Collections.Immutable;
using BleepStore.Configuration.Declarations;
using BleepStore.Configuration.Sections;
using BleepStore.Maintenance.Compression;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Records;
using BleepStore.S3.Authentication.Identities;
using BleepStore.S3.Rules.Acl;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Copies;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Rules.Tiering;

namespace BleepStore.Provisioning.Store.Declarations;

/// <summary>A declared bucket as it will be once its settings are applied, but before its replication rules are. A new bucket has the ID 0.</summary>
internal sealed record PlannedBucket(DeclaredBucket Declared, BucketRecord Record);

/// <summary>Plans the creation of the declared buckets and the changes to their settings. Settings that were never declared are kept.</summary>
internal sealed class BucketPlanner(
    DeclarationScope scope,
    PolicyBinder binder,
    ReplicationPlanner replication,
    BucketValues values,
    DeclaredSettingLedger ledger,
    DeclarationPlan plan
)
{
    /// <summary>Returns the buckets by name.</summary>
    public async Task<Dictionary<string, PlannedBucket>> PlanAsync(CancellationToken cancellationToken)
    {
        var server = scope.Options.Server;
        var all = server
            .DeclaredBuckets.Concat(server.Buckets.Select(name => new DeclaredBucket(name, BucketSettings.None)))
            .DistinctBy(bucket => bucket.Name, StringComparer.Ordinal);
        var planned = new Dictionary<string, PlannedBucket>(StringComparer.Ordinal);
        foreach (
            var (entry, bucket) in await DeclarationPlan.ReadAllAsync(all, async each =>
                (each, await scope.Metadata.FindBucketAsync(each.Name, cancellationToken))
            )
        )
        {
            plan.Skipped.AddRange(
                entry.Skipped.Select(setting => new SkippedSetting(entry.Name, setting.Key, setting.Value))
            );
            CheckEventTargets(entry);
            CheckUnsentEvents(entry, bucket);
            CheckTransitions(entry);
            var declared = CheckCompression(entry);
            if (bucket is null)
            {
                planned[declared.Name] = await PlanCreationAsync(declared, cancellationToken);
                continue;
            }

            var applicable = bucket.OwnerId == scope.RootId ? declared : QuotaOnly(declared, bucket);
            planned[declared.Name] = await PlanUpdateAsync(applicable, bucket, cancellationToken);
        }

        foreach (var name in ledger.Buckets.Where(name => !planned.ContainsKey(name)))
        {
            var entry = new DeclaredBucket(name, BucketSettings.None);
            if (await scope.Metadata.FindBucketAsync(name, cancellationToken) is { } bucket)
            {
                await PlanUpdateAsync(entry, bucket, cancellationToken);
            }
            else
            {
                ledger.Plan(entry, BucketSettings.None, bucket: null);
            }
        }

        return planned;
    }

    private static BucketSettings WithPolicy(BucketSettings settings, string? document) =>
        settings with
        {
            Configurations = settings.Configurations.SetItem(BucketAccess.PolicyName, document),
        };

    private static string[] Compare(BucketRecord before, BucketRecord after)
    {
        var versioning =
            before.Versioning == after.Versioning
                ? null
                : $"versioning {after.Versioning.ToString().ToLowerInvariant()}";
        var objectLock = before.ObjectLockEnabled == after.ObjectLockEnabled ? null : "object_lock";
        string?[] differences =
        [
            versioning,
            objectLock,
            before.DefaultRetention == after.DefaultRetention ? null : "default_retention",
            .. before
                .Configurations.Keys.Union(after.Configurations.Keys)
                .Where(name =>
                    before.Configurations.GetValueOrDefault(name) != after.Configurations.GetValueOrDefault(name)
                )
                .Select(name => SignOf(name) + BucketValues.SettingOf(name)),
        ];
        return [.. differences.OfType<string>()];

        string SignOf(string name)
        {
            if (!after.Configurations.ContainsKey(name))
            {
                return "-";
            }

            return before.Configurations.ContainsKey(name) ? "" : "+";
        }
    }

    // Create the bucket and its settings together, so that clients of other servers never see the bucket without its settings.
    private async Task<PlannedBucket> PlanCreationAsync(DeclaredBucket declared, CancellationToken cancellationToken)
    {
        var owner = scope.RootId;
        var empty = new BucketRecord
        {
            Name = declared.Name,
            Region = scope.Options.Server.Region,
            OwnerId = owner,
            Acl = CannedAcl.Private(owner),
        };
        var settings = await ResolvePolicyAsync(declared, empty, cancellationToken);
        var bucket = settings.ApplyTo(empty);
        ledger.Plan(declared, settings, bucket);
        var change = new DeclaredChange(DeclaredChange.Create, Subjects.Bucket(bucket.Name), [])
        {
            Values = await values.CompareAsync(empty, bucket, cancellationToken),
        };
        plan.Add(Phase.Buckets, change, async token =>
        {
            var create = new CreateBucket
            {
                Time = scope.Time.GetUtcNow(),
                Bucket = bucket,
                Event = scope.Events.Describe(EventTypes.BucketCreated),
            };
            var outcome = await scope.Metadata.ExecuteAsync(create, token);
            scope.Events.OnCommitted(create.Event);
            return outcome.IsDone;
        });
        return new PlannedBucket(declared, bucket);
    }

    private async Task<PlannedBucket> PlanUpdateAsync(
        DeclaredBucket declared,
        BucketRecord bucket,
        CancellationToken cancellationToken
    )
    {
        var dropped = ledger.FindDropped(declared, bucket);
        var removal = BucketSettings.None with
        {
            Configurations = dropped.ToImmutableDictionary(StringComparer.Ordinal),
        };
        var reduced = removal.ApplyTo(bucket);
        var settings = await ResolvePolicyAsync(declared, reduced, cancellationToken);
        var removesRules = declared.RemovesReplication && ReplicationPlan.Of(bucket) is not null;
        var wanted = settings.ApplyTo(
            removesRules
                ? reduced with
                {
                    Configurations = reduced.Configurations.Remove(ReplicationPlan.Configuration),
                }
                : reduced
        );
        ledger.Plan(declared, settings, wanted);
        if (wanted.ObjectLockEnabled && (settings.ObjectLock == false || settings.Versioning == false))
        {
            Skip(
                bucket,
                settings.ObjectLock == false ? "object_lock" : "versioning",
                "Object Lock is enabled and cannot be turned off"
            );
        }
        else if (settings.Versioning == false && wanted.Versioning == VersioningState.Enabled)
        {
            Skip(bucket, "versioning", "the bucket has replication rules; to remove them, set 'replication: none'");
        }

        if (settings.DefaultRetention is { } retention && retention != wanted.DefaultRetention)
        {
            Skip(
                bucket,
                "default_retention",
                "the bucket's default retention is longer or stricter; use PutObjectLockConfiguration to reduce it"
            );
        }

        if (wanted != bucket)
        {
            var change = new DeclaredChange(
                DeclaredChange.Update,
                Subjects.Bucket(bucket.Name),
                Compare(bucket, wanted)
            )
            {
                Values = await values.CompareAsync(bucket, wanted, cancellationToken),
            };
            plan.Add(Phase.Buckets, change, ApplyAsync);
        }

        return new PlannedBucket(declared, wanted);

        async Task<bool> ApplyAsync(CancellationToken token)
        {
            if (!await RemoveAsync(bucket, dropped, token))
            {
                return false;
            }

            if (removesRules && !await replication.SetRulesAsync(bucket, rules: null, token))
            {
                return false;
            }

            var command = new ApplyBucketSettings(bucket.Name, bucket.BucketId, settings)
            {
                Time = scope.Time.GetUtcNow(),
            };
            return (await scope.Metadata.ExecuteAsync(command, token)).IsDone;
        }
    }

    // Each command checks the stored value, because a client may have replaced the declared one since the plan was made.
    private async Task<bool> RemoveAsync(
        BucketRecord bucket,
        Dictionary<string, string?> dropped,
        CancellationToken cancellationToken
    )
    {
        foreach (var (name, rest) in dropped)
        {
            var command = new SetBucketConfiguration
            {
                Time = scope.Time.GetUtcNow(),
                Bucket = bucket.Name,
                BucketId = bucket.BucketId,
                Name = name,
                Document = rest,
                IfDocument = bucket.Configurations[name],
            };
            if (!(await scope.Metadata.ExecuteAsync(command, cancellationToken)).IsDone)
            {
                return false;
            }
        }

        return true;
    }

    // If the root account does not own the bucket, apply only the quota. A declared policy could expose the owner's objects, and a
    // lifecycle rule could delete them.
    private DeclaredBucket QuotaOnly(DeclaredBucket declared, BucketRecord bucket)
    {
        SkippedProtections.RejectForeign(scope, declared, bucket, plan);
        var settings = declared.Settings;
        var others = settings.Configurations.Keys.Where(name => name != BucketQuota.Configuration).ToList();
        if (
            others.Count > 0
            || settings.Versioning is not null
            || settings.ObjectLock is not null
            || declared.RemovesReplication
        )
        {
            Skip(
                bucket,
                "all settings except quota",
                $"the bucket belongs to account {bucket.OwnerId}, not to the root account"
            );
        }

        return new DeclaredBucket(
            declared.Name,
            BucketSettings.None with
            {
                Configurations = settings.Configurations.RemoveRange(others),
            }
        );
    }

    private void CheckEventTargets(DeclaredBucket declared)
    {
        var document = NotificationConfiguration.Document;
        foreach (
            var target in declared.Settings.Configurations.GetValueOrDefault(document.Name) is { } text
                ? document.Read(text).Targets
                : []
        )
        {
            if (
                scope.Options.Queue.TargetAccounts.TryGetValue(target.Name, out var accounts)
                && !new AccountNames(scope.RootId, scope.Options.Auth.RootNames).Admits(accounts, scope.RootId)
            )
            {
                plan.Errors.Add(
                    $"{scope.Describe(declared.Entry + ".notifications")}: the accounts of the event target {target.Name} "
                        + $"do not include the root account ({scope.RootId}), which owns bucket {declared.Name}."
                );
            }
        }
    }

    // As in a request, what the bucket already has passes, so that an export still applies to its own store.
    private void CheckUnsentEvents(DeclaredBucket declared, BucketRecord? bucket)
    {
        var document = NotificationConfiguration.Document;
        if (declared.Settings.Configurations.GetValueOrDefault(document.Name) is not { } text)
        {
            return;
        }

        var stored = bucket is null ? null : document.Find(bucket);
        var known = ListUnsent(stored ?? NotificationConfiguration.Default);
        foreach (var unsent in ListUnsent(document.Read(text)).Except(known, StringComparer.Ordinal))
        {
            plan.Errors.Add(
                $"{scope.Describe(declared.Entry + ".notifications")}: this server never sends {unsent}. Remove that part from bucket {declared.Name}."
            );
        }
    }

    private static IEnumerable<string> ListUnsent(NotificationConfiguration configuration)
    {
        var events = configuration.Targets.Where(NotificationEvents.IsSilent).SelectMany(rule => rule.Events);
        return configuration.EventBridge ? events.Append("events to EventBridge") : events;
    }

    /// <summary>Returns the bucket without its compression if the storage backend does not support it.</summary>
    private DeclaredBucket CheckCompression(DeclaredBucket declared)
    {
        const string name = BucketCompression.Configuration;
        var settings = declared.Settings;
        if (settings.Configurations.GetValueOrDefault(name) != BucketCompression.On)
        {
            return declared;
        }

        if (scope.Options.Storage.IsRemote)
        {
            plan.Errors.Add($"{scope.Describe($"{declared.Entry}.{name}")}: {CompressionLimits.GatewayReason}");
            return declared;
        }

        if (scope.Options.Storage.Backend != StorageBackend.Sqlite)
        {
            return declared;
        }

        // Release 0.8.0 accepted this declaration, so it must not stop the server.
        plan.Skipped.Add(
            new SkippedSetting(declared.Name, name, "the sqlite storage backend does not support compression")
        );
        return declared with { Settings = settings with { Configurations = settings.Configurations.Remove(name) } };
    }

    private void CheckTransitions(DeclaredBucket declared)
    {
        var document = LifecycleConfiguration.Document;
        if (declared.Settings.Configurations.GetValueOrDefault(document.Name) is not { } text)
        {
            return;
        }

        var rules = document.Read(text);
        var served = scope
            .Tiers.SelectMany(tier => tier.Definition.Classes.Add(tier.Definition.Name.ToUpperInvariant()))
            .ToHashSet(StringComparer.Ordinal);
        if (TransitionTargets.FindUnserved(rules, served.Contains) is { } unserved)
        {
            plan.Errors.Add($"{scope.Describe(declared.Entry + ".lifecycle")}: {unserved}");
        }
    }

    /// <summary>
    /// Returns the declared settings, with the policy converted to the form in which it is stored. If the bucket's current policy must be
    /// kept, the returned settings contain no policy.
    /// </summary>
    private async Task<BucketSettings> ResolvePolicyAsync(
        DeclaredBucket declared,
        BucketRecord bucket,
        CancellationToken cancellationToken
    )
    {
        var settings = declared.Settings;
        var stored = bucket.Configurations.GetValueOrDefault(BucketAccess.PolicyName);
        if (declared.PublicRead == false && !settings.Configurations.ContainsKey(BucketAccess.PolicyName))
        {
            if (stored == DeclaredBucket.PublicReadPolicy(bucket.Name))
            {
                return WithPolicy(settings, document: null);
            }

            if (BucketAccess.ForBucket(bucket).Policy is { } other && PublicPolicy.IsPublic(other))
            {
                Skip(
                    bucket,
                    "public_read",
                    "the bucket has a public policy that public_read did not create; to remove it, set 'policy: none'"
                );
            }
        }

        if (settings.Configurations.GetValueOrDefault(BucketAccess.PolicyName) is not { } text)
        {
            return settings;
        }

        var subject = $"the policy setting of bucket {bucket.Name}";
        var bound = await binder.BindAsync(
            text,
            PolicyKind.Bucket,
            stored,
            declared.Entry + ".policy",
            subject,
            cancellationToken
        );
        var obstacle = bound == stored ? null : FindObstacle(text, settings.ApplyTo(bucket));
        if (obstacle is not null)
        {
            Skip(bucket, declared.PublicRead == true ? "public_read" : "policy", obstacle);

            // A bucket without a policy must not miss the Deny statements too.
            var rest = stored is null ? CopiedPolicies.WithoutPublic(bound) : null;
            if (rest is not null && FindObstacle(rest, settings.ApplyTo(bucket)) is null)
            {
                return WithPolicy(settings, rest);
            }

            SkippedProtections.RejectLostDenies(scope, declared, bound, stored, obstacle, plan);
            return settings with { Configurations = settings.Configurations.Remove(BucketAccess.PolicyName) };
        }

        return WithPolicy(settings, bound);
    }

    // Returns the reason that a declared policy cannot be stored, or null.
    private string? FindObstacle(string text, BucketRecord bucket)
    {
        var policy = PolicyDocument.ParseStored(scope.Expand(text), PolicyKind.Bucket);
        var block = PublicAccessBlock.ForBucket(bucket);

        // Release 0.8.0 applied every policy that AWS does not call public. That stays safe if the block also disables public grants.
        var isPublic = block.RestrictPublicBuckets ? PublicPolicy.IsPublicOnAws(policy) : PublicPolicy.IsPublic(policy);
        return block.BlockPublicPolicy && isPublic ? "the bucket's public access block forbids public policies" : null;
    }

    private void Skip(BucketRecord bucket, string setting, string reason) =>
        plan.Skipped.Add(new SkippedSetting(bucket.Name, setting, reason));
}
