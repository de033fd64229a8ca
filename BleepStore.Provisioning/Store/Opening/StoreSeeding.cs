using System.Security.Cryptography;
using BleepStore.Configuration;
using BleepStore.Maintenance.Background;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store.Declarations;
using BleepStore.S3.Accounts;
using BleepStore.S3.Pipeline.Audit;
using BleepStore.S3.Wire.Protocol;

namespace BleepStore.Provisioning.Store;

/// <summary>Applies the identities, targets and buckets of the server's own configuration, and logs what it changes and what it cannot apply.</summary>
internal sealed partial class StoreSeeding(DeclarationScope scope, NodeBoot boot, HostEnvironmentValues environment)
{
    private const int MaxNoteLength = 4096;

    private readonly DeclarationRollout _rollout = new(scope, boot);

    public static async Task<StoreSeeding> CreateAsync(
        OpenedStore store,
        BleepStoreOptions options,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken
    )
    {
        var root = await RootAccount.ResolveAsync(store.Metadata, options.Auth.AccessKey, cancellationToken);
        var scope = new DeclarationScope(
            store.Metadata,
            store.RootKey,
            options,
            root.Id,
            store.Ownership.Clones,
            environment.Time
        );
        return new StoreSeeding(scope, store.Boot, environment);
    }

    /// <summary>Returns true if a server whose configuration has replaced this one is running.</summary>
    public async Task<bool> IsReplacedAsync(CancellationToken cancellationToken) =>
        await _rollout.FindNewerServerAsync(claims: false, cancellationToken) is not null;

    /// <summary>Returns the plan that a restart would execute, or null if a restart would defer it.</summary>
    public async Task<DeclarationPlan?> PreviewAsync(CancellationToken cancellationToken) =>
        await IsReplacedAsync(cancellationToken)
            ? null
            : await new DeclarationApplier(scope).PlanAsync(cancellationToken);

    /// <summary>Returns false if the configuration differs from the store but was not applied, because a newer one has replaced it.</summary>
    public async Task<bool> SeedAsync(CancellationToken cancellationToken)
    {
        using var journal = new Journal(scope.Options, environment);
        string? newer = null;
        string[] routine = [];
        var hints = new HashSet<string>(StringComparer.Ordinal);
        var applier = new DeclarationApplier(scope)
        {
            OnKeyDisabled = key => Log.KeyDisabled(journal.Logger, key.AccessKey, LogText.Escape(key.PrincipalId)),
            OnChanged = change =>
            {
                if (!routine.Contains(change.Subject))
                {
                    journal.Record(change);
                }
            },

            // The check follows the planning, so that a plan that would revert another server's changes always sees that server's claim.
            MayExecute = async (plan, token) =>
            {
                routine = [.. routine, .. FindRootCreation(plan)];
                hints.UnionWith(plan.Hints);
                newer = await _rollout.FindNewerServerAsync(
                    claims: plan is { Errors.Count: 0, KeepsMissingEntries: false },
                    token
                );
                return newer is null || (plan.Errors.Count == 0 && !plan.Changes.Any());
            },
        };
        if (await applier.ApplyAsync(cancellationToken) is not { } report)
        {
            Log.Deferred(journal.Logger, LogText.Escape(newer ?? ""));
            return false;
        }

        foreach (var (bucket, setting, reason) in report.Skipped)
        {
            Log.NotApplied(journal.Logger, bucket, setting, reason);
        }

        foreach (var note in report.Notes)
        {
            var level = hints.Contains(note) ? LogLevel.Information : LogLevel.Warning;
            var text = LogText.Escape(note, MaxNoteLength);
            var logger = journal.Logger;
            Log.Note(logger, level, text);
        }

        return true;
    }

    // Every new store gets its root account, so that is not worth a record.
    private string[] FindRootCreation(DeclarationPlan plan) =>
        plan.Changes.Any(change =>
            change.Action == DeclaredChange.Create && change.Subject == Subjects.Account(scope.RootId)
        )
            ? [Subjects.Account(scope.RootId), Subjects.Key(scope.Options.Auth.AccessKey)]
            : [];

    /// <summary>The log and the audit log of one run. The server's loggers do not exist yet, and most startups need no temporary ones.</summary>
    private sealed class Journal(BleepStoreOptions options, HostEnvironmentValues environment) : IDisposable
    {
        // These records precede the OpenTelemetry exporter, so they are not exported.
        private readonly Lazy<ILoggerFactory> _loggers = new(() => environment.CreateLoggers(options));
        private readonly string _runId = Convert.ToHexString(RandomNumberGenerator.GetBytes(8));

        public ILogger Logger => _loggers.Value.CreateLogger<StoreSeeding>();

        public void Record(DeclaredChange change)
        {
            var risks = ChangedValue.FormatMarks(change.WidensAccess, change.DeletesData, change.ListDangers());
            Log.Changed(Logger, change.Action, LogText.Escape(change.Summarize()), risks);
            var record = new AuditRecord(new DefaultHttpContext(), _runId, "startup")
            {
                Action = "ApplyConfiguration",
                Principal = "configuration",
            };
            record.Details.Add(("file", options.ConfigurationFile));
            using var audit = new AuditLog(_loggers.Value, environment.Time);
            audit.Write(change.Describe(record));
        }

        public void Dispose()
        {
            if (_loggers.IsValueCreated)
            {
                _loggers.Value.Dispose();
            }
        }
    }

    private static partial class Log
    {
        [LoggerMessage(
            5140,
            LogLevel.Warning,
            "Disabled access key {AccessKey}, because its owner {Owner} or its account was removed from auth.users"
        )]
        public static partial void KeyDisabled(ILogger logger, string accessKey, string owner);

        [LoggerMessage(4402, LogLevel.Warning, "Skipped {Setting} of bucket {Bucket} in server.buckets: {Reason}")]
        public static partial void NotApplied(ILogger logger, string bucket, string setting, string reason);

        [LoggerMessage(EventId = 7580, Message = "{Note}")]
        public static partial void Note(ILogger logger, LogLevel level, string note);

        [LoggerMessage(7583, LogLevel.Information, "Applied the configuration: {Action}d {Change}{Risks}")]
        public static partial void Changed(ILogger logger, string action, string change, string risks);

        [LoggerMessage(
            7581,
            LogLevel.Warning,
            "Deferred the declared identities and buckets, because server {Server} runs with a newer configuration"
        )]
        public static partial void Deferred(ILogger logger, string server);
    }
}
