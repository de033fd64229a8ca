using System.Collections.Concurrent;
using BleepStore.Configuration;
using BleepStore.Metadata.Records;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store.Declarations;
using BleepStore.S3.Accounts;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Provisioning.Store;

/// <summary>Applies the identities, targets and buckets of the server's own configuration, and logs what it cannot apply.</summary>
internal sealed partial class StoreSeeding(DeclarationScope scope, uint boot, HostEnvironmentValues environment)
{
    private readonly DeclarationRollout _rollout = new(scope, boot);

    public static async Task<StoreSeeding> CreateAsync(
        OpenedStore store, BleepStoreOptions options, HostEnvironmentValues environment, CancellationToken cancellationToken)
    {
        var root = await RootAccount.ResolveAsync(store.Metadata, options.Auth.AccessKey, cancellationToken);
        var scope = new DeclarationScope(store.Metadata, store.RootKey, options, root.Id, store.Ownership.Clones, environment.Time);
        return new StoreSeeding(scope, store.Boot.Boot, environment);
    }

    /// <summary>Returns true if a server whose configuration has replaced this one is running.</summary>
    public async Task<bool> IsReplacedAsync(CancellationToken cancellationToken)
        => await _rollout.FindNewerServerAsync(claims: false, cancellationToken) is not null;

    /// <summary>Throws what <see cref="SeedAsync"/> would throw for a declaration that does not fit the store. Changes nothing.</summary>
    public async Task CheckAsync(CancellationToken cancellationToken)
    {
        if (!await IsReplacedAsync(cancellationToken))
        {
            _ = await new DeclarationApplier(scope).CompareAsync(cancellationToken);
        }
    }

    /// <summary>Returns false if the configuration differs from the store but was not applied, because a newer one has replaced it.</summary>
    public async Task<bool> SeedAsync(CancellationToken cancellationToken)
    {
        var (disabled, newer) = (new ConcurrentQueue<CredentialRecord>(), default(string));
        var applier = new DeclarationApplier(scope)
        {
            OnKeyDisabled = disabled.Enqueue,

            // The check follows the planning, so that a plan that would revert another server's changes always sees that server's claim.
            MayExecute = async (plan, token) => (newer = await _rollout.FindNewerServerAsync(claims: plan.Errors.Count == 0, token)) is null
                || (plan.Errors.Count == 0 && !plan.Changes.Any()),
        };
        var report = await applier.ApplyAsync(cancellationToken);
        if (report is { Skipped: [], Notes: [] } && disabled.IsEmpty)
        {
            return true;
        }

        // The server's loggers do not exist yet. Most startups have nothing to report and need no temporary logger.
        using var loggers = environment.CreateLoggers(scope.Options);
        var logger = loggers.CreateLogger<StoreSeeding>();
        foreach (var key in disabled)
        {
            Log.KeyDisabled(logger, key.AccessKey, LogText.Escape(key.PrincipalId));
        }

        foreach (var (bucket, setting, reason) in report?.Skipped ?? [])
        {
            Log.NotApplied(logger, bucket, setting, reason);
        }

        foreach (var note in report?.Notes ?? [])
        {
            Log.Kept(logger, LogText.Escape(note, 1024));
        }

        if (report is null)
        {
            Log.Deferred(logger, LogText.Escape(newer ?? ""));
        }

        return report is not null;
    }

    private static partial class Log
    {
        [LoggerMessage(5140, LogLevel.Warning, "Disabled access key {AccessKey}, because its owner {Owner} was removed from auth.users")]
        public static partial void KeyDisabled(ILogger logger, string accessKey, string owner);

        [LoggerMessage(4402, LogLevel.Warning, "Skipped {Setting} of bucket {Bucket} in server.buckets: {Reason}")]
        public static partial void NotApplied(ILogger logger, string bucket, string setting, string reason);

        [LoggerMessage(7580, LogLevel.Warning, "{Note}")]
        public static partial void Kept(ILogger logger, string note);

        [LoggerMessage(7581, LogLevel.Warning, "Deferred the declared identities and buckets, because server {Server} runs with a newer configuration")]
        public static partial void Deferred(ILogger logger, string server);
    }
}
