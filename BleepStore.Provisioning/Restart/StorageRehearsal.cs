using BleepStore.Configuration;
using BleepStore.Configuration.Sections;
using BleepStore.Metadata;
using BleepStore.Provisioning.Startup;
using BleepStore.Provisioning.Store;
using BleepStore.Storage.Pool;
using BleepStore.Storage.Pool.Status;
using BleepStore.Storage.Tiers;

namespace BleepStore.Provisioning.Restart;

/// <summary>The steps of a <see cref="RestartRehearsal"/> that check the primary storage and the tiers.</summary>
internal sealed class StorageRehearsal(
    RestartSubject server,
    BleepStoreOptions options,
    HostEnvironmentValues environment,
    IMetadataStore metadata,
    RehearsalFindings findings
)
{
    private static readonly TimeSpan ShortTierTimeout = TimeSpan.FromSeconds(10);

    /// <summary>Throws, or records a failure and returns false, if the server would not start.</summary>
    public async Task<bool> CheckPrimaryAsync(CancellationToken cancellationToken)
    {
        var pairing = new StoragePairing(options, metadata, environment)
        {
            Cluster = server.Store.Cluster,
            IsReadOnly = true,
        };
        await pairing.CheckAsync(cancellationToken);
        _ = await pairing.IdentifyAsync(options.Metadata, cancellationToken);
        if (options.Server.IsReadOnly || !new DiskLocations(options).NeedsPool)
        {
            return true;
        }

        if (server.Store.Pool is not { } pool)
        {
            // The forecast locks the directory, which the running server holds.
            findings.Unverified.Add(
                "The configuration converts the storage to a disk pool. Only the start can tell whether the disks have enough space."
            );
            return true;
        }

        return CheckCode(pool.Context);
    }

    /// <summary>Records a failure for each unusable tier that holds data, and a risk for each other one.</summary>
    public async Task CheckTiersAsync(SparedDisks spared, CancellationToken cancellationToken)
    {
        var used = (await metadata.ListBackendsAsync(cancellationToken)).Select(StorageTier.NameIn).ToList();
        var tiers = options.Tiers.Where(tier => !spared.Includes(tier)).ToList();
        foreach (var tier in options.Tiers.Except(tiers))
        {
            findings.RepeatDiskRisk(NameCheck(tier));
        }

        var problems = await Task.WhenAll(
            tiers.Select(tier => FindProblemAsync(tier, used.Contains(tier.Definition.Name), cancellationToken))
        );
        foreach (var (tier, problem) in tiers.Zip(problems))
        {
            var name = tier.Definition.Name;
            if (problem is not null && used.Contains(name))
            {
                var isDown = IsDown(tier);
                var note = isDown ? " The running server cannot read it either, and would start without it." : "";
                var failure = RestartStep.Tiers.Fail($"Tier {name}: {problem}{note}", starts: true);
                findings.Failures.Add(failure with { IsOngoing = isDown });
            }
            else
            {
                var risk = $"After a restart, tier {name}, which holds no data, would be unavailable. {problem}";
                findings.RecordDiskRisk(NameCheck(tier), problem is null ? null : risk);
            }
        }
    }

    private static string NameCheck(TierOptions tier) => $"identity of tier {tier.Definition.Name}";

    private bool IsDown(TierOptions tier) => server.Store.Tiers.Find(tier.Definition.Name) is { IsReadable: false };

    private bool CheckCode(PoolContext pool)
    {
        try
        {
            if (options.Storage.Pool.Code is { } code)
            {
                PoolObjectStorage.RequireCodeFits(pool.Layout.Map, pool.DiskSet, code);
            }

            return true;
        }
        catch (PoolChangeException e)
        {
            const string Remedy = "Add each new disk with 'bleepstore disk add', or set storage.code back.";
            findings.Failures.Add(RestartStep.Storage.Fail(e.Message, starts: false) with { Action = Remedy });
            return false;
        }
    }

    private async Task<string?> FindProblemAsync(TierOptions tier, bool holdsData, CancellationToken cancellationToken)
    {
        // The check's own time limit would turn an unused tier, or a known outage, into an obstacle to a restart.
        using var timeout = new CancellationTokenSource(
            holdsData && !IsDown(tier) ? Timeout.InfiniteTimeSpan : ShortTierTimeout,
            environment.Time
        );
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(timeout.Token, cancellationToken);
        try
        {
            await using var location = await StorageFactory.PeekAsync(
                tier.Storage,
                metadata.StoreId,
                environment,
                limit.Token
            );
            return location.StoreId == metadata.StoreId || (location.StoreId is null && !holdsData)
                ? null
                : $"{location.Name} does not hold this store's data. Check the mount, the bucket and the prefix.";
        }
        catch (Exception e) when (!cancellationToken.IsCancellationRequested)
        {
            return timeout.IsCancellationRequested ? "It has not responded in time." : e.Message;
        }
    }
}
