using System.Collections.Concurrent;
using BleepStore.Configuration;
using BleepStore.Metadata;
using BleepStore.Provisioning.RootKeys;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;
using BleepStore.Provisioning.Store.Declarations;
using BleepStore.S3.Authentication.Signatures;
using BleepStore.S3.KeyServices;
using BleepStore.S3.KeyServices.Vault;
using BleepStore.S3.Rules.Encryption;

namespace BleepStore.Provisioning.Restart;

/// <summary>
/// Repeats the decisions of one startup with startup's own code, but locks and writes nothing (ADR 57). One pass over fresh files and new logins
/// yields the verdict, the pending settings and the declared changes.
/// </summary>
/// <param name="sparesIdleDisks">True to assume that idle disks are as the previous check found them.</param>
/// <param name="diskRisks">What the previous checks found on the disks. See <see cref="RehearsalFindings"/>.</param>
internal sealed class RestartRehearsal(
    RestartSubject server,
    bool sparesIdleDisks,
    ConcurrentDictionary<string, string?> diskRisks
)
{
    private const string OldServerAction = "Stop or upgrade that server, and confirm with 'bleepstore restart check'.";

    /// <summary>The same period as for certificates.</summary>
    private static readonly TimeSpan WarningPeriod = TimeSpan.FromDays(14);

    private readonly RehearsalFindings _findings = new(diskRisks);
    private readonly List<VaultTrial> _trials = [];
    private volatile RestartStep _step = RestartStep.Configuration;
    private volatile bool _hasPassed;
    private string[] _pending = [];
    private RestartEffects _effects = RestartEffects.None;

    /// <summary>The step that is running.</summary>
    public RestartStep Step => _step;

    /// <summary>True if the running step would keep the server from starting, or from serving its data, as long as it hangs.</summary>
    public bool IsStepEssential => !_hasPassed && _step != RestartStep.Declarations;

    private IMetadataStore Metadata { get; set; } = server.Store.Metadata;

    private bool IsLoginSkipped => _trials.Exists(trial => trial.IsSkipped);

    /// <summary>Runs the steps up to the first one that would stop the server. Throws only after cancellation.</summary>
    public async Task<RestartReport> RunAsync(CancellationToken cancellationToken)
    {
        var configuration = new ConfigurationRehearsal(server, _findings);
        try
        {
            if (configuration.Load() is { } options)
            {
                await RunStepsAsync(options, cancellationToken);
            }
        }
        catch (ConfigurationException e) when (configuration.MayHaveMoved(e.MissingSettings))
        {
            // The next values are unknown, so no setting is known to change.
            _pending = [];
            _findings.Unverified.Add(
                $"The configuration no longer has {string.Join(", ", e.MissingSettings)}, so a restart succeeds only if the next environment supplies it. "
                    + "Run 'bleepstore config check' in that environment."
            );
        }
        catch (MetadataUnavailableException e) when (Metadata != server.Store.Metadata)
        {
            // A cluster node lists its peers over the running server's connections, which a restart would replace.
            _findings.Unverified.Add(
                $"The database has accepted a new login, but a later query has failed. {e.Message}"
            );
        }
        catch (Exception e) when (IsLoadFailure(e.GetBaseException()))
        {
            // A new process would load the files that have replaced those of this one.
            _findings.Unverified.Add(
                $"The running server could not load the code for its restart check. {e.Message.TrimEnd()}"
            );
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            _findings.Failures.Add(_step.Fail(e.Message, starts: false));
        }
        finally
        {
            foreach (var trial in _trials)
            {
                await trial.DisposeAsync();
            }
        }

        return CreateReport() with
        {
            PendingSettings = _pending,
            Effects = _effects.Describe(server.Declarations),
            Files = configuration.Files,
        };
    }

    // For a missing assembly, the runtime gives its display name as the file name.
    private static bool IsLoadFailure(Exception error) =>
        error is FileLoadException or BadImageFormatException or TypeLoadException or MissingMemberException
        || (
            error is FileNotFoundException { FileName: { } name }
            && name.Contains(", Version=", StringComparison.Ordinal)
        );

    private async Task RunStepsAsync(BleepStoreOptions options, CancellationToken cancellationToken)
    {
        _pending = server.Pending.Find(options);
        var environment = (
            server.Environment with
            {
                Variables = server.Inputs.Variables,
                Jobs = null,
            }
        ).WithClusterRootKey(options);
        StoreRequirements.Check(options);
        var spared = sparesIdleDisks ? SparedDisks.Of(server.Store, _pending) : SparedDisks.None;
        if (!spared.IncludesPrimary)
        {
            MinioDataDirectory.Reject(options);
        }

        UseTrialLogins(options.Encryption.Vaults);

        _step = RestartStep.Listeners;
        server.CheckListeners(options);

        _step = RestartStep.Files;
        var files = new FileRehearsal(server, options, spared, _findings);
        files.CheckRequired();

        _step = RestartStep.Metadata;
        await using var database = new MetadataRehearsal(server, options, environment, _findings);
        if (!await database.RunAsync(cancellationToken))
        {
            return;
        }

        Metadata = database.Metadata;
        CheckOldServers(options);

        _step = RestartStep.Storage;
        var storage = new StorageRehearsal(server, options, environment, Metadata, _findings);
        if (!spared.IncludesPrimary && !await storage.CheckPrimaryAsync(cancellationToken))
        {
            return;
        }

        _step = RestartStep.RootKey;
        var rootKey = await OpenRootKeyAsync(options, environment, cancellationToken);

        _step = RestartStep.Declarations;
        if (!options.Server.IsReadOnly)
        {
            await new AuthSettingsValidator(Metadata, rootKey, options).ValidateAsync(cancellationToken);
        }

        await StoreRefusals.RequireNoneAsync(Metadata, rootKey, options, cancellationToken);
        var store = server.Store with { Metadata = Metadata, RootKey = rootKey };
        _effects = await RestartEffects.PlanAsync(store, server.Options, options, environment, cancellationToken);

        // Startup does not wait for the remaining parts.
        _step = RestartStep.KmsKeys;
        await CheckLostKmsKeysAsync(options, rootKey, cancellationToken);
        await CheckKmsKeysAsync(options, cancellationToken);

        _step = RestartStep.Tiers;
        await storage.CheckTiersAsync(spared, cancellationToken);
        if (_findings.Failures.Count == 0)
        {
            _hasPassed = true;
            files.CheckOptional();
            await new ServiceRehearsal(server, options, _findings).RunAsync(_pending, cancellationToken);
        }
    }

    // An old server that registered before this one was found stopped at startup. A later one has escaped that check.
    private void CheckOldServers(BleepStoreOptions options)
    {
        var old = server
            .ListPeers()
            .FirstOrDefault(peer => OldServerCheck.IsOld(peer) && peer.Boot > server.Store.Boot.Boot);
        if (old is not null && !options.Server.IsReadOnly)
        {
            var failure = _step.Fail(OldServerCheck.Describe(old), starts: false);
            _findings.Failures.Add(failure with { Action = OldServerAction });
        }
    }

    private void UseTrialLogins(VaultLogins configured)
    {
        foreach (var client in configured.Clients)
        {
            var trial = new VaultTrial(client.Session.Login, server.Options.Encryption.Vaults, server.LimitedSecrets);
            _trials.Add(trial);
            client.Tokens = trial;
        }
    }

    private async Task<RootKey> OpenRootKeyAsync(
        BleepStoreOptions options,
        HostEnvironmentValues environment,
        CancellationToken cancellationToken
    )
    {
        try
        {
            // A read-only server never creates a key.
            var readOnly = options with { Server = options.Server with { IsReadOnly = true } };
            return await StoreOpener.OpenRootKeyAsync(readOnly, environment, Metadata, cancellationToken);
        }
        catch (KeyServiceException) when (IsLoginSkipped)
        {
            return server.Store.RootKey;
        }
    }

    // This is not a failure, because the key may have no objects, or may have been destroyed on purpose.
    private async Task CheckLostKmsKeysAsync(
        BleepStoreOptions options,
        RootKey rootKey,
        CancellationToken cancellationToken
    )
    {
        var configured = new KmsKeyRing(options.Encryption.KmsKeys);
        foreach (var running in server.Options.Encryption.KmsKeys)
        {
            var next = configured.Find(running.Id);
            if (
                next is null
                || (
                    !next.Material.IsEmpty
                    && !running.Material.IsEmpty
                    && !next.Material.SequenceEqual(running.Material)
                )
            )
            {
                var change = next is null ? "is no longer in encryption.kms.keys" : "has other material now";
                _findings.Risks.Add($"The {running} {change}. After a restart, its objects would be unreadable.");
            }
        }

        if (!configured.Keys.Any(MayReplaceMaterial) || options.Server.IsReadOnly)
        {
            return;
        }

        var check = new KmsKeyCheck(Metadata, configured, rootKey, TimeProvider.System);
        if (await check.FindConflictAsync(cancellationToken) is { } conflict)
        {
            _findings.Failures.Add(_step.Fail(conflict, starts: false));
        }
    }

    // The comparison can scan all objects, so it skips a new ID that no object is known to use.
    private bool MayReplaceMaterial(KmsKey next) =>
        new KmsKeyRing(server.Options.Encryption.KmsKeys).Find(next.Id) is { } running
            ? !next.Material.SequenceEqual(running.Material)
            : ObjectKeys.IsManagedKey(next.Id) || server.Store.KmsKeyProblems.Length > 0;

    private async Task CheckKmsKeysAsync(BleepStoreOptions options, CancellationToken cancellationToken)
    {
        var stored = await ProtectedKeys.ReadAsync(Metadata, cancellationToken);
        foreach (var key in options.Encryption.KmsKeys.Where(key => key.Service is not null && key.Material.IsEmpty))
        {
            try
            {
                foreach (var material in stored.ListMaterial(key))
                {
                    _ = await key.Service!.UnwrapAsync(material, Metadata.StoreId, cancellationToken);
                }
            }
            catch (KeyServiceException e)
            {
                if (!IsLoginSkipped)
                {
                    // The next key would probably repeat the same cause after the same timeout.
                    _findings.Failures.Add(_step.Fail($"{key}: {e.Message}", starts: true));
                    return;
                }
            }
        }
    }

    private RestartReport CreateReport()
    {
        CredentialExpiry[] expiries =
        [
            .. _trials
                .Where(trial => trial.ExpiresAt is not null)
                .Select(trial => new CredentialExpiry(trial.Login.Secret.Setting, trial.ExpiresAt!.Value)),
        ];
        var expiring = expiries
            .Where(expiry => expiry.ExpiresAt - server.Options.Encryption.Vaults.Time.GetUtcNow() < WarningPeriod)
            .Select(expiry => expiry.ToWarning());
        var isComplete = _findings.Unverified.Count == 0 && !_trials.Exists(trial => trial.IsUnverified);
        var passed = isComplete ? RestartReport.Ok : RestartReport.Unverified;
        var result = _findings.Failures.Count > 0 ? RestartReport.Fails : passed;
        string[] warnings =
        [
            .. _findings.Risks,
            .. expiring,
            .. _trials.Select(trial => trial.Warning).OfType<string>(),
            .. _findings.Unverified,
        ];
        return new RestartReport(result, [.. _findings.Failures], warnings, expiries);
    }
}
