using System.Text;
using System.Text.Json;
using BleepStore.Metadata;
using BleepStore.Metadata.Commands;
using BleepStore.Metadata.Listing;
using BleepStore.Metadata.Records;
using BleepStore.S3.Content.Writing;
using BleepStore.S3.Requests;
using BleepStore.S3.Rules.Acl;
using BleepStore.S3.Rules.Configurations;
using BleepStore.S3.Rules.Copies;
using BleepStore.S3.Rules.Encryption;
using BleepStore.S3.Rules.Expiration;
using BleepStore.S3.Rules.Notifications;
using BleepStore.S3.Rules.Policies;
using BleepStore.S3.Rules.Quotas;
using BleepStore.S3.Rules.Tiering;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.S3.Operations.Import;

/// <summary>
/// Creates the target bucket for <c>bleepstore import</c> and merges the source bucket's settings into it. A setting is written only if it
/// is unset or still has the value that an earlier import wrote. The bucket's <see cref="BucketImportState"/> records which values were
/// written, and is updated in the same transaction as the settings.
/// </summary>
internal sealed class ImportSettingsHandler(
    IMetadataStore metadata,
    ImportedAccess access,
    BucketLimits limits,
    EventIntents events,
    EncryptionSettings encryption,
    StoreRegion region,
    StorageClassRules classes,
    TransitionTargets transitions,
    FreeSpaceGuard freeSpace,
    LifecycleSettings lifecycle,
    TimeProvider time,
    IConfigurationParser<NotificationConfiguration>? notifications = null,
    IConfigurationParser<LifecycleConfiguration>? lifecycles = null
) : IS3Handler
{
    private const int MaxCheckpoints = 32;

    public async ValueTask<S3Response> HandleAsync(S3Request request, CancellationToken cancellationToken)
    {
        var sent = await ImportProtocol.ReadBodyAsync(request, ImportJson.Default.SettingsRequest, cancellationToken);
        var name = request.Incoming.Bucket ?? "";
        var found = await metadata.FindBucketAsync(name, cancellationToken);
        if (found is null && BucketName.FindBrokenRule(name) is { } rule)
        {
            return S3Errors.InvalidBucketName.WithMessage(
                $"The bucket name is not valid on this server. {rule} Choose another name with --to."
            );
        }

        if (
            found is not null
            && found.OwnerId != request.CallerId
            && !sent.IsTargetNamed
            && (
                !found.Configurations.TryGetValue(ObjectVersions.ImportConfiguration, out var history)
                || BucketImportState.IsUnconfirmed(history)
            )
        )
        {
            throw ImportProtocol.Invalid(
                $"The target bucket belongs to another account, which would own the imported objects. To confirm, specify --to {name}."
            );
        }

        var bucket = found
            ?? new BucketRecord
            {
                Name = name,
                Region = region.Name,
                OwnerId = request.CallerId,
                Acl = CannedAcl.Private(request.CallerId),
            };
        var merge = new SettingsMerge(sent, bucket, await ReadStateAsync(found, sent, cancellationToken));
        if (found is null && !limits.DefaultQuota.IsUnlimited)
        {
            merge.State.Settings[BucketImportState.DefaultQuota] = "";
        }

        foreach (var setting in ImportedSetting.All.Where(setting => sent.Settings.ContainsKey(setting.Name)))
        {
            await MergeAsync(merge, setting, cancellationToken);
        }

        var state = merge.State;
        var checkpoint = state.Checkpoints.FirstOrDefault(saved => saved.Scope == sent.Scope);
        if (sent.Checkpoint is not null)
        {
            state = state with
            {
                Checkpoints =
                [
                    .. state.Checkpoints.Where(saved => saved != checkpoint).TakeLast(MaxCheckpoints - 1),
                    sent.Checkpoint,
                ],
            };
        }

        var text = JsonSerializer.Serialize(state, ImportJson.Default.BucketImportState);
        var changed = merge.Bucket with
        {
            Configurations = merge.Bucket.Configurations.SetItem(ObjectVersions.ImportConfiguration, text),
        };
        if (changed != found && await SaveAsync(sent, found, changed, cancellationToken) is { } error)
        {
            return error;
        }

        var hasLocalEncryption =
            changed.Configurations.TryGetValue(ImportedSetting.Encryption, out var document)
            && state.Settings.GetValueOrDefault(ImportedSetting.Encryption) != ImportMark.Digest(document);
        var response = new SettingsResponse(
            found is not null || !sent.IsDryRun,
            [.. merge.Results],
            merge.IsRestricted,
            hasLocalEncryption,
            [.. encryption.KmsKeys.Keys.Select(key => key.Id)],
            checkpoint,
            IsMinioMode: lifecycles is not null
        )
        {
            TierClasses = [.. classes.ListTierClasses(isMinio: lifecycles is not null)],
            ClassesByTier = classes.MapMinioNames(isMinio: lifecycles is not null),
            AvailableBytes = sent.IsDryRun ? freeSpace.AvailableBytes : null,
            Access = await access.DescribeAsync(changed, state, cancellationToken),
            UnknownAccounts = await access.FindUnknownAsync(sent.Accounts ?? [], cancellationToken),
            HasDefaultRetention = changed.DefaultRetention is not null,
            LifecycleDay = lifecycle.Day,
            LostDenials = sent.IsDryRun ? await access.ListLostDenialsAsync(merge, cancellationToken) : [],
        };
        return ImportProtocol
            .Respond(response, ImportJson.Default.SettingsResponse)
            .WithChanges(sent.IsDryRun ? null : ListChanges(bucket, changed, isNew: found is null));
    }

    private static string? ListChanges(BucketRecord before, BucketRecord after, bool isNew)
    {
        var names = ImportedSetting
            .All.Where(setting => setting.Read(before) != setting.Read(after))
            .Select(setting => setting.Name);
        return string.Join(',', isNew ? names.Prepend("bucket") : names) is { Length: > 0 } text ? text : null;
    }

    private async ValueTask<S3Error?> SaveAsync(
        SettingsRequest sent,
        BucketRecord? found,
        BucketRecord changed,
        CancellationToken cancellationToken
    )
    {
        if (found is null)
        {
            // A request without settings only asks about the server.
            return sent is { IsDryRun: true, Settings.Count: 0 }
                ? null
                : await limits.RunInTurnAsync(
                    changed.OwnerId,
                    () => CreateAsync(sent, changed, cancellationToken),
                    cancellationToken
                );
        }

        if (sent.IsDryRun)
        {
            return null;
        }

        if (!BucketQuota.Of(changed).IsUnlimited)
        {
            // The quota cannot be enforced exactly until the bucket's usage has been counted.
            await new CountUsage(found.Name, found.BucketId) { Time = time.GetUtcNow() }.RunToEndAsync(
                metadata,
                cancellationToken
            );
        }

        var command = new SetImportedSettings
        {
            Time = time.GetUtcNow(),
            Expected = found,
            Changed = changed,
        };
        return ToError(await metadata.ExecuteAsync(command, cancellationToken));
    }

    private async ValueTask<S3Error?> CreateAsync(
        SettingsRequest sent,
        BucketRecord bucket,
        CancellationToken cancellationToken
    )
    {
        if (await limits.IsReachedAsync(metadata, bucket.OwnerId, cancellationToken))
        {
            return S3Errors.TooManyBuckets;
        }

        var command = new CreateBucket
        {
            Time = time.GetUtcNow(),
            Bucket = bucket,
            Event = events.Describe(EventTypes.BucketCreated),
        };
        var error = sent.IsDryRun ? null : ToError(await metadata.ExecuteAsync(command, cancellationToken));
        events.OnCommitted(command.Event);
        return error;
    }

    // SlowDown makes the import retry with the bucket's new state.
    private static S3Error? ToError(WriteOutcome outcome) =>
        outcome.IsDone ? null : S3Errors.SlowDown.WithMessage("The bucket was changed by another request.");

    private async ValueTask<BucketImportState> ReadStateAsync(
        BucketRecord? bucket,
        SettingsRequest sent,
        CancellationToken cancellationToken
    )
    {
        var history = bucket?.Configurations.GetValueOrDefault(ObjectVersions.ImportConfiguration);
        var state = history is null ? null : JsonSerializer.Deserialize(history, ImportJson.Default.BucketImportState);
        if (
            bucket is not null
            && !sent.AcceptsDifferences
            && state?.Source != sent.Source
            && (sent.Settings.TryGetValue(ImportedSetting.Policy, out var policy) || sent.IsRestricted)
            && state?.Checkpoints.Any(saved => saved.Scope == sent.Scope) != true
            && BucketAccess.ForBucket(bucket) is { Policy: { } local, Block.RestrictPublicBuckets: false }
            && PublicPolicy.IsPublic(local)
            && !IsPublic(policy, bucket)
        )
        {
            throw ImportProtocol.Invalid(
                "The target bucket's policy is public, but the source bucket's is not. "
                    + $"Import into another bucket, remove the target bucket's policy, or pass --accept-differences {bucket.Name}."
            );
        }

        if (history is not null && !BucketImportState.IsUnconfirmed(history) && state is not null)
        {
            return state;
        }

        // This is the first import, even if replication or a restore has left a mark.
        var hasData =
            bucket is not null
            && !(
                await metadata.ListVersionsAsync(
                    bucket.BucketId,
                    new VersionListQuery("", "", null, null, 1),
                    cancellationToken
                )
            )
                .Versions
                .IsEmpty;
        var marks = state?.Settings ?? new Dictionary<string, string>(StringComparer.Ordinal);
        return new BucketImportState(hasData ? null : sent.Source, marks, []);
    }

    private async ValueTask MergeAsync(
        SettingsMerge merge,
        ImportedSetting setting,
        CancellationToken cancellationToken
    )
    {
        var document = merge.Request.Settings[setting.Name];
        var losses = new List<string>();
        try
        {
            var wanted = document is null
                ? FindDefault(merge, setting)
                : await ConvertAsync(merge, setting, document, losses, cancellationToken);
            if (setting.Name == ImportedSetting.Block && wanted is not null)
            {
                merge.State.Settings[BucketImportState.SourceBlock] = ImportMark.Digest(wanted);
            }

            if (
                setting.Name == ImportedSetting.Lifecycle
                && wanted is not null
                && transitions.FindProblem(LifecycleConfiguration.Document.Read(wanted)) is { } problem
            )
            {
                throw new S3Exception(problem);
            }

            var current = setting.Read(merge.Bucket);
            var isFollowed = merge.State.Source == merge.Request.Source;
            var imported = isFollowed ? merge.State.Settings.GetValueOrDefault(setting.Name) : null;

            // Imported versions need versioning, and locked versions also need Object Lock. If the source bucket has one of these settings
            // and the target bucket does not, always apply the setting. That is safe, because neither setting removes or exposes data.
            var isRequired = current is null && setting.Name is ImportedSetting.Versioning or ImportedSetting.Lock;
            if (wanted == current || isRequired || (isFollowed && DigestOf(current) == imported))
            {
                merge.Bucket = wanted == current ? merge.Bucket : setting.Write(merge.Bucket, wanted);
                if (isFollowed && wanted is not null && (wanted != current || imported is not null))
                {
                    merge.State.Settings[setting.Name] = ImportMark.Digest(wanted);
                }
                else if (isFollowed)
                {
                    merge.State.Settings.Remove(setting.Name);
                }
            }
            else if (DigestOf(wanted) == imported)
            {
                merge.Results.Add(new SettingResult(setting.Name, IsLost: false, "The local setting was kept."));
            }
            else
            {
                losses.Add(
                    current is not null || isFollowed
                        ? "The target bucket has its own setting, which was kept."
                        : "The target bucket holds other data, which the setting would also affect."
                );
            }
        }
        catch (Exception e) when (e is S3Exception or PolicyException)
        {
            losses.Add(e is PolicyException invalid ? invalid.Explanation : e.Message);
        }

        merge.Results.AddRange(losses.Select(loss => new SettingResult(setting.Name, IsLost: true, loss)));
        merge.IsRestricted |=
            losses.Count > 0
            && document is not null
            && (
                setting.Name is ImportedSetting.Block or ImportedSetting.Ownership
                || (setting.Name == ImportedSetting.Policy && CopiedPolicies.MayDeny(document))
            );

        static string? DigestOf(string? value) => value is null ? null : ImportMark.Digest(value);
    }

    private string? FindDefault(SettingsMerge merge, ImportedSetting setting) =>
        setting.Name == ImportedSetting.Quota
        && merge.State.Settings.ContainsKey(BucketImportState.DefaultQuota)
        && (BucketQuota.Of(merge.Bucket).IsUnlimited || merge.State.Settings.ContainsKey(setting.Name))
            ? limits.DefaultQuota.Format()
            : null;

    private string ConvertLifecycle(string document)
    {
        var rules = document.Replace(ImportedSetting.SmallTransitions, "", StringComparison.Ordinal);
        var parsed = (lifecycles ?? LifecycleConfiguration.Document).Parse(Encoding.UTF8.GetBytes(rules));
        var minimumSize = rules.Length == document.Length ? null : ImportedSetting.VariableMinimumSize;
        return LifecycleConfiguration.Document.Format(parsed.WithMinimumSize(minimumSize));
    }

    /// <summary>
    /// Converts a setting's document from the source bucket to the form that this server stores. Performs the same validation as the
    /// corresponding S3 operation.
    /// </summary>
    private async ValueTask<string?> ConvertAsync(
        SettingsMerge merge,
        ImportedSetting setting,
        string document,
        List<string> losses,
        CancellationToken cancellationToken
    )
    {
        var bucket = merge.Bucket;
        var value = setting.Name switch
        {
            ImportedSetting.Notification
                when notifications?.Parse(Encoding.UTF8.GetBytes(document)) is { IsEmpty: false } parsed =>
                NotificationConfiguration.Document.Format(parsed),
            ImportedSetting.Lifecycle => ConvertLifecycle(document),
            _ => setting.Normalize(document),
        };
        switch (setting.Name)
        {
            case ImportedSetting.Policy:
                return await access.ConvertPolicyAsync(merge, document, cancellationToken);
            case ImportedSetting.Acl:
                return await access.ConvertAclAsync(merge, document, losses, cancellationToken);
            case ImportedSetting.Encryption
                when EncryptionConfiguration.Document.Find(setting.Write(bucket, value))
                    is { KeyId: { } keyId } configuration
                    && encryption.KmsKeys.Find(keyId) is null
                    && !ObjectKeys.IsManagedKey(keyId):
                losses.Add($"This server has no KMS key {keyId}, so the bucket uses the default KMS key instead.");
                return EncryptionConfiguration.Document.Format(configuration with { KeyId = null });
            case ImportedSetting.Notification
                when NotificationConfiguration.Document.Find(setting.Write(bucket, value)) is { } notification:
                return FormatDeliverable(notification, bucket, losses);
            case ImportedSetting.Logging
                when !merge.Request.IsDryRun
                    && LoggingConfiguration.Document.Find(setting.Write(bucket, value)) is { TargetBucket: { } target }:
                var logBucket = await metadata.FindBucketAsync(target, cancellationToken);
                return logBucket?.OwnerId == bucket.OwnerId
                    ? value
                    : throw ImportProtocol.Invalid($"The log bucket {target} does not exist or has another owner.");
            default:
                return value;
        }
    }

    /// <summary>
    /// Drops the notification rules whose destinations are not available on this server, and serializes the remaining rules. If no rule
    /// remains, throws an exception so that the bucket keeps its current notification configuration.
    /// </summary>
    private string FormatDeliverable(NotificationConfiguration notification, BucketRecord bucket, List<string> losses)
    {
        var unknown = events.FindUnknown(notification, bucket).ToList();
        var kept = notification with { Targets = notification.Targets.RemoveRange(unknown) };
        var reasons = unknown
            .Select(target => $"This server has no queue.targets entry named {target.Name} for {target.Arn}.")
            .Distinct(StringComparer.Ordinal);
        if (kept.IsEmpty)
        {
            throw ImportProtocol.Invalid(string.Join(' ', reasons));
        }

        losses.AddRange(reasons);
        return NotificationConfiguration.Document.Format(kept);
    }

    private static bool IsPublic(string? policy, BucketRecord bucket)
    {
        try
        {
            return policy is not null
                && PublicPolicy.IsPublic(PolicyDocument.Parse(policy, PolicyKind.Bucket, bucket.Name));
        }
        catch (PolicyException)
        {
            return false;
        }
    }
}
